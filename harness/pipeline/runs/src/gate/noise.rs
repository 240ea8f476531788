//! Whether a figure has changed by more than its seeds differ among themselves.
//!
//! The test is Student's t-test, one-sided, on the logarithms of the figures of single seeds: latencies and failures vary
//! by factors. If both sides have the same seeds, the paired test counts, too, because a seed can determine faults and
//! settings that hide a change in the spread.
//!
//! A significant change counts only if the mean has also moved by more than one standard deviation, or by more than a tenth.

use std::f64::consts::FRAC_2_PI;

use wrack_history::gate::{Measured, Unit};
use wrack_history::quantile::{MEDIAN, at_quantile};

/// The probability with which a whole gate fails by chance, if the logarithms are normally distributed. They seldom
/// are, so this is well below the 5 % that the manual promises.
const FALSE_ALARMS: f64 = 0.02;
/// A few seeds can agree by chance, so their spread is at least 1 %.
const SPREAD_MIN: f64 = 0.01;
/// The logarithm of 1.1. A change by a tenth matters even if the seeds differ by more.
const LARGE: f64 = 0.095;

/// A figure in each seed, in the order of the seeds. A seed may lack it.
pub(crate) struct Samples<'a> {
    pub before: &'a [Option<u64>],
    pub now: &'a [Option<u64>],
    /// Whether both have the same seeds.
    pub are_paired: bool,
    /// Whether seeds fall into clusters, as when only some of them draw a harmful fault.
    pub is_clustered: bool,
    /// The smallest difference between two durations that means something.
    pub step_ns: u64,
    /// The figure of any one seed, for its unit, its direction and its events.
    pub example: Measured,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Worse,
    Better,
    /// Worse by a tenth or more, but the seeds are too few or too different to rule out chance.
    PerhapsWorse,
    Noise,
}

/// The difference of two means, with its standard error.
struct Difference {
    mean: f64,
    error: f64,
    degrees_of_freedom: usize,
}

impl Samples<'_> {
    /// The change, if the gate tests this number of figures. They share its false alarms equally (Bonferroni).
    pub fn change(&self, figures: usize) -> Change {
        let [before, now] = [self.before, self.now]
            .map(|all| Vec::from_iter(all.iter().flatten().map(|one| self.cost(*one))));
        if before.is_empty() || now.is_empty() {
            return Change::Noise;
        }
        let (shift, degrees_of_freedom) =
            (mean(&now) - mean(&before), before.len() + now.len() - 2);
        let spread_min = SPREAD_MIN.max(self.step() / 2.0 / libm::exp(mean(&before) + shift / 2.0));
        let spread =
            deviation(squares(&before) + squares(&now), degrees_of_freedom).max(spread_min);
        let error = spread * (1.0 / before.len() as f64 + 1.0 / now.len() as f64).sqrt();
        let chance_min =
            if self.is_clustered { chance_of_separation(before.len(), now.len()) } else { 0.0 };
        let mut chances =
            vec![Difference { mean: shift, error, degrees_of_freedom }.chance().max(chance_min)];
        let paired = self.paired(spread_min).filter(|paired| paired.mean * shift > 0.0);
        chances.extend(paired.map(|paired| paired.chance()));
        let chance_max = FALSE_ALARMS / (figures * chances.len()) as f64;
        let is_real =
            shift.abs() > spread.min(LARGE) && chances.iter().any(|chance| *chance < chance_max);
        match is_real {
            true if shift > 0.0 => Change::Worse,
            true => Change::Better,
            false if shift > LARGE.max(spread_min) => Change::PerhapsWorse,
            false => Change::Noise,
        }
    }

    fn paired(&self, spread_min: f64) -> Option<Difference> {
        let pairs = self.before.iter().zip(self.now).filter(|_| self.are_paired);
        let shifts = Vec::from_iter(
            pairs.filter_map(|(before, now)| Some(self.cost((*now)?) - self.cost((*before)?))),
        );
        let degrees_of_freedom = shifts.len().checked_sub(1)?;
        let spread = deviation(squares(&shifts), degrees_of_freedom).max(spread_min);
        Some(Difference {
            mean: mean(&shifts),
            error: spread / (shifts.len() as f64).sqrt(),
            degrees_of_freedom,
        })
    }

    /// The logarithm of what should be small: of an availability, the share that failed.
    fn cost(&self, number: u64) -> f64 {
        if self.example.higher_is_better && self.example.unit == Unit::Count {
            // For throughput, that is the time per request.
            return -libm::log(number as f64 + self.step());
        }
        let bad = if self.example.higher_is_better {
            1_000_000u64.saturating_sub(number)
        } else {
            number
        };
        libm::log(bad as f64 + self.step())
    }

    /// The smallest change that a seed can show: one event, or one step of time.
    fn step(&self) -> f64 {
        match self.example.unit {
            Unit::Count => 1.0,
            Unit::Ns => self.step_ns as f64,
            Unit::PerMillion => 1_000_000.0 / self.example.events.max(1) as f64,
        }
    }
}

