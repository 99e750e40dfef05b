//! Records the schedules and values of feeds.

use std::sync::Arc;

use super::{CommandResult, Knowledge};
use crate::feeds::Update;

impl Knowledge {
    pub(super) fn record_rates(&mut self, update: &Update) -> CommandResult {
        Arc::make_mut(&mut self.feeds).apply(update);
        for notice in &update.notices {
            self.tell(notice.severity, &notice.reason, format!("feed/{}", notice.feed), &notice.message);
        }
        CommandResult::Done
    }
}
