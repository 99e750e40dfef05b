//! Says what another cluster would save or cost in money, and why a gain may cause no move.

use qonnect_schema::documents::placement::{ComponentPlacement, Score};
use qonnect_schema::money;

use super::output;

/// The unit of the terms that are money, whatever the currency is.
pub(super) const MONEY: &str = "currency/h";

/// The term for the part of a gain that does not count towards a move.
pub(super) const UNCERTAIN: &str = "uncertain gain";

/// The term for the price of a move.
const MOVE: &str = "move";

/// Returns what a component costs in an hour with this score; `None` if no term is money.
fn cost(score: &Score) -> Option<f64> {
    score.terms.iter().filter(|term| term.unit == MONEY).map(|term| term.raw).reduce(|sum, raw| sum + raw)
}

/// Returns a line with what the component would cost on another cluster, if both scores tell that.
pub(crate) fn cost_on(placed: &ComponentPlacement, cluster: &str, currency: Option<&str>) -> Option<String> {
    let other = placed.others.iter().find(|other| other.cluster == cluster)?;
    let (here, there) = (cost(placed.score.as_ref()?)?, cost(other.score.as_ref()?)?);
    let show = |cost: f64| money::monthly(cost, currency);
    let change = output::change(here, there, &show);
    Some(format!(
        "estimated cost on {cluster}: {} instead of {}, a change of {change}\n",
        show(there),
        show(here)
    ))
}

/// Returns the lines of [`cost_on`] for the next best cluster, and for the cheapest other one.
pub(super) fn costs(placed: &ComponentPlacement, currency: Option<&str>) -> String {
    let priced: Vec<(&str, f64)> = placed
        .others
        .iter()
        .filter(|other| other.refused.is_none())
        .filter_map(|other| Some((other.cluster.as_str(), cost(other.score.as_ref()?)?)))
        .collect();
    let cheapest = priced.iter().min_by(|a, b| a.1.total_cmp(&b.1));
    let mut clusters: Vec<&str> = priced.first().into_iter().chain(cheapest).map(|one| one.0).collect();
    clusters.dedup();
    clusters.into_iter().filter_map(|cluster| cost_on(placed, cluster, currency)).collect()
}

/// Explains the terms that can keep a component from a better cluster.
pub(super) fn footnotes(placed: &ComponentPlacement) -> String {
    let has = |name: &str| {
        let scores = placed.score.iter().chain(placed.others.iter().filter_map(|other| other.score.as_ref()));
        scores.flat_map(|score| &score.terms).any(|term| term.name == name && term.value != 0)
    };
    let mut text = String::new();
    if has(MOVE) {
        text.push_str(
            "\nmove: what a move has to gain: a fifth of the score, unless fleet.yaml sets `moves.payback` or `moves.price`\n",
        );
    }
    if has(UNCERTAIN) {
        text.push_str(
            "\nuncertain gain: the part of a gain that rests on a guessed or stale rate, or that is not expected to last.\n\
             A gain that rests on estimates, such as the catalog's, has to reach a fifth even with `moves.payback`;\n\
             one that rests on rates that you write does not. See `qonnect get rates`.\n",
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_cheaper_cluster_that_does_not_win_is_shown_in_money_with_the_rule() {
        let cost = |raw: f64| json!({"name": "cost", "raw": raw, "unit": MONEY, "value": 1});
        let term = |name: &str| json!({"name": name, "raw": 1.0, "unit": "moves", "value": 1});
        let placed: ComponentPlacement = serde_json::from_value(json!({
            "cluster": "a", "score": {"total": 1, "terms": [cost(0.1)]}, "others": [
                {"cluster": "b", "score": {"total": 3, "terms": [cost(0.092), term(MOVE), term(UNCERTAIN)]}},
                {"cluster": "c", "score": {"total": 4}},
            ],
        }))
        .unwrap();
        assert_eq!(
            costs(&placed, Some("USD")),
            "estimated cost on b: 67.16 USD/month instead of 73.00 USD/month, a change of -5.84 USD/month (-8.0 %)\n"
        );
        assert_eq!(cost_on(&placed, "c", None), None);
        assert_eq!(footnotes(&placed).matches("a fifth").count(), 2);
    }
}
