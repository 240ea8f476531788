//! Conflict-free replicated data types, as plain library code: no node, clock or disk.
//!
//! Every type supports the three forms of the literature, which [`Replicated`] relates:
//!
//! ```text
//! command ── prepare ──▶ operation ── apply ──▶ state        op-based: each once, in causal order
//!                            │                    ▲
//!                            └── delta ──▶ delta ─┤ merge     delta: any order, any number of times
//!                                          state ─┘ merge     state-based: the same, but more data to send
//! ```
//! The module `laws` tests these laws with random executions of every type:
//! - Merge is associative, commutative and idempotent.
//! - Applying an operation has the same result as merging its delta.
//! - Replicas that have received the same operations, in any order and form, have the same state.
//!
//! Sources: Shapiro, Preguiça, Baquero and Zawirski: A Comprehensive Study of Convergent and Commutative
//! Replicated Data Types, 2011; Almeida, Shoker and Baquero: Delta State Replicated Data Types, 2018;
//! Baquero, Almeida and Shoker: Making Operation-Based CRDTs Operation-Based, 2014.

pub mod cart;
pub mod causality;
mod counts;
pub mod dotted;
pub mod g_counter;
pub mod hybrid_clock;
#[cfg(test)]
pub(crate) mod laws;
pub mod lww_map;
pub mod lww_register;
pub mod mv_register;
pub mod or_set;
pub mod pn_counter;
pub mod rga;
pub mod words;

use std::fmt::Debug;

use serde::{Deserialize, Serialize};
use wrack_history::Value;

pub use cart::Cart;
pub use causality::{Context, Dot, ReplicaId, VersionVector};
pub use g_counter::GCounter;
pub use hybrid_clock::{HybridClock, Timestamp};
pub use lww_map::LwwMap;
pub use lww_register::LwwRegister;
pub use mv_register::MvRegister;
pub use or_set::OrSet;
pub use pn_counter::PnCounter;
pub use rga::Rga;
pub use words::Words;

/// A replicated data type in its three forms.
///
/// Shape: a value is one replica's state of one object. The default is the initial object, and the
/// neutral element of [`Replicated::merge`].
pub trait Replicated: Clone + Default + PartialEq + Debug {
    /// A client's command.
    type Command;
    /// A command as it travels: independent of the state of the receiver.
    type Operation: Clone;

    /// Turns a command into an operation, without changing the state.
    fn prepare(&self, command: &Self::Command, stamp: &Stamp) -> Self::Operation;

    /// Applies an operation: each exactly once, and after those that its origin had applied.
    fn apply(&mut self, operation: &Self::Operation);

    /// The operation as a small state to merge. Valid only for the state in which it was prepared.
    fn delta(&self, operation: &Self::Operation) -> Self;

    /// Merges another state: the result is the least state that contains both.
    fn merge(&mut self, other: &Self);

    /// The value that a client reads.
    fn read(&self) -> Value;
}

/// The unique identifier of an operation, and the time at its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    pub dot: Dot,
    /// When it was prepared, on the clock of its origin.
    pub time: Timestamp,
}
