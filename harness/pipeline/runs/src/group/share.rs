//! Whether enough seeds meet an SLO, by the exact binomial confidence interval.
//!
//! The SLO is met if the whole 95% interval is at or above the required share, and missed if it is below.
//! Source: Clopper and Pearson, "The use of confidence or fiducial limits illustrated in the case of the binomial", 1934.

use wrack_history::setting::{percent, percent_beside};
use wrack_history::slo_terms::SeedShare;
use wrack_plain_text::text::{count, counted};

const MILLION: u32 = 1_000_000;
/// The probability that the true share lies beyond one end of the interval.
const TAIL: f64 = 0.025;
/// Advice never names more seeds than this.
const SEEDS_MAX: u64 = 10_000_000;

/// The results of the seeds. Those that neither met nor missed the SLO could have done either.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub seeds: u64,
    pub met: u64,
    pub missed: u64,
    pub required_per_million: u32,
}

impl Sample {
    /// Whether the SLO is met; `None` if the interval contains the required share.
    pub fn is_met(self) -> Option<bool> {
        if rules_out(self.met, self.seeds, self.required_per_million) {
            return Some(true);
        }
        rules_out(self.missed, self.seeds, MILLION - self.required_per_million).then_some(false)
    }

    pub fn share(self) -> SeedShare {
        SeedShare {
            required_per_million: self.required_per_million,
            low_per_million: lower_end(self.met, self.seeds),
            high_per_million: MILLION - lower_end(self.missed, self.seeds),
            met: self.is_met(),
        }
    }

    /// `was met in 18 of 20 seeds (95% confidence interval 68.3% to 98.8%), and 90% must meet it`.
    pub fn words(self) -> String {
        format!(
            "was met in {} of {} ({}), and {} must meet it",
            count(self.met),
            counted(self.seeds, "seeds"),
            interval(self.share()),
            percent(self.required_per_million)
        )
    }

    /// How many seeds an undecided SLO needs.
    pub fn advice(self) -> String {
        let without_misses = |seeds| Self { seeds, met: self.met + seeds - self.seeds, ..self };
        let at_this_rate = |seeds| Self {
            seeds,
            met: self.met * seeds / self.seeds,
            missed: self.missed * seeds / self.seeds,
            ..self
        };
        let to_pass =
            lowest(self.seeds, SEEDS_MAX, |seeds| without_misses(seeds).is_met() == Some(true));
        let to_decide =
            lowest(self.seeds, SEEDS_MAX, |seeds| at_this_rate(seeds).is_met().is_some());
        let pass = format!(
            "a pass needs at least {} seeds (`--seeds`)",
            count(to_pass.unwrap_or(SEEDS_MAX))
        );
        match to_decide {
            _ if to_decide == to_pass => pass,
            Some(seeds) => format!("{pass}; at this rate, about {} would decide it", count(seeds)),
            None => format!("{pass}; at this rate, no number of seeds would decide it"),
        }
    }
}

/// `95% confidence interval 68.3% to 98.8%`.
pub(super) fn interval(share: SeedShare) -> String {
    let [low, high] = [share.low_per_million, share.high_per_million]
        .map(|end| percent_beside(end.into(), share.required_per_million.into()));
    format!("95% confidence interval {low} to {high}")
}

/// The highest rate that this many successes rule out, in millionths.
fn lower_end(successes: u64, seeds: u64) -> u32 {
    let possible = lowest(0, MILLION.into(), |rate| !rules_out(successes, seeds, rate as u32));
    possible.expect("nothing rules out a rate of 100%").saturating_sub(1) as u32
}

