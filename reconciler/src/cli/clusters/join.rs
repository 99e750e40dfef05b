//! `qonnect join`: installs the agent in the cluster that kubectl is connected to.

use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use qonnect_net::enrol;
use qonnect_schema::layout::CLUSTER_RECORD;
use qonnect_schema::manifest::items;
use qonnect_schema::yaml;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::cluster::needs;
use super::installation::{self, AGENT, LOGS, NAMESPACE, Trust, command, read, template};
use crate::cli::shared::output;

const IDENTITY: &str = "qonnect-identity";
const REGISTRY: &str = "qonnect-registry";
/// The annotation by which a new token restarts the agent.
const TOKEN_CHECKSUM: &str = "checksum/token";
/// The servers of the cluster itself, which an agent calls without a proxy.
const INSIDE: &str = ".svc,.cluster.local";

#[derive(Debug, clap::Args)]
#[command(after_help = "\
`qonnect cluster add` prints this command with a token. It needs kubectl, connected to the new cluster
with the rights of an administrator. The agent makes its own key, which never leaves the cluster.

Examples:
  # See what would be installed
  qonnect join https://leads.example.org:7480 --cluster home --token 4f1c… --authority sha256:9b2e… \\
    --git https://git.example.org/fleet.git --image registry.example.org/qonnect-agent:1 --dry-run")]
pub(crate) struct Args {
    /// URL of a lead; separate several with commas, they are tried in turn
    #[arg(value_name = "LEAD", value_delimiter = ',', required = true)]
    leads: Vec<String>,
    /// Name of the cluster in the fleet
    #[arg(long, value_name = "NAME")]
    cluster: String,
    /// Former name of the cluster, to rename it; its applications keep running
    #[arg(long, value_name = "NAME")]
    renamed_from: Option<String>,
    /// Refuse a cluster whose namespace kube-system has another UID
    #[arg(long, value_name = "UID")]
    cluster_id: Option<String>,
    /// Token for one use
    #[arg(long, value_name = "TOKEN", env = "QONNECT_INVITATION", hide_env_values = true)]
    token: String,
    /// Fingerprint of the leads' authority
    #[arg(long, value_name = "FINGERPRINT")]
    authority: String,
    /// URL of the repository with the deploy branch
    #[arg(long, value_name = "URL")]
    git: String,
    /// The deploy branch
    #[arg(long, value_name = "NAME", default_value = "qonnect/deploy")]
    branch: String,
    /// File with a token that may read the repository; without it, the agent gets releases from the leads alone
    #[arg(long, value_name = "FILE")]
    git_token_file: Option<PathBuf>,
    /// Image of the agent
    #[arg(long, value_name = "IMAGE")]
    image: String,
    /// Docker configuration (config.json) with a login that may pull the image
    #[arg(long, value_name = "FILE")]
    pull_secret_file: Option<PathBuf>,
    #[command(flatten)]
    trust: Trust,
    /// Proxy through which the agent reaches the leads and Git, such as http://proxy.example.org:3128
    #[arg(long, value_name = "URL")]
    proxy: Option<String>,
    /// Context of the kubeconfig, if not the current one
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    /// Print the objects instead of applying them; they contain the token
    #[arg(long)]
    dry_run: bool,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let authority = runtime.block_on(enrol::authority(&args.leads, &args.authority))?;
    if args.dry_run {
        return output::print(&installation::text(&objects(&args, &authority, json!({}))?)?);
    }
    let context = args.context.clone().or_else(current_context);
    let place = context
        .as_ref()
        .map_or("the cluster of kubectl".into(), |name| format!("the kubectl context `{name}`"));
    if let Some(present) = present_name(context.as_deref()).with_context(|| format!("cannot read {place}"))? {
        ensure!(
            present == args.cluster || args.renamed_from.as_ref() == Some(&present),
            "{place} is the cluster `{present}`, so nothing was changed and the token is still valid. \
             Choose the context of `{}` with `--context`, or rename this cluster with `--renamed-from \
             {present}`, also if that name was installed here by mistake",
            args.cluster
        );
    }
    if let Some(id) = &args.cluster_id {
        let system = read(context.as_deref(), "namespace", "kube-system")?.unwrap_or_default();
        ensure!(
            system["metadata"]["uid"] == **id,
            "`{}` is another Kubernetes cluster than {place}, and is not lost, so nothing was changed. \
             Choose its context with `--context`. To replace it, and start its components here with \
             empty volumes, leave out `--cluster-id`",
            args.cluster
        );
    }
    let context = context.as_deref();
    let present = installation::present_config(context)?.and_then(|text| yaml::from_str::<Value>(&text).ok());
    // An agent that has joined before keeps the settings for which no flag exists.
    let present = present.filter(|config| !config["enrolment"].is_null()).unwrap_or_else(|| json!({}));
    let mut objects = objects(&args, &authority, present)?;
    installation::fit(context, &mut objects)?;
    if has_used(context, &args.token)? {
        objects.retain(|object| object["metadata"]["name"] != IDENTITY);
        output::print(&format!(
            "this cluster has used the token before, so the agent keeps its certificate. If that has ended or was revoked, \
             `qonnect cluster add {}` makes a new token\n",
            args.cluster
        ))?;
    }
    output::print(&format!("installing the agent of {} in {place}\n", args.cluster))?;
    installation::install(context, &objects)?;
    ensure!(
        !has_token(context)?,
        "the agent runs, but has got no certificate for the token; `{LOGS}` \
         says why, and `qonnect cluster add {}` makes a new token",
        args.cluster
    );
    output::print(&args.trust.consequences())?;
    output::print(&needs(&args.cluster))?;
    output::print(&format!("{0} has joined the fleet; `qonnect get clusters {0}` shows it\n", args.cluster))
}

