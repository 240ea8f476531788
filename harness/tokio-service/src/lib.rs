//! Runs tokio services on turmoil.
//!
//! A [`Service`] defines how a host starts, and turns an operation into calls of the host. The
//! hosts run in a turmoil simulation, with turmoil's sockets and files. The clients are those of
//! the simulator, with their retry policy, and produce the same kind of history. The nemesis acts
//! through the same [`World`](wrack_sim::World), but turmoil supports only some faults: links that
//! are cut or held, hosts that crash and lose unsynced data, and wrong wall clocks. Other faults are
//! refused before the run.
//!
//! ```text
//!   wrack_sim::Client ── Request ─▶ Service::call ── TCP of turmoil ─▶ host: Service::start
//!        │        ◀── Response ──                                        │ files of turmoil
//!        ▼                                                               ▼ clock: see `clock`
//!   one Recorder: history, facts, trace hash ◀── `tracing` events of turmoil: running host, lost messages
//! ```
//! Each run has its own thread, a fixed epoch, and draws only from its seed. Differences between
//! runs of the same seed come from the service itself: `HashMap`, `select!` without `biased`, other
//! threads, `std::time::Instant`.

mod client;
pub mod clock;
mod driver;
mod panics;
mod state;
mod watcher;
mod world;

use std::error::Error;
use std::io;
use std::sync::Arc;

use wrack_history::SmolStr;
use wrack_history::catalogue::DesignInfo;
use wrack_sim::{Cluster, NodeId, Reply, Request};

pub use driver::{HOSTS_MAX, start};

/// A tokio service under test.
pub trait Service: 'static {
    /// Name, variants and guarantees. Scenarios can use `partition`, `crash` and `clock-step`.
    const INFO: &'static DesignInfo;

    /// Runs the software of a host, from its boot until it crashes.
    ///
    /// It may return when it has nothing to do. An error or a panic is the anomaly ASSERT.
    fn start(host: Host) -> impl Future<Output = Result<(), Box<dyn Error>>> + 'static;

    /// Makes one attempt at an operation, from the host of a client to the given host.
    ///
    /// Errors: the outcome is unknown, except that a refused connection certainly had no effect.
    /// Use [`Reply`] if the service reports more.
    fn call(
        host: SmolStr,
        request: Arc<Request>,
    ) -> impl Future<Output = io::Result<Reply>> + 'static;

    /// The current role of a host, with its term or epoch. An observer outside the cluster queries
    /// it every 50 ms if [`DesignInfo::roles`] is not empty.
    fn role(host: SmolStr) -> impl Future<Output = Option<(SmolStr, u64)>> + 'static {
        let _ = host;
        std::future::ready(None)
    }

    /// The hosts that clients may call.
    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().collect()
    }
}

/// The information that a host gets when it starts.
#[derive(Clone, Debug)]
pub struct Host {
    /// Its name, which is also its host name in the network.
    pub name: SmolStr,
    /// The names of all hosts, the settings of the scenario and the variant.
    pub cluster: Arc<Cluster>,
}
