//! The owners of certificates and tokens, and their names.
//!
//! | principal | DNS name in its certificate | used by |
//! |---|---|---|
//! | `lead/NAME` | `NAME.lead.qonnect.internal` | a lead, when it connects to other leads |
//! | `cluster/NAME` | `NAME.cluster.qonnect.internal` | the agent of a cluster |
//! | `application/NAME` | `NAME.application.qonnect.internal` | the proxies between the components of an application |
//! | `reader`, `hook`, `admin` | the same with `.qonnect.internal` | people and programs, with the permissions in `api/access.rs` |

use std::fmt;

/// `.internal` is reserved for private use.
const DOMAIN: &str = ".qonnect.internal";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Principal {
    Lead(String),
    Cluster(String),
    Application(String),
    Reader,
    Hook,
    Admin,
}

impl Principal {
    /// Reads a name such as `cluster/fog-1` or `reader`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (kind, name) = text.split_once('/').map_or((text, None), |(kind, name)| (kind, Some(name)));
        Self::of(kind, name)
    }

    /// Reads a name in a certificate.
    pub(crate) fn from_dns_name(text: &str) -> Option<Self> {
        let text = text.strip_suffix(DOMAIN)?;
        let (name, kind) = text.rsplit_once('.').map_or((None, text), |(name, kind)| (Some(name), kind));
        Self::of(kind, name)
    }

    pub(crate) fn dns_name(&self) -> String {
        match self.parts() {
            (kind, Some(name)) => format!("{name}.{kind}{DOMAIN}"),
            (kind, None) => format!("{kind}{DOMAIN}"),
        }
    }

    /// Returns whether it calls the API. The others connect only to their own kind.
    pub(crate) fn is_api_client(&self) -> bool {
        match self {
            Self::Cluster(_) | Self::Reader | Self::Hook | Self::Admin => true,
            Self::Lead(_) | Self::Application(_) => false,
        }
    }

    /// Returns its kind, and its name if the kind has several.
    pub(crate) fn parts(&self) -> (&'static str, Option<&str>) {
        match self {
            Self::Lead(name) => ("lead", Some(name)),
            Self::Cluster(name) => ("cluster", Some(name)),
            Self::Application(name) => ("application", Some(name)),
            Self::Reader => ("reader", None),
            Self::Hook => ("hook", None),
            Self::Admin => ("admin", None),
        }
    }

    fn of(kind: &str, name: Option<&str>) -> Option<Self> {
        match (kind, name) {
            (_, Some("")) => None,
            ("lead", Some(name)) => Some(Self::Lead(name.into())),
            ("cluster", Some(name)) => Some(Self::Cluster(name.into())),
            ("application", Some(name)) => Some(Self::Application(name.into())),
            ("reader", None) => Some(Self::Reader),
            ("hook", None) => Some(Self::Hook),
            ("admin", None) => Some(Self::Admin),
            _ => None,
        }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.parts() {
            (kind, Some(name)) => write!(f, "{kind}/{name}"),
            (kind, None) => f.write_str(kind),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_names_of_a_principal_are_read_back() {
        for (text, dns_name) in [
            ("lead/lead-1", "lead-1.lead.qonnect.internal"),
            ("cluster/fog.eu", "fog.eu.cluster.qonnect.internal"),
            ("cluster/admin", "admin.cluster.qonnect.internal"),
            ("application/shop", "shop.application.qonnect.internal"),
            ("admin", "admin.qonnect.internal"),
        ] {
            let principal = Principal::parse(text).unwrap();
            assert_eq!((&*principal.to_string(), &*principal.dns_name()), (text, dns_name));
            assert_eq!(Principal::from_dns_name(dns_name), Some(principal));
        }
    }

    #[test]
    fn other_names_stand_for_no_principal() {
        for text in ["", "cluster", "cluster/", "admin/", "admin/x", "tenant/x"] {
            assert_eq!(Principal::parse(text), None, "{text}");
        }
        for name in [
            "admin",
            "x.admin.qonnect.internal",
            "cluster.qonnect.internal",
            "admin.example.org",
            "0.fog.proxy.qonnect.internal",
        ] {
            assert_eq!(Principal::from_dns_name(name), None, "{name}");
        }
    }
}
