//! Consistency models: which values a read may return, from linearizability to bounded staleness.

#[cfg(feature = "all")]
pub(crate) mod causal;
#[cfg(feature = "all")]
pub(crate) mod damage;
#[cfg(feature = "all")]
pub(crate) mod delta_atomicity;
pub(crate) mod linearizability;
#[cfg(feature = "all")]
pub(crate) mod phantom;
#[cfg(feature = "all")]
pub(crate) mod sequential;
#[cfg(feature = "all")]
pub(crate) mod staleness;
#[cfg(feature = "all")]
pub(crate) mod tiers;
#[cfg(feature = "all")]
pub(crate) mod timing;
#[cfg(feature = "all")]
pub(crate) mod version_lag;