/// Returns whether the agent has yet to use a token. It removes that from its Secret when it gets its certificate.
fn has_token(context: Option<&str>) -> anyhow::Result<bool> {
    Ok(read(context, "secret", IDENTITY)?.is_none_or(|secret| !secret["data"]["token"].is_null()))
}

/// Returns whether the same command has succeeded before.
fn has_used(context: Option<&str>, token: &str) -> anyhow::Result<bool> {
    let present = read(context, "deployment", AGENT)?.unwrap_or_default();
    let annotations = &present["spec"]["template"]["metadata"]["annotations"];
    Ok(annotations[TOKEN_CHECKSUM] == checksum(token) && !has_token(context)?)
}

fn checksum(token: &str) -> String {
    hex::encode(Sha256::digest(token))
}

fn current_context() -> Option<String> {
    let output = command(None, &["config", "current-context"]).output().ok()?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned()).filter(|name| !name.is_empty())
}

/// Returns the name that a cluster has in a fleet: from the agent's records, or else from its configuration, whatever has installed it.
fn present_name(context: Option<&str>) -> anyhow::Result<Option<String>> {
    let (record, key) = CLUSTER_RECORD;
    let maps = read(context, "configmap", "--selector=!qonnect.io/inventory")?.unwrap_or_default();
    let recorded = items(&maps["items"])
        .find(|map| map["metadata"]["name"] == record)
        .map(|map| map["data"][key].clone());
    let mut configurations = items(&maps["items"])
        .filter_map(|map| yaml::from_str::<Value>(map["data"]["agent.yaml"].as_str()?).ok());
    let name = recorded.or_else(|| Some(configurations.next()?["cluster"].clone()));
    Ok(name.and_then(|name| name.as_str().map(Into::into)))
}

