//! The reserve: capacity that stays free, so that guarded components can run elsewhere after the loss of a cluster or region.
//!
//! What is free outside a cluster or region must be no less than what the guarded components inside it request. Only sums are compared:
//! over all clusters, and over those that components with the same requirements may choose. Single nodes and constraints between components
//! are ignored. [`survive`](crate::placement::survive) covers them: it plans each loss, and says what would still be missing.
//!
//! Each component counts where it is placed, as if all moves were completed. So a guarded component that moves within a pool
//! changes no shortage. For its old cluster, the requests inside and the free capacity outside fall by the same amount; for its
//! new cluster, both rise. To end a shortage, components that are not guarded have to move into the part that would be lost, or
//! out of the pool. The [`search`](crate::placement::search) moves them.

use std::collections::BTreeMap;

use qonnect_schema::documents::fleet::Domain;
use qonnect_schema::documents::placement::{Filter, Refusal};
use qonnect_schema::documents::snapshot::ClusterStatus;

use crate::placement::fleet::cluster::PlannedCluster;
use crate::placement::fleet::pack::plain;
use crate::placement::fleet::resources::{Amounts, RESOURCES};
use crate::placement::ids::{ClusterId, ComponentId, IdVec};
use crate::placement::problem::Problem;

/// The reserve of the whole fleet. It has no pools if no component is guarded.
#[derive(Debug, Clone, Default)]
pub(crate) struct Reserve {
    pools: Vec<Pool>,
}

/// Clusters that can replace each other for the components that may choose from them.
#[derive(Debug, Clone)]
struct Pool {
    /// The loss to prepare for: that of one cluster, or of one region.
    domain: Domain,
    /// The components that are guarded here: those with this admission, or all if `None`.
    admission: Option<usize>,
    /// For each cluster, true if it takes new components.
    takes: IdVec<ClusterId, bool>,
    /// For each cluster, its index in `parts`.
    part: IdVec<ClusterId, usize>,
    parts: Vec<Part>,
    /// What is free on all clusters that take new components.
    free: Sums,
}

/// An amount of each resource. What is free is negative where the components request more than the nodes have.
type Sums = [i128; RESOURCES];

/// The clusters that are lost together: one cluster, or those of one region.
#[derive(Debug, Clone, Default)]
struct Part {
    name: String,
    /// What is free on those of the clusters that take new components.
    free: Sums,
    /// The requests of the guarded components.
    guarded: Sums,
}

/// The move of a component. `from` is `None` if it had no cluster, and `to` if it gets none.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Shift {
    pub(crate) component: ComponentId,
    pub(crate) from: Option<ClusterId>,
    pub(crate) to: Option<ClusterId>,
}

/// What the loss of a part means for one resource: `needed` by the guarded components inside, and `free` outside. It is a
/// shortage if more is needed than free.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Shortage {
    pool: usize,
    part: usize,
    pub(crate) resource: usize,
    free: i128,
    needed: i128,
}

impl Shortage {
    /// Returns whether this is a shortage.
    pub(crate) fn is_any(&self) -> bool {
        self.needed > 0 && self.needed > self.free
    }

    /// Returns how much is missing.
    pub(crate) fn amount(&self) -> u64 {
        u64::try_from(self.needed - self.free).unwrap_or(0)
    }
}

impl Reserve {
    /// Counts all components on the clusters that `place` returns.
    pub(crate) fn new(problem: &Problem, place: impl Fn(ComponentId) -> Option<ClusterId>) -> Self {
        let mut pools: Vec<Pool> = Vec::new();
        // Most fleets guard nothing.
        let components = if problem.has_guards() { problem.live().collect() } else { Vec::new() };
        for &component in &components {
            let Some(domain) = problem.application(component).guard else { continue };
            let admission = problem.feasible.admission_of(problem.components[component].feasible);
            for admission in [None, Some(admission)] {
                if !pools.iter().any(|pool| pool.domain == domain && pool.admission == admission) {
                    pools.push(Pool::new(problem, domain, admission));
                }
            }
        }
        let mut reserve = Self { pools };
        for component in components {
            reserve.count(problem, Shift { component, from: None, to: place(component) });
        }
        reserve
    }

