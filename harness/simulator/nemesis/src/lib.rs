//! The nemesis: which faults are injected, at which nodes, and when.
//!
//! Each file contains one fault: the text that `wrack explain` prints, its parameters, and the
//! functions that inject and heal it in a [`World`](wrack_sim::World). The [`Nemesis`] executes a
//! schedule of faults. This crate does not depend on designs or checkers. The effects of faults on
//! nodes, links and disks are implemented in `wrack-sim`.
//!
//! # Adding a fault
//! Add a [`FaultKind`]. The compiler then asks for a file with its `ENTRY` and its [profile], and for the drivers that
//! support it. What it does is data: add a variant to [`wrack_history::fault_detail`], and the compiler asks for its words.

mod backup;
mod bandwidth;
mod bit_rot;
mod bus_outage;
mod byzantine;
mod clock_step;
mod clock_uncertainty;
mod connection_reset;
mod crash;
mod deploy;
mod disk_error;
mod disk_full;
mod disk_loss;
mod dns_failure;
mod downstream_failure;
mod drift;
mod duplicate;
mod eviction;
mod external_api;
mod failpoint;
mod graceful_stop;
mod grey_link;
pub mod http_failure;
mod idle_period;
mod latency;
mod load_surge;
mod loss;
mod lost_invalidation;
mod lying_disk;
mod metric_dropout;
mod migration_failure;
mod offline;
mod partition;
mod pause;
mod power_failure;
mod rebalance;
mod relay_down;
mod relay_scale;
mod reorder;
mod replay;
mod replica_lag;
mod restore;
mod retention_cut;
mod slow_disk;
mod slow_worker;
mod ttl_change;
mod watch_gap;

mod action;
mod context;
mod controls;
mod described;
mod disks;
mod links;
mod schedule;
#[cfg(test)]
mod testbed;

use wrack_history::catalogue::FaultInfo;
use wrack_history::{FactRecord, FaultKind, Settings};
use wrack_sim::NodeId;

pub mod profile;
pub mod swarm;

pub use context::{FaultContext, Injected, NoTarget};
pub use described::DESCRIBED;
pub use schedule::{Monitor, Nemesis};

/// Every fault, sorted by name.
pub fn all() -> impl Iterator<Item = &'static FaultEntry> {
    FaultKind::ALL.iter().copied().map(entry)
}

/// The description, profile and implementation of a fault.
pub fn entry(kind: FaultKind) -> &'static FaultEntry {
    match kind {
        FaultKind::Backup => &backup::ENTRY,
        FaultKind::Bandwidth => &bandwidth::ENTRY,
        FaultKind::BitRot => &bit_rot::ENTRY,
        FaultKind::BusOutage => &bus_outage::ENTRY,
        FaultKind::Byzantine => &byzantine::ENTRY,
        FaultKind::ClockStep => &clock_step::ENTRY,
        FaultKind::ClockUncertainty => &clock_uncertainty::ENTRY,
        FaultKind::ConnectionReset => &connection_reset::ENTRY,
        FaultKind::Crash => &crash::ENTRY,
        FaultKind::Deploy => &deploy::ENTRY,
        FaultKind::DiskError => &disk_error::ENTRY,
        FaultKind::DiskFull => &disk_full::ENTRY,
        FaultKind::DiskLoss => &disk_loss::ENTRY,
        FaultKind::DnsFailure => &dns_failure::ENTRY,
        FaultKind::DownstreamFailure => &downstream_failure::ENTRY,
        FaultKind::Drift => &drift::ENTRY,
        FaultKind::Duplicate => &duplicate::ENTRY,
        FaultKind::Eviction => &eviction::ENTRY,
        FaultKind::ExternalApi => &external_api::ENTRY,
        FaultKind::Failpoint => &failpoint::ENTRY,
        FaultKind::GracefulStop => &graceful_stop::ENTRY,
        FaultKind::GreyLink => &grey_link::ENTRY,
        FaultKind::HttpFailure => &http_failure::ENTRY,
        FaultKind::IdlePeriod => &idle_period::ENTRY,
        FaultKind::Latency => &latency::ENTRY,
        FaultKind::LoadSurge => &load_surge::ENTRY,
        FaultKind::Loss => &loss::ENTRY,
        FaultKind::LostInvalidation => &lost_invalidation::ENTRY,
        FaultKind::LyingDisk => &lying_disk::ENTRY,
        FaultKind::MetricDropout => &metric_dropout::ENTRY,
        FaultKind::MigrationFailure => &migration_failure::ENTRY,
        FaultKind::Offline => &offline::ENTRY,
        FaultKind::Partition => &partition::ENTRY,
        FaultKind::Pause => &pause::ENTRY,
        FaultKind::PowerFailure => &power_failure::ENTRY,
        FaultKind::Rebalance => &rebalance::ENTRY,
        FaultKind::RelayDown => &relay_down::ENTRY,
        FaultKind::RelayScale => &relay_scale::ENTRY,
        FaultKind::Reorder => &reorder::ENTRY,
        FaultKind::Replay => &replay::ENTRY,
        FaultKind::ReplicaLag => &replica_lag::ENTRY,
        FaultKind::Restore => &restore::ENTRY,
        FaultKind::RetentionCut => &retention_cut::ENTRY,
        FaultKind::SlowDisk => &slow_disk::ENTRY,
        FaultKind::SlowWorker => &slow_worker::ENTRY,
        FaultKind::TtlChange => &ttl_change::ENTRY,
        FaultKind::WatchGap => &watch_gap::ENTRY,
    }
}

