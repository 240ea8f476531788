//! Runs a scenario on real programs, in real or in virtual time.
//!
//! [`system::fit()`] adapts a scenario to a system, and [`register`] adds the system to the catalogue
//! of the runner. Each run then starts processes and writes their logs: [`system`] does so directly,
//! and [`supervised`] under the supervisor of virtual time. What the programs logged, sent and lost
//! becomes part of the record and of its judgements.

mod judge;
mod listing;
mod memoized;
mod programs;
mod strace;
pub mod supervised;
pub mod system;

pub use listing::read_listing;
use wrack_runner::Catalogue;
use wrack_scenario::System;

pub use crate::healing;

/// Adds a system to a catalogue, for the scenarios that were [fitted](system::fit()) to it.
#[must_use]
pub fn register(catalogue: Catalogue, system: &System) -> Catalogue {
    catalogue.system(system, |order| system::execute(order).record, judge::execute_and_judge)
}
