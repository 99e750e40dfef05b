//! Questions to the API server that change nothing: which rights the agent has, and what an apply would do.

use std::fmt;
use std::sync::Arc;

use k8s_openapi::api::authorization::v1::{
    ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec,
};
use k8s_openapi::api::rbac::v1::{ClusterRole, PolicyRule};
use kube::api::{Api, GetParams, PostParams};
use kube::core::{ApiResource, Request, Resource};
use qonnect_agent_core::state::Apply;
use qonnect_schema::scope::is_namespace;
use serde_json::Value;

use super::accounts::{as_user, parts};
use super::client::{Cluster, within};
use super::error::Error;
use super::failure::{ObjectFailure, failure};

/// The API groups in which clusters serve ServiceExports: those of Kubernetes, Azure and GKE.
const EXPORTS: [&str; 3] = ["multicluster.x-k8s.io", "networking.fleet.azure.com", "net.gke.io"];

/// Verbs on a resource.
pub(crate) struct Right {
    group: String,
    resource: String,
    namespace: Option<String>,
    /// The account that needs the right, if not the agent's.
    user: Option<Arc<str>>,
    /// The only object for which the right is needed. `None`: all objects.
    name: Option<String>,
    pub(crate) verbs: Vec<String>,
}

impl Right {
    pub(crate) fn new(group: &str, resource: &str, namespace: Option<&str>, verbs: &[&str]) -> Self {
        Self {
            group: group.into(),
            resource: resource.into(),
            namespace: namespace.map(Into::into),
            user: None,
            name: None,
            verbs: verbs.iter().map(ToString::to_string).collect(),
        }
    }

    /// Returns the right to act as a user, such as `system:serviceaccount:NAMESPACE:NAME`.
    pub(crate) fn to_impersonate(user: &str) -> Self {
        let (resource, namespace, name) = match parts(user) {
            Some((namespace, name)) => ("serviceaccounts", Some(namespace), name),
            None => ("users", None, user),
        };
        Self::new("", resource, namespace, &["impersonate"]).named(Some(name))
    }

    /// Returns the same right for one object only; `None`: for all.
    pub(crate) fn named(self, name: Option<&str>) -> Self {
        Self { name: name.map(Into::into), ..self }
    }
}

/// Such as `deployments.apps in shop`.
impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.group.is_empty() { "" } else { "." };
        write!(f, "{}{dot}{}", self.resource, self.group)?;
        self.name.iter().try_for_each(|name| write!(f, " {name}"))?;
        self.namespace.iter().try_for_each(|namespace| write!(f, " in {namespace}"))?;
        self.user.iter().try_for_each(|user| write!(f, " of {user}"))
    }
}

/// A kind of which the agent writes objects.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ManagedKind {
    pub(crate) api_version: Arc<str>,
    pub(crate) kind: String,
    /// The account that writes them, if not the agent's.
    pub(crate) user: Option<Arc<str>>,
    /// Their namespace; empty if `user` is `None`, because the agent's own rights are needed in all namespaces.
    pub(crate) namespace: String,
}

/// The result of applying an object without effect.
pub(crate) enum DryRun {
    /// The object does not exist yet.
    Created,
    Applied {
        before: Value,
        after: Value,
    },
    Failed(ObjectFailure),
}

impl Cluster {
    /// Returns the verbs of a right that the API server would refuse.
    pub(crate) async fn refused(&self, right: &Right) -> Result<Vec<String>, String> {
        let mut refused = Vec::new();
        for verb in &right.verbs {
            let answer = self.review(right, verb).await.map_err(|error| failure(error).message)?;
            if !answer.status.is_some_and(|status| status.allowed) {
                refused.push(verb.clone());
            }
        }
        Ok(refused)
    }

    /// Returns whether the agent may lead calls to other clusters.
    pub(crate) async fn may_write_endpoint_slices(&self) -> Result<bool, Error> {
        let verbs = ["get", "list", "watch", "create", "patch", "delete"];
        let right = Right::new("discovery.k8s.io", "endpointslices", None, &verbs);
        Ok(self.refused(&right).await.map_err(Error::Api)?.is_empty())
    }

    /// Returns the API version of ServiceExports, if the cluster has an implementation of the Multi-Cluster Services API.
    pub(crate) async fn exports(&self) -> Result<Option<String>, Error> {
        for group in EXPORTS {
            if let Some(found) = self.kinds.in_any_version(&self.client, group, "ServiceExport").await? {
                return Ok(Some(found.resource.api_version));
            }
        }
        Ok(None)
    }

