//! What a picture knows of an objective: its curve over time, and the fault that cost most.

use serde::{Deserialize, Serialize};

use crate::mechanism::Mechanism;
use crate::waterfall::Waterfall;

/// The chart of one objective.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectiveChart {
    /// `None` if the metric is only one number.
    pub curve: Option<Curve>,
    /// `None` if the objective was not missed, or the reason is not known.
    pub blame: Option<Blame>,
    /// How the objective came to be missed, the main reason first.
    #[serde(default)]
    pub mechanisms: Vec<Mechanism>,
    /// A set of faults that misses the SLO in a rerun, and does not with one fault fewer. Empty if no such set is known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needed_faults: Vec<usize>,
    /// The actions that responded to an outage, and without which the SLO is met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub harmful_actions: Vec<usize>,
    /// A typical request or change that counts against the SLO.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waterfall: Option<Waterfall>,
}

/// Ascending times, each with the value from then on; `None` begins a gap.
pub type Points = Vec<(u64, Option<i64>)>;

/// The metric of an objective over time, in the unit of its figure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Curve {
    /// What a point means.
    pub shape: Shape,
    /// The values.
    pub points: Points,
}

/// What the points of a curve mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    /// The metric over the samples of one interval.
    Intervals,
    /// The highest level of one interval.
    Peaks,
    /// The metric from the start of the run.
    Total,
    /// The value of one fault.
    Faults,
    /// How long the oldest pending change had waited: the highest age in one interval.
    Ages,
}

/// Why an objective was missed. A fault is an index among the faults of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Blame {
    /// The same seed misses it without faults, too.
    NoFault,
    /// The same seed misses it without faults, too, but this fault makes it much worse.
    Worsened(usize),
    /// The run was not repeated. It misses the objective while no fault is active, too.
    OutsideFaults,
    /// Reruns show that this fault, the costliest of the needed ones, triggers the miss, and whether the SLO is met without those.
    Tested(usize, Option<bool>),
    /// The run was not repeated. Most bad samples followed this fault.
    Suspected(usize),
}

impl Blame {
    /// The fault that it names.
    pub fn fault(self) -> Option<usize> {
        match self {
            Self::Tested(fault, _) | Self::Suspected(fault) | Self::Worsened(fault) => Some(fault),
            Self::NoFault | Self::OutsideFaults => None,
        }
    }
}
