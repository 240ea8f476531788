//! The messages between shards.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Cell, Sessions};
use wrack_history::SmolStr;
use wrack_sim::{NodeId, Request, Wire};

pub type Message = Wire<Peer>;

/// The value of a key, with the version of its last change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Versioned {
    pub key: SmolStr,
    /// The position of this change in the order of its slot, from 1.
    pub version: u64,
    /// The value.
    pub cell: Cell,
}

/// The handover of a slot, with all data that belong to it. The shard that receives it owns the slot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Handover {
    pub slot: u16,
    /// The epoch of the new owner. Each move has an epoch of its own.
    pub epoch: u64,
    /// The number of changes of the slot so far.
    pub version: u64,
    /// The values that have changed since the copy of the new owner, or all of them.
    pub cells: Vec<Versioned>,
    /// The answers by which retries are recognised.
    pub sessions: Sessions,
}

/// A message between shards. Each one may be lost, duplicated or delayed, and repeating it is harmless.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Peer {
    /// A request for the owner of its slot, according to the sender's map.
    Forward(Arc<Request>),
    /// The values of a slot that the receiver will own later. The sender still serves it.
    Copy { slot: u16, number: u64, cells: Arc<[Versioned]> },
    /// That copy is on the sender's disk.
    Copied { slot: u16, number: u64 },
    /// The receiver owns the slot from now on.
    Hand(Arc<Handover>),
    /// The sender has durably owned the slot since this epoch, or has owned it and passed it on.
    Taken { slot: u16, epoch: u64 },
    /// To all shards: the new owner of a slot.
    Moved { slot: u16, epoch: u64, owner: NodeId },
}
