//! How a generated load is spread over time and keys.

use serde::{Deserialize, Serialize};

/// The arrival process, the rate changes and the hot key of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadShape {
    /// The arrival process, if the scenario states one.
    pub arrivals: Option<Arrivals>,
    /// Steps and ramps, in order of time. They do not overlap.
    pub rate_changes: Vec<RateChange>,
    /// The share of operations that go to the first key, in millionths.
    pub hot_per_million: Option<u32>,
}

/// When the operations of an open load arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Arrivals {
    /// Independently of each other, as from many users.
    Poisson,
    /// Each client sends exactly one operation in each of its periods.
    Even,
}

/// A step or a linear ramp to another rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RateChange {
    /// When it begins.
    pub at_ns: u64,
    /// How long it takes; 0 for a step.
    pub over_ns: u64,
    /// The rate at its end, in operations per 1,000 seconds. It is above zero.
    pub to_per_kilosecond: u64,
}

/// Converts between the time of a run and *load time*: how long the starting rate would need for the same number of
/// operations. At twice the starting rate, load time passes twice as fast.
///
/// It only uses floating-point operations that give the same result on all platforms.
#[derive(Clone, Debug, Default)]
pub struct RateCurve {
    /// Before the first segment, both times are equal.
    segments: Vec<Segment>,
}

#[derive(Clone, Copy, Debug)]
struct Segment {
    from_ns: u64,
    from_load_ns: u64,
    /// The rate at its beginning, as a multiple of the starting rate.
    factor: f64,
    /// How much that factor grows in a nanosecond.
    slope: f64,
}

impl RateCurve {
    /// The curve of a load that starts at this rate.
    pub fn new(start_per_kilosecond: u64, changes: &[RateChange]) -> Self {
        let mut curve = Self::default();
        let mut factor = 1.0;
        for change in changes {
            let reached = change.to_per_kilosecond as f64 / start_per_kilosecond as f64;
            if change.over_ns > 0 {
                curve.push(change.at_ns, factor, (reached - factor) / change.over_ns as f64);
            }
            curve.push(change.at_ns.saturating_add(change.over_ns), reached, 0.0);
            factor = reached;
        }
        curve
    }

    fn push(&mut self, from_ns: u64, factor: f64, slope: f64) {
        let from_load_ns = self.load_ns(from_ns);
        self.segments.push(Segment { from_ns, from_load_ns, factor, slope });
    }

    /// The highest rate, as a multiple of the starting rate.
    pub fn peak_factor(&self) -> f64 {
        self.segments.iter().map(|segment| segment.factor).fold(1.0, f64::max)
    }

    /// The load time at a time of the run.
    pub fn load_ns(&self, run_ns: u64) -> u64 {
        let begun = self.segments.partition_point(|segment| segment.from_ns <= run_ns);
        let Some(segment) = self.segments[..begun].last() else { return run_ns };
        let elapsed = (run_ns - segment.from_ns) as f64;
        let mean_factor = segment.factor + segment.slope * elapsed / 2.0;
        segment.from_load_ns.saturating_add((elapsed * mean_factor) as u64)
    }

    /// The time of the run at a load time.
    #[inline]
    pub fn run_ns(&self, load_ns: u64) -> u64 {
        let begun = self.segments.partition_point(|segment| segment.from_load_ns <= load_ns);
        let Some(segment) = self.segments[..begun].last() else { return load_ns };
        let load = (load_ns - segment.from_load_ns) as f64;
        let reached_squared = segment.factor * segment.factor + 2.0 * segment.slope * load;
        let mean_factor = (segment.factor + reached_squared.max(0.0).sqrt()) / 2.0;
        segment.from_ns.saturating_add((load / mean_factor) as u64)
    }
}
