//! `qonnect move` and `qonnect unpin` with a lead and a checkout.

use qonnect_tests::process::run_command;
use qonnect_tests::programs;
use qonnect_tests::simulated::PATIENCE;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;

const BOOKINFO: &str = "apps/bookinfo/application.yaml";

#[tokio::test(flavor = "multi_thread")]
async fn a_move_says_that_its_pin_ends_failover_and_unpin_takes_it_back() {
    let mut world = World::new("pins");
    world.checkout.copy_testbed();
    world.checkout.edit(BOOKINFO, "spec:\n", "spec:\n  pin:\n    details: fog-cost # stays\n");
    world.checkout.push("The fleet");
    world.start_lead().await;
    wait_for("placements", PATIENCE, async || world.placements().await?.pop().ok_or_else(|| world.tails()))
        .await;
    let qonnect = |line: &str| {
        let mut command = world.checkout.command(&programs::qonnect().to_string_lossy());
        command.args(line.split(' '));
        run_command(command)
    };
    let pushed = || world.checkout.git(&["show", &format!("origin/main:{BOOKINFO}")]);
    let before = pushed();
    world.checkout.git(&["config", "push.default", "current"]);

    for flag in ["--help", "--dry-run", "--push"] {
        let said = qonnect(&format!("move bookinfo/reviews --to fog-cost --lead {} {flag}", world.url()));
        assert!(said.contains("A pin ends failover") && said.contains("qonnect unpin"), "{said}");
    }
    assert_eq!(pushed(), before.replace("  pin:\n", "  pin:\n    reviews: fog-cost\n"));
    qonnect("unpin bookinfo/reviews --push");
    assert_eq!(pushed(), before);
}
