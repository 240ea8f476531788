//! The staleness of reads, of a consumer and of changes over time, from the checker that judges it.

use wrack_checkers::{Evidence, StalenessSeries};
use wrack_history::gate::Unit;
use wrack_history::picture::{Series, series};
use wrack_history::{FactRecord, Run};
use wrack_metrics::{Fold, Samples};
use wrack_plain_text::objective::with_gaps;
use wrack_runner::{Case, RunRequest, judge};
use wrack_scenario::Objective;

/// The series of the guarantee, for a run with a staleness bound.
pub(super) fn to_series(
    run: &Run,
    case: Case<'_>,
    facts: &[FactRecord],
    step_ns: u64,
) -> Vec<Series> {
    let of = |code| promised(code, run, case, facts);
    let Some(curve) = of("STALE").or_else(|| of("DELTA")) else { return Vec::new() };
    let both = [
        (series::STALENESS_OF_CONSUMER, curve.of_consumer(step_ns)),
        (series::STALENESS, curve.reads),
    ];
    let one = |(name, ages)| {
        with_gaps(
            name,
            Unit::Ns,
            &Samples::new(Fold::LARGEST, ages).curve(run.phases.end_ns).points,
        )
    };
    both.into_iter().flat_map(one).collect()
}

/// The samples of an objective over the metric `staleness`.
pub(super) fn samples(
    objective: &Objective,
    run: &Run,
    case: Case<'_>,
    facts: &[FactRecord],
) -> Option<Samples> {
    let tier = objective.function.as_deref();
    let whole = tier.is_none_or(|tier| tier == "read").then(|| promised("STALE", run, case, facts));
    let values = match (whole.flatten(), tier) {
        (Some(curve), _) => curve.visibility?,
        (None, Some(tier)) => {
            checked(run, case, facts, |all| wrack_checkers::tier_over_time(all, tier)).reads
        }
        (None, None) => return None,
    };
    Some(Samples::new(Fold::Quantile(objective.quantile_per_million), values))
}

fn promised(
    code: &str,
    run: &Run,
    case: Case<'_>,
    facts: &[FactRecord],
) -> Option<StalenessSeries> {
    let promises = judge::promises(case.scenario, case.design);
    let (_, settings) = promises.iter().find(|(other, _)| other == code)?;
    Some(checked(run, case, facts, |all| wrack_checkers::staleness_over_time(code, all, settings)))
}

fn checked(
    run: &Run,
    case: Case<'_>,
    facts: &[FactRecord],
    check: impl FnOnce(&Evidence<'_>) -> StalenessSeries,
) -> StalenessSeries {
    let workload = RunRequest::new(case, run.seed).workload();
    let history = wrack_runner::modelled(&run.history, case.scenario);
    check(&Evidence {
        facts,
        nodes: &run.nodes,
        phases: run.phases,
        initial: &(workload.initial)(&case.scenario.workload.settings),
        states_max: judge::STATES_MAX,
        ..Evidence::of_history(&history, workload.info.model)
    })
}
