//! The writes of a node to its disk, and the messages that must wait for them.
//!
//! The disk holds a checkpoint and the records that were appended since. The checkpoint contains term and
//! vote, a snapshot, and the log after it, as they were at that time. Earlier records are discarded only
//! once the checkpoint is durable.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use wrack_history::Fact;
use wrack_sim::{Cx, NodeId, Wire};

use super::Raft;
use super::info::Variant;
use super::log::Record;
use super::message::{Rpc, VoteResponse};
use super::snapshot::Checkpoint;

/// The state that a node must not lose during a term (Figure 2: currentTerm, votedFor).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HardState {
    pub term: u64,
    pub vote: Option<NodeId>,
}

/// The cell of the disk that holds the checkpoint.
pub(crate) const CHECKPOINT: &str = "checkpoint";

/// An effect that must wait for the disk.
#[derive(Debug)]
enum Durably {
    Send(NodeId, Rpc),
    Note(Fact),
}

#[derive(Debug)]
struct Sync {
    tag: u64,
    /// The last index that it makes durable.
    last: u64,
    checkpoint: Option<Written>,
}

#[derive(Clone, Copy, Debug)]
struct Written {
    /// The last entry that its snapshot contains.
    index: u64,
    /// Number of records that were appended before it.
    records: u64,
}

/// The pending writes of a node, and what waits for them.
#[derive(Debug, Default)]
pub struct Storage {
    /// Effects that wait for a sync, with its tag, oldest first.
    outbox: VecDeque<(u64, Durably)>,
    /// Whether there were writes since the last sync began.
    dirty: bool,
    /// The last checkpoint among these writes.
    checkpoint: Option<Written>,
    /// The tag of the last sync that has begun.
    last_tag: u64,
    syncing: VecDeque<Sync>,
    /// Number of records appended, including those recovered from the disk.
    records: u64,
    discarded: u64,
}

impl Storage {
    /// The state after this number of records was recovered.
    pub fn recovered(records: usize) -> Self {
        Self { records: records as u64, ..Self::default() }
    }

    /// The sync that covers all writes so far: the next one if there are new writes, else the pending one, if any.
    #[inline(always)]
    fn awaits(&self) -> Option<u64> {
        if self.dirty { Some(self.last_tag + 1) } else { self.syncing.back().map(|sync| sync.tag) }
    }

    /// Pending syncs no longer cover entries after `index`.
    pub(crate) fn limit_pending_syncs(&mut self, index: u64) {
        for sync in &mut self.syncing {
            sync.last = sync.last.min(index);
        }
    }
}

impl Raft {
    pub(super) fn write(&mut self, record: &Record, cx: &mut Cx<'_, Self>) {
        cx.append(record);
        self.storage.records += 1;
        self.storage.dirty = true;
    }

    /// Writes a checkpoint, which replaces all records so far.
    pub(super) fn write_checkpoint(&mut self, checkpoint: &Checkpoint, cx: &mut Cx<'_, Self>) {
        cx.put(CHECKPOINT, checkpoint);
        let (index, records) = (checkpoint.snapshot.index, self.storage.records);
        self.storage.checkpoint = Some(Written { index, records });
        self.storage.dirty = true;
    }

    pub(super) fn set_hard_state(&mut self, hard: HardState, cx: &mut Cx<'_, Self>) {
        self.hard = hard;
        self.write(&Record::Hard(self.durable_hard_state()), cx);
    }

    /// Term and vote as they are written to the disk.
    pub(super) fn durable_hard_state(&self) -> HardState {
        match self.rules.variant {
            Variant::VoteVolatile => HardState { vote: None, ..self.hard },
            _ => self.hard,
        }
    }

    /// Sends a message once all writes of the node so far are durable.
    #[inline(always)]
    pub(super) fn send_durably(&mut self, to: NodeId, rpc: Rpc, cx: &mut Cx<'_, Self>) {
        match self.storage.awaits() {
            Some(tag) => self.storage.outbox.push_back((tag, Durably::Send(to, rpc))),
            None => send_released(to, rpc, cx),
        }
    }

    /// Notes a vote once it is on disk, because a node that crashes earlier may vote again.
    pub(super) fn vote_durably(&mut self, candidate: NodeId, cx: &mut Cx<'_, Self>) {
        let vote = Fact::Voted { term: self.hard.term, candidate: candidate.0 };
        match self.storage.awaits() {
            Some(tag) => self.storage.outbox.push_back((tag, Durably::Note(vote))),
            None => cx.note(vote),
        }
    }

    /// Must be called at the end of a callback: starts a sync if there were writes.
    pub(super) fn flush(&mut self, cx: &mut Cx<'_, Self>) {
        let storage = &mut self.storage;
        if storage.dirty {
            storage.dirty = false;
            storage.last_tag += 1;
            let (tag, last) = (storage.last_tag, self.log.last_index());
            cx.sync(tag);
            let checkpoint = storage.checkpoint.take();
            storage.syncing.push_back(Sync { tag, last, checkpoint });
        }
    }

    /// A sync has ended: executes the effects that waited for it.
    pub(super) fn release_effects(&mut self, tag: u64, cx: &mut Cx<'_, Self>) {
        while self.storage.syncing.front().is_some_and(|sync| sync.tag <= tag) {
            let sync = self.storage.syncing.pop_front().expect("the queue is not empty");
            self.log.set_durable(sync.last);
            if let Some(written) = sync.checkpoint {
                self.discard_before(written, cx);
            }
        }
        while self.storage.outbox.front().is_some_and(|(synced, _)| *synced <= tag) {
            match self.storage.outbox.pop_front().expect("the queue is not empty").1 {
                Durably::Send(to, rpc) => send_released(to, rpc, cx),
                Durably::Note(vote) => cx.note(vote),
            }
        }
    }

    /// A checkpoint is durable, so earlier records can be discarded.
    fn discard_before(&mut self, written: Written, cx: &mut Cx<'_, Self>) {
        cx.failpoint("raft.snapshot_synced");
        cx.discard((written.records - self.storage.discarded) as usize);
        self.storage.discarded = written.records;
        self.compact(written.index, cx);
    }
}

/// Sends a message that no longer has to wait for the disk.
#[inline(always)]
fn send_released(to: NodeId, rpc: Rpc, cx: &mut Cx<'_, Raft>) {
    let voted = matches!(rpc, Rpc::VoteResponse(VoteResponse { granted: true, .. }));
    let stored = matches!(rpc, Rpc::AppendEntriesOk { .. });
    if stored {
        cx.failpoint("raft.entry_stored");
    }
    cx.send(to, Wire::Peer(rpc));
    if voted {
        cx.failpoint("raft.vote_sent");
    }
}
