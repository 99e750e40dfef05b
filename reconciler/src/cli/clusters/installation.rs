//! The objects of an agent, and how kubectl installs them. `qonnect join` and `qonnect upgrade` share this.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail, ensure};
use qonnect_schema::manifest::items;
use qonnect_schema::validate::is_dns_label;
use qonnect_schema::yaml;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

/// The objects of the agent's chart. `make charts ARGS=--write` generates them.
const OBJECTS: &str = include_str!("join/objects.yaml");
pub(super) const NAMESPACE: &str = "qonnect-system";
/// The name of the Deployment and of its ConfigMap.
pub(super) const AGENT: &str = "qonnect-agent";
/// Shows the logs of the agent that acts, and of the one that stands by.
pub(super) const LOGS: &str =
    "kubectl -n qonnect-system logs --selector app.kubernetes.io/name=qonnect-agent --prefix";
/// The ClusterRoleBinding that gives trusted applications their rights.
const TRUSTED: &str = "qonnect-trusted";
/// The flag by which agents elect the one that acts.
const ELECT_AS: &str = "--elect-as";
const PATIENCE: &str = "--timeout=5m";

// A doc comment here would replace the description of the command that uses these flags.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Trust {
    /// Let an application manage this cluster, as cert-manager or an ingress controller does; can be repeated
    #[arg(long, value_name = "APP", value_delimiter = ',')]
    trust: Vec<String>,
    /// Take that back
    #[arg(long, value_name = "APP", value_delimiter = ',')]
    distrust: Vec<String>,
}

impl Trust {
    pub(super) fn is_empty(&self) -> bool {
        self.trust.is_empty() && self.distrust.is_empty()
    }

    /// Says what stops working for the applications that are no longer trusted.
    pub(super) fn consequences(&self) -> String {
        let ended = self.distrust.iter().filter(|name| !self.trust.contains(name));
        let lines = ended.map(|name| {
            format!(
                "{name} is no longer trusted. What it has made stays, also its ClusterRoleBindings and privileged pods. But the \
                 agent can no longer change, repair or delete its objects outside its namespace, such as definitions and webhooks: \
                 its components become Stalled when that is needed. `--trust {name}` permits it again\n"
            )
        });
        lines.collect::<Vec<_>>().concat()
    }

    /// Changes the list of trusted applications in the configuration of an agent.
    pub(super) fn change(&self, config: &mut Value) -> anyhow::Result<()> {
        let config = config.as_object_mut().context("the configuration of the agent has no fields")?;
        let before = config.remove("trusted").unwrap_or_default();
        let mut trusted: BTreeSet<&str> = items(&before).filter_map(Value::as_str).collect();
        if let Some(name) = self.distrust.iter().find(|name| !trusted.contains(name.as_str())) {
            bail!("`{name}` is not trusted here, so nothing was changed; these are: {}", json!(trusted));
        }
        trusted.retain(|name| self.distrust.iter().all(|other| other != name));
        for name in &self.trust {
            ensure!(
                is_dns_label(name),
                "`{name}` is no name of an application; `qonnect get apps` lists them"
            );
            trusted.insert(name);
        }
        // Older agents refuse the field.
        if !trusted.is_empty() {
            config.insert("trusted".into(), json!(trusted));
        }
        Ok(())
    }
}

/// Returns the objects that this version installs, with the configuration and the image of an agent.
pub(super) fn installed(config: &str, image: &str) -> anyhow::Result<Vec<Value>> {
    let fields: Value = yaml::from_str(config)?;
    let trusts = items(&fields["trusted"]).next().is_some();
    let documents = OBJECTS.split("\n---\n").skip(1).map(yaml::from_str::<Value>);
    let all = documents.collect::<Result<Vec<_>, _>>()?.into_iter();
    let needed = all.filter(|object| trusts || object["metadata"]["name"] != TRUSTED);
    let mut objects: Vec<Value> = needed.map(|object| adapted(object, config, image)).collect();
    set_floor(&mut objects, floor(&fields));
    Ok(objects)
}

/// Sets the lowest pod security that the admission policy lets the agent give to a namespace.
fn set_floor(objects: &mut [Value], level: &str) {
    let variables =
        objects.iter_mut().filter_map(|object| object.pointer_mut("/spec/variables")?.as_array_mut());
    for variable in variables.flatten().filter(|variable| variable["name"] == "floor") {
        variable["expression"] = format!("'{level}'").into();
    }
}

/// Returns the lowest pod security that an agent with this configuration gives to namespaces.
fn floor(config: &Value) -> &str {
    let accounts = &config["impersonate"];
    let names_accounts = accounts["serviceAccountName"].is_string()
        || accounts["applications"].as_object().is_some_and(|named| !named.is_empty());
    let makes_accounts = !names_accounts || accounts["clusterRole"].is_string();
    config["podSecurity"].as_str().unwrap_or(if makes_accounts { "baseline" } else { "privileged" })
}

