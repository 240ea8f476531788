//! Writes an action as a section `[[action]]`.

use wrack_history::action::{ActionKind, FIRST_ID, RATE};
use wrack_history::catalogue::defaults;
use wrack_history::{ScheduledFault, Setting};

use super::Lines;
use super::values::{decimal, quoted};
use crate::sections::action;

/// `position` is its place among the actions of the file.
pub(super) fn section(kind: ActionKind, action: &ScheduledFault, position: usize) -> String {
    let mut settings = action.fault.settings.clone();
    let rate =
        settings.integer(RATE).map(|rate| quoted(&format!("{}/s", decimal(rate.unsigned_abs()))));
    settings.0.remove(RATE);
    let mut timing = defaults(action::KEYS)
        .with(action::JITTER.name, Setting::Duration(action.jitter_ns))
        .with(action::WITHIN.name, Setting::Duration(action.within_ns))
        .with(action::OPTIONAL.name, Setting::Flag(action.min_effect == 0));
    if let Some(lasts_ns) = action.lasts_ns {
        timing = timing.with(action::FOR.name, Setting::Duration(lasts_ns));
    }
    let id = action.id.saturating_sub(FIRST_ID);
    Lines::array_table(&[action::SECTION.name])
        .key(action::KIND.name, quoted(kind.name()))
        .when(&action.when)
        .settings(&settings, &defaults(kind.info().parameters))
        .optional(RATE, rate)
        .settings(&timing, &defaults(action::KEYS))
        .optional(action::ID.name, (id as usize != position).then_some(id))
        .0
}
