//! The rights that `qonnect join` gives an agent, and a check of what the agent has done with them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use k8s_openapi::api::authentication::v1::TokenRequest;
use k8s_openapi::api::core::v1::{ConfigMap, ServiceAccount};
use k8s_openapi::api::rbac::v1::ClusterRole;
use kube::api::{Api, DynamicObject, ListParams, Patch, PatchParams, PostParams};
use kube::core::GroupVersionKind;
use kube::discovery::{Scope, pinned_kind};
use qonnect_agent_core::account::Accounts;
use qonnect_agent_core::inventory::NAMESPACE;
use qonnect_agent_core::needs::{NEEDS, Need, When};
use qonnect_schema::yaml;
use serde_json::{Value, json};

use crate::control_plane::client;
use crate::folder::repository;
use crate::wait::wait_for;

/// Where an API server records the agent's requests, from the folder of its kubeconfig.
pub(crate) const AUDIT_LOG: &str = "var/log/audit.log";
/// Lines in that log. Between them, the API server has not read its roles yet.
pub(crate) const STARTING: &str = "\nstarting\n";
pub(crate) const READY: &str = "ready\n";
const KUBECONFIG: &str = "kubeconfig-installed";
const OBJECTS: &str = "reconciler/src/cli/clusters/join/objects.yaml";

/// Applies the objects of `qonnect join` but for the agent's pod, and returns a kubeconfig of the agent's account.
pub async fn install(administrator: &Path, trusts: bool) -> PathBuf {
    let cluster = client(administrator).await.expect("the kubeconfig of a test is valid");
    let text = std::fs::read_to_string(repository().join(OBJECTS)).expect("the objects exist");
    let objects =
        text.split("\n---\n").skip(1).map(|text| yaml::from_str::<Value>(text).expect("it is YAML"));
    let home = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}});
    for object in [home].into_iter().chain(objects) {
        let is_of_pod = object["kind"] == "Deployment" || object["kind"] == "ConfigMap";
        if !is_of_pod && (trusts || object["metadata"]["name"] != "qonnect-trusted") {
            let object = serde_json::from_value(object).expect("it is an object");
            apply(&cluster, &object, &PatchParams::apply("kubectl")).await.expect("the API server takes it");
        }
    }
    let path = administrator.with_file_name(KUBECONFIG);
    std::fs::write(&path, log_in(administrator).await.to_string()).expect("the folder is writable");
    let agent = client(&path).await.expect("only the token differs");
    wait_for("the roles of the agent in force", Duration::from_secs(60), async || {
        let role = Api::<ClusterRole>::all(agent.clone()).get(Accounts::ROLE).await.map(drop);
        let records =
            Api::<ConfigMap>::namespaced(agent.clone(), NAMESPACE).list(&ListParams::default()).await;
        role.and(records.map(drop)).map_err(|error| error.to_string())
    })
    .await;
    path
}

/// Returns a kubeconfig with a token of the agent's account.
pub async fn log_in(administrator: &Path) -> Value {
    let cluster = client(administrator).await.expect("the kubeconfig of a test is valid");
    let accounts: Api<ServiceAccount> = Api::namespaced(cluster, NAMESPACE);
    let day = json!({"spec": {"audiences": [], "expirationSeconds": 86_400}});
    let request: TokenRequest = serde_json::from_value(day).expect("it is a request");
    let answer = accounts.create_token_request("agent", &PostParams::default(), &request).await;
    let token = answer.expect("the account exists").status.expect("the answer has a token").token;
    let text = std::fs::read_to_string(administrator).expect("the kubeconfig exists");
    let mut kubeconfig: Value = yaml::from_str(&text).expect("it is YAML");
    kubeconfig["users"][0]["user"] = json!({"token": token});
    kubeconfig
}

/// Applies an object of any kind that the cluster serves.
pub async fn apply(
    client: &kube::Client,
    object: &DynamicObject,
    how: &PatchParams,
) -> Result<(), kube::Error> {
    let types = object.types.as_ref().expect("a manifest says what it is");
    let gvk = GroupVersionKind::try_from(types).expect("its version can be read");
    let (resource, capabilities) = pinned_kind(client, &gvk).await?;
    let api: Api<DynamicObject> = match (capabilities.scope, &object.metadata.namespace) {
        (Scope::Cluster, _) => Api::all_with(client.clone(), &resource),
        (Scope::Namespaced, Some(namespace)) => Api::namespaced_with(client.clone(), namespace, &resource),
        (Scope::Namespaced, None) => panic!("{} says no namespace", types.kind),
    };
    let name = object.metadata.name.as_deref().expect("a manifest has a name");
    api.patch(name, how, &Patch::Apply(object)).await.map(drop)
}

/// Fails the test when it is dropped, if the API server has refused the agent something since it was made, or if the agent
/// has used a right that `qonnect-agent check` does not test.
#[derive(Debug)]
pub struct Audit {
    log: PathBuf,
    /// The length of the log at the beginning. Tests share API servers.
    start: usize,
    /// The resources that the test expects to be refused.
    pub refused: Vec<&'static str>,
}

impl Audit {
    /// Begins the audit of an agent; `None` if the kubeconfig is not one of [`install`].
    pub fn of(kubeconfig: &Path) -> Option<Self> {
        kubeconfig.ends_with(KUBECONFIG).then(|| {
            let log = kubeconfig.with_file_name("").join(AUDIT_LOG);
            let start = std::fs::read(&log).expect("the API server records requests").len();
            Self { log, start, refused: Vec::new() }
        })
    }
}