/// Returns the pod template of the agent.
pub(super) fn template(objects: &mut [Value]) -> anyhow::Result<&mut Value> {
    Ok(&mut deployment(objects)?["spec"]["template"])
}

fn deployment(objects: &mut [Value]) -> anyhow::Result<&mut Value> {
    objects.iter_mut().find(|object| object["kind"] == "Deployment").context("the agent has no Deployment")
}

/// Adapts the objects to an agent before version 0.3. It knows no election, and labels a namespace only after it has made it.
pub(super) fn for_old_image(objects: &mut [Value]) -> anyhow::Result<()> {
    set_floor(objects, "privileged");
    deployment(objects)?["spec"]["replicas"] = 1.into();
    if let Some(arguments) = template(objects)?["spec"]["containers"][0]["args"].as_array_mut() {
        arguments.retain(|argument| !argument.as_str().is_some_and(|text| text.starts_with(ELECT_AS)));
    }
    Ok(())
}

/// Returns the configuration of the agent that a cluster has.
pub(super) fn present_config(context: Option<&str>) -> anyhow::Result<Option<String>> {
    Ok(read(context, "configmap", AGENT)?.and_then(|map| map["data"]["agent.yaml"].as_str().map(Into::into)))
}

/// Keeps what a cluster was granted before, and adapts the objects to its nodes and its distribution of Kubernetes.
pub(super) fn fit(context: Option<&str>, objects: &mut [Value]) -> anyhow::Result<()> {
    keep_added_rights(context, objects)?;
    let nodes = command(context, &["get", "nodes", "--output", "name"]).output();
    let nodes = nodes.context("cannot run kubectl; is it installed?")?;
    if String::from_utf8_lossy(&nodes.stdout).lines().count() == 1 {
        deployment(objects)?["spec"]["replicas"] = 1.into();
    }
    let pod = &mut template(objects)?["spec"];
    let present = read(context, "deployment", AGENT)?.unwrap_or_default();
    let secrets = &present["spec"]["template"]["spec"]["imagePullSecrets"];
    if pod["imagePullSecrets"].is_null() && !secrets.is_null() {
        pod["imagePullSecrets"] = secrets.clone();
    }
    let environment = pod["containers"][0]["env"].as_array_mut().context("the agent has no environment")?;
    // People may have set further variables, such as those for a proxy.
    for added in items(&present["spec"]["template"]["spec"]["containers"][0]["env"]) {
        if environment.iter().all(|one| one["name"] != added["name"]) {
            environment.push(added.clone());
        }
    }
    let versions =
        command(context, &["api-versions"]).output().context("cannot run kubectl; is it installed?")?;
    // OpenShift gives each namespace users of its own, and refuses all others.
    if String::from_utf8_lossy(&versions.stdout).lines().any(|line| line == "security.openshift.io/v1")
        && let Some(security) = pod["securityContext"].as_object_mut()
    {
        security.retain(|field, _| !matches!(&**field, "runAsUser" | "runAsGroup" | "fsGroup"));
    }
    Ok(())
}

/// Returns objects as one file for kubectl.
pub(super) fn text(objects: &[Value]) -> anyhow::Result<String> {
    let texts = objects.iter().map(yaml::to_string).collect::<Result<Vec<_>, _>>()?;
    Ok(texts.join("---\n"))
}

/// Fills in what differs between clusters.
fn adapted(mut object: Value, config: &str, image: &str) -> Value {
    match object["kind"].as_str() {
        Some("ConfigMap") => object["data"]["agent.yaml"] = config.into(),
        Some("Deployment") => {
            let template = &mut object["spec"]["template"];
            // The pod starts again when its configuration changes.
            let checksum = hex::encode(Sha256::digest(config));
            template["metadata"]["annotations"]["checksum/config"] = checksum.into();
            template["spec"]["containers"][0]["image"] = image.into();
            // Without a token for Git there is no such Secret.
            for volume in template["spec"]["volumes"].as_array_mut().into_iter().flatten() {
                if volume["secret"]["secretName"] == "qonnect-git" {
                    volume["secret"]["optional"] = true.into();
                }
            }
        }
        _ => {}
    }
    object
}

/// Applies the objects of an agent, and waits until it is Ready.
pub(super) fn install(context: Option<&str>, objects: &[Value]) -> anyhow::Result<()> {
    kubectl(
        context,
        &["apply", "--server-side", "--force-conflicts", "--filename=-"],
        Some(&text(objects)?),
    )?;
    if objects.iter().all(|object| object["metadata"]["name"] != TRUSTED) {
        kubectl(context, &["delete", "clusterrolebinding", TRUSTED, "--ignore-not-found"], None)?;
    }
    let rollout = ["--namespace", NAMESPACE, "rollout", "status", "deployment/qonnect-agent", PATIENCE];
    kubectl(context, &rollout, None).with_context(|| format!("the agent is not Ready; `{LOGS}` says why"))
}

