//! The exact sign test, one-sided. It assumes nothing about the distribution of figures, which often have clusters.

use wrack_history::figure::Amount;

/// The probability that the first of each pair is the lower one at least this often, if each is equally likely to be.
///
/// A pair within 2 % is a tie, and does not count. One whose order is unknown, because of a lower bound or a missing figure,
/// counts against the first.
pub(super) fn chance_of_lower(
    pairs: impl Iterator<Item = (Option<Amount>, Option<Amount>)>,
) -> f64 {
    let (mut lower, mut all) = (0, 0);
    for (first, second) in pairs {
        let is_exact = first.is_none_or(|first| !first.at_least);
        let (is_lower, is_close) = match (first, second) {
            (Some(first), Some(second)) => {
                let distance = first.number.abs_diff(second.number);
                (first.number < second.number, distance <= first.number.max(second.number) / 50)
            }
            _ => (false, first == second),
        };
        lower += u64::from(is_exact && is_lower && !is_close);
        all += u64::from(!(is_exact && is_close));
    }
    binomial_tail(lower, all)
}

/// The number of pairs that reach this probability if all agree.
pub(super) fn pairs_needed(chance: f64) -> u64 {
    (-libm::log2(chance)).ceil() as u64
}

/// The probability of at least this many heads in these tosses of a fair coin.
fn binomial_tail(heads: u64, tosses: u64) -> f64 {
    let log_factorial = |number: u64| libm::lgamma(number as f64 + 1.0);
    let log_scale = log_factorial(tosses) - tosses as f64 * std::f64::consts::LN_2;
    let exactly =
        |count| libm::exp(log_scale - log_factorial(count) - log_factorial(tosses - count));
    (heads..=tosses).map(exactly).sum()
}

#[cfg(test)]
mod tests {
    use super::{Amount, binomial_tail, chance_of_lower};

    #[test]
    fn the_tail_is_the_share_of_all_sequences_of_tosses() {
        for tosses in 0..14 {
            for heads in 0..=tosses {
                let count = (0..1u32 << tosses).filter(|it| it.count_ones() >= heads).count();
                let share = count as f64 / f64::from(1 << tosses);
                assert!((binomial_tail(heads.into(), tosses.into()) - share).abs() < 1e-12);
            }
        }
        // Two standard deviations of the normal distribution.
        assert!((binomial_tail(501_000, 1_000_000) - 0.022_75).abs() < 1e-4);
    }

    #[test]
    fn only_pairs_of_a_known_order_support_a_difference() {
        let [exact, bound] =
            [false, true].map(|at_least| move |number| Some(Amount { number, at_least }));
        let sixteenths = |fourth| {
            let pairs = [(exact(1), exact(2)); 3].into_iter().chain([fourth]);
            (16.0 * chance_of_lower(pairs)).round()
        };
        assert_eq!(sixteenths((exact(1), bound(2))), 1.0);
        assert_eq!([(exact(100), exact(101)), (None, None)].map(sixteenths), [2.0; 2]);
        let against =
            [(bound(1), exact(2)), (bound(1), bound(1)), (exact(1), None), (exact(3), exact(2))];
        assert_eq!(against.map(sixteenths), [5.0; 4]);
    }
}
