//! Raft with a library: the crate `raft` of TiKV with Wrack's clients, disks and faults.
//!
//! ```text
//!   client ── write ──▶ leader ─ propose ─▶ library ─ Ready ─┬─ entries ──▶ disk ── sync ─┐
//!                                                             └─ messages ─▶ followers     │
//!                       library ◀─ on_persist_ready ──────────────────────────────────────┘
//!                       follower: library ─ Ready ── entries, term, vote ──▶ disk ── sync ─▶ messages
//!   client ── read ───▶ leader ─ read_index ▶ library ─ heartbeats ▶ a majority ─ ReadState ─▶ ok
//! ```
//! The library determines which messages to send, and what must be on disk before. This design adds the
//! integration that the library's documentation asks for, where its users make mistakes:
//!
//! | duty | where | the variant that violates it |
//! |---|---|---|
//! | messages of a follower or candidate wait for its disk | `durable` | `send_before_sync` |
//! | a read waits for its read index | `clients` | `stale_local_read` |
//! | no read index by lease (`ReadOnlyOption::LeaseBased`) if clocks may drift | `clients` | `lease_reads` |
//! | the disk returns entries and commit index in the order in which they were written | `durable`, `store` | |
//! | the library gets no ticks until the disk has a snapshot that was installed | `ticks` | |
//! | a lost snapshot is reported; otherwise its follower never receives a message again | `ticks` | |
//!
//! The state machine, with the sessions of clients, is that of the design [`crate::raft`]. Both designs run in the
//! same scenarios and have the same guarantees, including the five properties of RAFT.
//!
//! # Random numbers
//! Each time that the library starts an election timeout, it draws its length from a random number generator of
//! the thread. Before the next tick, when the timeout begins to count, the design replaces it by one from the
//! node's stream. One timeout for each boot would not be enough: if a candidate with an old log had the shortest
//! one, it would restart the timeouts of all other nodes for ever.
//!
//! # Limits
//! The members never change (the library supports that with joint consensus), a leader hands over only before it
//! stops, and the log is held in memory as well as on disk.
//!
//! The design is not available on Macs with Apple silicon, where the library does not build.
//! Source: the crate raft 0.7 and its documentation, <https://docs.rs/raft>; Ongaro's thesis (2014).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use ::raft::{CAMPAIGN_ELECTION, RawNode, StateRole};
use wrack_design_kit::declare::Declared;
use wrack_history::catalogue::DesignInfo;
use wrack_history::{Fact, SmolStr, TracedMessage};
use wrack_sim::{Cluster, Control, Cx, Design, DiskError, Node, NodeId, Request, Wire};

use self::durable::Durable;
use self::info::{INFO, Rules};
use self::message::Rpc;
use self::stopping::Stopping;
use self::store::Store;
use crate::raft::forwarded::Forwarded;
use crate::raft::machine::Machine;

mod clients;
mod durable;
mod info;
mod message;
mod ready;
mod stopping;
mod store;
mod ticks;

/// The design that uses the crate `raft`.
pub struct RaftTikv;

impl Design for RaftTikv {
    type Peer = Rpc;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        Server::new(cluster, id)
    }

    /// The library's entries are bytes, so their operations must be decoded.
    fn describe(message: &Rpc) -> TracedMessage {
        let requests =
            message.0.entries.iter().filter_map(|entry| Request::decode(&entry.data).ok());
        let operations = requests.map(|request| request.tag.operation()).collect();
        TracedMessage { operations, ..wrack_sim::describe::describe(message) }
    }
}

wrack_sim::timers! {
    pub enum Timer {
        /// The next tick of the library's clock.
        Tick,
        /// A node that was asked to stop gives up waiting, and exits.
        Stop,
    }
}

/// A server: the library, its disk, and the replicated state machine.
pub struct Server {
    settings: ticks::Ticks,
    members: Vec<u64>,
    is_first_leader: bool,
    rules: Rules,
    library: RawNode<Store>,
    durable: Durable,
    machine: Machine,
    /// The role and the term that were noted last.
    noted: (StateRole, u64),
    /// The highest index that was noted as committed while this node leads its term.
    committed: u64,
    /// Requests that wait for an entry, with its index and the term in which it was proposed.
    waiting: VecDeque<(u64, u64, Arc<Request>)>,
    /// Reads that wait for their read index, by the number that identifies them to the library.
    reads: BTreeMap<u64, Arc<Request>>,
    /// Reads that wait until their index is applied.
    confirmed: Vec<(u64, Arc<Request>)>,
    /// The number of the last read.
    last_read: u64,
    forwarded: Forwarded,
    /// The reads for which followers have asked this leader in its term.
    follower_read_ids: BTreeSet<Vec<u8>>,
    stopping: Option<Stopping>,
    /// For how many ticks a snapshot has been in flight to each follower.
    snapshot_ticks: BTreeMap<u64, u64>,
}