impl Drop for Audit {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            let log = std::fs::read(&self.log).expect("the API server records requests");
            let faults = faults(&String::from_utf8_lossy(&log[self.start..]), &self.refused);
            assert!(faults.is_empty(), "{}:\n{}", self.log.display(), faults.join("\n"));
        }
    }
}

/// Returns what is wrong with the requests in an audit log.
fn faults(log: &str, expected: &[&str]) -> Vec<String> {
    // Only the last answer to a request counts, because a new binding takes a moment to come into force.
    let mut faults = BTreeMap::new();
    let ready = log.split(STARTING).enumerate().filter_map(|(at, part)| match at {
        0 => Some(part),
        _ => Some(part.split_once(READY)?.1),
    });
    // The API server may be writing the first line, or the last one.
    for event in ready.flat_map(str::lines).filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let request = Request::of(&event);
        let message = event["responseStatus"]["message"].as_str().unwrap_or_default();
        let is_refused = (event["responseStatus"]["code"] == 403 && !message.contains("being terminated"))
            || message.contains("ValidatingAdmissionPolicy");
        let fault = match request.need() {
            Class::Optional => None,
            _ if is_refused && !expected.contains(&request.resource) => Some(message),
            Class::Unlisted => {
                Some("`qonnect-agent check` does not test this; add it to agent/core/src/needs.rs")
            }
            Class::Checked => None,
        };
        let Request { verb, group, resource, namespace, name, .. } = request;
        let place = format!("{verb} {resource}.{group} {namespace}/{name}");
        faults.insert(place.clone(), fault.map(|fault| format!("{place}: {fault}")));
    }
    faults.into_values().flatten().collect()
}

#[derive(Debug, Clone, Copy)]
struct Request<'a> {
    verb: &'a str,
    group: &'a str,
    resource: &'a str,
    namespace: &'a str,
    name: &'a str,
    uri: &'a str,
    is_impersonated: bool,
}

enum Class {
    /// The agent only tries it, and has another way.
    Optional,
    Checked,
    Unlisted,
}

/// The groups of the objects that the agent writes itself, to lead calls to other clusters.
const ROUTES: [&str; 6] = [
    "discovery.k8s.io",
    "networking.istio.io",
    "gateway.networking.k8s.io",
    "multicluster.x-k8s.io",
    "networking.fleet.azure.com",
    "net.gke.io",
];

impl<'a> Request<'a> {
    fn of(event: &'a Value) -> Self {
        let text = |pointer| event.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        Self {
            verb: text("/verb"),
            group: text("/objectRef/apiGroup"),
            resource: text("/objectRef/resource"),
            namespace: text("/objectRef/namespace"),
            name: text("/objectRef/name"),
            uri: text("/requestURI"),
            is_impersonated: !text("/impersonatedUser/username").is_empty(),
        }
    }

    fn need(&self) -> Class {
        let is_read = matches!(self.verb, "get" | "list" | "watch");
        let is_custom = self.group.contains('.') && !self.group.ends_with("k8s.io");
        // What the agent may not read of an application, the account of the application reads.
        let is_of_application = self.uri.contains("managed-by%3Dqonnect")
            || !matches!(self.namespace, "" | NAMESPACE)
            || is_custom;
        let is_listed = |need: &Need| {
            need.when != When::MakesNoAccounts
                && (need.group, need.resource) == (self.group, self.resource)
                && need.verbs.contains(&self.verb)
                && need.name.is_none_or(|name| name == self.name)
                && need.namespace.is_none_or(|namespace| namespace == self.namespace)
        };
        // Everybody may discover the API, and ask for their own rights.
        let is_public = self.resource.is_empty() || self.group == "authorization.k8s.io";
        if is_public || (is_read && self.is_impersonated) {
            Class::Optional
        } else if NEEDS.iter().any(is_listed) || self.name == Accounts::ROLE {
            Class::Checked
        } else if is_read && is_of_application {
            Class::Optional
        } else if self.is_impersonated || ROUTES.contains(&self.group) {
            // `check` takes these from the release.
            Class::Checked
        } else {
            Class::Unlisted
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(verb: &str, resource: &str, user: Option<&str>, code: u16) -> String {
        let event = json!({
            "verb": verb, "objectRef": {"resource": resource}, "impersonatedUser": {"username": user},
            "responseStatus": {"code": code, "message": "no"},
        });
        format!("{event}\n")
    }

    #[test]
    fn refusals_and_unchecked_rights_are_faults() {
        let refused = event("patch", "services", Some("shop"), 403);
        assert_eq!(faults(&refused, &[]), ["patch services. /: no"]);
        assert!(faults(&refused, &["services"]).is_empty());
        assert!(faults(&format!("{STARTING}{refused}{READY}"), &[]).is_empty());
        assert_eq!(faults(&format!("{STARTING}{READY}{refused}"), &[]).len(), 1);
        assert!(faults(&(refused + &event("patch", "services", Some("shop"), 200)), &[]).is_empty());
        assert_eq!(faults(&event("list", "nodes", None, 403), &[]), ["list nodes. /: no"]);
        assert!(faults(&event("list", "nodes", None, 200), &[]).is_empty());
        assert!(faults(&event("patch", "nodes", None, 200), &[])[0].contains("does not test this"));
    }
}
