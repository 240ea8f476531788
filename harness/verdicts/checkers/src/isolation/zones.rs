//! Orders versions by real time.
//!
//! The zone of a version extends from the earliest completion to the latest invocation of the
//! transactions that wrote or read it. If a transaction of one version completed before a
//! transaction of another version was invoked, the first version is older. Otherwise all
//! transactions of the second version would precede the writer of the first one, and therefore also
//! all of its readers.
//!
//! Source: Gibbons and Korach, Testing Shared Memories, 1997, who define such zones for a single
//! register.

use super::graph::Kind;
use super::relations::{Readers, Relations};
use super::saturation::edges;
use super::transactions::Transactions;

/// The zones of all versions, as indexes of events.
pub struct Zones {
    /// The earliest completion of a transaction that wrote or read each version.
    known: Vec<u64>,
    /// The latest invocation of such a transaction.
    seen: Vec<u64>,
}

impl Zones {
    /// The zones of a history.
    pub fn of(history: &Transactions<'_>, readers: &Readers) -> Self {
        let count = history.versions.len();
        let mut zones = Self { known: vec![u64::MAX; count], seen: vec![0; count] };
        for version in history.loose.iter().flatten() {
            let group = readers
                .of_version(*version)
                .iter()
                .chain([&history.versions[*version as usize].writer]);
            for (begin, end) in group.map(|transaction| history.span(*transaction)) {
                let (known, seen) =
                    (&mut zones.known[*version as usize], &mut zones.seen[*version as usize]);
                (*known, *seen) = (end.min(*known), begin.max(*seen));
            }
        }
        zones
    }

    /// Whether the order of two loose versions of a key is known.
    pub fn has_order(&self, one: u32, other: u32) -> bool {
        self.is_older(one, other) || self.is_older(other, one)
    }

    fn is_older(&self, one: u32, other: u32) -> bool {
        self.known[one as usize] < self.seen[other as usize]
    }

    /// Adds the known orders to the relations. Each version gets edges only to the next ones,
    /// because the others follow.
    pub(crate) fn add_orders(
        &self,
        history: &Transactions<'_>,
        relations: &mut Relations,
        readers: &Readers,
    ) {
        let seen = |version: &u32| self.seen[*version as usize];
        for loose in history.loose.iter().filter(|loose| loose.len() > 1) {
            let mut versions = loose.clone();
            versions.sort_unstable_by_key(|version| (seen(version), *version));
            for older in &versions {
                let known = self.known[*older as usize];
                let begin = versions.partition_point(|version| seen(version) <= known);
                let mut next_known = u64::MAX;
                for newer in versions[begin..].iter().filter(|newer| *newer != older) {
                    if seen(newer) > next_known {
                        break;
                    }
                    next_known = next_known.min(self.known[*newer as usize]);
                    let (written, _) = history.span(history.writer(*newer));
                    let written_after = known < written;
                    let kind = if written_after { Kind::WriteWrite } else { Kind::Forced };
                    let order = (*older, *newer);
                    relations.arcs.extend(edges(history, relations.view, readers, order, kind));
                }
            }
        }
    }
}
