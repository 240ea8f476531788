//! Conflict-free replicated data: regions serve clients locally, and replicas converge.
//!
//! ```text
//!   client ── add milk ──▶ region-1 ── fsync ──▶ log                    answered without the other regions
//!          ◀───── ok ─────    │
//!                             ├── Shipment(updates) ──▶ region-2        as operations, deltas or states
//!                             ╳   partition             region-3
//!                             ◀── Digest(vector) ────── region-3        all updates that region-3 has
//!                             ├── Shipment(updates) ──▶ region-3        the missing ones
//! ```
//! An update is durable at one replica and then travels to the others, in any order and any number
//! of times. The types allow this: concurrent updates commute, or their states merge. No replica
//! waits for another, so every region serves its clients through any partition. In exchange,
//! replicas may return different values until they have the same updates.
//!
//! | where | rule | without it |
//! |---|---|---|
//! | `store` | apply an operation once | `op_no_dedupe` |
//! | `types/g_counter` | merge takes the greater count of each replica | `bad_merge` |
//! | `types/dotted` | an element that the other side has seen and no longer has was removed | `naive_set_remove` |
//! | `types/rga` | an edit refers to words by their identifiers | `place_not_name` |
//! | `types/mv_register` | compare versions by the writes that their writers had seen | `scalar_version` |
//! | `tombstones` | a tombstone expires only after every replica has the removal | `tombstones_expire_early` |
//! | `store` | reject updates that leave a gap | an effect arrives before its cause |
//! | `replica` | forward and answer only durable updates | two updates get the same number |
//!
//! The types are plain library code in [`types`].
//!
//! # What it does not do
//! A command that is retried at another replica, before that replica has received the first
//! attempt, becomes a second update: a counter then counts twice. Use one attempt, or an authority,
//! where that matters. Logs are never compacted. Membership is fixed. The design
//! enforces no rule over several objects and no lower bound of a counter: two regions may each sell
//! the last ticket.

mod flaws;
mod libraries;
mod message;
mod object;
mod placed_words;
mod replica;
mod scalar_register;
mod store;
#[cfg(test)]
mod tests;
mod tombstones;
pub mod types;

use wrack_design_kit::declare::Declared;
use wrack_design_kit::{crash_recovery, declare_rules};
use wrack_history::catalogue::{
    Contradiction, DesignInfo, NamedDoc, ParameterInfo, ParameterKind, Tolerance,
};
use wrack_history::duration::MILLISECOND;
use wrack_history::{Settings, SmolStr};
use wrack_sim::{Cluster, Design, Flow, NodeId};

use message::Form;
pub use message::Peer;
pub(crate) use object::Kind;
use object::Object;
use replica::{Message, replica};
pub(crate) use store::Behaviour;
use tombstones::Expiry;

pub struct Crdt;

