//! Notices that all streams have stopped reporting. A subscription owes nothing once it has ended, so no promise shows that.

use std::collections::BTreeSet;
use std::ops::Range;

use wrack_history::duration::{SECOND, seconds};
use wrack_history::{Operation, SmolStr};
use wrack_sim::driver::Doubt;

/// A shorter silence may be a delay, unless it is most of the run.
const SILENCE_NS_MIN: u64 = 3 * SECOND;
/// Fewer changes may have fallen between two connections.
const MISSED_MIN: usize = 5;

/// When a watcher has asked for events, and what came of it.
#[derive(Default)]
pub(super) struct Reception {
    /// Each attempt to connect with its key. It lasts until the next one, or until the watcher leaves.
    attempts: Vec<(Range<u64>, Option<SmolStr>)>,
    pub last_event_ns: Option<u64>,
    /// Whether it had a stream at the end.
    pub is_open: bool,
    /// Why a stream last ended.
    pub error: String,
}

impl Reception {
    pub fn connect(&mut self, ns: u64, key: Option<SmolStr>) {
        self.leave(ns);
        self.attempts.push((ns..u64::MAX, key));
    }

    pub fn leave(&mut self, ns: u64) {
        if let Some((time, _)) = self.attempts.last_mut() {
            time.end = time.end.min(ns);
        }
    }
}

/// Takes the acknowledged changes, and the last time at which a fault may have broken a connection.
pub(super) fn doubt(all: &[Reception], changes: &[&Operation], severed_ns: u64) -> Option<Doubt> {
    let since_ns = all.iter().filter_map(|one| one.last_event_ns).max()?;
    let attempts = || all.iter().flat_map(|one| &one.attempts);
    attempts().find(|(time, _)| time.end >= since_ns + SILENCE_NS_MIN.min(since_ns))?;
    let later = &changes[changes.partition_point(|one| one.invoke.ns <= since_ns)..];
    let mut missed = BTreeSet::new();
    for (time, key) in attempts() {
        let watched = later.iter().filter(|one| {
            time.contains(&one.invoke.ns) && key.as_ref().is_none_or(|key| *key == one.key)
        });
        // A connection that may have broken unnoticed counts only once.
        let count = if time.start < severed_ns { 1 } else { usize::MAX };
        missed.extend(watched.take(count).map(|one| (one.complete.ns, one.id)));
    }
    let last_ns = missed.last()?.0;
    let is_refused = last_ns > severed_ns
        && all.iter().all(|one| !one.is_open)
        && attempts().any(|(time, _)| time.start > last_ns);
    (is_refused || missed.len() >= MISSED_MIN).then(|| {
        let ended = all.iter().find(|one| !one.error.is_empty());
        let why = ended.map(|one| format!("; a stream ended with: {}", one.error));
        Doubt::Untested(format!(
            "no watcher received an event after {}, although clients went on changing the watched keys{}",
            seconds(since_ns),
            why.unwrap_or_default()
        ))
    })
}
