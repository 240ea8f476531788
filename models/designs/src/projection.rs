//! Event-driven projections: one owner writes, events update copies, and copies repair themselves.
//!
//! ```text
//!   client ── write ──▶ projection ── Command ──▶ owner ── log ── fsync
//!          ◀──────────────── ok ─────────────────   │
//!                                                Publish(8)
//!                                                   ▼
//!                       projection ◀── Event(8) ── bus ── Event(8) ──▶ projection …
//!   client ── read ───▶ projection                                     answered from its own copy
//!                       projection ── Compare(applied 7) ──▶ owner     at a gap, and periodically
//!                                  ◀── Missing(8, 9, 10) ──
//! ```
//! Most operations are reads, from distant clients, so each location has its own copy. The copy is
//! behind the owner by the delay of the events.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `owner` | publish each change immediately | `polling` |
//! | `view` | apply an event only if it is newer | `unordered_apply` |
//! | `view` | request the missing events of a gap before applying later ones | `no_resync` |
//! | `view` | compare with the owner periodically | a lost latest event stays missing |
//! | `owner` | publish only durable changes | copies contain changes that never took effect |
//!
//! # What it does not do
//! A session that moves from one projection to another may read older values there, and a client
//! may read a value from before its own write. Read-your-writes and monotonic reads are not
//! promised. The owner is a single point of failure for writes. The owner of `single-writer` could
//! take its place.

use wrack_design_kit::declare::Declared;
use wrack_design_kit::declare_rules;
use wrack_history::catalogue::{DesignInfo, NamedDoc};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use self::message::{Message, Peer};
use self::view::View;
use crate::named;

mod message;
mod owner;
mod view;

/// Event-driven projections as a design.
pub struct Projection;

const INFO: DesignInfo = DesignInfo {
    name: "projection",
    codes: &["P04", "P26"],
    title: "Event-driven projections: copies that follow an owner and detect missed events",
    doc: "One owner executes all commands, logs them, and publishes each change as an event on a \
          bus without storage. Projections apply the events to their own copies and answer all \
          reads from them. Events have consecutive numbers. A projection ignores events that it \
          has already applied, holds back those after a gap, and requests the missing ones from \
          the owner. A reconciler in each projection also compares with the owner periodically, \
          because the loss of the latest event leaves no gap.\n\n\
          The promise: a read is never older than the bound (bounded staleness). Each copy equals \
          the result of the changes up to its offset (no drift). The changes of a key are applied \
          in order, and no durable version goes back. After all faults have ended, all copies \
          agree. Each acknowledged command takes effect exactly once. This holds for any loss, \
          duplication and reordering of events, and through crashes and restarts of any node. The \
          staleness depends on the delays of the network and the reconciler, so each scenario sets \
          its bound. There are no session guarantees. LOST is not promised, because it checks the \
          final reads, which come from copies here. MISS and MONO check the owner instead.",
    failpoints: &NamedDoc::all([
        ("owner.appended", "a command is on the log, not yet synced"),
        ("owner.committed", "the command is durable; no node has a response yet"),
        ("owner.answered", "the client has its response; the event is not published yet"),
        ("bus.received", "the bus has an event; no projection has it yet"),
        ("projection.received", "an event has arrived; it is not applied yet"),
        ("projection.appended", "events are applied; their records are not yet synced"),
    ]),
    messages: &NamedDoc::all([
        ("command", "a client's command for the owner"),
        ("publish", "an event for the bus"),
        ("event", "an event for a projection"),
        ("resync", "a request for missing events, and the response"),
    ]),
    facts: &NamedDoc::all([
        ("derived", "a projection applied an event"),
        ("durable", "a version is on a disk"),
        ("effect", "a command took effect at the owner"),
    ]),
    situations: &NamedDoc::all([
        ("a gap is noticed", "An event arrives before an earlier one."),
        ("a retried command is recognised", "The owner has already executed it."),
        ("an old event is ignored", "The projection has already applied it."),
    ]),
    functions: &["read", "write", "cas", "increment"],
    guarantees: &[
        "ASSERT", "CONV", "DRIFT", "DUP", "LIVE", "MISS", "MONO", "ORD", "PHANTOM", "STALE",
    ],
    tolerates: crate::crash_recovery!(),
    sources: &[
        "Kleppmann: Designing Data-Intensive Applications, 2017, chapter 11",
        "Fowler: What do you mean by “Event-Driven”?, 2017 (event-carried state transfer)",
        "Helland: Immutability Changes Everything, CIDR 2015",
        "Kreps: The Log, 2013",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A projection applies each event that is newer than the last one, without checking for a
        /// gap. A lost event leaves a wrong value until its key changes again. The reconciler does
        /// not detect this, because it compares offsets. Search indexes miss documents in this way
        /// until they are rebuilt.
        NoResync = "no_resync",
        /// The owner publishes no events: each projection requests the new ones every `poll`. This
        /// is simple and correct, but slow to update, and the staleness grows when an operator
        /// raises the interval because the database is busy.
        Polling = "polling",
        /// A projection applies every event as if it were new. A delayed or duplicated event
        /// restores an old value: a webhook that was delivered again and reopened a closed order.
        UnorderedApply = "unordered_apply",
    }
    parameters {
        /// number of projections, named projection-1, projection-2 …
        projections: usize = integer((1, 50), 3).drawn_from(2, 3),
        /// interval between two comparisons with the owner
        reconcile: u64 = duration(500 * MILLISECOND)
            .drawn_from(200 * MILLISECOND as i64, 500 * MILLISECOND as i64),
        /// the same interval in the variant `polling`
        poll: u64 = duration(12 * SECOND),
    }
    nodes { "projection" * projections, "owner", "bus" }
}

impl Design for Projection {
    type Peer = Peer;
    type Node = Server;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Server {
        let rules = Rules::of(cluster);
        let (owner, bus) = (named(cluster, "owner"), named(cluster, "bus"));
        if id == owner {
            let bus = (rules.variant != Variant::Polling).then_some(bus);
            return Server::Service(Flow::new(move |cx| owner::owner(cx, bus)));
        }
        if id == bus {
            let projections = Self::entries(cluster);
            return Server::Service(Flow::new(move |cx| owner::bus(cx, projections)));
        }
        Server::View(Box::new(View::new(rules, owner)))
    }

    fn kind(message: &Peer) -> &'static str {
        match message {
            Peer::Command(_) => "command",
            Peer::Publish(_) => "publish",
            Peer::Event(_) => "event",
            Peer::Compare { .. } | Peer::Missing { .. } => "resync",
        }
    }

    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().take(Rules::of(cluster).projections).collect()
    }
}

wrack_sim::nodes! {
    /// A node of the design.
    pub enum Server: Message {
        /// A projection.
        View(Box<View>),
        /// The owner, or the bus.
        Service(Flow<Message>),
    }
}

#[cfg(test)]
mod tests;
