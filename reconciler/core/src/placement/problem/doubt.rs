//! Keeps guesses and short dips from causing moves.
//!
//! The part of a move's gain that cannot be relied on is added to the price of that move. So the search needs no rule of its own, a
//! cluster with a smaller but certain gain can win, and a component that has to leave still finds a place.

use qonnect_schema::api::RateKind;

use super::Problem;
use crate::placement::fleet::cluster::{NodeType, PlannedCluster};
use crate::placement::fleet::limit::Limits;
use crate::placement::fleet::objective::{self, MOVE_SHARE};
use crate::placement::fleet::outlook::Moment;
use crate::placement::fleet::raw::{Objective, Raw};
use crate::placement::ids::{ApplicationId, ClusterId, ComponentId};
use crate::rates::{Power, RateKinds};

/// In millionths. Like the largest term of a score, it keeps sums within `i64`.
const LAPSE_MAX: f64 = 1e12;

/// Divides the cost on a cluster into an amount that decides only between equal scores.
const TIE_BREAK: i64 = 1000;

impl Problem {
    /// Returns the part of a move's gain that rests on guessed or stale rates, or that is not expected to last, in millionths.
    ///
    /// It is zero for a component that may not stay where it is.
    #[inline]
    pub(crate) fn uncertain_gain(&self, id: ComponentId, to: ClusterId) -> i64 {
        match (self.components[id].home, self.components[id].home_cost) {
            (Some(home), Some(home_cost)) if home != to => self.uncertain(id, (home, home_cost), to),
            _ => 0,
        }
    }

    fn uncertain(&self, id: ComponentId, (home, home_cost): (ClusterId, i64), to: ClusterId) -> i64 {
        let (here, there, scales) = (&self.clusters[home], &self.clusters[to], self.scales(id));
        let pays_electricity = here.electricity.or(there.electricity).is_some();
        let weighted = scales.rates(pays_electricity);
        let stale = here.doubts.stale | there.doubts.stale;
        if !stale.is_empty() && !(stale & self.application(id).limits.rates(pays_electricity)).is_empty() {
            // The limit may allow this move only because a rate has ended. No gain exceeds this sum.
            return home_cost.saturating_add(self.communication_at_home(id, home));
        }
        let unsure = differing((here.doubts.unsure() | there.doubts.unsure()) & weighted, here, there);
        let share = scales.move_share().filter(|share| *share < MOVE_SHARE);
        let estimated = share.map_or_else(RateKinds::default, |_| {
            differing((here.doubts.estimated | there.doubts.estimated) & weighted, here, there)
        });
        let is_steady = here.outlook.is_empty() && there.outlook.is_empty();
        let feasible = self.feasible.of(self.components[id].feasible);
        let gains_nothing = || feasible.cost(to).is_some_and(|cost| cost >= home_cost);
        if (unsure | estimated | stale).is_empty() && (is_steady || gains_nothing()) {
            return 0;
        }
        let (old, new) = (self.raw(id, home), self.raw(id, to));
        let cost = scales.own(&new);
        let resting_on = |kinds: RateKinds| match kinds.is_empty() {
            true => 0,
            false => (scales.own(&levelled(kinds, (&old, here), (&new, there))) - cost).max(0),
        };
        let mut guessed = resting_on(unsure);
        if !stale.is_empty() {
            // The rate that has ended may have outweighed another gain, so the move has to pay at its last value too.
            let lapsed = (self.lapse(id, &new, there) - self.lapse(id, &old, here)).clamp(0.0, LAPSE_MAX);
            guessed = guessed.max(resting_on(unsure.without(stale)) + lapsed as i64);
        }
        // A gain that rests on estimates has to reach the usual fifth.
        let to_a_fifth = || {
            let present = home_cost.saturating_add(self.communication_at_home(id, home));
            guessed + ((MOVE_SHARE - share.unwrap_or(MOVE_SHARE)) * present as f64) as i64
        };
        let estimated =
            if estimated.is_empty() { 0 } else { resting_on(unsure | estimated).min(to_a_fifth()) };
        let gain = home_cost - cost;
        let passing = match is_steady || gain <= 0 {
            true => 0,
            false => self.passing(id, gain, [(&old, here), (&new, there)], weighted),
        };
        // Levelled clusters would tie for a component that has to leave for lack of room. The cheapest has to come first.
        let tie_break = if guessed > 0 { cost / TIE_BREAK } else { 0 };
        guessed.max(estimated) + passing + tie_break
    }

