//! Decides Δ-atomicity without a search, if there is no cas and each value that is read is unique.
//!
//! The write of a value and its reads form a *cluster*. With the earliest completion `f` and the
//! latest invocation `s` in each cluster, two clusters *contradict* each other iff each contains an
//! operation that completed before some operation of the other began: `f₁ < s₂` and `f₂ < s₁`. The
//! history is linearizable iff no read completes before its write begins and no two clusters
//! contradict each other. A greater Δ lowers `s` or leaves it, and never changes `f`.
//!
//! Source: Gibbons and Korach, "Testing shared memories", 1997.

use wrack_history::sort::OrderBy;

use super::key::{END, INITIAL, Key, Point, Step};
use super::unordered::Answer;

struct Cluster {
    /// The earliest completion.
    first: Point,
    /// The invocation of the write.
    written: Point,
    /// The position of the read that was invoked last.
    last_read: Option<usize>,
}

/// The clusters of one key, in order of their earliest completion.
pub(super) struct Zones<'k, 'a> {
    key: &'k Key<'a>,
    clusters: Vec<Cluster>,
}

impl<'k, 'a> Zones<'k, 'a> {
    /// `None` if the key needs a search. Shape: each read has a source.
    pub fn of(key: &'k Key<'a>) -> Option<Self> {
        let writes_only = key.changes.iter().all(|change| matches!(change.step, Step::Write(_)));
        if !writes_only || !key.reads.iter().all(|read| key.is_unique(read.value)) {
            return None;
        }
        let writes = key.changes.iter().map(|write| (write.complete, write.invoke));
        let cluster = |(first, written)| Cluster { first, written, last_read: None };
        let mut clusters: Vec<Cluster> = writes.chain([((0, 0), (0, 0))]).map(cluster).collect();
        for (position, read) in key.reads.iter().enumerate() {
            let cluster = match read.value {
                INITIAL => &mut clusters[key.changes.len()],
                value => &mut clusters[key.sources[value][0]],
            };
            cluster.first = cluster.first.min(read.complete);
            if cluster.last_read.is_none_or(|last| key.reads[last].moved(0) < read.moved(0)) {
                cluster.last_read = Some(position);
            }
        }
        // A write with unknown outcome that no client read may not have taken effect.
        clusters.retain(|cluster| cluster.first != END);
        clusters.order_by(|cluster| cluster.first);
        Some(Self { key, clusters })
    }

    /// Whether the key is linearizable if reads begin `bound` earlier.
    ///
    /// Forward zones (`f < s`) that do not overlap have the same order by `f` and by `s`. So the
    /// first overlap is between neighbours. Only the last forward zone whose `f` is before the `s`
    /// of a backward zone can contain that zone.
    pub fn decide(&self, bound: u64) -> Answer {
        let (mut forward, mut backward) = (Vec::new(), Vec::new());
        for Cluster { first, written, last_read } in &self.clusters {
            let moved = last_read.map(|read| self.key.reads[read].moved(bound));
            let last = moved.unwrap_or(*written).max(*written);
            let zones = if *first < last { &mut forward } else { &mut backward };
            zones.push((*first, last, *last_read));
        }
        let overlap = forward.windows(2).find(|pair| pair[1].0 < pair[0].1);
        let inside = |(first, last, read): (Point, Point, Option<usize>)| {
            let place = forward.partition_point(|(begin, ..)| *begin < last).checked_sub(1)?;
            let (_, end, around) = forward[place];
            (first < end).then_some([around, read])
        };
        let reads = overlap.map(|pair| [pair[0].2, pair[1].2]);
        match reads.or_else(|| backward.into_iter().find_map(inside)) {
            Some(reads) => Answer::Broken(reads.into_iter().flatten().collect()),
            None => Answer::Holds,
        }
    }
}