/// Whether so many successes, or more, are too unlikely at this rate.
fn rules_out(successes: u64, seeds: u64, rate_per_million: u32) -> bool {
    let rate = f64::from(rate_per_million) / f64::from(MILLION);
    if successes as f64 <= seeds as f64 * rate {
        return false;
    }
    let log_factorial = |number: u64| libm::lgamma(number as f64 + 1.0);
    let failures = seeds - successes;
    let log_orders = log_factorial(seeds) - log_factorial(successes) - log_factorial(failures);
    let log_chance = successes as f64 * libm::log(rate) + failures as f64 * libm::log1p(-rate);
    let mut exactly = libm::exp(log_orders + log_chance);
    let mut tail = 0.0;
    // Above the mean, each term is smaller than the one before.
    for count in successes..=seeds {
        tail += exactly;
        exactly *= (seeds - count) as f64 / (count + 1) as f64 * rate / (1.0 - rate);
        if exactly <= tail * f64::EPSILON {
            break;
        }
    }
    tail <= TAIL
}

/// The lowest number in `from..=to` from which a condition holds.
fn lowest(mut from: u64, mut to: u64, holds: impl Fn(u64) -> bool) -> Option<u64> {
    if from > to || !holds(to) {
        return None;
    }
    while from < to {
        let middle = from.midpoint(to);
        if holds(middle) {
            to = middle;
        } else {
            from = middle + 1;
        }
    }
    Some(from)
}

#[cfg(test)]
mod tests {
    use super::{Sample, TAIL};

    fn sample(met: u64, missed: u64, seeds: u64) -> Sample {
        Sample { seeds, met, missed, required_per_million: 900_000 }
    }

    /// The probability of each number of successes, one seed after the other.
    fn naive(seeds: u64, rate_per_million: u32) -> Vec<f64> {
        let rate = f64::from(rate_per_million) / 1e6;
        let mut chances = vec![1.0];
        for _ in 0..seeds {
            let failed = chances.iter().map(|chance| chance * (1.0 - rate)).chain([0.0]);
            let succeeded = [0.0].into_iter().chain(chances.iter().map(|chance| chance * rate));
            chances = failed.zip(succeeded).map(|(one, other)| one + other).collect();
        }
        chances
    }

    #[test]
    fn each_end_of_the_interval_leaves_the_same_small_tail() {
        for seeds in [1, 2, 7, 20, 36, 120] {
            for met in 0..=seeds {
                let share = sample(met, seeds - met, seeds).share();
                let (low, high) = (share.low_per_million, share.high_per_million);
                let at_least = |rate| naive(seeds, rate)[met as usize..].iter().sum::<f64>();
                let at_most = |rate| naive(seeds, rate)[..=met as usize].iter().sum::<f64>();
                if met > 0 {
                    assert!(at_least(low) < TAIL + 1e-9 && at_least(low + 1) > TAIL - 1e-9);
                }
                if met < seeds {
                    assert!(at_most(high) < TAIL + 1e-9 && at_most(high - 1) > TAIL - 1e-9);
                }
                assert_eq!((low == 0, high == 1_000_000), (met == 0, met == seeds));
                assert_eq!(share.met == Some(true), low >= 900_000);
                assert_eq!(share.met == Some(false), high <= 900_000);
            }
        }
    }

    #[test]
    fn seeds_without_a_result_help_neither_side() {
        assert_eq!(sample(100, 0, 100).is_met(), Some(true));
        assert_eq!(sample(80, 0, 100).is_met(), None);
        assert_eq!(sample(80, 20, 100).is_met(), Some(false));
    }

    #[test]
    fn the_advice_names_the_fewest_seeds_that_can_pass() {
        // 0.9 to the power of 36 is the first power below 2.5%.
        assert_eq!(sample(1, 0, 1).advice(), "a pass needs at least 36 seeds (`--seeds`)");
        assert_eq!([35, 36].map(|seeds| sample(seeds, 0, seeds).is_met()), [None, Some(true)]);
        assert!(sample(9, 1, 10).advice().ends_with("no number of seeds would decide it"));
        assert!(sample(19, 1, 20).advice().contains("at this rate, about 1"));
    }
}
