//! What checkers of several folders derive from the evidence, and how they describe anomalies.

pub(crate) mod anomaly;
pub(crate) mod changes;
pub(crate) mod contrast;
pub(crate) mod deletes;
pub(crate) mod effects;
pub(crate) mod final_reads;
pub(crate) mod register;
pub(crate) mod shapes;
#[cfg(test)]
pub(crate) mod story;
pub(crate) mod tally;
pub(crate) mod unique;
pub(crate) mod versions;
pub(crate) mod words;
