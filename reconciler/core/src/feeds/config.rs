//! The entries of `feeds` in the configuration of the leads.

use std::collections::BTreeMap;
use std::path::PathBuf;

use qonnect_schema::units::Span;
use serde::{Deserialize, Serialize};

/// The least time between two rounds at a public provider. None of them has new values more often.
const EVERY_MIN: Span = Span::from_secs(15 * 60);

/// The most time between two rounds. Forecasts must reach to the next one.
const EVERY_MAX: Span = Span::from_secs(6 * 3600);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Feed {
    pub provider: Provider,
    /// The address of the `Signals` document, or of a mirror of the provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_file: Option<PathBuf>,
    /// The only zones that this feed is for. Empty: all that it knows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub zones: Vec<String>,
    /// The time between two rounds.
    #[serde(default = "every")]
    pub every: Span,
    /// Whether figures that rest on the values may be written to Git. Default: as the provider's licence says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub publish: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Provider {
    EnergyCharts,
    GreatBritain,
    ElectricityMaps,
    Signals,
}

fn every() -> Span {
    Span::from_secs(3600)
}

impl Feed {
    /// Returns a feed with all defaults.
    pub fn new(provider: Provider) -> Self {
        Self { provider, url: None, token_file: None, zones: Vec::new(), every: every(), publish: None }
    }

    /// Returns what is wrong with this entry.
    pub fn check(&self) -> Result<(), &'static str> {
        let least = if self.url.is_some() { Span::from_secs(1) } else { EVERY_MIN };
        match (self.provider, &self.url, &self.token_file) {
            (Provider::Signals, None, _) => Err("`signals` needs the `url` of its document"),
            (Provider::ElectricityMaps, _, None) => Err("`electricityMaps` needs a `tokenFile`"),
            (Provider::EnergyCharts | Provider::GreatBritain, _, Some(_)) => {
                Err("this provider takes no token: remove `tokenFile`")
            }
            _ if self.every < least || self.every > EVERY_MAX => {
                Err("`every` must be from 15m to 6h, or from 1s with a `url`")
            }
            _ => Ok(()),
        }
    }

    /// Returns the name and the value of the header that carries a token.
    pub fn header(&self, token: &str) -> (&'static str, String) {
        match self.provider {
            Provider::ElectricityMaps => ("auth-token", token.into()),
            _ => ("authorization", format!("Bearer {token}")),
        }
    }

    /// Returns the parts of `url` that may be secret: the login, the values of the query, and long parts of the path.
    pub(super) fn secrets(&self) -> Vec<String> {
        let rest = self.url.as_deref().and_then(|url| url.split_once("://")).unwrap_or_default().1;
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let login = authority.rsplit_once('@').unwrap_or_default().0.split(':');
        let values = query.split('&').map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value));
        let path = path.split(['/', '.']).filter(|part| part.len() >= 16);
        // Shorter texts, such as the 2 of `v=2`, protect nothing.
        login.chain(values).chain(path).filter(|part| part.len() >= 4).map(Into::into).collect()
    }

    /// Returns the host in `url`, without a password, path or query.
    pub(super) fn host(&self) -> &str {
        let rest = self.url.as_deref().and_then(|url| url.split_once("://")).unwrap_or_default().1;
        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        authority.rsplit_once('@').map_or(authority, |(_, host)| host)
    }
}

/// Returns the name of each feed in events and metrics, such as `energyCharts` or `signals@example.org`. Repeated names get a number.
pub(super) fn names(feeds: &[Feed]) -> Vec<String> {
    let mut counts: BTreeMap<String, u32> = BTreeMap::new();
    let name = |feed: &Feed| {
        let name = match feed.provider {
            Provider::EnergyCharts => "energyCharts".into(),
            Provider::GreatBritain => "greatBritain".into(),
            Provider::ElectricityMaps => "electricityMaps".into(),
            Provider::Signals => format!("signals@{}", feed.host()),
        };
        let count = counts.entry(name.clone()).or_default();
        *count += 1;
        if *count == 1 { name } else { format!("{name}-{count}") }
    };
    feeds.iter().map(name).collect()
}