    /// Returns by how much a move is worse than its present gain suggests.
    ///
    /// What counts is the largest sum of the expected gains from now on, before that sum falls to zero or a rate becomes unknown. It is
    /// spread over the horizon, like the other costs of a move.
    fn passing(
        &self,
        id: ComponentId,
        gain: i64,
        ends: [(&Raw, &PlannedCluster); 2],
        weighted: RateKinds,
    ) -> i64 {
        let (mut time, end) = (self.now, self.horizon());
        let [mut here, mut there] = ends.map(|(raw, cluster)| self.drift(id, raw, cluster));
        let (mut sum, mut best) = (0.0, 0.0f64);
        while time < end {
            let (old, new) = (here.at(time), there.at(time));
            let until = old.until.min(new.until).min(end);
            sum += (gain as f64 + old.added - new.added) * (until - time) as f64;
            if sum <= 0.0 || !((old.lost | new.lost) & weighted).is_empty() {
                break;
            }
            (best, time) = (best.max(sum), until);
        }
        (gain as f64 - best / (end - self.now) as f64).round().max(0.0) as i64
    }

    /// Returns how much more a component is expected to add on a cluster than at present, in the mean of the horizon.
    pub(super) fn expected_rise(&self, id: ComponentId, cluster: ClusterId) -> i64 {
        if self.clusters[cluster].outlook.is_empty() {
            return 0;
        }
        let mut drift = self.drift(id, &self.raw(id, cluster), &self.clusters[cluster]);
        let (mut time, end, mut sum) = (self.now, self.horizon(), 0.0);
        while time < end {
            let Stretch { added, until, .. } = drift.at(time);
            sum += added * (until.min(end) - time) as f64;
            time = until;
        }
        (sum / (end - self.now) as f64) as i64
    }

    /// Returns how much more a component would add on a cluster at the last known values of its stale rates.
    fn lapse(&self, id: ComponentId, raw: &Raw, cluster: &PlannedCluster) -> f64 {
        let factors = self.drift(id, raw, cluster).factors;
        factors.into_iter().zip(cluster.lapses).map(|(factor, lapse)| factor * lapse).sum()
    }

    /// Returns when `moves.horizon` ends.
    fn horizon(&self) -> i64 {
        self.now.saturating_add(self.fleet.moves.horizon.0.clamp(1, i64::MAX as u64 / 2) as i64)
    }

    fn drift<'a>(&self, id: ComponentId, raw: &Raw, cluster: &'a PlannedCluster) -> Drift<'a> {
        let (scales, drawn) = (self.scales(id), raw[Objective::Energy] * cluster.pue);
        let nodes = objective::nodes_charged(&self.components[id].pods, cluster);
        let (cost, carbon) = (scales.of(Objective::Cost), scales.of(Objective::Carbon));
        Drift { outlook: &cluster.outlook, at: 0, factors: [cost * nodes, cost * drawn, carbon * drawn] }
    }

    /// Returns whether `strategy: borda` would compare a known rate with a guessed or stale one for a move.
    pub(crate) fn ranks_a_guess(&self, id: ComponentId, home: ClusterId, to: ClusterId) -> bool {
        let (here, there) = (self.clusters[home].doubts, self.clusters[to].doubts);
        let on_one_end = (here.guessed | there.guessed).without(here.guessed & there.guessed);
        let ranked = self.scales(id).rates(false) & RateKinds::of([RateKind::Price, RateKind::Power]);
        !((on_one_end | here.stale | there.stale) & ranked).is_empty()
    }

    /// Returns the limits that count for a component. Those that [`Self::update_limits`] has raised admit no new one.
    pub(crate) fn limits_of(&self, id: ComponentId) -> Limits {
        let info = self.application(id);
        match info.limits.on_sums() && !self.runs(id) {
            true => Limits::new(&info.source.application.spec.constraints),
            false => info.limits,
        }
    }

    /// Reads the limits of an application again. One that only seems exceeded, by an unknown rate where a component runs, rises to the
    /// present usage: it then drives no component out.
    ///
    /// Guessed watts and PUE are the same everywhere and never change, so they do count.
    pub(crate) fn update_limits(&mut self, application: ApplicationId) {
        let info = &self.applications[application];
        if !info.limits.on_sums() {
            return;
        }
        let mut limits = Limits::new(&info.source.application.spec.constraints);
        let staying =
            || info.components.clone().map(|id| &self.components[id]).filter(|one| one.home_cost.is_some());
        let is_unsure = |objective: Objective| {
            staying().filter_map(|component| component.home).any(|home| {
                let PlannedCluster { doubts, electricity, .. } = &self.clusters[home];
                let unsure =
                    doubts.guessed.without(RateKinds::of([RateKind::Power, RateKind::Pue])) | doubts.stale;
                !(unsure & objective.rates(electricity.is_some())).is_empty()
            })
        };
        limits.tolerate(is_unsure, || self.usage_of_application(application, |id| self.components[id].home));
        self.applications[application].limits = limits;
    }
}

