//! Two-phase commit: a transfer between shards happens on all of them or on none.
//!
//! ```text
//!   client ── transfer ──▶ coordinator ── Prepare ──▶ shard 1 { prepared } fsync
//!                               │      ── Prepare ──▶ shard 3 { prepared } fsync
//!                               │      ◀── yes, yes ──    both in doubt from here …
//!                        { commit } fsync                  the decision
//!          ◀──── ok ─────       │      ── Decision ─▶ shard 1 { settled } fsync
//!                               │      ── Decision ─▶ shard 3 { settled } fsync    … to here
//!                               │      ◀── acknowledged ──
//! ```
//! No shard can know the state of another one. So each shard first votes, and the coordinator decides for all of
//! them at the moment at which its record becomes durable. The cost is the time in between: a shard that has
//! voted yes cannot decide by itself. It keeps its accounts locked, and depends on a coordinator that returns
//! and remembers the decision.
//!
//! | rule | without it |
//! |---|---|
//! | a vote is durable before it is sent | `no_prepare_fsync` |
//! | a decision is durable before it is sent | `volatile_coordinator` |
//! | after a vote of yes, wait for the decision without a limit | `heuristic_abort` |
//! | log the answer to a retry as part of the transaction | a retry would move the money twice |
//! | never prepare a transaction again that is over | a delayed duplicate would move it twice |
//!
//! # Limits
//! The coordinator is one node with a disk, where a production system has a replicated log. While it is down, no
//! transaction makes progress, and prepared ones wait. Locks have no queue: a transaction that meets a lock is
//! aborted, waits a random time and starts again. So there are no deadlocks, and no fairness. Logs are never
//! compacted.

use serde::{Deserialize, Serialize};
use wrack_design_kit::{SECOND, calls, crash_recovery, design};
use wrack_history::SmolStr;
use wrack_history::catalogue::NamedDoc;
use wrack_sim::{Idempotency, Tag};

mod coordinator;
mod shard;

