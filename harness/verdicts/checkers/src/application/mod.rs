//! Invariants of applications: money, stock, external resources, access and audit trails.

pub(crate) mod audit;
pub(crate) mod conservation;
pub(crate) mod orphans;
pub(crate) mod oversell;
pub(crate) mod revocation;
