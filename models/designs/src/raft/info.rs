//! The description of the design, and its variants.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, Extent, NamedDoc, ParameterKind, Tolerance};
use wrack_history::duration::{MILLISECOND, SECOND};

use super::forwarded::FollowerReads;

pub(super) const INFO: DesignInfo = DesignInfo {
    name: "raft",
    codes: &["P19"],
    title: "Raft: a replicated log that a majority agrees on",
    doc: "One leader per term orders all commands in a log. A command is committed once a majority \
          has it on disk, and all nodes then apply it in the same order. The leader answers a read \
          after a majority has confirmed that it is still the leader (ReadIndex). Clients have \
          sessions, so that a retried command takes effect once. The guarantees: clients see a \
          single state machine (linearizability), no acknowledged command is lost, and no command \
          takes effect twice, as long as disks keep what they synced. Any number of nodes may fail \
          at once: without a majority the cluster is unavailable, but it stays safe.",
    roles: &["leader", "follower", "candidate"],
    failpoints: &NamedDoc::all([
        ("raft.vote_sent", "a vote was granted and sent"),
        ("raft.leader_elected", "a majority voted; nothing is sent yet"),
        ("raft.entry_appended", "the leader appended; nothing is sent yet"),
        ("raft.entry_sent", "the leader sent the entry to all followers"),
        ("raft.entry_stored", "a follower synced entries; not yet answered"),
        ("raft.committed", "the leader committed; no client is answered yet"),
        ("raft.snapshot_taken", "a snapshot is written; not yet synced"),
        ("raft.snapshot_synced", "it is synced; the old log is still there"),
        ("raft.snapshot_installed", "a leader's snapshot is written; not yet synced"),
        ("raft.lease_checked", "a lease covers a read; not yet answered"),
        ("raft.read_confirmed", "a read is confirmed; not yet answered"),
    ]),
    messages: &[NamedDoc::new("snapshot", "a snapshot on its way to a follower")],
    controls: &[
        crate::graceful_stop::CONTROL,
        crate::promote::CONTROL,
        NamedDoc::new("set.pre_vote", "an operator can change `pre_vote` with a restart"),
    ],
    facts: &NamedDoc::all([
        ("voted", "the node granted its vote"),
        ("appended", "the node appended an entry"),
        ("truncated", "the node truncated its log"),
        ("compacted", "a snapshot replaced the beginning of the node's log"),
        ("installed", "the node installed a snapshot, or started from one"),
        ("committed", "the leader committed; other nodes only note `applied`"),
        ("applied", "the node applied an entry"),
        ("effect", "a command took effect"),
        ("members", "the node counts these members from now on"),
        ("leased", "the leader answered a read by its lease"),
    ]),
    situations: &NamedDoc::all([
        (
            "a conflicting entry is cut off",
            "A follower has an entry that its leader does not have.",
        ),
        ("a leader hands over", "It asks its successor to start an election."),
        (
            "a leader notices that nobody follows it",
            "No majority has answered it, so it steps down.",
        ),
        ("a leader sends a snapshot", "Its log no longer has the entries that a follower needs."),
        ("a leader steps down", "It has received a newer term, or no majority has answered it."),
        (
            "a read waits for the first commit of a term",
            "The leader does not know yet which entries are committed.",
        ),
        (
            "a request for a vote is ignored for a leader",
            "The voter received a message from its leader a moment ago.",
        ),
        ("a retried command is recognised", "The state machine has applied it before."),
        ("a torn record is cut off", "A node that restarts finds half a record."),
        ("a vote is refused for an old log", "The candidate may lack committed entries."),
        ("the members change", "A node joins or leaves."),
        ("the wall clock goes back under a lease", "A lease on the wall clock would last longer."),
    ]),
    functions: &["read", "write", "cas", "add", "increment"],
    guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "MISS", "PHANTOM", "RAFT"],
    tolerates: &[
        Tolerance { fault: "clock-step", nodes: Extent::Any },
        Tolerance { fault: "crash", nodes: Extent::Any },
        Tolerance { fault: "drift", nodes: Extent::Any },
        Tolerance { fault: "duplicate", nodes: Extent::Any },
        Tolerance { fault: "failpoint", nodes: Extent::Any },
        Tolerance { fault: "grey-link", nodes: Extent::Any },
        Tolerance { fault: "latency", nodes: Extent::Any },
        Tolerance { fault: "loss", nodes: Extent::Any },
        Tolerance { fault: "partition", nodes: Extent::Any },
        Tolerance { fault: "pause", nodes: Extent::Any },
        Tolerance { fault: "reorder", nodes: Extent::Any },
        Tolerance { fault: "slow-disk", nodes: Extent::Any },
        Tolerance { fault: "not client.key=colliding", nodes: Extent::Any },
        Tolerance { fault: "not client.key=none and client.attempts>1", nodes: Extent::Any },
        Tolerance { fault: "not client.key=none and duplicate.messages=all", nodes: Extent::Any },
        Tolerance {
            fault: "not client.key=none and duplicate.messages=requests",
            nodes: Extent::Any,
        },
        // A write that a follower forwards is a message between nodes.
        Tolerance {
            fault: "not client.key=none and duplicate and design.follower_reads!=off",
            nodes: Extent::Any,
        },
        // A lease relies on clocks that do not stop.
        Tolerance { fault: "not pause.clock=stops and design.reads=lease", nodes: Extent::Any },
        Tolerance { fault: "not failpoint.clock=stops and design.reads=lease", nodes: Extent::Any },
    ],
    sources: &[
        "Ongaro and Ousterhout: In Search of an Understandable Consensus Algorithm, 2014",
        "Ongaro: Consensus: Bridging Theory and Practice, 2014",
    ],
    ..Rules::INFO
};

