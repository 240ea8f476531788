//! Judges STALE by the order of versions that a design recorded.
//!
//! Source: Golab, Li and Shah, "Analyzing consistency properties for fun and profit", 2011, define
//! Δ-atomicity; this is the variant for a known order of versions.

use wrack_history::sort::OrderBy;
use wrack_history::{Operation, duration};

use super::measure::{Lag, Measure, see};
use crate::support::versions::{Version, Versioned};
use crate::support::words::done_at;

pub(super) fn judge<'a>(measure: &mut Measure<'_, '_, 'a>, keys: &[Versioned<'a>], end_ns: u64) {
    let names = measure.names();
    let bound_ns = measure.bound;
    for key in keys {
        let newer = Newer::new(key);
        let lag = |(read, version): (&'a Operation, Version)| {
            let since =
                |write: &'a Operation| (write, read.invoke.ns.saturating_sub(write.complete.ns));
            Lag { read, missed: newer.than(version).map(since), unplaced: None }
        };
        let lags: Vec<Lag<'_>> = key.reads().map(lag).collect();
        measure.key(&lags, |position| {
            let (write, ns) = lags[position].missed.expect("a stale read has a newer write");
            let (what, at, before) =
                (names.noun(write), done_at(write), duration::beside(ns, bound_ns));
            format!("but the newer {what} had completed at {at}, {before} before the read began")
        });
        let into = (&mut measure.judgement, &mut measure.visibility, &mut measure.series);
        see(into, key.reads(), &key.writes().collect::<Vec<_>>(), end_ns);
    }
}

/// For each version, the newer ok write that completed first.
struct Newer<'a> {
    /// Versions in descending order, each with the first completed write that is not older.
    first: Vec<(Version, &'a Operation)>,
}

impl<'a> Newer<'a> {
    fn new(key: &Versioned<'a>) -> Self {
        let mut writes: Vec<(Version, &Operation)> =
            key.writes().map(|(write, version)| (version, write)).collect();
        writes.order_by(|(version, write)| (std::cmp::Reverse(*version), write.complete));
        let mut first: Vec<(Version, &Operation)> = Vec::with_capacity(writes.len());
        for (version, write) in writes {
            let earliest = match first.last() {
                Some((_, known)) if known.complete < write.complete => known,
                _ => write,
            };
            first.push((version, earliest));
        }
        Self { first }
    }

    fn than(&self, version: Version) -> Option<&'a Operation> {
        let newer = self.first.partition_point(|(other, _)| *other > version);
        newer.checked_sub(1).map(|place| self.first[place].1)
    }
}