/// The library's number of a node. It starts from 1, because 0 means no node.
fn library_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}

/// The node with this number in the library; `None` for 0.
fn node_id(id: u64) -> Option<NodeId> {
    id.checked_sub(1).map(|index| NodeId(index as u16))
}

impl Server {
    fn new(cluster: &Cluster, id: NodeId) -> Self {
        let rules = Rules::of(cluster);
        let settings = ticks::Ticks::new(cluster, &rules, id);
        let members: Vec<u64> = cluster.servers().map(library_id).collect();
        Self {
            library: settings.library(Store::new(members.clone()), &rules),
            settings,
            members,
            is_first_leader: crate::first_leader::in_raft(&cluster.settings) == Some(id),
            rules,
            durable: Durable::default(),
            machine: Machine::new(true),
            noted: (StateRole::Follower, 0),
            committed: 0,
            waiting: VecDeque::new(),
            reads: BTreeMap::new(),
            confirmed: Vec::new(),
            last_read: 0,
            forwarded: Forwarded::default(),
            follower_read_ids: BTreeSet::new(),
            stopping: None,
            snapshot_ticks: BTreeMap::new(),
        }
    }

    fn is_leader(&self) -> bool {
        self.library.raft.state == StateRole::Leader
    }

    /// Notes the role and the term of the node, if they have changed.
    fn note_role(&mut self, cx: &mut Cx<'_, Self>) {
        let state = match self.library.raft.state {
            // A node that asks for pre-votes has not left its term.
            StateRole::PreCandidate => StateRole::Follower,
            state => state,
        };
        let now = (state, self.library.raft.term);
        if now == self.noted {
            return;
        }
        if self.noted.0 == StateRole::Leader {
            cx.sometimes("a leader steps down");
            self.answer_waiting_clients(cx);
        }
        self.noted = now;
        self.committed = 0;
        self.follower_read_ids.clear();
        let role = match state {
            StateRole::Leader => "leader",
            StateRole::Candidate => "candidate",
            _ => "follower",
        };
        cx.note(Fact::Role { role: SmolStr::new_static(role), epoch: now.1 });
        if state == StateRole::Leader {
            cx.failpoint("raft.leader_elected");
            if now.1 == 1 {
                self.pick_phases(cx);
            }
        }
    }
}

impl Node for Server {
    type Message = Wire<Rpc>;
    type Timer = Timer;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        self.recover(cx);
        let phase_ns = cx.phase(self.settings.tick_ns);
        cx.arm(Timer::Tick, phase_ns);
        if self.is_first_leader && self.library.raft.term == 0 {
            self.library.raft.campaign(CAMPAIGN_ELECTION);
            self.draw_timeout(cx);
            self.process_ready(cx);
        }
    }

    fn on_message(&mut self, _: NodeId, message: Self::Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => self.on_request(request, cx),
            // The library returns an error for messages that it does not expect, such as one from an unknown node.
            Wire::Peer(Rpc(message)) => {
                if self.is_repeated_read(&message) {
                    return;
                }
                self.choose_successor(&message);
                drop(self.library.step(message));
                self.draw_timeout(cx);
            }
            Wire::Response(_) => {}
        }
        self.process_ready(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, Self>) {
        match timer {
            Timer::Tick => self.tick(cx),
            Timer::Stop => self.exit(cx),
        }
        self.process_ready(cx);
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        if crate::graceful_stop::begins(control) && self.stopping.is_none() {
            self.begin_stop(cx);
            self.process_ready(cx);
        }
    }

    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        // As in the design `raft`: a node whose disk fails stops.
        result.expect("the disk of a Raft node keeps what it was given");
        self.on_durable(tag, cx);
        self.process_ready(cx);
    }
}

#[cfg(test)]
mod tests;
