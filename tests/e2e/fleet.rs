//! Three real control planes with one node each. The tests share them, and use them one after the other.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{Namespace, PersistentVolumeClaim, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::ResourceExt;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use qonnect_schema::{Cluster, yaml};
use qonnect_sim::node_address;
use qonnect_tests::folder::repository;
use qonnect_tests::git::Checkout;
use qonnect_tests::installed::install;
use qonnect_tests::member::Member;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;
use serde_json::json;
use tokio::sync::{Mutex, MutexGuard, OnceCell};

pub(crate) const CLUSTERS: [&str; 3] = ["cloud-energy", "fog-energy", "fog-cost"];

/// The longest wait for an effect of the leads and agents. It usually takes some seconds.
pub(crate) const PATIENCE: Duration = Duration::from_secs(90);

/// Objects that Kubernetes creates itself.
const BUILT_IN: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];

/// Returns the name of an object as `Kind namespace/name`.
pub(crate) type Objects = BTreeSet<String>;

pub(crate) struct Fleet {
    members: BTreeMap<&'static str, Member>,
    /// Those of the agents.
    kubeconfigs: BTreeMap<&'static str, PathBuf>,
}

/// Returns the empty control planes for one test. Otherwise the agents of two tests would change the same objects.
pub(crate) async fn fleet() -> MutexGuard<'static, Fleet> {
    static FLEET: OnceCell<Mutex<Fleet>> = OnceCell::const_new();
    let mut fleet = FLEET.get_or_init(async || Mutex::new(Fleet::start().await)).await.lock().await;
    fleet.clear().await;
    fleet
}

/// Removes the finalizer of claims, because no controller does so here.
async fn let_claims_go(client: &kube::Client, namespace: &str) {
    let claims: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), namespace);
    for claim in claims.list(&ListParams::default()).await.into_iter().flatten() {
        let free = Patch::Merge(json!({"metadata": {"finalizers": null}}));
        // The claim may disappear in the meantime.
        claims.patch(&claim.name_any(), &PatchParams::default(), &free).await.ok();
    }
}

impl Fleet {
    async fn start() -> Self {
        let members = CLUSTERS.map(async |name| (name, Member::start(&document(name)).await));
        Self {
            members: futures::future::join_all(members).await.into_iter().collect(),
            kubeconfigs: BTreeMap::new(),
        }
    }

    /// Deletes what the previous test has left.
    async fn clear(&mut self) {
        for name in CLUSTERS {
            let namespaces: Api<Namespace> = Api::all(self.client(name).await);
            wait_for(&format!("an empty {name}"), PATIENCE, async || {
                let all = namespaces.list(&ListParams::default()).await.map_err(|error| error.to_string())?;
                let left: Vec<_> = all.iter().map(ResourceExt::name_any).collect();
                let left: Vec<_> = left.into_iter().filter(|one| !BUILT_IN.contains(&one.as_str())).collect();
                for namespace in &left {
                    let_claims_go(&self.client(name).await, namespace).await;
                    // A terminating object cannot be deleted again.
                    namespaces.delete(namespace, &DeleteParams::background()).await.ok();
                }
                if left.is_empty() { Ok(()) } else { Err(format!("{left:?}")) }
            })
            .await;
            let kubeconfig = install(&self.members[name].plane.kubeconfig_path(), false).await;
            self.kubeconfigs.insert(name, kubeconfig);
        }
    }

    pub(crate) async fn client(&self, cluster: &str) -> kube::Client {
        self.members[cluster].plane.client().await
    }

    /// Starts a lead and an agent for each cluster. The repository has the fleet of the example with these clusters
    /// only, and no application.
    pub(crate) async fn world(&self, name: &str) -> World {
        self.start_world(World::new(name)).await
    }

