//! Reads the measured usage and power of nodes, and leaves small changes out of reports.

use std::collections::BTreeMap;

use qonnect_schema::documents::measured::{Measured, Usage};
use qonnect_schema::scheduling::quantity;
use qonnect_schema::units::{Bytes, Cpu, Latency};
use serde_json::Value;

/// A value is reported as before if it has changed by less than this share, or by less than the minimum of its unit.
const SHARE: f64 = 0.1;
const CPU_MIN: f64 = 50.0;
const MEMORY_MIN: f64 = (64 << 20) as f64;
const WATTS_MIN: f64 = 5.0;
/// The same for round trips, in microseconds. They vary more, and each reported change triggers a new plan.
const TRIP_SHARE: f64 = 0.2;
const TRIP_MIN: f64 = 1_000.0;

/// The largest number of nodes that are read from one source. Kubernetes supports clusters of up to 5,000 nodes.
const NODES_MAX: usize = 5_000;

/// Returns the values to report: the new ones, or those of the last report where they have hardly changed.
pub fn without_small_changes(before: &Measured, now: Measured) -> Measured {
    let usage = now.usage.into_iter().map(|(node, now)| {
        let was = before.usage.get(&node).copied().unwrap_or_default();
        let steady = Usage {
            cpu: steady(was.cpu, now.cpu, |cpu| cpu.0 as f64, SHARE, CPU_MIN),
            memory: steady(was.memory, now.memory, |memory| memory.0 as f64, SHARE, MEMORY_MIN),
            watts: steady(was.watts, now.watts, |watts| watts, SHARE, WATTS_MIN),
        };
        (node, steady)
    });
    let trips = now.round_trips.into_iter().filter_map(|(cluster, now)| {
        let was = before.round_trips.get(&cluster).copied();
        let reported = steady(was, Some(now), |trip: Latency| trip.0 as f64, TRIP_SHARE, TRIP_MIN)?;
        Some((cluster, reported))
    });
    Measured { usage: usage.take(NODES_MAX).collect(), round_trips: trips.collect() }
}

/// Returns the old value, unless the new one differs by more than a share of it and by more than a minimum.
fn steady<T: Copy>(
    was: Option<T>,
    now: Option<T>,
    number: impl Fn(T) -> f64,
    share: f64,
    min: f64,
) -> Option<T> {
    let (Some(before), Some(after)) = (was, now) else { return now };
    let (from, to) = (number(before), number(after));
    if (to - from).abs() > min.max(from * share) { now } else { was }
}

/// Reads a `NodeMetrics` object: the name of the node, and its usage.
pub fn usage(object: &Value) -> Option<(String, Usage)> {
    let name = object["metadata"]["name"].as_str()?;
    let usage = &object["usage"];
    let of = |name: &str| Some(&usage[name]).filter(|value| !value.is_null());
    let cpu = of("cpu").map(quantity::<Cpu>);
    let memory = of("memory").map(quantity::<Bytes>);
    Some((name.into(), Usage { cpu, memory, watts: None }))
}

