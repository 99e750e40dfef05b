//! The rates that all nodes of a cluster share: PUE, grid, electricity and egress.

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::api::Trust;
use qonnect_schema::documents::catalog::Edition;
use qonnect_schema::documents::fleet::FleetDefaults;
use qonnect_schema::documents::node::REGION;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::documents::snapshot::ClusterState;
use qonnect_schema::{Cluster, FleetSpec, SnapshotSpec};

use super::catalog::{Catalog, Region};
use super::rate::{Ended, Rate, Source};
use super::signals::{ByName, CurrentSignals};
use super::track::{self, Said, Track, Values};

/// Currency per kWh in a zone whose price is unknown: about the mean of the European markets in euros.
const ELECTRICITY_GUESS: f64 = 0.1;

/// The most moments of one forecast.
pub(crate) const MOMENTS_MAX: usize = 400;

/// The rates of one cluster at one moment.
#[derive(Debug, Clone)]
pub(crate) struct ClusterRates<'a> {
    pub(super) fleet: &'a FleetSpec,
    pub(super) signals: &'a CurrentSignals<'a>,
    pub(super) cluster: &'a Cluster,
    pub(super) state: Option<&'a ClusterState>,
    pub(crate) now: Timestamp,
    /// The provider's region, if the catalog is on and knows it.
    pub(super) region: Option<&'static Region>,
    pub(super) price: Track<'a>,
    electricity: Track<'a>,
    intensity: Track<'a>,
}

impl<'a> ClusterRates<'a> {
    pub(crate) fn new(
        fleet: &'a FleetSpec,
        signals: &'a CurrentSignals<'a>,
        snapshot: &'a SnapshotSpec,
        cluster: &'a Cluster,
    ) -> Self {
        let region = region(fleet, snapshot, cluster);
        let track = |rate: Varying| {
            let mut track = Track::default();
            for name in names(cluster, region, rate) {
                let said = signals.varying.get(&rate).and_then(|all| all.get(name)).into_iter().flatten();
                // `prices` names clusters, and a region may be called like one.
                let counts = |said: &&Said<'_, Values<'_>>| {
                    rate != Varying::Price
                        || name == cluster.name()
                        || matches!(said.value, Values::Series(_))
                };
                track.said.extend(said.rev().filter(counts));
                track.feed = track.feed.or_else(|| {
                    let feed = snapshot.feeds.get(&rate)?.get(name)?;
                    let currency = feed.currency.as_deref().filter(|_| rate != Varying::GridIntensity);
                    Some((&**feed, currency.map_or(Some(1.0), |currency| fleet.exchange_rate(currency))?))
                });
            }
            track
        };
        Self {
            fleet,
            signals,
            cluster,
            state: snapshot.clusters.get(cluster.name()),
            now: snapshot.now,
            region,
            price: track(Varying::Price),
            electricity: track(Varying::Electricity),
            intensity: track(Varying::GridIntensity),
        }
    }