declare_rules! {
    pub(super) variants {
        reference = "As described in the paper.";
        /// A node that considers itself leader serves reads from its own state. A leader that was
        /// deposed behind a partition returns outdated values (etcd before 3.0 read like this).
        StaleLocalRead = "stale_local_read",
        /// The vote is kept in memory only. A node that crashes after its vote votes again in the
        /// same term, and the term gets two leaders.
        VoteVolatile = "vote_volatile",
        /// The leader counts a command as committed once its own disk has it. If the leader fails,
        /// its successor lacks commands that were acknowledged.
        AckBeforeMajority = "ack_before_majority",
        /// The leader commits entries of earlier terms by counting replicas, as in Figure 8 of the
        /// paper. A committed entry is overwritten.
        CommitPriorTerm = "commit_prior_term",
        /// Sessions are ignored. A command whose answer was lost is applied a second time when the
        /// client retries.
        NoClientDedupe = "no_client_dedupe",
        /// With `reads = "lease"`: the lease is measured on the wall clock, from the arrival of the
        /// answers, and without a guard. A clock that is set back extends the lease, and a deposed
        /// leader returns outdated values.
        LeaseNoGuard = "lease_no_guard",
        /// A follower truncates its log where the leader's message ends, as if there could be no
        /// later entries. A delayed message removes entries that the follower has acknowledged, and
        /// committed entries may be lost.
        TruncateCommitted = "truncate_committed",
        /// A snapshot contains the keys, but not the sessions of clients. A node that starts from
        /// one executes a retried command again.
        SnapshotWithoutSessions = "snapshot_without_sessions",
        /// A follower installs every snapshot that a leader sends. A delayed one removes entries
        /// that the follower has acknowledged, and committed entries may be lost.
        InstallOlderSnapshot = "install_older_snapshot",
        /// A leader changes the members before an entry of its own term is committed, as in the
        /// thesis before its bug was found (raft-dev, 2015). A leader of an older term has another
        /// change, and the two majorities share no node.
        ReconfigureBeforeCommit = "reconfigure_before_commit",
        /// A new leader answers reads before an entry of its own term is committed. It does not
        /// know yet that the last entries of its predecessor are committed, so it leaves out writes
        /// that were acknowledged (etcd and TiKV until February 2017).
        ReadBeforeOwnCommit = "read_before_own_commit",
        /// With `reads = "lease"`: a leader that has asked its successor to start an election keeps
        /// its lease. The successor does not wait for the end of the lease, and the old leader
        /// returns outdated values until it learns of the new term (TiKV until early 2017).
        LeaseOutlivesTransfer = "lease_outlives_transfer",
    }
    parameters {
        /// number of nodes, named n1, n2 …
        nodes: usize = integer((1, 1_000), 5).drawn_from(3, 5),
        /// the node that leads first, or its region; by default, whichever node wins the first election
        first_leader = optional(ParameterKind::Target).contradicted_by(crate::first_leader::check_raft),
        /// interval between the heartbeats of a leader
        heartbeat: u64 = duration(50 * MILLISECOND)
            .drawn_from(20 * MILLISECOND as i64, 100 * MILLISECOND as i64),
        /// how long a follower waits for a leader, drawn again for each wait; the default grows with slow links
        election_timeout = delay((150 * MILLISECOND, 300 * MILLISECOND)),
        /// maximum number of entries in one message
        batch: usize = integer((1, 10_000), 64).drawn_from(1, 64),
        /// maximum number of full batches on their way to a follower
        window: usize = integer((1, 10_000), 32),
        /// a node asks for pre-votes first, and no node votes while its leader is active
        pre_vote: bool = flag(true),
        /// a leader steps down if no majority answers it for an election timeout
        check_quorum: bool = flag(true),
        /// a read waits for a majority's answers, or relies on those to the last heartbeat
        reads = choice(&["index", "lease"], "index"),
        /// whether followers serve reads and forward writes: `index` asks the leader for a read index and stays
        /// linearizable; `local` answers from the node's own state, which may be stale
        follower_reads: FollowerReads = choice(&["off", "index", "local"], "off").drawn_from(0, 1),
        /// how much earlier a lease ends, for clocks with different rates; at least a tenth of it
        lease_guard: u64 = duration(15 * MILLISECOND),
        /// interval at which a leader transfers its leadership to another node; 0s is never
        transfer_every: u64 = duration(0).drawn_from(0, SECOND as i64),
        /// number of nodes that are members at first; 0 is all
        members: usize = integer((0, 1_000), 0),
        /// interval at which a leader removes a silent member, or adds a node; 0s is never
        reconfigure_every: u64 = duration(0).drawn_from(0, SECOND as i64),
        /// number of entries after which a node replaces its log by a snapshot; 0 is never
        snapshot_every: usize = integer((0, 1_000_000_000), 1_000).drawn_from(0, 50),
    }
}