impl Difference {
    /// The probability of a difference that goes at least this far in its direction, if nothing has changed.
    fn chance(&self) -> f64 {
        match self.degrees_of_freedom {
            0 => 1.0,
            degrees => student_tail(self.mean.abs() / self.error, degrees),
        }
    }
}

/// The probability that each seed of one side is worse than all of the other, whatever their distribution.
fn chance_of_separation(one: usize, other: usize) -> f64 {
    (1..=one).map(|count| count as f64 / (count + other) as f64).product()
}

/// In how many of its seeds a group showed something.
#[derive(Clone, Copy)]
pub(crate) struct Frequency {
    pub hits: u64,
    pub seeds: u64,
}

/// The probability that at least as many of all hits are in the seeds of `now`, if nothing has changed: Fisher's exact
/// test, one-sided.
pub(crate) fn chance_of_as_many(before: Frequency, now: Frequency) -> f64 {
    let log_factorial = |number: u64| libm::lgamma(number as f64 + 1.0);
    let log_choose = |all: u64, some: u64| {
        log_factorial(all) - log_factorial(some) - log_factorial(all.saturating_sub(some))
    };
    let hits = before.hits.saturating_add(now.hits);
    let log_all_ways = log_choose(before.seeds.saturating_add(now.seeds), hits);
    let chance = |hits_now: u64| {
        let log_ways = log_choose(now.seeds, hits_now) + log_choose(before.seeds, hits - hits_now);
        libm::exp(log_ways - log_all_ways)
    };
    (now.hits..=hits.min(now.seeds)).map(chance).sum()
}