/// Returns the objects of the agent. The flags replace their fields of `config`.
fn objects(args: &Args, authority: &str, mut config: Value) -> anyhow::Result<Vec<Value>> {
    let text = |path: &Option<PathBuf>| {
        let read = |path: &PathBuf| {
            std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
        };
        path.as_ref().map(read).transpose()
    };
    let (git_token, registry) = (text(&args.git_token_file)?, text(&args.pull_secret_file)?);
    if let Some(present) = config["repository"]
        .as_object_mut()
        .filter(|present| present.get("url").is_none_or(|url| *url != *args.git))
    {
        // The credentials for one repository must not be sent to another.
        present.retain(|field, _| field == "signers");
    }
    config["repository"]["url"] = json!(args.git);
    config["repository"]["branch"] = json!(args.branch);
    if git_token.is_some() {
        config["repository"]["tokenFile"] = "/etc/qonnect-secrets/git/token".into();
    }
    config["cluster"] = json!(args.cluster);
    config["data"] = "/var/lib/qonnect".into();
    config["leads"] = json!(args.leads);
    config["enrolment"] = json!({"secretName": IDENTITY});
    config["probes"] = "[::]:7481".into();
    if let Some(former) = &args.renamed_from {
        config["renamedFrom"] = json!(former);
    }
    args.trust.change(&mut config)?;

    let secret = |name: &str, kind: &str, texts: Value| {
        let metadata = json!({"name": name, "namespace": NAMESPACE});
        json!({"apiVersion": "v1", "kind": "Secret", "type": kind, "metadata": metadata, "stringData": texts})
    };
    let mut all = vec![
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}),
        secret(IDENTITY, "Opaque", json!({"token": args.token, "ca.crt": authority})),
    ];
    all.extend(git_token.map(|token| secret("qonnect-git", "Opaque", json!({"token": token.trim()}))));
    all.extend(installation::installed(&yaml::to_string(&config)?, &args.image)?);
    let template = template(&mut all)?;
    template["metadata"]["annotations"][TOKEN_CHECKSUM] = checksum(&args.token).into();
    if let Some(proxy) = &args.proxy {
        let environment = template["spec"]["containers"][0]["env"].as_array_mut();
        let variables = [("HTTPS_PROXY", proxy.as_str()), ("HTTP_PROXY", proxy), ("NO_PROXY", INSIDE)];
        let variables = variables.map(|(name, value)| json!({"name": name, "value": value}));
        environment.context("the agent has no environment")?.extend(variables);
    }
    if let Some(registry) = registry {
        let logins = logins_for(&args.image, &registry)?;
        template["spec"]["imagePullSecrets"] = json!([{"name": REGISTRY}]);
        let texts = json!({".dockerconfigjson": json!({"auths": logins}).to_string()});
        all.insert(2, secret(REGISTRY, "kubernetes.io/dockerconfigjson", texts));
    }
    Ok(all)
}

/// Returns the logins of a Docker configuration for the registry of an image. Those for other registries stay on this machine.
fn logins_for(image: &str, config: &str) -> anyhow::Result<Value> {
    // The error of the parser could show a password.
    let config: Value = serde_json::from_str(config).ok().context("--pull-secret-file is no JSON")?;
    let host = image.split_once('/').map(|(first, _)| first);
    let registry =
        host.filter(|host| host.contains(['.', ':']) || *host == "localhost").unwrap_or("docker.io");
    let is_usable = |name: &str, login: &Value| {
        let host = name.trim_start_matches("https://").trim_start_matches("http://").split('/').next();
        host.is_some_and(|host| host.trim_start_matches("index.") == registry) && *login != json!({})
    };
    let mut logins = config["auths"].as_object().cloned().unwrap_or_default();
    logins.retain(|name, login| is_usable(name, login));
    ensure!(
        !logins.is_empty(),
        "--pull-secret-file has no login for {registry} under `auths`; Kubernetes cannot ask a credential helper of Docker"
    );
    Ok(logins.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_login_for_the_image_enters_the_cluster() {
        let login = json!({"auth": "eDp5"});
        let all = json!({"auths": {"a.example.org": login, "b.example.org": {}, "https://index.docker.io/v1/": login}});
        let found = |image| logins_for(image, &all.to_string()).ok();
        assert_eq!(found("a.example.org/agent:1"), Some(json!({"a.example.org": login})));
        assert_eq!(found("team/agent:1"), Some(json!({"https://index.docker.io/v1/": login})));
        assert_eq!(found("b.example.org/agent:1"), None);
    }
}
