//! The metrics of an architecture's calls, and its degraded answers.
//!
//! An architecture can have hundreds of them, so they are tested more strictly than what users see. They then add few false
//! alarms, and do not weaken the tests of the other metrics.

use wrack_history::gate::Measured;
use wrack_scenario::metric_of;

use super::values::Values;
use crate::gate::figures::{CALL_ERRORS, CALL_LATENCY, DEGRADED_ANSWERS};

/// Together, they may cause this many times fewer false alarms than the other metrics.
pub(super) const STRICTNESS: usize = 10;
/// A share must rise by a percentage point.
const RISE_PER_MILLION_MIN: i128 = 10_000;
/// Fewer calls can all fall into one outage.
const DEAD_CALLS_MIN: u64 = 20;

pub(super) fn is_of_calls(name: &str) -> bool {
    is_error_share(name) || metric_of(name) == CALL_LATENCY
}

pub(super) fn is_error_share(name: &str) -> bool {
    [CALL_ERRORS, DEGRADED_ANSWERS].contains(&metric_of(name))
}

/// Whether the loss is large enough to matter, although users may not notice it.
pub(super) fn matters(values: &Values<'_>) -> bool {
    if is_error_share(values.name) {
        return values.loss() >= RISE_PER_MILLION_MIN && values.is_clearly_worse();
    }
    values.is_twice_as_bad()
}

/// Whether a call never succeeds in any seed, or every answer is degraded.
pub(super) fn is_dead(name: &str, measured: &Measured) -> bool {
    is_error_share(name) && measured.number == 1_000_000 && measured.events >= DEAD_CALLS_MIN
}

/// Whether it is dead, but mostly worked before. That needs no statistics.
pub(super) fn has_died(values: &Values<'_>) -> bool {
    is_dead(values.name, &values.now) && values.before.number < 500_000
}
