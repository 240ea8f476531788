//! The reference designs. Each file holds one design and its broken variants.
//!
//! A variant is one small named branch of the reference that reproduces a real incident. Designs do
//! not depend on faults or checkers.

pub mod access;
pub mod audit;
mod authority;
pub mod backup;
#[cfg(test)]
mod bench;
pub mod cache;
pub mod cdc;
pub mod crdt;
#[cfg(feature = "library-designs")]
pub mod crdts_library;
pub mod event_sourcing;
mod evictable;
pub mod failover;
mod first_leader;
pub mod flags;
pub mod fleet;
mod graceful_stop;
pub mod inventory;
pub mod last_writer_wins;
pub mod locks;
mod micros;
pub mod operator;
pub mod optimistic_lock;
pub mod outbox;
pub mod partitioned_log;
pub mod paxos;
pub mod payments;
pub mod pbft;
pub mod projection;
mod promote;
pub mod quorum;
pub mod raft;
#[cfg(all(feature = "library-designs", not(all(target_os = "macos", target_arch = "aarch64"))))]
pub mod raft_tikv;
pub mod reconciler;
pub mod regions;
pub mod replicas;
pub mod retries;
pub mod saga;
pub mod schema_migration;
pub mod serverless;
pub mod sessions;
pub mod sharding;
pub mod single_writer;
pub mod snapshot_store;
pub mod tiers;
pub mod truetime;
pub mod two_phase_commit;
pub mod write_through;
#[cfg(feature = "library-designs")]
pub mod yrs_library;

#[cfg(test)]
mod test_run;

use wrack_history::built_without;
use wrack_history::catalogue::EngineInfo;

/// Registers every reference design, sorted by name.
pub fn register(registry: &mut impl wrack_sim::Registry) {
    registry.add::<access::Access>();
    registry.add::<audit::Audit>();
    registry.add::<backup::Backup>();
    registry.add::<cache::Cache>();
    registry.add::<cdc::Cdc>();
    registry.add::<crdt::Crdt>();
    #[cfg(feature = "library-designs")]
    registry.add::<crdts_library::CrdtsLibrary>();
    registry.add::<event_sourcing::EventSourcing>();
    registry.add::<failover::Failover>();
    registry.add::<flags::Flags>();
    registry.add::<fleet::Fleet>();
    registry.add::<inventory::Inventory>();
    registry.add::<last_writer_wins::LastWriterWins>();
    registry.add::<locks::Locks>();
    registry.add::<operator::Operator>();
    registry.add::<optimistic_lock::OptimisticLock>();
    registry.add::<outbox::Outbox>();
    registry.add::<partitioned_log::PartitionedLog>();
    registry.add::<paxos::Paxos>();
    registry.add::<payments::Payments>();
    registry.add::<pbft::Pbft>();
    registry.add::<projection::Projection>();
    registry.add::<quorum::Quorum>();
    registry.add::<raft::RaftDesign>();
    #[cfg(all(
        feature = "library-designs",
        not(all(target_os = "macos", target_arch = "aarch64"))
    ))]
    registry.add::<raft_tikv::RaftTikv>();
    registry.add::<reconciler::Reconciler>();
    registry.add::<regions::Regions>();
    registry.add::<replicas::Replicas>();
    registry.add::<retries::Retries>();
    registry.add::<saga::Saga>();
    registry.add::<schema_migration::SchemaMigration>();
    registry.add::<serverless::Serverless>();
    registry.add::<sessions::WebSessions>();
    registry.add::<sharding::Sharding>();
    registry.add::<single_writer::SingleWriter>();
    registry.add::<snapshot_store::SnapshotStore>();
    registry.add::<tiers::Tiers>();
    registry.add::<truetime::TrueTime>();
    registry.add::<two_phase_commit::TwoPhaseCommit>();
    registry.add::<write_through::WriteThrough>();
    #[cfg(feature = "library-designs")]
    registry.add::<yrs_library::YrsLibrary>();
}

/// The reference designs that [`register`] leaves out. The engine info of each contains the reason.
pub fn missing() -> Vec<(&'static str, &'static EngineInfo)> {
    static WITHOUT: EngineInfo = EngineInfo::missing(built_without!("library-designs"));
    static ARM_MAC: EngineInfo = EngineInfo::missing("its library does not build on ARM Macs");
    if !cfg!(feature = "library-designs") {
        return ["crdts", "raft-tikv", "yrs"].map(|name| (name, &WITHOUT)).into();
    }
    match cfg!(all(target_os = "macos", target_arch = "aarch64")) {
        true => vec![("raft-tikv", &ARM_MAC)],
        false => Vec::new(),
    }
}