design! {
    pub struct TwoPhaseCommit = DesignInfo {
        name: "two-phase-commit",
        codes: &["P28"],
        title: "Two-phase commit: shards vote, and the coordinator decides for all of them",
        doc: "Accounts are spread over shards. The coordinator asks every shard of a transfer \
              whether it can execute its part. The shard writes the part to its disk, locks the \
              accounts and votes yes. Once all have voted yes, the coordinator writes the commit \
              to its disk, answers the client, and sends the decision to the shards until all \
              have acknowledged it. If it has no record of a transaction, the transaction was \
              aborted. A read of several accounts is a transaction, too, and holds its locks \
              until all balances are there.\n\n\
              The guarantees: a transfer happens on both shards or on none (atomic-commit). Clients see a \
              single state machine (strict serializability, which is linearizable with the whole bank as \
              one object). The total amount of money never changes, no transfer takes effect \
              twice, and no shard stays in doubt once the coordinator is back (non-blocking). They hold \
              through crashes and restarts of any node, pauses, disks that fail or fill up, and \
              any network fault. Disks must keep what they synced. While the coordinator is down, \
              no request is served and no transaction is decided, which is the cost of the \
              protocol.",
        failpoints: &NamedDoc::all([
            ("shard.prepared", "a shard has prepared its part; its vote is not sent"),
            ("shard.voted", "a shard has voted yes"),
            ("coordinator.prepared", "all shards voted yes; nothing is decided"),
            ("coordinator.decided", "the commit is durable; no shard or client is notified"),
            (
                "coordinator.told_one",
                "the commit of a transfer was sent to one shard, and not to the other",
            ),
        ]),
        messages: &NamedDoc::all([
            ("prepare", "requests for votes, and the votes"),
            ("decision", "decisions, and their acknowledgements"),
            ("inquiry", "requests of a shard in doubt for the decision"),
        ]),
        facts: &NamedDoc::all([
            ("prepared", "a shard has prepared its part, and is in doubt"),
            ("settled", "a shard has executed its part, or dropped it"),
            ("effect", "the shard that is debited has executed its part"),
        ]),
        situations: &NamedDoc::all([
            (
                "a coordinator that comes back finds a commit to tell",
                "It crashed between its decision and the last acknowledgement.",
            ),
            ("a part meets a lock", "Two transactions need the same account."),
            (
                "a retried transaction is recognised",
                "The client received no answer to its commit, and retries.",
            ),
            (
                "a shard comes back in doubt",
                "It crashed after its vote, and must ask for the decision.",
            ),
            ("a transaction met locks too often", "The coordinator gives up, and answers the client."),
        ]),
        functions: &["read", "transfer"],
        guarantees: &["ASSERT", "ATOM", "BLOCK", "CONS", "DUP", "LIN", "LIVE"],
        tolerates: crash_recovery!(),
        sources: &[
            "Gray: Notes on Data Base Operating Systems, 1978",
            "Mohan, Lindsay, Obermarck: Transaction Management in the R* Distributed Database Management \
             System, TODS 1986",
            "Bernstein, Hadzilacos, Goodman: Concurrency Control and Recovery in Database Systems, 1987, \
             chapter 7",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// A shard that is in doubt for longer than `give_up` drops its part and unlocks its
        /// accounts, so that customers do not wait for a coordinator that is down. The other shard
        /// has received the commit: the money is taken and never arrives, or arrives and was never
        /// taken. Databases call this a heuristic decision.
        HeuristicAbort = "heuristic_abort",
        /// A shard votes yes before its part is on the disk. It crashes and loses the part. Then it
        /// acknowledges the commit of a transaction that it does not know.
        NoPrepareFsync = "no_prepare_fsync",
        /// The coordinator keeps its decisions in memory. After a crash it does not know the
        /// outcome of a transaction. It must not guess, because it may have notified a shard
        /// already. So its shards stay in doubt, and their accounts stay locked, until an operator
        /// intervenes.
        VolatileCoordinator = "volatile_coordinator",
    }
    parameters {
        /// number of shards; account n is on the shard n modulo this
        shards: usize = integer((2, 20), 3).drawn_from(2, 7),
        /// initial balance of every account; must match the workload's value
        balance: i64 = integer((0, 1_000_000), 100),
        /// time in doubt after which the variant `heuristic_abort` drops a part
        give_up: u64 = duration(SECOND),
    }
    nodes {
        COORDINATOR = "coordinator" => coordinator::run,
        SHARDS = "shard" * shards => shard::run,
    }
    clients = COORDINATOR;
}

calls! {
    /// Asks a shard whether it can execute its part.
    Prepare { transaction: u64, part: Part } -> Vote;
    /// The answer says that the decision is durable at the shard.
    Decision { transaction: u64, is_commit: bool } -> ();
    /// A shard in doubt asks the coordinator to send its decision.
    Inquiry { transaction: u64 } -> ();
}

/// The part of one shard in a transaction.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Part {
    tag: Tag,
    /// The identity by which a retry of the whole transaction is recognised.
    identity: Option<Idempotency>,
    /// The change of each balance; negative for a debit.
    changes: Vec<(SmolStr, i64)>,
    reads: Vec<SmolStr>,
}

/// The vote of a shard on its part, or of all shards on a transaction.
#[derive(Debug, Serialize, Deserialize)]
enum Vote {
    /// It executes the part if the coordinator commits. Contains the balances to read.
    Yes(Vec<(SmolStr, i64)>),
    /// Another transaction has locked an account.
    Busy,
    /// The balance is too low. This answer to the request is final.
    Refused,
    /// The part was executed before.
    Done,
    /// The client has sent a later request since.
    Stale,
}

#[cfg(test)]
mod tests {
    use crate::test_run::check_failpoints;

    #[test]
    fn each_transfer_takes_effect_once_through_crashes_at_every_failpoint() {
        check_failpoints::<super::TwoPhaseCommit>("transfer", 391, |outcome, run| {
            assert!(outcome.reached("a part meets a lock"), "{run}");
        });
    }
}
