//! A simulated cluster with its agent. The core of the agent is real, everything around it is simulated.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_agent_core::inventory::Inventory;
use qonnect_agent_core::outbox::Outbox;
use qonnect_agent_core::prune::Limits;
use qonnect_agent_core::state::{ObjectFailure, State};
use qonnect_schema::api::Report;
use qonnect_schema::documents::details::Details;
use qonnect_schema::documents::release::Mark;
use qonnect_schema::documents::snapshot::{AppliedRelease, Node, Resources};
use qonnect_schema::folder::verify;
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::tree::{Entry, Tree};
use qonnect_schema::units::{Bytes, Cpu};
use serde_json::{Value, json};

use super::faults::Fault;
use super::git::Folder;
use super::lease::Lease;
use super::operator::uid;
use super::presence::Silence;
use super::{Call, Ms, World};

/// A workload that was created, or scaled up from zero.
#[derive(Debug)]
pub(crate) struct Beginning {
    pub(crate) at: Ms,
    pub(crate) cluster: String,
    pub(crate) id: ObjectId,
    /// All clusters that ran it at that moment, including this one.
    pub(crate) on: Vec<String>,
    /// True if another cluster had scaled it to zero because its lease had ended.
    pub(crate) after_lease: bool,
    /// True if the leads had lost all their data before.
    pub(crate) rebuilt: bool,
}

/// A Deployment that an agent deletes because its release does not contain it any more.
#[derive(Debug)]
pub(crate) struct Ending {
    pub(crate) at: Ms,
    pub(crate) cluster: String,
    pub(crate) id: ObjectId,
    /// The other clusters that run it, with the time of their failure if they are off.
    pub(crate) others: Vec<(String, Option<Ms>)>,
}

#[derive(Debug, Default)]
pub(crate) struct Agent {
    pub(crate) cluster: String,
    pub(super) runs: bool,
    /// True if the agent checks its cluster regularly. See [`setting::Pace`](super::setting::Pace).
    pub(super) awake: bool,
    /// Incremented at each wake-up. Calls that were scheduled before it are ignored.
    pub(super) wakes: u32,
    /// Since when the whole cluster is off.
    pub(super) off_since: Option<Ms>,
    /// The CPU that foreign pods request on each node.
    pub(super) load: Cpu,
    pub(crate) silences: Vec<Silence>,
    pub(super) state: State,
    pub(super) lease: Lease,
    /// The newest accepted release, which is stored on disk.
    pub(crate) mark: Mark,
    /// The folder that it has checked last.
    pub(super) checked: Option<Arc<Folder>>,
    commit: String,
    applied: Option<AppliedRelease>,
    /// Grows with each start of the agent.
    pub(super) incarnation: u64,
    pub(super) outbox: Outbox,
    /// The last report that was put into the outbox.
    pub(super) reported: Option<Report>,
    /// Time alone will change its report, as when kube-proxy has followed. A real agent wakes up for that.
    pub(super) has_timer: bool,
    /// The address of its node.
    address: String,
    /// A label of its node, which no plan reads.
    pub(super) label: u64,
    /// The bound claims that were deleted, each with the UID of the object whose deletion caused that.
    pub(crate) lost_claims: Vec<(ObjectId, String)>,
    pub(super) registered: bool,
    pub(super) cut_off_until: Ms,
    /// The objects in the cluster.
    pub(crate) objects: BTreeMap<ObjectId, Value>,
    version: u64,
    pub(super) refused: String,
    /// The acknowledged reports: the time, the incarnation and the sequence number.
    pub(crate) acknowledged: Vec<(Ms, u64, u64)>,
    /// All releases that it has ever accepted.
    pub(crate) accepted: Vec<Mark>,
}

impl Agent {
    pub(super) fn new((number, cluster): (usize, String)) -> Self {
        Self {
            cluster,
            address: super::address(number),
            state: State::default().with_endpoint_slices(true),
            ..Self::default()
        }
    }

    fn holds(&self, id: &ObjectId) -> bool {
        self.objects.get(id).is_some_and(runs)
    }

    pub(super) fn kill(&mut self) {
        self.runs = false;
    }

    pub(super) fn has_checked(&self, folder: Option<&Arc<Folder>>) -> bool {
        match (&self.checked, folder) {
            (Some(checked), Some(folder)) => Arc::ptr_eq(checked, folder) || checked == folder,
            (None, None) => true,
            _ => false,
        }
    }

    pub(super) fn report(&self) -> Report {
        Report {
            incarnation: self.incarnation,

            nodes: Some(vec![Node {
                labels: [("round".into(), self.label.to_string())].into(),
                ..node(self.load)
            }]),
            release: self.applied.clone(),
            mark: self.mark.clone(),
            components: self.state.components(&Default::default()),
            stalled: self.refused.clone(),
            details: Details { node_addresses: vec![self.address.clone()], ..self.state.details() },
            ..Report::default()
        }
    }

