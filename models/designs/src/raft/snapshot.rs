//! Snapshots and log compaction (§7; thesis chapter 5).
//!
//! ```text
//!   log   1 2 3 4 5 6 7 8          applied up to 6: the snapshot holds the state, sessions included
//!         └─────────┘
//!   disk  snapshot ≤ 6, then 7 8   a follower that still needs 3 receives the snapshot
//! ```
//! A node takes a snapshot after a fixed number of entries. All nodes do so at the same indices, so that
//! observers can compare the snapshots. A snapshot travels in one message: the simulated network has no
//! maximum size, so there is no need for the chunks of Figure 13 in the paper.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use wrack_history::Fact;
use wrack_sim::chance::Digest;
use wrack_sim::{Cx, NodeId};

use super::info::Variant;
use super::membership::{Members, Membership};
use super::message::{Entry, InstallSnapshot, Rpc};
use super::replication::ProgressState;
use super::storage::HardState;
use super::{Raft, Role};

/// The state machine after an entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Snapshot {
    /// Index of the last entry that it contains.
    pub index: u64,
    /// That entry's term.
    pub term: u64,
    /// The members after that entry.
    pub members: Members,
    pub state: State,
}

/// An encoded state machine. Its copies share the bytes.
#[derive(Clone)]
pub struct State(pub Arc<[u8]>);

impl fmt::Debug for State {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} bytes", self.0.len())
    }
}

impl Serialize for State {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for State {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self(Vec::<u8>::deserialize(deserializer)?.into()))
    }
}

/// The whole state of a node at one time, which replaces all earlier records on its disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Checkpoint {
    /// Term and vote.
    pub hard: HardState,
    /// The state machine.
    pub snapshot: Snapshot,
    /// The log after the snapshot.
    pub tail: Vec<Entry>,
}

impl Raft {
    /// Takes a snapshot if the last entry that was applied makes one due.
    pub(super) fn snapshot_if_due(&mut self, cx: &mut Cx<'_, Self>) {
        let index = self.machine.applied();
        if index.checked_rem(self.rules.snapshot_every as u64) == Some(0) {
            let term = self.log.term(index).expect("what was just applied is in the log");
            let with_sessions = self.rules.variant != Variant::SnapshotWithoutSessions;
            let state = State(self.machine.encode(with_sessions).into());
            let members = Arc::clone(self.membership.at(index));
            self.keep(Snapshot { index, term, members, state }, cx);
            cx.failpoint("raft.snapshot_taken");
        }
    }

    fn keep(&mut self, snapshot: Snapshot, cx: &mut Cx<'_, Self>) {
        let tail = self.log.from(snapshot.index + 1, usize::MAX).to_vec();
        let checkpoint = Checkpoint { hard: self.durable_hard_state(), snapshot, tail };
        self.write_checkpoint(&checkpoint, cx);
        self.snapshot = Some(checkpoint.snapshot);
    }

    /// The snapshot that ends at `index` is durable, so the log before it can be removed. There is nothing to do
    /// if the snapshot came from a leader, or if a newer one has replaced it.
    pub(super) fn compact(&mut self, index: u64, cx: &mut Cx<'_, Self>) {
        let Some(snapshot) = self.snapshot.as_ref().filter(|snapshot| snapshot.index == index)
        else {
            return;
        };
        if index > self.log.base() {
            self.log.compact((index, snapshot.term));
            self.membership.compact(index);
            let digest = Digest::of(&snapshot.state.0);
            cx.note(Fact::Compacted { index, term: snapshot.term, digest });
        }
    }

    /// Sends a follower the last snapshot, because the log no longer has the entries that it needs.
    pub(super) fn send_snapshot(&mut self, place: usize, cx: &mut Cx<'_, Self>) {
        let Role::Leader { progress } = &mut self.role else {
            return;
        };
        let snapshot = self.snapshot.clone().expect("a snapshot contains what the log has removed");
        let follower = &mut progress[place];
        follower.next = snapshot.index + 1;
        follower.state = ProgressState::Snapshot { lost_ns: cx.now() + self.longest_election_ns };
        let peer = follower.peer;
        let (term, round) = (self.hard.term, self.reads.round());
        cx.sometimes("a leader sends a snapshot");
        self.send_now(peer, Rpc::InstallSnapshot(InstallSnapshot { term, snapshot, round }), cx);
    }

    /// Installs a snapshot if the follower lacks any of its entries (Figure 13, InstallSnapshot).
    pub(super) fn on_install(
        &mut self,
        leader: NodeId,
        install: InstallSnapshot,
        cx: &mut Cx<'_, Self>,
    ) {
        let InstallSnapshot { term, snapshot, round } = install;
        if !self.accept_leader(leader, term, cx) {
            return;
        }
        let index = snapshot.index;
        // An older snapshot is a delayed message, and the follower has its entries already.
        if index > self.commit || self.rules.variant == Variant::InstallOlderSnapshot {
            // Figure 13, 6: if the log has the snapshot's last entry, it has all earlier ones, too.
            if self.log.term(index) == Some(snapshot.term) {
                self.learn_commit(index, cx);
            } else {
                self.install(snapshot, cx);
            }
        }
        self.send_durably(leader, Rpc::AppendEntriesOk { term, index, round }, cx);
    }

    fn install(&mut self, snapshot: Snapshot, cx: &mut Cx<'_, Self>) {
        let (index, term) = (snapshot.index, snapshot.term);
        self.restore(&snapshot, cx);
        self.log.restart((index, term));
        self.membership = Membership::new(index, Arc::clone(&snapshot.members));
        self.count_members(cx);
        self.storage.limit_pending_syncs(index);
        self.keep(snapshot, cx);
        cx.failpoint("raft.snapshot_installed");
    }

    pub(super) fn restore(&mut self, snapshot: &Snapshot, cx: &mut Cx<'_, Self>) {
        let Snapshot { index, term, ref state, .. } = *snapshot;
        self.machine.restore(index, &state.0);
        self.commit = index;
        cx.note(Fact::Installed { index, term, digest: Digest::of(&state.0) });
    }
}