/// A fault of the catalogue.
#[derive(Clone, Copy)]
pub struct FaultEntry {
    /// Its description and parameters, for scenario files and `wrack explain`.
    pub info: &'static FaultInfo,
    /// How it affects a system.
    pub profile: profile::FaultProfile,
    /// Creates one occurrence of the fault from its parameters, including defaults.
    pub build: fn(&Settings) -> Box<dyn FaultBehaviour>,
}

pub fn find(name: &str) -> Option<&'static FaultEntry> {
    FaultKind::from_name(name).map(entry)
}

/// The behaviour of one occurrence of a fault. It is always injected first and healed later.
pub trait FaultBehaviour {
    /// Determines the affected nodes and injects the fault there.
    ///
    /// Errors: no node matches the target yet. Then the fault has changed nothing, and the nemesis
    /// tries again with the same random draws when a node may match.
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget>;

    /// The settings that the injection has determined, apart from targets. With them, it does the same in another run.
    fn resolved(&self) -> Settings {
        Settings::default()
    }

    /// Interval between calls of [`FaultBehaviour::turn`], in nanoseconds. The first call comes one
    /// interval after the injection. By default there are none.
    fn period_ns(&self) -> Option<u64> {
        None
    }

    /// Called after each interval, for example to switch a flapping link or to step a clock back.
    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let _ = context;
    }

    /// Shows the fault what a node has reported, and returns whether it needs a turn at once.
    fn wants_turn_after(&mut self, record: &FactRecord) -> bool {
        let _ = record;
        false
    }

    /// How long an action takes that is not undone, such as a restart. It is asked after the injection.
    fn length_ns(&self) -> u64 {
        0
    }

    /// Called when its `for` has passed or the fault phase has ended. A fault that needs more time to end returns when to
    /// call this again. It is healed once it returns `None`, or when the load ends.
    fn wind_down(&mut self, context: &mut FaultContext<'_>) -> Option<u64> {
        let _ = context;
        None
    }

    /// Stops a deploy, and returns the nodes that have its version. It leaves them alone from then on.
    fn halt(&mut self) -> Vec<NodeId> {
        Vec::new()
    }

    /// Begins to restart the nodes of a halted deploy with their previous version.
    fn roll_back(&mut self, deployed: deploy::Deployed, context: &mut FaultContext<'_>) {
        let _ = (deployed, context);
    }

    /// Whether the fault is never healed, as when nodes stay down.
    fn stays(&self, context: &FaultContext<'_>) -> bool {
        let _ = context;
        false
    }

    /// Ends the fault.
    fn heal(&mut self, context: &mut FaultContext<'_>);
}

#[cfg(test)]
mod tests {
    use super::{FaultKind, all, find};

    #[test]
    fn every_fault_is_described_and_found_by_its_name() {
        assert!(
            all().map(|entry| entry.info.name).eq(FaultKind::ALL.iter().map(|kind| kind.name()))
        );
        assert!(all().is_sorted_by_key(|entry| entry.info.name));
        for entry in all() {
            let info = entry.info;
            assert!(find(info.name).is_some_and(|found| found.info.name == info.name));
            assert!(info.code.starts_with('X') && !info.effect.is_empty());
            assert!(info.doc.len() > 200, "{} has a page of doc", info.name);
            assert!(info.parameters.iter().all(|p| p.doc.ends_with('.')));
        }
    }
}