    /// Returns the object at a path of the API server; `None` if there is none.
    pub(crate) async fn get(&self, path: &str) -> Result<Option<Value>, String> {
        let (folder, name) = path.rsplit_once('/').unwrap_or_default();
        let request =
            Request::new(folder).get(name, &GetParams::default()).map_err(|error| error.to_string())?;
        match self.client.request(request).await {
            Ok(found) => Ok(Some(found)),
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
            Err(error) => Err(failure(error).message),
        }
    }

    async fn review(&self, right: &Right, verb: &str) -> Result<SelfSubjectAccessReview, kube::Error> {
        let review = SelfSubjectAccessReview {
            spec: SelfSubjectAccessReviewSpec {
                resource_attributes: Some(ResourceAttributes {
                    group: Some(right.group.clone()),
                    resource: Some(right.resource.clone()),
                    namespace: right.namespace.clone(),
                    name: right.name.clone(),
                    verb: Some(verb.into()),
                    ..ResourceAttributes::default()
                }),
                ..SelfSubjectAccessReviewSpec::default()
            },
            ..SelfSubjectAccessReview::default()
        };
        let body = serde_json::to_vec(&review).expect("a review is always JSON");
        let request = Request::new(SelfSubjectAccessReview::url_path(&(), None))
            .create(&PostParams::default(), body)
            .map_err(kube::Error::BuildRequest)?;
        self.client.request(as_user(request, right.user.as_ref())?).await
    }

    /// Returns the rights that are needed to manage a kind; none if the cluster does not serve it.
    pub(crate) async fn rights_to_manage(&self, kind: &ManagedKind) -> Result<Vec<Right>, String> {
        let found = self.kinds.find(&self.client, &kind.api_version, &kind.kind).await;
        let Some(served) = found.map_err(|error| failure(error).message)? else { return Ok(Vec::new()) };
        let right = |namespace, verbs: &[&str]| {
            Right::new(&served.resource.group, &served.resource.plural, namespace, verbs)
        };
        if kind.user.is_none() {
            return Ok(vec![right(None, &["get", "list", "watch", "create", "patch", "delete"])]);
        }
        let namespace = served.namespaced.then_some(kind.namespace.as_str());
        let mut write =
            Right { user: kind.user.clone(), ..right(namespace, &["get", "create", "patch", "delete"]) };
        if served.namespaced
            && self.lacks_account(&kind.user, &kind.namespace).await.map_err(|failure| failure.message)?
        {
            // The account gets its role with the first object.
            let rules = self.rules_of_accounts().await.map_err(|error| failure(error).message)?;
            let granted = |verb: &String| rules.iter().any(|rule| grants(rule, &served.resource, verb));
            write.verbs.retain(|verb| !granted(verb));
        }
        let look = (!self.accounts.are_made_by_agent()).then(|| right(None, &["get", "list", "watch"]));
        Ok(look.into_iter().chain([write]).collect())
    }

    async fn rules_of_accounts(&self) -> Result<Vec<PolicyRule>, kube::Error> {
        let Some(name) = &self.accounts.cluster_role else { return Ok(Vec::new()) };
        Ok(Api::<ClusterRole>::all(self.client.clone()).get(name).await?.rules.unwrap_or_default())
    }

    /// Asks what an apply would change.
    pub(crate) async fn dry_run(&self, apply: &Apply) -> DryRun {
        within(self.try_apply(apply)).await.unwrap_or_else(DryRun::Failed)
    }

    async fn try_apply(&self, apply: &Apply) -> Result<DryRun, ObjectFailure> {
        let desired = &apply.desired;
        let served = self.served(&desired.api_version, &desired.id).await?.by(&apply.user);
        // The account is made with the first object of its application. So there is no object without it.
        if self.lacks_account(&apply.user, &desired.id.namespace).await? {
            return Ok(DryRun::Created);
        }
        let Some(before) = self.live(&served, &desired.id).await? else { return Ok(DryRun::Created) };
        let labelled = is_namespace(&desired.id).then(|| self.labelled(apply, Some(&before))).flatten();
        let after = self.preview(&served, labelled.as_ref().unwrap_or(apply)).await?;
        Ok(DryRun::Applied { before, after })
    }
}

/// Returns whether a rule of RBAC permits a verb on all objects of a resource.
fn grants(rule: &PolicyRule, resource: &ApiResource, verb: &str) -> bool {
    let has = |names: &[String], name: &str| names.iter().any(|one| one == "*" || one == name);
    has(rule.api_groups.as_deref().unwrap_or_default(), &resource.group)
        && has(rule.resources.as_deref().unwrap_or_default(), &resource.plural)
        && has(&rule.verbs, verb)
        && rule.resource_names.as_ref().is_none_or(Vec::is_empty)
}
