//! A leader and providers that follow their documentation, under a simulated clock.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::documents::series::FeedSeries;
use qonnect_schema::documents::series::Varying::{self, Electricity, GridIntensity, Price};
use qonnect_schema::units::Span;
use serde_json::{Value, json};

use super::Provider::{ElectricityMaps, EnergyCharts, GreatBritain, Signals};
use super::*;
use crate::knowledge::{Change, Command, Knowledge, Level};
use crate::rates::stale_since;
use crate::testing::{at, revision};

mod documents;
mod first_values;
mod outages;

/// 2027-01-15T08:00:00Z.
const START: i64 = 1_800_000_000;
const HOUR: i64 = 3600;
const TOKEN: &str = "s3cret";

/// Answers a URL at a time in seconds.
type Server<'a> = &'a dyn Fn(&str, i64) -> Answer;

/// It keeps nothing outside the Knowledge Base, so each of its steps is also the first one of a new leader.
struct Leader {
    feeds: Vec<Feed>,
    zones: Zones,
    knowledge: Knowledge,
    now: Timestamp,
    requests: Vec<(i64, String)>,
    log: Vec<String>,
}

impl Leader {
    fn new(providers: &[Provider], zones: &[(Varying, &str)]) -> Self {
        let url = format!("https://ada:{TOKEN}@rates.test/all?key={TOKEN}");
        let feed = |provider: &Provider| Feed {
            url: (*provider == Signals).then(|| url.clone()),
            ..Feed::new(*provider)
        };
        let asked: BTreeSet<Zone> = zones.iter().map(|(rate, name)| (*rate, (*name).to_owned())).collect();
        Self {
            feeds: providers.iter().map(feed).collect(),
            zones: Zones { named: asked.clone(), asked, per_dollar: None },
            knowledge: Knowledge::default(),
            now: at(START),
            requests: Vec::new(),
            log: Vec::new(),
        }
    }

    fn record(&mut self, update: Update) {
        if !update.is_empty() {
            let index = self.knowledge.index + 1;
            let command = Command::new(index.to_string(), self.now, Change::Rates(Box::new(update)));
            let entry = serde_json::to_string(&command).unwrap();
            self.knowledge.apply(index, &serde_json::from_str::<Command>(&entry).unwrap());
            self.log.push(entry);
        }
    }

    fn begin(&mut self) -> Vec<Round> {
        let (update, rounds) =
            begin(&self.feeds, &self.zones, &self.knowledge.feeds, &BTreeSet::new(), self.now);
        self.record(update);
        rounds
    }

    /// Looks at the schedule every two minutes.
    fn run(&mut self, minutes: i64, server: Server<'_>) {
        let end = self.now + SignedDuration::from_mins(minutes);
        while self.now < end {
            for mut round in self.begin() {
                while let Some(request) = round.next_request() {
                    self.now += request.pause;
                    self.requests.push((self.now.as_second(), request.url.clone()));
                    round.answered(&request, server(&request.url, self.now.as_second()), self.now);
                }
                let update = round.end(&self.knowledge.feeds, self.now);
                self.record(update);
            }
            self.now += SignedDuration::from_mins(2);
        }
    }

    fn series(&self, rate: Varying, zone: &str) -> Option<FeedSeries> {
        Some(FeedSeries::clone(self.knowledge.snapshot().feeds.get(&rate)?.get(zone)?))
    }

    /// Returns the present value, unless it is stale.
    fn value(&self, rate: Varying, zone: &str) -> Option<f64> {
        self.series(rate, zone).filter(|feed| stale_since(feed, self.now).is_none())?.series.at(self.now)
    }

    fn reasons(&self) -> Vec<&str> {
        self.knowledge.events.iter().map(|event| event.reason.as_str()).collect()
    }
}

fn body(value: Value) -> Answer {
    Answer::Body(value.to_string().into_bytes())
}

fn status(code: u16, retry_after: Option<&str>) -> Answer {
    Answer::Status { code, retry_after: retry_after.map(Into::into) }
}

fn document(mut spec: Value) -> Answer {
    spec["source"] = json!(TOKEN);
    spec["time"] = json!("2026-01-01T00:00:00Z");
    body(
        json!({"apiVersion": "qonnect.io/v1alpha1", "kind": "Signals", "metadata": {"name": "all"}, "spec": spec}),
    )
}

