//! The carts of the design [`crate::crdt`], implemented by the library `crdts`.
//!
//! ```text
//! region-1 ── orswot::Op::Add { dot, members } ──▶ region-2      the library's own operations
//! ```
//! Replicas, logs and anti-entropy are those of `crdt`. The counter and the set, with their
//! operations and rules, are the library's. Both designs run the same scenarios and make the same
//! promises.
//!
//! # What it does not do
//! Only operations travel: the library's states contain randomly seeded maps.

use wrack_design_kit::crash_recovery;
use wrack_history::catalogue::DesignInfo;
use wrack_sim::{Cluster, Design, Flow, NodeId, Wire};

use crate::crdt::{self, FACTS, FAILPOINTS, GOSSIP, Kind, Peer, REPLICAS, SITUATIONS, regions};

pub struct CrdtsLibrary;

const INFO: DesignInfo = DesignInfo {
    name: "crdts",
    codes: &["P15"],
    title: "Conflict-free replicated carts, implemented by the crate `crdts`",
    doc: "Like the design `crdt` with carts and operations, but the counter (PNCounter) and the \
          set (Orswot) are those of the crate `crdts`, version 7. The number of each region is its \
          actor in the library.\n\n\
          The promise is that of `crdt`. Replicas that have received the same updates return the \
          same values at any time. The final value contains all acknowledged updates, and no \
          acknowledged update is lost.",
    failpoints: FAILPOINTS,
    facts: FACTS,
    situations: SITUATIONS,
    functions: &["read", "add", "remove", "increment"],
    parameters: &[REPLICAS, GOSSIP],
    guarantees: &["ASSERT", "CONV", "CRDT", "LIVE", "LOST", "SEC"],
    tolerates: crash_recovery!("not workload.name!=cart"),
    nodes: regions,
    sources: &["The crate crdts, https://docs.rs/crdts"],
    ..DesignInfo::BLANK
};

impl Design for CrdtsLibrary {
    type Peer = Peer;
    type Node = Flow<Wire<Peer>>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Self::Node {
        crdt::boot(cluster, id, crdt::correct(&cluster.settings, Kind::CratesCart))
    }
}
