//! The agent's metrics, which `/metrics` serves in the text format of OpenMetrics.

use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use qonnect_schema::api::Report;

pub(crate) const OPENMETRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

type Labels = Vec<(&'static str, String)>;

#[derive(Clone, Default)]
pub(crate) struct Metrics {
    pub(crate) applied: Counter,
    pub(crate) failed: Counter,
    pub(crate) deleted: Counter,
    pub(crate) fetched: Counter,
    pub(crate) not_fetched: Counter,
    pub(crate) standby: Gauge,
    generation: Gauge,
    stalled: Gauge,
    components: Family<Labels, Gauge>,
}

impl Metrics {
    /// Sets the gauges to the state in a report.
    pub(crate) fn report(&self, report: &Report) {
        let generation = report.release.as_ref().map_or(0, |release| release.generation);
        self.generation.set(i64::try_from(generation).unwrap_or(i64::MAX));
        self.stalled.set(i64::from(!report.stalled.is_empty()));
        self.components.clear();
        for component in &report.components {
            let health = format!("{:?}", component.health).to_lowercase();
            self.components.get_or_create(&vec![("health", health)]).inc();
        }
    }

    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        encode(&mut text, &self.registry()).expect("writing to a string cannot fail");
        text
    }

    /// Gives each metric its name and its help.
    fn registry(&self) -> Registry {
        let mut registry = Registry::with_prefix("qonnect_agent");
        for (name, help, counter) in [
            ("objects_applied", "Objects that were applied", &self.applied),
            ("objects_failed", "Times that an object could not be applied", &self.failed),
            ("objects_deleted", "Objects that were deleted", &self.deleted),
            ("releases_fetched", "Times that a release was fetched and in order", &self.fetched),
            (
                "fetches_failed",
                "Times that no release could be fetched, or that it was refused",
                &self.not_fetched,
            ),
        ] {
            registry.register(name, help, counter.clone());
        }
        for (name, help, gauge) in [
            ("standby", "Whether this agent waits for the Lease", &self.standby),
            ("release_generation", "The newest release that is applied without an error", &self.generation),
            (
                "stalled",
                "Whether something keeps the newest release from being applied or watched",
                &self.stalled,
            ),
        ] {
            registry.register(name, help, gauge.clone());
        }
        registry.register("components", "Components by health", self.components.clone());
        registry
    }
}
