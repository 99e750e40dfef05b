//! Bookinfo of the example on three real clusters, with a client that loads its page all the time.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use qonnect_schema::documents::snapshot::Health;
use serde_json::Value;
use tokio::task::JoinHandle;

use crate::control_plane::Assets;
use crate::folder;
use crate::image::Image;
use crate::ports::free_port;
use crate::process::Process;
use crate::real_cluster::RealCluster;
use crate::wait::wait_for;
use crate::world::World;

/// Longer than any step takes on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(180);

pub const APPLICATION: &str = "apps/bookinfo/application.yaml";

/// The clusters on which the components start.
pub const START: [(&str, &str); 4] =
    [("productpage", "cloud"), ("details", "cloud"), ("reviews", "fog"), ("ratings", "edge")];

const CLUSTERS: [&str; 3] = ["cloud", "fog", "edge"];

/// Longer than the components wait for each other.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct Bookinfo {
    pub world: World,
    /// Lost clusters are removed.
    pub clusters: Vec<RealCluster>,
}

impl Bookinfo {
    /// Starts the clusters, a lead and the agents, and waits until all components run where [`START`] says.
    ///
    /// `program` is the program `bookinfo` of this package. `fleet` is the beginning of the fleet's `spec`, and `prepare` does for each cluster
    /// what people do before they add it to the fleet.
    pub async fn start(name: &str, program: &Path, setting: (&str, &dyn Fn(&RealCluster))) -> Self {
        Self::start_in(World::new(name), program, setting).await
    }

    /// Does the same in an existing [`World`].
    pub async fn start_in(
        mut world: World,
        program: &Path,
        (fleet, prepare): (&str, &dyn Fn(&RealCluster)),
    ) -> Self {
        let image = |component: &str| format!("docker.io/istio/examples-bookinfo-{component}:1.20.2");
        let names = ["productpage-v1", "details-v1", "ratings-v1", "reviews-v1", "reviews-v2", "reviews-v3"];
        let images = names.map(|name| (image(name), name.split('-').next().unwrap_or_default()));
        let images = images.each_ref().map(|(name, word)| (name.as_str(), *word));
        let program = Image::program(&images, program);
        let clusters = futures::future::join_all(CLUSTERS.map(RealCluster::up)).await;

        world.checkout.copy_testbed();
        world.checkout.remove("clusters");
        std::fs::remove_dir_all(world.checkout.folder().join("clusters")).expect("the example has clusters");
        let head = "apiVersion: qonnect.io/v1alpha1\nkind: ";
        let rules = "moves: {residence: 1s}, lease: {heartbeat: 1s, suspectAfter: 3s, lostAfter: 6s}";
        let text = format!("{head}Fleet\nmetadata: {{name: real}}\nspec: {{{fleet}{rules}}}\n");
        world.checkout.write("fleet.yaml", text);
        for cluster in &clusters {
            cluster.import(&program);
            prepare(cluster);
            let name = cluster.name();
            let text = format!("{head}Cluster\nmetadata: {{name: {name}}}\nspec: {{tier: {name}}}\n");
            world.checkout.write(&format!("clusters/{name}.yaml"), text);
        }
        adapt(&world);
        world.checkout.push("Bookinfo");
        if fleet.contains("tls") {
            world.sign_certificates();
        }
        world.start_lead().await;
        for cluster in &clusters {
            world.join(cluster.name(), &cluster.kubeconfig_path()).await;
        }
        let bookinfo = Self { world, clusters };
        bookinfo.runs(&START).await;
        bookinfo
    }

    pub fn cluster(&self, name: &str) -> &RealCluster {
        self.clusters.iter().find(|cluster| cluster.name() == name).expect("the cluster runs")
    }

    /// Destroys the cluster on which `reviews` starts, and waits until visitors get an answer from its new copy.
    pub async fn lose_reviews(&mut self, visitors: &Visitors) {
        self.world.checkout.edit(APPLICATION, "reviews: fog, ", "");
        self.world.push("reviews may run anywhere").await;
        let copies = visitors.seen().copies.len();
        let lost = self.clusters.remove(1);
        assert_eq!(lost.name(), "fog");
        self.world.kill_agent("fog");
        lost.down();
        wait_for("an answer of the new copy", PATIENCE, async || match visitors.seen().copies.len() {
            count if count > copies => Ok(()),
            _ => Err(self.world.tails()),
        })
        .await;
    }

    /// Pins `reviews` to another cluster.
    pub async fn pin_reviews(&self, from: &str, to: &str) {
        self.world.checkout.edit(APPLICATION, &format!("reviews: {from}"), &format!("reviews: {to}"));
        self.world.push(&format!("reviews runs on {to}")).await;
    }

