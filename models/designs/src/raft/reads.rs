//! Linearizable reads without writing to the log (§8; thesis §6.4).
//!
//! ReadIndex: a read waits for two conditions. A majority has answered a round that began after the read
//! arrived, which shows that no other node was leader then. And the node has applied all entries that
//! were committed when the read arrived.
//!
//! Lease (thesis §6.4.1): a node that answers a round votes for no other node for the shortest election
//! timeout. During this time, counted from when the round *began*, no other node can become leader, and
//! reads are answered at once. The lease is shorter by a guard of at least a tenth, because clocks may run
//! at different rates.
//!
//! ```text
//!   leader    ─ round ─┬──────────────────────────── lease ──────────┤ guard
//!   follower           └─▶ answers, grants no votes ──────────────────────────┤
//! ```

use std::collections::VecDeque;
use std::sync::Arc;

use wrack_history::{Fact, SmolStr, Value};
use wrack_sim::{Cx, NodeId, Reply, Request};

use super::info::Variant;
use super::message::Rpc;
use super::{Raft, Role};

/// Who waits for a read.
#[derive(Debug)]
pub enum Reader {
    Client(Arc<Request>),
    /// A follower needs only the index, and reads from its own state.
    Follower {
        node: NodeId,
        id: u64,
    },
}

#[derive(Debug)]
struct Read {
    reader: Reader,
    /// The commit index when it arrived.
    index: u64,
    /// The round that a majority must answer.
    round: u64,
}

/// The reads of a leader.
#[derive(Debug, Default)]
pub struct Reads {
    /// The last round that has begun.
    round: u64,
    /// When it began, on the node's monotonic clock.
    begun_ns: u64,
    /// The last round that a majority answered.
    confirmed: u64,
    /// Until when no other node can become leader.
    lease_until_ns: u64,
    /// The wall clock at the last renewal of the lease.
    wall_ns: u64,
    /// The leader has asked a successor to start an election in this term. It may win at any time.
    handed_over: bool,
    waiting: VecDeque<Read>,
}

impl Reads {
    /// The current round, for the leader's messages.
    pub fn round(&self) -> u64 {
        self.round
    }

    /// Resets the state for a new leader. The round numbers continue, so that no old answer counts.
    pub fn reset(&mut self) {
        self.round += 1;
        self.confirmed = self.round;
        self.lease_until_ns = 0;
        self.handed_over = false;
    }

    /// Ends the lease, because another node may become leader from now on.
    pub(crate) fn end_lease(&mut self) {
        self.lease_until_ns = 0;
        self.handed_over = true;
    }

    /// Number of waiting reads.
    #[cfg(test)]
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Removes and returns the waiting reads, because the leader steps down.
    pub fn give_up(&mut self) -> impl Iterator<Item = Reader> {
        std::mem::take(&mut self.waiting).into_iter().map(|read| read.reader)
    }

    fn has_pending_round(&self) -> bool {
        self.confirmed < self.round
    }
}

impl Raft {
    pub(super) fn read(&mut self, reader: Reader, cx: &mut Cx<'_, Self>) {
        let mut index = self.commit;
        if self.rules.variant == Variant::StaleLocalRead {
            cx.log(|| format!("served a read as leader of term {} from local state at index {index}, with no heartbeat round", self.hard.term));
            self.answer_reader(reader, index, cx);
            return;
        }
        // §8: a leader knows what is committed only once it committed an entry of its own term.
        if self.log.term(self.commit) != Some(self.hard.term)
            && self.rules.variant != Variant::ReadBeforeOwnCommit
        {
            cx.sometimes("a read waits for the first commit of a term");
            if let Reader::Client(request) = &reader {
                cx.respond(request, Reply::Redirect(None));
                return;
            }
            // A follower does not ask again. Whatever is committed is in the leader's log.
            index = self.log.last_index();
        } else if self.lease.is_some() && self.holds_lease(cx) {
            cx.note(Fact::Custom { name: SmolStr::new_static("leased"), value: Value::Nil });
            cx.failpoint("raft.lease_checked");
            self.answer_reader(reader, index, cx);
            return;
        }
        let round = self.round_for_next_read(cx);
        self.reads.waiting.push_back(Read { reader, index, round });
        self.confirm_reads(cx);
    }

