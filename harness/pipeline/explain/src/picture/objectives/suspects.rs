//! What each fault cost an objective, judging only by the times of its losses.
//!
//! A streak of losses belongs to the fault that began nearest to it. A long harmless fault thus gets nothing of what a short
//! one does meanwhile.

use std::cmp::Reverse;

use wrack_history::Run;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::objective_chart::Blame;
use wrack_history::sort::OrderBy;
use wrack_metrics::{Fold, Samples};

use super::Sampled;

/// A longer time without a loss ends a streak.
const PAUSE_NS_MAX: u64 = SECOND;
/// A fault also harms what began so long before it, and is still under way.
const UNDER_WAY_NS: u64 = 200 * MILLISECOND;
/// Fewer samples do not show how the system does without faults.
const CALM_MIN: usize = 10;

/// The blame in a run that is not repeated; `None` if the times do not tell.
pub(super) fn blame(run: &Run, objective: &Sampled) -> Option<Blame> {
    if is_missed_outside_faults(run, objective) {
        return Some(Blame::OutsideFaults);
    }
    let (fault, cost) = *ranked(run, objective).first()?;
    let all: u64 = objective.losses().iter().map(|(_, weight)| weight).sum();
    let of_faults: u64 = costs(run, objective).iter().sum();
    (cost > all - of_faults).then_some(Blame::Suspected(fault))
}

/// The injected faults with their costs, the costliest first.
pub(super) fn ranked(run: &Run, objective: &Sampled) -> Vec<(usize, u64)> {
    let mut all = Vec::from_iter(costs(run, objective).into_iter().enumerate());
    all.retain(|(fault, _)| run.faults[*fault].injected_ns.is_some());
    all.order_by(|(fault, cost)| Reverse((*cost, run.faults[*fault].effect)));
    all
}

/// The cost of each fault, by its index. Losses before the first fault belong to none.
fn costs(run: &Run, objective: &Sampled) -> Vec<u64> {
    let mut costs = vec![0; run.faults.len()];
    let (mut owner, mut last_ns) = (None, 0);
    for (ns, weight) in objective.losses() {
        let is_healed = |fault: usize| run.faults[fault].healed_ns.is_some_and(|it| it < ns);
        let begun =
            run.faults.iter().enumerate().filter_map(|(at, it)| Some((at, it.injected_ns?)));
        let begun = begun.filter(|(_, injected_ns)| *injected_ns <= ns + UNDER_WAY_NS);
        let streak = if owner.is_some() && ns - last_ns <= PAUSE_NS_MAX { owner } else { None };
        let next = match streak {
            None => {
                begun.min_by_key(|(at, injected_ns)| (is_healed(*at), injected_ns.abs_diff(ns)))
            }
            // Only a later fault takes over what goes on after a heal.
            Some((at, since_ns)) if is_healed(at) => begun
                .filter(|(at, it)| *it >= since_ns && !is_healed(*at))
                .max_by_key(|(_, it)| *it),
            Some(_) => None,
        };
        (owner, last_ns) = (next.or(owner), ns);
        if let Some((fault, _)) = owner {
            costs[fault] += weight;
        }
    }
    costs
}

/// Whether the samples miss it both before the first fault and in the second half of the quiet phase, where there are enough.
fn is_missed_outside_faults(run: &Run, objective: &Sampled) -> bool {
    let Some(all @ Samples { fold: Fold::Mean | Fold::Quantile(_), values, .. }) =
        &objective.samples
    else {
        return false;
    };
    let first_ns = run.faults.iter().filter_map(|fault| fault.injected_ns).min().unwrap_or(0);
    let before = |ns| values.partition_point(|(at_ns, _)| *at_ns < ns);
    let early = &values[..before(first_ns.saturating_sub(UNDER_WAY_NS))];
    let late = &values[before(run.phases.heal_ns.midpoint(run.phases.quiet_end_ns))..];
    let calm = [early, late].into_iter().filter(|samples| samples.len() >= CALM_MIN);
    calm.filter_map(|samples| all.figure_of(samples)).map(|figure| objective.excess(figure)).min()
        > Some(0)
}
