//! The rates of a node: its price, its power and its bandwidth.

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::api::Trust;
use qonnect_schema::documents::catalog::DOLLAR;
use qonnect_schema::documents::details::MeasuredPrices;
use qonnect_schema::documents::fleet::FleetDefaults;
use qonnect_schema::documents::node::{INSTANCE_TYPE, Node};
use qonnect_schema::units::EnergyRate;

use super::catalog::{Basis, Catalog, Machine};
use super::cluster::{ClusterRates, of};
use super::rate::{Ended, Rate, Source};
use super::signals::PowerModel;
use super::track;

/// Agents confirm their prices several times within this.
const MEASURED_FOR: SignedDuration = SignedDuration::from_hours(24);

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Power {
    Model(PowerModel),
    /// kWh for each hour of a requested vCPU.
    PerVcpu(f64),
}

impl Power {
    /// Returns the kWh per vCPU-hour of a node that is fully used.
    pub(crate) fn per_vcpu(self, node: &Node) -> f64 {
        match self {
            Self::Model(model) => model.max_watts / node.allocatable.cpu.0.max(1) as f64,
            Self::PerVcpu(energy) => energy,
        }
    }
}

/// Each function takes a node, and whether it is from the `Cluster` document instead of a report.
impl<'a> ClusterRates<'a> {
    /// Returns the price per hour that is expected at a time, without electricity.
    pub(crate) fn price(&self, node: &Node, is_declared: bool, time: Timestamp) -> Rate<'a> {
        let spec = &self.cluster.spec;
        let typed = typed(node.price, spec.defaults.price, is_declared).map(|rate| rate.map(|price| price.0));
        let own_machine = || spec.electricity.is_some().then(|| Rate::known(0.0, Source::Cluster));
        let rest = || {
            let default = Rate::of_fleet(self.fleet.defaults.price.0, FleetDefaults::default().price.0);
            let listed = self.machine(node, is_declared).zip(self.fleet.exchange_rate(DOLLAR));
            let discount = spec.discount.filter(|_| !node.is_spot()).unwrap_or(0.0);
            let price = |(rate, exchange): (Rate<'a, Machine>, f64)| {
                rate.map(|machine| machine.dollars * exchange * (1.0 - discount))
            };
            better(listed.map(price), default)
        };
        let rate = self.price.at(self.now, time, typed.or_else(|| self.measured(node)));
        let rate = rate.or_else(own_machine).unwrap_or_else(rest);
        rate.map(|price| price.max(0.0)).in_place_of(self.price.ended(time))
    }

    pub(crate) fn power(&self, node: &Node, is_declared: bool) -> Rate<'a, Power> {
        let (of_node, of_vcpu, ended) = self.power_signals();
        let vcpus = node.allocatable.cpu.0 as f64 / 1000.0;
        let all = |each: PowerModel| PowerModel::new(each.idle_watts * vcpus, each.max_watts * vcpus);
        let said = of_node.or_else(|| Some(of_vcpu?.map(all))).map(|rate| rate.map(Power::Model));
        said.unwrap_or_else(|| self.own_power(node, is_declared).in_place_of(ended))
    }

    /// Returns the power without signals, by which `strategy: borda` ranks nodes.
    pub(crate) fn own_power(&self, node: &Node, is_declared: bool) -> Rate<'a, Power> {
        let spec = &self.cluster.spec;
        let model = |idle, max| Power::Model(PowerModel::new(idle, max));
        let per_vcpu = |node, cluster| {
            typed(node, cluster, is_declared)
                .map(|rate: Rate<'a, EnergyRate>| rate.map(|one| Power::PerVcpu(one.0)))
        };
        let of_cluster =
            || spec.power.map(|own| Rate::known(model(own.idle_watts, own.max_watts), Source::Cluster));
        let typed =
            per_vcpu(node.energy, None).or_else(of_cluster).or_else(|| per_vcpu(None, spec.defaults.energy));
        typed.unwrap_or_else(|| {
            let default = Rate::of_fleet(self.fleet.defaults.energy.0, FleetDefaults::default().energy.0);
            let listed = self
                .machine(node, is_declared)
                .map(|rate| rate.map(|one| model(one.idle_watts, one.max_watts)));
            let rate = better(listed, default.map(Power::PerVcpu));
            // A country is all that the catalog asks of machines of one's own.
            let is_enough = spec.country.is_some() && matches!(rate.source, Source::Size(_));
            if is_enough { Rate { trust: Trust::Estimate, ..rate } } else { rate }
        })
    }

    /// Returns the bits per second.
    pub(crate) fn bandwidth(&self, node: &Node, is_declared: bool) -> Rate<'a, u64> {
        let default = || Rate::of_fleet(self.fleet.defaults.bandwidth, FleetDefaults::default().bandwidth);
        let typed = typed(node.bandwidth, self.cluster.spec.defaults.bandwidth, is_declared);
        typed.unwrap_or_else(default).map(|bandwidth| bandwidth.0)
    }

    /// Returns the row of the catalog. That of a machine at an unknown provider is a guess.
    fn machine(&self, node: &Node, is_declared: bool) -> Option<Rate<'a, Machine>> {
        let edition = self.edition()?;
        let is_believed = is_declared || !self.cluster.spec.limits.ignore_rates;
        let name = node.labels.get(INSTANCE_TYPE).filter(|_| is_believed).map(String::as_str);
        let (size, is_spot) = (&node.allocatable, is_believed && node.is_spot());
        let machine =
            Catalog::of(edition).machine(name, self.provider_region(), is_spot, size.cpu, size.memory);
        Some(match machine.basis {
            Basis::Type => Rate::new(machine, Source::Catalog(edition), Trust::Estimate),
            Basis::SizeAtProvider => Rate::new(machine, Source::Size(edition), Trust::Estimate),
            Basis::Size => Rate::new(machine, Source::Size(edition), Trust::Guess),
        })
    }

    fn measured(&self, node: &Node) -> Option<Rate<'a>> {
        let prices = self.measured_prices()?;
        let price =
            *prices.nodes.get(&node.name)? as f64 / 1e6 * self.fleet.exchange_rate(&prices.currency)?;
        Some(Rate::new(price, Source::Measured(prices.time), self.measured_trust()?))
    }

    pub(super) fn measured_prices(&self) -> Option<&'a MeasuredPrices> {
        let prices = self.state?.details.prices.as_deref();
        prices.filter(|prices| !prices.nodes.is_empty() && !self.cluster.spec.limits.ignore_rates)
    }

    pub(super) fn measured_trust(&self) -> Option<Trust> {
        Some(if self.now < stale_from(self.measured_prices()?) { Trust::Known } else { Trust::Stale })
    }

    pub(super) fn power_version(&self) -> (Option<PowerModel>, Option<PowerModel>, bool) {
        let (of_node, of_vcpu, ended) = self.power_signals();
        (of_node.map(|rate| rate.value), of_vcpu.map(|rate| rate.value), ended.is_some())
    }

    /// Returns the signals for each node and for each vCPU, and one of them that has ended.
    fn power_signals(&self) -> (Modelled<'a>, Modelled<'a>, Option<Ended<'a>>) {
        let of_node = of(&self.signals.power, self.cluster.name());
        let family = self.cluster.spec.processor.as_deref();
        let of_vcpu = family.map_or(&[][..], |family| of(&self.signals.processors, family));
        let ended = track::ended(of_node, self.now).or_else(|| track::ended(of_vcpu, self.now));
        (track::newest(of_node, self.now), track::newest(of_vcpu, self.now), ended)
    }
}

type Modelled<'a> = Option<Rate<'a, PowerModel>>;

pub(super) fn stale_from(prices: &MeasuredPrices) -> Timestamp {
    prices.time.checked_add(MEASURED_FOR).unwrap_or(Timestamp::MAX)
}

/// Returns the value of a node, else that in the `defaults` of its cluster.
fn typed<'a, T>(node: Option<T>, cluster: Option<T>, is_declared: bool) -> Option<Rate<'a, T>> {
    let source = if is_declared { Source::DeclaredNode } else { Source::Label };
    node.map(|own| Rate::known(own, source)).or_else(|| Some(Rate::known(cluster?, Source::ClusterDefaults)))
}

/// Returns the catalog's value, unless that is a guess and a user has typed the fleet's default.
fn better<'a, T>(listed: Option<Rate<'a, T>>, default: Rate<'a, T>) -> Rate<'a, T> {
    listed
        .filter(|listed| listed.trust == Trust::Estimate || default.trust == Trust::Guess)
        .unwrap_or(default)
}
