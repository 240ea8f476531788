//! The part of a run that is kept around an anomaly: time windows, and the log lines nearest to them.

use wrack_history::event::LogLine;
use wrack_history::sort::OrderBy;
use wrack_history::spans::merged;
use wrack_history::{Anomaly, Run};
use wrack_plain_text::{summary, trail};

/// The number of operations of an anomaly whose steps and messages are shown.
pub const SHOWN_MAX: usize = 24;
/// For longer operations, the trace is only kept around their start and end.
const OPERATION_NS_MAX: u64 = 120_000_000;
/// The time before and after an operation that is included.
const MARGIN_NS: u64 = 6_000_000;
/// Two time windows with a smaller gap between them are joined.
const GAP_NS: u64 = 200_000_000;
/// For an anomaly that only concerns nodes, the time before it that is included.
const BEFORE_NS: u64 = 60_000_000;
const LINES_MAX: usize = 600;
const STALLS_MAX: usize = 200;

/// The time windows in which an anomaly develops.
pub fn windows(run: &Run, anomaly: &Anomaly) -> Vec<(u64, u64)> {
    let end_ns = run.phases.end_ns;
    let mut windows = Vec::new();
    let operations = anomaly.operations.iter().filter_map(|id| run.history.operation(*id));
    for operation in operations.take(SHOWN_MAX) {
        let (from, to) = (operation.invoke.ns, operation.complete.ns.min(end_ns));
        if to.saturating_sub(from) <= OPERATION_NS_MAX {
            windows.push((from, to));
        } else {
            windows.push((from, from + OPERATION_NS_MAX / 2));
            windows.push((to - OPERATION_NS_MAX / 2, to));
        }
    }
    let mentions = trail::of(run, anomaly).into_iter().filter(|(_, one)| one.to.is_some());
    windows.extend(mentions.map(|(sent, _)| (sent.ns, sent.ns)));
    if let Some(at_ns) = anomaly.at_ns {
        // If its operations ended long before, only nodes can have caused it.
        let is_over = |(_, to): &(u64, u64)| to.saturating_add(GAP_NS) < at_ns;
        let before = if windows.iter().all(is_over) { BEFORE_NS } else { 0 };
        windows.push((at_ns.saturating_sub(before), at_ns));
    }
    let wider = |(from, to): (u64, u64)| (from.saturating_sub(MARGIN_NS), to + MARGIN_NS);
    joined(windows.into_iter().map(wider).collect())
}

/// Joins time windows that overlap or almost touch.
pub fn joined(windows: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    merged(windows, GAP_NS)
}

/// The log lines that are closest to the operations of the first anomaly, in their order. Without an anomaly, they are the last
/// lines if `keeps_last` is set, and none otherwise.
pub(crate) fn logs(run: &Run, lines: Vec<LogLine>, keeps_last: bool) -> Vec<LogLine> {
    let anomaly = summary::first_anomaly(run);
    if lines.is_empty() || anomaly.is_none() && !keeps_last {
        return Vec::new();
    }
    let mut windows = anomaly.map(|anomaly| windows(run, anomaly)).unwrap_or_default();
    if windows.is_empty() {
        windows.push((run.phases.end_ns, run.phases.end_ns));
    }
    closest(lines, &windows)
}

/// Notes on stalls have their own limit, so that they do not displace what the programs wrote.
fn closest(mut lines: Vec<LogLine>, windows: &[(u64, u64)]) -> Vec<LogLine> {
    lines.sort_by_cached_key(|line| distance_ns(line.ns, windows));
    let (stalls, mut kept): (Vec<_>, Vec<_>) =
        lines.into_iter().partition(|line| line.stall().is_some());
    kept.truncate(LINES_MAX);
    kept.extend(stalls.into_iter().take(STALLS_MAX));
    kept.order_by(|line| line.ns);
    kept
}

/// The distance of a time from the nearest window; `None` without windows.
pub fn distance_ns(ns: u64, windows: &[(u64, u64)]) -> Option<u64> {
    windows.iter().map(|(from, to)| from.saturating_sub(ns).max(ns.saturating_sub(*to))).min()
}

#[cfg(test)]
mod tests {
    use wrack_history::event::{LogEntry, Stall, StallPoint};

    use super::{LINES_MAX, LogLine, STALLS_MAX, closest, joined};

    #[test]
    fn stalls_do_not_displace_the_lines_near_any_window() {
        let mut lines =
            Vec::from_iter((0..2_000).map(|ns| LogLine::from_output(ns, 0, "of a program")));
        let stall = Stall {
            program: "db".into(),
            length_ns: 1,
            point: StallPoint::BeforeCall {
                previous_call: "read".into(),
                next_call: "write".into(),
            },
            call_site: None,
            stack: None,
        };
        lines
            .resize(3_000, LogLine { ns: 1_999, node: 0, entry: LogEntry::Stall(Box::new(stall)) });
        let kept = closest(lines, &[(0, 0), (1_999, 1_999)]);
        assert_eq!(kept.len(), LINES_MAX + STALLS_MAX);
        assert_eq!([0, 299, 300].map(|place| kept[place].ns), [0, 299, 1_700]);
    }

    #[test]
    fn windows_that_almost_touch_are_joined() {
        let far = 2 * super::GAP_NS;
        assert_eq!(joined(vec![(5, 9), (0, 5), (far, far + 9)]), [(0, 9), (far, far + 9)]);
    }
}
