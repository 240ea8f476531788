//! What each kind of tested thing can do.
//!
//! This is the only list of the kinds. Other code asks for the ability that it needs, so a new kind
//! is a row here and a driver.

use wrack_history::FaultKind;
use wrack_history::catalogue::EngineInfo;
use wrack_history::duration::SECOND;
use wrack_history::run::{EXTERNAL, VIRTUAL};

use crate::fault_support::FaultLayer;
use crate::system::{System, Time};

/// What Wrack can do with a design, a service, programs or a system.
#[derive(Debug)]
pub struct Abilities {
    /// The name of the engine in its results.
    pub engine: &'static str,
    /// Whether `--engine` chooses what runs it.
    pub runs_on_any_engine: bool,
    /// Whether the same seed gives the same run, so that commands can run it again.
    pub repeats: bool,
    /// Whether Wrack controls all inputs of a run, so that one that does not repeat is a defect.
    pub must_repeat: bool,
    /// Whether it is ordinary Rust in this process, whose statics can carry state from one run to the next.
    pub may_keep_statics: bool,
    /// Whether a run can continue with another seed from some moment on.
    pub can_branch: bool,
    /// Whether a command can run at some moment of a run, as with `replay --exec`.
    pub can_be_visited: bool,
    /// Whether each of its requests can be tried before a run.
    pub has_smoke_test: bool,
    /// Whether it is made of processes: they report no facts, and they can fail to start.
    pub is_black_box: bool,
    /// Whether a run depends on the load of this machine, so that no other may run beside it.
    pub runs_alone: bool,
    /// Whether a run takes seconds instead of milliseconds, so that a search should try few.
    pub is_costly: bool,
    /// Whether its messages travel on the links of the simulator.
    pub has_simulated_links: bool,
    /// Whether a result keeps the last log lines of a run without an anomaly. Real programs have log files instead.
    pub keeps_logs: bool,
    /// The time that it needs before the final reads, for work that cannot be seen to be pending.
    pub rests_ns: u64,
    /// What keeps its processes off the network of this machine.
    pub isolation: Isolation,
    /// The faults that can be injected.
    faults: Faults,
}

#[derive(Debug)]
enum Faults {
    All,
    Layers(&'static [FaultLayer]),
    Only(&'static [FaultKind]),
}

/// What enters a network of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// Nothing does.
    None,
    /// The whole command, before its first run. The command line can waive it.
    OfCommand,
    /// Each run by itself, always.
    OfRun,
}

/// A connection is reset while a response is in flight.
pub const CONNECTION_RESET: &str = FaultKind::ConnectionReset.name();
/// Names do not resolve.
pub const DNS_FAILURE: &str = FaultKind::DnsFailure.name();
/// Answers are lost, and requests beyond a quota refused.
pub const EXTERNAL_API: &str = FaultKind::ExternalApi.name();
/// SIGTERM, and later SIGKILL.
pub const GRACEFUL_STOP: &str = FaultKind::GracefulStop.name();
/// Requests get errors, lose their answers, or arrive twice.
pub const HTTP_FAILURE: &str = FaultKind::HttpFailure.name();
/// Clients send nothing while the clocks of programs skip ahead. A swarm draws it only if it names it.
pub const IDLE_PERIOD: &str = FaultKind::IdlePeriod.name();

impl Abilities {
    /// A design on the simulator.
    pub const DESIGN: Self = Self {
        engine: "sim",
        runs_on_any_engine: true,
        repeats: true,
        must_repeat: true,
        may_keep_statics: false,
        can_branch: true,
        can_be_visited: false,
        has_smoke_test: false,
        is_black_box: false,
        runs_alone: false,
        is_costly: false,
        has_simulated_links: true,
        keeps_logs: false,
        rests_ns: 0,
        isolation: Isolation::None,
        faults: Faults::All,
    };
    const ON_TURMOIL: Self = Self { engine: "turmoil", can_branch: false, ..Self::DESIGN };
    const ON_MADSIM: Self = Self { engine: "madsim", ..Self::ON_TURMOIL };
    const ON_SOCKETS: Self =
        Self { engine: "tokio", repeats: false, must_repeat: false, ..Self::ON_TURMOIL };

    /// A tokio service.
    pub const SERVICE: Self = Self {
        runs_on_any_engine: false,
        may_keep_statics: true,
        keeps_logs: true,
        faults: Faults::Only(&[
            FaultKind::Backup,
            FaultKind::Bandwidth,
            FaultKind::ClockStep,
            FaultKind::Crash,
            FaultKind::DiskError,
            FaultKind::DiskFull,
            FaultKind::DiskLoss,
            FaultKind::Drift,
            FaultKind::GreyLink,
            FaultKind::Latency,
            FaultKind::LoadSurge,
            FaultKind::Loss,
            FaultKind::LyingDisk,
            FaultKind::Offline,
            FaultKind::Partition,
            FaultKind::Pause,
            FaultKind::PowerFailure,
            FaultKind::Reorder,
            FaultKind::Restore,
            FaultKind::SlowDisk,
        ]),
        ..Self::ON_TURMOIL
    };
    /// A service that is written against madsim, which has one clock and one latency for all nodes.
    pub const SERVICE_ON_MADSIM: Self = Self {
        engine: Self::ON_MADSIM.engine,
        faults: Faults::Only(&[
            FaultKind::Backup,
            FaultKind::Crash,
            FaultKind::DiskError,
            FaultKind::DiskFull,
            FaultKind::DiskLoss,
            FaultKind::LoadSurge,
            FaultKind::LyingDisk,
            FaultKind::Offline,
            FaultKind::Partition,
            FaultKind::Pause,
            FaultKind::PowerFailure,
            FaultKind::Restore,
            FaultKind::SlowDisk,
        ]),
        ..Self::SERVICE
    };

