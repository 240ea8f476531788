//! A database: primary or replica, as the monitor decides.
//!
//! ```text
//! gather messages ─▶ append ─▶ one sync for all ─▶ answer nodes ─▶ commit, answer clients ─▶ stream to the replicas
//! ```
//! - *Durable before visible.* What a node reports to others is on its disk.
//! - *Committed before answered.* The primary answers a request once a majority has it on disk. Reads are entries of
//!   the log, too, so a primary that was replaced cannot answer them from its old state.
//! - *An entry of the own epoch first.* A new primary does not know which entries of earlier epochs were
//!   acknowledged. It commits them all together with the first entry of its own epoch.
//! - *A former primary rejoins as replica.* It discards the entries that its log does not share with the new primary.

use std::sync::Arc;

use wrack_design_kit::is_read;
use wrack_history::{Fact, SmolStr};
use wrack_sim::{FlowContext, NodeId, Reply, Request, Wire};

use super::log::{Entry, history};
use super::message::{Message, Peer};
use super::primary::{Primary, STREAM_NS};
use super::state::State;
use super::{Rules, Variant};
use crate::recover;

/// The cell that holds the newest epoch that the node has joined.
const EPOCH: &str = "epoch";

struct Database {
    cx: FlowContext<Message>,
    rules: Rules,
    epoch: u64,
    /// The primary of this epoch, if it is known.
    primary: Option<NodeId>,
    /// Present while this node is the primary.
    leading: Option<Primary>,
    log: Vec<Entry>,
    /// The epoch and the number of entries that survive a crash.
    durable: (u64, usize),
    /// How many entries are on enough disks, as far as the node knows.
    committed: usize,
    state: State,
    /// The epoch of the last report, and when it was due.
    reported: (u64, u64),
}

/// A database as a flow.
pub async fn database(cx: FlowContext<Message>, rules: Rules) {
    let epoch = cx.cell(EPOCH).expect("the disk is sound").unwrap_or(0);
    let log: Vec<Entry> = recover(&cx);
    let mut database = Database {
        cx,
        rules,
        epoch,
        primary: None,
        leading: None,
        durable: (epoch, log.len()),
        log,
        committed: 0,
        state: State::default(),
        reported: (0, 0),
    };
    loop {
        database.serve().await;
    }
}

impl Database {
    /// Handles all messages that have arrived.
    async fn serve(&mut self) {
        let batch = self.cx.within(STREAM_NS, self.cx.recv_all()).await.unwrap_or_default();
        let mut answers = Vec::new();
        for (from, message) in batch {
            match message {
                Wire::Request(request) => self.accept(request),
                Wire::Peer(peer) => {
                    let answer = self.receive(from, peer).await;
                    answers.extend(answer.map(|answer| (from, answer)));
                }
                Wire::Response(_) => {}
            }
        }
        if !self.cx.is_durable() && self.cx.sync().await.is_err() {
            return self.revert();
        }
        self.durable = (self.epoch, self.log.len());
        self.cx.failpoint("database.synced");
        for (to, answer) in answers {
            self.cx.send(to, Wire::Peer(answer));
        }
        self.commit();
        self.apply();
        self.stream();
    }

    fn accept(&mut self, request: Arc<Request>) {
        if self.rules.variant == Variant::ReplicaAsAuthority && is_read(&request.function) {
            return self.cx.respond(&request, self.read_from_replica(&request));
        }
        let place = self.log.len() + 1;
        match &mut self.leading {
            Some(primary) => {
                primary.waiting.insert(place, Arc::clone(&request));
                self.append(Entry { epoch: self.epoch, request: Some(request) });
            }
            None => self.cx.respond(&request, Reply::Redirect(self.primary)),
        }
    }

    /// The variant `replica_as_authority`: the primary sends reads to a replica, which answers from its own copy.
    fn read_from_replica(&self, request: &Request) -> Reply {
        let any = self.cx.random(|stream| stream.below(self.rules.databases as u64));
        match self.leading {
            Some(_) => Reply::Redirect(Some(NodeId(any as u16))),
            None => Reply::Ok(self.state.table.read(&request.key)),
        }
    }

