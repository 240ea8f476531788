//! The log of a database, and where the logs of two databases part.
//!
//! ```text
//! former primary   1 1 1 1 1            history: epoch 1 ends at 5
//! new primary      1 1 1 2 2 2          history: epoch 2 ends at 6, epoch 1 at 3
//!                        └ they part after 3
//! ```
//! In each epoch only one node appends new entries. So two logs that have an entry of the same epoch at the same
//! position are equal up to there. PostgreSQL compares the history of its timelines in this way, and Kafka the epochs
//! of its leaders.

use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Node, State};
use wrack_sim::Request;

/// An entry of the log: a client's request, or none at the start of an epoch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The epoch of the primary that appended it.
    pub epoch: u64,
    pub request: Option<Arc<Request>>,
}

/// The end of an epoch in a log. Of two logs, the one with the greater end is more advanced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Place {
    pub epoch: u64,
    /// Position of its last entry, from 1.
    pub position: usize,
}

/// What a database has on its disk.
#[derive(Default)]
pub struct Log {
    /// The newest epoch that it has joined.
    pub epoch: u64,
    pub entries: Vec<Entry>,
}

#[derive(Serialize, Deserialize)]
pub enum Change {
    Join,
    Append(Option<Arc<Request>>),
    /// Makes the log equal to that of the primary, from this index to the last of these entries.
    Follow(usize, Vec<Entry>),
}

impl Log {
    /// Whether a primary may commit the entries with these indexes: the last one is of its own epoch.
    pub fn commits(&self, indexes: Range<usize>) -> bool {
        self.entries
            .get(indexes)
            .and_then(<[Entry]>::last)
            .is_some_and(|last| last.epoch == self.epoch)
    }
}

impl State for Log {
    /// A change, and the epoch in which it is made.
    type Record = (u64, Change);
    type Outcome = ();

    fn apply(&mut self, (epoch, change): Self::Record, _: &Node) {
        match change {
            Change::Join => self.epoch = self.epoch.max(epoch),
            // The database has joined a later epoch meanwhile.
            _ if epoch < self.epoch => {}
            Change::Append(request) => self.entries.push(Entry { epoch, request }),
            Change::Follow(first, entries) => {
                let Some(own) = self.entries.get(first..) else { return };
                let known = matching(own, &entries);
                if known < entries.len() {
                    self.entries.splice(first + known.., entries.into_iter().skip(known));
                }
            }
        }
    }
}

/// How many entries are equal at the start of two parts of logs that begin at the same position.
pub fn matching(own: &[Entry], other: &[Entry]) -> usize {
    own.iter().zip(other).take_while(|(own, other)| own.epoch == other.epoch).count()
}

/// The end of each epoch in the log, the newest first.
pub fn history(log: &[Entry]) -> Vec<Place> {
    let mut history = Vec::new();
    let mut rest = log;
    while let Some(Entry { epoch, .. }) = rest.last() {
        history.push(Place { epoch: *epoch, position: rest.len() });
        rest = &rest[..rest.partition_point(|entry| entry.epoch < *epoch)];
    }
    history
}

/// How many entries at the start of the log are equal to those of a log with this history.
pub fn common(log: &[Entry], history: &[Place]) -> usize {
    let shared = history.iter().find_map(|place| {
        let end = log.partition_point(|entry| entry.epoch <= place.epoch);
        let is_known = end > 0 && log[end - 1].epoch == place.epoch;
        is_known.then_some(end.min(place.position))
    });
    shared.unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::{Entry, Log, common, history};

    fn log(epochs: &[u64]) -> Vec<Entry> {
        epochs.iter().map(|epoch| Entry { epoch: *epoch, request: None }).collect()
    }

    #[test]
    fn a_new_primary_commits_earlier_entries_with_one_of_its_own_epoch() {
        let log = Log { epoch: 2, entries: log(&[1, 1, 2]) };
        assert_eq!([log.commits(0..2), log.commits(0..3)], [false, true]);
    }

    #[test]
    fn two_logs_are_equal_up_to_the_last_entry_of_a_shared_epoch() {
        let check = |left: &[u64], right: &[u64], expected| {
            assert_eq!(common(&log(left), &history(&log(right))), expected, "{left:?} {right:?}");
            assert_eq!(common(&log(right), &history(&log(left))), expected, "{right:?} {left:?}");
        };
        check(&[], &[1, 1], 0);
        check(&[1, 1, 1], &[1, 1], 2);
        check(&[1, 1, 1, 1, 1], &[1, 1, 1, 2, 2, 2], 3);
        check(&[1, 1, 3, 3], &[1, 1, 2, 2, 2], 2);
        check(&[2, 2], &[1, 3], 0);
    }
}
