//! The syncs that a result keeps for the timeline of its report.

use wrack_history::picture::{Mark, SpaceTime};
use wrack_history::{Trace, TraceKind};
use wrack_plain_text::marks;
use wrack_runner::excerpt::distance_ns;

const SYNCS_MAX: usize = 1_000;

/// Adds a mark for each of the last syncs within the windows.
pub(super) fn with_syncs(mut space_time: SpaceTime, trace: &Trace) -> SpaceTime {
    let syncs = trace.events.iter().zip(&trace.texts).filter(|(event, _)| {
        event.kind == TraceKind::Synced && distance_ns(event.ns, &space_time.windows) == Some(0)
    });
    let syncs = syncs.rev().take(SYNCS_MAX).map(|(event, text)| Mark {
        ns: event.ns,
        node: event.node,
        text: marks::of_sync(text).into(),
    });
    // What a node reports at the time of a sync follows from it.
    space_time.marks.splice(..0, syncs);
    space_time.marks.sort_by_key(|mark| mark.ns);
    space_time
}
