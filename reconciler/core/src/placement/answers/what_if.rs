//! `qonnect plan --what-if`: what a plan would be after a few changes of clusters, prices or grids.
//!
//! ```text
//! lose cluster=NAME    lose region=NAME    drain cluster=NAME
//! price NAME=CURRENCY_PER_NODE_HOUR        carbon REGION=GRAMS_PER_KWH
//! catalog=EDITION[,perDollar=NUMBER]
//! ```
//!
//! `*` in a name matches any characters. `carbon` also takes grid zones, countries and the regions of providers.

use std::collections::BTreeSet;
use std::str::FromStr;

use qonnect_schema::documents::catalog::{Catalog, DOLLAR, Edition};
use qonnect_schema::documents::series::Varying;
use qonnect_schema::documents::signals::{GridIntensity, Price, Signals, SignalsSpec};
use qonnect_schema::revision::Revision;
use qonnect_schema::units::Money;
use qonnect_schema::{FleetSpec, SnapshotSpec};

use super::report::Report;
use super::world::{lose, settled};
use crate::placement::planner::plan;
use crate::rates;

/// One hypothetical change.
#[derive(Debug, Clone, PartialEq)]
pub struct WhatIf {
    /// The text that it was parsed from.
    text: String,
    what: What,
    /// The name of clusters or regions; it may contain `*`. Empty for the catalog.
    name: String,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum What {
    LoseCluster,
    LoseRegion,
    Drain,
    /// Currency per node-hour.
    Price(f64),
    /// gCO₂e per kWh.
    Carbon(f64),
    /// An edition, and what a dollar costs in the currency of the fleet.
    Catalog(Edition, Option<f64>),
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error(
        "`{0}` is not understood; write `lose cluster=NAME`, `lose region=NAME`, `drain cluster=NAME`, \
         `price CLUSTER=NUMBER`, `carbon REGION=NUMBER` or `catalog=EDITION`"
    )]
    Form(String),
    #[error("`{text}`: `{number}` is no number of zero or more")]
    Number { text: String, number: String },
    #[error("`{text}`: no {kind} is called `{name}`; there are {known}")]
    Unknown { text: String, kind: &'static str, name: String, known: String },
    #[error(
        "`{text}`: the catalog is in USD; add `,perDollar=NUMBER` with what one dollar costs in {currency}"
    )]
    Exchange { text: String, currency: String },
    #[error("`{0}`: only `,perDollar=NUMBER` with a number above zero may follow the edition")]
    PerDollar(String),
    #[error("{0}. The labels of nodes do not count here: write `region:` in the Cluster")]
    NoRegion(String),
}

/// Returns what the changes would change in a fleet where all components run as planned.
pub fn what_if(revision: &Revision, snapshot: &SnapshotSpec, changes: &[WhatIf]) -> Result<Report, Error> {
    let before = settled(snapshot, &plan(revision, snapshot));
    let (mut other, mut after) = (revision.clone(), before.clone());
    // The catalog comes first, because it gives regions the grid zones that `carbon` may name.
    let mut changes: Vec<&WhatIf> = changes.iter().collect();
    changes.sort_by_key(|change| !matches!(change.what, What::Catalog(..)));
    for change in changes {
        change.apply(&mut other, &mut after)?;
    }
    let planned = plan(&other, &after);
    Ok(Report::between((revision, &before), (&other, &after), &planned))
}

impl FromStr for WhatIf {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        if let Some(("catalog", rest)) = text.split_once('=').map(|(left, rest)| (left.trim(), rest)) {
            return Ok(Self { text: text.into(), what: catalog(text, rest)?, name: String::new() });
        }
        let form = || Error::Form(text.to_owned());
        let (verb, rest) = text.trim().split_once(' ').ok_or_else(form)?;
        let (left, right) = rest.trim().split_once('=').ok_or_else(form)?;
        let (left, right) = (left.trim(), right.trim());
        if left.is_empty() || right.is_empty() {
            return Err(form());
        }
        let number = || match right.parse::<f64>() {
            Ok(number) if number.is_finite() && number >= 0.0 => Ok(number),
            _ => Err(Error::Number { text: text.into(), number: right.into() }),
        };
        let (what, name) = match (verb, left) {
            ("lose", "cluster") => (What::LoseCluster, right),
            ("lose", "region") => (What::LoseRegion, right),
            ("drain", "cluster") => (What::Drain, right),
            ("price", _) => (What::Price(number()?), left),
            ("carbon", _) => (What::Carbon(number()?), left),
            _ => return Err(form()),
        };
        Ok(Self { text: text.into(), what, name: name.into() })
    }
}