    /// Updates the sums after a move.
    pub(crate) fn count(&mut self, problem: &Problem, shift: Shift) {
        for pool in &mut self.pools {
            let guards = pool.guards(problem, shift.component);
            for (cluster, sign) in [(shift.from, -1), (shift.to, 1)] {
                let Some(cluster) = cluster else { continue };
                let part = &mut pool.parts[pool.part[cluster]];
                let takes = asks(problem, shift.component, cluster);
                for i in (0..RESOURCES).filter(|_| pool.takes[cluster]) {
                    part.free[i] -= sign * takes[i];
                    pool.free[i] -= sign * takes[i];
                }
                for i in (0..RESOURCES).filter(|_| guards) {
                    part.guarded[i] += sign * i128::from(problem.components[shift.component].total[i]);
                }
            }
        }
    }

    /// Returns the message for people why a move is refused that would cause this shortage.
    pub(crate) fn refusal(&self, problem: &Problem, lack: &Shortage) -> Refusal {
        let pool = &self.pools[lack.pool];
        let kind = match pool.domain {
            Domain::Cluster => "",
            Domain::Region => "region ",
        };
        let amount = |value: i128| plain(u64::try_from(value).unwrap_or(0), lack.resource);
        let message = format!(
            "would leave {} {} free for what is on {kind}{}, which needs {} if that dies",
            amount(lack.free),
            problem.extended.name(lack.resource),
            pool.parts[lack.part].name,
            amount(lack.needed),
        );
        Refusal { filter: Filter::Reserve, message }
    }

    /// Returns all present shortages.
    pub(crate) fn lacks(&self) -> Vec<Shortage> {
        let each = self.pools.iter().enumerate().flat_map(|(at, pool)| {
            let parts = 0..pool.parts.len();
            let lack = move |part| (0..RESOURCES).map(move |resource| pool.lack(at, part, resource));
            parts.flat_map(lack).filter(Shortage::is_any)
        });
        each.collect()
    }

    /// Returns whether no shortage is new or larger than in `before`.
    pub(crate) fn lacks_no_more_than(&self, before: &[Shortage]) -> bool {
        let same = |a: &Shortage, b: &Shortage| (a.pool, a.part, a.resource) == (b.pool, b.part, b.resource);
        let known =
            |lack: &Shortage| before.iter().find(|known| same(lack, known)).map_or(0, Shortage::amount);
        self.lacks().iter().all(|lack| lack.amount() <= known(lack))
    }

    /// Returns the present figures of an earlier shortage.
    pub(crate) fn left(&self, lack: &Shortage) -> Shortage {
        self.pools[lack.pool].lack(lack.pool, lack.part, lack.resource)
    }

    /// Returns whether a component on a cluster takes capacity that is missing: it is outside the part of the shortage, and the
    /// pool does not guard it.
    pub(crate) fn is_in_the_way(
        &self,
        problem: &Problem,
        lack: &Shortage,
        component: ComponentId,
        cluster: ClusterId,
    ) -> bool {
        let pool = &self.pools[lack.pool];
        !pool.guards(problem, component) && pool.takes[cluster] && pool.part[cluster] != lack.part
    }

    /// Returns the first shortage that a move would cause or increase.
    pub(crate) fn worse(&self, problem: &Problem, shift: Shift) -> Option<Shortage> {
        // A component that must leave its cluster may use the reserve, which is there for that.
        let flees = problem.runs(shift.component) && problem.components[shift.component].home_cost.is_none();
        let mut pools = self.pools.iter().enumerate().filter(|_| !flees);
        pools.find_map(|(at, pool)| pool.worse(problem, at, shift))
    }
}

