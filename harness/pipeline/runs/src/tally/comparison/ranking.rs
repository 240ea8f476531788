//! For each metric, the points that the seeds show to be worse than the best one.

use std::collections::BTreeMap;

use wrack_history::SmolStr;
use wrack_history::comparison::{Point, Ranking};
use wrack_history::figure::{Amount, Quantiles};
use wrack_scenario::metric_of;

use super::sign_test;
use crate::tally::Tally;

/// The highest probability that a comparison calls any difference real that is chance.
const FALSE_CLAIMS: f64 = 0.05;

/// The rankings, and the number of seeds below which they can show nothing.
pub(super) fn all(points: &[Point], tallies: &[Tally]) -> (Vec<Ranking>, u64) {
    let mut measured = BTreeMap::<&SmolStr, Vec<(usize, Quantiles)>>::new();
    for (index, point) in points.iter().enumerate() {
        for metric in &point.metrics {
            measured
                .entry(&metric.name)
                .or_default()
                .extend(metric.distribution.map(|it| (index, it)));
        }
    }
    for (name, all) in &mut measured {
        if matches!(metric_of(name), "latency" | "service-time") {
            remove_flattered(all, tallies);
        }
    }
    measured.retain(|_, all| all.len() > 1);
    // The best point is chosen after the runs, so every ordered pair counts as a test (Bonferroni).
    let tests: usize = measured.values().map(|all| all.len() * (all.len() - 1)).sum();
    let chance_max = FALSE_CLAIMS / tests.max(1) as f64;
    let rankings = measured.iter().map(|(metric, all)| ranking(metric, all, tallies, chance_max));
    (rankings.collect(), sign_test::pairs_needed(chance_max))
}

/// Errors can make a point look fast, so a point with many errors is only ranked if it is slower than a healthy one.
fn remove_flattered(measured: &mut Vec<(usize, Quantiles)>, tallies: &[Tally]) {
    let is_healthy = |index: usize| !tallies[index].figures.has_many_errors();
    let healthy = measured.iter().filter(|(index, all)| is_healthy(*index) && !all.median.at_least);
    let fastest_ns = healthy.map(|(_, all)| all.median.number).min().unwrap_or(u64::MAX);
    measured.retain(|(index, all)| is_healthy(*index) || all.median.number > fastest_ns);
}

fn ranking(
    metric: &SmolStr,
    measured: &[(usize, Quantiles)],
    tallies: &[Tally],
    chance_max: f64,
) -> Ranking {
    // A figure under less load, a lower bound, or the median of only some seeds can look better than it is.
    let badness = |&(index, all): &(usize, Quantiles)| {
        let tails = [all.p5, all.p95].map(|amount| all.cost(amount).number);
        let costs = (all.cost(all.median).number, tails.into_iter().max());
        (
            tallies[index].figures.has_less_load(),
            all.median.at_least,
            all.seeds < tallies[index].seeds(),
            costs,
        )
    };
    let (best, quantiles) =
        measured.iter().copied().min_by_key(badness).expect("there are several");
    let of_best = BTreeMap::from_iter(tallies[best].figures.by_seed(metric));
    let is_worse = |other: &usize| {
        let seeds = tallies[*other].figures.by_seed(metric);
        let pairs = seeds.filter_map(|(seed, amount)| Some((*of_best.get(seed)?, amount)));
        let cost = |amount: Option<Amount>| amount.map(|amount| quantiles.cost(amount));
        let pairs = pairs.map(|(best, other)| (cost(best), cost(other)));
        sign_test::chance_of_lower(pairs) <= chance_max
    };
    let others = measured.iter().map(|(index, _)| *index).filter(|index| *index != best);
    let (worse, undecided) = others.partition(is_worse);
    Ranking { metric: metric.clone(), best, worse, undecided }
}
