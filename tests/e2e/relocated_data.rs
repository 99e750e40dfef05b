//! The way of a database to another cluster, by the very commands of `reconciler/docs/data.md`, on real clusters.

use std::time::Duration;

use qonnect_tests::folder::repository;
use qonnect_tests::image::Image;
use qonnect_tests::programs;
use qonnect_tests::real_cluster::RealCluster;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;

const PATIENCE: Duration = Duration::from_secs(180);
const IMAGE: &str = "qonnect.test/box:1";

#[tokio::test]
async fn the_manual_takes_data_to_another_cluster() {
    let (a, b) = tokio::join!(RealCluster::up("a"), RealCluster::up("b"));
    let image = Image::busybox(IMAGE, &["/bin/sleep", "86400"]);
    a.import(&image);
    b.import(&image);
    let mut world = World::new("relocated-data");
    world.checkout.write("fleet.yaml", head("Fleet", "real") + "spec: {}\n");
    for (cluster, price) in [(&a, 1), (&b, 9)] {
        let spec = format!("spec: {{tier: cloud, defaults: {{price: {price}}}}}\n");
        world
            .checkout
            .write(&format!("clusters/{}.yaml", cluster.name()), head("Cluster", cluster.name()) + &spec);
    }
    world.checkout.push("The fleet");
    world.checkout.git(&["branch", "--quiet", "--set-upstream-to=origin/main"]);
    world.start_lead().await;
    for cluster in [&a, &b] {
        world.join(cluster.name(), &cluster.kubeconfig_path()).await;
    }
    wait_for("the nodes of both clusters", PATIENCE, async || {
        let clusters = world.clusters().await?;
        let known = clusters.iter().filter(|cluster| cluster.nodes > 0).count();
        if known == 2 { Ok(()) } else { Err(format!("{clusters:?}\n{}", world.tails())) }
    })
    .await;

    // `pictures` is the same as a StatefulSet, whose claims have other names.
    let manual = std::fs::read_to_string(repository().join("reconciler/docs/data.md")).unwrap();
    let [stop, relocate, claims, copy] = &commands(&manual)[..] else { panic!("four steps have commands") };
    let runs = |script: &str| run(&world, [&a, &b], script).unwrap_or_else(|words| panic!("{script}{words}"));
    for (application, kind, claim) in
        [("photos", "Deployment", "album"), ("pictures", "StatefulSet", "data-album-0")]
    {
        let manifest = format!("apps/{application}/album.yaml");
        world.checkout.write(&format!("apps/{application}/application.yaml"), document(application));
        world.checkout.write(&manifest, workload(kind));
        world.push(application).await;
        page(&a, application).await;
        let step = |step: &str| {
            step.replace("photos", application)
                .replace("claimName: album", &format!("claimName: {claim}"))
                .replace("image: busybox", &format!("image: {IMAGE}"))
        };
        world.checkout.edit(&manifest, "replicas: 1", "replicas: 0");
        world.push("Stop").await;
        runs(&step(stop));
        // A person watches until the move is over.
        let (go, look) = relocate.split_once("qonnect get moves --watch\n").unwrap();
        runs(&step(go));
        wait_for("the end of the move", PATIENCE, async || {
            let placed = world.settled(PATIENCE).await;
            if placed[&format!("{application}/album")] == "b" { Ok(()) } else { Err(format!("{placed:?}")) }
        })
        .await;
        wait_for("the claim that stays on a", PATIENCE, async || run(&world, [&a, &b], &step(look))).await;
        if kind == "StatefulSet" {
            runs(&step(claims));
        }
        runs(&step(copy));
        world.checkout.edit(&manifest, "replicas: 0", "replicas: 1");
        world.push("Start").await;
        page(&b, application).await;
        let left = a.kubectl(&["-n", application, "get", "pvc", claim, "-o", "jsonpath={.status.phase}"]);
        assert_eq!(left, "Bound", "the old volume is the way back");
    }
}

/// Waits until a pod runs there and has what the first pod wrote.
async fn page(cluster: &RealCluster, application: &str) {
    let cat = ["-n", application, "exec", "service/album", "--", "cat", "/data/page"];
    wait_for(&format!("the data of {application} on {}", cluster.name()), PATIENCE, async || {
        let found = cluster.try_kubectl(&cat)?;
        if found == "written on a\n" { Ok(()) } else { Err(found) }
    })
    .await;
}

fn head(kind: &str, name: &str) -> String {
    format!("apiVersion: qonnect.io/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\n")
}

fn document(application: &str) -> String {
    head("Application", application)
        + "spec:\n  objectives: {cost: 1}\n  components: [{name: album, manifests: [album.yaml]}]\n"
}

/// Its first pod writes down where it runs, unless it finds that already.
fn workload(kind: &str) -> String {
    let claim = "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";
    let (claims, rest) = match kind {
        "StatefulSet" => (
            String::new(),
            format!(
                "  serviceName: album\n  volumeClaimTemplates: [{{metadata: {{name: data}}, {claim}}}]\n"
            ),
        ),
        _ => (
            format!("apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {{name: album}}\n{claim}\n---\n"),
            String::new(),
        ),
    };
    let volumes = match kind {
        "StatefulSet" => "",
        _ => "      volumes: [{name: data, persistentVolumeClaim: {claimName: album}}]\n",
    };
    format!(
        "{claims}apiVersion: v1
kind: Service
metadata: {{name: album}}
spec: {{selector: {{app: album}}, ports: [{{port: 80}}]}}
---
apiVersion: apps/v1
kind: {kind}
metadata: {{name: album}}
spec:
  replicas: 1
  selector: {{matchLabels: {{app: album}}}}
{rest}  template:
    metadata: {{labels: {{app: album}}}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
        - name: album
          image: {IMAGE}
          command: [/bin/sh, -c, 'test -e /data/page || echo \"written on ${{cluster.name}}\" >/data/page; sleep 86400']
          volumeMounts: [{{name: data, mountPath: /data}}]
{volumes}"
    )
}

/// The commands of each step of `Taking a database to another cluster`.
fn commands(manual: &str) -> Vec<String> {
    let chapter = manual.split("\n## ").find(|chapter| chapter.starts_with("Taking a database")).unwrap();
    let blocks = chapter.split("   ```sh\n").skip(1).map(|rest| rest.split("   ```").next().unwrap());
    let lines = |block: &str| {
        block.lines().map(|line| line.strip_prefix("   ").unwrap_or(line).to_owned() + "\n").collect()
    };
    blocks.map(lines).collect()
}

/// Runs commands as a person does, with a context of `kubectl` for each cluster.
fn run(world: &World, clusters: [&RealCluster; 2], script: &str) -> Result<(), String> {
    let folders = [programs::qonnect(), qonnect_tests::control_plane::Assets::find().program("kubectl")];
    let folders = folders.map(|program| program.parent().unwrap().display().to_string());
    let path = format!("{}:{}", folders.join(":"), std::env::var("PATH").unwrap());
    let files = clusters.map(|cluster| cluster.kubeconfig_path().display().to_string());
    let mut shell = world.checkout.command("bash");
    shell.args(["-euo", "pipefail", "-c", script]);
    shell.env("PATH", path).env("KUBECONFIG", files.join(":")).env("QONNECT_LEAD", world.url());
    let output = shell.output().map_err(|error| error.to_string())?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(()) } else { Err(text(&output.stdout) + &text(&output.stderr)) }
}
