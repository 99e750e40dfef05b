//! The agent's configuration: a YAML file, overridden by flags and environment.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use qonnect_agent_core::account::Accounts;
use qonnect_agent_core::allow::Allowed;
use qonnect_agent_core::inventory::Inventory;
use qonnect_agent_core::prune::Limits;
use qonnect_agent_core::state::State;
use qonnect_git::signature::Signers;
use qonnect_git::{Credentials, Remote};
use qonnect_net::loopback::keeps_secrets;
use qonnect_schema::documents::catalog::DOLLAR;
use qonnect_schema::documents::tenant::PodSecurity;
use qonnect_schema::units::Span;
use qonnect_schema::yaml;
use serde::Deserialize;
use url::Url;

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    /// The name of this cluster in the spec branch.
    pub cluster: String,
    /// The former name of this cluster. The agent then gives up the records of that name, and deletes none of their objects.
    pub renamed_from: Option<String>,
    /// The folder that has to outlive a restart: copies of the last releases, the mark of the last one, the clone.
    pub data: PathBuf,
    pub repository: Repository,
    /// The leads. The agent uses the first that answers, and polls the repository if there are none.
    #[serde(default)]
    pub leads: Vec<Url>,
    /// PEM: the authority that signs the certificates of the leads, if the system does not trust it.
    pub authority: Option<PathBuf>,
    /// PEM: the certificate by which the leads recognize this cluster; read again when it changes. Needs `key`.
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
    /// Lets the agent get and renew its certificate itself. `authority`, `certificate` and `key` are left out then.
    pub enrolment: Option<Enrolment>,
    /// The file with the token by which the leads recognize this cluster; read again for each request.
    pub token_file: Option<PathBuf>,
    /// How to reach the API server. `None`: by the service account of the agent's pod.
    pub kubeconfig: Option<PathBuf>,
    /// The context of the kubeconfig, if not the current one.
    pub context: Option<String>,
    /// The name of this agent among several of one cluster, such as that of its pod. They elect the one that acts, and keep the release in
    /// the cluster. `None`: this is the only agent.
    pub elect_as: Option<String>,
    /// How often to fetch from the repository while no lead answers.
    #[serde(default = "poll")]
    pub poll: Span,
    /// How many objects may disappear from a release without being listed as removed.
    #[serde(default)]
    pub prune: Limits,
    /// The namespaces and kinds that the agent may change, whatever a release contains.
    #[serde(default)]
    pub allow: Allowed,
    /// The service accounts that write the objects of applications. If none are named, the cluster decides.
    #[serde(default)]
    pub impersonate: Accounts,
    /// The applications that may manage the cluster itself.
    #[serde(default)]
    pub trusted: BTreeSet<String>,
    /// The lowest level of the Pod Security Standards in the namespaces that the agent makes.
    pub pod_security: Option<PodSecurity>,
    /// Measurements beyond what Kubernetes objects show.
    #[serde(default)]
    pub measure: Measure,
    /// The address for /healthz, /readyz and /metrics. `None`: no server is started.
    pub probes: Option<SocketAddr>,
}

/// How the agent gets its certificate.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Enrolment {
    /// A Secret in the namespace of the agent, with a `token` and the authority of the leads as `ca.crt`. The agent keeps its certificate there.
    #[serde(default = "identity_secret")]
    pub secret_name: String,
}

fn identity_secret() -> String {
    "qonnect-identity".into()
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Measure {
    /// The average time between two rounds.
    pub every: Span,
    /// Measure round trips to other clusters. Off by default, because not every network permits these connections.
    pub round_trips: bool,
    /// Probe the nodes of other clusters that calls are routed to, so that calls avoid a dead one within a second.
    pub reachability: bool,
    /// The Prometheus that knows the power of the nodes. `None`: power is not measured.
    pub power: Option<Query>,
    /// The Prometheus that knows the prices of the nodes. `None`: prices are not read.
    pub price: Option<Price>,
}

impl Default for Measure {
    fn default() -> Self {
        Self { every: Span::from_secs(60), round_trips: false, reachability: true, power: None, price: None }
    }
}

/// How to ask Prometheus for a number of each node.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Query {
    /// The URL of Prometheus, without `/api`.
    pub url: Url,
    /// A query whose result has one series for each node, with a single label that holds the node's name.
    pub query: String,
    /// The file with the token; read again for each query.
    pub token_file: Option<PathBuf>,
    /// PEM: the authority that signs the certificate of Prometheus, if the system does not trust it.
    pub authority: Option<PathBuf>,
}

