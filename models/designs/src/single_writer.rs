//! Single writer: one owner changes an entity, and all commands go to it.
//!
//! ```text
//!   lease  ── Granted(epoch) ─▶ owner ── Load ──▶ store             lower epochs are fenced from now on
//!   client ── increment ──▶ owner ── journal ── Write ──▶ store     one sync each, for all pending commands
//!   client ── read ───────▶ owner ── Confirm ──▶ store              no higher epoch has loaded
//!   client ── increment ──▶ standby ── Redirect ──▶ client
//! ```
//! A read–modify–write needs neither lock nor retry loop if only one node executes it. The difficulty
//! is to have only one owner, because a process that pauses does not notice that its lease is over.
//! The lease avoids conflicts between owners, and the epochs that the store compares ensure safety.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `owner` | serve only under a lease, counted from when its request was sent | `blind_writers` |
//! | `owner` | answer only what the store has accepted | `ack_early` |
//! | `store` | reject epochs below the highest one seen | `no_fencing` |
//! | `store` | compare the epoch of each write, not only when an owner loads | `unchecked_token` |
//! | `store` | keep the highest epoch on disk before an owner serves under it | `token_volatile` |
//! | `store` | keep a command and its answer in one record | retries take effect twice |
//! | `owner` | write a command to the journal before it is sent, finish it after a crash | commands are silently dropped |
//! | `lease` | never grant an epoch twice, nor a lease that has not expired | `dual_owner` |
//!
//! `no_fencing` and `unchecked_token` accept the same late write. They differ for the `Confirm` and `Load` of a former
//! owner, which only `no_fencing` accepts. A pause does not show that, because an owner checks its lease before it reads.
//!
//! # Limits
//! The store and the lease service are single points of failure: both must return before the design can
//! continue. If an owner never returns, no node serves until its lease has expired. Logs are never compacted.

use wrack_design_kit::declare::Parameter;
use wrack_design_kit::{MILLISECOND, SECOND, crash_recovery, design};
use wrack_history::catalogue::{Contradiction, NamedDoc, ParameterKind};
use wrack_history::{Setting, Settings};
use wrack_sim::NodeId;

use crate::first_leader;

mod lease;
mod owner;
mod store;

