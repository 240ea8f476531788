//! Runs a scenario with one seed, and judges the run or a recorded history.
//!
//! A [`Case`] and a seed give a [`RunRequest`]. [`drive`] executes the request and returns a [`Record`], and [`judge`]
//! turns the record into a result with its verdict and SLOs. On the simulator, the result depends only on the scenario,
//! the variant, the seed and the revision.
//!
//! [`recorded`] judges a history that another program recorded, and [`coverage`] counts the functions of a real program
//! that runs have entered.
//!
//! This crate starts designs, architectures and tokio services. `wrack-cluster` adds real programs, as entries of the
//! [`Catalogue`].

mod account;
mod actions;
pub mod architecture;
mod budget;
mod case;
pub mod catalogue;
pub mod clients;
pub mod coverage;
mod demand;
mod design;
pub mod determinism;
pub mod drive;
mod early;
pub mod excerpt;
mod functions;
pub mod judge;
mod monitor;
pub mod parallel;
pub mod progress;
mod record;
pub mod recorded;
mod request;
pub mod result;
mod routes;
#[cfg(test)]
mod schema_tests;
#[cfg(feature = "service")]
mod service;
mod short_load;
pub mod staleness;
pub mod states;
pub mod swarm;
pub mod timing;
pub mod tuning;
pub mod undirected;
mod unread_clocks;
mod unsent;
pub mod vacuity;
pub mod variation;
mod waiver;
pub mod watch;

pub use budget::lack_of_memory;
pub use case::{Case, Purpose, Reached, Unconfirmed};
pub use catalogue::{Catalogue, Own};
pub use judge::STATES_MAX;
pub use record::{Observed, Record, modelled};
pub use request::{RunRequest, Sampling, phases};
pub use wrack_engines::engines;
pub use wrack_nemesis::profile as fault_profile;
pub use wrack_sim::driver::Refusal;