const INFO: DesignInfo = DesignInfo {
    name: "crdt",
    codes: &["P03", "P15"],
    title: "Conflict-free replicated data: regions answer locally, and replicas converge",
    doc: "Each region has a replica that accepts updates and answers reads locally. An update is \
          identified by its replica and a number. The replica makes it durable, answers the \
          client, and sends the update to the other replicas. Periodically each replica sends \
          another one a digest of all its updates, a version vector, and receives the updates that \
          it lacks. Updates travel in one of three forms: as operations, which are applied once \
          and in causal order; as deltas; or as whole states that are merged.\n\n\
          There are five types of objects. A counter has one count per replica, up and down. In a \
          set, an add wins over a remove that has not seen it. A cart is a set and a counter. A \
          register keeps all concurrently written values. In a text, each word keeps its position \
          after the word that it was inserted after.\n\n\
          The promise: replicas that have received the same updates return the same values at any \
          time (strong eventual consistency). The final value contains all acknowledged updates, \
          and no acknowledged update is lost. This holds through partitions of any length, \
          crashes, arbitrarily wrong clocks, and any network faults. It needs disks that keep \
          synced data.",
    failpoints: FAILPOINTS,
    facts: FACTS,
    situations: SITUATIONS,
    functions: &["read", "write", "add", "remove", "increment"],
    parameters: &[
        ParameterInfo::choice(
            "objects",
            &["cart", "counter", "register", "set", "text"],
            "cart",
            "the type of each key's object: a cart takes increment, add and remove, a counter \
             increment, a set add and remove, a register write, a text add and remove",
        ),
        FORM,
        REPLICAS,
        GOSSIP,
        ParameterInfo::optional(
            "tombstone_ttl",
            ParameterKind::Duration,
            "how long a set or cart remembers a removal; the reference also waits until every \
             replica has it. By default, tombstones never expire",
        )
        .contradicted_by(check_tombstones),
    ],
    guarantees: &["ASSERT", "CONV", "CRDT", "LIVE", "LOST", "SEC"],
    tolerates: crash_recovery!(
        "not workload.name=append-set and design.objects!=set",
        "not workload.name=cart and design.objects!=cart",
        "not workload.name=counter and design.objects!=counter",
        "not workload.name=register and design.objects!=register",
        "not workload.name=text and design.objects!=text",
        // A retry at another region inserts the words a second time.
        "not workload.name=text and client.attempts>1",
    ),
    nodes: regions,
    sources: &[
        "Shapiro, Preguiça, Baquero and Zawirski: Conflict-Free Replicated Data Types, SSS 2011",
        "Almeida, Shoker and Baquero: Delta State Replicated Data Types, JPDC 2018",
        "DeCandia et al.: Dynamo: Amazon's Highly Available Key-Value Store, SOSP 2007",
        "Parker et al.: Detection of Mutual Inconsistency in Distributed Systems, 1983",
        "Preguiça et al.: Dotted Version Vectors, 2010",
        "Roh, Jeon, Kim and Lee: Replicated Abstract Data Types, JPDC 2011",
        "Demers et al.: Epidemic Algorithms for Replicated Database Maintenance, PODC 1987",
    ],
    ..Rules::INFO
};

declare_rules! {
    variants {
        /// A merge copies the counts of the incoming state instead of keeping the larger count, so
        /// an outdated state sets the counter back. This applies when `form` is states or deltas.
        BadMerge = "bad_merge",
        /// A merge takes the union of both sets, so an item that one replica removed comes back
        /// from the other, as in Dynamo's shopping cart. This applies when `form` is states.
        NaiveSetRemove = "naive_set_remove",
        /// Replicas do not deduplicate operations, so an increment that is delivered twice is
        /// counted twice. This applies when `form` is operations.
        OpNoDedupe = "op_no_dedupe",
        /// A text edit refers to a position instead of a stable ID. A concurrent insert shifts the
        /// positions, so the same edit has different results on two replicas. This applies when
        /// `objects` is text and `form` is operations.
        PlaceNotName = "place_not_name",
        /// A register has a single version number instead of a version vector, so it cannot detect
        /// concurrent writes. The higher number silently wins, and on a tie each replica keeps its
        /// own value.
        ScalarVersion = "scalar_version",
        /// The record of a removal (its tombstone) expires after `tombstone_ttl`, 500 ms by
        /// default, even if a replica has not seen it yet. That replica then brings the item back,
        /// as in Cassandra after `gc_grace_seconds`. This applies when `form` is states.
        TombstonesExpireEarly = "tombstones_expire_early",
    }
}

/// The lifetime of a tombstone in `tombstones_expire_early`, unless the scenario sets one.
const EARLY_TTL_NS: u64 = 500 * MILLISECOND;

fn check_tombstones(settings: &Settings) -> Option<Contradiction> {
    settings.duration("tombstone_ttl")?;
    let reason = if !matches!(settings.choice("objects")?.as_str(), "cart" | "set") {
        "`tombstone_ttl` applies only to sets and carts: set `objects` to \"set\" or \"cart\""
    } else if settings.choice("form")? != "states" {
        "`tombstone_ttl` applies only if replicas exchange their states: add `form = \"states\"`"
    } else {
        return None;
    };
    Some(Contradiction { parameter: "tombstone_ttl", reason })
}

pub(crate) const FAILPOINTS: &[NamedDoc] = &NamedDoc::all([
    ("replica.appended", "updates are on the log, not yet synced"),
    ("replica.durable", "updates are durable; no client has a response yet"),
    ("replica.answered", "the clients have their responses; no peer has the updates yet"),
]);

