//! Locks that run out: a lock service with a time to live, and a store that compares fencing tokens.
//!
//! ```text
//!   client ── transfer a→b ──▶ worker-1 ── Lock a ──▶ locks         one queue for each lock
//!                                 │     ◀─ token 7 ──
//!                                 │     ── Lock b ──▶               always in the same order
//!                                 │     ◀─ token 8 ──
//!                                 │     ── Load, 7, 8 ──▶ store     lower tokens are refused from now on
//!                                 │     ── Save, 7, 8 ──▶           refused if a higher one has come
//!          ◀────── ok ──────      │     ── Unlock ──▶ locks
//! ```
//! A worker reads two balances, computes the new ones and writes them back. The locks keep other workers from doing the
//! same at the same time. A holder may crash, so a lock must end without its help. But then a holder that only pauses
//! can lose a lock without noticing it, and no check before the write helps: the pause may come after the check. So the
//! lock avoids conflicts, and the store ensures safety.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `service` | a job that is silent for `ttl` loses its locks | `no_ttl` |
//! | `store` | refuse a token that is lower than the highest one seen | `no_token` |
//! | `worker` | take two locks in the order of their names | `unordered` |
//! | `service` | after a restart, grant nothing until all earlier locks have run out | two jobs compete |
//!
//! # Limits
//! The lock service and the store are one node each, and must return after a crash. Where they are replicated, Raft or
//! Paxos stands behind each of them. Reads take no lock, because the store returns all balances in one step.

use wrack_design_kit::{MILLISECOND, SECOND, crash_recovery, design};
use wrack_history::catalogue::NamedDoc;

use self::service::{Lock, Renew, Unlock};
use self::store::{Load, Save};

mod service;
mod store;
mod worker;

design! {
    /// The design of locks with a time to live.
    pub struct Locks = DesignInfo {
        name: "locks",
        codes: &["P24"],
        title: "Distributed locks: they run out, and the store refuses a holder that comes too late",
        doc: "Workers move money between accounts. Each takes a lock on both accounts from a lock \
              service, always in the order of their names, reads the two balances, and writes the new \
              ones. A worker renews its locks while it works or waits. If it is silent for `ttl`, the \
              service gives its locks to the next one in the queue. Each grant has a token \
              that is higher than all before. The worker sends its tokens to the store with every \
              access, and the store refuses a token if it has seen a higher one for the account. The \
              worker then begins again with new locks.\n\n\
              The guarantees: no worker changes an account after its lock has gone to another one \
              (fencing), clients see a single state machine (linearizable with the whole bank as \
              one object), no \
              money is created or destroyed (conservation), no transfer takes effect twice \
              (no-duplicate-effects), and nobody \
              waits for ever (liveness). They hold through crashes and restarts of any node, pauses of any \
              length, any clock and any network fault. Disks must keep what they synced.",
        failpoints: &NamedDoc::all([
            (
                "worker.locked_one",
                "a worker has the first of two locks, and does not wait for the second yet",
            ),
            ("worker.locked", "a worker has both locks; it has read nothing"),
            ("worker.before_save", "the new balances are computed; they are not sent"),
            ("store.saved", "the new balances are durable; the worker has no answer yet"),
        ]),
        messages: &NamedDoc::all([
            ("lock", "requests for locks, renewals, releases and grants"),
            ("access", "reads and writes of the store, and its answers"),
        ]),
        facts: &NamedDoc::all([
            ("accepted", "the store accepted a write with this token"),
            ("effect", "a transfer took effect in the store"),
        ]),
        situations: &NamedDoc::all([
            ("a lock runs out", "The service has not heard from its holder for `ttl`."),
            ("a late holder is refused", "The store has seen a higher token."),
            ("a lock has a queue", "A job waits for another one."),
            ("a retried transfer is recognised", "The store has saved it before."),
        ]),
        functions: &["read", "transfer"],
        guarantees: &["ASSERT", "CONS", "DUP", "LIN", "LIVE", "SPLIT"],
        tolerates: crash_recovery!(),
        sources: &[
            "Gray and Cheriton: Leases: An Efficient Fault-Tolerant Mechanism, SOSP 1989",
            "Burrows: The Chubby Lock Service for Loosely-Coupled Distributed Systems, OSDI 2006",
            "Kleppmann: How to Do Distributed Locking, 2016",
            "Redis: Distributed Locks with Redis (delayed restarts)",
            "Coffman, Elphick and Shoshani: System Deadlocks, 1971",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// A lock ends only when its holder releases it. The holder crashes, and everybody waits
        /// for a process that does not exist any more. Liquibase keeps such a lock in a table: if a
        /// deployment is killed during a migration, all later ones wait for the change log lock
        /// until somebody releases it by hand.
        NoTtl = "no_ttl",
        /// The store accepts every write. A worker takes a lock, pauses until the lock has run out,
        /// and then overwrites what the next holder has written. Redlock, the algorithm for locks
        /// in Redis, has this gap: its tokens are random, so no store can tell which one is newer.
        NoToken = "no_token",
        /// A worker locks the payer first and then the payee. Two customers pay each other, and two
        /// workers wait for each other for ever. The time to live does not help, because both are
        /// alive and renew their locks, like Redisson's watchdog. A database would notice the cycle
        /// and abort one of them; a lock service does not.
        Unordered = "unordered",
    }
    parameters {
        /// number of workers, named worker-1, worker-2 …
        workers: usize = integer((1, 100), 3).drawn_from(1, 5),
        /// time after which the locks of a silent job end
        ttl: u64 = duration(2 * SECOND).drawn_from(500 * MILLISECOND as i64, 2 * SECOND as i64),
        /// initial balance of every account; must match the workload's value
        balance: i64 = integer((0, 1_000_000), 100),
    }
    nodes {
        SERVICE = "locks" => service::run,
        STORE = "store" => store::run,
        WORKERS = "worker" * workers => worker::run,
    }
    clients = WORKERS;
    kinds { "lock" = [Lock, Renew, Unlock], "access" = [Load, Save] }
}

#[cfg(test)]
mod tests;
