//! The actions that the state asks its caller to carry out, and their results.

use std::sync::Arc;

use qonnect_schema::folder::{Desired, Owner};
use qonnect_schema::manifest::ObjectId;

use crate::guard::Occasion;
use crate::retained::Leftover;

/// The reason of a [`ObjectFailure`]: another object holds a resource that this one needs, such as a node port.
pub const IN_USE: &str = "InUse";

/// The reason if the cluster does not serve this version of the kind.
pub const NOT_SERVED: &str = "NotServed";

/// One object to apply.
#[derive(Debug, Clone)]
pub struct Apply {
    pub desired: Desired,
    /// Describes the drift, if this manifest was applied before and only restores the object.
    pub repair: Option<String>,
    /// The manifest that was applied before, if it differs. Only Secrets need it: see [`crate::ownership::orphaned_keys`].
    pub previous: Option<Arc<[u8]>>,
    /// The user that applies it; `None` for the agent itself.
    pub user: Option<Arc<str>>,
    /// The object is scaled to zero because its lease has ended. This overrides replicas that users or controllers have set.
    pub stops: bool,
    /// An autoscaler sets its replicas.
    pub scaled: bool,
}

/// One object to delete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deletion {
    pub owner: Owner,
    pub id: ObjectId,
    pub api_version: Arc<str>,
    /// The user that deletes it; `None` for the agent itself.
    pub user: Option<Arc<str>>,
    /// The UID of the object if a user asked to delete it. Annotations that would keep the object are then ignored.
    pub uid: Option<String>,
    /// The UID of a wanted object of the same kind and name in another API group. Some groups show the same stored
    /// object, as `extensions` and `networking.k8s.io` did with an Ingress. An object with this UID is not deleted.
    pub spared: Option<String>,
    pub occasion: Occasion,
}

/// The result of a deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Deleted {
    /// The object does not exist any more.
    Done,
    /// The deletion was accepted; finalizers or a grace period delay it.
    Pending(PendingDeletion),
    /// The object stays for good, and the agent gives it up.
    Kept(String),
    /// The guard keeps the object until a person deletes it.
    Retained(Leftover),
    /// A namespace still contains objects of others, or a definition still has custom resources.
    Occupied(String),
    Failed(ObjectFailure),
}

/// An object that is being deleted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PendingDeletion {
    pub uid: String,
    /// The finalizers that delay the deletion.
    pub finalizers: Vec<String>,
}

/// The reason why an object could not be applied or deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectFailure {
    /// One word, such as `Conflict`.
    pub reason: String,
    /// A message for users that says how to solve it.
    pub message: String,
    /// It passes by itself, as when the API server is unavailable or overloaded.
    pub transient: bool,
}

/// An event for users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    pub warning: bool,
    /// One word, such as `DriftCorrected`.
    pub reason: &'static str,
    pub owner: Owner,
    pub message: String,
}
