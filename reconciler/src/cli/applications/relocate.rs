//! `qonnect move`: shows what it costs to run a component on a certain cluster, and pins it there.

use std::process::ExitCode;

use anyhow::Context as _;
use qonnect_core::placement::{micro, worse_by};
use qonnect_schema::documents::application::Strategy;
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::{Application, ComponentRef};
use serde_json::json;

use crate::cli::Status;
use crate::cli::shared::connection::Connection;
use crate::cli::shared::edit::Checkout;
use crate::cli::shared::{decisions, gains, output};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
A pin ends failover: the component stays on its cluster even if that cluster is lost.
`qonnect unpin APP/COMPONENT` removes the pin.

Examples:
  # Show what the move would cost, or why it is impossible
  qonnect move bookinfo/reviews --to fog-cost --dry-run

  # Pin the component to the cluster, and push the commit
  qonnect move bookinfo/reviews --to fog-cost --push

Exit status:
  0  success
  1  the cluster cannot take the component
  2  error")]
pub(crate) struct Args {
    /// Component to move
    #[arg(value_name = "APP/COMPONENT")]
    name: String,
    /// Cluster to move it to
    #[arg(long, value_name = "CLUSTER")]
    to: String,
    /// Show what the move would cost, and change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    checkout: Checkout,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(args: Args) -> Status {
    let name: ComponentRef = args.name.parse().map_err(anyhow::Error::msg)?;
    let (application, component) = name.parts();
    let explained = args.connection.run(async |client| Ok(client.explain_unpinned(application).await?))?;
    let placement = &explained.placement;
    let placed = decisions::component(placement, component)?;
    let effect = Effect::of_move(placed, placement.spec.strategy, &args.to)?;
    output::print(&format!("{} {}\n", args.name, effect.describe(&args.to)))?;
    if matches!(effect, Effect::Refused(_)) {
        return Ok(ExitCode::FAILURE);
    }
    if let Some(cost) = gains::cost_on(placed, &args.to, explained.currency.as_deref()) {
        output::print(&cost)?;
    }
    let data_warning = data_warning(placed, &args.to);
    if let Some(warning) = &data_warning {
        output::print(&format!("{warning}\n"))?;
    }
    for note in &placed.notes {
        output::print(&format!("Note: {note}.\n"))?;
    }
    output::print(&pin_warning(&args.name, &args.to))?;
    if !args.dry_run {
        let file = args.checkout.application_file(application)?;
        let document: Application = args.checkout.read(&file)?;
        let mut pin = document.spec.pin;
        pin.insert(component.into(), args.to.clone());
        let mut message = format!("Pin {} to {}", args.name, args.to);
        message.extend(data_warning.map(|warning| format!("\n\n{warning}")));
        let fields = [("pin", Some(json!(pin)))];
        output::print(&args.checkout.commit::<Application>(&file, &fields, &message)?)?;
    }
    Ok(ExitCode::SUCCESS)
}

fn pin_warning(name: &str, to: &str) -> String {
    format!(
        "A pin ends failover: {name} stays on {to} even if {to} is lost. `qonnect unpin {name}` removes the pin.\n"
    )
}

/// Returns a warning if the component has data, because volumes never leave their cluster.
fn data_warning(placed: &ComponentPlacement, to: &str) -> Option<String> {
    let from = placed.cluster.as_deref().filter(|from| *from != to && !placed.data.is_empty())?;
    let claims = placed.data.join(", ");
    Some(format!(
        "Its data stays on {from}: {claims}. On {to} it starts with the volumes that it left there before, or with \
         empty ones. reconciler/docs/data.md explains how to copy the data."
    ))
}

/// The effect of a move to a cluster.
#[derive(Debug, PartialEq)]
enum Effect {
    /// The component is on the cluster already, or on its way there.
    Unchanged,
    /// The score there is worse by this much, in millionths. It is better if this is negative.
    Costs(i64),
    /// The cluster cannot take the component, for this reason.
    Refused(String),
    /// The move is possible. Its cost is unknown, because the component has no cluster now.
    Possible,
}

impl Effect {
    fn of_move(placed: &ComponentPlacement, strategy: Strategy, to: &str) -> anyhow::Result<Self> {
        if placed.cluster.as_deref() == Some(to) {
            return Ok(Self::Unchanged);
        }
        let other = placed.others.iter().find(|other| other.cluster == to);
        let other = other.with_context(|| format!("the fleet has no cluster `{to}`"))?;
        // Data keeps the leads from moving a component. It does not keep the user from it.
        let refused = other.refused.as_ref().filter(|refused| !refused.filter.is_protective());
        Ok(match (refused, &other.score, &placed.score) {
            (Some(refused), _, _) => Self::Refused(format!("{:?}: {}", refused.filter, refused.message)),
            (None, Some(there), Some(here)) => Self::Costs(worse_by(there, here, strategy)),
            _ => Self::Possible,
        })
    }

    fn describe(&self, to: &str) -> String {
        match self {
            Self::Unchanged => format!("is already on {to}, or on its way there"),
            Self::Possible => format!("can move to {to}"),
            Self::Costs(cost) if *cost < 0 => format!("scores {} better on {to}", micro(-cost)),
            Self::Costs(cost) => format!("scores {} worse on {to}", micro(*cost)),
            Self::Refused(reason) => format!("cannot move to {to}: {reason}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_has_a_cost_or_is_refused() {
        let placed: ComponentPlacement = serde_json::from_value(json!({
            "cluster": "a", "score": {"total": 1_000_000}, "others": [
                {"cluster": "b", "score": {"total": 1_250_000}},
                {"cluster": "c", "refused": {"filter": "tier", "message": "wants tier fog, is edge"}},
            ],
        }))
        .unwrap();
        assert_eq!(Effect::of_move(&placed, Strategy::Optimal, "a").unwrap(), Effect::Unchanged);
        assert_eq!(Effect::of_move(&placed, Strategy::Optimal, "b").unwrap(), Effect::Costs(250_000));
        let refused = Effect::of_move(&placed, Strategy::Optimal, "c").unwrap();
        assert_eq!(refused.describe("c"), "cannot move to c: Tier: wants tier fog, is edge");
        assert!(Effect::of_move(&placed, Strategy::Optimal, "z").is_err());
    }

    #[test]
    fn more_points_are_better_with_the_strategy_borda() {
        let placed: ComponentPlacement = serde_json::from_value(json!({
            "cluster": "a", "score": {"total": 1_000_000}, "others": [{"cluster": "b", "score": {"total": 3_000_000}}],
        }))
        .unwrap();
        let effect = Effect::of_move(&placed, Strategy::Borda, "b").unwrap();
        assert_eq!(effect.describe("b"), "scores 2 better on b");
    }

    #[test]
    fn a_component_with_data_can_move_after_a_warning() {
        let placed: ComponentPlacement = serde_json::from_value(json!({
            "cluster": "a", "score": {"total": 1_000_000}, "data": ["album", "data-db-*"], "others": [
                {"cluster": "b", "score": {"total": 750_000},
                 "refused": {"filter": "data", "message": "its data is on a: only a person moves it"}},
            ],
        }))
        .unwrap();
        assert_eq!(Effect::of_move(&placed, Strategy::Optimal, "b").unwrap(), Effect::Costs(-250_000));
        let warning = data_warning(&placed, "b").unwrap();
        assert!(warning.starts_with("Its data stays on a: album, data-db-*. On b it starts"), "{warning}");
        assert_eq!(data_warning(&placed, "a"), None);
    }
}
