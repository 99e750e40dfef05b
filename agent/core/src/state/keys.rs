//! Secrets with the keys of the proxies that encrypt calls between clusters. No release contains a key, so the agent fills them in.

use std::collections::BTreeMap;
use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use qonnect_schema::folder::Desired;
use qonnect_schema::layout::{KEYS, digest};
use qonnect_schema::routes::KEYS_AFTER;
use serde_json::json;

use super::State;
use crate::annotation;

/// A certificate that the leads have issued for the proxies of an application, as PEM.
#[derive(Clone, PartialEq, Eq)]
pub struct Keys {
    /// The authorities that the proxies trust.
    pub authorities: String,
    pub certificate: String,
    pub key: String,
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Keys")
    }
}

/// The applications whose proxies need a certificate, each with the last revocation of this cluster. Proxies refuse a certificate from before.
pub type WantedKeys = BTreeMap<String, Option<String>>;

/// By application: its newest certificate, and why the last attempt to get one failed.
pub(super) type Issued = BTreeMap<String, (Option<Keys>, Option<String>)>;

impl State {
    /// Returns the applications whose proxies need a certificate.
    pub fn applications_with_keys(&self) -> WantedKeys {
        let wanted = |desired: &Desired| {
            Some((application(desired)?, annotation::get(&desired.object(), KEYS_AFTER).map(String::from)))
        };
        self.wanted_objects().filter_map(wanted).collect()
    }

    /// Takes a certificate, or why there is none. Returns true if objects have to be applied or reported.
    pub fn issued(&mut self, application: &str, answer: Result<Keys, String>) -> bool {
        let (keys, problem) = self.keys.entry(application.into()).or_default();
        match answer {
            Ok(new) if keys.as_ref() == Some(&new) => problem.take().is_some(),
            Ok(new) => {
                (*keys, *problem) = (Some(new), None);
                self.fill_in_all()
            }
            Err(why) => problem.replace(why.clone()) != Some(why),
        }
    }

    /// Forgets the keys of applications that the release does not contain any more.
    pub(super) fn forget_keys(&mut self) {
        let wanted = self.applications_with_keys();
        self.keys.retain(|application, _| wanted.contains_key(application));
    }

    /// Fills in a Secret whose keys are known.
    pub(super) fn fill_in_keys(&self, desired: &mut Desired) {
        let Some(application) = application(desired) else { return };
        let Some((Some(keys), _)) = self.keys.get(&application) else { return };
        let files = [("ca.crt", &keys.authorities), ("tls.crt", &keys.certificate), ("tls.key", &keys.key)];
        let mut object = desired.object();
        object["data"] =
            files.iter().map(|(name, text)| (*name, json!(BASE64_STANDARD.encode(text)))).collect();
        let filled_in = digest(files[..2].iter().map(|(name, text)| (*name, text.as_bytes())));
        desired.fill_in(&object, &filled_in);
    }

    /// Returns why a Secret cannot be applied yet: there is no certificate.
    pub(super) fn lacks_keys(&self, desired: &Desired) -> Option<String> {
        match self.keys.get(&application(desired)?) {
            Some((Some(_), _)) => None,
            Some((None, Some(problem))) => Some(format!("the leads have issued no certificate: {problem}")),
            _ => Some("it waits for a certificate of the leads".into()),
        }
    }

    /// Returns whether a Secret keeps the keys that it has, because the agent has restarted and waits for new ones.
    pub(super) fn keeps_keys(&self, desired: &Desired) -> bool {
        self.lacks_keys(desired).is_some() && self.live(&desired.id).is_some()
    }
}

/// Returns the application whose proxies need a Secret.
fn application(desired: &Desired) -> Option<String> {
    if desired.id.kind != "Secret" || !annotation::may_have(&desired.body, KEYS) {
        return None;
    }
    annotation::get(&desired.object(), KEYS).map(Into::into)
}
