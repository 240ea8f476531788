//! The crate `yrs` as a design: the texts of the design [`crate::crdt`], implemented by a widely
//! used library (Yjs, in Rust).
//!
//! ```text
//! region-1 ── update of the document, in the library's own form ──▶ region-2
//! ```
//! Replicas, logs and anti-entropy are those of `crdt`. The list of words and the merge of
//! concurrent edits are the library's. Both designs run the same scenarios and make the same
//! promises.
//!
//! # What it does not do
//! Words are whole numbers. Only the library's list is used. Its maps keep the last writer's value,
//! which is the promise of `last-writer-wins`.

use wrack_design_kit::crash_recovery;
use wrack_history::catalogue::DesignInfo;
use wrack_sim::{Cluster, Design, Flow, NodeId, Wire};

use crate::crdt::{
    self, FACTS, FAILPOINTS, FORM, GOSSIP, Kind, Peer, REPLICAS, SITUATIONS, regions,
};

pub struct YrsLibrary;

const INFO: DesignInfo = DesignInfo {
    name: "yrs",
    codes: &["P15"],
    title: "Texts with concurrent edits, implemented by the crate `yrs` (Yjs)",
    doc: "Like the design `crdt` with texts, but the list of words is that of the crate `yrs`, \
          version 0.28, which merges with the algorithm YATA. The number of each region determines \
          its client id in the library.\n\n\
          The promise is that of `crdt`. Replicas that have received the same updates return the \
          same words in the same order at any time. The final text contains every acknowledged \
          word that was not removed, exactly once, and no acknowledged update is lost.",
    failpoints: FAILPOINTS,
    facts: FACTS,
    situations: SITUATIONS,
    functions: &["read", "add", "remove"],
    parameters: &[FORM, REPLICAS, GOSSIP],
    guarantees: &["ASSERT", "CONV", "CRDT", "LIVE", "LOST", "SEC"],
    tolerates: crash_recovery!(
        "not workload.name!=text",
        // A retry at another region inserts the words a second time.
        "not client.attempts>1",
    ),
    nodes: regions,
    sources: &[
        "The crate yrs, https://docs.rs/yrs",
        "Nicolaescu et al.: Near Real-Time Peer-to-Peer Shared Editing on Extensible Data Types, 2016",
    ],
    ..DesignInfo::BLANK
};

impl Design for YrsLibrary {
    type Peer = Peer;
    type Node = Flow<Wire<Peer>>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Self::Node {
        crdt::boot(cluster, id, crdt::correct(&cluster.settings, Kind::YrsWords))
    }
}
