//! The distribution of one metric over all seeds.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use wrack_history::Seed;
use wrack_history::figure::{Amount, Figure, Quantiles};
use wrack_history::gate::Unit;
use wrack_history::quantile::nearest_rank;

/// With more seeds than this, durations and counts are rounded, so that there are few different ones.
const EXACT_SEEDS_MAX: u64 = 10_000;
/// The significant digits that they keep.
const DIGITS: u32 = 4;

/// Counts the seeds with each amount. The lowest and the highest amount are always exact.
#[derive(Clone, Debug)]
pub(super) struct Column {
    unit: Unit,
    higher_is_better: bool,
    seeds: u64,
    counts: BTreeMap<Amount, u64>,
    lowest: Amount,
    highest: Amount,
    /// The lowest seed with the worst amount.
    pub worst_seed: Seed,
}

impl Column {
    /// A column whose first figure, of this seed, has yet to be added.
    pub fn new(&Figure { amount, unit, higher_is_better, .. }: &Figure, seed: &Seed) -> Self {
        let counts = BTreeMap::new();
        let worst_seed = seed.clone();
        Self {
            unit,
            higher_is_better,
            seeds: 0,
            counts,
            lowest: amount,
            highest: amount,
            worst_seed,
        }
    }

    pub fn add(&mut self, amount: Amount, seed: &Seed) {
        let quality = if self.higher_is_better {
            amount.cmp(&self.lowest)
        } else {
            self.highest.cmp(&amount)
        };
        if quality.then_with(|| seed.cmp(&self.worst_seed)) == Ordering::Less {
            self.worst_seed = seed.clone();
        }
        self.lowest = self.lowest.min(amount);
        self.highest = self.highest.max(amount);
        self.seeds += 1;
        if self.seeds == EXACT_SEEDS_MAX + 1 {
            for (earlier, count) in std::mem::take(&mut self.counts) {
                self.count(earlier, count);
            }
        }
        self.count(amount, 1);
    }

    fn count(&mut self, mut amount: Amount, seeds: u64) {
        // The last digits of a share matter, and it has only a million values.
        if self.seeds > EXACT_SEEDS_MAX && self.unit != Unit::PerMillion {
            let digits = amount.number.checked_ilog10().unwrap_or(0) + 1;
            amount.number -= amount.number % 10u64.pow(digits.saturating_sub(DIGITS));
        }
        *self.counts.entry(amount).or_default() += seeds;
    }

    pub fn quantiles(&self) -> Quantiles {
        let [min, p5, median, p95, max] = [0, 5, 50, 95, 100].map(|at| self.percentile(at));
        let max = Amount { number: self.highest.number, ..max };
        let Self { unit, higher_is_better, seeds, .. } = *self;
        Quantiles { unit, higher_is_better, seeds, min, p5, median, p95, max }
    }

    /// The amount at the nearest rank. It is a lower bound if it would grow with the true values of other lower bounds.
    fn percentile(&self, percent: u64) -> Amount {
        let rank = nearest_rank(self.seeds, percent as u32 * 10_000);
        let at_rank = |counts_bounds: bool| {
            let mut seeds = 0;
            let mut rising =
                self.counts.iter().filter(|(amount, _)| counts_bounds || !amount.at_least);
            rising.find_map(|(amount, count)| {
                seeds += count;
                (seeds >= rank).then_some(amount.number)
            })
        };
        let number = at_rank(true).expect("a column has an amount");
        let at_least = at_rank(false).is_none_or(|highest| highest > number);
        Amount { number: number.max(self.lowest.number), at_least }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Amount, Column, EXACT_SEEDS_MAX, Figure, Unit};

    /// The lowest value that this share of all values does not exceed.
    fn naive(values: &[u64], percent: u64) -> u64 {
        let mut rising = values.to_vec();
        rising.sort_unstable();
        let covers =
            |(place, _): &(usize, u64)| (*place as u64 + 1) * 100 >= values.len() as u64 * percent;
        rising.into_iter().enumerate().find(covers).unwrap().1
    }

    /// The durations of these seeds.
    fn column(amounts: impl IntoIterator<Item = (u64, Amount)>) -> Column {
        let mut column = None;
        for (seed, amount) in amounts {
            let figure =
                Figure { name: "latency".into(), amount, unit: Unit::Ns, higher_is_better: false };
            column
                .get_or_insert_with(|| Column::new(&figure, &seed.into()))
                .add(amount, &seed.into());
        }
        column.unwrap()
    }

    proptest! {
        #[test]
        fn a_percentile_is_exact_if_no_lower_bound_can_change_it(
            drawn in prop::collection::vec((0..9u64, prop::bool::weighted(0.2)), 1..30),
            percent in 0..=100u64,
        ) {
            let column = column((0..).zip(drawn.iter().map(|&(number, at_least)| Amount { number, at_least })));
            let [low, high] = [0, 100].map(|more| {
                naive(&Vec::from_iter(drawn.iter().map(|&(it, is_bound)| it + more * u64::from(is_bound))), percent)
            });
            prop_assert_eq!(column.percentile(percent), Amount { number: low, at_least: high > low });
        }
    }

    #[test]
    fn many_seeds_give_close_quantiles_and_exact_extremes_in_any_order() {
        let number = |seed: u64| 1_000_003 + seed * 2_654_435_761 % 999_983;
        let seeds = 0..3 * EXACT_SEEDS_MAX;
        let amounts =
            seeds.clone().map(|seed| (seed, Amount { number: number(seed), at_least: false }));
        let forwards = column(amounts.clone());
        let backwards = column(amounts.rev());
        assert_eq!(forwards.quantiles(), backwards.quantiles());
        assert!(forwards.counts.len() <= 1_000);

        let numbers = Vec::from_iter(seeds.map(number));
        let quantiles = forwards.quantiles();
        assert_eq!(
            [quantiles.min.number, quantiles.max.number],
            [0, 100].map(|at| naive(&numbers, at))
        );
        assert!(quantiles.median.number.abs_diff(naive(&numbers, 50)) < 1_000);
        assert_eq!(number(forwards.worst_seed.first), quantiles.max.number);
        assert_eq!(backwards.worst_seed, forwards.worst_seed);
    }
}
