//! Measures the speed and the memory of single parts and of the complete system on this machine.
//!
//! `ONLY=pattern` selects the figures whose names contain the pattern.

mod agents;
mod applies;
mod backtest;
mod console;
mod crowd;
mod elections;
mod failover;
mod figures;
mod fleet;
mod gaps;
mod hostile;
mod knowledge;
mod loops;
mod nine;
mod noise;
mod planning;
mod pushes;
mod repositories;
mod scale;
mod traffic;
mod validation;
mod watchers;

use figures::Figures;

fn main() {
    let mut figures = Figures::new();
    validation::measure(&mut figures);
    planning::measure(&mut figures);
    backtest::measure(&mut figures);
    gaps::measure(&mut figures);
    pushes::measure(&mut figures);
    repositories::measure(&mut figures);
    agents::measure(&mut figures);
    applies::measure(&mut figures);
    nine::measure(&mut figures);
    knowledge::measure(&mut figures);
    crowd::measure(&mut figures);
    console::measure(&mut figures);
    watchers::measure(&mut figures);
    hostile::measure(&mut figures);
    elections::measure(&mut figures);
    failover::measure(&mut figures);
    traffic::measure(&mut figures);
    noise::measure(&mut figures);
    figures.print();
}