/// How to ask Prometheus for what each node costs in an hour: a [`Query`] with a default, and a currency.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Price {
    pub url: Url,
    #[serde(default = "opencost")]
    pub query: String,
    /// The series of OpenCost do not name their currency.
    #[serde(default = "dollar")]
    pub currency: String,
    pub token_file: Option<PathBuf>,
    pub authority: Option<PathBuf>,
}

impl Price {
    pub(crate) fn to_query(&self) -> Query {
        let Self { url, query, token_file, authority, currency: _ } = self.clone();
        Query { url, query, token_file, authority }
    }
}

/// With `max`, a node that two replicas of OpenCost report does not count twice.
fn opencost() -> String {
    "max by (node) (node_total_hourly_cost)".into()
}

fn dollar() -> String {
    DOLLAR.into()
}

/// The repository with the releases.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Repository {
    pub url: String,
    #[serde(default = "branch")]
    pub branch: String,
    /// For https: the file with the token.
    pub token_file: Option<PathBuf>,
    /// The user name that the Git host expects with the token, if it does not accept any.
    pub token_user: Option<String>,
    /// For ssh: the private key.
    pub ssh_key: Option<PathBuf>,
    /// For ssh: the keys of the hosts to trust.
    pub known_hosts: Option<PathBuf>,
    /// For https: authorities to trust, as PEM, in addition to those of the system.
    pub authority: Option<PathBuf>,
    /// The people and programs whose signature a commit of the deploy branch needs. `None`: no signature is needed.
    pub signers: Option<Signers>,
}

impl Repository {
    /// Without any, the agent gets releases from the leads alone, unless the repository is public.
    pub(crate) fn has_credentials(&self) -> bool {
        self.token_file.is_some() || self.ssh_key.is_some()
    }
}

fn poll() -> Span {
    Span::from_secs(60)
}

fn branch() -> String {
    "qonnect/deploy".into()
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("{path}: cannot be read")]
    Read { path: PathBuf, source: std::io::Error },
    #[error("{path}: {why}")]
    Parse { path: PathBuf, why: String },
    #[error("{path}: {field}: {why}")]
    Field { path: PathBuf, field: &'static str, why: String },
}

/// Settings from the command line and the environment, which replace those of the file.
#[derive(Debug, Clone, Default)]
pub struct Overrides {
    pub data: Option<PathBuf>,
    pub repository: Option<String>,
    pub leads: Vec<Url>,
    pub kubeconfig: Option<PathBuf>,
    pub elect_as: Option<String>,
}

/// Reads and checks a configuration file. Relative paths in it are relative to its folder.
pub fn load(path: &Path, overrides: Overrides) -> Result<Config, Error> {
    let bytes = std::fs::read(path).map_err(|source| Error::Read { path: path.into(), source })?;
    let mut config: Config = yaml::from_bytes(&bytes)
        .map_err(|error| Error::Parse { path: path.into(), why: error.to_string() })?;
    let folder = path.parent().unwrap_or(Path::new("."));
    config.for_each_path(|path| *path = folder.join(&*path));
    if let Some(data) = overrides.data {
        config.data = data;
    }
    if let Some(url) = overrides.repository {
        config.repository.url = url;
    }
    if !overrides.leads.is_empty() {
        config.leads = overrides.leads;
    }
    if overrides.kubeconfig.is_some() {
        config.kubeconfig = overrides.kubeconfig;
    }
    if overrides.elect_as.is_some() {
        config.elect_as = overrides.elect_as;
    }
    config.check().map_err(|(field, why)| Error::Field { path: path.into(), field, why })?;
    Ok(config)
}

