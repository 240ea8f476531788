//! Guarantees about replicas: consensus, fencing, convergence and derived data.

pub(crate) mod agreement;
pub(crate) mod convergence;
pub(crate) mod deliveries;
pub(crate) mod drift;
pub(crate) mod fencing;
pub(crate) mod monotone_versions;
pub(crate) mod raft;
pub(crate) mod replica_value;
pub(crate) mod replicated_value;
pub(crate) mod strong_convergence;
