//! The built-in catalog: prices, watts, PUE and grid intensity by the labels that nodes of AWS, Google and Azure carry.
//!
//! ```text
//! price = rate of the family × size in the name × factor of the region × share of spot
//! ```
//!
//! `tests/catalog/generate.py` writes the tables, and `tests/catalog/model.py` repeats this lookup to measure its error.

mod shape;
mod tables;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use qonnect_schema::documents::catalog::Edition;
use qonnect_schema::units::{Bytes, Cpu};

use self::shape::Shape;

pub(crate) const PRICES_CREDIT: &str = "QONNECT's model of the list prices of AWS, Google and Azure";
pub(crate) const POWER_CREDIT: &str = "Cloud Carbon Footprint (Apache-2.0)";
pub(crate) const GRID_CREDIT: &str = "CodeCarbon (MIT), from Our World in Data, Ember, US EPA and ECCC";

/// The row of `providers` for a node without a known region.
const ANY_PROVIDER: &str = "any";

const GIB: f64 = 1024.0 * 1024.0 * 1024.0;

/// One edition of the catalog.
#[derive(Debug)]
pub(crate) struct Catalog {
    providers: BTreeMap<&'static str, Provider>,
    regions: BTreeMap<&'static str, Region>,
    /// By provider and family.
    families: BTreeMap<&'static str, BTreeMap<&'static str, Family>>,
    /// By region and series, where a series differs from the rest of its region.
    factors: BTreeMap<(&'static str, &'static str), Factors>,
    /// The types whose names do not say their size.
    shapes: BTreeMap<&'static str, Shape>,
    grids: BTreeMap<&'static str, f64>,
}

/// A region of a provider.
#[derive(Debug, PartialEq)]
pub(crate) struct Region {
    pub(crate) name: &'static str,
    /// The zone of Electricity Maps. It is model-labelled.
    pub(crate) zone: &'static str,
    /// The yearly mean of its country, state or province in g/kWh, so all providers in one place have the same.
    pub(crate) intensity: f64,
    pub(crate) pue: f64,
    provider: &'static str,
    factors: Factors,
}

/// What the figures of a machine rest on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Basis {
    /// Its type is known.
    Type,
    /// Its type is unknown, and its region is known.
    SizeAtProvider,
    /// Neither is known.
    Size,
}

/// The figures of a whole node. The watts are those of its vCPUs, without memory, disks and GPUs.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Machine {
    /// USD/h.
    pub(crate) dollars: f64,
    pub(crate) idle_watts: f64,
    pub(crate) max_watts: f64,
    pub(crate) basis: Basis,
}

/// What an ordinary machine of a provider costs and uses.
#[derive(Debug)]
struct Provider {
    /// The region in which the rates of the provider and its families hold.
    base: &'static str,
    rates: UnitRates,
    spot: f64,
}

/// Machine types that differ only in size.
#[derive(Debug)]
struct Family {
    /// The families of a series share hardware, and so their factors in a region.
    series: &'static str,
    rates: UnitRates,
}

/// USD/h for each vCPU, GPU and GiB, and watts for each vCPU.
#[derive(Debug)]
struct UnitRates {
    cpu: f64,
    gpu: f64,
    gib: f64,
    idle_watts: f64,
    max_watts: f64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
struct Factors {
    /// The price on demand, against that in the base region.
    price: f64,
    /// The spot price, against that on demand.
    spot: f64,
}

impl Catalog {
    pub(crate) fn of(edition: Edition) -> &'static Self {
        static DECEMBER_2026: LazyLock<Catalog> = LazyLock::new(|| tables::DECEMBER_2026.read());
        match edition {
            Edition::December2026 => &DECEMBER_2026,
        }
    }

    /// Returns the region that a value of `topology.kubernetes.io/region` names.
    pub(crate) fn region(&self, name: &str) -> Option<&Region> {
        self.regions.get(name)
    }

    /// Returns the yearly g/kWh of a code such as `DE` or `US-CA`. An unknown subdivision has that of its country.
    pub(crate) fn country(&self, code: &str) -> Option<f64> {
        self.grids.get(code).or_else(|| self.grids.get(code.split_once('-')?.0)).copied()
    }

    /// Returns the figures of a node by the name of its type, else by its allocatable `cpu` and `memory`.
    pub(crate) fn machine(
        &self,
        name: Option<&str>,
        region: Option<&Region>,
        spot: bool,
        cpu: Cpu,
        memory: Bytes,
    ) -> Machine {
        let known = name.and_then(|name| self.by_type(name, region, spot));
        known.unwrap_or_else(|| self.by_size(region, spot, cpu, memory))
    }

    fn by_type(&self, name: &str, region: Option<&Region>, spot: bool) -> Option<Machine> {
        let name = name.to_ascii_lowercase();
        let shape = self.shapes.get(name.as_str()).cloned().or_else(|| Shape::parse(&name))?;
        let family = self.families.get(shape.provider)?.get(shape.family.as_str())?;
        let region = region.or_else(|| self.region(self.providers.get(shape.provider)?.base))?;
        if region.provider != shape.provider {
            return None;
        }
        let factors = self.factors.get(&(region.name, family.series)).unwrap_or(&region.factors);
        let rates = &family.rates;
        let dollars = rates.cpu * shape.billed + rates.gpu * shape.gpus + rates.gib * shape.gib;
        Some(rates.machine(factors.apply(dollars, spot), shape.cpus, Basis::Type))
    }

    fn by_size(&self, region: Option<&Region>, spot: bool, cpu: Cpu, memory: Bytes) -> Machine {
        let provider = &self.providers[region.map_or(ANY_PROVIDER, |region| region.provider)];
        let (factors, basis) = match region {
            Some(region) => (region.factors, Basis::SizeAtProvider),
            None => (Factors { price: 1.0, spot: provider.spot }, Basis::Size),
        };
        // The kubelet keeps a part of a core for itself, which is paid for too. The rate of memory allows for its part.
        let cpus = cpu.0.div_ceil(1000).max(1) as f64;
        let dollars = provider.rates.cpu * cpus + provider.rates.gib * (memory.0 as f64 / GIB);
        provider.rates.machine(factors.apply(dollars, spot), cpus, basis)
    }
}

impl UnitRates {
    fn machine(&self, dollars: f64, cpus: f64, basis: Basis) -> Machine {
        Machine { dollars, idle_watts: self.idle_watts * cpus, max_watts: self.max_watts * cpus, basis }
    }
}

impl Factors {
    fn apply(self, dollars: f64, spot: bool) -> f64 {
        dollars * self.price * if spot { self.spot } else { 1.0 }
    }
}