    /// Maelstrom's programs as nodes of the simulator. They can use random numbers and threads.
    const PROGRAMS: Self = Self {
        runs_on_any_engine: false,
        must_repeat: false,
        is_black_box: true,
        faults: Faults::Layers(&[FaultLayer::Process]),
        ..Self::DESIGN
    };
    const PROGRAMS_IN_REAL_TIME: Self = Self {
        engine: EXTERNAL,
        repeats: false,
        can_branch: false,
        runs_alone: true,
        is_costly: true,
        // They may exchange their state every few seconds.
        rests_ns: 10 * SECOND,
        ..Self::PROGRAMS
    };
    const PROGRAMS_WITH_TIMERS: Self = Self {
        engine: VIRTUAL,
        must_repeat: true,
        is_costly: true,
        isolation: Isolation::OfRun,
        ..Self::PROGRAMS
    };

    const SYSTEM_IN_REAL_TIME: Self = Self {
        has_smoke_test: true,
        has_simulated_links: false,
        rests_ns: 0,
        isolation: Isolation::OfCommand,
        faults: Faults::Layers(&[FaultLayer::Process, FaultLayer::File, FaultLayer::Application]),
        ..Self::PROGRAMS_IN_REAL_TIME
    };
    const SYSTEM_IN_VIRTUAL_TIME: Self = Self {
        can_be_visited: true,
        has_smoke_test: true,
        has_simulated_links: false,
        faults: Faults::Layers(&[
            FaultLayer::Process,
            FaultLayer::File,
            FaultLayer::Application,
            FaultLayer::SystemCall,
        ]),
        ..Self::PROGRAMS_WITH_TIMERS
    };

    /// Those of a design on this engine, or of a stored run. A run does not say whether it had
    /// Maelstrom's programs, so it gets those of the design or system with the same engine.
    pub fn of_engine(name: &str) -> Option<&'static Self> {
        let all = [
            &Self::DESIGN,
            &Self::ON_TURMOIL,
            &Self::ON_MADSIM,
            &Self::ON_SOCKETS,
            &Self::SYSTEM_IN_REAL_TIME,
            &Self::SYSTEM_IN_VIRTUAL_TIME,
        ];
        all.into_iter().find(|abilities| abilities.engine == name)
    }

    /// Whether this fault of Wrack can be injected.
    pub fn injects(&self, fault: &str) -> bool {
        match self.faults {
            Faults::All => true,
            Faults::Layers(layers) => layers.iter().any(|layer| layer.includes(fault)),
            Faults::Only(kinds) => kinds.iter().any(|kind| kind.name() == fault),
        }
    }

    /// What the reader of scenarios knows as its engine, given the names of all faults. Its memory
    /// is never freed.
    pub fn engine_info(&self, faults: impl Iterator<Item = &'static str>) -> EngineInfo {
        EngineInfo {
            name: self.engine,
            doc: "",
            deterministic: self.repeats,
            nodes_max: None,
            faults_refused: faults.filter(|fault| !self.injects(fault)).collect::<Vec<_>>().leak(),
            missing: None,
        }
    }
}

impl System {
    pub fn abilities(&self) -> &'static Abilities {
        self.abilities_if(self.is_supervised)
    }

    /// Whether a fault that cannot be injected could be in virtual time.
    pub fn needs_virtual_time(&self, fault: &str) -> bool {
        !self.abilities().injects(fault) && self.abilities_if(true).injects(fault)
    }

    /// The faults of Wrack that can be injected into it.
    pub fn injected(&self) -> Vec<&'static str> {
        let kinds = match self.abilities().faults {
            Faults::Layers(layers) => {
                return layers.iter().flat_map(|layer| layer.faults()).collect();
            }
            Faults::Only(kinds) => kinds,
            Faults::All => FaultKind::ALL,
        };
        kinds.iter().map(|kind| kind.name()).collect()
    }

    fn abilities_if(&self, is_supervised: bool) -> &'static Abilities {
        match (self.programs.as_ref().map(|programs| programs.time), is_supervised) {
            (None, false) => &Abilities::SYSTEM_IN_REAL_TIME,
            (None, true) => &Abilities::SYSTEM_IN_VIRTUAL_TIME,
            (Some(Time::Virtual), false) => &Abilities::PROGRAMS,
            (Some(Time::Real), false) => &Abilities::PROGRAMS_IN_REAL_TIME,
            (Some(_), true) => &Abilities::PROGRAMS_WITH_TIMERS,
        }
    }
}