/// The median by nearest rank, as a sweep shows it.
pub(crate) fn median(samples: &[Option<u64>]) -> Option<u64> {
    let mut rising = Vec::from_iter(samples.iter().flatten().copied());
    rising.sort_unstable();
    at_quantile(&rising, MEDIAN)
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// The sum of the squared distances from the mean.
fn squares(values: &[f64]) -> f64 {
    let mean = mean(values);
    values.iter().map(|value| (value - mean) * (value - mean)).sum()
}

fn deviation(squares: f64, degrees_of_freedom: usize) -> f64 {
    (squares / degrees_of_freedom.max(1) as f64).sqrt()
}

/// The probability that Student's t exceeds this value. For whole degrees of freedom, it is a finite series.
fn student_tail(t: f64, degrees: usize) -> f64 {
    let angle = libm::atan(t / (degrees as f64).sqrt());
    let ((sine, cosine), is_odd) = (libm::sincos(angle), degrees % 2 == 1);
    let (mut term, mut sum) = (if is_odd { cosine } else { 1.0 }, 0.0);
    for power in (degrees % 2..degrees - 1).step_by(2) {
        sum += term;
        term *= cosine * cosine * (power + 1) as f64 / (power + 2) as f64;
    }
    let within = if is_odd { (angle + sine * sum) * FRAC_2_PI } else { sine * sum };
    (1.0 - within) / 2.0
}

#[cfg(test)]
mod tests {
    use wrack_history::gate::{Measured, Unit};

    use super::{Change, Frequency, Samples, chance_of_as_many, student_tail};

    fn change(unit: Unit, both: [&[u64]; 2], are_paired: bool) -> Change {
        let scale = if unit == Unit::Count { 1 } else { 1_000 };
        let [before, now] = both.map(|all| Vec::from_iter(all.iter().map(|one| Some(one * scale))));
        let example =
            Measured { number: 0, unit, higher_is_better: unit == Unit::PerMillion, events: 1_000 };
        Samples {
            before: &before,
            now: &now,
            are_paired,
            is_clustered: false,
            step_ns: 1_000,
            example,
        }
        .change(10)
    }

    #[test]
    fn the_series_agrees_with_a_sum_over_the_density() {
        for degrees in [1, 2, 3, 4, 7, 38] {
            let n = degrees as f64;
            let scale = libm::tgamma((n + 1.0) / 2.0)
                / libm::tgamma(n / 2.0)
                / (n * std::f64::consts::PI).sqrt();
            let density = |t: f64| scale * libm::pow(1.0 + t * t / n, -(n + 1.0) / 2.0);
            for steps in [0, 500, 2_000, 9_000] {
                let below: f64 =
                    (0..steps).map(|step| density((f64::from(step) + 0.5) / 1e3) / 1e3).sum();
                assert!(
                    (student_tail(f64::from(steps) / 1e3, degrees) - (0.5 - below)).abs() < 1e-7
                );
            }
        }
    }

    #[test]
    fn fishers_test_agrees_with_counting_all_ways_to_place_the_hits() {
        // The lowest 5 bits are the seeds of the baseline, and the next 7 are the seeds now.
        for (hits_before, hits_now) in
            (0..=5).flat_map(|before| (0..=7).map(move |now| (before, now)))
        {
            let ways = (0..1_u32 << 12).filter(|way| way.count_ones() == hits_before + hits_now);
            let as_many = ways.clone().filter(|way| (way >> 5).count_ones() >= hits_now).count();
            let before = Frequency { hits: hits_before.into(), seeds: 5 };
            let chance = chance_of_as_many(before, Frequency { hits: hits_now.into(), seeds: 7 });
            assert!((chance - as_many as f64 / ways.count() as f64).abs() < 1e-9);
        }
    }

    #[test]
    fn a_change_counts_if_it_is_beyond_the_spread() {
        let check =
            |before, now, expected| assert_eq!(change(Unit::Ns, [before, now], false), expected);
        check(&[990, 1_000, 1_020], &[1_190, 1_200, 1_220], Change::Worse);
        check(&[1_190, 1_200, 1_220], &[990, 1_000, 1_020], Change::Better);
        check(&[800, 1_000, 1_200], &[1_000, 1_200, 1_400], Change::PerhapsWorse);
        check(&[1_000], &[2_000], Change::PerhapsWorse);
        check(&[1_000; 500], &[1_005; 500], Change::Noise);
    }

    #[test]
    fn a_few_seeds_can_all_fall_into_another_cluster() {
        let example = Measured { number: 0, unit: Unit::Count, higher_is_better: false, events: 1 };
        for (seeds, expected) in [(3, Change::PerhapsWorse), (8, Change::Worse)] {
            let (before, now) = (&vec![Some(10); seeds], &vec![Some(900); seeds]);
            let samples =
                Samples { before, now, are_paired: false, is_clustered: true, step_ns: 0, example };
            assert_eq!(samples.change(10), expected);
        }
    }

    #[test]
    fn a_single_event_is_no_regression_but_ten_times_the_failures_are() {
        assert_ne!(change(Unit::Count, [&[0; 3], &[1; 3]], true), Change::Worse);
        assert_ne!(change(Unit::PerMillion, [&[1_000; 3], &[999; 3]], true), Change::Worse);
        assert_eq!(
            change(Unit::PerMillion, [&[998, 997, 998], &[980, 975, 979]], false),
            Change::Worse
        );
    }

    #[test]
    fn the_same_seeds_show_a_large_change_within_a_larger_spread() {
        let before = &[1_000, 5_000, 20_000, 300, 9_000];
        let [slower, alike] = [120, 103].map(|percent| before.map(|one| one * percent / 100));
        assert_eq!(change(Unit::Ns, [before, &slower], true), Change::Worse);
        assert_eq!(change(Unit::Ns, [before, &slower], false), Change::PerhapsWorse);
        assert_eq!(change(Unit::Ns, [before, &alike], true), Change::Noise);
    }
}
