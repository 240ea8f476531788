//! Raft: a replicated log that a majority agrees on. Clients see a single state machine.
//!
//! ```text
//!   client ── write ──▶ leader ── AppendEntries ───▶ followers    a majority has it on disk
//!                              ◀─ AppendEntriesOk ──              → committed → applied → ok
//!   client ── read ───▶ leader ── AppendEntries ───▶ followers    a majority still follows
//!                              ◀─ AppendEntriesOk ──              → answered from its own state
//!                       leader ── InstallSnapshot ─▶ follower     its log no longer holds what it lacks
//! ```
//! Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended
//! version, 2014), cited as §; Ongaro's thesis (2014), cited as thesis §. Each rule is implemented in
//! one place:
//!
//! | rule | where | the variant that breaks it |
//! |---|---|---|
//! | one vote a term, on disk before it is sent (§5.2) | `election`, `storage` | `vote_volatile` |
//! | no vote while the leader is active; a pre-vote before an election (thesis §9.6) | `election` | |
//! | a leader without a majority steps down, or transfers its leadership (thesis §6.2, §3.10) | `leading` | |
//! | an entry is committed once a majority has it on disk (§5.3) | `replication` | `ack_before_majority` |
//! | … with an entry of the leader's own term (§5.4.2) | `replication` | `commit_prior_term` |
//! | a log is truncated only where it conflicts (§5.3) | `replication` | `truncate_committed` |
//! | a snapshot contains the sessions, too (thesis §6.3) | `snapshot` | `snapshot_without_sessions` |
//! | a snapshot never sets a node back (§7) | `snapshot` | `install_older_snapshot` |
//! | one server a change, after a commit of the own term (thesis §4.1) | `membership` | `reconfigure_before_commit` |
//! | a read waits for a round that began after it (thesis §6.4) | `reads` | `stale_local_read` |
//! | … and for the first commit of the leader's own term (§8) | `reads` | `read_before_own_commit` |
//! | a lease ends before another node can lead (thesis §6.4.1) | `reads` | `lease_no_guard` |
//! | … also before the leader hands over (thesis §6.4.1) | `leading` | `lease_outlives_transfer` |
//! | a follower answers a read once it has applied the read index (thesis §6.4) | `forwarded` | |
//! | a leader hands over before it stops | `stopping` | |
//! | a command takes effect once (§8) | `machine` | `no_client_dedupe` |
//!
//! The state that a message reports is durable before the message is sent (Figure 2: "updated on stable
//! storage before responding to RPCs"). `Raft::send_durably` implements this rule. Only a leader's
//! `AppendEntries` may be sent before its own disk has synced (thesis §10.2.1), because the leader then counts
//! its own copy only once it is durable.
//!
//! Entries are pipelined: a leader sends new entries without waiting for the answers to earlier ones
//! (thesis §10.2.2), and corrects its assumption when a follower refuses. A message carries up to
//! `batch` entries. Syncs are batched, too: all records that are written during a sync share the next
//! one.
//!
//! Limits: there are no chunks of snapshots, no catch-up phase for new members before they count, no
//! joint consensus, and sessions never end. The design does not survive a disk that loses what it synced,
//! not even one of three: `raft/disk-is-replaced` and `raft/record-rots` show what is lost then.

use std::collections::{BTreeSet, VecDeque};

use wrack_design_kit::declare::Declared;
use wrack_history::catalogue::DesignInfo;
use wrack_history::setting::Delay;
use wrack_history::{Fact, SmolStr};
use wrack_sim::disk::DiskError;
use wrack_sim::{Cluster, Control, Cx, Design, Node, NodeId, Request, Wire};

use self::forwarded::{FollowerReads, Forwarded};
use self::info::{INFO, Rules, Variant};
use self::log::{Log, Record};
use self::machine::Machine;
use self::membership::{Members, Membership};
use self::message::{Content, Rpc, VoteKind};
use self::reads::{Reader, Reads};
use self::replication::Progress;
use self::snapshot::{Checkpoint, Snapshot};
use self::stopping::Stopping;
use self::storage::{CHECKPOINT, HardState, Storage};

