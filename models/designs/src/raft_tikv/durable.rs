//! The disk: the state that the library must keep, and the messages that must wait for it.
//!
//! The disk holds a checkpoint and the records that were appended since. The checkpoint contains term and
//! vote, a snapshot, and the log after it, as they were at that time. Records have the order in which the
//! library returned them: first entries, then the commit index that refers to them. So after a crash the
//! commit index is never beyond the end of the log.

use std::collections::VecDeque;

use ::raft::eraftpb::{Entry, HardState, Message, Snapshot};
use serde::{Deserialize, Serialize};
use wrack_history::{Fact, SmolStr};
use wrack_sim::chance::Digest;
use wrack_sim::{Cx, NodeId};

use super::message::bytes;
use super::store::Store;
use super::{Server, node_id};

/// The cell of the disk that holds the checkpoint.
const CHECKPOINT: &str = "checkpoint";

/// A record on the disk. An entry at an existing index replaces that entry and all later ones.
#[derive(Debug, Serialize, Deserialize)]
enum Record {
    /// Term, vote and commit index.
    Hard(Hard),
    /// An entry, in the library's form.
    Entry(Vec<u8>),
}

/// Term, vote and commit index.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Hard {
    term: u64,
    vote: u64,
    commit: u64,
}

impl From<&HardState> for Hard {
    fn from(state: &HardState) -> Self {
        Self { term: state.term, vote: state.vote, commit: state.commit }
    }
}

impl From<Hard> for HardState {
    fn from(Hard { term, vote, commit }: Hard) -> Self {
        Self { term, vote, commit, ..Self::default() }
    }
}

/// The whole state of a node at one time, as it was written to its disk.
#[derive(Debug, Serialize, Deserialize)]
struct Checkpoint {
    hard: Hard,
    snapshot: Vec<u8>,
    tail: Vec<Vec<u8>>,
}

/// A vote: the term and the candidate.
pub(super) type Vote = (u64, NodeId);

/// The effects of a `Ready` that must wait for the disk.
#[derive(Debug)]
pub(super) struct Deferred {
    /// The number of the library's `Ready`.
    number: u64,
    /// Messages to send then.
    pub messages: Vec<Message>,
    /// A vote that counts from then on, because a node that crashes earlier may vote again.
    pub vote: Option<Vote>,
    /// The index of an installed snapshot, which counts as applied from then on.
    pub installed: Option<u64>,
}

impl Deferred {
    pub fn of(number: u64) -> Self {
        Self { number, messages: Vec::new(), vote: None, installed: None }
    }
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
pub(super) struct Durable {
    /// Effects that wait, with the tag of their sync, oldest first.
    deferred: VecDeque<(u64, Deferred)>,
    checkpoints: VecDeque<(u64, Written)>,
    /// The tags of the last sync that has begun, and of the last that has ended.
    asked: u64,
    synced: u64,
    /// Number of records appended, including those recovered from the disk, and number of records discarded.
    records: u64,
    discarded: u64,
}

impl Durable {
    /// Whether an installed snapshot is not on disk yet. Until it is, the library has not applied it.
    pub(crate) fn is_installing(&self) -> bool {
        self.deferred.iter().any(|(_, deferred)| deferred.installed.is_some())
    }

    fn write(&mut self, record: &Record, cx: &mut Cx<'_, Server>) {
        cx.append(record);
        self.records += 1;
    }

    /// Appends an entry of the library's log.
    pub(crate) fn write_entry(&mut self, entry: &Entry, cx: &mut Cx<'_, Server>) {
        self.write(&Record::Entry(bytes(entry)), cx);
    }

    fn sync(&mut self, cx: &mut Cx<'_, Server>) {
        self.asked += 1;
        cx.sync(self.asked);
    }
}

impl Server {
    /// Restores the state of the node from its disk.
    pub(super) fn recover(&mut self, cx: &mut Cx<'_, Self>) {
        let recovered = cx.disk().recover::<Record>();
        if recovered.torn {
            cx.sometimes("a torn record is cut off");
            cx.truncate(recovered.records.len());
        }
        self.durable.records = recovered.records.len() as u64;
        let checkpoint = cx.disk().cell::<Checkpoint>(CHECKPOINT).expect("a checkpoint is whole");
        let mut store = Store::new(self.members.clone());
        if let Some(checkpoint) = checkpoint {
            store.restart(parsed(&checkpoint.snapshot));
            store.hard = checkpoint.hard.into();
            for entry in &checkpoint.tail {
                store.append(parsed(entry));
            }
            self.restore(&store.snapshot, cx);
        }
        for record in recovered.records {
            match record {
                Record::Hard(hard) => store.hard = hard.into(),
                Record::Entry(entry) => {
                    let entry: Entry = parsed(&entry);
                    // If a crash came before old records were discarded, they may belong to a part of the log that
                    // was truncated later. The records that replaced them follow.
                    if entry.index > store.base() && entry.index <= store.last() + 1 {
                        store.append(entry);
                    }
                }
            }
        }
        cx.note(Fact::Truncated { from: store.last() + 1 });
        let epoch = store.hard.term;
        cx.note(Fact::Role { role: SmolStr::new_static("follower"), epoch });
        self.noted.1 = epoch;
        self.library = self.settings.library(store, &self.rules);
        self.draw_timeout(cx);
    }