    /// Waits until the components are Ready on these clusters, and nowhere else.
    pub async fn runs(&self, wanted: &[(&str, &str)]) {
        wait_for(&format!("{wanted:?}"), PATIENCE, async || {
            let placed = self.world.placements().await?;
            let there = |(component, cluster): &(&str, &str)| {
                placed.iter().any(|one| {
                    let ready = one.status.as_ref().is_some_and(|status| status.health == Health::Ready);
                    let on = one.cluster.as_deref() == Some(cluster) && one.moving.is_none();
                    one.component == *component && on && ready
                })
            };
            let (mut pods, mut logs) = (String::new(), String::new());
            for cluster in &self.clusters {
                pods += &cluster.try_kubectl(&["-n", "bookinfo", "get", "pods", "--no-headers"])?;
                logs += &cluster.try_kubectl(&["-n", "bookinfo", "logs", "-l", "app", "--prefix"])?;
            }
            match wanted.iter().all(there)
                && pods.lines().filter(|pod| !pod.contains("-qonnect-")).count() == 6
            {
                true => Ok(()),
                false => Err(format!("{placed:#?}\n{pods}\n{logs}\n{}", self.world.tails())),
            }
        })
        .await;
    }

    /// Moves `reviews` through all clusters and back. Panics if a page fails or a caller restarts.
    pub async fn survives_moves(&self, visitors: &Visitors) {
        let callers = self.callers();
        let mut placed = START.to_vec();
        for (from, to) in [("fog", "edge"), ("edge", "cloud"), ("cloud", "fog")] {
            self.pin_reviews(from, to).await;
            placed[2] = ("reviews", to);
            self.runs(&placed).await;
            visitors.load(100).await;
            let Seen { failures, pages, .. } = visitors.seen();
            assert!(failures.is_empty(), "{from} -> {to}: {} of {pages}: {failures:#?}", failures.len());
        }
        assert_eq!(self.callers(), callers, "no caller was restarted");
    }

    /// The names of the pods that call others and never move.
    pub fn callers(&self) -> String {
        let pods = ["-n", "bookinfo", "get", "pods", "-l", "app=productpage", "-o", "name"];
        self.cluster("cloud").kubectl(&pods)
    }

    /// The URL of the page at its node port.
    pub fn page(&self) -> String {
        format!("http://{}:{PAGE_PORT}", self.cluster("cloud").address())
    }

    /// Forwards a port of this process to the page, as `kubectl port-forward` does for people. Pods of a mesh refuse calls from outside.
    pub fn forwarded_page(&self) -> Forwarded {
        let cluster = self.cluster("cloud");
        let port = free_port();
        let mut kubectl = Command::new(Assets::find().program("kubectl"));
        let forward = ["port-forward", "deployment/productpage-v1", &format!("{port}:9080")];
        kubectl.env("KUBECONFIG", cluster.kubeconfig_path()).args(["-n", "bookinfo"]).args(forward);
        let log = folder::fresh("forward").join("kubectl.log");
        let process = Process::start("port-forward", kubectl, &log).expect("kubectl starts");
        Forwarded { url: format!("http://127.0.0.1:{port}"), _process: process }
    }

    /// Loads the page so many times a second, as soon as it answers.
    pub async fn visit(&self, page: &str, per_second: u32) -> Visitors {
        // kube-proxy follows the first pods within seconds.
        wait_for("a page", PATIENCE, async || {
            let before = Visitors::new(page, per_second);
            before.load(2 * per_second as usize).await;
            let Seen { failures, resets, .. } = before.seen();
            if failures.len() + resets.len() == 0 { Ok(()) } else { Err(format!("{:?}", failures.last())) }
        })
        .await;
        Visitors::new(page, per_second)
    }
}

/// The page of Bookinfo at a port of this machine.
#[derive(Debug)]
pub struct Forwarded {
    url: String,
    _process: Process,
}

impl Forwarded {
    pub fn url(&self) -> &str {
        &self.url
    }
}

const PAGE_PORT: u16 = 30999;
const PAGE: &str = "expose: {service: productpage, nodePort: 30999}";

