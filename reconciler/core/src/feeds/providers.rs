//! What each provider knows, how it is asked, and under which licence it answers.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use jiff::Timestamp;
use qonnect_schema::documents::series::{FeedSeries, Varying};

use super::Zone;
use super::config::{Feed, Provider};
use super::grid::{AHEAD, BACK, DAY, HOUR, time};
use super::parse::Format;
use super::state::FeedState;

/// The countries for which Energy-Charts is asked.
const EUROPE: [&str; 33] = [
    "AT", "BA", "BE", "BG", "CH", "CY", "CZ", "DE", "DK", "EE", "ES", "FI", "FR", "GR", "HR", "HU", "IE",
    "IT", "LT", "LU", "LV", "MD", "ME", "MK", "NL", "NO", "PL", "PT", "RO", "RS", "SE", "SI", "SK",
];

/// The bidding zones whose prices Energy-Charts gives under CC BY 4.0. The others are for private use, derived values included.
const OPEN_PRICES: [&str; 16] = [
    "AT", "BE", "CH", "CZ", "DE-LU", "DE-AT-LU", "DK1", "DK2", "FR", "HU", "IT-North", "NL", "NO2", "PL",
    "SE4", "SI",
];

/// Energy-Charts allows two requests a minute on each path.
const BURST: usize = 2;
const BURST_PAUSE: Duration = Duration::from_secs(61);

/// A `GET` request. It has no `Debug`, because its URL may contain a token.
pub struct Request {
    /// How long to wait before it, for the provider's rate limit.
    pub pause: Duration,
    pub url: String,
    pub(super) format: Format,
}

impl Feed {
    /// Returns whether this feed is asked for a zone.
    pub(super) fn covers(&self, (rate, zone): &Zone) -> bool {
        let is_listed = self.zones.is_empty() || self.zones.contains(zone);
        let fits_url = zone.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
        let country = country(zone);
        is_listed
            && match (self.provider, *rate) {
                (Provider::Signals, _) => true,
                (Provider::EnergyCharts, Varying::GridIntensity | Varying::Electricity) => {
                    fits_url && EUROPE.contains(&country)
                }
                // Northern Ireland is on the Irish grid.
                (Provider::GreatBritain, Varying::GridIntensity) => {
                    fits_url && country == "GB" && zone != "GB-NIR"
                }
                (Provider::ElectricityMaps, Varying::GridIntensity) => fits_url,
                _ => false,
            }
    }

    /// Returns the shortest time between two bursts or rounds. Only a mirror that is asked very often has less than a minute.
    pub(super) fn pause(&self) -> Duration {
        BURST_PAUSE.min(self.every.as_duration() / 14)
    }

