//! The syncs that a result keeps for the timeline of its report.

use wrack_history::Trace;
use wrack_history::picture::DiskSync;
use wrack_runner::excerpt::distance_ns;

const SYNCS_MAX: usize = 1_000;

/// The last syncs within these windows, in order of time.
pub(super) fn within(windows: &[(u64, u64)], trace: &Trace) -> Vec<DiskSync> {
    let mut syncs =
        Vec::from_iter(trace.syncs().filter(|sync| distance_ns(sync.ns, windows) == Some(0)));
    syncs.split_off(syncs.len().saturating_sub(SYNCS_MAX))
}
