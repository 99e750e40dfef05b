//! The record that the agent keeps of each object, beside the release and the inventory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use qonnect_schema::backoff;
use qonnect_schema::documents::external::ExternalAddress;
use qonnect_schema::documents::snapshot::Health;
use qonnect_schema::folder::Desired;
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::units::Span;

use super::actions::{IN_USE, ObjectFailure};
use crate::conflict::Conflict;
use crate::health::Assessment;

/// The records of all objects, by id. Empty records are removed.
#[derive(Debug, Default)]
pub(super) struct Objects {
    all: BTreeMap<ObjectId, Tracked>,
    /// The objects that failed with [`IN_USE`]. They are few, and each deletion looks at all of them.
    blocked: BTreeSet<ObjectId>,
    /// The objects that failed for a reason that passes by itself. They are few, and each workload looks at all of them.
    delayed: BTreeSet<ObjectId>,
    /// The objects with a deadline. They are few, and each report looks at all of them.
    with_deadline: BTreeSet<ObjectId>,
}

/// The record of an object of which nothing is remembered.
static EMPTY: LazyLock<Tracked> = LazyLock::new(Tracked::default);

impl Objects {
    /// Returns the record of an object; an empty one if nothing is remembered of it.
    pub(super) fn get(&self, id: &ObjectId) -> &Tracked {
        self.all.get(id).unwrap_or(&EMPTY)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&ObjectId, &Tracked)> {
        self.all.iter()
    }

    /// Returns the objects that cannot be applied because another object holds a resource that they need.
    pub(super) fn blocked(&self) -> impl Iterator<Item = &ObjectId> {
        self.blocked.iter()
    }

    /// Returns the objects that failed for a reason that passes by itself.
    pub(super) fn delayed(&self) -> impl Iterator<Item = &ObjectId> {
        self.delayed.iter()
    }

    /// Returns the objects that have to become Ready within a time.
    pub(super) fn with_deadline(&self) -> impl Iterator<Item = (&ObjectId, &Deadline)> {
        self.with_deadline.iter().filter_map(|id| Some((id, self.get(id).deadline.as_ref()?)))
    }

    /// Changes the record of an object, and returns what `change` returns.
    pub(super) fn update<T>(&mut self, id: &ObjectId, change: impl FnOnce(&mut Tracked) -> T) -> T {
        let tracked = self.all.entry(id.clone()).or_default();
        let result = change(tracked);
        set_member(&mut self.blocked, id, tracked.is_blocked());
        set_member(&mut self.delayed, id, tracked.is_delayed());
        set_member(&mut self.with_deadline, id, tracked.deadline.is_some());
        if *tracked == *EMPTY {
            self.all.remove(id);
        }
        result
    }

    /// Changes the records of all objects that have one.
    pub(super) fn update_all(&mut self, mut change: impl FnMut(&ObjectId, &mut Tracked)) {
        self.all.retain(|id, tracked| {
            change(id, tracked);
            set_member(&mut self.blocked, id, tracked.is_blocked());
            set_member(&mut self.delayed, id, tracked.is_delayed());
            set_member(&mut self.with_deadline, id, tracked.deadline.is_some());
            *tracked != *EMPTY
        });
    }
}

/// Adds an object to a set if it belongs there, and removes it otherwise.
fn set_member(set: &mut BTreeSet<ObjectId>, id: &ObjectId, belongs: bool) {
    if !belongs {
        set.remove(id);
    } else if !set.contains(id) {
        set.insert(id.clone());
    }
}

/// Everything that is remembered of one object.
///
/// Each part has its own lifetime: see [`Tracked::adopt`], [`Tracked::disappeared`] and [`Tracked::deleted`].
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Tracked {
    /// The object as the cluster last showed it; `None` if it does not exist or was not seen yet.
    pub(super) live: Option<Live>,
    /// The last attempt to apply or delete it, if that failed.
    pub(super) failure: Option<Failure>,
    /// The last apply has got no clear answer, so the API server may still carry it out.
    pub(super) is_unanswered: bool,
    pub(super) repairs: Repairs,
    pub(super) deadline: Option<Deadline>,
    /// A deletion that the API server accepted and has not finished. A watch may report the end of the object before
    /// the deletion is answered, and some kinds are not watched.
    pub(super) deletion: Option<DeletionWait>,
    /// The last object of this name that was deleted.
    pub(super) tombstone: Option<Tombstone>,
    /// The manifest before the current one, until the current one is applied. It shows which keys of a Secret the agent has
    /// written, and has to remove when the new manifest lacks them.
    pub(super) previous: Option<Arc<[u8]>>,
    /// JSON pointers to fields that the API server itself changes when the manifest is applied, for example by a
    /// webhook. They are no drift.
    pub(super) server_fields: Vec<String>,
    /// Fields of the manifest that controllers own and that were therefore not applied. Users were told of them.
    pub(super) controller_fields: Vec<Conflict>,
    /// The manifest of the release, while the object is scaled to zero because no lease allows it to run.
    pub(super) unleased: Option<Box<Desired>>,
    /// An autoscaler of the release scales it.
    pub(super) autoscaled: bool,
    /// A namespace that existed before the agent needed it. It is used, and never changed or deleted.
    pub(super) preexisting: bool,
}

