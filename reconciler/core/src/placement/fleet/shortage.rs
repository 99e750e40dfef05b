//! Says why a cluster has no room for some pods: how much is missing, and which nodes take no such pods for which reason.

use std::collections::BTreeMap;

use qonnect_schema::scheduling::{NodeRules, Unfit};

use super::cluster::PlannedCluster;
use super::pack::Misfit;
use super::resources::{Amounts, ExtendedResources, holds};

/// The most reasons in one message.
const REASONS_MAX: usize = 4;

impl PlannedCluster {
    /// Returns the message for people about pods that found no room. `free` is what is left on each node.
    pub(crate) fn shortage(
        &self,
        misfit: &Misfit,
        rules: &NodeRules,
        free: &[Amounts],
        names: &ExtendedResources,
    ) -> String {
        let (mut takers, mut refused) = (Vec::new(), BTreeMap::<Unfit, Vec<&str>>::new());
        for (node, free) in self.nodes.iter().zip(free) {
            let name = node.seen.node.name.as_str();
            match node.seen.check(rules) {
                Ok(()) => takers.push((name, *free)),
                Err(unfit) => refused.entry(unfit).or_default().push(name),
            }
        }
        if !self.unready.is_empty() {
            refused.insert(Unfit::not_ready(), self.unready.iter().map(String::as_str).collect());
        }
        let others = told(&refused);
        if takers.is_empty() {
            return match self.nodes.len() + self.unready.len() {
                0 => "has no nodes".into(),
                1 => others,
                _ => format!("no node takes its pods: {others}"),
            };
        }
        let missing = match rules.between.is_empty()
            || !takers.iter().any(|(_, free)| holds(free, &misfit.pod))
        {
            true => misfit.message(&takers, names),
            false => {
                let rules: Vec<String> = rules.between.iter().map(ToString::to_string).collect();
                format!("has room for {} of {} pods: {}", misfit.placed, misfit.wanted, rules.join(", and "))
            }
        };
        if others.is_empty() { missing } else { format!("{missing}; {others}") }
    }
}

/// Lists the reasons, those of most nodes first. A node that has its reason alone is named.
fn told(refused: &BTreeMap<Unfit, Vec<&str>>) -> String {
    let mut refused: Vec<_> = refused.iter().collect();
    refused.sort_by_key(|(_, nodes)| std::cmp::Reverse(nodes.len()));
    let reason = |(unfit, nodes): &(&Unfit, &Vec<&str>)| match nodes.as_slice() {
        [node] => format!("{node} {unfit}"),
        nodes => format!("{} nodes {}", nodes.len(), unfit.told(nodes.len())),
    };
    let mut reasons: Vec<String> = refused.iter().take(REASONS_MAX).map(reason).collect();
    let rest: usize = refused.iter().skip(REASONS_MAX).map(|(_, nodes)| nodes.len()).sum();
    if rest > 0 {
        reasons.push(format!("and {rest} more take none"));
    }
    reasons.join(", ")
}