impl Config {
    /// Calls `change` for each path in the file.
    fn for_each_path(&mut self, mut change: impl FnMut(&mut PathBuf)) {
        change(&mut self.data);
        let repository = &mut self.repository;
        let power = self.measure.power.iter_mut();
        let power = power.flat_map(|power| [&mut power.token_file, &mut power.authority]);
        let price = self.measure.price.iter_mut();
        let price = price.flat_map(|price| [&mut price.token_file, &mut price.authority]);
        let files = [
            &mut self.authority,
            &mut self.certificate,
            &mut self.key,
            &mut self.token_file,
            &mut self.kubeconfig,
            &mut repository.token_file,
            &mut repository.ssh_key,
            &mut repository.known_hosts,
            &mut repository.authority,
        ];
        let signers = repository.signers.iter_mut();
        let signers =
            signers.flat_map(|signers| std::iter::once(&mut signers.allowed).chain(&mut signers.revoked));
        files.into_iter().chain(power).chain(price).flatten().chain(signers).for_each(change);
    }

    /// Returns the first field that is wrong, and why.
    fn check(&self) -> Result<(), (&'static str, String)> {
        let label = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if self.cluster.is_empty() || !self.cluster.chars().all(label) {
            return Err((
                "cluster",
                format!("`{}` is not a valid name of a cluster; use a-z, 0-9 and -", self.cluster),
            ));
        }
        if self.elect_as.as_deref() == Some("") {
            return Err(("electAs", "it is empty; give each agent of the cluster a name of its own".into()));
        }
        if self.repository.token_file.is_some() && self.repository.ssh_key.is_some() {
            return Err(("repository", "tokenFile is for https and sshKey for ssh; leave one out".into()));
        }
        if self.repository.token_user.is_some() && self.repository.token_file.is_none() {
            return Err(("repository", "tokenUser needs tokenFile".into()));
        }
        if self.repository.ssh_key.is_some() != self.repository.known_hosts.is_some() {
            return Err(("repository", "sshKey and knownHosts go together".into()));
        }
        if self.certificate.is_some() != self.key.is_some() {
            return Err(("certificate", "certificate and key go together".into()));
        }
        let others = [&self.authority, &self.certificate, &self.token_file];
        if self.enrolment.is_some() && others.iter().any(|other| other.is_some()) {
            return Err((
                "enrolment",
                "the agent gets its certificate itself; remove authority, certificate, key and tokenFile"
                    .into(),
            ));
        }
        let accounts = self.impersonate.applications.values().map(|account| &account.service_account_name);
        let mut accounts = accounts.chain(&self.impersonate.service_account_name);
        let dotted = |c: char| label(c) || c == '.';
        if let Some(name) = accounts.find(|name| name.is_empty() || !name.chars().all(dotted)) {
            return Err((
                "impersonate",
                format!("`{name}` is not a valid name of a service account; use a-z, 0-9, - and ."),
            ));
        }
        if let Some(power) = &self.measure.power
            && power.token_file.is_some()
            && !keeps_secrets(&power.url)
        {
            return Err(("measure", unsafe_token(&power.url)));
        }
        if let Some(Price { url, currency, token_file, .. }) = &self.measure.price {
            if token_file.is_some() && !keeps_secrets(url) {
                return Err(("measure.price", unsafe_token(url)));
            }
            if currency.len() != 3 || !currency.bytes().all(|byte| byte.is_ascii_uppercase()) {
                let why = format!("`{currency}` is not the code of a currency, such as USD or EUR");
                return Err(("measure.price.currency", why));
            }
        }
        // Measuring more often would change what is measured.
        if self.measure.every < Span::from_secs(1) {
            return Err(("measure", "every must be at least 1s".into()));
        }
        if self.token_file.is_some()
            && let Some(lead) = self.leads.iter().find(|lead| !keeps_secrets(lead))
        {
            return Err(("leads", unsafe_token(lead)));
        }
        Ok(())
    }

    /// Returns the state of an agent that owns the objects of `inventory` and has no release yet.
    pub(crate) fn state(&self, inventory: Inventory, accounts: Accounts) -> State {
        State::new(inventory, self.prune).with_allowed(self.allow.clone()).with_accounts(accounts)
    }

