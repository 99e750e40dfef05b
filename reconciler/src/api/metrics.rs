//! Serves `/metrics` in the text format of OpenMetrics.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use jiff::Timestamp;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use qonnect_core::knowledge::Knowledge;
use qonnect_schema::api::{PerHour, Sample};
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::documents::snapshot::Brake;
use qonnect_schema::revision::Revision;

use super::problem::HttpProblem;
use super::shared::Shared;
use super::views;

const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

pub(super) async fn serve(State(shared): State<Arc<Shared>>) -> Result<Response, HttpProblem> {
    let leads = shared.parts.consensus.leadership().borrow().is_some();
    let expiry = shared.expiry.clone();
    let files = tokio::task::spawn_blocking(move || expiry.of_files()).await.unwrap_or_default();
    let clients = shared.expiry.clients.certificate_ends();
    let failures = shared.parts.publish_failures.load(Ordering::Relaxed);
    let text = text(
        &shared.knowledge(),
        shared.revision().as_deref(),
        leads,
        failures,
        files.into_iter().chain(clients),
    );
    Ok(([(CONTENT_TYPE, OPENMETRICS)], text).into_response())
}

type Labels = Vec<(&'static str, String)>;

/// Renders the metrics from the Knowledge Base at each request. So all leads report the same numbers for the fleet.
fn text(
    knowledge: &Knowledge,
    revision: Option<&Revision>,
    leads: bool,
    publish_failures: u32,
    certificates: impl Iterator<Item = (String, Timestamp)>,
) -> String {
    let mut registry = Registry::with_prefix("qonnect");
    gauge(&mut registry, "lead_leader", "1 if this lead is the leader", i64::from(leads));
    gauge(
        &mut registry,
        "lead_publish_failures",
        "Failed attempts of this lead to publish since the last success",
        i64::from(publish_failures),
    );
    let index = i64::try_from(knowledge.index).unwrap_or(i64::MAX);
    gauge(
        &mut registry,
        "knowledge_index",
        "Index of the newest log entry that this lead has applied",
        index,
    );
    let engaged = knowledge.brake.as_deref().is_some_and(Brake::is_engaged);
    gauge(&mut registry, "brake_engaged", "1 if the brake holds all moves", i64::from(engaged));

    let statuses = knowledge.clusters.values().map(|state| format!("{:?}", state.status).to_lowercase());
    family(&mut registry, "clusters", "Clusters by status", "status", statuses);
    let components = views::statuses(knowledge, revision).into_values();
    let healths = components.map(|status| format!("{:?}", status.health).to_lowercase());
    family(&mut registry, "components", "Components that clusters report, by health", "health", healths);
    let placed: Vec<_> = knowledge.placements.values().flat_map(|p| p.spec.components.values()).collect();
    let count = |holds: fn(&ComponentPlacement) -> bool| {
        i64::try_from(placed.iter().filter(|component| holds(component)).count()).unwrap_or(i64::MAX)
    };
    let moving = count(|component| component.moving.is_some());
    gauge(&mut registry, "moves_in_flight", "Components that are moving to another cluster", moving);
    let unplaced = count(|component| component.cluster.is_none());
    gauge(&mut registry, "components_unplaced", "Components without a suitable cluster", unplaced);
    let stranded = count(|component| component.stranded);
    gauge(
        &mut registry,
        "components_stranded",
        "Components on lost clusters for which no other cluster is suitable",
        stranded,
    );

    if let Some(newest) = knowledge.samples().next_back() {
        amounts(&mut registry, &newest);
    }

    let stale = Family::<Labels, Gauge>::default();
    for (feed, is_stale) in knowledge.feeds.staleness() {
        stale.get_or_create(&vec![("feed", feed.to_owned())]).set(i64::from(is_stale));
    }
    registry.register("feed_stale", "1 if a feed lacks current values for one of its zones", stale);

    let ends = Family::<Labels, Gauge>::default();
    for (owner, end) in certificates {
        ends.get_or_create(&vec![("owner", owner)]).set(end.as_second());
    }
    registry.register(
        "certificate_end_timestamp_seconds",
        "End of each certificate that this lead uses, by file, and of each connected client, by name",
        ends,
    );

    let events = Family::<Labels, Counter>::default();
    for (reason, number) in &*knowledge.told {
        events.get_or_create(&vec![("reason", reason.clone())]).inc_by(*number);
    }
    registry.register("events", "Events since the group of leads was founded, by reason", events);
    let mut text = String::new();
    encode(&mut text, &registry).expect("a string takes all that is written");
    text
}

/// Registers what the components of each tier cost, use and emit, as the leader has last computed it.
fn amounts(registry: &mut Registry, newest: &Sample) {
    let mut register = |name: &str, help: &str, of: fn(&PerHour) -> f64| {
        let family = Family::<Labels, Gauge<f64, AtomicU64>>::default();
        for (tier, sum) in &newest.tiers {
            family.get_or_create(&vec![("tier", tier.clone())]).set(of(sum));
        }
        registry.register(name, help, family);
    };
    register("cost_per_hour", "Planned cost of the placed components in an hour", |sum| sum.cost);
    register("power_watts", "Planned power of the placed components", |sum| sum.energy * 1000.0);
    register("carbon_grams_per_hour", "Planned CO2e of the placed components in an hour", |sum| sum.carbon);
}

fn gauge(registry: &mut Registry, name: &str, help: &str, value: i64) {
    let gauge: Gauge = Gauge::default();
    gauge.set(value);
    registry.register(name, help, gauge);
}

fn family(
    registry: &mut Registry,
    name: &str,
    help: &str,
    label: &'static str,
    values: impl Iterator<Item = String>,
) {
    let family = Family::<Labels, Gauge>::default();
    for value in values {
        family.get_or_create(&vec![(label, value)]).inc();
    }
    registry.register(name, help, family);
}
