//! Authenticates callers and checks what they may do.
//!
//! | identity | permissions |
//! |---|---|
//! | `cluster/NAME` | register, send heartbeats and report, for that cluster |
//! | `reader` | read everything |
//! | `hook` | report that the spec branch has new commits |
//! | `admin` | everything that `reader` and `hook` may do, and change the group of leads |
//!
//! The identity comes from the client certificate (see `identity/principal.rs`) or from a token in the token file. The probes
//! (`/healthz`, `/readyz`) and the description of the API (`/openapi.json`) need no identity.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::sync::watch;

use super::config::Error;
use crate::identity::principal::Principal;
use crate::identity::reload;

/// Shorter tokens are refused because they can be guessed.
const TOKEN_CHARS_MIN: usize = 16;

/// The callers that may use a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    /// No identity is needed.
    Anyone,
    /// The agent of the cluster in the path.
    Agent,
    Readers,
    Hooks,
    Admins,
}

impl Audience {
    /// Returns whether `identity` may use the route. `cluster` is the name in the path.
    pub(super) fn allows(self, identity: &Principal, cluster: Option<&str>) -> bool {
        match (self, identity) {
            (Self::Anyone, _) => true,
            (Self::Agent, Principal::Cluster(name)) => cluster == Some(name),
            (Self::Readers, Principal::Reader | Principal::Admin) => true,
            (Self::Hooks, Principal::Hook | Principal::Admin) => true,
            (Self::Admins, Principal::Admin) => true,
            (Self::Agent | Self::Readers | Self::Hooks | Self::Admins, _) => false,
        }
    }

    /// Returns why `identity` may not use the route, and which identity may.
    pub(super) fn refusal(self, identity: &Principal) -> String {
        let needed = match self {
            Self::Anyone => "no identity",
            Self::Agent => "the identity `cluster/NAME` of that cluster",
            Self::Readers => "the identity `reader` or `admin`",
            Self::Hooks => "the identity `hook` or `admin`",
            Self::Admins => "the identity `admin`",
        };
        format!("this needs {needed}, and the certificate or token names `{identity}`")
    }
}

/// Identifies callers.
#[derive(Clone)]
pub(super) struct Access {
    /// `None`: only client certificates are accepted.
    tokens: Option<watch::Receiver<Arc<Tokens>>>,
}

impl Access {
    /// Reads the token file, and reads it again whenever it changes.
    pub(super) fn new(tokens: Option<&Path>) -> Result<Self, Error> {
        let followed = tokens.map(|path| {
            let path = path.to_owned();
            reload::follow(vec![path.clone()], move || Tokens::read(&path))
        });
        Ok(Self { tokens: followed.transpose()? })
    }

    /// Returns the identity of a caller: that of its client certificate, or else that of its token.
    pub(super) fn identify(&self, certificate: Option<Principal>, headers: &HeaderMap) -> Option<Principal> {
        certificate.or_else(|| self.tokens.as_ref()?.borrow().identify(headers))
    }
}

/// The token file. It keeps only the digests of tokens in memory.
struct Tokens(Vec<([u8; 32], Principal)>);

impl Tokens {
    fn read(path: &Path) -> Result<Self, Error> {
        let text = fs::read_to_string(path).map_err(|source| Error::Read { path: path.into(), source })?;
        let wrong = |line, why| Error::Tokens { path: path.into(), line: line + 1, why };
        let lines = text.lines().enumerate().filter(|(_, line)| {
            let line = line.trim();
            !line.is_empty() && !line.starts_with('#')
        });
        let entries = lines.map(|(number, line)| parse(line).map_err(|why| wrong(number, why)));
        entries.collect::<Result<_, _>>().map(Self)
    }

    /// Finds the identity of a token. The time this takes does not depend on the token, only on its length.
    fn identify(&self, headers: &HeaderMap) -> Option<Principal> {
        let token = headers.get(AUTHORIZATION)?.as_bytes().strip_prefix(b"Bearer ")?;
        let digest = digest(token);
        let mut found = None;
        for (known, identity) in &self.0 {
            if known.ct_eq(&digest).into() {
                found = Some(identity);
            }
        }
        found.cloned()
    }
}

fn parse(line: &str) -> Result<([u8; 32], Principal), &'static str> {
    let mut words = line.split_whitespace();
    let (Some(identity), Some(token), None) = (words.next(), words.next(), words.next()) else {
        return Err("expected `IDENTITY TOKEN`");
    };
    if token.len() < TOKEN_CHARS_MIN {
        return Err(
            "the token is too short: use at least 16 characters, such as `openssl rand -hex 32` prints",
        );
    }
    let identity = Principal::parse(identity)
        .filter(Principal::is_api_client)
        .ok_or("unknown identity: expected `cluster/NAME`, `reader`, `hook` or `admin`")?;
    Ok((digest(token.as_bytes()), identity))
}

fn digest(token: &[u8]) -> [u8; 32] {
    Sha256::digest(token).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_identity_may_do_what_the_table_says() {
        let identities =
            [Principal::Cluster("fog".into()), Principal::Reader, Principal::Hook, Principal::Admin];
        let allowed =
            |audience: Audience, cluster| identities.each_ref().map(|one| audience.allows(one, cluster));
        assert_eq!(allowed(Audience::Anyone, None), [true, true, true, true]);
        assert_eq!(allowed(Audience::Agent, Some("fog")), [true, false, false, false]);
        assert_eq!(allowed(Audience::Agent, Some("edge")), [false; 4]);
        assert_eq!(allowed(Audience::Readers, None), [false, true, false, true]);
        assert_eq!(allowed(Audience::Hooks, None), [false, false, true, true]);
        assert_eq!(allowed(Audience::Admins, None), [false, false, false, true]);
        assert_eq!(
            Audience::Admins.refusal(&Principal::Reader),
            "this needs the identity `admin`, and the certificate or token names `reader`"
        );
    }

    #[test]
    fn a_token_file_is_read_or_refused_with_the_line() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("tokens");
        let read = |text: &str| {
            fs::write(&path, text).unwrap();
            Tokens::read(&path).map_err(|error| error.to_string())
        };
        let access =
            read("# people\nreader 0123456789abcdef\n\ncluster/fog fedcba9876543210\n").ok().unwrap();
        let identify = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(AUTHORIZATION, value.parse().unwrap());
            access.identify(&headers)
        };
        assert_eq!(identify("Bearer 0123456789abcdef"), Some(Principal::Reader));
        assert_eq!(identify("Bearer fedcba9876543210"), Some(Principal::Cluster("fog".into())));
        assert_eq!(identify("Bearer 0123456789abcdeF"), None);
        assert_eq!(identify("0123456789abcdef"), None);
        assert!(read("# The last token was deleted.\n").ok().unwrap().0.is_empty());
        for (text, part) in [
            ("reader", "line 1: expected"),
            ("\nreader short", "line 2: the token is too short"),
            ("writer 0123456789abcdef", "unknown identity"),
            ("cluster/ 0123456789abcdef", "unknown identity"),
        ] {
            let error = read(text).err().unwrap();
            assert!(error.contains(part), "{text:?} gave {error}");
            assert!(!error.contains("0123456789abcdef"), "a token leaked");
        }
    }
}
