//! The messages between the services and the store.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Applied, Cell};
use wrack_sim::{Reply, Request, Wire};

pub type Message = Wire<Peer>;

/// The value of a key, and its version.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Versioned {
    /// The number of changes so far; 0 before the first.
    pub version: u64,
    /// The value.
    pub cell: Cell,
}

/// A value that a service has computed, and the version from which it was computed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Write {
    pub request: Arc<Request>,
    /// The version that was read.
    pub base: u64,
    /// Whether the store must reject the write if the key has another version.
    pub conditional: bool,
    /// The new value of the key.
    pub cell: Cell,
    /// The result of the command, as the service computed it.
    pub applied: Applied,
    /// How many earlier attempts of this request had a conflict.
    pub conflicts: u32,
}

/// A message between nodes. Services are stateless, so a response contains the request that it
/// answers, and repeated requests are harmless.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Peer {
    /// Service to store: read the key of this request.
    Get(Arc<Request>),
    /// Store to service: the value of the key.
    Got(Arc<Request>, Versioned),
    /// Service to store: write this value.
    Put(Arc<Write>),
    /// Service to store: is this still the version (variant `check_then_write`)?
    Check(Arc<Write>),
    /// Store to service: the version is unchanged.
    Unchanged(Arc<Write>),
    /// Store to service: the key has a newer version, so the store did not write.
    Conflict(Arc<Write>, Versioned),
    /// Store to service: the write is durable. A retry gets the reply of the first attempt.
    Stored(Arc<Request>, Reply),
}
