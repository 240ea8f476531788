//! Runs a scenario with a seed, judges the run, and compares it with the expected result.
//!
//! Everything here is a pure function of scenario, variant, seed and version. Only the module
//! [`parallel`] uses several threads.

/// Tests include a module of the benchmarks, which uses this name.
#[cfg(test)]
extern crate self as wrack_runner;

mod budget;
mod case;
pub mod catalogue;
pub mod causes;
pub mod certificate;
pub mod check;
mod clients;
mod demand;
mod design;
pub mod determinism;
pub mod difference;
mod drive;
mod early;
pub mod functions;
pub mod gameday;
pub mod group;
pub mod guide;
pub mod judge;
pub mod metrics;
mod narrator;
mod order;
pub mod outdated;
pub mod parallel;
pub mod picture;
#[cfg(feature = "systems")]
mod programs;
mod record;
pub mod regression;
pub mod resolve;
mod routes;
#[cfg(feature = "service")]
mod service;
pub mod shrink;
pub mod states;
#[cfg(feature = "systems")]
mod strace;
#[cfg(feature = "systems")]
pub mod supervised;
pub mod swarm;
pub mod sweep;
pub mod sweep_errors;
pub mod sweep_places;
#[cfg(feature = "systems")]
pub mod system;
mod timing;
pub mod undirected;
pub mod vacuity;
mod watch;

pub use budget::lack_of_memory;
pub use case::{Case, Reached};
pub use catalogue::{Catalogue, Own};
pub use check::{
    Asked, CheckOptions, Progress, Question, asked, check, check_beside, verify_model,
};
pub use group::objective::ObjectiveSummary;
pub use group::{Group, GroupSummary, Outcome};
pub use judge::{STATES_MAX, refusal};
pub use narrator::replay;
use narrator::{story, why};
pub use wrack_checkers::{ANOMALIES, is_transactional, level_names};
pub use wrack_driver::Refusal;
pub use wrack_engines::engines;
pub use wrack_history::run::{EXTERNAL, VIRTUAL};
pub use wrack_sim::TraceLevel;
