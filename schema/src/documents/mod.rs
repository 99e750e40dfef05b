//! The documents of `qonnect.io/v1alpha1`, one file for each kind.
//!
//! Deserialization ignores unknown fields, so that a newer program can add some. Documents that users write are
//! strict nevertheless: their JSON Schema forbids unknown fields, and [`crate::validate`] checks it. The doc comments
//! of these types are the descriptions in the JSON Schemas, which editors show to users.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub mod application;
pub mod approval;
pub mod catalog;
pub mod cluster;
pub mod component;
pub mod details;
pub mod expose;
pub mod external;
pub mod fleet;
pub mod kind;
pub mod maintenance;
pub mod measured;
pub mod node;
pub mod node_ports;
pub mod offers;
pub mod own_machines;
pub mod pending;
pub mod placement;
pub mod release;
pub mod selector;
pub mod series;
pub mod signals;
pub mod snapshot;
pub mod tenant;
pub mod waiting;

/// The version of the document's format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ApiVersion {
    #[default]
    #[serde(rename = "qonnect.io/v1alpha1")]
    V1Alpha1,
}

/// The name of the document, and its labels and annotations.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(deny_unknown_fields)]
pub struct Metadata {
    /// The name, a DNS label (RFC 1123): at most 63 of `a-z`, `0-9` and `-`.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub name: String,
    /// Labels that selectors match, such as `{site: berlin}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// Notes that QONNECT does not interpret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// Declares the type of a document, with the fields that all kinds have in common.
macro_rules! document {
    ($(#[$doc:meta])* $name:ident, $kind:ident, $spec:ty) => {
        #[doc = concat!("The kind of the document: `", stringify!($name), "`.")]
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        pub enum $kind {
            #[default]
            $name,
        }

        #[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        $(#[$doc])*
        #[serde(rename_all = "camelCase")]
        pub struct $name {
            pub api_version: $crate::documents::ApiVersion,
            pub kind: $kind,
            pub metadata: $crate::documents::Metadata,
            pub spec: $spec,
        }

        impl $name {
            pub const KIND: &'static str = stringify!($name);

            pub fn new(name: impl Into<String>, spec: $spec) -> Self {
                Self {
                    api_version: Default::default(),
                    kind: Default::default(),
                    metadata: $crate::documents::Metadata { name: name.into(), ..Default::default() },
                    spec,
                }
            }

            pub fn name(&self) -> &str {
                &self.metadata.name
            }
        }
    };
}
pub(crate) use document;