impl Pool {
    fn new(problem: &Problem, domain: Domain, admission: Option<usize>) -> Self {
        let mut takes: IdVec<ClusterId, bool> =
            problem.clusters.iter().map(|cluster| admission.is_none() && is_open(cluster)).collect();
        for cluster in admission.map_or(&[][..], |admission| problem.feasible.admitted_by(admission)) {
            takes[*cluster] = true;
        }
        let mut known: BTreeMap<(bool, &str), usize> = BTreeMap::new();
        let (mut part, mut parts, mut free) = (IdVec::default(), Vec::new(), [0; RESOURCES]);
        for (id, cluster) in problem.clusters.enumerate() {
            // A cluster without a region is lost alone.
            let region = cluster.document.spec.region.as_deref().filter(|_| domain == Domain::Region);
            let key = (region.is_some(), region.unwrap_or(&cluster.name));
            let index = *known.entry(key).or_insert_with(|| {
                parts.push(Part { name: key.1.to_owned(), ..Part::default() });
                parts.len() - 1
            });
            part.push(index);
            for i in (0..RESOURCES).filter(|_| takes[id]) {
                parts[index].free[i] += i128::from(cluster.sum[i]);
                free[i] += i128::from(cluster.sum[i]);
            }
        }
        Self { domain, admission, takes, part, parts, free }
    }

    /// Returns whether the pool guards a component. Those that would wait for their lost cluster need no capacity elsewhere.
    fn guards(&self, problem: &Problem, component: ComponentId) -> bool {
        let admission = || problem.feasible.admission_of(problem.components[component].feasible);
        problem.application(component).guard == Some(self.domain)
            && !problem.would_wait(component)
            && self.admission.is_none_or(|own| own == admission())
    }

    /// Returns the figures for the loss of a part.
    fn lack(&self, pool: usize, part: usize, resource: usize) -> Shortage {
        let own = &self.parts[part];
        let (free, needed) = (self.free[resource] - own.free[resource], own.guarded[resource]);
        Shortage { pool, part, resource, free, needed }
    }

    /// Returns the first shortage in this pool that a move would cause or increase.
    fn worse(
        &self,
        problem: &Problem,
        pool: usize,
        Shift { component, from, to }: Shift,
    ) -> Option<Shortage> {
        let guards = self.guards(problem, component);
        if !guards && to.is_none_or(|to| !self.takes[to]) {
            return None;
        }
        let needs = &problem.components[component].total;
        let [leaves, comes] = [from, to].map(|cluster| {
            let cluster = cluster?;
            let takes = if self.takes[cluster] { asks(problem, component, cluster) } else { [0; RESOURCES] };
            Some((self.part[cluster], takes))
        });
        // Returns by how much the move changes a sum. `of` returns what the component adds to that sum on a cluster of the given part.
        let change = |of: &dyn Fn(usize, &Sums) -> i128| {
            let part = |end: &Option<(usize, Sums)>| end.as_ref().map_or(0, |(part, takes)| of(*part, takes));
            part(&comes) - part(&leaves)
        };
        let asked = (0..RESOURCES).filter(|i| needs[*i] > 0);
        asked.flat_map(|i| (0..self.parts.len()).map(move |part| (i, part))).find_map(|(i, part)| {
            let before = self.lack(pool, part, i);
            let needed =
                before.needed + change(&|at, _| if guards && at == part { i128::from(needs[i]) } else { 0 });
            let free = before.free - change(&|at, takes| if at == part { 0 } else { takes[i] });
            let lacked = (before.needed - before.free).max(0);
            (needed > 0 && needed - free > lacked).then_some(Shortage { free, needed, ..before })
        })
    }
}

/// Returns what a component requests on a cluster, including the pods of its DaemonSets on each node.
fn asks(problem: &Problem, component: ComponentId, cluster: ClusterId) -> Sums {
    let (info, nodes) = (&problem.components[component], problem.clusters[cluster].sets.existing);
    let of = |amounts: &Amounts, i: usize| i128::from(amounts[i]);
    std::array::from_fn(|i| of(&info.total, i) + of(&info.per_node, i) * nodes as i128)
}

/// Returns whether the state and the document of a cluster allow new components.
fn is_open(cluster: &PlannedCluster) -> bool {
    let spec = &cluster.document.spec;
    let alive = matches!(cluster.status, ClusterStatus::Ready | ClusterStatus::Unknown);
    alive && !spec.cordon && !spec.drain && !spec.fenced && cluster.maintenance.is_none()
}