    fn restore(&mut self, snapshot: &Snapshot, cx: &mut Cx<'_, Self>) {
        let metadata = snapshot.get_metadata();
        self.machine.restore(metadata.index, &snapshot.data);
        let digest = Digest::of(&&snapshot.data[..]);
        cx.note(Fact::Installed { index: metadata.index, term: metadata.term, digest });
    }

    /// Writes term, vote and commit index. Returns the vote, if it is new.
    pub(super) fn write_hard_state(
        &mut self,
        hard: HardState,
        cx: &mut Cx<'_, Self>,
    ) -> Option<Vote> {
        self.durable.write(&Record::Hard(Hard::from(&hard)), cx);
        let known = &mut self.library.mut_store().hard;
        let is_new = (hard.term, hard.vote) != (known.term, known.vote);
        let vote = node_id(hard.vote).filter(|_| is_new).map(|node| (hard.term, node));
        *known = hard;
        vote
    }

    /// Installs a leader's snapshot, and returns its index.
    pub(super) fn install(
        &mut self,
        snapshot: Snapshot,
        hard: Option<&HardState>,
        cx: &mut Cx<'_, Self>,
    ) -> Option<u64> {
        let index = snapshot.get_metadata().index;
        self.restore(&snapshot, cx);
        self.confirmed.clear();
        let store = self.library.mut_store();
        store.restart(snapshot);
        let hard = Hard::from(hard.unwrap_or(&store.hard));
        self.write_checkpoint(hard, cx);
        cx.failpoint("raft.snapshot_installed");
        Some(index)
    }

    /// Takes a snapshot if the last entry that was applied makes one due.
    pub(super) fn snapshot_if_due(&mut self, cx: &mut Cx<'_, Self>) {
        let index = self.machine.applied();
        if index.checked_rem(self.rules.snapshot_every as u64) != Some(0) {
            return;
        }
        let state = self.machine.encode(true);
        let store = self.library.mut_store();
        let mut snapshot = Snapshot { data: state.into(), ..Snapshot::default() };
        let term = store.term_at(index).expect("what was just applied is in the log");
        let members = store.members().clone();
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (index, term);
        metadata.set_conf_state(members);
        store.snapshot = snapshot;
        let hard = Hard::from(&store.hard);
        self.write_checkpoint(hard, cx);
        self.durable.sync(cx);
        cx.failpoint("raft.snapshot_taken");
    }

    /// Writes a checkpoint, which the next sync makes durable.
    fn write_checkpoint(&mut self, hard: Hard, cx: &mut Cx<'_, Self>) {
        let store = self.library.store();
        let index = store.snapshot.get_metadata().index;
        let tail = store.behind(index).iter().map(bytes).collect();
        cx.put(CHECKPOINT, &Checkpoint { hard, snapshot: bytes(&store.snapshot), tail });
        let written = Written { index, records: self.durable.records };
        self.durable.checkpoints.push_back((self.durable.asked + 1, written));
    }

    /// Executes the effects of a `Ready` once the disk has its state, and never before those of an earlier one.
    pub(super) fn defer(&mut self, deferred: Deferred, must_sync: bool, cx: &mut Cx<'_, Self>) {
        if must_sync {
            self.durable.sync(cx);
        }
        if self.durable.synced == self.durable.asked {
            self.release(deferred, cx);
        } else {
            self.durable.deferred.push_back((self.durable.asked, deferred));
        }
    }

    pub(super) fn on_durable(&mut self, tag: u64, cx: &mut Cx<'_, Self>) {
        self.durable.synced = self.durable.synced.max(tag);
        while let Some((_, written)) = self.durable.checkpoints.pop_front_if(|(of, _)| *of <= tag) {
            self.discard_before(written, cx);
        }
        while let Some((_, deferred)) = self.durable.deferred.pop_front_if(|(of, _)| *of <= tag) {
            self.release(deferred, cx);
        }
    }

    fn release(&mut self, deferred: Deferred, cx: &mut Cx<'_, Self>) {
        self.note_vote(deferred.vote, cx);
        self.send(deferred.messages, cx);
        self.library.on_persist_ready(deferred.number);
        if let Some(index) = deferred.installed {
            self.library.advance_apply_to(index);
        }
    }

    /// Notes a vote, which counts from now on.
    pub(super) fn note_vote(&self, vote: Option<Vote>, cx: &mut Cx<'_, Self>) {
        if let Some((term, candidate)) = vote {
            cx.note(Fact::Voted { term, candidate: candidate.0 });
        }
    }

    /// A checkpoint is durable, so earlier records can be discarded.
    fn discard_before(&mut self, written: Written, cx: &mut Cx<'_, Self>) {
        cx.failpoint("raft.snapshot_synced");
        cx.discard((written.records - self.durable.discarded) as usize);
        self.durable.discarded = written.records;
        let store = self.library.mut_store();
        let metadata = store.snapshot.get_metadata();
        let (index, term) = (metadata.index, metadata.term);
        // There is nothing to do if the snapshot came from a leader, or if a newer one has replaced it.
        if index == written.index && index > store.base() {
            let digest = Digest::of(&&store.snapshot.data[..]);
            store.compact((index, term));
            cx.note(Fact::Compacted { index, term, digest });
        }
    }
}

fn parsed<M: protobuf::Message>(bytes: &[u8]) -> M {
    M::parse_from_bytes(bytes).expect("the disk gives back what was written")
}
