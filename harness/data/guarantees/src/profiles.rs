//! The profile of each built-in guarantee. A test in `wrack-checkers` compares this list with the checkers.

use crate::is_transactional;
use crate::profile::{End, Needs, Profile};
use crate::sequential::counter::is_increment;

/// What the four session guarantees share.
const SESSION: Profile = Profile {
    needs: Needs::Sessions,
    compares_clocks: false,
    applies: |all| all.can_lag(),
    is_final: true,
    is_relaxed: true,
    ..Profile::USUAL
};

/// What the two time bounds on staleness share.
const STALENESS_BOUND: Profile = Profile {
    broken: "a read is too stale",
    applies: |all| all.can_lag() || all.model == "kv" && !all.append_texts(),
    is_final: true,
    is_relaxed: true,
    ..Profile::USUAL
};

/// What the isolation levels share. Their synonyms are the names that Elle and Adya use for the same definitions.
const ISOLATION_LEVEL: Profile = Profile {
    needs: Needs::Sessions,
    applies: |all| is_transactional(all.model),
    ..Profile::USUAL
};

/// Every built-in guarantee, sorted by code.
pub static PROFILES: &[Profile] = &[
    Profile {
        code: "AGREE",
        name: "agreement",
        synonyms: &["consensus"],
        broken: "no agreement",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "ASSERT",
        name: "assertions",
        synonyms: &["invariants"],
        broken: "an assertion failed",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "ATOM",
        name: "atomic-commit",
        synonyms: &["atomic-commitment"],
        broken: "not atomic",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "AUD",
        name: "complete-audit-trail",
        synonyms: &["audit-trail"],
        broken: "the audit trail is incomplete",
        needs: Needs::Facts,
        end: End::Settled,
        ..Profile::USUAL
    },
    Profile {
        code: "AUTHZ",
        name: "no-access-after-revocation",
        synonyms: &["revocation"],
        broken: "access after revocation",
        applies: |all| all.are_of_sets() && all.call("contains"),
        ..Profile::USUAL
    },
    Profile {
        code: "BLOCK",
        name: "non-blocking",
        synonyms: &["bounded-in-doubt-time"],
        broken: "a transaction stays in doubt",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "CAUS",
        name: "causal-consistency",
        synonyms: &["causally-consistent"],
        broken: "not causally consistent",
        needs: Needs::Sessions,
        compares_clocks: false,
        applies: |all| all.are_of_registers(),
        is_relaxed: true,
        ..Profile::USUAL
    },
    Profile { code: "CC", name: "causal", broken: "not causal", ..ISOLATION_LEVEL },
    Profile {
        code: "CONS",
        name: "conservation",
        synonyms: &["balanced-books"],
        broken: "totals do not add up",
        end: End::Still,
        applies: |all| all.model == "bank" || all.call("charge") || all.call("buy"),
        is_around_one: true,
        ..Profile::USUAL
    },
    Profile {
        code: "CONV",
        name: "convergence",
        synonyms: &["eventual-consistency", "eventually-consistent"],
        broken: "replicas do not converge",
        end: End::Still,
        applies: |all| all.call("read"),
        ..Profile::USUAL
    },
    Profile {
        code: "CRDT",
        name: "correct-merges",
        broken: "a merge is wrong",
        needs: Needs::Facts,
        end: End::Still,
        applies: |all| all.are_of_sets() || all.have_versions() || all.model == "cart",
        ..Profile::USUAL
    },
    Profile {
        code: "DELTA",
        name: "delta-atomicity",
        synonyms: &["delta-atomic"],
        ..STALENESS_BOUND
    },
    Profile {
        code: "DRIFT",
        name: "no-drift",
        synonyms: &["derived-state"],
        broken: "a copy differs from its source",
        needs: Needs::Facts,
        applies: |all| all.have_versions(),
        ..Profile::USUAL
    },
    Profile {
        code: "DUP",
        name: "no-duplicate-effects",
        synonyms: &["at-most-once", "idempotent"],
        broken: "a duplicate effect",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "EXIT",
        name: "no-unexpected-exits",
        broken: "an unexpected exit",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "KST",
        name: "bounded-version-lag",
        synonyms: &["k-staleness"],
        broken: "a read is too many versions behind",
        needs: Needs::Facts,
        applies: |all| all.have_versions(),
        ..Profile::USUAL
    },
    Profile {
        code: "LIN",
        name: "linearizable",
        synonyms: &["linearizability", "linearisable", "linearisability"],
        broken: "not linearizable",
        is_final: true,
        ..Profile::USUAL
    },
    Profile {
        code: "LIVE",
        name: "liveness",
        synonyms: &["progress"],
        broken: "no progress",
        is_liveness: true,
        ..Profile::USUAL
    },
    Profile {
        code: "LOG",
        name: "append-only-log",
        broken: "the log is inconsistent",
        applies: |all| all.model == "log",
        is_around_one: true,
        ..Profile::USUAL
    },
    Profile {
        code: "LOST",
        name: "no-lost-writes",
        synonyms: &["durability", "durable"],
        broken: "a lost write",
        end: End::Settled,
        applies: |all| {
            !matches!(all.model, "bank" | "rw-register" | "stock") && !all.append_texts()
        },
        is_around_one: true,
        ..Profile::USUAL
    },
    Profile {
        code: "LUPD",
        name: "no-lost-updates",
        broken: "a lost update",
        applies: |all| {
            let adds = all.model == "counter"
                && all.functions.iter().any(|function| is_increment(function));
            !all.append_texts() && (adds || all.call("cas"))
        },
        is_around_one: true,
        ..Profile::USUAL
    },
    Profile {
        code: "MISS",
        name: "no-missing-effects",
        synonyms: &["at-least-once"],
        broken: "a missing effect",
        needs: Needs::Facts,
        end: End::Still,
        ..Profile::USUAL
    },
    Profile {
        code: "MONO",
        name: "monotonic-versions",
        broken: "a version went back",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile { code: "MR", name: "monotonic-reads", broken: "reads go back in time", ..SESSION },
    Profile {
        code: "MW",
        name: "monotonic-writes",
        broken: "a session's writes are out of order",
        ..SESSION
    },
    Profile {
        code: "ORD",
        name: "order-per-key",
        synonyms: &["fifo"],
        broken: "effects are out of order",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "ORPH",
        name: "no-orphans",
        synonyms: &["no-leaks"],
        broken: "a resource without an owner",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "OVER",
        name: "no-oversell",
        broken: "oversold",
        applies: |all| all.call("buy"),
        ..Profile::USUAL
    },
    Profile { code: "PC", name: "prefix", broken: "not prefix", ..ISOLATION_LEVEL },
    Profile {
        code: "PHANTOM",
        name: "no-unwritten-reads",
        synonyms: &["no-corrupt-data"],
        broken: "a read of an unwritten value",
        needs: Needs::Sessions,
        applies: |all| all.are_of_sets() || all.are_of_registers(),
        is_around_one: true,
        is_final: true,
        ..Profile::USUAL
    },
    Profile {
        code: "PSI",
        name: "parallel-snapshot-isolation",
        synonyms: &["consistent-view", "PL-2+"],
        broken: "not parallel-snapshot-isolation",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "QUEUE",
        name: "queue-delivery",
        broken: "a wrong delivery",
        applies: |all| all.call("publish") || all.call("enqueue"),
        ..Profile::USUAL
    },
    Profile { code: "RA", name: "read-atomic", broken: "not read-atomic", ..ISOLATION_LEVEL },
    Profile {
        code: "RAFT",
        name: "raft-safety",
        broken: "Raft is unsafe",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "RC",
        name: "read-committed",
        synonyms: &["PL-2"],
        broken: "not read-committed",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "RCA",
        name: "read-committed-axiomatic",
        broken: "not read-committed-axiomatic",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "RETRY",
        name: "goodput",
        synonyms: &["no-retry-storm"],
        broken: "the service does not recover",
        is_liveness: true,
        ..Profile::USUAL
    },
    Profile {
        code: "RR",
        name: "repeatable-read",
        synonyms: &["PL-2.99"],
        broken: "not repeatable-read",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "RU",
        name: "read-uncommitted",
        synonyms: &["PL-1"],
        broken: "not read-uncommitted",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "RYW",
        name: "read-your-writes",
        synonyms: &["read-my-writes"],
        broken: "a session misses its own write",
        ..SESSION
    },
    Profile {
        code: "SAGA",
        name: "all-or-nothing",
        broken: "half done",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "SEC",
        name: "strong-eventual-consistency",
        broken: "replicas with the same updates differ",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "SEQ",
        name: "sequential-consistency",
        synonyms: &["sequential", "sequentially-consistent"],
        broken: "not sequentially consistent",
        needs: Needs::Sessions,
        compares_clocks: false,
        is_relaxed: true,
        ..Profile::USUAL
    },
    Profile {
        code: "SER",
        name: "serializable",
        synonyms: &["conflict-serializable", "PL-3", "view-serializable", "1SR", "serializability"],
        broken: "not serializable",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "SETFULL",
        name: "no-lost-elements",
        synonyms: &["set-full"],
        broken: "a lost element",
        applies: |all| all.are_of_sets(),
        is_around_one: true,
        ..Profile::USUAL
    },
    Profile {
        code: "SI",
        name: "snapshot-isolation",
        synonyms: &["PL-SI"],
        broken: "not snapshot-isolation",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "SPLIT",
        name: "fencing",
        synonyms: &["no-split-brain"],
        broken: "split brain",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "SSER",
        name: "strict-serializable",
        synonyms: &[
            "strong-serializable",
            "PL-SS",
            "external-consistency",
            "strict-serializability",
        ],
        broken: "not strict-serializable",
        needs: Needs::Times,
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "SSSER",
        name: "strong-session-serializable",
        synonyms: &["session-serializable"],
        broken: "not strong-session-serializable",
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "SSSI",
        name: "strong-session-snapshot-isolation",
        broken: "not strong-session-snapshot-isolation",
        ..ISOLATION_LEVEL
    },
    Profile { code: "STALE", name: "bounded-staleness", ..STALENESS_BOUND },
    Profile {
        code: "STSI",
        name: "strong-snapshot-isolation",
        broken: "not strong-snapshot-isolation",
        needs: Needs::Times,
        ..ISOLATION_LEVEL
    },
    Profile {
        code: "SUM",
        name: "counter-bounds",
        broken: "a wrong sum",
        applies: |all| all.model == "counter",
        is_around_one: true,
        ..Profile::USUAL
    },
    Profile {
        code: "TIER",
        name: "consistency-per-tier",
        broken: "a read is weaker than its tier",
        applies: |all| all.call("read-bounded") || all.call("read-cached"),
        ..Profile::USUAL
    },
    Profile {
        code: "UNIQ",
        name: "unique-identifiers",
        broken: "an identifier is not unique",
        needs: Needs::Sessions,
        applies: |all| all.model == "unique-ids",
        is_around_one: true,
        is_final: true,
        ..Profile::USUAL
    },
    Profile {
        code: "WATCH",
        name: "watch-delivery",
        broken: "a wrong stream of changes",
        needs: Needs::Facts,
        ..Profile::USUAL
    },
    Profile {
        code: "WFR",
        name: "writes-follow-reads",
        broken: "a write precedes what its session had read",
        ..SESSION
    },
];
