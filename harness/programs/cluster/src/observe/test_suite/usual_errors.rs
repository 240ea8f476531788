//! The errors that members log while the tests pass. Such an error is not why a test fails.

use std::collections::BTreeMap;

use wrack_history::SmolStr;
use wrack_history::event::Errors;
use wrack_plain_text::text::clip;

use super::Ended;
use crate::context::SystemContext;
use crate::log_errors::{self, Found};

/// The number of distinct errors that a result keeps, and their length.
const ERRORS_MAX: usize = 50;
const TITLE_CHARS_MAX: usize = 300;

/// One title for each kind of error, without secrets.
pub(crate) fn distinct_titles(
    context: &SystemContext,
    errors: impl Iterator<Item = Found>,
) -> Vec<SmolStr> {
    let mut by_shape = BTreeMap::new();
    for error in errors {
        let title = SmolStr::from(clip(&context.mask(&error.title), TITLE_CHARS_MAX));
        by_shape.entry(Errors::shape(error.class, &title)).or_insert(title);
    }
    by_shape.into_values().take(ERRORS_MAX).collect()
}

/// The errors that members logged during the runs that passed.
pub(super) fn while_passing(context: &SystemContext, runs: &[Ended]) -> Vec<SmolStr> {
    let mut passes = Vec::from_iter(runs.iter().filter(|ended| ended.has_passed()));
    // The fault may have broken the system just after the last request of this run.
    passes.pop_if(|last| last.overlaps_fault);
    let is_in_pass = |error: &Found| {
        passes.iter().any(|pass| (pass.run.began_ns..=pass.ended_ns).contains(&error.ns))
    };
    let lines = context.logs.lines(&context.names);
    let of_member =
        |node| log_errors::find(lines.iter().filter(|line| usize::from(line.node) == node));
    distinct_titles(context, (0..context.names.len()).flat_map(of_member).filter(is_in_pass))
}
