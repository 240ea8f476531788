//! What checkers of several folders derive from the evidence, and how they describe anomalies.

pub(crate) mod anomaly;
pub(crate) mod applied;
#[cfg(feature = "all")]
pub(crate) mod changes;
#[cfg(feature = "all")]
pub(crate) mod contrast;
#[cfg(feature = "all")]
pub(crate) mod deletes;
pub(crate) mod effects;
#[cfg(feature = "all")]
pub(crate) mod final_reads;
pub(crate) mod register;
#[cfg(feature = "all")]
pub(crate) mod shapes;
#[cfg(test)]
pub(crate) mod story;
#[cfg(feature = "all")]
pub(crate) mod tally;
#[cfg(feature = "all")]
pub(crate) mod unique;
#[cfg(feature = "all")]
pub(crate) mod versions;
pub(crate) mod words;
