//! Server-side apply of objects, and what to do about conflicts with other field managers.

use std::time::Duration;

use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use kube::api::{Api, ListParams, PatchParams};
use qonnect_agent_core::account::{TRUSTED, how_to_trust};
use qonnect_agent_core::conflict::{self, Conflict};
use qonnect_agent_core::immutable;
use qonnect_agent_core::ownership::{self, Resolution};
use qonnect_agent_core::spelling::spelled_out;
use qonnect_agent_core::state::{Apply, FIELD_MANAGER};
use qonnect_schema::folder::{self, Desired};
use qonnect_schema::layout::{SHARED_NAMESPACE, label};
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::scope::is_namespace;
use serde_json::{Map, Value, json};

use super::accounts::is_at_home;
use super::client::{Cluster, within};
use super::failure::{FORBIDDEN, IMMUTABLE, NOT_FOUND, ObjectFailure, conflicts, failure, transient};
use super::kinds::ServedKind;

/// How often an apply may meet new conflicts.
const ATTEMPTS_MAX: usize = 4;
/// How an API server begins to say that an object does not fit the schema of its kind.
const NO_TYPE: &str = "failed to create typed patch object";

pub(crate) enum Outcome {
    /// The object as the server has it, and the fields that were left to controllers.
    Applied(Value, Vec<Conflict>),
    /// The object as the server has it. It was deleted and created again, because a field cannot change.
    Recreated(Value),
    /// The object is a namespace that the agent did not create, so it was not changed. `is_allowed`: a person lets applications use it.
    ForeignNamespace { is_allowed: bool },
}

/// After this time, the API server has noticed that an account has a role.
const NEW_ROLE: Duration = Duration::from_millis(200);

impl Cluster {
    pub(crate) async fn apply(&self, apply: &Apply) -> Result<Outcome, ObjectFailure> {
        within(self.write(apply)).await.map_err(|failure| with_advice(failure, apply))
    }

    async fn write(&self, apply: &Apply) -> Result<Outcome, ObjectFailure> {
        let desired = &apply.desired;
        let served = self.served(&desired.api_version, &desired.id).await?.by(&apply.user);
        let mut labelled = None;
        if is_namespace(&desired.id) {
            let live = self.live(&served, &desired.id).await?;
            match live.as_ref().map(|live| &live["metadata"]["labels"]) {
                // The accounts of an earlier namespace with this name have gone with it.
                None => self.accounts.forget_namespace(&desired.id.name),
                // A namespace without the agent's label belongs to others.
                Some(labels) if labels[label::MANAGED_BY] != label::QONNECT && apply.repair.is_none() => {
                    return Ok(Outcome::ForeignNamespace { is_allowed: labels[SHARED_NAMESPACE] == "true" });
                }
                Some(_) => {}
            }
            labelled = self.labelled(apply, live.as_ref());
        }
        let apply = labelled.as_ref().unwrap_or(apply);
        self.spare_accounts(&apply.user, &desired.id)?;
        self.ensure_account(&apply.user, &desired.id).await?;
        let outcome = match self.patch(&served, apply).await {
            Err(failure)
                if failure.reason == IMMUTABLE && immutable::may_recreate(&desired.id, &desired.object()) =>
            {
                self.delete_to_recreate(&served, &desired.id).await?;
                Outcome::Recreated(self.patch(&served, apply).await?.0)
            }
            // Either the namespace is missing, or the kind is not served any more. Only in the second case does the
            // discovery fail.
            Err(failure) if failure.reason == NOT_FOUND => {
                self.kinds.doubt(&desired.api_version);
                self.served(&desired.api_version, &desired.id).await?;
                return Err(failure);
            }
            // Somebody has deleted the account or its role, for example with the whole namespace.
            Err(failure) if failure.reason == FORBIDDEN && served.namespaced => {
                if !self.repair_account(&apply.user, &desired.id.namespace).await? {
                    return Err(failure);
                }
                tokio::time::sleep(NEW_ROLE).await;
                let (object, left) = self.patch(&served, apply).await?;
                Outcome::Applied(object, left)
            }
            result => {
                let (object, left) = result?;
                Outcome::Applied(object, left)
            }
        };
        if desired.id.kind == "CustomResourceDefinition" || desired.id.kind == "APIService" {
            self.kinds.forget();
        }
        Ok(outcome)
    }

    /// Returns the apply of a namespace with the pod security that it has to get, if its manifest lacks that.
    pub(super) fn labelled(&self, apply: &Apply, live: Option<&Value>) -> Option<Apply> {
        Some(Apply { desired: self.pod_security.labelled(&apply.desired, live)?, ..apply.clone() })
    }

    /// Applies the fields of the manifest. Returns the object, and the fields that were left to controllers.
    async fn patch(
        &self,
        served: &ServedKind,
        apply: &Apply,
    ) -> Result<(Value, Vec<Conflict>), ObjectFailure> {
        let Apply { desired, previous, stops, .. } = apply;
        let object = desired.object();
        if conflict::is_forced(&object) && !stops {
            self.take_over(served, &desired.id).await?;
        }
        let (applied, left) = self.negotiate(served, apply, object.clone(), false).await?;
        let is_secret = desired.id.group.is_empty() && desired.id.kind == "Secret";
        let previous = previous.as_ref().filter(|_| is_secret);
        let previous: Option<Value> = previous.and_then(|body| serde_json::from_slice(body).ok());
        let orphans = previous.map(|previous| ownership::orphaned_keys(&previous, &object, &applied));
        match orphans {
            Some(orphans) if !orphans.is_empty() => {
                let removal: Map<String, Value> = orphans.into_iter().map(|key| (key, Value::Null)).collect();
                Ok((self.merge(served, &desired.id, json!({"data": removal})).await?, left))
            }
            _ => Ok((applied, left)),
        }
    }