    /// Deletes all objects, as a person does before they confirm that nothing runs on a cluster.
    pub(super) fn wipe(&mut self) {
        self.objects.clear();
        self.state = State::default().with_endpoint_slices(true);
        self.applied = None;
    }

    /// Deletes the objects that the agent reports as kept although no release contains them. Returns what was deleted.
    pub(super) fn clear_up(&mut self) -> Vec<ObjectId> {
        if self.state.kept().is_empty() {
            return Vec::new();
        }
        let unwanted: Vec<_> =
            self.objects.keys().filter(|id| self.state.desired(id).is_none()).cloned().collect();
        for id in &unwanted {
            self.objects.remove(id);
            self.state.disappeared(id);
        }
        unwanted
    }
}

impl World {
    pub(super) fn start_agent(&mut self, number: usize) {
        let now = self.now;
        let agent = &mut self.agents[number];
        if agent.runs {
            return;
        }
        let inventory: Inventory = agent.state.inventory().clone();
        let retained = agent.state.retained().clone();
        agent.state = State::new(inventory, Limits::default()).with_endpoint_slices(true);
        agent.state.restore_retained(retained);
        (agent.outbox, agent.reported) = Default::default();
        for (id, object) in &agent.objects {
            agent.state.observe(id, object);
        }
        (agent.runs, agent.registered, agent.incarnation) = (true, false, now + 1);
        agent.checked = None;
        agent.awake = false;
        self.wake(number);
        if self.setting.leased {
            self.begin_lease(number);
        }
    }

    /// Returns the running Deployments by cluster, namespace and name.
    pub(super) fn runs(&self) -> BTreeSet<(String, String, String)> {
        let deployments = |agent: &'_ Agent| {
            let ids = agent.objects.iter().filter(|(id, object)| id.kind == "Deployment" && runs(object));
            let ids = ids.map(|(id, _)| (agent.cluster.clone(), id.namespace.clone(), id.name.clone()));
            ids.collect::<Vec<_>>()
        };
        self.agents.iter().flat_map(deployments).collect()
    }

    pub(super) fn is_connected(&self, number: usize) -> bool {
        let agent = &self.agents[number];
        agent.runs && agent.cut_off_until <= self.now
    }

    pub(super) fn beat(&mut self, number: usize, wake: u32) {
        if !self.agents[number].is_awake(wake) {
            return;
        }
        if self.rests(number) {
            return self.agents[number].awake = false;
        }
        let pause = self.about(self.setting.pace.beat);
        self.after(pause, Call::Beat { agent: number, wake });
        if self.is_connected(number) {
            let cluster = self.agents[number].cluster.clone();
            self.heard(&cluster);
            let asked = self.group.knowledge.delete_claims.get(&cluster).cloned();
            self.agents[number].state.delete_claims(asked.unwrap_or_default());
            self.after(5, Call::Report(number));
            self.ask_for_lease(number);
        }
    }

    /// Fetches, checks and applies the newest release, and deletes what it does not contain.
    pub(super) fn sync(&mut self, number: usize, wake: u32) {
        if !self.agents[number].is_awake(wake) {
            return;
        }
        let pause = self.about(self.setting.pace.sync);
        self.after(pause, Call::Sync { agent: number, wake });
        if self.is_connected(number) && self.git.hangs_until <= self.now {
            let was_leased = self.agents[number].state.is_leased();
            self.pull(number);
            // A release that needs a lease interrupts the long poll.
            if !was_leased {
                self.ask_for_lease(number);
            }
        }
        self.carry_out_release(number);
    }

    pub(super) fn carry_out_release(&mut self, number: usize) {
        if !self.agents[number].knows_leases() {
            return;
        }
        self.apply(number);
        self.agents[number].operate();
        self.prune(number);
        self.after(5, Call::Report(number));
    }

    fn pull(&mut self, number: usize) {
        let agent = &mut self.agents[number];
        let Some(folder) = self.git.folder(&agent.cluster).filter(|folder| !agent.has_checked(Some(folder)))
        else {
            return;
        };
        let tree: Tree =
            folder.files().map(|(path, bytes)| (path.clone(), Entry::File(bytes.clone()))).collect();
        let (folder, commit) = (folder.clone(), self.git.tip.clone().unwrap_or_default());
        let before = agent.state.release().map(|release| release.objects.clone()).unwrap_or_default();
        let line = match verify(&tree, &agent.cluster, &agent.mark, &before) {
            Ok(release) => {
                (agent.commit, agent.checked) = (commit, Some(folder));
                agent.refused.clear();
                let mark = release.mark();
                let news = mark != agent.mark;
                agent.mark = mark;
                agent.accepted.push(agent.mark.clone());
                agent.state.adopt(release);
                let objects: Vec<_> = agent.objects.iter().map(|(id, o)| (id.clone(), o.clone())).collect();
                for (id, object) in objects {
                    agent.state.observe(&id, &object);
                }
                news.then(|| format!("{} accepts generation {}", agent.cluster, agent.mark.generation))
            }
            Err(refusal) => {
                let why = refusal.to_string();
                let news = why != agent.refused;
                agent.refused.clone_from(&why);
                news.then(|| format!("{} refuses: {why}", agent.cluster))
            }
        };
        if let Some(line) = line {
            self.tell(line);
        }
    }

    fn apply(&mut self, number: usize) {
        let now = self.now;
        let stages = self.agents[number].state.to_apply(now);
        self.agents[number].state.register(&stages);
        for apply in stages.iter().flatten() {
            let fails = self.unlucky(15);
            if fails {
                self.met(Fault::ApplyFailed);
            }
            let agent = &mut self.agents[number];
            agent.state.applying(apply);
            if fails {
                let problem =
                    ObjectFailure { reason: "Busy".into(), message: "try again".into(), transient: true };
                agent.state.failed(&apply.desired.id, problem, now);
                continue;
            }
            agent.version += 1;
            let mut object = live(apply.desired.object(), agent.version);
            object["metadata"]["uid"] = format!("{}-{}", agent.cluster, agent.version).into();
            if let Some(known) = agent.objects.get(&apply.desired.id) {
                object = updated(known, object);
            }
            agent.state.applied(apply, &object, now);
            let id = apply.desired.id.clone();
            let begins = runs(&object);
            let before = agent.objects.insert(id.clone(), object);
            if begins && !before.is_some_and(|before| runs(&before)) {
                self.begins(number, id);
            }
        }
    }

    /// Records that a workload starts, and which other clusters run it.
    fn begins(&mut self, number: usize, id: ObjectId) {
        let held: Vec<_> = self
            .agents
            .iter()
            .filter(|agent| agent.off_since.is_none())
            .filter_map(|agent| Some((&agent.cluster, agent.objects.get(&id)?)))
            .collect();
        let running = held.iter().filter(|(_, object)| runs(object));
        let on: Vec<_> = running.map(|(cluster, _)| (*cluster).clone()).collect();
        let after_lease = on.len() < held.len();
        let cluster = self.agents[number].cluster.clone();
        let rebuilt = self.group.rebuilt.is_some();
        self.beginnings.push(Beginning { at: self.now, cluster, id, on, after_lease, rebuilt });
    }

    fn ends(&mut self, number: usize, id: &ObjectId) {
        if id.kind != "Deployment" || !self.agents[number].objects.contains_key(id) {
            return;
        }
        let others = self.agents.iter().enumerate().filter(|(at, agent)| *at != number && agent.holds(id));
        let others = others.map(|(_, agent)| (agent.cluster.clone(), agent.off_since)).collect();
        let cluster = self.agents[number].cluster.clone();
        self.endings.push(Ending { at: self.now, cluster, id: id.clone(), others });
    }

    fn prune(&mut self, number: usize) {
        let now = self.now;
        for deletion in self.agents[number].state.to_delete(now) {
            self.ends(number, &deletion.id);
            let agent = &mut self.agents[number];
            let outcome = agent.delete(&deletion);
            agent.state.deleted(&deletion, outcome, now);
        }
        let agent = &mut self.agents[number];
        if agent.state.is_complete() && agent.state.release().is_some() {
            let Mark { epoch, generation, digest } = agent.state.mark();
            let commit = agent.commit.clone();
            agent.applied = Some(AppliedRelease { generation, epoch, digest, commit });
        }
    }
}