/// Changes what the example needs to run on three small clusters.
fn adapt(world: &World) {
    let checkout = &world.checkout;
    for file in ["productpage", "details", "reviews", "ratings"] {
        let path = format!("apps/bookinfo/{file}.yaml");
        let text = checkout.read(&path);
        let small = text.lines().map(|line| match line.split_once("requests: {") {
            Some((indent, _)) => format!("{indent}requests: {{cpu: 50m, memory: 32Mi}}\n"),
            None => format!("{line}\n"),
        });
        checkout.write(&path, small.collect::<String>().replace("periodSeconds: 5", "periodSeconds: 1"));
    }
    for tier in ["cloud", "fog", "edge"] {
        checkout.edit(APPLICATION, &format!("tiers: [{tier}]\n"), "tiers: [cloud, edge, fog]\n");
    }
    checkout.edit(
        APPLICATION,
        "manifests: [productpage.yaml]\n",
        &format!("manifests: [productpage.yaml]\n      {PAGE}\n"),
    );
    let pins: Vec<_> = START.iter().map(|(component, cluster)| format!("{component}: {cluster}")).collect();
    checkout.edit(
        APPLICATION,
        "  components:\n",
        &format!("  pin: {{{}}}\n  components:\n", pins.join(", ")),
    );
}

/// Clients that load the page of Bookinfo.
#[derive(Debug)]
pub struct Visitors {
    seen: Arc<Mutex<Seen>>,
    tasks: [JoinHandle<()>; 2],
}

/// What the clients have seen.
#[derive(Debug, Clone, Default)]
pub struct Seen {
    /// Pages for which each component made a new connection.
    pub pages: usize,
    /// When such a page was asked for that failed, and why.
    pub failures: Vec<(Instant, String)>,
    /// Failures of pages over connections that the components keep.
    pub resets: Vec<(Instant, String)>,
    /// The pods of `reviews` that have answered, with the time of their first answer.
    pub copies: Vec<(Instant, String)>,
    /// The numbers of the pages that are being loaded.
    loading: BTreeSet<usize>,
}

impl Visitors {
    fn new(page: &str, per_second: u32) -> Self {
        let seen = Arc::new(Mutex::new(Seen::default()));
        let client =
            || reqwest::Client::builder().no_proxy().timeout(TIMEOUT).build().expect("it has no TLS");
        let (all, url, new) = (seen.clone(), format!("{page}/productpage"), client());
        let visits = tokio::spawn(async move {
            let mut clock = tokio::time::interval(Duration::from_secs(1) / per_second);
            for number in 0.. {
                clock.tick().await;
                all.lock().expect("no thread panics while it holds the lock").loading.insert(number);
                let (all, began, request) = (all.clone(), Instant::now(), new.get(&url).send());
                tokio::spawn(async move {
                    let answer = pod(request).await;
                    let mut seen = all.lock().expect("no thread panics while it holds the lock");
                    seen.pages += 1;
                    seen.loading.remove(&number);
                    match answer {
                        Err(why) => seen.failures.push((began, why)),
                        Ok(pod) if seen.copies.iter().any(|(_, known)| *known == pod) => {}
                        Ok(pod) => seen.copies.push((Instant::now(), pod)),
                    }
                });
            }
        });
        let (all, url, kept) = (seen.clone(), format!("{page}/kept"), client());
        let kept = tokio::spawn(async move {
            loop {
                if let Err(why) = pod(kept.get(&url).send()).await {
                    let mut seen = all.lock().expect("no thread panics while it holds the lock");
                    seen.resets.push((Instant::now(), why));
                }
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        });
        Self { seen, tasks: [visits, kept] }
    }

    pub fn seen(&self) -> Seen {
        self.seen.lock().expect("no thread panics while it holds the lock").clone()
    }

    /// Waits until this many more pages have been loaded, and all before them. A page that fails may take seconds.
    pub async fn load(&self, more: usize) {
        let wanted = self.seen().pages + more;
        wait_for(&format!("{more} more pages"), PATIENCE, async || match self.seen() {
            seen if seen.pages >= wanted && seen.loading.range(..wanted).next().is_none() => Ok(()),
            seen => Err(format!("{} of {wanted}", seen.pages)),
        })
        .await;
    }
}

impl Drop for Visitors {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

/// Returns the pod of `reviews` behind a page, or why the page failed.
async fn pod(
    request: impl Future<Output = Result<reqwest::Response, reqwest::Error>>,
) -> Result<String, String> {
    let answer = request.await.map_err(|error| format!("{error:?}"))?;
    let (status, text) = (answer.status(), answer.text().await.map_err(|error| format!("{error:?}"))?);
    let page: Value = serde_json::from_str(&text).unwrap_or_default();
    match page["reviews"]["pod"].as_str() {
        Some(pod) if page["reviews"]["ratings"]["stars"] == 5 => Ok(pod.into()),
        _ => Err(format!("{status}: {text}")),
    }
}