    /// Applies an object, and resolves each conflict by the rules of [`ownership`].
    async fn negotiate(
        &self,
        served: &ServedKind,
        apply: &Apply,
        mut object: Value,
        dry_run: bool,
    ) -> Result<(Value, Vec<Conflict>), ObjectFailure> {
        let Apply { desired, stops, scaled, .. } = apply;
        let id = &desired.id;
        // The admission policy does not let the agent's own account go below the floor.
        let is_lowered =
            is_namespace(id) && self.pod_security.is_lowered_by(&desired.owner.application, &object);
        let trusted = is_lowered.then(|| served.clone().by(&Some(TRUSTED.into())));
        let served = trusted.as_ref().unwrap_or(served);
        let mut force = *stops || conflict::is_forced(&object);
        let mut body = desired.body.clone();
        if *scaled
            && !force
            && let Some(live) = self.live(served, id).await?
            && !live["spec"]["replicas"].is_null()
        {
            // Without the field, the server would take its default, which is one replica.
            object["spec"]["replicas"] = live["spec"]["replicas"].clone();
            body = folder::body(&object);
        }
        let mut left: Vec<Conflict> = Vec::new();
        for _ in 0..ATTEMPTS_MAX {
            let field_manager = Some(FIELD_MANAGER.into());
            let params = PatchParams { field_manager, force, dry_run, ..PatchParams::default() };
            let status = match self.send_apply(served, id, &body, &params).await {
                Err(kube::Error::Api(status)) if status.code == 409 && !force => status,
                Err(kube::Error::Api(status)) if status.message.starts_with(NO_TYPE) => {
                    let Some(other) = spelled_out(&object) else {
                        return Err(failure(kube::Error::Api(status)));
                    };
                    object = other;
                    body = folder::body(&object);
                    continue;
                }
                result => return result.map(|object| (object, left)).map_err(failure),
            };
            let found = conflicts(&status);
            let live = if found.is_empty() { None } else { self.live(served, id).await? };
            // An autoscaler may exist that is not part of the release.
            let replicas = found.iter().any(|conflict| conflict.field == ownership::REPLICAS);
            let scaled = *scaled || (replicas && self.has_autoscaler(id).await?);
            let resolution = live.and_then(|live| ownership::resolve(&found, &live, scaled));
            let Resolution { leave, take } = resolution.ok_or_else(|| failure(kube::Error::Api(status)))?;
            object = ownership::without(object, &leave);
            body = folder::body(&object);
            left.extend(leave);
            force = take;
        }
        Err(transient("Conflict", "other field managers change it again and again"))
    }

    /// Returns whether an autoscaler that is not part of any release scales the object.
    async fn has_autoscaler(&self, id: &ObjectId) -> Result<bool, ObjectFailure> {
        let scalers = Api::<HorizontalPodAutoscaler>::namespaced(self.client.clone(), &id.namespace);
        // The state knows the autoscalers of the release; others with the agent's label are about to be deleted.
        let others = format!("{}!={}", label::MANAGED_BY, label::QONNECT);
        match scalers.list(&ListParams::default().labels(&others)).await {
            Ok(all) => {
                Ok(all.items.iter().filter_map(|scaler| scaler.spec.as_ref()).any(|spec| {
                    spec.scale_target_ref.kind == id.kind && spec.scale_target_ref.name == id.name
                }))
            }
            // If the agent may not list autoscalers, only those of the release count.
            Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => Ok(false),
            Err(error) => Err(failure(error)),
        }
    }

    /// Makes the agent the owner of the fields that people have set by hand, so that the next apply removes those that
    /// the manifest lacks.
    async fn take_over(&self, served: &ServedKind, id: &ObjectId) -> Result<(), ObjectFailure> {
        let Some(live) = self.live(served, id).await? else { return Ok(()) };
        let Some(managed) = ownership::taken_over(&live) else { return Ok(()) };
        let version = &live["metadata"]["resourceVersion"];
        let metadata = json!({"managedFields": managed, "resourceVersion": version});
        self.merge(served, id, json!({"metadata": metadata})).await.map(drop)
    }

    /// Returns the object as the server would have it after an apply.
    pub(super) async fn preview(&self, served: &ServedKind, apply: &Apply) -> Result<Value, ObjectFailure> {
        let object = apply.desired.object();
        self.negotiate(served, apply, object, true).await.map(|(object, _)| object)
    }
}

/// Adds how to give an application more rights, if RBAC has refused its account.
fn with_advice(mut failure: ObjectFailure, apply: &Apply) -> ObjectFailure {
    let is_rbac = [" cannot ", "attempting to grant"].iter().any(|words| failure.message.contains(words));
    if failure.reason == FORBIDDEN && is_rbac && apply.user.as_deref().is_some_and(|user| user != TRUSTED) {
        let Desired { id, owner, .. } = &apply.desired;
        let advice = match is_at_home(&apply.user, id) {
            true => "The ClusterRole `qonnect-application` says what applications may do in their namespaces"
                .into(),
            false => format!("If the application manages the cluster, {}", how_to_trust(&owner.application)),
        };
        failure.message = format!("{}. {advice}", failure.message);
    }
    failure
}