    /// Handles a message, and returns the answer, which is sent once everything is on disk.
    async fn receive(&mut self, from: NodeId, peer: Peer) -> Option<Peer> {
        match peer {
            Peer::Fence { epoch } if epoch >= self.epoch => self.join(epoch),
            Peer::Stream { epoch, after, entries, committed } if epoch >= self.epoch => {
                self.join(epoch);
                self.primary = Some(from);
                let end = after + entries.len();
                self.follow(after, entries);
                self.committed = self.committed.max(committed.min(end));
            }
            Peer::Joined { epoch, history } if epoch == self.epoch => {
                let primary = self.leading.as_mut()?;
                primary.heard(from, (&self.log, &history), self.cx.now());
                return None;
            }
            Peer::Lead { epoch, check } if epoch == self.epoch => {
                self.lead();
                return Some(Peer::Done { check });
            }
            Peer::Report { epoch, due_ns, check } => {
                if (epoch, due_ns) > self.reported {
                    self.cx.sleep(self.rules.report).await;
                    self.reported = (epoch, due_ns);
                }
                return Some(Peer::Done { check });
            }
            _ => return None,
        }
        Some(Peer::Joined { epoch: self.epoch, history: history(&self.log) })
    }

    /// Leaves the earlier epoch. From now on the node accepts nothing from its primary.
    fn join(&mut self, epoch: u64) {
        if epoch > self.epoch {
            self.cx.put(EPOCH, &epoch);
            (self.epoch, self.primary, self.leading) = (epoch, None, None);
            self.note_role("follower");
        }
    }

    fn lead(&mut self) {
        if self.leading.is_none() {
            self.primary = Some(self.cx.id());
            self.leading = Some(Primary::new(self.cx.now()));
            self.note_role("leader");
            self.append(Entry { epoch: self.epoch, request: None });
        }
    }

    fn note_role(&self, role: &'static str) {
        self.cx.note(Fact::Role { role: SmolStr::new_static(role), epoch: self.epoch });
    }

    fn append(&mut self, entry: Entry) {
        self.cx.append(&entry);
        self.log.push(entry);
    }

    /// Makes the log equal to that of the primary, up to the last of these entries.
    fn follow(&mut self, after: usize, entries: Vec<Entry>) {
        for (index, entry) in (after..).zip(entries) {
            if self.log.get(index).is_some_and(|own| own.epoch != entry.epoch) {
                self.cx.sometimes("a former primary discards what was never acknowledged");
                self.cx.truncate(index);
                self.shorten(index);
            }
            if self.log.len() == index {
                self.append(entry);
            }
        }
    }

    /// Discards the entries after the first `length`. In the reference none of them is committed.
    fn shorten(&mut self, length: usize) {
        self.log.truncate(length);
        self.durable.1 = self.durable.1.min(length);
        self.committed = self.committed.min(length);
        if length < self.state.applied {
            self.state = State::default();
        }
    }

    /// Handles a disk error: the disk has dropped what was not durable, and so does the node.
    fn revert(&mut self) {
        let (epoch, length) = self.durable;
        self.shorten(length);
        (self.epoch, self.primary, self.leading) = (epoch, None, None);
    }

    /// As primary, commits what is on enough disks, if the last of it is an entry of this epoch.
    fn commit(&mut self) {
        let Some(primary) = &self.leading else { return };
        let copied = primary.copied(&self.log, &self.rules, self.cx.now());
        if copied > self.committed && self.log[copied - 1].epoch == self.epoch {
            self.committed = copied;
            self.cx.failpoint("primary.committed");
        }
    }

    /// Applies the committed entries. A primary answers their clients.
    fn apply(&mut self) {
        if self.state.applied == self.committed {
            return;
        }
        for entry in &self.log[self.state.applied..self.committed] {
            let reply = self.state.apply(entry.request.as_deref(), &self.cx);
            let primary = self.leading.as_mut();
            let client = primary.and_then(|primary| primary.waiting.remove(&self.state.applied));
            if let (Some(request), Some(reply)) = (client, reply) {
                self.cx.respond(&request, reply);
            }
        }
        self.cx.note(Fact::Replicated { position: self.committed as u64 });
    }

    /// As primary, sends each replica what it lacks.
    fn stream(&mut self) {
        let Some(primary) = &mut self.leading else { return };
        let (log, committed) = (&self.log, self.committed);
        if !primary.is_due((log.len(), committed), self.cx.now()) {
            return;
        }
        for replica in self.rules.database_ids().filter(|replica| *replica != self.cx.id()) {
            let news = primary.stream(replica, self.epoch, (log, committed));
            self.cx.send(replica, Wire::Peer(news));
        }
    }
}
