//! The tables of each edition. They are text that is read at the first use, so that they add nothing to the time of a build.

use std::collections::BTreeMap;

use super::shape::Shape;
use super::{Catalog, Factors, Family, Provider, Region, UnitRates};

pub(super) const DECEMBER_2026: Tables = Tables {
    providers: include_str!("2026-12/providers.csv"),
    regions: include_str!("2026-12/regions.csv"),
    families: include_str!("2026-12/families.csv"),
    factors: include_str!("2026-12/factors.csv"),
    shapes: include_str!("2026-12/shapes.csv"),
    grids: include_str!("2026-12/grids.csv"),
};

/// Each table has a comment, the names of its columns, and then its rows.
#[derive(Debug)]
pub(super) struct Tables {
    pub(super) providers: &'static str,
    pub(super) regions: &'static str,
    pub(super) families: &'static str,
    pub(super) factors: &'static str,
    pub(super) shapes: &'static str,
    pub(super) grids: &'static str,
}

impl Tables {
    pub(super) fn read(&self) -> Catalog {
        let mut catalog = Catalog {
            providers: BTreeMap::new(),
            regions: BTreeMap::new(),
            families: BTreeMap::new(),
            factors: BTreeMap::new(),
            shapes: BTreeMap::new(),
            grids: BTreeMap::new(),
        };
        for [code, grams] in rows::<2>(self.grids) {
            catalog.grids.insert(code, number(grams));
        }
        for [name, base, cpu, gib, spot, idle, max] in rows::<7>(self.providers) {
            let rates = unit_rates([cpu, "0", gib, idle, max]);
            catalog.providers.insert(name, Provider { base, rates, spot: number(spot) });
        }
        for [name, provider, zone, price, spot, grid, pue] in rows::<7>(self.regions) {
            let (intensity, factors) = (catalog.grids[grid], factors(price, spot));
            catalog
                .regions
                .insert(name, Region { name, zone, intensity, pue: number(pue), provider, factors });
        }
        for [provider, name, series, cpu, gpu, gib, idle, max] in rows::<8>(self.families) {
            let rates = unit_rates([cpu, gpu, gib, idle, max]);
            catalog.families.entry(provider).or_default().insert(name, Family { series, rates });
        }
        for [region, series, price, spot] in rows::<4>(self.factors) {
            catalog.factors.insert((region, series), factors(price, spot));
        }
        for [name, provider, family, cpus, billed, gpus] in rows::<6>(self.shapes) {
            let [cpus, billed, gpus] = [cpus, billed, gpus].map(number);
            catalog
                .shapes
                .insert(name, Shape { provider, family: family.to_owned(), cpus, billed, gpus, gib: 0.0 });
        }
        catalog
    }
}

fn rows<const N: usize>(table: &'static str) -> impl Iterator<Item = [&'static str; N]> {
    table.lines().skip(2).map(|row| {
        let mut cells = row.split(',');
        std::array::from_fn(|_| cells.next().expect("tests read every edition"))
    })
}

fn number(cell: &str) -> f64 {
    cell.parse().expect("tests read every edition")
}

fn factors(price: &str, spot: &str) -> Factors {
    Factors { price: number(price), spot: number(spot) }
}

fn unit_rates(cells: [&str; 5]) -> UnitRates {
    let [cpu, gpu, gib, idle_watts, max_watts] = cells.map(number);
    UnitRates { cpu, gpu, gib, idle_watts, max_watts }
}
