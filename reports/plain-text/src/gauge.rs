//! Gauges: the series of a picture that monitoring could have shown during the run.
//!
//! Other series draw the lag of a change at its commit, before it can be known. A point of a gauge has the end of an
//! interval, and a value of that interval. An interval without a value has no point.

use wrack_history::Run;
use wrack_history::duration::MILLISECOND;
use wrack_history::gate::Unit;
use wrack_history::picture::Series;

/// Bounds of the number of intervals in the load. Between them, an interval has [`OPERATIONS_PER_INTERVAL`] or more.
const INTERVALS_MIN: u64 = 25;
const INTERVALS_MAX: u64 = 120;
const OPERATIONS_PER_INTERVAL: u64 = 10;
/// The bound for a whole run, whose end can be much longer than its load.
const INTERVALS_OF_RUN_MAX: u64 = 1_000;

/// What a gauge measures. Ages and the backlog are the highest of their interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gauge {
    /// The age of the oldest event that has not taken effect.
    EventLag,
    /// The age of the oldest change that a replica or copy lacks.
    ReplicaLag,
    /// The number of events in queues, or else of changes that replicas lack.
    Backlog,
    /// The number of events in the queues of a node, at the end of the interval.
    Queued,
    /// The staleness of the reads that ended in the interval.
    Staleness,
    /// The age of the oldest acknowledged change that a consumer lacks.
    ConsumerStaleness,
    /// The share of the reads of caches that were hits.
    CacheHits,
    /// The number of changes that a node applied.
    Applied,
}

impl Gauge {
    /// The name of its series in `picture.json`.
    pub fn name(self) -> &'static str {
        match self {
            Self::EventLag => "gauge.event-lag",
            Self::ReplicaLag => "gauge.replica-lag",
            Self::Backlog => "gauge.backlog",
            Self::Queued => "gauge.queued",
            Self::Staleness => "gauge.staleness",
            Self::ConsumerStaleness => "gauge.staleness-of-consumer",
            Self::CacheHits => "gauge.cache-hits",
            Self::Applied => "gauge.applied",
        }
    }

    pub fn unit(self) -> Unit {
        match self {
            Self::Backlog | Self::Queued | Self::Applied => Unit::Count,
            Self::CacheHits => Unit::PerMillion,
            _ => Unit::Ns,
        }
    }

    /// Its series in a run: one for each node, one for all nodes, or none if it was not measured.
    pub fn series(self, run: &Run) -> impl Iterator<Item = &Series> {
        run.picture.series.iter().filter(move |series| series.name == self.name())
    }
}

/// The length of the intervals of a run: 1, 2 or 5 times a power of ten. Stored gauges depend on it.
pub fn interval_ns(run: &Run) -> u64 {
    let count = run.history.operations.len() as u64 / OPERATIONS_PER_INTERVAL;
    let least_ns = (run.phases.quiet_end_ns / count.clamp(INTERVALS_MIN, INTERVALS_MAX))
        .max(run.phases.end_ns / INTERVALS_OF_RUN_MAX)
        .max(MILLISECOND);
    let power = 10u64.pow(least_ns.ilog10());
    power
        * match least_ns.div_ceil(power) {
            factor @ (1 | 2) => factor,
            3..=5 => 5,
            _ => 10,
        }
}
