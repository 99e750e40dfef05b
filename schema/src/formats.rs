//! The released formats, and their converters. Only code that sends or stores bytes uses them.

use schemars::JsonSchema;
use serde::{Serialize, Serializer};

use crate::documents::placement::ComponentPlacement;
use crate::features::{Feature, Features};

pub mod v1;
pub mod v2;

/// The form of messages that another program can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// Only the fields of version 1, whose programs refuse all others.
    V1,
    /// All fields. The reader ignores those that it does not know.
    Open,
}

/// A message that is serialized in the format of its reader.
#[derive(Debug)]
pub struct Formatted<T>(Format, T);

impl Format {
    pub fn of(reader: &Features) -> Self {
        if reader.has(Feature::Details) { Self::Open } else { Self::V1 }
    }

    pub fn apply<T>(self, message: T) -> Formatted<T> {
        Formatted(self, message)
    }
}

impl<T: Serialize + JsonSchema> Serialize for Formatted<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self(Format::Open, message) => message.serialize(serializer),
            Self(Format::V1, message) => {
                v1::convert(message).map_err(serde::ser::Error::custom)?.serialize(serializer)
            }
        }
    }
}

impl ComponentPlacement {
    /// Returns the form for the log and the deploy branch, which leads of all versions read.
    pub fn into_stored(self) -> Self {
        // Leads of version 1 refuse a placement that names claims.
        v1::write_filters(Self { data: Vec::new(), ..self })
    }

    pub fn from_stored(stored: &Self) -> Self {
        v1::read_filters(stored.clone())
    }
}
