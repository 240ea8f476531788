//! How far each read is behind in every order of versions: a lower limit of the bound.
//!
//! Of the changes that a read can have returned, the one that can take effect last is the most
//! favourable. Every change that began after that time is newer in every order. So the read is
//! behind from the first time at which one of these was acknowledged, or had taken effect.

use super::key::{END, INITIAL, Key, Point, least_from};
use super::unordered::Age;

/// What the times alone prove about one read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Behind {
    /// It may have returned the newest version.
    Not,
    /// The change at the position `newer` had replaced its value `ns` before it began.
    By { ns: u64, newer: usize },
    /// No change that began before it completed leaves its value.
    Unwritten,
}

impl Behind {
    /// The smallest bound that allows the read; `None` if there is none.
    pub fn ns(self) -> Option<u64> {
        match self {
            Self::Not => Some(0),
            Self::By { ns, .. } => Some(ns),
            Self::Unwritten => None,
        }
    }
}

/// The result for each read of the key.
///
/// Bounds: n log n steps.
pub(super) fn behind(key: &Key<'_>, age: Age) -> Vec<Behind> {
    let effect_by = effect_by(key);
    let replaces = key.changes.iter().enumerate().map(|(position, change)| match age {
        _ if change.step.left().is_none() => (END, position),
        Age::SinceAcknowledged => (change.complete, position),
        Age::SinceReplaced => (effect_by[position], position),
    });
    let first_from = least_from(replaces, (END, 0));
    // For each change, the latest effect of it and the earlier ones that leave the same value.
    let mut latest = effect_by;
    for pair in key.sources.iter().flat_map(|sources| sources.windows(2)) {
        latest[pair[1]] = latest[pair[1]].max(latest[pair[0]]);
    }
    let of_read = key.reads.iter().map(|read| {
        let first_newer = match key.sources[read.value][..key.sources_before(read)].last() {
            Some(source) => key.changes.partition_point(|one| one.invoke <= latest[*source]),
            None if read.value == INITIAL => 0,
            None => return Behind::Unwritten,
        };
        let ((replaced_ns, _), newer) = first_from[first_newer];
        match read.operation.invoke.ns.saturating_sub(replaced_ns) {
            0 => Behind::Not,
            ns => Behind::By { ns, newer },
        }
    });
    of_read.collect()
}

/// When each change had taken effect: at its completion, or when a read returned a value that only
/// this change leaves.
fn effect_by(key: &Key<'_>) -> Vec<Point> {
    let mut effect_by: Vec<Point> = key.changes.iter().map(|change| change.complete).collect();
    for read in key.reads.iter().filter(|read| key.is_unique(read.value)) {
        if let [source] = key.sources[read.value][..key.sources_before(read)] {
            effect_by[source] = effect_by[source].min(read.complete);
        }
    }
    effect_by
}