    pub(crate) fn pue(&self) -> Rate<'a> {
        let said = of(&self.signals.pue, self.cluster.name());
        let typed = || Some(Rate::known(self.cluster.spec.pue?, Source::Cluster));
        let of_provider = || Some(estimate(self.provider_region()?.pue, self.edition()?));
        let default = || {
            let rate = Rate::of_fleet(self.fleet.defaults.pue, FleetDefaults::default().pue);
            // Sites differ by far less than grids do, so a country is enough for the catalog.
            if self.edition().is_some() {
                Rate { trust: rate.trust.min(Trust::Estimate), ..rate }
            } else {
                rate
            }
        };
        let rate = track::newest(said, self.now).or_else(typed).or_else(of_provider).unwrap_or_else(default);
        rate.in_place_of(track::ended(said, self.now))
    }

    /// Returns the gCO₂e per kWh that are expected at a time.
    pub(crate) fn intensity(&self, time: Timestamp) -> Rate<'a> {
        let yearly = || {
            let edition = self.edition()?;
            let value = match &self.cluster.spec.country {
                Some(country) => Catalog::of(edition).country(country)?,
                None => self.region?.intensity,
            };
            Some(estimate(value, edition))
        };
        let default =
            || Rate::of_fleet(self.fleet.defaults.grid_intensity, FleetDefaults::default().grid_intensity);
        let rate = self.intensity.at(self.now, time, None).or_else(yearly).unwrap_or_else(default);
        rate.map(|value| value.max(0.0)).in_place_of(self.intensity.ended(time))
    }

    /// Returns the price of a kWh that is expected at a time; `None` if the price of the nodes covers their electricity.
    pub(crate) fn electricity(&self, time: Timestamp) -> Option<Rate<'a>> {
        let electricity = self.cluster.spec.electricity.as_ref()?;
        // No term of the objective function may be negative.
        let paid = |price: f64| (price + electricity.surcharge.unwrap_or_default().0).max(0.0);
        let of_market = self.electricity.at(self.now, time, None).map(|rate| rate.map(paid));
        let typed = || Some(Rate::known(electricity.price?.0, Source::Cluster));
        let guess = || Rate::new(paid(ELECTRICITY_GUESS), Source::Fleet, Trust::Guess);
        let rate = of_market.or_else(typed).unwrap_or_else(guess);
        Some(rate.in_place_of(self.electricity.ended(time)))
    }

    /// Returns the price and the kWh of one GB that leaves the cluster.
    pub(crate) fn egress(&self) -> [Rate<'a>; 2] {
        let spec = &self.cluster.spec;
        let (defaults, built_in) = (self.fleet.defaults.egress, FleetDefaults::default().egress);
        let rate = |said: &'a ByName<'a, f64>, own: Option<f64>, default: Rate<'a>| {
            let signal = |name: &str| track::newest(of(said, name), self.now);
            let own = own.map(|own| Rate::known(own, Source::Cluster));
            signal(self.cluster.name()).or(own).or_else(|| signal(spec.region.as_deref()?)).unwrap_or(default)
        };
        let price = spec.egress.price.map(|price| price.0);
        [
            rate(&self.signals.egress_price, price, Rate::of_fleet(defaults.price.0, built_in.price.0)),
            rate(
                &self.signals.egress_energy,
                spec.egress.energy,
                Rate::of_fleet(defaults.energy, built_in.energy),
            ),
        ]
    }

    /// Returns the later moments at which any of these rates may change. Series end with `moves.horizon`.
    pub(crate) fn steps(&self, rates: &[Varying]) -> Vec<Timestamp> {
        let horizon = SignedDuration::try_from(self.fleet.moves.horizon.as_duration());
        let until = horizon.ok().and_then(|horizon| self.now.checked_add(horizon).ok());
        let of = |rate: &Varying| match rate {
            Varying::Price => &self.price,
            Varying::Electricity => &self.electricity,
            Varying::GridIntensity => &self.intensity,
        };
        let steps = rates.iter().flat_map(|rate| of(rate).steps(self.now, until.unwrap_or(Timestamp::MAX)));
        let mut steps: Vec<Timestamp> = steps.collect();
        steps.sort_unstable();
        steps.dedup();
        steps.truncate(MOMENTS_MAX);
        steps
    }

    /// Returns by how much the last known value of a rate was above the stale one that stands in for it.
    pub(crate) fn lapse(&self, read: impl Fn(&Self) -> Option<Rate<'a>>) -> f64 {
        let last = |rate: Rate<'a>| {
            let (Ended::Series(end) | Ended::Signal(_, end)) = rate.ended? else { return None };
            let now = end.checked_sub(SignedDuration::from_millis(1)).ok()?;
            Some(read(&Self { now, ..self.clone() })?.value - rate.value)
        };
        read(self).and_then(last).unwrap_or(0.0)
    }

    /// Returns a value that differs at two moments if signals, feeds or the time have changed a rate or its forecast.
    pub(crate) fn version(&self) -> impl PartialEq + use<'a> {
        let plain = |rate: Rate<'_>| (rate.value, rate.trust);
        let (now, looks_ahead) = (self.now, self.looks_ahead());
        let price = (self.price.at(now, now, None).map(plain), self.price.ended(now).is_some());
        let of_any_node = |rates: &Self| {
            let rate = rates.price.at(rates.now, rates.now, None).unwrap_or(Rate::known(0.0, Source::Fleet));
            Some(rate.in_place_of(rates.price.ended(rates.now)))
        };
        (
            (price, self.measured_trust(), self.power_version()),
            (plain(self.pue()), plain(self.intensity(now)), self.electricity(now).map(plain)),
            self.egress().map(plain),
            [
                self.lapse(of_any_node),
                self.lapse(|rates| rates.electricity(rates.now)),
                self.lapse(|rates| Some(rates.intensity(rates.now))),
            ],
            looks_ahead
                .then(|| [&self.price, &self.electricity, &self.intensity].map(|track| track.version(now))),
        )
    }

    pub(crate) fn looks_ahead(&self) -> bool {
        self.fleet.moves.payback.is_some()
    }

    /// Returns the name of the grid, for people.
    pub(crate) fn grid(&self) -> Option<&'a str> {
        let spec = &self.cluster.spec;
        let typed = spec.grid_zone.as_deref().or(spec.country.as_deref());
        typed.or(self.region.map(|region| region.name)).or(spec.region.as_deref())
    }

    pub(super) fn edition(&self) -> Option<Edition> {
        self.fleet.catalog.as_ref().map(|catalog| catalog.edition)
    }

    /// Returns the region, unless the machines are the user's own.
    pub(super) fn provider_region(&self) -> Option<&'static Region> {
        self.region.filter(|_| self.cluster.spec.electricity.is_none())
    }
}