    /// Returns the requests of a round.
    pub(super) fn requests(
        &self,
        zones: &BTreeSet<Zone>,
        state: &FeedState,
        now: Timestamp,
    ) -> VecDeque<Request> {
        let now = now.as_millisecond();
        let fetched = |zone: &Zone| state.get(zone).map(|series| series.fetched.as_millisecond());
        // A rate limit ends a round early. So that it does not always hit the same zones, the oldest go first.
        let mut zones: Vec<&Zone> = zones.iter().collect();
        zones.sort_by_key(|zone| fetched(zone));
        let mut requests = VecDeque::new();
        let mut add = |pause: Duration, url: String, format: Format| {
            requests.push_back(Request { pause, url, format });
        };
        match self.provider {
            Provider::Signals if zones.is_empty() => {}
            Provider::Signals => add(Duration::ZERO, self.url.clone().unwrap_or_default(), Format::Signals),
            Provider::GreatBritain => {
                let from = time(now - HOUR).strftime("%Y-%m-%dT%H:%MZ").to_string();
                for zone in zones {
                    let path = match postcode(&zone.1) {
                        Some(code) => format!("regional/intensity/{from}/fw48h/postcode/{code}"),
                        None => format!("intensity/{from}/fw48h"),
                    };
                    let format = Format::GreatBritain(zone.clone(), postcode(&zone.1).map(Into::into));
                    add(
                        Duration::ZERO,
                        self.address("https://api.carbonintensity.org.uk", &path, ""),
                        format,
                    );
                }
            }
            Provider::ElectricityMaps => {
                for zone in zones {
                    for what in ["latest", "history", "forecast"] {
                        let (path, query) =
                            (format!("v3/carbon-intensity/{what}"), format!("zone={}", zone.1));
                        let url = self.address("https://api.electricitymaps.com", &path, &query);
                        add(Duration::ZERO, url, Format::ElectricityMaps(zone.clone()));
                    }
                }
            }
            Provider::EnergyCharts => {
                let date = |at: i64| time(at).strftime("%Y-%m-%d").to_string();
                let (prices, grids): (Vec<&Zone>, Vec<&Zone>) =
                    zones.into_iter().partition(|zone| zone.0 == Varying::Electricity);
                for first in (0..prices.len().max(grids.len())).step_by(BURST) {
                    let mut pause = if first == 0 { Duration::ZERO } else { self.pause() };
                    let (grids, prices) = (grids.iter().skip(first), prices.iter().skip(first));
                    for zone in grids.take(BURST).chain(prices.take(BURST)).copied() {
                        let (path, place) = match zone.0 {
                            Varying::Electricity => ("price", format!("bzn={}", zone.1)),
                            _ => ("co2eq", format!("country={}", country(&zone.1).to_lowercase())),
                        };
                        // Values of the last day may have been corrected.
                        let from = fetched(zone).map_or(i64::MIN, |at| at.min(now) - DAY).max(now - BACK);
                        let query = format!("{place}&start={}&end={}", date(from), date(now + AHEAD));
                        let url = self.address("https://api.energy-charts.info", path, &query);
                        add(std::mem::take(&mut pause), url, Format::EnergyCharts(zone.clone()));
                    }
                }
            }
        }
        requests
    }

    /// Returns a URL of the provider or of its mirror. The query of a mirror stays.
    fn address(&self, provider: &str, path: &str, query: &str) -> String {
        let base = self.url.as_deref().unwrap_or(provider);
        let (base, own) = base.split_once('?').unwrap_or((base, ""));
        let mark = if query.is_empty() && own.is_empty() { "" } else { "?" };
        let and = if query.is_empty() || own.is_empty() { "" } else { "&" };
        format!("{}/{path}{mark}{query}{and}{own}", base.trim_end_matches('/'))
    }

    /// Returns the source, the licence and the currency of a zone's series, without values.
    pub(super) fn origin(&self, (rate, zone): &Zone) -> FeedSeries {
        let is_price = *rate == Varying::Electricity;
        let at_host = format!("Signals at {}", self.host());
        let (source, credit, is_open) = match self.provider {
            Provider::EnergyCharts if !is_price => ("Energy-Charts", "Energy-Charts.info, CC BY 4.0", true),
            Provider::EnergyCharts if OPEN_PRICES.contains(&zone.as_str()) => {
                ("Energy-Charts", "Bundesnetzagentur | SMARD.de through Energy-Charts.info, CC BY 4.0", true)
            }
            Provider::EnergyCharts => {
                ("Energy-Charts", "Energy-Charts.info, for private and internal use", false)
            }
            Provider::GreatBritain => {
                ("Carbon Intensity API", "National Energy System Operator, CC BY 4.0", true)
            }
            Provider::ElectricityMaps => {
                ("Electricity Maps", "Electricity Maps, life-cycle emissions, under your licence", false)
            }
            Provider::Signals => (at_host.as_str(), "", true),
        };
        FeedSeries {
            source: source.into(),
            credit: credit.into(),
            is_open: self.publish.unwrap_or(is_open),
            currency: (is_price && self.provider == Provider::EnergyCharts).then(|| "EUR".into()),
            ..FeedSeries::default()
        }
    }
}

/// Returns the letters with which a zone begins: `DK` for `DK1` and for `DK-DK1`.
fn country(zone: &str) -> &str {
    zone.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default()
}

/// Returns the outward postcode in a zone such as `GB-RG10`. Codes of ISO 3166, such as `GB-SCT`, have no digit.
fn postcode(zone: &str) -> Option<&str> {
    zone.strip_prefix("GB-").filter(|code| code.contains(|c: char| c.is_ascii_digit()))
}
