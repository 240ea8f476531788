//! Draws the keys of operations.

use wrack_history::SmolStr;
use wrack_history::load::KeyDistribution;

use crate::Stream;

/// The weight of the most frequent key; the others have rounded fractions of it.
const WEIGHT_MAX: f64 = (1u64 << 32) as f64;

/// Draws from the keys `k0`, `k1` … In a Zipf distribution, `k0` is the most frequent.
///
/// Shape: the weights of a Zipf distribution are rounded to whole numbers once. They are computed
/// with a power function that gives the same result on all platforms. A draw needs only an integer
/// and a binary search.
#[derive(Clone, Debug)]
pub struct Keys {
    names: Vec<SmolStr>,
    /// For each key, the sum of the weights up to it; empty for a uniform distribution.
    cumulative: Vec<u64>,
}

impl Keys {
    /// Creates this number of keys with this distribution.
    ///
    /// # Panics
    /// If `count` is 0.
    pub fn new(count: u32, distribution: KeyDistribution) -> Self {
        assert!(count > 0, "a workload has a key");
        let cumulative = match distribution {
            KeyDistribution::Uniform => Vec::new(),
            KeyDistribution::Zipf { exponent_milli } => zipf(count, exponent_milli),
        };
        Self { names: (0..count as usize).map(key_name).collect(), cumulative }
    }

    /// Sends this share of the operations to the first key, and spreads the rest evenly over the others.
    pub(crate) fn set_hot_share(&mut self, per_million: u32) {
        let others = self.names.len() as u64 - 1;
        let hot_weight = u64::from(per_million) * others.max(1);
        let other_weight = 1_000_000 - u64::from(per_million);
        self.cumulative = (0..=others).map(|place| hot_weight + place * other_weight).collect();
    }

    /// Draws the place of a key in its generation. Each draw uses one word of the stream with any distribution.
    pub fn draw(&self, stream: &mut Stream) -> usize {
        match self.cumulative.last() {
            None => stream.below(self.names.len() as u64) as usize,
            Some(total) => {
                let drawn = stream.below(*total);
                self.cumulative.partition_point(|up_to| *up_to <= drawn)
            }
        }
    }

    /// The key at a place of a [generation](crate::workloads::generations).
    pub fn name(&self, generation: u32, place: usize) -> SmolStr {
        match generation as usize {
            0 => self.names[place].clone(),
            generation => key_name(generation * self.names.len() + place),
        }
    }

    /// All keys of this number of generations, in order of their number.
    pub fn names(&self, generations: u32) -> Vec<SmolStr> {
        (0..generations as usize * self.names.len()).map(key_name).collect()
    }
}

fn key_name(number: usize) -> SmolStr {
    SmolStr::from(format!("k{number}"))
}

/// Cumulative weights 1 / r^s of the ranks r = 1, 2 …, each at least 1.
fn zipf(count: u32, exponent_milli: u32) -> Vec<u64> {
    let exponent = f64::from(exponent_milli) / 1_000.0;
    let mut total = 0;
    let weigh = |rank: u32| {
        total += ((WEIGHT_MAX / libm::pow(f64::from(rank), exponent)) as u64).max(1);
        total
    };
    (1..=count).map(weigh).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::load::KeyDistribution;

    use super::Keys;
    use crate::Stream;
    use crate::chance::Purpose;

    /// Number of draws of each of four keys in 100,000 draws.
    fn counts(distribution: KeyDistribution) -> Vec<u32> {
        let keys = Keys::new(4, distribution);
        let mut stream = Stream::new(1, Purpose::Workload, 0, 0);
        let mut counts = vec![0; 4];
        for _ in 0..100_000 {
            counts[keys.draw(&mut stream)] += 1;
        }
        counts
    }

    fn check(distribution: KeyDistribution, expected: [u32; 4]) {
        for (count, expected) in counts(distribution).into_iter().zip(expected) {
            assert!(count.abs_diff(expected) < 600, "{count} is not {expected}");
        }
    }

    #[test]
    fn every_key_is_as_likely_as_its_weight() {
        check(KeyDistribution::Uniform, [25_000; 4]);
        // 1, 1/2, 1/3 and 1/4 of 25/12.
        let exponent_milli = 1_000;
        let zipf = KeyDistribution::Zipf { exponent_milli };
        check(zipf, [48_000, 24_000, 16_000, 12_000]);
    }

    #[test]
    fn keys_are_numbered_from_zero() {
        let keys = Keys::new(3, KeyDistribution::Uniform);
        assert_eq!(keys.names(1), ["k0", "k1", "k2"]);
    }
}