design! {
    pub struct SingleWriter = DesignInfo {
        name: "single-writer",
        codes: &["P01", "P22", "P23"],
        title: "Single writer: one owner under a lease, and a store that fences the others",
        doc: "One node owns the data. It holds them in memory, orders all commands, writes each into \
              its journal and then into a store that outlives it, and answers once the store has \
              accepted. The other nodes are standbys and redirect clients. A lease determines the \
              owner, which renews it at a third of its length. The owner counts it from when it sent \
              the request, on its own clock, less a guard. Each ownership has an epoch of its own. The \
              store keeps the highest epoch durably and rejects lower ones. So an owner that was \
              paused beyond its lease cannot write, and cannot read either, because the store must \
              confirm the ownership for each read. Retried commands are recognised by their key, which \
              the store keeps in the same record as their effect.\n\n\
              The guarantees: clients see a single state machine (linearizability), no update \
              overwrites another, no acknowledged command is lost, no command takes effect twice, and \
              the store accepts no write of a former owner. They hold through crashes and restarts of \
              any node, pauses of any length, clocks that step or drift, and any network fault. Disks \
              must keep what they synced. no-missing-effects is not among the guarantees, because \
              here it would \
              repeat no-lost-writes for sets and registers, and no-lost-updates for counters: a \
              command that was \
              acknowledged and has no effect.",
        roles: &["owner", "standby"],
        failpoints: &NamedDoc::all([
            ("lease.granted", "the grant is durable; its holder has not received it"),
            ("owner.received", "a command has arrived; nothing is written"),
            ("owner.appended", "the command is in the journal, not yet synced"),
            ("owner.synced", "the journal is synced; nothing is sent to the store"),
            ("owner.before_store", "the lease was checked; the write is not yet sent"),
            ("store.checked", "the epoch was checked; nothing is written"),
            ("store.written", "the write is durable; its owner has no answer yet"),
            ("owner.accepted", "the store accepted; no client is answered"),
            ("owner.acked", "the clients are answered"),
        ]),
        controls: &[crate::graceful_stop::CONTROL, crate::promote::CONTROL],
        facts: &NamedDoc::all([
            ("accepted", "the store accepted a write of this epoch"),
            ("acknowledged", "the owner answered a command"),
            ("effect", "a command took effect in the store"),
            ("recovered", "an owner that restarted found these commands in its journal"),
        ]),
        situations: &NamedDoc::all([
            (
                "a command is finished from the journal",
                "An owner finds it in its journal after a restart, or after it lost its lease.",
            ),
            ("a late write is fenced", "The store rejects an old epoch."),
            ("a lease runs out", "The owner detects that its lease has expired."),
            ("a retried command is recognised", "The owner has received it before."),
            (
                "an owner is fenced inside its lease",
                "The store has a higher epoch while the lease still runs on the owner's clock.",
            ),
        ]),
        functions: wrack_design_kit::FUNCTIONS,
        guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM", "SPLIT"],
        tolerates: crash_recovery!(),
        sources: &[
            "Gray and Cheriton: Leases: An Efficient Fault-Tolerant Mechanism, SOSP 1989",
            "Burrows: The Chubby Lock Service for Loosely-Coupled Distributed Systems, OSDI 2006",
            "Kleppmann: How to Do Distributed Locking, 2016",
            "Ongaro: Consensus: Bridging Theory and Practice, 2014, sections 6.3 and 6.4",
            "Helland: Life beyond Distributed Transactions, CIDR 2007",
        ],
        ..DesignInfo::BLANK
    };
    variants {
        /// The owner acknowledges a write before it is synced to disk, so a crash loses
        /// acknowledged writes, as in any database with fsync turned off.
        AckEarly = "ack_early",
        /// There is no owner: each service reads a value, computes the next one and writes it back.
        /// If two services do so at the same time, one overwrites the other's update. This is what
        /// happens when a second service "just updates that one field".
        BlindWriters = "blind_writers",
        /// A health check promotes the standby while the owner's lease is still valid, and gives it
        /// the same epoch. Both nodes now act as the owner, and the store cannot tell them apart.
        /// Failover scripts have turned one slow link into two masters in this way (GitHub, October
        /// 2018).
        DualOwner = "dual_owner",
        /// The store has no fencing: it accepts writes from any epoch. An owner that pauses and
        /// loses its lease can still write when it resumes (HBase before it fenced its region
        /// servers).
        NoFencing = "no_fencing",
        /// The store keeps the highest fencing token (epoch) only in memory. After a restart it has
        /// forgotten the token, and accepts writes from a former owner.
        TokenVolatile = "token_volatile",
        /// Every write carries its owner's fencing token (epoch), but the store checks tokens only
        /// when an owner loads the state or confirms its ownership. A former owner can therefore
        /// still write.
        UncheckedToken = "unchecked_token",
    }
    parameters {
        /// number of nodes that can become owner, named owner-1, owner-2 …
        owners: usize = integer((1, 100), 2).drawn_from(1, 3),
        /// the node that gets the first lease, or its region; by default, whichever node asks first
        first_leader: Option<FirstOwner> = optional(ParameterKind::Target)
            .contradicted_by(first_leader::check_single_writer),
        /// length of a lease
        lease: u64 = duration(10 * SECOND)
            .drawn_from(500 * MILLISECOND as i64, 2 * SECOND as i64)
            .contradicted_by(check_lease),
        /// time before the end of its lease at which an owner stops, at most half of the lease
        guard: u64 = duration(SECOND).drawn_from(50 * MILLISECOND as i64, 200 * MILLISECOND as i64),
        /// how long an owner waits for the store before it repeats a call; the default grows with slow links
        timeout: u64 = duration(300 * MILLISECOND),
        /// maximum number of commands in one write to the store
        batch: usize = integer((1, 1_000_000), 1_000),
    }
    nodes {
        OWNERS = "owner" * owners => owner::run,
        LEASE = "lease" => lease::run,
        STORE = "store" => store::run,
    }
    clients = OWNERS;
    call_timeout_ns = None;
}

/// The owner that the parameter `first_leader` names.
#[derive(Clone, Copy, Debug)]
struct FirstOwner(NodeId);

impl Parameter for FirstOwner {
    fn of(setting: Setting) -> Option<Self> {
        let Setting::Target(target) = setting else { return None };
        Some(Self(first_leader::candidates(&target, "owner-").next().unwrap_or_default()))
    }
}

/// Owners bid 25 times in the length of a lease, so without one they would do nothing else.
fn check_lease(settings: &Settings) -> Option<Contradiction> {
    let reason = "`lease` must be longer than zero, or no node can ever own the data";
    (settings.duration("lease")? == 0).then_some(Contradiction { parameter: "lease", reason })
}

#[cfg(test)]
mod tests;