pub(super) fn of<'a, T>(all: &'a ByName<'a, T>, name: &str) -> &'a [Said<'a, T>] {
    all.get(name).map_or(&[], Vec::as_slice)
}

fn estimate<'a>(value: f64, edition: Edition) -> Rate<'a> {
    Rate::new(value, Source::Catalog(edition), Trust::Estimate)
}

/// Returns the provider's region of a cluster: by the label of its nodes, else by its `region`.
pub(super) fn region(
    fleet: &FleetSpec,
    snapshot: &SnapshotSpec,
    cluster: &Cluster,
) -> Option<&'static Region> {
    let (catalog, spec) = (Catalog::of(fleet.catalog.as_ref()?.edition), &cluster.spec);
    let state = snapshot.clusters.get(cluster.name()).filter(|_| !spec.limits.ignore_rates);
    let reported =
        state.and_then(|state| state.nodes.as_ref()).into_iter().flatten().map(|node| &node.labels);
    let declared = spec.nodes.iter().chain(spec.growth.iter().flat_map(|growth| &growth.nodes));
    let label = reported.chain(declared.map(|node| &node.labels)).find_map(|labels| labels.get(REGION));
    let typed = spec.region.as_ref().filter(|_| spec.country.is_none());
    label.into_iter().chain(typed).find_map(|name| catalog.region(name))
}

pub(super) fn names<'a>(
    cluster: &'a Cluster,
    region: Option<&'static Region>,
    rate: Varying,
) -> impl Iterator<Item = &'a str> {
    let spec = &cluster.spec;
    let (own, detected) = (spec.region.as_deref(), region.map(|region| region.name));
    let names = match rate {
        Varying::Price => [Some(cluster.name()), own, detected, None, None],
        Varying::Electricity => {
            [spec.electricity.as_ref().and_then(|one| one.zone.as_deref()), None, None, None, None]
        }
        Varying::GridIntensity => {
            let zone = region
                .filter(|_| spec.grid_zone.is_none() && spec.country.is_none())
                .map(|region| region.zone);
            [own, spec.grid_zone.as_deref(), spec.country.as_deref(), detected, zone]
        }
    };
    names.into_iter().flatten()
}
