//! What a history does not show about the load: its pace, and how long clients wait.

use serde::{Deserialize, Serialize};

use super::Backlog;
use crate::Run;
use crate::duration::SECOND;
use crate::event::EventKind;

/// The load that the workload of a run asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Demand {
    /// How operations became due.
    pub pacing: Pacing,
    /// How long each client of the workload waits. Further clients, such as final readers, are no load.
    pub clients: Vec<Patience>,
    /// When the start of the system was over. Earlier operations do not count.
    pub from_ns: u64,
    /// The operations that did not start when they were due. Only results of release 0.2 have them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backlog: Option<Backlog>,
}

/// How operations became due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Pacing {
    /// At fixed times.
    Open,
    /// At fixed times, but a client ran out of sessions or [was late](Demand::has_late_start). Availability and
    /// latency would measure that.
    TooFast,
    /// Each one after the previous one of its client.
    Closed,
}

/// How long a client waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Patience {
    /// For one attempt.
    pub timeout_ns: u64,
    /// For all attempts of an operation, with the longest pauses between them.
    pub deadline_ns: u64,
}

impl Demand {
    /// The longest start-up that metrics ignore: a tenth of the load. A short run gets up to a second for its first
    /// election, but never more than a fifth of the load. A slower start counts as an outage.
    pub fn start_ns_max(load_ns: u64) -> u64 {
        SECOND.clamp(load_ns / 10, load_ns / 5)
    }

    /// The pacing of a run; `None` if it has no demand.
    pub fn pacing_of(run: &Run) -> Option<Pacing> {
        run.demand.as_ref().map(|demand| demand.pacing)
    }

    /// Whether this machine, or the program of a client, has delayed an operation of a run.
    pub fn has_late_start(run: &Run) -> bool {
        run.events.iter().any(|event| event.kind == EventKind::LateStart)
    }
}