    /// Does the same as [`Self::world`] in a prepared world.
    pub(crate) async fn start_world(&self, mut world: World) -> World {
        world.checkout.copy_testbed();
        let clusters = std::fs::read_dir(world.checkout.folder().join("clusters")).unwrap();
        for file in clusters.map(|entry| entry.unwrap().file_name().into_string().unwrap()) {
            if !CLUSTERS.iter().any(|cluster| file == format!("{cluster}.yaml")) {
                std::fs::remove_file(world.checkout.folder().join("clusters").join(file)).unwrap();
            }
        }
        // An API server can keep the node port of a deleted Service for some time.
        static WORLDS: AtomicU16 = AtomicU16::new(300);
        world.checkout.fix_node_ports(WORLDS.fetch_add(1, Ordering::Relaxed));
        // None of the three clusters is in the tier `edge`.
        world.checkout.edit("apps/bookinfo/application.yaml", "tiers: [edge]", "tiers: [fog]");
        std::fs::rename(world.checkout.folder().join("apps"), world.checkout.folder().join("later")).unwrap();
        world.checkout.push("the fleet");
        world.start_lead().await;
        for cluster in CLUSTERS {
            self.start_agent(&mut world, cluster);
        }
        world
    }

    /// Starts an agent with the rights of `qonnect join`.
    pub(crate) fn start_agent(&self, world: &mut World, cluster: &str) {
        world.start_agent(cluster, &self.kubeconfig(cluster));
    }

    /// Returns the kubeconfig for the agent of a cluster.
    pub(crate) fn kubeconfig(&self, cluster: &str) -> PathBuf {
        self.kubeconfigs[cluster].clone()
    }

    /// Starts a world and pushes Bookinfo, then waits until it runs.
    pub(crate) async fn world_with_bookinfo(&self, name: &str) -> World {
        let world = self.world(name).await;
        add_bookinfo(&world);
        let record = world.push("bookinfo").await;
        assert!(record.findings.is_empty(), "the example is not valid: {record:?}");
        self.runs(&world, &on_energy()).await;
        world
    }

    /// Waits until these components run on their clusters with all objects ready, and no other cluster has objects of
    /// QONNECT.
    pub(crate) async fn runs(&self, world: &World, placement: &[(&str, &str)]) {
        let clients = futures::future::join_all(CLUSTERS.map(|cluster| self.client(cluster))).await;
        wait_for(&format!("{placement:?}"), PATIENCE, async || {
            for (cluster, client) in CLUSTERS.into_iter().zip(&clients) {
                let here: BTreeSet<&str> = placement
                    .iter()
                    .filter(|(_, on)| *on == cluster)
                    .map(|(component, _)| *component)
                    .collect();
                let called =
                    here.iter().flat_map(|caller| callees_of(caller)).filter(|one| !here.contains(*one));
                let mut wanted: Objects = called.map(|callee| format!("Service bookinfo/{callee}")).collect();
                wanted.extend(here.iter().flat_map(|component| objects_of(component)));
                let found = managed(client).await?;
                if found != wanted {
                    let (more, less): (Vec<_>, Vec<_>) =
                        (found.difference(&wanted).collect(), wanted.difference(&found).collect());
                    let tails = world.tails();
                    return Err(format!("{cluster}: too many {more:?}, missing {less:?}\n{tails}"));
                }
                let unready = unready(client).await?;
                if !unready.is_empty() {
                    return Err(format!("{cluster}: not ready {unready:?}\n{}", world.tails()));
                }
            }
            Ok(())
        })
        .await;
    }

    /// Returns the Deployments and Services that QONNECT manages in a cluster.
    pub(crate) async fn objects(&self, cluster: &str) -> Result<Objects, String> {
        managed(&self.client(cluster).await).await
    }
}

