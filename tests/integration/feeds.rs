//! Leads that fetch rates from a server on loopback. It follows the providers' documentation; no real provider is called.

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use jiff::Timestamp;
use qonnect_schema::api::{Event, PlacementView};
use qonnect_schema::documents::series::Varying;
use qonnect_tests::leads::{Leads, PATIENCE};
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::DEPLOY;
use serde_json::{Value, json};

const TOKEN: &str = "token-of-the-test";

const APPLICATION: &str = "apiVersion: qonnect.io/v1alpha1\nkind: Application\nmetadata: {name: shop}\nspec:\n  \
                           objectives: {carbon: 1}\n  components: [{name: web, manifests: [web.yaml]}]\n";

const DEPLOYMENT: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec:\n  \
    selector: {matchLabels: {app: web}}\n  template:\n    metadata: {labels: {app: web}}\n    spec:\n      \
    containers: [{name: web, image: 'example.org/web:1', resources: {requests: {cpu: 500m, memory: 64Mi}}}]\n";

#[derive(Debug, Clone, Copy, Default)]
enum Fault {
    #[default]
    None,
    Html,
    Huge,
    Redirect,
    EchoesToken,
}

#[derive(Debug, Default)]
struct Provider {
    /// The intensity of Germany. All other zones have 300.
    germany: u32,
    fault: Fault,
    requests: Vec<String>,
}

type Shared = Arc<Mutex<Provider>>;

async fn serve() -> (Shared, String) {
    let provider = Arc::new(Mutex::new(Provider { germany: 100, ..Provider::default() }));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let routes = Router::new().fallback(answer).with_state(provider.clone());
    tokio::spawn(async move { axum::serve(listener, routes).await });
    (provider, url)
}

async fn answer(State(provider): State<Shared>, uri: Uri, headers: HeaderMap) -> Response {
    let mut provider = provider.lock().unwrap();
    provider.requests.push(uri.path().into());
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let is_maps = uri.path().starts_with("/v3/");
    if !header("user-agent").starts_with("qonnect/") || (is_maps && header("auth-token") != TOKEN) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    let zone = uri.query().unwrap_or_default().trim_start_matches("zone=");
    match provider.fault {
        Fault::None => {}
        // The other zone goes on, so the leader keeps planning with new values.
        _ if zone != "DE" => {}
        Fault::Html => return format!("<html>{TOKEN}</html>").into_response(),
        Fault::Huge => return " ".repeat(3 << 20).into_response(),
        Fault::Redirect => return (StatusCode::FOUND, [("location", "/elsewhere")]).into_response(),
        Fault::EchoesToken => {
            return (StatusCode::UNAUTHORIZED, json!({"error": TOKEN}).to_string()).into_response();
        }
    }
    let grams = if zone == "DE" { provider.germany } else { 300 };
    let hour = Timestamp::now().as_second() / 3600 * 3600;
    let at = |second: i64| Timestamp::from_second(second).unwrap();
    let row =
        |hours: i64| json!({"zone": zone, "carbonIntensity": grams, "datetime": at(hour + hours * 3600)});
    let body = match uri.path() {
        "/v3/carbon-intensity/latest" => row(0),
        "/v3/carbon-intensity/history" => {
            json!({"zone": zone, "history": (-23..=0).map(row).collect::<Vec<_>>()})
        }
        "/v3/carbon-intensity/forecast" => {
            json!({"zone": zone, "forecast": (0..48).map(row).collect::<Vec<_>>()})
        }
        "/co2eq" => {
            json!({"unix_seconds": [hour - 3600, hour], "co2eq": [grams, null], "co2eq_forecast": [null, grams]})
        }
        _ => {
            let from = at(hour).strftime("%Y-%m-%dT%H:%MZ").to_string();
            json!({"data": [{"from": from, "intensity": {"forecast": grams, "actual": null}}]})
        }
    };
    body.to_string().into_response()
}

/// Prepares leads with equal clusters in Germany and France.
fn fleet(name: &str, count: usize) -> Leads {
    let leads = Leads::new(name, count);
    for folder in ["clusters", "signals"] {
        std::fs::remove_dir_all(leads.checkout.folder().join(folder)).ok();
    }
    leads.checkout.write("fleet.yaml", document("Fleet", "feeds", json!({"moves": {"residence": "1s"}})));
    add_cluster(&leads, "DE");
    add_cluster(&leads, "FR");
    leads
}