fn kubectl(context: Option<&str>, arguments: &[&str], input: Option<&str>) -> anyhow::Result<()> {
    let mut command = command(context, arguments);
    command.stdin(if input.is_some() { Stdio::piped() } else { Stdio::null() });
    let mut child = command.spawn().context("cannot run kubectl; is it installed?")?;
    if let (Some(text), Some(mut stdin)) = (input, child.stdin.take()) {
        stdin.write_all(text.as_bytes()).context("kubectl has ended early")?;
    }
    ensure!(child.wait()?.success(), "kubectl has failed");
    Ok(())
}

/// Returns a call of kubectl, for a context of the kubeconfig or the current one.
pub(super) fn command(context: Option<&str>, arguments: &[&str]) -> Command {
    let mut command = Command::new("kubectl");
    command.args(context.iter().flat_map(|context| ["--context", context])).args(arguments);
    command
}

/// Reads an object of the agent by its name, or a list by a selector. `None`: the cluster has none.
pub(super) fn read(context: Option<&str>, kind: &str, name: &str) -> anyhow::Result<Option<Value>> {
    let arguments = ["--namespace", NAMESPACE, "get", kind, name, "--ignore-not-found", "--output", "json"];
    let output = command(context, &arguments).output().context("cannot run kubectl; is it installed?")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    if output.stdout.is_empty() {
        return Ok(None);
    }
    serde_json::from_slice(&output.stdout).map(Some).context("kubectl has printed no JSON")
}

/// Keeps the rules that people have added to the role of applications.
fn keep_added_rights(context: Option<&str>, objects: &mut [Value]) -> anyhow::Result<()> {
    let live = read(context, "clusterrole", "qonnect-application")?.unwrap_or_default();
    let role = objects.iter_mut().find(|object| object["metadata"]["name"] == "qonnect-application");
    if let Some(rules) = role.and_then(|role| role["rules"].as_array_mut()) {
        let added: Vec<Value> = items(&live["rules"]).filter(|rule| !rules.contains(rule)).cloned().collect();
        rules.extend(added);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_policy_has_the_floor_of_the_configuration() {
        for (config, level) in [
            (json!({"cluster": "home"}), "'baseline'"),
            (json!({"podSecurity": "restricted"}), "'restricted'"),
            (json!({"impersonate": {"serviceAccountName": "deployer"}}), "'privileged'"),
            (json!({"impersonate": {"serviceAccountName": "deployer", "clusterRole": "edit"}}), "'baseline'"),
        ] {
            let objects = installed(&config.to_string(), "agent:1").unwrap();
            let mut variables = objects.iter().flat_map(|object| items(&object["spec"]["variables"]));
            let floor = variables.find(|variable| variable["name"] == "floor").unwrap();
            assert_eq!(floor["expression"], level, "{config}");
        }
    }

    #[test]
    fn an_upgrade_brings_a_standby_and_its_secret_unless_the_image_is_too_old() {
        let mut objects = installed("cluster: home", "agent:1").unwrap();
        assert!(objects.iter().any(|object| object["metadata"]["name"] == "qonnect-release"));
        let agents = |objects: &mut [Value]| {
            let deployment = deployment(objects).unwrap();
            (deployment["spec"]["replicas"].as_u64(), deployment.to_string().contains(ELECT_AS))
        };
        assert_eq!(agents(&mut objects), (Some(2), true));
        for_old_image(&mut objects).unwrap();
        assert_eq!(agents(&mut objects), (Some(1), false));
        assert!(json!(objects).to_string().contains(r#""'privileged'""#));
    }

    #[test]
    fn the_end_of_trust_names_what_stops_working() {
        let said = Trust { trust: vec!["dns".into()], distrust: vec!["cni".into()] }.consequences();
        assert!(said.starts_with("cni is no longer trusted") && !said.contains("dns"), "{said}");
    }

    #[test]
    fn trust_stays_until_it_is_taken_back() {
        let mut config = json!({"cluster": "home"});
        let mut change = |trust: &[&str], distrust: &[&str]| {
            let names = |names: &[&str]| names.iter().map(ToString::to_string).collect();
            let mut changed = config.clone();
            Trust { trust: names(trust), distrust: names(distrust) }.change(&mut changed)?;
            config = changed;
            let objects = installed(&config.to_string(), "agent:1")?;
            let is_bound = objects.iter().any(|object| object["roleRef"]["name"] == "cluster-admin");
            anyhow::Ok((config.get("trusted").cloned(), is_bound))
        };
        assert_eq!(change(&[], &[]).unwrap(), (None, false));
        assert_eq!(change(&["dns"], &[]).unwrap(), (Some(json!(["dns"])), true));
        assert_eq!(change(&["cni"], &[]).unwrap(), (Some(json!(["cni", "dns"])), true));
        assert!(change(&["*"], &[]).is_err() && change(&[], &["dsn"]).is_err());
        assert_eq!(change(&[], &["cni", "dns"]).unwrap(), (None, false));
    }
}
