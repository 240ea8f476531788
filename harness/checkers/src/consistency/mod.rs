//! Consistency models: which values a read may return, from linearizability to bounded staleness.

pub(crate) mod causal;
pub(crate) mod damage;
pub(crate) mod delta_atomicity;
pub(crate) mod linearizability;
pub(crate) mod phantom;
pub(crate) mod sequential;
pub(crate) mod staleness;
pub(crate) mod tiers;
pub(crate) mod timing;
pub(crate) mod version_lag;
