//! Quorum register: every node stores all keys, and any majority can serve an operation.
//!
//! ```text
//!   client ── write ─▶ n1 ── Ask ───▶ n2, n3      request the newest stamp
//!                         ◀── Held, 7 ── n2       a majority has responded
//!                      n1 ── fsync (8, n1) ── Store ──▶ n2, n3
//!          ◀── ok ───     ◀── Stored ──── n3      a majority has stored it
//!   client ── read ──▶ n2 ── Ask … Held … Store … Stored …     the newest cell of a majority, stored at a
//!          ◀─ value ──                                         majority before the response
//! ```
//! Two majorities always share a node. So a coordinator that reads from a majority finds the newest
//! write that a majority has acknowledged, without a leader, an election or a clock. A value that a
//! read finds at a minority may be missing in the next read. So a read stores the value at a
//! majority before it answers. Implementations often omit this second phase.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `member` | both phases wait for a majority | `r1w1` |
//! | `member` | a read stores the value that it found before it answers | `no_write_back` |
//! | `member` | a coordinator stores a newly stamped value first | two writes with one stamp |
//! | `store` | a value is visible only after its sync | a crash removes a value that was read |
//!
//! # What it does not do
//! It does not recognise retries: the second attempt is a second write, with its own stamp, and the
//! first attempt may still take effect after it. So clients try each operation once (`attempts =
//! 1`), and requests must not be duplicated. Retries need consensus. For the same reason there is
//! no compare-and-set. Nodes in a minority serve no requests.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc, Tolerance};
use wrack_sim::{Cluster, Design, NodeId};

use self::member::Member;
use self::message::Peer;

mod member;
mod message;
mod store;

/// The quorum register as a design.
pub struct Quorum;

const INFO: DesignInfo = DesignInfo {
    name: "quorum",
    codes: &["P18"],
    title: "Quorum register: reads and writes at a majority, and reads write back",
    doc: "Every node stores every key, and any node coordinates the requests of clients, in two \
          phases. A write requests the newest stamp from a majority, gives its value a later \
          stamp, and stores it at a majority. A read requests the values of a majority, takes the \
          newest, stores it at a majority, and answers. A node makes a value durable before any \
          other node or client can read it, and the coordinator stores it first.\n\n\
          The promise: each key is a linearizable register, so no read misses an acknowledged \
          version (KST). This holds through crashes and restarts of any node, pauses, arbitrarily \
          wrong clocks, and a network that loses, delays and reorders messages. Clients must try \
          each operation once, because a retried write is a second write.",
    failpoints: &[NamedDoc::new(
        "coordinator.stored",
        "the coordinator has stored the value; no other node has it yet",
    )],
    facts: &[NamedDoc::new("effect", "a write is durable at a node")],
    situations: &NamedDoc::all([
        (
            "a read writes back what a minority holds",
            "Fewer than a majority of the nodes that responded have the newest value.",
        ),
        (
            "an answer comes for a phase that is over",
            "Other nodes completed the majority, or the client gave up.",
        ),
    ]),
    functions: &["read", "write"],
    guarantees: &["ASSERT", "KST", "LIN", "LIVE", "PHANTOM"],
    // Any number of nodes may fail at once: visible values are on disks, and others wait.
    tolerates: &Tolerance::any([
        "clock-step",
        "crash",
        "disk-error",
        "disk-full",
        "drift",
        "duplicate",
        "failpoint",
        "grey-link",
        "latency",
        "loss",
        "partition",
        "pause",
        "reorder",
        "slow-disk",
        "not client.attempts>1",
        "not duplicate.messages=all",
        "not duplicate.messages=requests",
    ]),
    sources: &[
        "Attiya, Bar-Noy and Dolev: Sharing Memory Robustly in Message-Passing Systems, JACM 1995",
        "Lynch and Shvartsman: Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged \
         Broadcasts, FTCS 1997 (several writers)",
        "DeCandia et al.: Dynamo: Amazon's Highly Available Key-value Store, SOSP 2007",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A read returns the newest value of a majority and does not store it. A value that only
        /// one node has appears in one read, is missing in the next, and then appears again.
        /// Cassandra's quorum reads behaved like this before they waited for read repair.
        NoWriteBack = "no_write_back",
        /// A read or write needs only one node, and the others receive the value later (Dynamo with
        /// R = W = 1, the fast setting of such stores). A node that is cut off serves stale values.
        R1W1 = "r1w1",
    }
    parameters {
        /// number of nodes, named n1, n2 …
        nodes: usize = integer((1, 100), 3).drawn_from(3, 5),
    }
}

impl Design for Quorum {
    type Peer = Peer;
    type Node = Member;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, _: NodeId) -> Member {
        Member::new(Rules::of(cluster))
    }
}

#[cfg(test)]
mod tests;