mod clients;
mod election;
pub(crate) mod forwarded;
mod info;
mod leading;
mod log;
pub(crate) mod machine;
mod membership;
mod message;
mod reads;
mod replication;
mod snapshot;
mod stopping;
mod storage;

pub struct RaftDesign;

impl Design for RaftDesign {
    type Peer = Rpc;
    type Node = Raft;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Raft {
        Raft::new(cluster, id)
    }

    fn kind(message: &Rpc) -> &'static str {
        match message {
            Rpc::InstallSnapshot(_) => "snapshot",
            _ => "",
        }
    }
}

wrack_sim::timers! {
    pub enum Timer {
        /// A follower has had no leader for an election timeout; a leader checks that a majority follows it.
        Election,
        /// The leader sends heartbeats.
        Heartbeat,
        /// The leader transfers its leadership.
        Transfer,
        /// The leader checks which nodes should be members.
        Reconfigure,
        /// A node that was asked to stop gives up waiting, and exits.
        Stop,
        /// A node that an operator promotes stops waiting for the leader to hand over.
        Promote,
    }
}

#[derive(Debug)]
enum Role {
    Follower { leader: Option<NodeId> },
    Candidate { votes: BTreeSet<NodeId>, kind: VoteKind },
    Leader { progress: Vec<Progress> },
}

/// A server.
pub struct Raft {
    id: NodeId,
    /// All others, members or not.
    peers: Vec<NodeId>,
    membership: Membership,
    /// A majority of the members.
    majority: usize,
    is_member: bool,
    is_first_leader: bool,
    rules: Rules,
    election_timeout: Delay,
    /// The timeout that was drawn for the current wait (§5.2: drawn again for each election).
    election_timeout_ns: u64,
    /// The shortest timeout of any node. The longest is how long a leader waits for a majority's answers.
    shortest_election_ns: u64,
    longest_election_ns: u64,
    /// Whether it rejects vote requests while the leader is active. Pre-votes and leases need this.
    sticky: bool,
    /// How much earlier a lease ends; `None` if reads do not use leases.
    lease: Option<u64>,
    hard: HardState,
    log: Log,
    role: Role,
    /// Until when it rejects vote requests, on its monotonic clock, because the leader was active.
    leader_active_until_ns: u64,
    /// The node to which this leader transfers its leadership.
    transferring: Option<NodeId>,
    /// The term in which an operator last promoted this node.
    promoted_in_term: u64,
    /// Highest index known to be committed.
    commit: u64,
    machine: Machine,
    reads: Reads,
    forwarded: Forwarded,
    /// Whether it has learned a commit index since it booted. Until then its state is only its snapshot.
    has_replayed_log: bool,
    stopping: Option<Stopping>,
    /// Answers to clients that wait for an index to be applied.
    waiting: VecDeque<(u64, std::sync::Arc<Request>)>,
    /// The last snapshot that was taken or installed.
    snapshot: Option<Snapshot>,
    storage: Storage,
}

impl Raft {
    fn new(cluster: &Cluster, id: NodeId) -> Self {
        let peers = cluster.servers().filter(|peer| *peer != id).collect();
        let rules = Rules::of(cluster);
        let first = if rules.members == 0 { cluster.names.len() } else { rules.members };
        let members: Members = cluster.servers().take(first).collect();
        let election_timeout =
            cluster.settings.delay("election_timeout").expect("the parameter is declared");
        let (shortest_election_ns, longest_election_ns) = bounds(&election_timeout);
        let lease = (cluster.settings.choice("reads").expect("the parameter is declared")
            == "lease")
            .then_some(rules.lease_guard);
        Self {
            id,
            peers,
            majority: members.len() / 2 + 1,
            is_member: members.contains(&id),
            is_first_leader: crate::first_leader::in_raft(&cluster.settings) == Some(id),
            membership: Membership::new(0, members),
            rules,
            election_timeout,
            election_timeout_ns: 0,
            shortest_election_ns,
            longest_election_ns,
            sticky: rules.pre_vote || lease.is_some(),
            lease,
            leader_active_until_ns: 0,
            transferring: None,
            promoted_in_term: 0,
            hard: HardState::default(),
            log: Log::default(),
            role: Role::Follower { leader: None },
            commit: 0,
            machine: Machine::new(rules.variant != Variant::NoClientDedupe),
            reads: Reads::default(),
            forwarded: Forwarded::default(),
            has_replayed_log: false,
            stopping: None,
            waiting: VecDeque::new(),
            snapshot: None,
            storage: Storage::default(),
        }
    }

    fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Figure 2, rules for all servers: a higher term turns any node into a follower.
    fn see_term(&mut self, term: u64, cx: &mut Cx<'_, Self>) {
        if term > self.hard.term {
            self.set_hard_state(HardState { term, vote: None }, cx);
            self.become_follower(None, cx);
        }
    }

    /// §5.2: the election timeout restarts when a leader is known, and after a vote. A higher term alone does not
    /// restart it: candidates with old logs could otherwise keep the node that can win from becoming a candidate.
    fn become_follower(&mut self, leader: Option<NodeId>, cx: &mut Cx<'_, Self>) {
        let led = self.is_leader();
        if led {
            cx.sometimes("a leader steps down");
            cx.disarm(Timer::Heartbeat);
            cx.disarm(Timer::Transfer);
            cx.disarm(Timer::Reconfigure);
            self.answer_waiting_clients(cx);
        }
        if !matches!(self.role, Role::Follower { .. }) || leader.is_some() {
            cx.note(Fact::Role { role: SmolStr::new_static("follower"), epoch: self.hard.term });
        }
        self.role = Role::Follower { leader };
        if led || leader.is_some() {
            self.draw_election_timeout(cx);
            self.await_leader(cx);
        }
    }

    fn draw_election_timeout(&mut self, cx: &mut Cx<'_, Self>) {
        self.election_timeout_ns = cx.random().delay(&self.election_timeout);
    }

    /// Starts the wait for a leader, after which the node starts an election.
    fn await_leader(&mut self, cx: &mut Cx<'_, Self>) {
        cx.arm(Timer::Election, self.election_timeout_ns);
    }

    /// Must be called at the end of a callback.
    fn finish_step(&mut self, cx: &mut Cx<'_, Self>) {
        if self.rules.follower_reads != FollowerReads::Off {
            self.forwarded.answer(self.followed_leader(), &self.machine, cx);
        }
        if let Some(stopping) = self.stopping {
            self.continue_stop(stopping, cx);
        }
        self.flush(cx);
    }
}

/// The shortest possible election timeout, and the longest usual one.
fn bounds(delay: &Delay) -> (u64, u64) {
    match *delay {
        Delay::Uniform { min_ns, max_ns } => (min_ns, max_ns),
        Delay::Exponential { min_ns, mean_ns } => (min_ns, min_ns + 2 * mean_ns),
        Delay::LogNormal { median_ns, .. } => (0, 2 * median_ns),
    }
}

impl Node for Raft {
    type Message = Wire<Rpc>;
    type Timer = Timer;