impl WhatIf {
    fn apply(&self, revision: &mut Revision, snapshot: &mut SnapshotSpec) -> Result<(), Error> {
        let spec = SignalsSpec { source: self.text.clone(), time: snapshot.now, ..SignalsSpec::default() };
        match self.what {
            What::LoseCluster => lose(&self.clusters(revision)?, revision, snapshot),
            What::LoseRegion => {
                let regions = self.regions(revision)?;
                let lies = |name: &&String| {
                    revision.clusters[*name]
                        .spec
                        .region
                        .as_ref()
                        .is_some_and(|region| regions.contains(region))
                };
                let lost = revision.clusters.keys().filter(lies).cloned().collect();
                lose(&lost, revision, snapshot);
            }
            What::Drain => {
                for name in self.clusters(revision)? {
                    revision.clusters.entry(name).and_modify(|cluster| cluster.spec.drain = true);
                }
            }
            What::Price(price) => {
                let clusters = self.clusters(revision)?.into_iter();
                let prices = clusters.map(|cluster| Price { cluster, price: Money(price) }).collect();
                self.signal(SignalsSpec { prices, ..spec }, revision);
            }
            What::Carbon(grams_per_kwh) => {
                let regions = self.grids(revision, snapshot)?.into_iter();
                let grid_intensity = regions.map(|region| GridIntensity { region, grams_per_kwh }).collect();
                self.signal(SignalsSpec { grid_intensity, ..spec }, revision);
            }
            What::Catalog(edition, per_dollar) => {
                self.use_catalog(edition, per_dollar, &mut revision.fleet)?
            }
        }
        Ok(())
    }

    fn use_catalog(
        &self,
        edition: Edition,
        per_dollar: Option<f64>,
        fleet: &mut FleetSpec,
    ) -> Result<(), Error> {
        let known = fleet.catalog.take().unwrap_or_default();
        fleet.catalog = Some(Catalog { edition, per_dollar: per_dollar.or(known.per_dollar), ..known });
        match fleet.currency().filter(|_| fleet.exchange_rate(DOLLAR).is_none()) {
            Some(currency) => Err(Error::Exchange { text: self.text.clone(), currency: currency.into() }),
            None => Ok(()),
        }
    }

    /// Adds a document of signals that counts before all others: it has the current time, and its path is the last.
    fn signal(&self, spec: SignalsSpec, revision: &mut Revision) {
        let name = format!("~what-if/{:04}", revision.signals.len());
        revision.signals.insert(name, Signals::new("what-if", spec));
    }

    fn clusters(&self, revision: &Revision) -> Result<BTreeSet<String>, Error> {
        self.matching("cluster", revision.clusters.keys().cloned().collect())
    }

    fn regions(&self, revision: &Revision) -> Result<BTreeSet<String>, Error> {
        let regions = revision.clusters.values().filter_map(|cluster| cluster.spec.region.clone());
        let is_missing = revision.clusters.values().any(|cluster| cluster.spec.region.is_none());
        self.matching("region", regions.collect()).map_err(|error| match is_missing {
            true => Error::NoRegion(error.to_string()),
            false => error,
        })
    }

    /// Returns the names that match among all by which a cluster gets its grid intensity.
    ///
    /// The signal for a region counts before that for its country. So the names of the signals that would hide a match are among them.
    fn grids(&self, revision: &Revision, snapshot: &SnapshotSpec) -> Result<BTreeSet<String>, Error> {
        let names = |cluster| rates::names(revision, snapshot, cluster, Varying::GridIntensity);
        let by_cluster: Vec<Vec<String>> = revision.clusters.values().map(names).collect();
        let mut found =
            self.matching("region, grid zone or country", by_cluster.iter().flatten().cloned().collect())?;
        let mut signalled: BTreeSet<&String> = BTreeSet::new();
        for signals in revision.signals.values() {
            signalled.extend(signals.spec.grid_intensity.iter().map(|grid| &grid.region));
            let series = signals.spec.series.iter().filter(|series| series.rate == Varying::GridIntensity);
            signalled.extend(series.map(|series| &series.name));
        }
        for names in &by_cluster {
            let first = names.iter().position(|name| is_like(&self.name, name)).unwrap_or(0);
            found.extend(names[..first].iter().filter(|name| signalled.contains(*name)).cloned());
        }
        Ok(found)
    }

