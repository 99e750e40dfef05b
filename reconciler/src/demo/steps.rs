//! The steps of the demo. Each of them is announced, carried out, checked and measured.

use anyhow::Context as _;

use super::environment::Environment;
use super::terminal;
use super::timeline::Timeline;

mod application;
mod carbon;
mod fleet;
mod leader;

pub(super) async fn run(demo: &mut Environment, timeline: &mut Timeline) -> anyhow::Result<()> {
    // The names are in the JSON file of `--timeline`.
    let steps = [
        ("place", "Push the application Bookinfo with the objective `energy: 1`"),
        ("move", "Change its objective to `cost: 1`: components move without an interruption"),
        ("price", "Raise the price of a cluster: a component moves to a cheaper one"),
        ("die", "Stop a cluster: its components start on other clusters"),
        ("return", "Start the cluster again: its agent deletes the old objects"),
        ("drain", "Drain a cluster: all its components move away"),
        ("kill", "Kill the leader in the middle of a change: another lead finishes it"),
        (
            "carbon",
            "Follow a day of a generated carbon curve: a short dip moves nothing, a windy evening does",
        ),
        ("refuse", "Push a commit with an error: the leads refuse it, and nothing moves"),
        ("heal", "Delete an object by hand: the agent creates it again"),
        ("remove", "Remove the application: the agents delete all its objects"),
        ("again", "Push Bookinfo again, so that the console has something to show"),
    ];
    for (number, (name, title)) in steps.iter().enumerate() {
        terminal::title(&format!("{:>2}/{}  {title}", number + 1, steps.len()));
        let before = demo.page.seen();
        let measured = match *name {
            "place" | "again" => application::place(demo).await,
            "move" => application::change_objective(demo).await,
            "price" => fleet::raise_price(demo).await,
            "die" => fleet::stop_cluster(demo).await,
            "return" => fleet::restart_cluster(demo).await,
            "drain" => fleet::drain(demo).await,
            "kill" => leader::kill(demo).await,
            "carbon" => carbon::follow_day(demo).await,
            "refuse" => application::push_error(demo).await,
            "heal" => application::delete_object(demo).await,
            _ => application::remove(demo).await,
        };
        let measured = measured.with_context(|| format!("step `{name}` failed"))?;
        // The step does not apply to this example.
        if measured.is_empty() {
            continue;
        }
        terminal::measured(&measured);
        // Without an application there is no page.
        if !matches!(*name, "place" | "remove" | "again") {
            let after = demo.page.seen();
            terminal::page(after.loaded - before.loaded, after.outage - before.outage, &after.last_problem);
        }
        timeline.add(name, measured);
    }
    Ok(())
}
