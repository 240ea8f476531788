//! The revision of reproducible runs, and traces as text, to find the first difference.

use wrack_history::duration::seconds;
use wrack_history::{SmolStr, Trace, trace};

/// One event of a trace as a line, in a run whose nodes have these names.
pub fn line(trace: &Trace, index: usize, names: &[SmolStr]) -> String {
    let event = &trace.events[index];
    let text = trace.contents.get(index).map(|content| trace::line(event, content, names));
    let text = text.unwrap_or_default();
    format!("{} {:?} {text} [{:016x}]", seconds(event.ns), event.kind, event.detail)
}

/// The revision of everything that determines a run: engine, designs, faults and workloads. With
/// another revision, the same seed may produce a different run.
///
/// The file also contains a digest of `scenarios/HASHES`. A test fails if only one has changed.
pub fn revision() -> u32 {
    let (revision, _) = include_str!("../REVISION").split_once(' ').expect("a digest follows");
    revision.parse().expect("it is a number")
}
