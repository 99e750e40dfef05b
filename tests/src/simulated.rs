//! A lead and agents as real processes, with a real Git server and simulated clusters that tests can inspect and kill.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use kube::Client;
use kube::config::{KubeConfigOptions, Kubeconfig};
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::{Cluster, yaml};
use qonnect_sim::{ClusterConfig, Fleet, FleetConfig, Member};

use crate::folder;
use crate::git::Checkout;
use crate::process::send_signal;
use crate::wait::wait_for;
use crate::world::World;

/// The longest wait for an effect of the leads and agents. It usually takes some seconds.
pub const PATIENCE: Duration = Duration::from_secs(90);

/// A lease that is short enough for a test, but longer than the delays of a busy machine.
pub const SHORT_LEASE: &str = "lease: {heartbeat: 500ms, suspectAfter: 3s, lostAfter: 6s}";

pub struct Simulated {
    pub world: World,
    pub fleet: Fleet,
    kubeconfigs: BTreeMap<String, PathBuf>,
}

impl Simulated {
    /// Starts the example with short leases and the changes of `edit`, and waits until every agent has reported.
    pub async fn start(name: &str, edit: impl FnOnce(&Checkout)) -> Self {
        Self::start_in(World::new(name), name, edit).await
    }

    /// Does the same in an existing [`World`].
    pub async fn start_in(mut world: World, name: &str, edit: impl FnOnce(&Checkout)) -> Self {
        world.checkout.copy_testbed();
        world.checkout.edit("fleet.yaml", "spec:\n", &format!("spec:\n  {SHORT_LEASE}\n"));
        edit(&world.checkout);
        let clusters = clusters(&world.checkout);
        let config = FleetConfig::new(clusters.iter().map(ClusterConfig::from));
        let fleet = Fleet::start(config).await.expect("simulated clusters start");
        let files = fleet.write_kubeconfigs(&folder::fresh(name)).expect("kubeconfigs can be written");
        let names = fleet.members().iter().map(|member| member.name().to_owned());
        let kubeconfigs: BTreeMap<_, _> = names.zip(files).collect();
        world.checkout.push("the fleet");
        world.start_lead().await;
        for (cluster, kubeconfig) in &kubeconfigs {
            world.start_agent(cluster, kubeconfig);
        }
        let simulated = Self { world, fleet, kubeconfigs };
        simulated
            .statuses("all clusters to report", |statuses| {
                statuses.values().all(|status| *status == ClusterStatus::Ready)
            })
            .await;
        simulated
    }

    /// Waits for the last commit of the first deployment of Bookinfo. Routes are published after the first report of their
    /// cluster, and the same report may already say that all components are Ready.
    pub async fn first_deployment(&self) {
        let clusters = self.world.settled(PATIENCE).await;
        for (caller, callee) in [
            ("productpage", "details"),
            ("productpage", "ratings"),
            ("productpage", "reviews"),
            ("reviews", "ratings"),
        ] {
            let cluster = self.member(&clusters[&format!("bookinfo/{caller}")]);
            wait_for(&format!("a route from {caller} to {callee}"), PATIENCE, async || {
                let slices = cluster.objects("endpointslices.discovery.k8s.io");
                let exists =
                    slices.iter().any(|slice| slice["metadata"]["name"] == format!("{callee}-qonnect"));
                exists.then_some(()).ok_or_else(|| self.world.tails())
            })
            .await;
        }
    }

    /// Kills a cluster and its agent at once.
    pub fn kill(&mut self, cluster: &str) {
        self.member(cluster).kill();
        self.world.kill_agent(cluster);
    }

    /// Starts a killed cluster and its agent again, with all their data.
    pub async fn revive(&mut self, cluster: &str) {
        self.member(cluster).resume().await.expect("its port is free again");
        self.world.start_agent(cluster, &self.kubeconfigs[cluster]);
    }

    /// Sends a signal to an agent, such as `STOP` to suspend it and `CONT` to continue it.
    pub fn signal_agent(&self, cluster: &str, signal: &str) {
        send_signal(self.world.agent_id(cluster), signal);
    }

    /// Returns the clusters of each Deployment that QONNECT manages, as the clusters themselves store them.
    pub fn deployments(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for member in self.fleet.members() {
            for object in member.objects("deployments.apps") {
                let label = "/metadata/labels/qonnect.io~1component";
                if let Some(component) = object.pointer(label).and_then(|label| label.as_str()) {
                    found.entry(component.into()).or_default().insert(member.name().into());
                }
            }
        }
        found
    }

    /// Waits until the statuses of the clusters at the lead meet a condition.
    pub async fn statuses(&self, what: &str, holds: impl Fn(&BTreeMap<String, ClusterStatus>) -> bool) {
        wait_for(what, PATIENCE, async || {
            let clusters = self.world.clusters().await?;
            let seen: BTreeMap<_, _> = clusters.into_iter().map(|one| (one.name, one.status)).collect();
            match holds(&seen) {
                true => Ok(()),
                false => Err(format!("{seen:?}\n{}", self.world.tails())),
            }
        })
        .await;
    }

    /// Returns the subjects of the commits on the deploy branch, the newest first.
    pub fn commits(&self) -> Vec<String> {
        let branch = crate::world::DEPLOY;
        let fetched = format!("+refs/heads/{branch}:refs/remotes/origin/{branch}");
        self.world.checkout.git(&["fetch", "--quiet", "origin", &fetched]);
        let log = self.world.checkout.git(&["log", "--format=%s", &format!("origin/{branch}")]);
        log.lines().map(str::to_owned).collect()
    }

    fn member(&self, cluster: &str) -> &Member {
        self.fleet.member(cluster).expect("there is a cluster with this name")
    }
}

/// Reads the documents of the clusters in a checkout.
pub fn clusters(checkout: &Checkout) -> Vec<Cluster> {
    let folder = checkout.folder().join("clusters");
    let entries = std::fs::read_dir(folder).expect("the example has clusters");
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("it can be read").path()).collect();
    paths.sort();
    let read = |path: PathBuf| std::fs::read_to_string(path).expect("the example is text");
    paths.into_iter().map(|path| yaml::from_str(&read(path)).expect("a cluster")).collect()
}

/// Creates a client from the kubeconfig of a simulated cluster.
pub async fn client(member: &Member) -> Client {
    let kubeconfig = Kubeconfig::from_yaml(&member.kubeconfig()).expect("the kubeconfig is valid");
    let config = kube::Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await;
    Client::try_from(config.expect("the kubeconfig names a server")).expect("a client needs nothing else")
}