/// Answers with this intensity, and 80 EUR/MWh, from two hours before a time to ten hours after it.
fn answer(url: &str, now: i64, grams: Value) -> Answer {
    let hour = now - now % HOUR;
    let times = |step: usize| (hour - 2 * HOUR..hour + 10 * HOUR).step_by(step);
    let all = |value: &Value| vec![value.clone(); 48];
    let seconds: Vec<i64> = times(900).collect();
    if url.contains("/co2eq?") {
        body(json!({"unix_seconds": seconds, "co2eq": all(&Value::Null), "co2eq_forecast": all(&grams)}))
    } else if url.contains("/price?") {
        body(json!({"unix_seconds": seconds, "price": all(&json!(80.0)), "unit": "EUR / MWh"}))
    } else if url.contains("/fw48h") {
        let from = |second: i64| at(second).strftime("%Y-%m-%dT%H:%MZ").to_string();
        let period =
            |second: i64| json!({"from": from(second), "intensity": {"forecast": grams, "actual": null}});
        let periods: Vec<Value> = times(1800).map(period).collect();
        match url.split_once("/postcode/") {
            Some((_, postcode)) => body(json!({"data": {"postcode": postcode, "data": periods}})),
            None => body(json!({"data": periods})),
        }
    } else if let Some((_, zone)) = url.split_once("/latest?zone=") {
        body(json!({"zone": zone, "carbonIntensity": grams, "datetime": at(hour - 2 * HOUR)}))
    } else if url.contains("electricitymaps") {
        status(403, None)
    } else {
        let start = at(hour - 2 * HOUR);
        let series = json!({"rate": "gridIntensity", "for": "DE", "start": start, "step": "15m", "values": all(&grams)});
        document(json!({"series": [series]}))
    }
}

fn healthy(url: &str, now: i64) -> Answer {
    answer(url, now, json!(300))
}

fn one_zone(provider: Provider) -> (Leader, &'static str) {
    let zone = if provider == GreatBritain { "GB-RG10" } else { "DE" };
    (Leader::new(&[provider], &[(GridIntensity, zone)]), zone)
}

#[test]
fn each_zone_is_asked_of_the_first_provider_that_knows_it() {
    let grids = ["DK-DK1", "GB", "GB-RG10", "US-CAL-CISO"].map(|zone| (GridIntensity, zone));
    let zones = [&grids[..], &[(Electricity, "DE-LU"), (Electricity, "FI")]].concat();
    let mut leader = Leader::new(&[EnergyCharts, GreatBritain, ElectricityMaps], &zones);
    leader.run(2, &healthy);
    let urls: Vec<&str> = leader.requests.iter().map(|(_, url)| &url["https://api.".len()..]).collect();
    let expected = [
        "energy-charts.info/co2eq?country=dk&start=2027-01-08&end=2027-01-17",
        "energy-charts.info/price?bzn=DE-LU&start=2027-01-08&end=2027-01-17",
        "energy-charts.info/price?bzn=FI&start=2027-01-08&end=2027-01-17",
        "carbonintensity.org.uk/intensity/2027-01-15T07:00Z/fw48h",
        "carbonintensity.org.uk/regional/intensity/2027-01-15T07:00Z/fw48h/postcode/RG10",
        "electricitymaps.com/v3/carbon-intensity/latest?zone=US-CAL-CISO",
        "electricitymaps.com/v3/carbon-intensity/history?zone=US-CAL-CISO",
        "electricitymaps.com/v3/carbon-intensity/forecast?zone=US-CAL-CISO",
    ];
    assert_eq!(urls, expected);
    assert_eq!(grids.map(|(rate, zone)| leader.value(rate, zone)), [Some(300.0); 4]);
    assert_eq!(leader.value(Electricity, "DE-LU"), Some(0.08));
    assert_eq!(leader.series(Electricity, "FI").unwrap().currency.as_deref(), Some("EUR"));
    let open: Vec<bool> =
        zones.iter().map(|(rate, zone)| leader.series(*rate, zone).unwrap().is_open).collect();
    assert_eq!(open, [true, true, true, false, true, false]);
}

#[test]
fn zones_follow_from_the_clusters() {
    let mut revision = revision();
    let spec = &mut revision.clusters.get_mut("a").unwrap().spec;
    spec.country = Some("DE".into());
    spec.electricity = serde_json::from_value(json!({"zone": "DE-LU"})).unwrap();
    let zones = Zones::of(&revision, &Default::default());
    assert_eq!(
        zones.asked,
        BTreeSet::from([(Electricity, "DE-LU".to_owned()), (GridIntensity, "DE".to_owned())])
    );
    assert!(zones.named.contains(&(Price, "b".to_owned())));
}

