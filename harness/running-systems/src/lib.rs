//! Runs a real system, such as a service of your own, in real time.
//!
//! Each member is a process on an isolated host of [`wrack_isolated_hosts`]. The clients are the simulator's clients, and their
//! requests are translated into calls to the system. The nemesis acts through the same [`World`](wrack_sim::World) as
//! in a simulated run.
//!
//! ```text
//!   wrack_sim::Client ── Request ─▶ Ask: a request, or a program ── frames ─▶ switch ─▶ host: a member
//!        │        ◀── Response ──                                          ▲
//!        ▼                                                                 │ link rules, kill, pause
//!   one Recorder: history, facts ◀──────────── Controller: the nemesis ────┘
//! ```
//! Without isolated hosts, TCP proxies take the place of the switch.
//!
//! A client sends a change again only if the previous attempt certainly had no effect. If no answer arrives, the
//! outcome of the change is unknown. Reads are retried after any failure. Time is real: a run takes as long as its
//! scenario, and two runs with the same seed differ.

#![allow(clippy::disallowed_methods, reason = "time and threads are real here")]

mod answer;
mod ask;
mod callers;
mod client;
mod http;
mod last;
mod leaders;
mod log;
mod members;
mod net;
#[cfg(feature = "postgresql")]
mod postgresql;
mod process;
mod program;
mod proxies;
mod ready;
#[cfg(feature = "redis")]
mod redis;
mod requests;
mod run;
mod shared;
mod world;

pub use log::logged;
pub use run::{Delivered, Last, Order, run};

#[cfg(test)]
mod tests {
    use wrack_history::Catalogue;

    /// A catalogue with the functions `read`, `write` and `cas`.
    pub(crate) fn names() -> Catalogue {
        let workloads = vec![wrack_workloads::register::ENTRY.info];
        Catalogue { workloads, ..Catalogue::default() }
    }
}