impl Tracked {
    /// Keeps what is still valid under a new release; `desired` is the object in that release.
    pub(super) fn adopt(&mut self, desired: Option<&Desired>) {
        let Self {
            live,
            failure,
            is_unanswered: _,
            repairs,
            deadline,
            deletion: _,
            tombstone,
            previous,
            server_fields,
            controller_fields,
            unleased,
            autoscaled,
            preexisting: _,
        } = self;
        // The new release is tried at once.
        *failure = None;
        (*unleased, *autoscaled) = (None, false);
        deadline.take_if(|deadline| desired.is_none_or(|desired| desired.hash != deadline.hash));
        previous.take_if(|body| desired.is_none_or(|desired| desired.body == *body));
        if desired.is_none() || previous.is_some() {
            server_fields.clear();
        }
        if desired.is_none() {
            *repairs = Repairs::default();
            controller_fields.clear();
            tombstone.take_if(|_| live.is_none());
        }
    }

    /// Forgets an object that does not exist any more. Returns true if it was known to exist.
    pub(super) fn disappeared(&mut self) -> bool {
        let Self {
            live,
            deletion,
            failure: _,
            is_unanswered: _,
            repairs: _,
            deadline: _,
            tombstone: _,
            previous: _,
            server_fields: _,
            controller_fields: _,
            unleased: _,
            autoscaled: _,
            preexisting: _,
        } = self;
        let (live, deletion) = (live.take(), deletion.take());
        live.is_some() || deletion.is_some()
    }

    /// Forgets an object whose deletion is done. The parts that belong to the release stay, as a newer release may already want
    /// the object again.
    pub(super) fn deleted(&mut self) {
        self.disappeared();
        (self.failure, self.is_unanswered) = (None, false);
    }

    fn is_delayed(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.problem.transient)
    }

    fn is_blocked(&self) -> bool {
        self.failure.as_ref().is_some_and(|failure| failure.problem.reason == IN_USE)
    }
}

/// The parts of a live object that decisions and reports need.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Live {
    /// The resource version, if it is a number. An older version never replaces a newer one.
    pub(super) version: Option<u64>,
    pub(super) uid: String,
    /// The number of the observation that showed it; see [`super::State`].
    pub(super) observation: u64,
    pub(super) assessment: Assessment,
    /// JSON pointers to the fields that differ from the manifest.
    pub(super) drift: Vec<String>,
    /// The last field manager besides the agent that changed it.
    pub(super) changed_by: Option<String>,
    /// It carries the annotation that suspends it.
    pub(super) suspended: bool,
    /// `spec.replicas` of kinds that can be scaled.
    pub(super) replicas: Option<u32>,
    /// It is a Service, an Ingress or a Gateway that still waits for its external address.
    pub(super) lacks_address: bool,
    /// It is a Service of type NodePort.
    pub(super) opens_node_port: bool,
    /// Where callers from outside the cluster reach it.
    pub(super) addresses: Vec<ExternalAddress>,
    /// It is a Job that has not ended, or a CronJob with one.
    pub(super) runs_job: bool,
    /// It is a custom resource of which nothing says whether it works.
    pub(super) lacks_status: bool,
    /// It is a ClusterRole with the rights of the operator of these API groups.
    pub(super) operates: Vec<String>,
    /// The object whose events may say why this one lacks pods or a volume.
    pub(super) waiting_uid: Option<String>,
}

impl Live {
    /// Returns an object that is being deleted and that no watch has shown.
    pub(super) fn unseen() -> Self {
        Self {
            version: None,
            uid: String::new(),
            observation: 0,
            assessment: Assessment::terminating("it is being deleted"),
            drift: Vec::new(),
            changed_by: None,
            suspended: false,
            replicas: None,
            lacks_address: false,
            opens_node_port: false,
            addresses: Vec::new(),
            runs_job: false,
            lacks_status: false,
            operates: Vec::new(),
            waiting_uid: None,
        }
    }

    pub(super) fn is_terminating(&self) -> bool {
        self.assessment.health == Health::Terminating
    }

    /// Returns true if both are the same but for the observation.
    pub(super) fn shows_the_same(&self, other: &Self) -> bool {
        Self { observation: other.observation, ..self.clone() } == *other
    }
}

/// A failed attempt to apply or delete an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    pub(super) problem: ObjectFailure,
    /// The failed attempts in a row.
    pub(super) attempts: u32,
    /// The time before which the object is not tried again.
    pub(super) retry_at: u64,
}

/// The retry time of a failure that only another release can solve.
pub(super) const NEVER: u64 = u64::MAX;

const BACKOFF_FIRST: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(5 * 60);

/// Returns the delay after a number of attempts. Each delay is twice as long as the one before.
pub(super) fn backoff_ms(attempts: u32) -> u64 {
    backoff::after_failures(attempts, BACKOFF_FIRST, BACKOFF_MAX).as_secs() * 1_000
}

/// The recent corrections of drift.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Repairs {
    pub(super) count: u32,
    pub(super) last: u64,
    /// The time before which drift is not corrected again.
    pub(super) next: u64,
}

/// The time that an object has to become Ready, from its annotation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Deadline {
    /// The hash of the manifest with the annotation. Another manifest starts a new deadline.
    pub(super) hash: Arc<str>,
    pub(super) limit: Span,
    /// When the object was first found to be applied and not Ready; `None` while it is Ready.
    pub(super) since: Option<u64>,
    pub(super) is_missed: bool,
}

impl Deadline {
    pub(super) fn end(&self) -> Option<u64> {
        self.since.map(|since| since.saturating_add(self.limit.0))
    }
}

/// An accepted deletion, and how often the agent checked whether it is done.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct DeletionWait {
    pub(super) checks: u32,
    pub(super) next_check: u64,
    /// Users were told which finalizers it waits for.
    pub(super) reported: bool,
}

/// A deleted object. An answer that arrives late may still show it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Tombstone {
    pub(super) uid: String,
    pub(super) version: Option<u64>,
}