#[test]
fn a_day_of_any_failure_changes_no_value_gives_one_event_and_keeps_the_quota() {
    let failures: [Server<'_>; 14] = [
        &|_, _| Answer::Failed("connection refused".into()),
        &|_, _| status(500, None),
        &|_, _| status(401, None),
        &|_, _| status(302, None),
        &|_, _| status(429, None),
        &|_, _| status(429, Some("0")),
        &|_, _| Answer::Body(format!("<html>{TOKEN}</html>").into_bytes()),
        &|_, _| body(Value::Null),
        &|_, _| body(json!({"unix_seconds": [], "co2eq": [], "data": {"data": []}, "history": []})),
        &|url, now| answer(url, now, Value::Null),
        &|url, now| answer(url, now, json!(0)),
        &|url, now| answer(url, now, json!(2001)),
        &|url, now| answer(url, now + 30 * HOUR, json!(5)),
        &|url, now| answer(url, now - 30 * HOUR, json!(5)),
    ];
    for provider in [EnergyCharts, GreatBritain, ElectricityMaps, Signals] {
        for (number, failure) in failures.into_iter().enumerate() {
            let (mut leader, zone) = one_zone(provider);
            leader.run(30, &healthy);
            let (before, round) = (leader.knowledge.snapshot().feeds, leader.requests.len());
            leader.run(24 * 60, failure);
            let case = format!("{provider:?} {number}");
            assert_eq!(leader.knowledge.snapshot().feeds, before, "{case}");
            assert_eq!(
                (leader.value(GridIntensity, zone), leader.reasons()),
                (None, vec!["FeedStale"]),
                "{case}"
            );
            assert!(leader.requests.len() <= 30 * round, "{case}: {}", leader.requests.len());
            leader.run(64, &healthy);
            assert_eq!(leader.reasons(), ["FeedStale", "FeedFresh"], "{case}");
            assert!(!leader.log.concat().contains(TOKEN), "{case}");
        }
    }
}

#[test]
fn answers_for_another_zone_or_in_another_unit_are_refused() {
    let cases = [
        (EnergyCharts, json!({"unix_seconds": [START], "co2eq": [600], "unit": "lb/MWh"}), "another unit"),
        (EnergyCharts, json!({"unix_seconds": [START, START + 900], "co2eq": [600]}), "format"),
        (GreatBritain, json!({"data": [{"postcode": "EH1", "data": []}]}), "another zone"),
        (GreatBritain, json!({"error": {"message": TOKEN}}), "outward postcode"),
        (
            ElectricityMaps,
            json!({"zone": "FR", "carbonIntensity": 20, "datetime": at(START)}),
            "another zone",
        ),
    ];
    for (provider, answer, cause) in cases {
        let (mut leader, zone) = one_zone(provider);
        leader.run(120, &|_, _| body(answer.clone()));
        assert_eq!((leader.series(GridIntensity, zone), leader.reasons()), (None, vec!["FeedStale"]));
        let message = &leader.knowledge.events[0].message;
        assert!(message.contains(cause) && message.contains(zone), "{message}");
    }
}

#[test]
fn a_late_value_without_a_forecast_stays_fresh_and_a_frozen_one_does_not() {
    let (mut leader, zone) = one_zone(ElectricityMaps);
    for _ in 0..6 * 30 {
        leader.run(2, &healthy);
        assert_eq!(leader.value(GridIntensity, zone), Some(300.0), "{}", leader.now);
    }
    let frozen = leader.now.as_second();
    leader.run(4 * 60, &|url, _| healthy(url, frozen));
    assert_eq!((leader.value(GridIntensity, zone), leader.reasons()), (None, vec!["FeedStale"]));
}

#[test]
fn a_zone_that_never_has_values_hides_no_outage_and_a_week_gives_one_more_event() {
    let mut leader = Leader::new(&[ElectricityMaps], &[(GridIntensity, "DE"), (GridIntensity, "FR")]);
    let hangs = Answer::Failed("timed out".into());
    leader.run(180, &|url, now| if url.ends_with("DE") { hangs.clone() } else { healthy(url, now) });
    assert_eq!(leader.value(GridIntensity, "FR"), Some(300.0));
    assert_eq!(leader.reasons(), ["FeedStale"]);
    leader.run(6 * 24 * 60, &|_, _| status(503, None));
    assert_eq!(leader.reasons(), ["FeedStale", "FeedStale"]);
    leader.run(2 * 24 * 60, &|_, _| status(503, None));
    assert_eq!(leader.reasons(), ["FeedStale", "FeedStale", "FeedLost"]);
}