/// Leaves out the rates that are the same on both clusters, because no gain rests on them.
fn differing(kinds: RateKinds, here: &PlannedCluster, there: &PlannedCluster) -> RateKinds {
    if kinds.is_empty() {
        return kinds;
    }
    let mut types = here.node_types.iter().chain(&there.node_types);
    let has_same_power = types.next().is_some_and(|first| {
        let is_same = |other: &NodeType| {
            other.power == first.power
                && (matches!(first.power, Power::PerVcpu(_)) || other.allocatable == first.allocatable)
        };
        types.all(is_same)
    });
    let same = [
        (RateKind::Power, has_same_power),
        (RateKind::Pue, here.pue == there.pue),
        (RateKind::GridIntensity, here.intensity == there.intensity),
        (RateKind::Electricity, here.electricity == there.electricity),
    ];
    kinds.without(RateKinds::of(same.into_iter().filter(|(_, is_same)| *is_same).map(|(kind, _)| kind)))
}

/// Returns the values on the new cluster if these rates were the same there as on the old one.
fn levelled(
    kinds: RateKinds,
    (old, here): (&Raw, &PlannedCluster),
    (new, there): (&Raw, &PlannedCluster),
) -> Raw {
    let either = |kind, old: f64, new: f64| if kinds.has(kind) { old } else { new };
    let energy = either(RateKind::Power, old[Objective::Energy], new[Objective::Energy]);
    let drawn = energy * either(RateKind::Pue, here.pue, there.pue);
    let mut raw = *new;
    raw[Objective::Energy] = energy;
    raw[Objective::Carbon] = drawn * either(RateKind::GridIntensity, here.intensity, there.intensity);
    // The price of a node and that of electricity cannot be levelled one by one.
    let is_mixed = here.electricity.is_some() != there.electricity.is_some();
    let of_cost = if is_mixed {
        Objective::Cost.rates(true)
    } else {
        RateKinds::of([RateKind::Price, RateKind::Electricity])
    };
    raw[Objective::Cost] = match (kinds & of_cost).is_empty() {
        true => {
            new[Objective::Cost]
                + (drawn - new[Objective::Energy] * there.pue) * there.electricity.unwrap_or(0.0)
        }
        false => old[Objective::Cost],
    };
    raw
}

/// Walks through what a component is expected to add on one cluster.
struct Drift<'a> {
    outlook: &'a [Moment],
    at: usize,
    /// The millionths that it adds for one unit of price, of electricity and of intensity.
    factors: [f64; 3],
}

/// A stretch of time with the same rates.
struct Stretch {
    /// How much more the component adds than at present.
    added: f64,
    until: i64,
    /// The rates that are known at present, and no longer then.
    lost: RateKinds,
}

impl Drift<'_> {
    /// Returns the stretch that contains a time, which is not before that of the last call.
    fn at(&mut self, time: i64) -> Stretch {
        let Some(present) = self.outlook.first() else {
            return Stretch { added: 0.0, until: i64::MAX, lost: RateKinds::default() };
        };
        while self.outlook.get(self.at + 1).is_some_and(|next| next.from <= time) {
            self.at += 1;
        }
        let (then, [price, electricity, intensity]) = (&self.outlook[self.at], self.factors);
        Stretch {
            added: price * (then.price - present.price)
                + electricity * (then.electricity - present.electricity)
                + intensity * (then.intensity - present.intensity),
            until: self.outlook.get(self.at + 1).map_or(i64::MAX, |next| next.from),
            lost: then.unsure.without(present.unsure),
        }
    }
}
