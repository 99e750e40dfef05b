//! The amounts that ResourceQuotas limit, and what pods and claims use of them.

use serde_json::{Value, json};

use super::requests::{quantity, requests};
use crate::documents::offers::Quota;
use crate::documents::snapshot::Resources;
use crate::manifest::items;
use crate::units::{Bytes, Cpu};

impl Quota {
    /// Reads the limits of a ResourceQuota on pods and claims. A quota with scopes counts only some pods, and is left out.
    pub fn hard(object: &Value) -> Self {
        let spec = &object["spec"];
        let is_scoped =
            items(&spec["scopes"]).chain(items(&spec["scopeSelector"]["matchExpressions"])).next().is_some();
        let mut all = Self::default();
        for (name, value) in spec["hard"].as_object().filter(|_| !is_scoped).into_iter().flatten() {
            let name = match name.as_str() {
                "cpu" | "memory" | "ephemeral-storage" => format!("requests.{name}"),
                "pods" | "count/pods" => "pods".to_owned(),
                CLAIMS | "count/persistentvolumeclaims" => CLAIMS.to_owned(),
                _ if name.starts_with("requests.") || name.starts_with("limits.") => name.clone(),
                _ => continue,
            };
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let amount = match is_cpu(&name) {
                true => text.parse::<Cpu>().map(|cpu| cpu.0).ok(),
                false => text.parse::<Bytes>().map(|bytes| bytes.0).ok(),
            };
            all.tighten(&Self(amount.map(|amount| (name, amount)).into_iter().collect()));
        }
        all
    }

    /// Returns what pods with these requests use, apart from their limits.
    pub fn requested(Resources { cpu, memory, storage, pods, extended }: &Resources) -> Self {
        let native = [("cpu", cpu.0), ("memory", memory.0), ("ephemeral-storage", storage.0)];
        let all = native.into_iter().chain(extended.iter().map(|(name, amount)| (name.as_str(), *amount)));
        let all = all.map(|(name, amount)| (format!("requests.{name}"), amount));
        Self(all.chain([("pods".to_owned(), u64::from(*pods))]).collect())
    }

    /// Returns what one pod uses. `pod` is its `spec`.
    pub fn of_pod(pod: &Value) -> Self {
        let limits = |list: &str| -> Vec<Value> {
            let limited = |one: &Value| json!({"restartPolicy": one["restartPolicy"], "resources": {"limits": one["resources"]["limits"]}});
            items(&pod[list]).map(limited).collect()
        };
        // Without requests, the limits add up in their place.
        let limits = requests(
            &json!({"containers": limits("containers"), "initContainers": limits("initContainers")}),
        );
        let mut all = Self::requested(&requests(pod));
        all.0
            .extend([("limits.cpu".to_owned(), limits.cpu.0), ("limits.memory".to_owned(), limits.memory.0)]);
        all
    }

    /// Returns what one claim uses. `claim` is its `spec`.
    pub fn of_claim(claim: &Value) -> Self {
        let size = quantity::<Bytes>(&claim["resources"]["requests"]["storage"]).0;
        Self([(CLAIMS.to_owned(), 1), ("requests.storage".to_owned(), size)].into())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, name: &str) -> u64 {
        self.0.get(name).copied().unwrap_or(0)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(name, amount)| (name.as_str(), *amount))
    }

    /// Adds what some equal objects use.
    pub fn count(&mut self, used: &Self, times: u64) {
        for (name, amount) in used.iter().filter(|(_, amount)| *amount > 0) {
            let sum = self.0.entry(name.to_owned()).or_default();
            *sum = sum.saturating_add(amount.saturating_mul(times));
        }
    }

    /// Adds the limits of another quota of the same namespace.
    pub fn tighten(&mut self, other: &Self) {
        for (name, amount) in other.iter() {
            let least = self.0.entry(name.to_owned()).or_insert(amount);
            *least = amount.min(*least);
        }
    }

    /// Lowers the limits by what is used.
    pub fn deduct(&mut self, used: &Self) {
        self.0.iter_mut().for_each(|(name, left)| *left = left.saturating_sub(used.get(name)));
    }

    /// Returns an amount as a ResourceQuota has it.
    pub fn text(name: &str, amount: u64) -> String {
        match name {
            _ if is_cpu(name) => Cpu(amount).to_string(),
            _ if name.ends_with("memory") || name.ends_with("storage") => Bytes(amount).to_string(),
            _ => amount.to_string(),
        }
    }
}

const CLAIMS: &str = "persistentvolumeclaims";

fn is_cpu(name: &str) -> bool {
    matches!(name, "requests.cpu" | "limits.cpu")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_counts_under_one_name_unless_the_quota_has_scopes() {
        let hard = json!({"cpu": "2", "requests.cpu": "400m", "count/pods": "3", "secrets": "1"});
        let quota = Quota::hard(&json!({"spec": {"hard": hard}}));
        assert_eq!(quota.iter().collect::<Vec<_>>(), [("pods", 3), ("requests.cpu", 400)]);
        assert!(Quota::hard(&json!({"spec": {"hard": hard, "scopes": ["BestEffort"]}})).is_empty());
    }

    #[test]
    fn a_pod_uses_its_requests_and_its_limits() {
        let container = json!({"resources": {"requests": {"cpu": "100m"}, "limits": {"cpu": "1"}}});
        let used = Quota::of_pod(&json!({"containers": [container, container]}));
        assert_eq!(["requests.cpu", "limits.cpu", "pods"].map(|name| used.get(name)), [200, 2000, 1]);
    }
}