#[test]
fn retry_after_holds_also_for_new_zones_but_not_for_ever() {
    let year = (365 * 24 * HOUR).to_string();
    for (header, hours) in
        [("7200", 2), ("Fri, 15 Jan 2027 11:00:00 GMT", 3), (year.as_str(), 24), ("soon", 1)]
    {
        let (mut leader, _) = one_zone(ElectricityMaps);
        leader.run(2, &|_, _| status(429, Some(header)));
        leader.zones.asked.insert((GridIntensity, "FR".into()));
        leader.run(hours * 60, &healthy);
        assert_eq!(leader.requests[1].0, START + hours * HOUR, "{header}");
    }
}

#[test]
fn leaders_that_die_in_their_rounds_back_off() {
    let (mut leader, _) = one_zone(EnergyCharts);
    let mut rounds = 0;
    for _ in 0..24 * 60 {
        rounds += leader.begin().len();
        leader.now += SignedDuration::from_mins(1);
    }
    assert!((24..=29).contains(&rounds), "{rounds}");
}

#[test]
fn a_clock_that_is_set_back_does_not_stop_the_feed() {
    let (mut leader, zone) = one_zone(EnergyCharts);
    leader.now = at(START + 9000 * HOUR);
    leader.run(2, &healthy);
    leader.now = at(START);
    leader.run(2, &|url, now| answer(url, now, json!(100)));
    assert_eq!(leader.value(GridIntensity, zone), Some(100.0));
}

#[test]
fn a_new_zone_is_asked_for_within_minutes_and_what_is_not_used_is_dropped() {
    let mut leader = Leader::new(&[], &[(GridIntensity, "DE")]);
    leader.run(10, &healthy);
    assert_eq!((leader.log.len(), leader.knowledge.level), (0, Level::FIRST));

    leader.feeds.push(Feed::new(EnergyCharts));
    leader.run(2, &healthy);
    let before = leader.knowledge.clone();
    leader.zones.asked = BTreeSet::from([(GridIntensity, "FR".to_owned())]);
    leader.run(2, &healthy);
    assert_eq!((leader.value(GridIntensity, "DE"), leader.value(GridIntensity, "FR")), (None, Some(300.0)));
    assert!(leader.knowledge.calls_for_plan(&before));

    let before = leader.knowledge.clone();
    leader.run(120, &|_, _| status(500, None));
    assert!(!leader.knowledge.calls_for_plan(&before), "a failed round changes no decision");
    leader.feeds.clear();
    leader.run(2, &healthy);
    assert!(leader.knowledge.feeds.is_empty());
}

#[test]
fn fifty_zones_add_a_hundred_entries_a_day_and_keep_the_rate_limit() {
    let names: Vec<String> =
        (1..=10).flat_map(|n| ["DE-", "GB-E", "US-", "SE"].map(|z| format!("{z}{n}"))).collect();
    let grids = names.iter().map(|name| (GridIntensity, name.as_str()));
    let prices = names.iter().filter(|name| name.starts_with("SE")).map(|name| (Electricity, name.as_str()));
    let zones: Vec<_> = grids.chain(prices).collect();
    let mut leader = Leader::new(&[EnergyCharts, GreatBritain, ElectricityMaps], &zones);
    leader.run(24 * 60, &healthy);
    assert!(zones.len() == 50 && leader.log.len() <= 100, "{}", leader.log.len());
    assert!(leader.reasons().is_empty(), "{:?}", leader.knowledge.events);
    assert!(leader.log.iter().all(|entry| entry.len() < 32 << 10));
    for path in ["/co2eq", "/price"] {
        let times: Vec<i64> =
            leader.requests.iter().filter(|(_, url)| url.contains(path)).map(|one| one.0).collect();
        assert!(times.windows(3).all(|three| three[2] - three[0] > 60), "{path}");
    }
}

#[test]
fn a_series_keeps_a_week_and_survives_a_snapshot_and_a_backup() {
    let (mut leader, zone) = one_zone(GreatBritain);
    leader.run(8 * 24 * 60, &|url, now| answer(url, now, json!(100 + (now - START) / (24 * HOUR))));
    let FeedSeries { series, fetched, .. } = leader.series(GridIntensity, zone).unwrap();
    assert_eq!(fetched.duration_since(series.start), SignedDuration::from_hours(7 * 24));
    assert_eq!(series.at(at(START + 60 * HOUR)), Some(102.0));
    let backup = serde_json::to_string(&leader.knowledge.kept_by_backup()).unwrap();
    assert_eq!(serde_json::from_str::<Knowledge>(&backup).unwrap().feeds, leader.knowledge.feeds);
}