pub(crate) const SITUATIONS: &[NamedDoc] =
    &[NamedDoc::new("a shipment leaves a gap", "An earlier update has not arrived.")];

pub(crate) const FACTS: &[NamedDoc] = &NamedDoc::all([
    ("acknowledged", "a replica acknowledged an update to its client, or answered a read of a sum"),
    ("delivered", "a replica applied updates, its own or another's"),
    ("recovered", "a restarted replica found these updates on its log"),
]);

/// The form in which updates travel.
pub(crate) const FORM: ParameterInfo = ParameterInfo::choice(
    "form",
    &["operations", "deltas", "states"],
    "operations",
    "the form in which updates travel between replicas",
);

pub(crate) const REPLICAS: ParameterInfo = ParameterInfo::integer(
    "replicas",
    (2, 100),
    3,
    "number of replicas, named region-1, region-2 …",
)
.drawn_from(2, 5);

/// The interval between digests.
pub(crate) const GOSSIP: ParameterInfo = ParameterInfo::duration(
    "gossip",
    200 * MILLISECOND,
    "average interval at which a replica sends a digest to one of the others; varies by up to half",
)
.drawn_from(50 * MILLISECOND as i64, 200 * MILLISECOND as i64);

pub(crate) const TOLERATES: &[Tolerance] = crash_recovery!();

/// The names of the replicas.
pub(crate) fn regions(settings: &Settings) -> Vec<SmolStr> {
    let replicas = settings.integer("replicas").unwrap_or(3);
    (1..=replicas).map(|number| format!("region-{number}").into()).collect()
}

/// A replica that works as `behaviour` says.
pub(crate) fn boot(cluster: &Cluster, id: NodeId, behaviour: Behaviour) -> Flow<Message> {
    let peers = cluster.servers().filter(|peer| *peer != id).collect();
    let gossip_ns = cluster.duration("gossip");
    let behaviour = Behaviour { marks_digests: cluster.conditions.has_queues, ..behaviour };
    Flow::new(move |cx| replica(cx, behaviour, peers, gossip_ns))
}

/// The behaviour of a replica without a flaw.
pub(crate) fn correct(settings: &Settings, kind: Kind) -> Behaviour {
    let form = match settings.choice("form").as_deref() {
        Some("deltas") => Form::Deltas,
        Some("states") => Form::States,
        _ => Form::Operations,
    };
    let expiry =
        settings.duration("tombstone_ttl").map(|ttl_ns| Expiry { ttl_ns, waits_for_peers: true });
    Behaviour {
        kind,
        form,
        no_dedupe: false,
        merge: Object::merge,
        wall_clock: false,
        marks_digests: false,
        expiry,
    }
}

impl Variant {
    /// The correct behaviour with the flaw of this variant.
    fn change(self, correct: Behaviour) -> Behaviour {
        match (self, correct.kind) {
            (Self::BadMerge, _) => Behaviour { merge: flaws::take_counts, ..correct },
            (Self::NaiveSetRemove, _) => Behaviour { merge: flaws::unite_elements, ..correct },
            (Self::OpNoDedupe, _) => Behaviour { no_dedupe: true, ..correct },
            (Self::PlaceNotName, Kind::Text) => Behaviour { kind: Kind::Placed, ..correct },
            (Self::ScalarVersion, Kind::Siblings) => Behaviour { kind: Kind::Scalar, ..correct },
            (Self::TombstonesExpireEarly, _) => {
                let ttl_ns = correct.expiry.map_or(EARLY_TTL_NS, |expiry| expiry.ttl_ns);
                Behaviour { expiry: Some(Expiry { ttl_ns, waits_for_peers: false }), ..correct }
            }
            _ => correct,
        }
    }
}

impl Design for Crdt {
    type Peer = Peer;
    type Node = Flow<Message>;
    const INFO: &'static DesignInfo = &INFO;

    fn boot(cluster: &Cluster, id: NodeId) -> Flow<Message> {
        let kind = match cluster.settings.choice("objects").as_deref() {
            Some("counter") => Kind::Counter,
            Some("register") => Kind::Siblings,
            Some("set") => Kind::Set,
            Some("text") => Kind::Text,
            _ => Kind::Cart,
        };
        boot(cluster, id, Rules::of(cluster).variant.change(correct(&cluster.settings, kind)))
    }
}
