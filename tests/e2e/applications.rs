//! Real applications on real clusters: WordPress with its database, a web server with an autoscaler, and the output of
//! a Helm chart with hooks. They start, are updated, and lose no data through new prices, a drain and the failure of a
//! lead.

use std::time::Duration;

use qonnect_tests::folder::repository;
use qonnect_tests::image::Image;
use qonnect_tests::real_cluster::RealCluster;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;

const PATIENCE: Duration = Duration::from_secs(180);
const TITLE: &str = "Kept by QONNECT";

#[tokio::test]
async fn real_applications_lose_no_data() {
    let (near, far) = tokio::join!(RealCluster::up("near"), RealCluster::up("far"));
    let web = Image::busybox("qonnect.test/web:1", &["/bin/httpd", "-f"]);
    near.import(&web);
    far.import(&web);
    for image in ["mariadb", "wordpress"] {
        near.import(&Image::debian(image));
    }
    let mut world = World::new("applications");
    add_clusters(&world, &[(&near, 1), (&far, 4)]);
    world.checkout.push("The fleet");
    world.start_lead().await;
    for cluster in [&near, &far] {
        world.join(cluster.name(), &cluster.kubeconfig_path()).await;
    }

    world.clusters_are_ready(2, PATIENCE).await;

    // All applications run, and the hooks of the chart were applied at their time.
    add_applications(&world);
    world.push("The applications").await;
    let placed = world.settled(PATIENCE).await;
    assert!(placed.values().all(|cluster| cluster == "near"), "{placed:?}");
    install(&near).await;
    let database = uid(&near, "blog", "persistentvolumeclaim/database");
    let jobs = near.kubectl(&["-n", "chart", "get", "jobs", "-o", "jsonpath={.items[*].metadata.name}"]);
    assert_eq!(jobs, "guestbook-migrate guestbook-seed", "what tests and deletes has not run");
    assert_eq!(near.kubectl(&["-n", "chart", "get", "pod/guestbook-test", "--ignore-not-found"]), "");
    let migrated = field(&near, "chart", "job/guestbook-migrate", "{.status.completionTime}");
    let rolled_out = field(&near, "chart", "deployment/guestbook", "{.metadata.creationTimestamp}");
    assert!(migrated <= rolled_out, "{migrated} is later than {rolled_out}");

    // An update keeps the replicas of the autoscaler and the data of WordPress.
    near.kubectl(&["-n", "shop", "scale", "deployment/web", "--replicas=3"]);
    world.checkout.edit("apps/shop/web.yaml", "echo first", "echo second");
    world.checkout.edit("apps/blog/site.yaml", "cpu: 100m", "cpu: 110m");
    world.push("Both have a new version").await;
    let version =
        "{.spec.template.spec.containers[0].command[2]}{.status.updatedReplicas}{.status.readyReplicas}";
    until(&world, "three replicas of the second version", || {
        let found = field(&near, "shop", "deployment/web", version);
        (found.contains("echo second") && found.ends_with("33")).then_some(()).ok_or(found)
    })
    .await;
    world.settled(PATIENCE).await;
    page(&near, TITLE).await;

    // The cluster becomes expensive. Components without data move with their current size, and completed Jobs do not
    // run again.
    world.checkout.edit("clusters/near.yaml", "price: 1}", "price: 40}");
    world.push("near gets dear").await;
    until(&world, "the web server on far", || {
        let old = near.kubectl(&["-n", "shop", "get", "deployment/web", "--ignore-not-found", "-o", "name"]);
        if old.is_empty() { Ok(()) } else { Err(old) }
    })
    .await;
    assert_eq!(field(&far, "shop", "deployment/web", "{.status.readyReplicas}"), "3", "as many as it had");
    let placed = world.settled(PATIENCE).await;
    for (component, cluster) in
        [("shop/web", "far"), ("chart/guestbook", "far"), ("blog/database", "near"), ("blog/site", "near")]
    {
        assert_eq!(placed[component], cluster, "{component}: {placed:?}");
    }
    assert_eq!(far.kubectl(&["-n", "chart", "get", "jobs", "-o", "name"]), "", "the Jobs had succeeded");
    page(&near, TITLE).await;

    // During a drain, components with data wait for a person. Applications do not need a running lead.
    world.checkout.edit("clusters/near.yaml", "spec: {", "spec: {drain: true, ");
    world.push("Drain near").await;
    wait_for("the event", PATIENCE, async || {
        let events = world.events().await?;
        let told = events.iter().any(|event| event.reason == "DataWaits");
        told.then_some(()).ok_or_else(|| format!("{events:?}"))
    })
    .await;
    world.kill_lead();
    near.kubectl(&["-n", "blog", "delete", "pod", "--all", "--timeout=120s"]);
    page(&near, TITLE).await;
    world.start_lead().await;
    assert_eq!(world.settled(PATIENCE).await["blog/site"], "near");
    page(&near, TITLE).await;
    assert_eq!(uid(&near, "blog", "persistentvolumeclaim/database"), database);
}