/// Returns the Deployments and Services that QONNECT manages, through a Kubernetes client.
async fn managed(client: &kube::Client) -> Result<Objects, String> {
    let ours = ListParams::default().labels("app.kubernetes.io/managed-by=qonnect");
    let deployments: Api<Deployment> = Api::all(client.clone());
    let services: Api<Service> = Api::all(client.clone());
    let deployments = deployments.list(&ours).await.map_err(|error| error.to_string())?;
    let services = services.list(&ours).await.map_err(|error| error.to_string())?;
    let named = |kind: &str, namespace: Option<String>, name: String| {
        format!("{kind} {}/{name}", namespace.unwrap_or_default())
    };
    let deployments = deployments.iter().map(|one| named("Deployment", one.namespace(), one.name_any()));
    let services = services.iter().map(|one| named("Service", one.namespace(), one.name_any()));
    Ok(deployments.chain(services).collect())
}

async fn unready(client: &kube::Client) -> Result<Vec<String>, String> {
    let deployments: Api<Deployment> = Api::all(client.clone());
    let all = deployments.list(&ListParams::default()).await.map_err(|error| error.to_string())?;
    let ready = |one: &Deployment| one.status.as_ref().and_then(|status| status.ready_replicas) == Some(1);
    Ok(all.iter().filter(|one| !ready(one)).map(ResourceExt::name_any).collect())
}

/// Returns the application document of the example.
fn document(cluster: &str) -> Cluster {
    let file = repository().join(format!("example-repo/testbed/clusters/{cluster}.yaml"));
    yaml::from_str(&std::fs::read_to_string(file).unwrap()).unwrap()
}

pub(crate) fn add_bookinfo(world: &World) {
    let folder = world.checkout.folder();
    std::fs::rename(folder.join("later"), folder.join("apps")).unwrap();
}

/// The clusters of Bookinfo when energy is its only objective.
pub(crate) fn on_energy() -> [(&'static str, &'static str); 4] {
    [
        ("productpage", "cloud-energy"),
        ("reviews", "fog-energy"),
        ("details", "fog-energy"),
        ("ratings", "fog-energy"),
    ]
}

/// The clusters of Bookinfo when cost is its only objective. Only one cluster is in the tier `cloud`.
pub(crate) fn on_cost() -> [(&'static str, &'static str); 4] {
    [
        ("productpage", "cloud-energy"),
        ("reviews", "fog-cost"),
        ("details", "fog-cost"),
        ("ratings", "fog-cost"),
    ]
}

/// Returns the objects of a component of Bookinfo.
fn objects_of(component: &str) -> Vec<String> {
    let versions: &[&str] = if component == "reviews" { &["v1", "v2", "v3"] } else { &["v1"] };
    let mut objects: Vec<_> =
        versions.iter().map(|version| format!("Deployment bookinfo/{component}-{version}")).collect();
    objects.push(format!("Service bookinfo/{component}"));
    if component != "productpage" {
        // The Service for callers on other clusters.
        objects.push(format!("Service bookinfo/{component}-qonnect"));
    }
    objects
}

/// Returns the components that a component of Bookinfo calls. Their Services are on its cluster, wherever they run.
fn callees_of(component: &str) -> &'static [&'static str] {
    match component {
        "productpage" => &["details", "reviews", "ratings"],
        "reviews" => &["ratings"],
        _ => &[],
    }
}

/// Returns the cluster to whose node, and the node port to which a cluster sends calls to a component of Bookinfo.
pub(crate) async fn calls_lead_to(client: &kube::Client, component: &str) -> Option<(&'static str, i32)> {
    let slices: Api<EndpointSlice> = Api::namespaced(client.clone(), "bookinfo");
    let slice = slices.get_opt(&format!("{component}-qonnect")).await.unwrap()?;
    let address = slice.endpoints.first()?.addresses.first()?;
    let is_there = |cluster: &&&str| node_address(&format!("{cluster}-worker")).to_string() == *address;
    Some((CLUSTERS.iter().find(is_there)?, slice.ports?.first()?.port?))
}

/// Returns the node port of `reviews`. Each world uses its own ports.
pub(crate) fn reviews_port(checkout: &Checkout) -> String {
    let text = checkout.read("apps/bookinfo/application.yaml");
    let (_, after) = text.split_once("service: reviews, nodePort: ").expect("the example exposes reviews");
    after.chars().take_while(char::is_ascii_digit).collect()
}
