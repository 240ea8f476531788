//! The simulator: the only source of time, randomness and event order in a simulated run.
//!
//! It runs [`Node`]s in virtual time on simulated links, clocks and disks, and applies the faults that a [`Controller`]
//! requests. It does not depend on designs, on the catalogue of faults or on checkers.
//!
//! | subject | modules |
//! |---|---|
//! | what a design implements | [`design`], [`node`], [`flow`], [`wire`] |
//! | the simulated machines | [`engine`], [`network`], [`clock`], [`disk`] |
//! | clients, and the operations that they send | [`client`], [`workloads`] |
//! | the interface for everything that executes a run, including real programs | [`driver`], [`world`], [`record`] |

#![warn(missing_docs)]

mod callbacks;
mod cause;
pub mod chance;
pub mod client;
pub mod clock;
pub mod describe;
pub mod design;
pub mod disk;
pub mod driver;
pub mod engine;
pub mod flow;
mod links;
pub mod member;
mod monitor;
pub mod network;
pub mod node;
pub mod platform;
mod queue;
mod reachability;
pub mod record;
mod short_queue;
mod timers;
pub mod wire;
pub mod workloads;
pub mod world;

pub use callbacks::wait_for_stuck;
pub use chance::Stream;
pub use client::{Client, PlannedOperation};
pub use design::{Cluster, Conditions, Design, Registry};
pub use disk::{Disk, DiskError};
pub use engine::carried::{AnyCarried, Carried};
pub use engine::{Engine, EngineConfig, LimitError};
pub use flow::{Flow, FlowContext};
pub use member::Member;
pub use node::{Context, Control, Cx, MessageClass, Node, NodeId, Tag};
pub use record::{Recorder, Recording, TraceLevel};
pub use wire::{Idempotency, Reply, Request, Response, Wire};
pub use world::{Controller, Observer, Watched, World};