#[test]
fn a_document_gives_plain_values_and_series_of_bounded_size_before_later_feeds() {
    let zones = [(Price, "a"), (Electricity, "FI"), (GridIntensity, "DE"), (GridIntensity, "FR")];
    let mut leader = Leader::new(&[Signals, EnergyCharts], &zones);
    let minutes: Vec<i64> = (0..10_000).map(|minute| 100 + minute % 15).collect();
    let spec = json!({
        "validUntil": at(START + 2 * HOUR),
        "prices": [{"cluster": "a", "price": 0.5}, {"cluster": "unknown", "price": 1}],
        "electricity": [{"zone": "FI", "price": -0.01}],
        "series": [{"rate": "gridIntensity", "for": "DE", "start": at(START - 100 * HOUR), "step": "1m", "values": minutes}],
    });
    leader.run(4, &|url, now| {
        if url.contains("rates.test") { document(spec.clone()) } else { healthy(url, now) }
    });
    assert_eq!(zones.map(|(rate, zone)| leader.value(rate, zone)), [0.5, -0.01, 107.0, 300.0].map(Some));
    assert_eq!(leader.series(Price, "unknown"), None);
    let feed = leader.series(GridIntensity, "DE").unwrap();
    assert_eq!((feed.source.as_str(), feed.fresh_until), ("Signals at rates.test (…)", at(START + 2 * HOUR)));
    assert_eq!((feed.series.step, feed.series.values.len()), (Span::from_secs(900), 408));
    assert!(leader.reasons().is_empty(), "{:?}", leader.knowledge.events);
}

#[test]
fn a_price_may_spell_its_unit_out() {
    let mut leader = Leader::new(&[EnergyCharts], &[(Electricity, "FR")]);
    let prices = json!({"unix_seconds": [START], "price": [80], "unit": "EUR / megawatt_hour"});
    leader.run(2, &|_, _| body(prices.clone()));
    assert_eq!(leader.value(Electricity, "FR"), Some(0.08));
}

#[test]
fn all_entries_of_a_document_for_one_name_count() {
    let series = |zone: &str, hours: i64, grams: i64| {
        let start = at(START + hours * HOUR);
        json!({"rate": "gridIntensity", "for": zone, "start": start, "step": "1h", "values": [grams]})
    };
    let spec = json!({
        "gridIntensity": [{"region": "DE", "gramsPerKwh": 100}, {"region": "FR", "gramsPerKwh": 50}],
        "series": [series("DE", 0, 200), series("DE", 1, 300), series("FR", 1, 300)],
    });
    let mut leader = Leader::new(&[Signals], &[(GridIntensity, "DE"), (GridIntensity, "FR")]);
    leader.now = at(START + HOUR / 2);
    leader.run(2, &|_, _| document(spec.clone()));
    for (zone, grams) in [("DE", 200.0), ("FR", 50.0)] {
        assert_eq!(leader.value(GridIntensity, zone), Some(grams), "{zone}");
        assert_eq!(leader.series(GridIntensity, zone).unwrap().series.at(at(START + HOUR)), Some(300.0));
    }
}

#[test]
fn more_zones_than_the_limit_are_not_asked_for() {
    let names: Vec<String> = (1..=120).map(|number| format!("GB-E{number}")).collect();
    let zones: Vec<_> = names.iter().map(|name| (GridIntensity, name.as_str())).collect();
    let mut leader = Leader::new(&[GreatBritain], &zones);
    leader.run(4, &healthy);
    assert_eq!(leader.requests.len(), 100);
    assert!(leader.knowledge.events[0].message.contains("at most 100 zones"));
}

#[test]
fn a_document_is_read_again_when_it_ends() {
    let (mut leader, _) = one_zone(Signals);
    let plain = json!([{"region": "DE", "gramsPerKwh": 100}]);
    leader.run(180, &|_, now| document(json!({"validUntil": at(now + HOUR / 2), "gridIntensity": plain})));
    assert!(leader.reasons().is_empty(), "{:?}", leader.knowledge.events);
    assert_eq!(leader.requests.len(), 6);
}
