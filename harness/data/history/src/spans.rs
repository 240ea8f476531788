//! Spans of time, as pairs of start and end in nanoseconds.

/// Sorts spans of time, and merges those that are at most `gap_ns` apart.
pub fn merged(mut spans: Vec<(u64, u64)>, gap_ns: u64) -> Vec<(u64, u64)> {
    spans.sort_unstable();
    let mut merged: Vec<(u64, u64)> = Vec::new();
    for (from, to) in spans {
        match merged.last_mut() {
            Some((_, end)) if from.saturating_sub(*end) <= gap_ns => *end = to.max(*end),
            _ => merged.push((from, to)),
        }
    }
    merged
}
