//! Sharding: every key has one owner at a time, also while its data move to another shard.
//!
//! ```text
//!   client ── write ──▶ shard 3 ── Forward ──▶ shard 1 { command } fsync            the owner answers
//!          ◀────────────── ok ──────────────────
//!                       shard 1 ── Copy ─────▶ shard 2 { copied } fsync             still serves
//!                       shard 1 { leaving } fsync                                   stops serving
//!                               ── Hand ─────▶ shard 2 { taken } fsync              serves, epoch + 1
//!                                              shard 2 ── Moved ──▶ all shards
//! ```
//! A move of a slot takes a while, and clients continue to write. Only a shard that has received the handover owns
//! the slot, and the previous owner sends it only after it has stopped serving for good.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `shard` | stop serving a slot before it is handed over | `old_owner_accepts` |
//! | `shard` | check the own ownership, even if another shard forwarded the request | `stale_map` |
//! | `shard` | move the answers by which retries are recognised with the data | `retries_left_behind` |
//! | `slot` | a copy replaces older values, never newer ones | `backfill_overwrites` |
//! | `shard` | log the end of an ownership durably before another shard can own the slot | a crash would restore it |
//!
//! # Limits
//! Each shard is one node with a disk, where a production system has a replicated group (`raft`). While a shard is
//! down, its slots are not served. A move cannot be cancelled after the old owner has stopped serving. Shards keep
//! their old data of slots that they gave away.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::MILLISECOND;
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};

mod message;
mod shard;
mod slot;

/// The design of sharding with moves under load.
pub struct Sharding;

const INFO: DesignInfo = DesignInfo {
    name: "sharding",
    codes: &["P30"],
    title: "Sharding: every key has one owner at a time, while data move between shards",
    doc: "Keys are spread over slots, and slots over shards. Clients may send a request to any \
          shard, which forwards it to the owner. Every `pass` each shard moves one of its slots to \
          the next shard. It sends a copy and continues to serve. Then it stops, and hands over \
          what has changed since, and the next shard serves the slot under a new epoch. The new \
          owner notifies all shards. A former owner forwards requests of shards that missed the \
          notification.\n\n\
          The guarantees: clients see a single state machine (linearizability) during any number \
          of moves, no acknowledged command is lost in a move, no command takes effect twice, and \
          no shard accepts a write to a slot that it has given away (SPLIT, slot by slot). They \
          hold through crashes and restarts of any node, pauses of any length, clocks that step or \
          drift, and any network fault. Disks must keep what they synced. While a shard is down, \
          its slots are not served.",
    failpoints: &NamedDoc::all([
        ("shard.appended", "a record is in the log of a shard, not yet synced"),
        ("shard.accepted", "a command is durable; its client has no answer yet"),
        ("shard.copied", "a copy is durable; the owner has no confirmation yet"),
        ("shard.left", "the owner has stopped serving a slot; no other shard has it"),
        ("shard.taken", "the next shard owns the slot; no other shard knows that"),
    ]),
    messages: &NamedDoc::all([
        ("forward", "requests on their way to the owner of their slot"),
        ("copy", "copies of slots that are still served, and their confirmation"),
        ("hand", "slots that are handed over, and their confirmation"),
        ("map", "notifications of the new owner of a slot"),
    ]),
    facts: &NamedDoc::all([
        ("accepted", "a shard took a slot, or executed a command on it, under this epoch"),
        ("acknowledged", "a shard executed a command, durably"),
        ("effect", "a command took effect"),
        ("recovered", "a shard that restarted found these commands in its log"),
    ]),
    situations: &NamedDoc::all([
        ("a slot changes hands", "The next shard owns it."),
        (
            "a request follows its slot",
            "It was forwarded to a shard that does not own the slot any more.",
        ),
        (
            "a request waits for a slot that is on its way",
            "The old owner has stopped serving it, and the next one has not confirmed it yet.",
        ),
    ]),
    functions: wrack_design_kit::FUNCTIONS,
    guarantees: &["ASSERT", "DUP", "LIN", "LIVE", "LOST", "LUPD", "PHANTOM", "SPLIT"],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Redis Cluster specification (hash slots, configuration epochs)",
        "Corbett et al.: Spanner: Google's Globally-Distributed Database, OSDI 2012, section 2.2 (movedir)",
        "Das et al.: Albatross: Lightweight Elasticity in Shared Storage Databases, VLDB 2011",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A shard stores all values of a copy that it receives, even over newer ones. A copy that
        /// arrives twice or late restores values that have been overwritten since the slot arrived.
        BackfillOverwrites = "backfill_overwrites",
        /// A shard serves its slot until it learns that the next shard has it. What it accepts
        /// after the handover is acknowledged, but not on the shard that serves the later requests.
        OldOwnerAccepts = "old_owner_accepts",
        /// The data move, but the answers by which retries are recognised do not. A command that
        /// was executed before the move, and whose answer was lost, is executed again after it.
        RetriesLeftBehind = "retries_left_behind",
        /// A shard serves every request that another shard forwards, because it relies on the map
        /// of that shard. If the map is outdated, the request is served from outdated data.
        StaleMap = "stale_map",
    }
    parameters {
        /// number of shards, named shard-1, shard-2 …
        shards: usize = integer((1, 100), 4).drawn_from(2, 7),
        /// number of shards that have slots at first; the others are new and empty
        filled: usize = integer((1, 100), 100).drawn_from(1, 100),
        /// number of slots that the keys are spread over
        slots: usize = integer((1, 1_000), 16).drawn_from(4, 16),
        /// interval at which a shard moves one of its slots to the next shard
        pass: u64 = duration(500 * MILLISECOND)
            .drawn_from(50 * MILLISECOND as i64, 500 * MILLISECOND as i64),
    }
    nodes { "shard" * shards }
}

impl Design for Sharding {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, _: NodeId) -> Flow<Message> {
        let rules = Rules::of(cluster);
        Flow::new(move |cx| shard::shard(cx, rules))
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Forward(_) => "forward",
            Peer::Copy { .. } | Peer::Copied { .. } => "copy",
            Peer::Hand(_) | Peer::Taken { .. } => "hand",
            Peer::Moved { .. } => "map",
        }
    }
}

#[cfg(test)]
mod tests;
