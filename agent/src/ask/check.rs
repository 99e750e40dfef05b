//! `qonnect-agent check`: tests whether an agent would work with this configuration.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822;
use qonnect_agent_core::account::Accounts;
use qonnect_agent_core::needs::{NEEDS, When};
use qonnect_git::signature::Signer;
use qonnect_net::response;
use qonnect_schema::folder::Verified;
use qonnect_schema::kinds;
use reqwest::Response;

use super::mesh::{is_used, mesh};
use super::name::name;
use super::newest::{Newest, newest};
use crate::cluster::{Cluster, Error, ManagedKind, Right};
use crate::config::{Config, Price};
use crate::http;
use crate::identity::Identity;
use crate::measuring::{ask, reading};
use crate::uplink::ReloadingClient;

/// How long a lead may take to answer. It answers this request without waiting for anything else.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Beyond a few minutes, tokens and certificates are refused; well before that, the times in reports mislead.
const CLOCK_DIFFERENCE_MAX: Duration = Duration::from_secs(30);

/// Writes to standard output what works, what does not, and why. Returns whether everything works.
pub async fn check(config: &Config) -> bool {
    let mut findings = Findings { all_ok: true };
    findings.add("data", disk(config));
    let mut config = config.clone();
    if let Some(identity) = Identity::configure(&mut config) {
        let borrowed = identity.borrow().await;
        findings.add("certificate", borrowed.map_err(|error| format!("{error:#}")));
    }
    let config = &config;
    let release = repository(config, &mut findings).await;
    match connect(config).await {
        Err(error) => findings.add("cluster", Err(error.to_string())),
        Ok((cluster, accounts)) => {
            let version = cluster.version().await;
            let is_reached = version.is_ok();
            let version = version.map(|version| format!("Kubernetes {version}"));
            findings.add("cluster", version.map_err(|error| error.to_string()));
            if is_reached {
                let kinds = release.iter().flat_map(|release| managed_kinds(&accounts, release)).collect();
                rights(config, &cluster, kinds, accounts.cluster_role.as_deref(), &mut findings).await;
                if release.as_ref().is_some_and(is_used) {
                    for (subject, result) in mesh(&cluster, &config.cluster).await {
                        findings.add(subject, result);
                    }
                }
            }
        }
    }
    if let Some(power) = &config.measure.power {
        let result = ask(power).await.map(|watts| format!("{} nodes are measured", watts.len()));
        findings.add("power", result);
    }
    if let Some(price) = &config.measure.price {
        findings.add("price", prices(price).await);
    }
    leads(config, &mut findings).await;
    findings.all_ok
}

/// Shows one price, so that a person can compare it with a bill.
async fn prices(price: &Price) -> Result<String, String> {
    let reading = reading(price, ask(&price.to_query()).await?);
    let prices = reading.prices(&reading.values.keys().map(String::as_str).collect())?;
    let example = prices
        .keys()
        .next()
        .map(|node| format!(", such as {node} with {} {} an hour", reading.values[node], price.currency));
    Ok(format!("{} nodes have a price{}", prices.len(), example.unwrap_or_default()))
}

async fn connect(config: &Config) -> Result<(Cluster, Accounts), Error> {
    Cluster::connect(config).await?.grant(config).await
}

struct Findings {
    all_ok: bool,
}

impl Findings {
    fn add(&mut self, subject: &str, result: Result<String, String>) {
        match result {
            Ok(text) => println!("ok       {subject}: {text}"),
            Err(text) => {
                self.all_ok = false;
                println!("MISSING  {subject}: {text}");
            }
        }
    }
}

fn disk(config: &Config) -> Result<String, String> {
    let probe = config.data.join(format!("check-{}", std::process::id()));
    let write = || {
        std::fs::create_dir_all(&config.data)?;
        std::fs::write(&probe, b"")?;
        std::fs::remove_file(&probe)
    };
    let folder = config.data.display();
    match write() {
        Ok(()) => Ok(format!("{folder} can be written")),
        Err(error) => Err(format!(
            "{folder} cannot be written: {error}; the agent needs a folder whose files outlive a restart"
        )),
    }
}

/// Fetches and verifies the newest release, and returns it if there is one.
async fn repository(config: &Config, findings: &mut Findings) -> Option<Verified> {
    match newest(config).await {
        Ok(Some(Newest { release, signer })) => {
            let (generation, objects) = (release.spec.generation, release.objects.len());
            let text = format!("generation {generation} with {objects} objects is in order");
            findings.add("repository", Ok(text));
            if let Some(Signer { principal, key }) = signer {
                findings.add("signature", Ok(format!("{principal} signed it with {key}")));
            }
            Some(release)
        }
        Ok(None) => {
            let text = "it answers; the leads have published nothing for this cluster yet";
            findings.add("repository", Ok(text.into()));
            None
        }
        Err(error) => {
            findings.add("repository", Err(error.to_string()));
            None
        }
    }
}