fn head(kind: &str, name: &str) -> String {
    format!("apiVersion: qonnect.io/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\n")
}

/// Returns the documents of the clusters, with the prices of their nodes.
fn add_clusters(world: &World, clusters: &[(&RealCluster, u32)]) {
    let write = |path: &str, text: &str| world.checkout.write(path, text);
    write("fleet.yaml", &(head("Fleet", "real") + "spec: {moves: {residence: 5s}}\n"));
    for (cluster, price) in clusters {
        let (name, address) = (cluster.name(), cluster.address());
        let spec =
            format!("spec: {{tier: cloud, ingress: {{address: {address}}}, defaults: {{price: {price}}}}}\n");
        write(&format!("clusters/{name}.yaml"), &(head("Cluster", name) + &spec));
    }
}

/// Returns each application with its manifests.
fn add_applications(world: &World) {
    let write = |path: &str, text: &str| world.checkout.write(path, text);
    for (application, components) in [
        (
            "blog",
            "[{name: database, manifests: [database.yaml]}, {name: site, manifests: [site.yaml], dependsOn: [{component: database}], colocate: [database]}]",
        ),
        ("shop", "[{name: web, manifests: [web.yaml]}]"),
        ("chart", "[{name: guestbook, manifests: [chart.yaml]}]"),
    ] {
        let spec = format!("spec: {{objectives: {{cost: 1}}, components: {components}}}\n");
        write(&format!("apps/{application}/application.yaml"), &(head("Application", application) + &spec));
    }
    let manifests = repository().join("tests/e2e/applications");
    for file in ["blog/database.yaml", "blog/site.yaml", "shop/web.yaml", "chart/chart.yaml"] {
        let name = file.split('/').next_back().unwrap();
        write(&format!("apps/{file}"), &std::fs::read_to_string(manifests.join(name)).unwrap());
    }
}

/// Installs WordPress with its web form, as a person does.
async fn install(cluster: &RealCluster) {
    page(cluster, "<title>WordPress &rsaquo; Installation</title>").await;
    let title = TITLE.replace(' ', "+");
    let form = format!(
        "weblog_title={title}&user_name=admin&admin_password=of-a-test-1&admin_password2=of-a-test-1&pw_weak=on\
         &admin_email=admin%40example.org&blog_public=0"
    );
    let url = format!("http://{}:30080/wp-admin/install.php?step=2", cluster.address());
    let install =
        reqwest::Client::new().post(url).header("content-type", "application/x-www-form-urlencoded");
    let answer = install.body(form).send().await.unwrap().text().await.unwrap();
    assert!(answer.contains("<h1>Success!</h1>"), "{answer}");
    page(cluster, TITLE).await;
}

/// Waits until the front page of WordPress contains a text.
async fn page(cluster: &RealCluster, text: &str) {
    let url = format!("http://{}:30080/", cluster.address());
    wait_for(text, PATIENCE, async || {
        let answer = reqwest::get(&url).await.map_err(|error| format!("{error:?}\n{}", cluster.tails()))?;
        let (status, page) = (answer.status(), answer.text().await.map_err(|error| error.to_string())?);
        match status.is_success() && page.contains(text) {
            true => Ok(()),
            false => Err(format!("{status}\n{page}")),
        }
    })
    .await;
}

async fn until(world: &World, what: &str, mut look: impl FnMut() -> Result<(), String>) {
    wait_for(what, PATIENCE, async || look().map_err(|found| format!("{found}\n{}", world.tails()))).await;
}

fn field(cluster: &RealCluster, namespace: &str, object: &str, path: &str) -> String {
    cluster.kubectl(&["-n", namespace, "get", object, "-o", &format!("jsonpath={path}")])
}

fn uid(cluster: &RealCluster, namespace: &str, object: &str) -> String {
    field(cluster, namespace, object, "{.metadata.uid}")
}
