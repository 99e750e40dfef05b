//! The configuration of a lead: a YAML file, whose values flags and environment variables override.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use qonnect_core::feeds::Feed;
use qonnect_git::signature::Signers;
use qonnect_git::{Author, Credentials, Remote, RenewedToken};
use qonnect_schema::units::Span;
use qonnect_schema::yaml;
use serde::{Deserialize, Serialize};

use super::{backups, feeds};
use crate::api::{self, GithubWebhook, Tls};
use crate::consensus::{Group, Peer, PeerTls, Timers};
use crate::forge;
pub use crate::identity::authority::Authority;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    #[serde(default = "name")]
    pub name: String,
    /// The number of this lead in its group. It never changes. `peers` names it too.
    #[serde(default = "node")]
    pub node: u64,
    /// A folder that only this lead uses.
    pub data: PathBuf,
    #[serde(default = "listen")]
    pub listen: SocketAddr,
    pub repository: Repository,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
    /// Lets clusters and people get certificates with a token. Without `tls`, this lead also issues its own certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<Authority>,
    /// A file with lines `IDENTITY TOKEN`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tokens: Option<PathBuf>,
    /// The host names and addresses by which clients call this lead, besides `localhost`. A lead without `tokens` and certificates of clients refuses
    /// others, and one that issues its own certificate writes them into it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub host_names: Vec<String>,
    /// All leads of the group, including this one. Empty: this lead is alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub peers: Vec<Peer>,
    /// Where to listen for the other leads. Default: the address of this lead in `peers`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_listen: Option<SocketAddr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer_tls: Option<PeerTls>,
    #[serde(default)]
    pub timers: Timers,
    /// Shows proposals as pull requests and results as statuses. `None`: people use Git alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forge: Option<forge::Config>,
    /// `None`: only `qonnect backup` writes backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<backups::Config>,
    /// The providers of live rates. Where two know a zone, the first counts. Empty: this lead calls none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub feeds: Vec<Feed>,
}

