//! The log lines and syncs that a result keeps for the timeline of its report.

use wrack_history::picture::{Mark, SpaceTime};
use wrack_history::{Run, Trace, TraceKind};
use wrack_plain_text::{marks, summary};

use crate::narrator::messages;

const LINES_MAX: usize = 600;
const STALLS_MAX: usize = 200;
const SYNCS_MAX: usize = 1_000;

/// The log lines that are closest to the operations of the first anomaly, in their order.
pub(crate) fn logs(run: &Run, lines: Vec<Mark>) -> Vec<Mark> {
    let Some(anomaly) = summary::first_anomaly(run).filter(|_| !lines.is_empty()) else {
        return Vec::new();
    };
    let mut windows = messages::windows(run, anomaly);
    if windows.is_empty() {
        windows.push((run.phases.end_ns, run.phases.end_ns));
    }
    closest(lines, &windows)
}

/// Notes on stalls have their own limit, so that they do not displace what the programs wrote.
fn closest(mut lines: Vec<Mark>, windows: &[(u64, u64)]) -> Vec<Mark> {
    lines.sort_by_cached_key(|line| distance_ns(line.ns, windows));
    let (stalls, mut kept): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|line| marks::stall_ns(&line.text).is_some());
    kept.truncate(LINES_MAX);
    kept.extend(stalls.into_iter().take(STALLS_MAX));
    kept.sort_by_key(|line| line.ns);
    kept
}

fn distance_ns(ns: u64, windows: &[(u64, u64)]) -> Option<u64> {
    windows.iter().map(|(from, to)| from.saturating_sub(ns).max(ns.saturating_sub(*to))).min()
}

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

#[cfg(test)]
mod tests {
    use super::{LINES_MAX, Mark, STALLS_MAX, closest};

    #[test]
    fn stalls_do_not_displace_the_lines_near_any_window() {
        let line = |ns, text: &str| Mark { ns, node: 0, text: text.into() };
        let mut lines = Vec::from_iter((0..2_000).map(|ns| line(ns, "of a program")));
        lines.resize(3_000, line(1_999, "wrack: db stalls for 1ms between read and write"));
        let kept = closest(lines, &[(0, 0), (1_999, 1_999)]);
        assert_eq!(kept.len(), LINES_MAX + STALLS_MAX);
        assert_eq!([0, 299, 300].map(|place| kept[place].ns), [0, 299, 1_700]);
    }
}