fn document(kind: &str, name: &str, spec: Value) -> String {
    json!({"apiVersion": "qonnect.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec})
        .to_string()
}

fn add_cluster(leads: &Leads, country: &str) {
    let name = country.to_lowercase();
    let spec = json!({
        "tier": "edge", "country": country, "power": {"idleWatts": 10, "maxWatts": 50}, "pue": 1.0,
        "nodes": [{"name": "node", "cpu": "4", "memory": "8Gi"}],
    });
    leads.checkout.write(&format!("clusters/{name}.yaml"), document("Cluster", &name, spec));
    leads.checkout.push(&format!("A cluster in {country}"));
}

async fn has_intensity(leads: &Leads, lead: &str, zone: &str) {
    wait_for(&format!("the intensity of {zone}"), PATIENCE, async || {
        let snapshot = leads.client(&[lead]).snapshot().await.map_err(|error| error.to_string())?;
        let is_there =
            snapshot.spec.feeds.get(&Varying::GridIntensity).is_some_and(|all| all.contains_key(zone));
        if is_there { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
}

async fn cluster(leads: &Leads) -> Option<String> {
    leads.client_of_all().list::<PlacementView>().await.ok()?.items.pop()?.cluster
}

async fn is_placed_on(leads: &Leads, name: &str) {
    wait_for(&format!("the component on {name}"), PATIENCE, async || {
        if cluster(leads).await.as_deref() == Some(name) { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
}

async fn events(leads: &Leads, reason: &str) -> Vec<Event> {
    wait_for(reason, PATIENCE, async || {
        let mut events =
            leads.client_of_all().list::<Event>().await.map_err(|error| error.to_string())?.items;
        events.retain(|event| event.reason == reason);
        if events.is_empty() { Err(leads.tails()) } else { Ok(events) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_feed_moves_nothing_and_a_new_value_moves_a_component() {
    let (provider, url) = serve().await;
    let mut leads = fleet("feed-moves", 1);
    let token = leads.folder().join("token");
    std::fs::write(&token, format!("{TOKEN}\n")).unwrap();
    leads.config["feeds"] =
        json!([{"provider": "electricityMaps", "url": url, "tokenFile": token, "every": "1s"}]);
    leads.start_all().await;
    has_intensity(&leads, "lead-1", "DE").await;
    leads.checkout.write("apps/shop/application.yaml", APPLICATION);
    leads.checkout.write("apps/shop/web.yaml", DEPLOYMENT);
    leads.checkout.push("A shop");
    is_placed_on(&leads, "de").await;

    let count = || provider.lock().unwrap().requests.len();
    for fault in [Fault::Html, Fault::Huge, Fault::Redirect, Fault::EchoesToken] {
        provider.lock().unwrap().fault = fault;
        let before = count();
        wait_for(
            "another round",
            PATIENCE,
            async || if count() > before + 6 { Ok(()) } else { Err(leads.tails()) },
        )
        .await;
    }
    let stale = events(&leads, "FeedStale").await;
    assert_eq!((stale.len(), stale[0].regarding.as_str()), (1, "feed/electricityMaps"));
    assert_eq!(cluster(&leads).await.as_deref(), Some("de"));
    let metrics = leads.client_of_all().read("/metrics").await.unwrap();
    assert!(String::from_utf8_lossy(&metrics).contains("qonnect_feed_stale{feed=\"electricityMaps\"} 1"));

    provider.lock().unwrap().germany = 900;
    provider.lock().unwrap().fault = Fault::None;
    events(&leads, "FeedFresh").await;
    is_placed_on(&leads, "fr").await;
    assert!(!provider.lock().unwrap().requests.iter().any(|path| path == "/elsewhere"));
    assert!(!leads.log("lead-1").contains(TOKEN) && !stale[0].message.contains(TOKEN));
    let files = leads.checkout.files(DEPLOY);
    let (_, placement) = files.iter().find(|(path, _)| path == "placements/shop.yaml").unwrap();
    assert!(!placement.contains("score"), "the licence is not open: {placement}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_leader_fetches_and_a_new_one_keeps_the_schedule() {
    let (provider, url) = serve().await;
    let mut leads = fleet("feed-election", 3);
    leads.config["feeds"] =
        json!([{"provider": "energyCharts", "url": url}, {"provider": "greatBritain", "url": url}]);
    leads.start_all().await;
    for lead in leads.names() {
        has_intensity(&leads, &lead, "FR").await;
    }

    let former = leads.leader().await;
    leads.kill(&former);
    let leader = leads.leader().await;
    // The first round of the other feed shows that the new leader has looked at the schedule.
    add_cluster(&leads, "GB");
    has_intensity(&leads, &leader, "GB").await;
    let requests = provider.lock().unwrap().requests.clone();
    assert_eq!(requests.iter().filter(|path| *path == "/co2eq").count(), 2, "{requests:?}");
}
