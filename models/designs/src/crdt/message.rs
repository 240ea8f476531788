//! The messages between replicas, which are also the records on their disks.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_sim::{Idempotency, Tag};

use super::object::{Object, Operation};
use super::types::{Stamp, VersionVector};

/// A message between replicas.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Peer {
    /// A version vector that covers all updates of the sender, and their checksum.
    Digest(Arc<VersionVector>, u64),
    /// Updates that the receiver may lack.
    Shipment(Arc<Shipment>),
    /// A digest that lets the receiver tell lost shipments from those that still wait in a queue.
    MarkedDigest {
        /// As in `Digest`.
        vector: Arc<VersionVector>,
        /// As in `Digest`.
        checksum: u64,
        /// What the sender has shipped to the receiver so far.
        sent: Mark,
        /// The last `sent` that the sender got from the receiver.
        heard: Mark,
    },
}

/// A position in the stream of shipments from one replica to another.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Mark {
    /// How often the replica had started again from an earlier update.
    pub rewinds: u64,
    /// It had sent all updates of its log before this index.
    pub until: usize,
}

/// Updates in causal order: each comes after those that its origin had. Also a record of the log.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Shipment {
    pub updates: Vec<Arc<Update>>,
    /// The states of the changed objects, if `updates` carry no changes themselves
    /// ([`Change::InState`]).
    pub states: Vec<(SmolStr, Object)>,
}

/// An update: what a replica accepted from a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Update {
    /// Its identifier among all updates of all keys, and the time at its origin.
    pub stamp: Stamp,
    /// The updates that its origin had before.
    pub past: VersionVector,
    pub key: SmolStr,
    /// The harness's identifier of the operation.
    pub tag: Tag,
    /// The idempotency key, by which a retry is recognised.
    pub identity: Option<Idempotency>,
    pub change: Change,
}

/// The change of an object, in one of three forms.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Change {
    /// An operation, to be applied once.
    Operation(Operation),
    /// A small state, to be merged.
    Delta(Object),
    /// The change is contained in the object's state in the same shipment.
    InState,
}

/// The form in which updates travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// As operations.
    Operations,
    /// As deltas.
    Deltas,
    /// As whole states.
    States,
}
