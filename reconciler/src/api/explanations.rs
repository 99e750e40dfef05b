//! A cache of the plans that explain placements, so that several readers cost one plan.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use jiff::Timestamp;
use qonnect_core::placement::ApplicationPlan;
use tokio::sync::OnceCell;

/// The plans for the newest input. A new input empties the cache.
#[derive(Default)]
pub(super) struct Explanations(Mutex<(Input, BTreeMap<Key, Cell>)>);

/// Identifies the input of a plan.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Input {
    /// The commit of the revision in effect.
    pub(super) commit: String,
    /// The index of the Knowledge Base.
    pub(super) index: u64,
}

pub(super) struct Planned {
    /// `None` if the application is unknown.
    pub(super) plan: Option<ApplicationPlan>,
    /// When a rate changes, although the input stays the same.
    pub(super) ends: Option<Timestamp>,
}

/// The name of an application, and whether it is planned without its pins.
type Key = (String, bool);

/// Filled by the first reader, while others wait for it.
pub(super) type Cell = Arc<OnceCell<Planned>>;

impl Explanations {
    /// Returns the cell for a plan, which may be empty.
    pub(super) fn cell(&self, input: Input, key: Key, now: Timestamp) -> Cell {
        let mut newest = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if newest.0 != input {
            *newest = (input, BTreeMap::new());
        }
        let cell = newest.1.entry(key).or_default();
        if cell.get().and_then(|planned| planned.ends).is_some_and(|ends| ends <= now) {
            *cell = Cell::default();
        }
        cell.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_kept_until_a_rate_changes() {
        let cache = Explanations::default();
        let at = |second| Timestamp::from_second(second).unwrap();
        let cell = |second| cache.cell(Input::default(), ("shop".into(), false), at(second));
        assert!(cell(0).set(Planned { plan: None, ends: Some(at(10)) }).is_ok());
        assert_eq!([9, 10].map(|second| cell(second).initialized()), [true, false]);
    }
}