    /// Returns how to reach the repository.
    pub fn remote(&self) -> Remote {
        let Repository { url, token_file, token_user, ssh_key, known_hosts, authority, .. } =
            &self.repository;
        let credentials = match (token_file, ssh_key, known_hosts) {
            (Some(file), ..) => Credentials::token(file.clone(), token_user.clone()),
            (None, Some(key), Some(hosts)) => {
                Credentials::SshKey { key: key.clone(), known_hosts: hosts.clone() }
            }
            _ => Credentials::None,
        };
        Remote { url: url.clone(), credentials, authority: authority.clone() }
    }
}

fn unsafe_token(server: &Url) -> String {
    format!("{server}: a token is sent over https only, except on loopback")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Config, Error> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("agent.yaml");
        std::fs::write(&path, text).unwrap();
        load(&path, Overrides::default())
    }

    #[test]
    fn a_short_file_is_enough() {
        let config = read("cluster: fog\ndata: /var/lib/x\nrepository: {url: 'https://git/x'}\n").unwrap();
        assert_eq!(config.repository.branch, "qonnect/deploy");
        assert_eq!(config.poll, Span::from_secs(60));
        assert_eq!(config.prune, Limits::default());
    }

    #[test]
    fn a_token_can_belong_to_a_user() {
        let text =
            "cluster: fog\ndata: x\nrepository: {url: 'https://git/x', tokenFile: t, tokenUser: ada}\n";
        let credentials = read(text).unwrap().remote().credentials;
        assert!(matches!(credentials, Credentials::Basic { user, .. } if user == "ada"));
    }

    #[test]
    fn errors_name_the_file_and_the_field() {
        for (text, wanted) in [
            ("cluster: fog\ndata: x\nrepository: {url: a}\nfoo: 1\n", "foo"),
            ("cluster: Fog_1\ndata: x\nrepository: {url: a}\n", "cluster: `Fog_1`"),
            (
                "cluster: fog\ndata: x\nrepository: {url: a, tokenFile: a, sshKey: b}\n",
                "repository: tokenFile",
            ),
            (
                "cluster: fog\ndata: x\nrepository: {url: a}\nimpersonate: {serviceAccountName: 'a b'}\n",
                "impersonate: `a b`",
            ),
            (
                "cluster: fog\ndata: x\nrepository: {url: a}\nleads: ['http://10.0.0.1']\ntokenFile: t\n",
                "leads: http://10.0.0.1",
            ),
        ] {
            let error = read(text).unwrap_err().to_string();
            assert!(error.contains("agent.yaml") && error.contains(wanted), "{error}");
        }
    }

    #[test]
    fn prices_are_those_of_opencost_in_dollars_unless_the_file_says_otherwise() {
        let with = |more: &str| {
            let start = "cluster: fog\ndata: x\nrepository: {url: a}\n";
            read(&format!("{start}measure: {{price: {{url: 'http://prometheus:9090'{more}}}}}\n"))
        };
        let price = with("").unwrap().measure.price.unwrap();
        assert_eq!(
            (price.query.as_str(), price.currency.as_str()),
            ("max by (node) (node_total_hourly_cost)", "USD")
        );
        assert!(with(", authority: ca.pem").unwrap().measure.price.unwrap().authority.unwrap().is_absolute());
        assert!(with(", currency: euro").unwrap_err().to_string().contains("measure.price.currency: `euro`"));
        assert!(with(", tokenFile: t").unwrap_err().to_string().contains("https only"));
    }

    #[test]
    fn every_field_of_version_1_is_read() {
        let text = include_str!("../../tests/versions/6820aab-agent.yaml");
        let config: Config = yaml::from_str(text).unwrap();
        assert_eq!(config.impersonate.applications.len(), 1);
    }

    #[test]
    fn every_field_of_version_2_is_read() {
        let text = include_str!("../../tests/versions/22cebe3-agent.yaml");
        let config: Config = yaml::from_str(text).unwrap();
        assert_eq!(config.enrolment.unwrap().secret_name, "identity");
    }
}
