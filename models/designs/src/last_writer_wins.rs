//! Multi-leader replication in which the last writer wins.
//!
//! ```text
//!   client ── write 1 ──▶ region-1 ── (12:00:00.031, 0) ──▶ region-2     the greater timestamp wins: write 2
//!   client ── write 2 ──▶ region-2 ── (12:00:00.029, 0) ──▶ region-1     is dropped, and no client is notified
//! ```
//! The price of convergence is that one of two concurrent writes is dropped, although both were
//! acknowledged. A hybrid clock limits the loss to concurrent writes. A wall clock gives no such
//! limit: where it is behind, writes can be lost at the moment of their acknowledgement.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `crdt::store` | a write's timestamp is greater than all received ones | `wall_clock_lww` |
//! | `crdt::types::lww_register` | of equal timestamps the greater replica number wins, on every replica | replicas differ permanently |
//!
//! Replicas, logs and anti-entropy are those of the design [`crate::crdt`].
//!
//! # What it does not do
//! It does not keep concurrent writes. The metric `silent-drops` counts acknowledged writes that
//! were dropped in favour of one that had completed before they began. The writes of a replica
//! whose clock is far ahead win until the other clocks reach that time.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::DesignInfo;
use wrack_sim::{Cluster, Design, Flow, NodeId, Wire};

use crate::crdt::{
    self, Behaviour, FACTS, FAILPOINTS, FORM, GOSSIP, Kind, Peer, REPLICAS, SITUATIONS, TOLERATES,
    regions,
};

pub struct LastWriterWins;

const INFO: DesignInfo = DesignInfo {
    name: "last-writer-wins",
    codes: &["P16"],
    title: "Multi-leader replication: every region accepts writes, and the greatest timestamp wins",
    doc: "Each region accepts writes locally, gives them a timestamp from a hybrid clock, and \
          sends them to the other regions. A hybrid clock shows the wall clock's time, or a later \
          time if the wall clock is behind a timestamp that the replica has received. Of two \
          writes to a key, every replica keeps the one with the greater timestamp.\n\n\
          The promise: replicas converge, and those that have received the same writes return the \
          same values. Every value read was written, and no node loses a write that it \
          acknowledged. A write is never dropped in favour of one that its replica had applied \
          before it accepted it. This is the causal form of no-lost-writes, which a scenario requests with \
          `code = \"LOST\"` and `order = \"causal\"`. Of concurrent writes only one is kept, which \
          need not be the latest. That is no anomaly here, and the metric `silent-drops` counts \
          it.",
    failpoints: FAILPOINTS,
    facts: FACTS,
    situations: SITUATIONS,
    functions: &["read", "write"],
    parameters: &[FORM, REPLICAS, GOSSIP],
    guarantees: &["ASSERT", "CONV", "LIVE", "PHANTOM", "SEC"],
    tolerates: TOLERATES,
    nodes: regions,
    sources: &[
        "Johnson and Thomas: The Maintenance of Duplicate Databases, RFC 677, 1975",
        "Kulkarni, Demirbas, Madeppa, Avva and Leone: Logical Physical Clocks, OPODIS 2014",
        "Kingsbury: Jepsen: Cassandra, 2013",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A write gets its timestamp from the wall clock. On a node whose clock is behind, a write
        /// can be older than the value that it replaces, and is lost although it is acknowledged.
        /// Cassandra does this with clocks that disagree.
        WallClockLww = "wall_clock_lww",
    }
}

impl Design for LastWriterWins {
    type Peer = Peer;
    type Node = Flow<Wire<Peer>>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Self::Node {
        let wall_clock = Rules::of(cluster).variant == Variant::WallClockLww;
        let correct = crdt::correct(&cluster.settings, Kind::LastWriter);
        crdt::boot(cluster, id, Behaviour { wall_clock, ..correct })
    }
}