/// The values that a file sets explicitly. Where they are missing, `peers` is used instead of the defaults.
#[derive(Debug, Deserialize)]
struct Explicit {
    node: Option<u64>,
    listen: Option<SocketAddr>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Repository {
    pub url: String,
    /// The spec branch; `fleet.yaml` names the deploy branch.
    #[serde(default = "branch")]
    pub branch: String,
    /// How often to fetch from a remote that reports no changes.
    #[serde(default = "poll")]
    pub poll: Span,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_file: Option<PathBuf>,
    /// The user name that the Git host expects with the token, if it does not accept any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_user: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ssh_key: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_hosts: Option<PathBuf>,
    /// For https: a PEM file with further authorities to trust, besides those of this machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<PathBuf>,
    /// Whose commits of the spec branch are accepted. `None`: all, because the Git host decides who may push.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signers: Option<Signers>,
    /// The author of this group's commits, for Git hosts that check addresses. Default: `QONNECT <qonnect@localhost>`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<Author>,
    /// An Ed25519 key in the format of ssh-keygen, with which this lead signs its commits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signing_key: Option<PathBuf>,
    /// The keys of other and earlier leads. A lead that signs takes over a deploy branch only if one of these or its own key
    /// has signed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lead_signers: Option<Signers>,
    /// A file with the secret of the GitHub webhook that calls `/hooks/github`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook_secret_file: Option<PathBuf>,
}

/// Values of flags and environment variables, which win over the file.
#[derive(Debug, Clone, Default)]
pub struct Overrides {
    pub name: Option<String>,
    pub data: Option<PathBuf>,
    pub listen: Option<SocketAddr>,
    pub repository: Option<String>,
    pub branch: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read {}", .path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error("{}: {why}", .path.display())]
    Parse { path: PathBuf, why: yaml::Error },
    #[error("no {what} is given: {hint}")]
    Missing { what: &'static str, hint: &'static str },
    #[error("`sshKey` and `knownHosts` belong together: set both, or remove both")]
    HalfOfSsh,
    #[error("`tokenFile` and `sshKey` cannot be used together: remove the one that does not fit the URL")]
    TwoCredentials,
    #[error("`tokenUser` belongs to `tokenFile`: set both, or remove `tokenUser`")]
    NoToken,
    #[error("`poll` is 0: give an interval such as 30s")]
    NoPoll,
    #[error("entry {number} of `feeds`: {why}")]
    Feed { number: usize, why: &'static str },
    #[error("`peers` does not name `{0}`: add this lead, or say which it is with --name NAME")]
    NotAPeer(String),
    #[error("`peers` says that `{name}` is node {peer}, `node` says {node}: remove `node`")]
    TwoNodes { name: String, node: u64, peer: u64 },
    #[error(transparent)]
    Forge(#[from] forge::ConfigError),
    #[error("`{0}` is not an address: expected HOST:PORT, or http(s)://HOST:PORT for `api`")]
    Address(String),
}

impl Config {
    /// Reads the file, if one is given, and applies the overrides.
    ///
    /// In paths, `${name}` stands for the name of this lead, so that all leads of a group can use the same file.
    pub fn read(path: Option<&Path>, overrides: Overrides) -> Result<Self, Error> {
        let (mut config, explicit) = match path {
            Some(path) => {
                let bytes =
                    std::fs::read(path).map_err(|source| Error::Read { path: path.to_owned(), source })?;
                let failed = |why| Error::Parse { path: path.to_owned(), why };
                let config = yaml::from_bytes::<Self>(&bytes).map_err(failed)?;
                (config, yaml::from_bytes(&bytes).map_err(failed)?)
            }
            None => (Self::without_file(&overrides)?, Explicit { node: None, listen: None }),
        };
        let Overrides { name, data, listen, repository, branch } = overrides;
        config.name = name.unwrap_or(config.name);
        config.data = data.unwrap_or(config.data);
        config.apply_peers(&explicit)?;
        config.listen = listen.unwrap_or(config.listen);
        config.repository.url = repository.unwrap_or(config.repository.url);
        config.repository.branch = branch.unwrap_or(config.repository.branch);
        config.expand_paths();
        config.use_own_certificate();
        if let Some(forge) = &mut config.forge {
            forge.complete(&config.repository.url)?;
        }
        config.check()?;
        Ok(config)
    }

    /// Takes the node number and the addresses of this lead from `peers`, unless the file sets them.
    fn apply_peers(&mut self, explicit: &Explicit) -> Result<(), Error> {
        if self.peers.is_empty() {
            return Ok(());
        }
        let own = self.peers.iter().find(|peer| peer.name == self.name);
        let own = own.ok_or_else(|| Error::NotAPeer(self.name.clone()))?;
        if let Some(node) = explicit.node.filter(|node| *node != own.node) {
            return Err(Error::TwoNodes { name: self.name.clone(), node, peer: own.node });
        }
        self.node = own.node;
        self.peer_listen = Some(self.peer_listen.map_or_else(|| listen_address(&own.peer), Ok)?);
        if explicit.listen.is_none() {
            let authority = own.api.split_once("://").map(|(_, rest)| rest.trim_end_matches('/'));
            self.listen = listen_address(authority.ok_or_else(|| Error::Address(own.api.clone()))?)?;
        }
        Ok(())
    }

    /// Replaces `${name}` in paths.
    fn expand_paths(&mut self) {
        let tls = self.tls.iter_mut().flat_map(|tls| [&mut tls.certificate, &mut tls.key]);
        let peer_tls = self.peer_tls.iter_mut().flat_map(|tls| [&mut tls.certificate, &mut tls.key]);
        let signing_key = &mut self.repository.signing_key;
        let backups = self.backups.iter_mut().map(|backups| &mut backups.folder);
        let own = std::iter::once(&mut self.data).chain(backups);
        for path in own.chain(tls).chain(peer_tls).chain(signing_key) {
            *path = path.to_string_lossy().replace("${name}", &self.name).into();
        }
    }

    /// Returns the group of this lead; `None` if it is alone.
    pub(super) fn group(&self) -> Option<Group> {
        let listen = self.peer_listen.filter(|_| !self.peers.is_empty())?;
        let (name, peers) = (self.name.clone(), self.peers.clone());
        Some(Group { name, listen, peers, tls: self.peer_tls.clone(), timers: self.timers })
    }

    /// Returns the configuration of a single lead that listens on loopback.
    pub fn new(data: PathBuf, url: String) -> Self {
        let repository = Repository {
            url,
            branch: branch(),
            poll: poll(),
            token_file: None,
            token_user: None,
            ssh_key: None,
            known_hosts: None,
            authority: None,
            signers: None,
            author: None,
            signing_key: None,
            lead_signers: None,
            webhook_secret_file: None,
        };
        Self {
            name: name(),
            node: node(),
            data,
            listen: listen(),
            repository,
            tls: None,
            authority: None,
            tokens: None,
            host_names: Vec::new(),
            peers: Vec::new(),
            peer_listen: None,
            peer_tls: None,
            timers: Timers::default(),
            forge: None,
            backups: None,
            feeds: Vec::new(),
        }
    }

    fn without_file(overrides: &Overrides) -> Result<Self, Error> {
        let hint = "give --config FILE, or --data and --repository";
        let data = overrides.data.clone().ok_or(Error::Missing { what: "data folder", hint })?;
        let url = overrides.repository.clone().ok_or(Error::Missing { what: "repository", hint })?;
        Ok(Self::new(data, url))
    }

    fn check(&self) -> Result<(), Error> {
        let Repository { token_file, token_user, ssh_key, known_hosts, poll, .. } = &self.repository;
        if ssh_key.is_some() != known_hosts.is_some() {
            return Err(Error::HalfOfSsh);
        }
        if token_file.is_some() && ssh_key.is_some() {
            return Err(Error::TwoCredentials);
        }
        if token_user.is_some() && token_file.is_none() {
            return Err(Error::NoToken);
        }
        if poll.0 == 0 {
            return Err(Error::NoPoll);
        }
        for (index, feed) in self.feeds.iter().enumerate() {
            feeds::check(feed).map_err(|why| Error::Feed { number: index + 1, why })?;
        }
        Ok(())
    }

    pub(super) fn api(&self) -> api::Config {
        let Repository { url, branch, webhook_secret_file, .. } = &self.repository;
        let github = webhook_secret_file.clone();
        let github =
            github.map(|secret| GithubWebhook { secret, repository: url.clone(), branch: branch.clone() });
        let certificates = self.peer_tls.iter().flat_map(|tls| [&tls.certificate, &tls.authority]).cloned();
        api::Config {
            listen: self.listen,
            tls: self.tls.clone(),
            authority: self.authority.clone(),
            repository: url.clone(),
            tokens: self.tokens.clone(),
            host_names: self.host_names.clone(),
            certificates: certificates.collect(),
            github,
        }
    }

    /// Returns the forge if Git has to use its tokens, because no other credential is configured.
    pub(super) fn lender(&self) -> Option<&forge::Config> {
        let Repository { url, token_file, ssh_key, .. } = &self.repository;
        let alone = token_file.is_none() && ssh_key.is_none();
        self.forge.as_ref().filter(|forge| alone && forge.opens(url))
    }

    /// Returns the remote repository with its credentials. `lent` holds the tokens of [`Self::lender`].
    pub(super) fn remote(&self, lent: Option<RenewedToken>) -> Remote {
        let Repository { url, token_file, token_user, ssh_key, known_hosts, authority, .. } =
            &self.repository;
        let credentials = match (token_file.clone(), ssh_key.clone().zip(known_hosts.clone())) {
            (Some(file), _) => Credentials::token(file, token_user.clone()),
            (None, Some((key, known_hosts))) => Credentials::SshKey { key, known_hosts },
            (None, None) => lent.map_or(Credentials::None, Credentials::Renewed),
        };
        Remote { url: url.clone(), credentials, authority: authority.clone() }
    }
}

/// Returns where to listen so that others can connect to `public`.
///
/// A host name may belong to any interface, so the lead then listens on all of them.
fn listen_address(public: &str) -> Result<SocketAddr, Error> {
    let wrong = || Error::Address(public.into());
    match public.rsplit_once(':') {
        Some(("localhost", port)) => Ok((Ipv4Addr::LOCALHOST, port.parse().map_err(|_| wrong())?).into()),
        Some((host, port)) if !host.is_empty() => match public.parse() {
            Ok(address) => Ok(address),
            Err(_) => Ok((Ipv4Addr::UNSPECIFIED, port.parse().map_err(|_| wrong())?).into()),
        },
        _ => Err(wrong()),
    }
}

fn name() -> String {
    "lead-1".into()
}

fn node() -> u64 {
    1
}

fn listen() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, 7480).into()
}

fn branch() -> String {
    "main".into()
}

fn poll() -> Span {
    Span::from_secs(30)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, overrides: Overrides) -> Result<Config, Error> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lead.yaml");
        std::fs::write(&path, text).unwrap();
        Config::read(Some(&path), overrides)
    }

    #[test]
    fn a_short_file_is_enough_and_overrides_win() {
        let text = "data: /var/lib/lead\nrepository: {url: https://example.org/fleet.git}\n";
        let overrides = Overrides { branch: Some("trunk".into()), ..Overrides::default() };
        let config = read(text, overrides).unwrap();
        let mut expected = Config::new("/var/lib/lead".into(), "https://example.org/fleet.git".into());
        expected.repository.branch = "trunk".into();
        assert_eq!(config, expected);
    }

    #[test]
    fn flags_can_replace_the_file() {
        let overrides = Overrides {
            data: Some("d".into()),
            repository: Some("u".into()),
            listen: Some("127.0.0.1:0".parse().unwrap()),
            ..Overrides::default()
        };
        assert_eq!(Config::read(None, overrides).unwrap().listen.port(), 0);
        let error = Config::read(None, Overrides::default()).unwrap_err().to_string();
        assert!(error.contains("--config"), "{error}");
    }

    const GROUP: &str = "data: /var/lib/${name}\nrepository: {url: u}\npeers:\n\
        - {name: a, node: 1, peer: '127.0.0.1:7481', api: 'http://127.0.0.1:7480'}\n\
        - {name: b, node: 7, peer: 'b.example.org:7481', api: 'https://b.example.org:7480/'}\n";

    #[test]
    fn one_file_serves_every_lead_of_a_group() {
        let named = |name: &str| Overrides { name: Some(name.into()), ..Overrides::default() };
        let a = read(GROUP, named("a")).unwrap();
        assert_eq!(
            (a.node, a.data.to_str(), a.listen.to_string()),
            (1, Some("/var/lib/a"), "127.0.0.1:7480".into())
        );
        assert_eq!(a.group().unwrap().listen.to_string(), "127.0.0.1:7481");
        let b = read(GROUP, named("b")).unwrap();
        assert_eq!(
            (b.node, b.data.to_str(), b.listen.to_string()),
            (7, Some("/var/lib/b"), "0.0.0.0:7480".into())
        );
        assert_eq!(b.group().unwrap().peers, a.group().unwrap().peers);
        assert!(matches!(read(GROUP, named("c")), Err(Error::NotAPeer(name)) if name == "c"));
        let twice = read(&format!("node: 2\n{GROUP}"), named("a"));
        assert!(matches!(twice, Err(Error::TwoNodes { node: 2, peer: 1, .. })), "{twice:?}");
    }

    #[test]
    fn errors_name_the_file_and_the_line() {
        let error =
            read("data: d\nrepository: {url: u}\nlisten: nowhere\n", Overrides::default()).unwrap_err();
        let text = error.to_string();
        assert!(text.contains("lead.yaml") && text.contains('3'), "{text}");
        let half = read("data: d\nrepository: {url: u, sshKey: k}\n", Overrides::default());
        assert!(matches!(half, Err(Error::HalfOfSsh)));
    }

    #[test]
    fn git_hosts_can_ask_for_a_user_and_an_author() {
        let read = |fields: &str| {
            read(&format!("data: d\nrepository: {{url: u, {fields}}}\n"), Overrides::default())
        };
        let config =
            read("tokenFile: t, tokenUser: ada, author: {name: Fleet, email: fleet@corp.example}").unwrap();
        assert!(matches!(config.remote(None).credentials, Credentials::Basic { user, .. } if user == "ada"));
        assert_eq!(config.repository.author.unwrap().to_string(), "Fleet <fleet@corp.example>");
        assert!(matches!(read("tokenUser: ada"), Err(Error::NoToken)));
        assert!(read("author: {name: '', email: a@b}").is_err());
    }

    #[test]
    fn a_wrong_feed_is_named_without_its_url() {
        let read = |feed: &str| {
            let feeds = format!("feeds: [{{provider: energyCharts}}, {{provider: {feed}}}]");
            read(&format!("data: d\nrepository: {{url: u}}\n{feeds}\n"), Overrides::default())
        };
        assert_eq!(read("electricityMaps, tokenFile: t, zones: [DE], every: 30m").unwrap().feeds.len(), 2);
        let misspelt = read("energycharts").unwrap_err();
        assert!(misspelt.to_string().contains("energycharts"), "{misspelt}");
        assert!(std::error::Error::source(&misspelt).is_none(), "it would be printed twice");
        for (feed, why) in [
            ("signals", "needs the `url`"),
            ("electricityMaps", "needs a `tokenFile`"),
            ("greatBritain, tokenFile: t", "takes no token"),
            ("greatBritain, every: 1m", "from 15m"),
            ("signals, url: 'example.org/s3cret'", "no URL"),
            ("signals, url: 'http://example.org/s3cret', tokenFile: t", "with https"),
            ("signals, url: 'http://s3cret@example.org/'", "with https"),
        ] {
            let error = read(feed).unwrap_err().to_string();
            assert!(error.contains("entry 2") && error.contains(why) && !error.contains("s3cret"), "{error}");
        }
    }

    #[test]
    fn every_field_of_version_1_is_read() {
        let text = include_str!("../../../tests/versions/6820aab-lead.yaml");
        let config: Config = yaml::from_str(text).unwrap();
        assert_eq!((config.node, config.peers.len(), config.timers), (1, 1, Timers::Wan));
    }

    #[test]
    fn every_field_of_version_2_is_read() {
        let text = include_str!("../../../tests/versions/22cebe3-lead.yaml");
        let config: Config = yaml::from_str(text).unwrap();
        assert_eq!(config.backups.unwrap().keep, 3);
    }
}
