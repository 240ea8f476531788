//! What a primary knows of its replicas and of its clients.

use std::collections::BTreeMap;
use std::sync::Arc;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{NodeId, Request};

use super::log::{Entry, Place, common};
use super::message::Peer;
use super::{Rules, Variant};

/// Interval at which a primary sends to its replicas without news, in nanoseconds.
pub const STREAM_NS: u64 = 50 * MILLISECOND;
/// The maximum number of entries in one message.
const ENTRIES_MAX: usize = 1_000;
/// After this time without replicas, a primary of the variant `falls_back_to_async` continues alone.
const ALONE_NS: u64 = SECOND;

/// The progress of a primary since its promotion.
pub struct Primary {
    /// The number of entries that each replica has on its disk.
    copies: BTreeMap<NodeId, usize>,
    /// The requests that are not answered, by position in the log.
    pub waiting: BTreeMap<usize, Arc<Request>>,
    /// The length of the log and the number of committed entries that it sent last, and when.
    sent: (usize, usize, u64),
    /// When a replica last reported.
    heard_ns: u64,
}

impl Primary {
    /// A primary that has not heard from any replica.
    pub fn new(now_ns: u64) -> Self {
        let (copies, waiting) = (BTreeMap::new(), BTreeMap::new());
        Self { copies, waiting, sent: (0, 0, 0), heard_ns: now_ns }
    }

    /// A replica has reported the history of its log.
    pub fn heard(&mut self, from: NodeId, (log, history): (&[Entry], &[Place]), now_ns: u64) {
        self.copies.insert(from, common(log, history));
        self.heard_ns = now_ns;
    }

    /// How many entries of the log, which is durable here, are on enough disks.
    pub fn copied(&self, log: &[Entry], rules: &Rules, now_ns: u64) -> usize {
        let alone = match rules.variant {
            Variant::AsyncFailover => true,
            Variant::FallsBackToAsync => self.heard_ns + ALONE_NS < now_ns,
            _ => false,
        };
        if alone {
            return log.len();
        }
        let mut copies: Vec<usize> = self.copies.values().copied().collect();
        copies.sort_unstable();
        let others = rules.databases / 2;
        copies.iter().nth_back(others - 1).copied().unwrap_or(0)
    }

    /// Whether it is time to send to the replicas: there is news, or the last message was a while ago.
    pub fn is_due(&mut self, (end, committed): (usize, usize), now_ns: u64) -> bool {
        let is_due =
            (end, committed) != (self.sent.0, self.sent.1) || now_ns >= self.sent.2 + STREAM_NS;
        if is_due {
            self.sent = (end, committed, now_ns);
        }
        is_due
    }

    /// What a replica lacks. One that has not reported yet gets no entries, and reports its history.
    pub fn stream(&self, replica: NodeId, epoch: u64, (log, committed): (&[Entry], usize)) -> Peer {
        let after = self.copies.get(&replica).copied();
        let entries =
            after.map_or(&[][..], |after| &log[after..log.len().min(after + ENTRIES_MAX)]);
        let (after, entries) = (after.unwrap_or(0), entries.to_vec());
        Peer::Stream { epoch, after, entries, committed }
    }
}
