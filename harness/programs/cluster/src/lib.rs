//! Runs scenarios on real programs.
//!
//! | module | job |
//! |---|---|
//! | [`launcher`] | adds a system to the runner's catalogue, and starts its runs in real or virtual time |
//! | [`maelstrom`] | runs programs that speak Maelstrom's protocol as nodes of the simulator |
//! | `images` | fetches, verifies and unpacks container images; needs Linux and the feature `images` |
//!
//! The other modules execute one run of a system. Each member is a process on an isolated host of [`wrack_isolated_hosts`].
//! The clients are the simulator's clients, and their requests are translated into calls to the system. The nemesis acts
//! through the same [`World`](wrack_sim::World) as in a simulated run.
//!
//! ```text
//!   wrack_sim::Client ── Request ─▶ Route ─▶ Line: requests in a Protocol, or a program ─▶ switch ─▶ host: a member
//!        │        ◀── Response ──                                          ▲
//!        ▼                                                                 │ link rules, kill, pause
//!   one Recorder: history, facts ◀──────────── Controller: the nemesis ────┘
//! ```
//! Without isolated hosts, TCP proxies take the place of the switch.
//!
//! A client sends a change again only if the previous attempt certainly had no effect, or if the system file
//! calls it idempotent. Reads are retried after any failure.
//!
//! In real time, a run takes as long as its scenario, and two runs with the same seed differ. In virtual time, the same code
//! runs as the director of [`wrack_virtual_time`], which takes the place of the switch and of the clocks.
//!
//! `cluster` manages the members, `clients` sends the requests, `faults` applies the faults, and `observe` collects what
//! the history does not show.

#![allow(clippy::disallowed_methods, reason = "time and threads are real here")]

mod activity;
mod clients;
mod cluster;
mod context;
mod driver;
mod faults;
pub mod http_call;
#[cfg(all(feature = "images", target_os = "linux"))]
pub mod images;
pub mod launcher;
pub mod log_errors;
pub mod maelstrom;
mod observe;
mod setup;
mod shared;
mod startup;
mod testbed;
mod visit;

/// Heals the faults that would outlive this process, and finds the faults that a killed process left behind.
pub mod healing {
    pub use crate::faults::journal::{ActiveFault, leftovers};
    pub use crate::faults::ledger::{FinalHeal, heal_all, take_final_heals};
}

pub use clients::padding::Padding;
pub use cluster::log::with_lines;
pub use driver::{RunningSystem, Visited};
pub use setup::{Patience, Setup, Workload};
pub use startup::{NewPlan, Plan, Started, Startup};

#[cfg(test)]
mod tests {
    use std::path::Path;

    use wrack_history::Catalogue;
    use wrack_scenario::Subject;

    use crate::Workload;
    use crate::cluster::net::Open;
    use crate::context::SystemContext;

    /// A catalogue with the functions `read`, `write` and `cas`.
    pub(crate) fn names() -> Catalogue {
        let workloads = vec![wrack_sim::workloads::register::ENTRY.info];
        Catalogue { workloads, ..Catalogue::default() }
    }

    /// Three members with registers, and these lines in `[system.client]`.
    pub(crate) fn context(client: &str) -> SystemContext {
        context_of("command = \"serve\"", client)
    }

    pub(crate) fn context_of(system: &str, client: &str) -> SystemContext {
        context_in(Path::new("two words"), system, client)
    }

    pub(crate) fn context_in(folder: &Path, system: &str, client: &str) -> SystemContext {
        let text =
            format!("[system]\n{system}\n[system.client]\nurl = \"http://{{address}}\"\n{client}");
        let mut system = wrack_scenario::read_system("a.toml", &text, &names()).unwrap();
        system.secrets.fetch(|_| None).unwrap();
        let workload = Workload { model: "cas-register".into(), ..Workload::default() };
        SystemContext::new(
            &Subject::new(system, folder.into()),
            &workload,
            &Open::default(),
            folder,
        )
    }
}
