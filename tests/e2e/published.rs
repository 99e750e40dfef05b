//! Manifests in the shape of published ones: they are accepted, become Ready, move to another cluster, and leave nothing
//! behind.

use std::collections::BTreeMap;
use std::time::Duration;

use kube::api::{Api, DynamicObject, Patch, PatchParams};
use kube::core::{ApiResource, GroupVersionKind};
use qonnect_schema::api::Verdict;
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::kubelet::{Kubelets, NodeSpec};
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;
use serde_json::json;

mod cloud;
mod listing;
mod operators;

use cloud::Cloud;
use listing::{Listing, difference, list};
use operators::Operators;

const PATIENCE: Duration = Duration::from_secs(120);

/// The applications that keep data, so that they move only when a person says so.
const WITH_DATA: [&str; 2] = ["wordpress", "zookeeper"];

/// The applications that manage a cluster.
const OPERATORS: [&str; 8] = [
    "argo-cd",
    "cert-manager",
    "ingress-nginx",
    "kube-prometheus",
    "longhorn",
    "metrics-server",
    "prometheus-operator",
    "tekton",
];

/// A cluster with three nodes, and with all that pods, volumes, load balancers and webhooks need.
struct Site {
    plane: ControlPlane,
    client: kube::Client,
    _parts: (Kubelets, Cloud, Operators),
}

impl Site {
    async fn start(name: &str) -> Self {
        let plane = ControlPlane::start(name).await;
        let nodes = (1..=3).map(|number| NodeSpec::new(&format!("{name}-{number}"), "8", "16Gi"));
        let kubelets = Kubelets::start(&plane.kubeconfig_path(), nodes.collect()).await;
        let client = plane.client().await;
        let parts = (kubelets, Cloud::start(client.clone()), Operators::start(client.clone()));
        Self { plane, client, _parts: parts }
    }
}

#[tokio::test]
async fn published_manifests_run_move_and_leave_no_trace() {
    let (near, far) = tokio::join!(Site::start("near"), Site::start("far"));
    let mut world = World::new("published");
    world.checkout.copy("tests/published");
    let applications = world.checkout.folder().join("apps");
    let later = world.checkout.folder().join("later");
    std::fs::rename(&applications, &later).unwrap();
    world.checkout.push("The fleet");
    world.start_lead().await;
    world.trusted = OPERATORS.into();
    for site in [&near, &far] {
        world.join(site.plane.name(), &site.plane.kubeconfig_path()).await;
    }
    world.clusters_are_ready(2, PATIENCE).await;
    let before = (list(&near.client).await.unwrap(), list(&far.client).await.unwrap());

    std::fs::rename(later, applications).unwrap();
    enlarge_definition(&world);
    for application in ["podinfo", "online-boutique"] {
        // By default, the old copy of a component that serves clients outside the fleet stays for 30 s.
        let file = format!("apps/{application}/application.yaml");
        world.checkout.edit(&file, "manifests:", "keepOldFor: 1s, manifests:");
    }
    let record = world.push("The applications").await;
    assert_eq!(record.verdict, Verdict::Accepted, "{record:#?}");
    let placed = world.settled(PATIENCE).await;
    assert!(placed.len() == 12 && placed.values().all(|cluster| cluster == "near"), "{placed:?}");

    // All but the applications with data leave a cluster that is drained.
    world.checkout.edit("clusters/near.yaml", "spec: {", "spec: {drain: true, ");
    world.push("Drain near").await;
    let moved = |placed: &BTreeMap<String, String>| {
        placed.iter().all(|(name, cluster)| {
            // Longhorn writes to a path of its nodes.
            let keeps_data = name.starts_with("longhorn")
                || WITH_DATA.iter().any(|application| name.starts_with(application));
            cluster == if keeps_data { "near" } else { "far" }
        })
    };
    wait_for("the moves", PATIENCE, async || {
        let placed = world.settled(PATIENCE).await;
        if moved(&placed) { Ok(()) } else { Err(format!("{placed:?}\n{}", world.tails())) }
    })
    .await;

    // A person uses one of the definitions.
    create_watcher(&far.client).await;
    world.checkout.remove("apps");
    let record = world.push("Remove everything\n\nQonnect-Allow-Removals: 12").await;
    assert_eq!(record.verdict, Verdict::Accepted, "{record:#?}");
    gone(&world, &near, &before.0, is_data).await;
    gone(&world, &far, &before.1, |name| name.contains("watch.example.org") && !name.contains("probe")).await;
}

/// Makes a definition as large as the largest one of Argo CD.
fn enlarge_definition(world: &World) {
    const LINE: &str =
        "          A long description, as generators copy it from the comments of a program.\n";
    let description = format!("description: |\n{}", LINE.repeat((1_400 << 10) / LINE.len()));
    let short = "description: A folder of a repository that the controller applies.\n";
    world.checkout.edit("apps/argo-cd/definition.yaml", short, &description);
}

/// Creates an object of a kind that the bundle of the Prometheus operator defines.
async fn create_watcher(client: &kube::Client) {
    let kind = ApiResource::from_gvk(&GroupVersionKind::gvk("watch.example.org", "v1", "Watcher"));
    let watchers: Api<DynamicObject> = Api::namespaced_with(client.clone(), "kube-public", &kind);
    let watcher = json!({"apiVersion": "watch.example.org/v1", "kind": "Watcher",
        "metadata": {"name": "mine"}, "spec": {"replicas": 1}});
    watchers.patch("mine", &PatchParams::apply("person"), &Patch::Apply(&watcher)).await.unwrap();
}

/// Waits until the only differences to an earlier listing are those that may stay, and the agent's own records.
async fn gone(world: &World, site: &Site, before: &Listing, may_stay: fn(&str) -> bool) {
    let what = format!("nothing left on {}", site.plane.name());
    wait_for(&what, PATIENCE, async || {
        let left = difference(before, &list(&site.client).await?);
        let is_agents = |name: &str| name.contains("qonnect-system");
        let traces: Vec<_> = left.iter().filter(|name| !may_stay(name) && !is_agents(name)).collect();
        if traces.is_empty() { Ok(()) } else { Err(format!("{traces:#?}\n{}", world.tails())) }
    })
    .await;
}

/// Returns whether a listed object is a claim, its volume, or in one of the namespaces with claims.
fn is_data(name: &str) -> bool {
    let kept = ["+ PersistentVolumeClaim. ", "+ PersistentVolume. "];
    let namespaces = WITH_DATA.map(|name| {
        [
            format!("+ Namespace. {name}"),
            format!("+ ServiceAccount. {name}/default"),
            format!("+ ServiceAccount. {name}/qonnect"),
            format!("+ RoleBinding.rbac.authorization.k8s.io {name}/qonnect"),
        ]
    });
    kept.iter().any(|start| name.starts_with(start)) || namespaces.iter().flatten().any(|one| one == name)
}
