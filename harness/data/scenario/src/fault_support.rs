//! Which faults Wrack can inject into real programs, and which of them a search picks.

use wrack_history::FaultKind;

/// What a driver must control to inject a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultLayer {
    /// Processes, their hosts and links, and clients.
    Process,
    /// The files of members that Wrack starts.
    File,
    /// The requests and name lookups between members, and their orderly shutdown.
    Application,
    /// Each system call, which needs virtual time.
    SystemCall,
    /// A simulated design. Real programs do not support the fault.
    Simulator,
}

/// When a search of real programs injects a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Searched {
    Always,
    /// The general search may pick it, but a user's swarm has to list it in `faults`.
    IfListed,
    /// The general search picks it only for members that list it in `tolerates`.
    IfTolerated,
    Never,
}

fn support(kind: FaultKind) -> (FaultLayer, Searched) {
    match kind {
        FaultKind::ClockStep
        | FaultKind::Crash
        | FaultKind::Duplicate
        | FaultKind::GreyLink
        | FaultKind::Latency
        | FaultKind::LoadSurge
        | FaultKind::Loss
        | FaultKind::Partition
        | FaultKind::Pause
        | FaultKind::Reorder => (FaultLayer::Process, Searched::Always),
        FaultKind::DiskFull => (FaultLayer::Process, Searched::IfTolerated),
        FaultKind::BitRot | FaultKind::DiskLoss => (FaultLayer::File, Searched::IfTolerated),
        FaultKind::DnsFailure
        | FaultKind::ExternalApi
        | FaultKind::GracefulStop
        | FaultKind::HttpFailure => (FaultLayer::Application, Searched::IfListed),
        FaultKind::Drift | FaultKind::Failpoint | FaultKind::PowerFailure | FaultKind::SlowDisk => {
            (FaultLayer::SystemCall, Searched::Always)
        }
        FaultKind::DiskError => (FaultLayer::SystemCall, Searched::IfTolerated),
        FaultKind::ConnectionReset | FaultKind::IdlePeriod => {
            (FaultLayer::SystemCall, Searched::IfListed)
        }
        // No system can be expected to survive a disk that lies.
        FaultKind::LyingDisk => (FaultLayer::SystemCall, Searched::Never),
        FaultKind::Backup
        | FaultKind::Bandwidth
        | FaultKind::BusOutage
        | FaultKind::Byzantine
        | FaultKind::ClockUncertainty
        | FaultKind::Deploy
        | FaultKind::DownstreamFailure
        | FaultKind::Eviction
        | FaultKind::LostInvalidation
        | FaultKind::MetricDropout
        | FaultKind::MigrationFailure
        | FaultKind::Offline
        | FaultKind::Rebalance
        | FaultKind::RelayDown
        | FaultKind::RelayScale
        | FaultKind::Replay
        | FaultKind::ReplicaLag
        | FaultKind::Restore
        | FaultKind::RetentionCut
        | FaultKind::SlowWorker
        | FaultKind::TtlChange
        | FaultKind::WatchGap => (FaultLayer::Simulator, Searched::Never),
    }
}

impl FaultLayer {
    /// Whether the fault with this name is a built-in fault of this layer.
    pub fn includes(self, fault: &str) -> bool {
        FaultKind::from_name(fault).is_some_and(|kind| support(kind).0 == self)
    }

    pub(crate) fn faults(self) -> impl Iterator<Item = &'static str> {
        names().filter(move |fault| self.includes(fault))
    }
}

impl Searched {
    pub(crate) fn includes(self, fault: &str) -> bool {
        FaultKind::from_name(fault).is_some_and(|kind| support(kind).1 == self)
    }

    pub(crate) fn faults(self) -> impl Iterator<Item = &'static str> {
        names().filter(move |fault| self.includes(fault))
    }
}

/// Whether a system file may define its own fault under this built-in name. Such files are older than the built-in fault.
pub(crate) fn can_be_redefined(fault: &str) -> bool {
    FaultLayer::Application.includes(fault) || fault == FaultKind::ConnectionReset.name()
}

fn names() -> impl Iterator<Item = &'static str> {
    FaultKind::ALL.iter().map(|kind| kind.name())
}