    fn start(&mut self, cx: &mut Cx<'_, Self>) {
        let recovered = cx.disk().recover::<Record>();
        if recovered.torn {
            cx.sometimes("a torn record is cut off");
            cx.truncate(recovered.records.len());
        }
        self.storage = Storage::recovered(recovered.records.len());
        let checkpoint = cx.disk().cell::<Checkpoint>(CHECKPOINT).expect("a checkpoint is whole");
        (self.hard, self.log) = Log::replay(checkpoint.as_ref(), recovered.records);
        if let Some(Checkpoint { snapshot, .. }) = checkpoint {
            self.restore(&snapshot, cx);
            self.membership = Membership::new(snapshot.index, snapshot.members.clone());
            self.snapshot = Some(snapshot);
        }
        for (index, entry) in self.log.iter() {
            if let Content::Members(members) = &entry.content {
                self.membership.change(index, members.clone());
            }
        }
        cx.note(Fact::Truncated { from: self.log.last_index() + 1 });
        self.count_members(cx);
        cx.note(Fact::Role { role: SmolStr::new_static("follower"), epoch: self.hard.term });
        if self.lease.is_some() && self.hard.term > 0 {
            // The node may have answered a leader right before it crashed. Before the first term there was none.
            self.leader_active_until_ns = cx.now() + self.shortest_election_ns;
        }
        self.draw_election_timeout(cx);
        self.await_leader(cx);
        if self.is_first_leader && self.hard.term == 0 {
            self.stand_for_election(VoteKind::Vote, cx);
            self.flush(cx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Self::Message, cx: &mut Cx<'_, Self>) {
        match message {
            Wire::Request(request) => self.on_request(request, cx),
            Wire::Peer(rpc) => {
                if let Rpc::RequestVote(request) = &rpc
                    && self.has_active_leader(request, cx)
                {
                    cx.sometimes("a request for a vote is ignored for a leader");
                    return;
                }
                self.see_term(rpc.term(), cx);
                match rpc {
                    Rpc::RequestVote(request) => self.on_request_vote(from, request, cx),
                    Rpc::VoteResponse(vote) => self.on_vote(from, vote, cx),
                    Rpc::TimeoutNow { term } => self.on_timeout_now(term, cx),
                    Rpc::AppendEntries(append) => self.on_append(from, append, cx),
                    Rpc::InstallSnapshot(install) => self.on_install(from, install, cx),
                    Rpc::AppendEntriesOk { term, index, round } if term == self.hard.term => {
                        self.on_appended(from, (index, round), cx);
                    }
                    Rpc::AppendEntriesRejected { term, prev_log_index, index, round }
                        if term == self.hard.term =>
                    {
                        self.on_refused(from, (prev_log_index, index), round, cx);
                    }
                    Rpc::Propose { request, .. } if self.accepts_writes() => {
                        self.propose(request, cx)
                    }
                    Rpc::ReadIndex { id, .. } if self.is_leader() => {
                        self.read(Reader::Follower { node: from, id }, cx);
                    }
                    Rpc::ReadIndexResponse { id, index, .. } => self.forwarded.confirm(id, index),
                    Rpc::AppendEntriesOk { .. }
                    | Rpc::AppendEntriesRejected { .. }
                    | Rpc::Propose { .. }
                    | Rpc::ReadIndex { .. } => {}
                }
            }
            Wire::Response(_) => {}
        }
        self.finish_step(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_, Self>) {
        match timer {
            Timer::Election if self.is_leader() => self.check_quorum(cx),
            Timer::Election => self.on_election_timeout(cx),
            Timer::Transfer => self.transfer(cx),
            Timer::Reconfigure => self.reconfigure(cx),
            Timer::Heartbeat => self.heartbeat(cx),
            Timer::Stop => self.exit(cx),
            Timer::Promote => self.on_timeout_now(self.promoted_in_term, cx),
        }
        self.finish_step(cx);
    }

    fn on_control(&mut self, control: &Control, cx: &mut Cx<'_, Self>) {
        if crate::graceful_stop::begins(control) && self.stopping.is_none() {
            self.begin_stop(cx);
            self.finish_step(cx);
        }
        if control.name == crate::promote::CONTROL.name
            && !control.is_over
            && let Some(successor) = crate::promote::successor(&control.settings)
            && self.membership.current().contains(&successor)
        {
            self.promote(successor, cx);
            self.finish_step(cx);
        }
    }

    fn on_synced(&mut self, tag: u64, result: Result<(), DiskError>, cx: &mut Cx<'_, Self>) {
        // A node whose disk fails must not continue without the state that it has reported (Protocol-aware
        // recovery, 2018). It stops, and an operator has to replace it.
        result.expect("the disk of a Raft node keeps what it was given");
        self.release_effects(tag, cx);
        if self.is_leader() {
            self.advance_commit(cx);
        }
        self.elected_alone(cx);
        self.finish_step(cx);
    }
}

#[cfg(test)]
mod tests;
