//! The messages between the nodes.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wrack_design_kit::{Applied, Cell};
use wrack_sim::{Idempotency, NodeId, Reply, Request, Wire};

use super::state::State;

pub type Message = Wire<Peer>;

/// A client's command, with the identity by which the store recognises a duplicate.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Command {
    /// The client's key, or one from the owner's number and the position in its log.
    pub identity: Idempotency,
    pub request: Arc<Request>,
}

/// A message between nodes. Each one may be lost, duplicated or delayed. An answer names its
/// request, and repeating a request is harmless.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Peer {
    /// Owner to lease service: asks for ownership, or renews it. One bid is one attempt to become owner.
    Acquire {
        /// A random number that identifies the attempt.
        bid: u64,
        /// When it was sent, on the sender's clock. The grant returns it.
        sent_ns: u64,
    },
    /// Lease service to owner: grants ownership for the length of a lease from `sent_ns` on.
    Granted {
        /// The bid that won.
        bid: u64,
        /// When that bid was sent.
        sent_ns: u64,
        /// Higher than that of any other bid before.
        epoch: u64,
    },
    /// Lease service to owner: another node is owner.
    Refused { holder: NodeId },
    /// Owner to store: makes the store reject every lower epoch from now on, and requests its state.
    Load {
        /// The owner's epoch.
        epoch: u64,
    },
    /// Store to owner: the whole state.
    Loaded {
        /// The epoch that requested it.
        epoch: u64,
        /// The state as lower epochs left it.
        state: Arc<State>,
    },
    /// Owner to store: commands to execute, in this order.
    Write {
        /// The owner's epoch.
        epoch: u64,
        /// The number of the first command within the epoch, from 1.
        first: u64,
        commands: Arc<[Command]>,
    },
    /// Store to owner: all commands up to this one are durable.
    Accepted {
        /// The epoch of the commands.
        epoch: u64,
        /// The number of the last accepted command within it.
        serial: u64,
    },
    /// Owner to store: asks whether a higher epoch has loaded.
    Confirm {
        /// The owner's epoch.
        epoch: u64,
        /// The number of this query.
        round: u64,
    },
    /// Store to owner: no higher epoch had loaded when this query arrived.
    Confirmed {
        /// The epoch that asked.
        epoch: u64,
        /// The number of that query.
        round: u64,
    },
    /// Store to owner: a higher epoch has loaded.
    Fenced {
        /// The epoch that is over.
        epoch: u64,
    },
    /// Blind writer to store: requests the value of a key.
    Get(Arc<Request>),
    /// Store to blind writer: the value of the key.
    Got(Arc<Request>, Cell),
    /// Blind writer to store: replaces the value of the key, regardless of changes since it was read.
    Put(Arc<Overwrite>),
    /// Store to blind writer: the value is replaced. A retry gets the reply of the first attempt.
    Stored(Arc<Request>, Reply),
}

/// A write that contains a new value instead of a command, so it ignores what it overwrites.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Overwrite {
    pub request: Arc<Request>,
    /// The new value of the key.
    pub cell: Cell,
    /// The outcome of the command, as its writer computed it.
    pub applied: Applied,
}
