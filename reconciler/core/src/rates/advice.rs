//! The line that would make a rate known, and the credit for one that is.

use qonnect_schema::api::{RateKind, Trust};
use qonnect_schema::documents::catalog::{EURO, Edition};
use qonnect_schema::documents::node::{INSTANCE_TYPE, Node};

use super::catalog::{Basis, Catalog, GRID_CREDIT, POWER_CREDIT, PRICES_CREDIT};
use super::cluster::ClusterRates;
use super::rate::{Ended, Rate, Source};

impl ClusterRates<'_> {
    /// Returns what a user can do about a guessed or stale rate. `node` is one that has it.
    pub(crate) fn advice<T>(
        &self,
        kind: RateKind,
        rate: &Rate<'_, T>,
        node: Option<&Node>,
    ) -> Option<String> {
        Some(match (rate.trust, rate.ended, rate.source) {
            (Trust::Known | Trust::Estimate, ..) => return None,
            (Trust::Stale, Some(Ended::Signal(document, _)), _)
            | (Trust::Stale, _, Source::Signal(document)) => {
                format!("renew or delete {}", document.path)
            }
            (Trust::Stale, _, Source::Measured(_)) => {
                "check `measure.price` of the agent, and its Prometheus".into()
            }
            (Trust::Stale, ..) => "the event FeedStale says why; `qonnect events` shows it".into(),
            (Trust::Guess, ..) => self.line(kind, node),
        })
    }

    fn line(&self, kind: RateKind, node: Option<&Node>) -> String {
        let (spec, newest) = (&self.cluster.spec, Edition::default());
        let switch_on = format!("write `catalog: {{edition: {newest}}}` in fleet.yaml");
        let write = |line: &str| format!("write {line} in clusters/{}.yaml", self.cluster.name());
        let is_listed = node.is_some_and(|node| {
            let (name, size) = (node.labels.get(INSTANCE_TYPE).map(String::as_str), &node.allocatable);
            Catalog::of(newest).machine(name, None, false, size.cpu, size.memory).basis == Basis::Type
        });
        let is_off = self.edition().is_none();
        match kind {
            _ if is_off && is_listed => switch_on,
            RateKind::Price => match self.measured_prices() {
                Some(prices) if self.fleet.exchange_rate(&prices.currency).is_none() => format!(
                    "its agent reads prices in {}, for which `catalog` in fleet.yaml has no `perDollar` or `perEuro`",
                    prices.currency
                ),
                _ => format!(
                    "{}, or for machines of your own `electricity: {{price: PER_KWH}}`",
                    write("`defaults: {price: PER_NODE_HOUR}`")
                ),
            },
            RateKind::Power => write("`power: {idleWatts: WATTS, maxWatts: WATTS}`"),
            RateKind::Pue => write("the site's figure, such as `pue: 1.2`,"),
            RateKind::Electricity if self.fleet.exchange_rate(EURO).is_none() => {
                format!(
                    "{}, or give the leads a feed and write `catalog.perEuro` in fleet.yaml",
                    write("`electricity.price`")
                )
            }
            RateKind::Electricity => {
                format!("{}, or give the leads a feed for the zone", write("`electricity.price`"))
            }
            RateKind::GridIntensity => match (&spec.country, is_off) {
                (Some(_), true) => switch_on,
                (Some(country), false) => {
                    format!(
                        "the catalog has no country {country}; {}",
                        write("a code of ISO 3166, such as `country: GB`,")
                    )
                }
                (None, true) => format!("{switch_on}, and {}", write("its country, such as `country: DE`,")),
                (None, false) => write("its country, such as `country: DE`,"),
            },
        }
    }
}

impl<T> Rate<'_, T> {
    /// Returns whom the value is from.
    pub(crate) fn credit(&self, kind: RateKind) -> &str {
        match (self.source, kind) {
            (Source::Feed(feed), _) => &feed.credit,
            (Source::Catalog(_) | Source::Size(_), RateKind::Price | RateKind::Electricity) => PRICES_CREDIT,
            (Source::Catalog(_) | Source::Size(_), RateKind::Power | RateKind::Pue) => POWER_CREDIT,
            (Source::Catalog(_) | Source::Size(_), RateKind::GridIntensity) => GRID_CREDIT,
            _ => "",
        }
    }
}
