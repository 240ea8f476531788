//! What a swarm can draw for each seed, as a scenario file specifies it.

use smol_str::SmolStr;

use crate::setting::Setting;

/// The choices that a swarm draws from for each seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Swarm {
    /// Names of the kinds of faults.
    pub faults: Vec<SmolStr>,
    /// Probability that a seed omits a kind, in millionths.
    pub absent_per_million: u32,
    /// Largest number of faults of one kind in a run, at least 1.
    pub times_max: u32,
    /// Parameters of the design, each with the settings to draw from.
    pub parameters: Vec<(SmolStr, Vec<Setting>)>,
    /// Functions of the workload, each with the weights to draw from.
    pub mix: Vec<(SmolStr, Vec<u32>)>,
    /// Situations of the design that at least one seed must reach.
    pub reach: Vec<SmolStr>,
}
