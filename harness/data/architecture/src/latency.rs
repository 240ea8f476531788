//! How long a part works on a request.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use wrack_history::SmolStr;
use wrack_history::setting::Delay;

const MILLION: u64 = 1_000_000;

/// A distribution of durations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Latency {
    /// One of the distributions that every delay in a scenario can have.
    Delay(Delay),
    /// Measured quantiles.
    Quantiles(Arc<Quantiles>),
}

impl Latency {
    pub const ZERO: Self = Self::Delay(Delay::constant(0));

    /// The duration at a share of measured quantiles. The share is in millionths, and below 1,000,000.
    pub fn interpolate(quantiles: &Quantiles, share: u32) -> u64 {
        let points = &quantiles.points;
        let above = points.partition_point(|(point, _)| *point <= share);
        let (low_share, low_ns) = points[above - 1];
        let (high_share, high_ns) = points[above];
        let rise = u128::from(high_ns - low_ns) * u128::from(share - low_share);
        let ns = low_ns + (rise / u128::from(high_share - low_share)) as u64;
        match (&quantiles.tail, &quantiles.heavy_tail) {
            (Some(tail), Some(heavy)) => heavy.stretch(ns, share, tail.from_share),
            _ => ns,
        }
    }

    /// The part of it that the file does not describe.
    pub fn unmeasured_tail(&self) -> Option<&UnmeasuredTail> {
        let Self::Quantiles(quantiles) = self else { return None };
        quantiles.tail.as_ref()
    }

    /// Makes its unmeasured tail heavy. The latency then counts its uses, so it serves only one run.
    pub fn make_tail_heavy(&mut self) {
        if let Self::Quantiles(quantiles) = self {
            let kind = Quantiles::new(quantiles.points.clone(), quantiles.tail.clone());
            *quantiles = Arc::new(Quantiles { heavy_tail: Some(HeavyTail::default()), ..kind });
        }
    }
}

/// A measured distribution.
#[derive(Debug)]
pub struct Quantiles {
    points: Vec<(u32, u64)>,
    tail: Option<UnmeasuredTail>,
    heavy_tail: Option<HeavyTail>,
}

impl Quantiles {
    /// Each point is a share in millionths, and the duration in nanoseconds that this share does not exceed.
    ///
    /// Both numbers never fall. The first share is 0 and the last one is 1,000,000. Durations between two points are uniform.
    pub fn new(points: Vec<(u32, u64)>, tail: Option<UnmeasuredTail>) -> Self {
        Self { points, tail, heavy_tail: None }
    }
}

impl PartialEq for Quantiles {
    fn eq(&self, other: &Self) -> bool {
        self.points == other.points
    }
}

impl Eq for Quantiles {}

/// The requests above the highest percentile of a latency without a `max`. An ordinary run gives them the time of that
/// percentile, which is the best case.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnmeasuredTail {
    /// The dotted key of the latency.
    pub key: SmolStr,
    /// The highest percentile, in millionths.
    pub from_share: u32,
}

/// A pessimistic tail, in which a request that is ten times rarer takes ten times longer (Pareto with an index of 1).
///
/// The slow requests follow a fixed sequence, and stay below their share. Random ones would often exceed the given percentile
/// in a short run, and an SLO at that percentile would then seem to depend on the tail.
#[derive(Debug, Default)]
struct HeavyTail {
    requests: AtomicU64,
    stretched: AtomicU64,
}

impl HeavyTail {
    const FACTOR_MAX: f64 = 100.0;
    /// An SLO leaves out a few requests, such as the final reads, so only this part of the tail is stretched.
    const PERCENT_MAX: u64 = 90;

    fn stretch(&self, ns: u64, share: u32, from_share: u32) -> u64 {
        let requests = self.requests.fetch_add(1, Ordering::Relaxed) + 1;
        let allowed =
            requests * (MILLION - u64::from(from_share)) * Self::PERCENT_MAX / 100 / MILLION;
        if share < from_share || self.stretched.load(Ordering::Relaxed) >= allowed {
            return ns;
        }
        // The van der Corput sequence: 1/2, 1/4, 3/4, 1/8, 5/8, 3/8, 7/8 and so on.
        let number = self.stretched.fetch_add(1, Ordering::Relaxed) + 1;
        let position = number.reverse_bits() as f64 / u64::MAX as f64;
        (ns as f64 * (1.0 / (1.0 - position)).min(Self::FACTOR_MAX)) as u64
    }
}

/// What one request costs a part, and how often it fails without a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cost {
    /// The usual duration of the work.
    pub time: Latency,
    /// The share of requests, in millionths, that take another duration instead.
    pub slow: Option<(u32, Latency)>,
    /// The CPU time of a request; by default its whole duration.
    pub cpu_ns: Option<u64>,
    /// The share of requests that fail, in millionths.
    pub errors_per_million: u32,
}

impl Cost {
    /// No work and no errors.
    pub const FREE: Self =
        Self { time: Latency::ZERO, slow: None, cpu_ns: None, errors_per_million: 0 };

    pub(crate) fn for_each_latency_mut(&mut self, visit: &mut dyn FnMut(&mut Latency)) {
        visit(&mut self.time);
        if let Some((_, time)) = &mut self.slow {
            visit(time);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Latency, Quantiles};

    #[test]
    fn durations_between_two_quantiles_rise_evenly() {
        let points = vec![(0, 10), (500_000, 20), (500_000, 100), (1_000_000, 200)];
        let points = Quantiles::new(points, None);
        let at = |share| Latency::interpolate(&points, share);
        assert_eq!([0, 250_000, 499_999, 500_000, 750_000].map(at), [10, 15, 19, 100, 150]);
    }
}