/// Returns the kinds of the release, with the accounts that write them, and whether the release defines them.
fn managed_kinds<'a>(
    accounts: &'a Accounts,
    release: &'a Verified,
) -> impl Iterator<Item = (ManagedKind, bool)> + 'a {
    let definitions = release.objects.iter().filter(|object| object.id.kind == "CustomResourceDefinition");
    let defined: BTreeSet<_> = definitions.filter_map(|object| kinds::defined(&object.object())).collect();
    release.objects.iter().map(move |object| {
        let user = accounts.user(&object.owner, &object.id, Some(release));
        let namespace = user.as_ref().map_or(String::new(), |_| object.id.namespace.clone());
        let kind = object.id.kind.clone();
        let is_defined = defined.contains(&(object.id.group.clone(), kind.clone()));
        (ManagedKind { api_version: object.api_version.clone(), kind, user, namespace }, is_defined)
    })
}

/// Checks the rights of the agent. With a `role`, it makes the accounts of applications, and they look into its namespaces.
async fn rights(
    config: &Config,
    cluster: &Cluster,
    kinds: BTreeSet<(ManagedKind, bool)>,
    role: Option<&str>,
    findings: &mut Findings,
) {
    let makes_accounts = role.is_some();
    let to_role = |name: &str, verbs: &[&str]| {
        Right::new("rbac.authorization.k8s.io", "clusterroles", None, verbs).named(Some(name))
    };
    if let Some(role) = role {
        let consequence = "the accounts of applications get no rights";
        check_right(cluster, &to_role(role, &["get", "bind"]), consequence, findings).await;
    }
    for need in NEEDS {
        let right = Right::new(need.group, need.resource, need.namespace, need.verbs).named(need.name);
        let right = match need.when {
            When::Always => Some(right),
            When::MakesAccounts => makes_accounts.then_some(right),
            When::MakesNoAccounts => (!makes_accounts).then_some(right),
            When::Enrols => {
                config.enrolment.as_ref().map(|enrolment| right.named(Some(&enrolment.secret_name)))
            }
            When::Elects => config.elect_as.is_some().then_some(right),
        };
        if let Some(right) = right {
            check_right(cluster, &right, need.consequence, findings).await;
        }
    }
    for user in kinds.iter().filter_map(|(kind, _)| kind.user.as_ref()).collect::<BTreeSet<_>>() {
        let right = Right::to_impersonate(user);
        check_right(cluster, &right, "its application cannot be applied", findings).await;
    }
    for (managed, is_defined) in kinds {
        let ManagedKind { api_version, kind, .. } = &managed;
        let subject = format!("kind {kind}");
        match cluster.rights_to_manage(&managed).await {
            Ok(rights) if rights.is_empty() && !is_defined => {
                let text = format!(
                    "the cluster serves no {kind} of {api_version}; install its definition, or add it to the release"
                );
                findings.add(&subject, Err(text));
            }
            Ok(rights) => {
                for right in rights.into_iter().filter(|right| !right.verbs.is_empty()) {
                    check_right(cluster, &right, "the release has such objects", findings).await;
                }
            }
            Err(why) => findings.add(&subject, Err(why)),
        }
    }
    if !findings.all_ok && !makes_accounts && config.impersonate == Accounts::default() {
        let consequence =
            "the agent writes all objects itself, and only therefore needs rights to their kinds";
        check_right(cluster, &to_role(Accounts::ROLE, &["get"]), consequence, findings).await;
    }
}

async fn check_right(cluster: &Cluster, right: &Right, consequence: &str, findings: &mut Findings) {
    let result = match cluster.refused(right).await {
        Ok(refused) if refused.is_empty() => Ok(right.verbs.join(", ")),
        Ok(refused) => Err(format!("may not {}: {consequence}; grant it by RBAC", refused.join(", "))),
        Err(why) => Err(why),
    };
    findings.add(&format!("right to {right}"), result);
}

async fn leads(config: &Config, findings: &mut Findings) {
    if config.leads.is_empty() {
        let text = format!("none are configured; the repository is polled every {}", config.poll);
        findings.add("leads", Ok(text));
    }
    if let Some(path) = &config.token_file {
        let token = http::token(path).map_err(|error| error.to_string());
        findings.add("token", token.map(|_| format!("{} can be read", path.display())));
    }
    let client = match ReloadingClient::new(config) {
        Ok(client) => client.get(),
        Err(error) => return findings.add("leads", Err(error.to_string())),
    };
    for lead in &config.leads {
        let url = format!("{}/healthz", lead.as_str().trim_end_matches('/'));
        let subject = format!("lead {lead}");
        match client.get(url).timeout(TIMEOUT).send().await {
            Err(error) => findings.add(&subject, Err(response::describe(&error))),
            Ok(response) => {
                findings.add(&subject, Ok(format!("it answers ({})", response.status())));
                if let Some(result) = clock(&response) {
                    findings.add("clock", result);
                }
            }
        }
    }
    if let Some(result) = name(config, &client, TIMEOUT).await {
        findings.add("name", result);
    }
}

/// Compares the clock with the date of a response; `None` if the response has no date.
fn clock(response: &Response) -> Option<Result<String, String>> {
    let date = rfc2822::parse(response.headers().get("date")?.to_str().ok()?).ok()?;
    let difference = Timestamp::now().duration_since(date.timestamp()).unsigned_abs();
    Some(match difference > CLOCK_DIFFERENCE_MAX {
        true => {
            Err(format!("it differs by {} s from the clock of the lead; set it by NTP", difference.as_secs()))
        }
        false => Ok("it agrees with the clock of the lead".into()),
    })
}
