//! The first steps of a new user on a real cluster: `qonnect init`, a push, and the application in a browser.

use std::time::Duration;

use qonnect_tests::image::Image;
use qonnect_tests::programs;
use qonnect_tests::real_cluster::RealCluster;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;

const PATIENCE: Duration = Duration::from_secs(180);

#[tokio::test]
async fn the_application_of_a_new_repository_answers_at_its_address() {
    let cluster = RealCluster::up("edge-1").await;
    // A small web server in place of the one from the registry, which tests do not reach.
    let server = ["/bin/httpd", "-f", "-h", "/usr/share/nginx/html"];
    cluster.import(&Image::busybox("docker.io/library/nginx:1.29-alpine", &server));
    let mut world = World::new("first-steps");
    qonnect(&world, &["init", "."]).unwrap();
    assert!(qonnect(&world, &["validate", "--strict"]).unwrap().starts_with("ok: "));
    world.checkout.push("The new repository");
    world.start_lead().await;

    let refused = |name: &str, reason: &str| {
        let said = qonnect(&world, &["address", name]).unwrap_err();
        assert!(said.contains(reason), "{name}: {said}");
    };
    refused("nothing", "there is no application `nothing`");
    wait_for("the placement", PATIENCE, async || {
        if world.placements().await?.is_empty() { Err(world.tails()) } else { Ok(()) }
    })
    .await;
    refused("hello", "the agent of edge-1 has not registered");

    world.join("edge-1", &cluster.kubeconfig_path()).await;
    world.settled(PATIENCE).await;
    let url = qonnect(&world, &["address", "hello"]).unwrap();
    assert_eq!(url, format!("http://{}:30000\n", cluster.address()));
    // The nodes open the port a moment after the component is Ready.
    wait_for("the page", PATIENCE, async || {
        let answer = reqwest::get(url.trim()).await.map_err(|error| error.to_string())?;
        let page = answer.text().await.map_err(|error| error.to_string())?;
        if page.contains("<h1>Hello from edge-1</h1>") { Ok(()) } else { Err(page) }
    })
    .await;
    let json = qonnect(&world, &["address", "hello/web", "-o", "json"]).unwrap();
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["items"][0]["urls"][0], url.trim());

    world.checkout.edit("apps/hello/application.yaml", "expose:", "# expose:");
    world.push("Close it").await;
    let said = qonnect(&world, &["address", "hello"]).unwrap_err();
    assert!(said.contains("is not open to callers outside its cluster"), "{said}");
}

/// Runs a command in the checkout, as a person does. Returns its standard output, or its standard error if it fails.
fn qonnect(world: &World, arguments: &[&str]) -> Result<String, String> {
    let program = programs::qonnect();
    let mut command = world.checkout.command(program.to_str().expect("paths of tests are UTF-8"));
    let output = command.args(arguments).env("QONNECT_LEAD", world.url()).output();
    let output = output.map_err(|error| error.to_string())?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}