/// Returns whether an object has pods, if its kind can have any.
pub(crate) fn runs(object: &Value) -> bool {
    object["spec"]["replicas"] != 0
}

/// Adds the fields that an API server and its controllers set.
fn live(mut object: Value, version: u64) -> Value {
    object["metadata"]["resourceVersion"] = version.to_string().into();
    object["metadata"]["generation"] = 1.into();
    if object["kind"] == "Deployment" {
        let count = object["spec"]["replicas"].clone();
        object["status"] = json!({
            "observedGeneration": 1, "replicas": count, "updatedReplicas": count, "readyReplicas": count,
            "availableReplicas": count, "conditions": [{"type": "Available", "status": "True"}],
        });
    }
    if object["kind"] == "Namespace" {
        object["status"] = json!({"phase": "Active"});
    }
    object
}

/// Returns an object after an update. An API server keeps its UID, and its version too if nothing has changed.
fn updated(known: &Value, mut object: Value) -> Value {
    object["metadata"]["uid"] = uid(known).into();
    let mut unchanged = known.clone();
    unchanged["metadata"]["resourceVersion"] = object["metadata"]["resourceVersion"].clone();
    if object == unchanged { known.clone() } else { object }
}

fn node(load: Cpu) -> Node {
    let allocatable = Resources {
        cpu: Cpu(8_000),
        memory: Bytes(16 << 30),
        storage: Bytes(100 << 30),
        pods: 110,
        ..Resources::default()
    };
    let foreign = Resources { cpu: load, ..Resources::default() };
    Node { name: "node".into(), allocatable, foreign, ready: true, ..Node::default() }
}
