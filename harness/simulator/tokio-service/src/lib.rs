//! Runs Rust services on turmoil or madsim.
//!
//! A [`Service`] defines how a host starts, and turns an operation into calls of the host. The engine runs the tasks of
//! the hosts and carries their bytes. Everything else is Wrack's: the clients with their retry policy, the nemesis, the
//! disks (`wrack-io`), and the clocks and random numbers (`wrack-clock`).
//!
//! A run advances in ticks of a millisecond, and each tick has the same steps:
//!
//! | step | module |
//! |---|---|
//! | the nemesis injects and heals faults | `world` |
//! | syncs that are due end | `disks` |
//! | clients start calls | `clients`, `roles` |
//! | messages that are due arrive, and every host runs until it waits | `turmoil` or `madsim` |
//! | responses, new syncs, exits and escapes are recorded | `run`, `supervisor` |

#![warn(missing_docs)]

mod clients;
mod context;
mod disks;
mod engine;
mod leftovers;
mod logs;
#[cfg(madsim)]
mod madsim;
mod messages;
mod panics;
mod roles;
mod run;
mod seeds;
mod state;
mod supervisor;
mod tcp;
mod turmoil;
mod watchdog;
mod world;

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use wrack_history::SmolStr;
use wrack_history::catalogue::DesignInfo;
use wrack_sim::{Cluster, NodeId, Reply, Request};

pub use engine::Runtime;
pub use run::{HOSTS_MAX, Setup, start};
pub use watchdog::{Pulse, Stall, watch};

/// A Rust service under test.
pub trait Service: 'static {
    /// Name, variants and guarantees.
    const INFO: &'static DesignInfo;

    /// Which `tracing` events are recorded, in the syntax of `RUST_LOG`: `"warn,my_service=debug"`.
    const LOG: &'static str = "info";

    /// Runs the software of a host, from its boot until it crashes.
    ///
    /// If it returns `Ok`, the tasks that it has spawned go on. An error or a panic ends the process of the host, and Wrack
    /// starts it again. A panic is the anomaly ASSERT. So is an error before the first fault, or if errors go on after the faults.
    fn start(host: Host) -> impl Future<Output = Result<(), Box<dyn Error>>> + 'static;

    /// Makes one attempt at an operation, from the host of a client to the given host. It is cancelled when the client's
    /// timeout expires.
    ///
    /// Errors: the outcome is unknown. After a refused connection, the client tries another host at once.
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
    seed: u64,
}

impl Host {
    /// A seed for the host's own random numbers. It follows from the seed of the run, and differs for each host and each boot.
    pub fn seed(&self) -> u64 {
        self.seed
    }
}

type Task<T = ()> = Pin<Box<dyn Future<Output = T>>>;
type Role = Option<(SmolStr, u64)>;

/// A [`Service`] without its type.
#[derive(Clone, Copy)]
pub struct Software {
    info: &'static DesignInfo,
    log: &'static str,
    start: fn(Host) -> Task<Result<(), String>>,
    call: fn(SmolStr, Arc<Request>) -> Task<io::Result<Reply>>,
    role: fn(SmolStr) -> Task<Role>,
}

impl Software {
    /// The functions of a service. None of its code runs before a host polls their futures.
    ///
    /// This also links the replacements of `wrack-clock` into the program that has the service.
    pub fn of<S: Service>() -> Self {
        wrack_clock::link();
        Self {
            info: S::INFO,
            log: S::LOG,
            start: |host| {
                Box::pin(async { S::start(host).await.map_err(|error| error.to_string()) })
            },
            call: |host, request| Box::pin(async { S::call(host, request).await }),
            role: |host| Box::pin(async { S::role(host).await }),
        }
    }
}