    fn answer_reader(&self, reader: Reader, index: u64, cx: &mut Cx<'_, Self>) {
        match reader {
            Reader::Client(request) => {
                cx.respond(&request, Reply::Ok(self.machine.read(&request.key)));
            }
            Reader::Follower { node, id } => {
                self.send_now(node, Rpc::ReadIndexResponse { term: self.hard.term, id, index }, cx);
            }
        }
    }

    /// A pending round began before the read arrived, so the read waits for the next one.
    fn round_for_next_read(&mut self, cx: &mut Cx<'_, Self>) -> u64 {
        if self.reads.has_pending_round() {
            return self.reads.round + 1;
        }
        self.begin_round(cx);
        self.reads.round
    }

    pub(super) fn begin_round(&mut self, cx: &mut Cx<'_, Self>) {
        self.reads.round += 1;
        if self.lease.is_some() {
            self.reads.begun_ns = cx.now();
        }
        self.broadcast(cx);
    }

    /// Sends heartbeats, which also renew the lease.
    pub(super) fn heartbeat(&mut self, cx: &mut Cx<'_, Self>) {
        if !self.is_leader() {
            return;
        }
        if self.lease.is_some() && !self.reads.has_pending_round() {
            self.begin_round(cx);
        } else {
            self.broadcast(cx);
        }
    }

    /// Checks whether a majority has answered the current round.
    pub(super) fn confirm_reads(&mut self, cx: &mut Cx<'_, Self>) {
        let others = self.majority - 1;
        let Role::Leader { progress } = &self.role else {
            return;
        };
        if !self.reads.has_pending_round() {
            return;
        }
        let current = self.reads.round;
        let answered =
            progress.iter().filter(|follower| follower.member && follower.round >= current).count();
        if answered < others {
            return;
        }
        self.reads.confirmed = current;
        self.renew_lease(cx);
        self.answer_reads(cx);
        // The last waiting read has the highest round.
        if self.reads.waiting.back().is_some_and(|read| read.round > current) {
            self.begin_round(cx);
        }
    }

    fn renew_lease(&mut self, cx: &mut Cx<'_, Self>) {
        let Some(guard_ns) = self.lease.filter(|_| !self.reads.handed_over) else {
            return;
        };
        let wall_ns = cx.wall();
        if wall_ns < self.reads.wall_ns {
            cx.sometimes("the wall clock goes back under a lease");
        }
        self.reads.wall_ns = wall_ns;
        let length_ns = self.shortest_election_ns;
        self.reads.lease_until_ns = match self.rules.variant {
            Variant::LeaseNoGuard => wall_ns + length_ns,
            _ => self.reads.begun_ns + length_ns.saturating_sub(guard_ns.max(length_ns / 10)),
        };
    }

    fn holds_lease(&self, cx: &Cx<'_, Self>) -> bool {
        let now = match self.rules.variant {
            Variant::LeaseNoGuard => cx.wall(),
            _ => cx.now(),
        };
        now < self.reads.lease_until_ns
    }

    /// Answers the reads that are confirmed and whose index is applied.
    pub(super) fn answer_reads(&mut self, cx: &mut Cx<'_, Self>) {
        let (confirmed, applied) = (self.reads.confirmed, self.machine.applied());
        let ready = |read: &Read| read.round <= confirmed && read.index <= applied;
        while self.is_leader() && self.reads.waiting.front().is_some_and(ready) {
            let read = self.reads.waiting.pop_front().expect("the queue is not empty");
            cx.failpoint("raft.read_confirmed");
            self.answer_reader(read.reader, read.index, cx);
        }
    }
}
