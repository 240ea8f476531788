//! Places the observations of a histogram inside their buckets, so that their mean matches the histogram's `_sum`.

use super::MILLION;
use crate::sections::architecture::mean_ns;

/// A scrape is not atomic, so its mean can be this far outside the range that its buckets allow.
const TOLERANCE: f64 = 0.05;
const BISECTIONS: u32 = 40;

/// The range of times of some observations.
#[derive(Clone, Copy)]
pub(super) struct Bucket {
    /// The share of observations in this bucket and the lower ones, in millionths.
    pub share: u32,
    pub low_ns: u64,
    pub high_ns: u64,
}

impl Bucket {
    /// A part of it: its lower bound at the position 0, all of it at 1, and its upper bound at 2.
    fn narrowed(self, position: f64) -> Self {
        let at = |part: f64| self.low_ns + ((self.high_ns - self.low_ns) as f64 * part) as u64;
        Self { low_ns: at((position - 1.0).max(0.0)), high_ns: at(position.min(1.0)), ..self }
    }
}

/// The buckets that have observations.
#[derive(Clone, Default)]
pub(super) struct Shape {
    buckets: Vec<Bucket>,
    /// The least time of the remaining observations, if those have no upper bound.
    pub tail_ns: Option<u64>,
}

impl Shape {
    /// Adds the next higher bucket, unless it is empty.
    pub fn add(&mut self, bucket: Bucket) {
        if bucket.share > self.bounded_share() {
            self.buckets.push(bucket);
        }
    }

    fn bounded_share(&self) -> u32 {
        self.buckets.last().map_or(0, |bucket| bucket.share)
    }

    /// Rising shares with their times.
    pub fn points(&self) -> Vec<(u32, u64)> {
        let mut points = vec![(0, self.buckets[0].low_ns)];
        for bucket in &self.buckets {
            let (share, ns) = points[points.len() - 1];
            // A percentile has only one value, so the jump over a gap takes a millionth.
            if ns < bucket.low_ns && share + 1 < bucket.share {
                points.push((share + 1, bucket.low_ns));
            }
            points.push((bucket.share, bucket.high_ns));
        }
        points.extend(self.tail_ns.map(|ns| (self.bounded_share() + 1, ns)));
        points
    }

    /// The shape with the same count in each bucket and this mean; `None` if there is none.
    pub(crate) fn with_mean(self, target_ns: f64) -> Option<Self> {
        let all = self.buckets.len();
        let least_ns = self.narrowed(all, 0.0).mean_ns();
        let most_ns = self.narrowed(all, 2.0).mean_ns();
        if let Some(tail_ns) = self.tail_ns.filter(|_| target_ns > most_ns) {
            let tail_share = f64::from(MILLION - self.bounded_share()) / f64::from(MILLION);
            let longer_ns = (target_ns - self.mean_ns()) / tail_share;
            return Some(Self { tail_ns: Some(tail_ns.saturating_add(longer_ns as u64)), ..self });
        }
        if !(least_ns * (1.0 - TOLERANCE)..=most_ns * (1.0 + TOLERANCE)).contains(&target_ns) {
            return None;
        }
        // A bucket that starts at zero can span many orders of magnitude, so it is the likeliest source of a lower mean.
        let is_first_enough = self.buckets[0].low_ns == 0
            && (self.narrowed(1, 0.0).mean_ns()..self.mean_ns()).contains(&target_ns);
        let count = if is_first_enough { 1 } else { all };
        let mut positions = 0.0..2.0_f64;
        for _ in 0..BISECTIONS {
            let middle = positions.start.midpoint(positions.end);
            if self.narrowed(count, middle).mean_ns() < target_ns {
                positions.start = middle;
            } else {
                positions.end = middle;
            }
        }
        Some(self.narrowed(count, positions.end))
    }

    /// A copy in which this number of buckets, from the lowest, are [narrowed](Bucket::narrowed).
    fn narrowed(&self, count: usize, position: f64) -> Self {
        let mut shape = self.clone();
        for bucket in &mut shape.buckets[..count] {
            *bucket = bucket.narrowed(position);
        }
        shape
    }

    fn mean_ns(&self) -> f64 {
        mean_ns(&self.points())
    }
}
