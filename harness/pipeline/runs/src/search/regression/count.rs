//! How many variations make it unlikely that a bug is missed.

use wrack_scenario::regression::Rate;

/// The accepted probability of a miss.
const MISS: f64 = 0.01;
/// The rate is below its lower bound with this probability.
const SIGNIFICANCE: f64 = 0.05;
/// An edit may make the bug rarer by this factor.
const MARGIN: f64 = 2.0;
/// The limits of the count, unless the measured rate itself needs more.
const COUNTS: (u32, u32) = (20, 300);
/// The count without a measured rate. It suffices for 5 %.
pub(super) const DEFAULT: u32 = 90;

/// The number of variations for a regression that was kept with this rate.
pub fn needed(rate: Option<Rate>) -> u32 {
    let Some(rate) = rate.filter(|rate| rate.failed > 0) else { return DEFAULT };
    let cautious = count_for(lower_bound(rate) / MARGIN).clamp(COUNTS.0, COUNTS.1);
    cautious.max(count_for(f64::from(rate.failed) / f64::from(rate.variations)))
}

fn count_for(probability: f64) -> u32 {
    libm::ceil(libm::log(MISS) / libm::log1p(-probability)) as u32
}

/// The lowest rate for which this count suffices, in percent, rounded up to a tenth.
pub(super) fn detectable_percent(count: u32) -> f64 {
    libm::ceil(1_000.0 * (1.0 - libm::pow(MISS, 1.0 / f64::from(count)))) / 10.0
}

/// Source: Clopper and Pearson 1934, one-sided.
fn lower_bound(rate: Rate) -> f64 {
    let (mut low, mut high) = (0.0, 1.0);
    for _ in 0..40 {
        let middle = f64::midpoint(low, high);
        *(if at_least(rate, middle) < SIGNIFICANCE { &mut low } else { &mut high }) = middle;
    }
    low
}

/// The probability of this many failures or more.
fn at_least(Rate { failed, variations }: Rate, probability: f64) -> f64 {
    let log_factorial = |count: f64| libm::lgamma(count + 1.0);
    let exactly = |count: u32| {
        let (hits, misses) = (f64::from(count), f64::from(variations - count));
        let ways = log_factorial(hits + misses) - log_factorial(hits) - log_factorial(misses);
        libm::exp(ways + hits * libm::log(probability) + misses * libm::log1p(-probability))
    };
    1.0 - (0..failed).map(exactly).sum::<f64>()
}

#[cfg(test)]
mod tests {
    use super::{DEFAULT, Rate, detectable_percent, lower_bound, needed};

    #[test]
    fn bounds_agree_with_their_closed_forms() {
        let bound = |failed| lower_bound(Rate { failed, variations: 20 });
        assert!((bound(20) - libm::pow(0.05, 0.05)).abs() < 1e-6);
        assert!((bound(1) - (1.0 - libm::pow(0.95, 0.05))).abs() < 1e-6);
        assert_eq!(detectable_percent(DEFAULT).to_string(), "5");
    }

    #[test]
    fn a_bug_is_missed_at_most_once_in_a_hundred_at_its_rate() {
        for variations in [1, 20, 200] {
            for failed in 1..=variations {
                let count = needed(Some(Rate { failed, variations }));
                let passes = 1.0 - f64::from(failed) / f64::from(variations);
                assert!(libm::pow(passes, count.into()) <= 0.01, "{failed} of {variations}");
            }
        }
    }
}