/// Reads a number for each node, such as its watts, from the answer of Prometheus. The query must return one series for each node, with one label that
/// contains the name of the node, with or without a port.
pub fn by_node(answer: &Value) -> Result<BTreeMap<String, f64>, String> {
    if answer["status"] != "success" {
        let why = answer["error"].as_str().unwrap_or("it says neither success nor error");
        return Err(format!("it refuses the query: {why}"));
    }
    // A warning says that a store has not answered, so that series may be missing. Remarks on the query itself begin with `PromQL`.
    let mut warnings = answer["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str);
    if let Some(warning) = warnings.find(|warning| !warning.starts_with("PromQL ")) {
        return Err(format!("its answer may be incomplete: {warning}"));
    }
    let data = &answer["data"];
    if data["resultType"] != "vector" {
        return Err(format!("the query gives {} and not a vector", data["resultType"]));
    }
    let mut values = BTreeMap::new();
    for series in data["result"].as_array().into_iter().flatten().take(NODES_MAX) {
        let labels = series["metric"].as_object().into_iter().flatten();
        let mut names =
            labels.filter(|(label, _)| *label != "__name__").filter_map(|(_, name)| name.as_str());
        let (Some(name), None) = (names.next(), names.next()) else {
            let metric = &series["metric"];
            return Err(format!(
                "a series has the labels {metric}, and one that names its node is expected: aggregate `by (node)`"
            ));
        };
        let value = series["value"][1].as_str().and_then(|value| value.parse::<f64>().ok());
        // Prometheus may also return NaN and infinities.
        if let Some(value) = value.filter(|value| value.is_finite() && *value >= 0.0) {
            values.insert(without_port(name).into(), value);
        }
    }
    Ok(values)
}

/// Returns the host of `HOST`, `HOST:PORT`, `[IPV6]:PORT` or a plain IPv6 address.
fn without_port(name: &str) -> &str {
    if let Some((host, _)) = name.strip_prefix('[').and_then(|name| name.split_once(']')) {
        return host;
    }
    match name.split_once(':') {
        Some((host, port)) if !port.contains(':') => host,
        _ => name,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn measured(cpu: u64, watts: f64, trip: u64) -> Measured {
        let usage = Usage { cpu: Some(Cpu(cpu)), memory: None, watts: Some(watts) };
        Measured { usage: [("n1".into(), usage)].into(), round_trips: [("fog".into(), Latency(trip))].into() }
    }

    #[test]
    fn small_changes_are_not_reported_until_they_add_up() {
        let first = without_small_changes(&Measured::default(), measured(1000, 100.0, 20_000));
        assert_eq!(first, measured(1000, 100.0, 20_000));
        let second = without_small_changes(&first, measured(1090, 109.0, 23_900));
        assert_eq!(second, first);
        assert_eq!(
            without_small_changes(&second, measured(1110, 111.0, 24_100)),
            measured(1110, 111.0, 24_100)
        );
        let idle = measured(10, 1.0, 300);
        assert_eq!(
            without_small_changes(&idle, measured(50, 5.0, 1_200)),
            idle,
            "a multiple of next to nothing"
        );
    }

    #[test]
    fn missing_values_are_not_reported() {
        let before = measured(1000, 100.0, 20_000);
        assert_eq!(without_small_changes(&before, Measured::default()), Measured::default());
        let mut now = before.clone();
        now.usage.get_mut("n1").unwrap().watts = None;
        assert_eq!(without_small_changes(&before, now.clone()), now);
    }

    #[test]
    fn metrics_of_nodes_are_read_as_the_api_writes_them() {
        let object = json!({"metadata": {"name": "n1"}, "usage": {"cpu": "156340211n", "memory": "1024Ki"}});
        let wanted = Usage { cpu: Some(Cpu(157)), memory: Some(Bytes(1 << 20)), watts: None };
        assert_eq!(usage(&object), Some(("n1".into(), wanted)));
        assert_eq!(usage(&json!({"metadata": {"name": "n2"}})), Some(("n2".into(), Usage::default())));
    }

    #[test]
    fn an_incomplete_answer_is_not_used() {
        let data =
            json!({"resultType": "vector", "result": [{"metric": {"node": "n1"}, "value": [1.0, "5"]}]});
        let warned =
            |warning: &str| by_node(&json!({"status": "success", "data": data, "warnings": [warning]}));
        assert!(warned("remote_read: connection refused").unwrap_err().contains("connection refused"));
        assert_eq!(warned("PromQL info: metric might not be a counter").unwrap()["n1"].to_string(), "5");
    }

    #[test]
    fn power_is_read_by_the_one_label_that_names_a_node() {
        let answer =
            |series: Value| json!({"status": "success", "data": {"resultType": "vector", "result": series}});
        let one = |metric: Value, value: &str| json!({"metric": metric, "value": [1.0, value]});
        let found = by_node(&answer(json!([
            one(json!({"instance": "n1:9102"}), "37.5"),
            one(json!({"node_name": "n2", "__name__": "x"}), "12"),
            one(json!({"node_name": "n3"}), "NaN"),
            one(json!({"instance": "[fd00::1]:9102"}), "1"),
            one(json!({"instance": "fd00::2"}), "2"),
        ])));
        let wanted = [("n1", 37.5), ("n2", 12.0), ("fd00::1", 1.0), ("fd00::2", 2.0)];
        assert_eq!(found, Ok(wanted.map(|(name, watts)| (name.to_owned(), watts)).into()));
        for (answer, why) in [
            (json!({"status": "error", "error": "parse error"}), "parse error"),
            (json!({"status": "success", "data": {"resultType": "matrix"}}), "not a vector"),
            (answer(json!([one(json!({}), "1")])), "one that names its node"),
            (answer(json!([one(json!({"a": "x", "b": "y"}), "1")])), "one that names its node"),
            (json!("gateway"), "neither success nor error"),
        ] {
            assert!(by_node(&answer).unwrap_err().contains(why), "{answer}");
        }
    }
}