    /// Returns the known names that match, or an error that lists them.
    fn matching(&self, kind: &'static str, known: BTreeSet<String>) -> Result<BTreeSet<String>, Error> {
        /// The number of names in an error: about a line of a terminal.
        const NAMED_MAX: usize = 12;
        let found: BTreeSet<String> =
            known.iter().filter(|name| is_like(&self.name, name)).cloned().collect();
        if !found.is_empty() {
            return Ok(found);
        }
        let mut names: Vec<String> = known.iter().take(NAMED_MAX).cloned().collect();
        if known.len() > NAMED_MAX {
            names.push(format!("{} more", known.len() - NAMED_MAX));
        }
        let known = if names.is_empty() { "none".into() } else { names.join(", ") };
        Err(Error::Unknown { text: self.text.clone(), kind, name: self.name.clone(), known })
    }
}

/// Parses what follows `catalog=` in `text`.
fn catalog(text: &str, rest: &str) -> Result<What, Error> {
    let (name, option) = rest.split_once(',').map_or((rest, None), |(name, option)| (name, Some(option)));
    let edition = serde_json::from_value(name.trim().into()).map_err(|_| Error::Unknown {
        text: text.into(),
        kind: "edition of the catalog",
        name: name.trim().into(),
        known: format!("editions up to {}", Edition::default()),
    })?;
    let per_dollar = option.map(|option| {
        let number = option.trim().strip_prefix("perDollar=").and_then(|number| number.parse::<f64>().ok());
        // The range is that of `catalog.perDollar` in `fleet.yaml`.
        number.filter(|number| (1e-9..=1e9).contains(number)).ok_or_else(|| Error::PerDollar(text.into()))
    });
    Ok(What::Catalog(edition, per_dollar.transpose()?))
}

/// Returns whether a name matches a pattern, in which `*` matches any characters.
fn is_like(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(mut name) = name.strip_prefix(start) else { return false };
    let mut parts: Vec<&str> = rest.split('*').collect();
    let end = parts.pop().unwrap_or_default();
    for part in parts {
        let Some(at) = name.find(part) else { return false };
        name = &name[at + part.len()..];
    }
    name.ends_with(end)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn a_star_stands_for_any_characters() {
        for (pattern, name, like) in [
            ("fog-cost", "fog-cost", true),
            ("fog-cost", "fog-cost-2", false),
            ("edge-*", "edge-cost", true),
            ("edge-*", "fog-edge-cost", false),
            ("*-cost", "fog-cost", true),
            ("f*-*t", "fog-cost", true),
            ("f*g-*-x", "fog-cost", false),
            ("*", "", true),
            ("a*a", "a", false),
        ] {
            assert_eq!(is_like(pattern, name), like, "{pattern} {name}");
        }
    }

    #[test]
    fn what_is_not_understood_is_named() {
        let error = |text: &str| text.parse::<WhatIf>().unwrap_err();
        for text in ["lose", "lose fog-cost", "lose clster=a", "price =1", "burn cluster=a"] {
            assert_eq!(error(text), Error::Form(text.into()));
        }
        for text in ["price a=cheap", "price a=-1", "carbon r=NaN"] {
            assert!(matches!(error(text), Error::Number { .. }), "{text}");
        }
        assert_eq!(
            error("catalog=1999").to_string(),
            "`catalog=1999`: no edition of the catalog is called `1999`; there are editions up to 2026-12"
        );
        for text in ["catalog=2026-12,perDollar=0", "catalog=2026-12,perDollar=NaN", "catalog=2026-12,EUR"] {
            assert_eq!(error(text), Error::PerDollar(text.into()));
        }
        let mut revision = Revision {
            commit: String::new(),
            time: Default::default(),
            fleet: Default::default(),
            clusters: BTreeMap::from([("a".into(), qonnect_schema::Cluster::new("a", Default::default()))]),
            signals: BTreeMap::new(),
            tenants: BTreeMap::new(),
            held: Default::default(),
            applications: BTreeMap::new(),
        };
        let what_if: WhatIf = "drain cluster=b*".parse().unwrap();
        let error = what_if.apply(&mut revision, &mut SnapshotSpec::default()).unwrap_err();
        assert_eq!(error.to_string(), "`drain cluster=b*`: no cluster is called `b*`; there are a");
        let what_if: WhatIf = "lose region=eu".parse().unwrap();
        let error = what_if.apply(&mut revision, &mut SnapshotSpec::default()).unwrap_err();
        assert!(error.to_string().contains("write `region:` in the Cluster"), "{error}");
    }
}
