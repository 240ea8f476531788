//! The available engines and their properties.

use wrack_history::catalogue::EngineInfo;
use wrack_sim::Node;
use wrack_sim::driver::{Driver, Start};
use wrack_sim::engine::Boot;

use crate::simulated::OnSimulator;
#[cfg(not(any(target_family = "wasm", wrack_light)))]
use crate::{carried::OnCarrier, sockets, turmoil};

/// Why the engines that need threads or sockets are missing from this build, if they are.
const MISSING_CARRIERS: Option<&str> = if cfg!(target_family = "wasm") {
    Some("a browser can run only the built-in simulator")
} else if cfg!(wrack_light) {
    Some(
        "this program was built with `--cfg wrack_light`, which leaves out the other engines: remove that from .cargo/config.toml",
    )
} else {
    None
};

/// With more hosts, runs become too slow.
const TURMOIL_HOSTS_MAX: usize = 25;
/// One host is reserved for the clients.
pub(crate) const TURMOIL_NODES_MAX: usize = TURMOIL_HOSTS_MAX - 1;

/// Wrack's own event loop.
pub const SIM: EngineInfo = EngineInfo {
    name: "sim",
    doc: "\
The built-in simulator: one event loop in virtual time, and by far the fastest engine. The seed determines everything.",
    deterministic: true,
    nodes_max: None,
    faults_refused: &[],
    missing: None,
};

/// Hosts of turmoil.
pub const TURMOIL: EngineInfo = EngineInfo {
    name: "turmoil",
    doc: "\
turmoil in virtual time. Every node is a host with its own tokio runtime, and all clients share one host. Every \
message is a UDP datagram. A crash stops the software of a host, and a boot starts it again with the same disk. Time \
advances in ticks of 1 to 5 ms, half of the typical latency of a message.",
    deterministic: true,
    nodes_max: Some(TURMOIL_NODES_MAX as u32),
    faults_refused: &[],
    missing: MISSING_CARRIERS,
};

/// What to do if a program needs madsim, and was built without it.
pub const HOW_TO_GET_MADSIM: &str = "this program was built without madsim. In your own project, build it with \
                                     `RUSTFLAGS=\"--cfg madsim\"`; in a clone of Wrack, use `cargo mad run --release -p wrack -- run …`";

/// Nodes of madsim.
pub const MADSIM: EngineInfo = EngineInfo {
    name: "madsim",
    doc: "\
madsim in virtual time. Every member is a madsim node, and messages go through its endpoint. A crash kills the \
node, and a boot restarts it with the same disk. A message takes at least 2 ms.",
    deterministic: true,
    nodes_max: None,
    faults_refused: &[],
    missing: if cfg!(madsim) { MISSING_CARRIERS } else { Some(HOW_TO_GET_MADSIM) },
};

/// Real sockets.
pub const TOKIO: EngineInfo = EngineInfo {
    name: "tokio",
    doc: "\
Real UDP and TCP sockets on loopback, in real time. All members share one thread. A run takes as long as its \
scenario specifies, and no two runs are the same.",
    deterministic: false,
    nodes_max: None,
    faults_refused: &[],
    missing: MISSING_CARRIERS,
};

pub const ALL: [&EngineInfo; 4] = [&SIM, &TURMOIL, &MADSIM, &TOKIO];

pub fn find(name: &str) -> Option<&'static EngineInfo> {
    ALL.into_iter().find(|info| info.name == name)
}

/// The command-line flag that selects the engine; empty for the simulator.
pub fn flag(engine: &EngineInfo) -> String {
    match engine.name {
        name if name == SIM.name => String::new(),
        name => format!(" --engine {name}"),
    }
}

/// The members of a run: its servers, followed by its clients.
pub struct Members<N> {
    /// Creates a member when it boots.
    pub boot: Boot<N>,
    /// Whether a client has operations left.
    pub is_busy: fn(&N) -> bool,
}

/// Boots the members on an engine. All engines but the simulator need a new thread: see
/// [`alone`](crate::thread::alone).
///
/// # Panics
/// If the engine is missing from this build, or if there are more nodes than it supports.
pub fn start<N: Node + 'static>(
    engine: &EngineInfo,
    start: Start,
    members: Members<N>,
) -> Box<dyn Driver> {
    match engine.name {
        "sim" => Box::new(OnSimulator::start(start, members)),
        #[cfg(not(any(target_family = "wasm", wrack_light)))]
        "turmoil" => Box::new(OnCarrier::start(start, members, turmoil::start)),
        #[cfg(not(any(target_family = "wasm", wrack_light)))]
        "tokio" => Box::new(OnCarrier::start(start, members, sockets::start)),
        #[cfg(all(madsim, not(wrack_light)))]
        "madsim" => Box::new(OnCarrier::start(start, members, crate::madsim::start)),
        name => unreachable!("{name} has no carrier"),
    }
}
