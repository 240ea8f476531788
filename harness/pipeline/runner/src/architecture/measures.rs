//! Runs checkers on one part or endpoint, for the metrics that count what they find.

use wrack_architecture::{DataId, Shape};
use wrack_checkers::Evidence;
use wrack_guarantees::Code;
use wrack_history::{FactRecord, Judgement, Run, Verdict};
use wrack_scenario::slo::place::Measures;
use wrack_scenario::{Objective, Scenario};

use super::promises::merge;
use super::view::{View, views};
use crate::record::Observed;

/// The age of each read is known before the checker searches for the smallest bound, so that search can be short.
const STATES_MAX: u64 = 1_000;

/// The judgement whose findings an SLO counts, for the part that it selects.
pub(crate) fn findings(scenario: &Scenario, objective: &Objective, run: &Run) -> Option<Judgement> {
    let architecture = scenario.architecture.as_deref()?;
    let part = architecture.part_named(&objective.selection.place.as_ref()?.to_string())?;
    let Measures::Findings(code) = Measures::of(objective.metric) else { return None };
    let views = if code == Code::Dup {
        let tables = architecture.part(part).store().map_or(1, |store| store.tables.len());
        let view = |index| {
            let data = DataId { part, index };
            let writers = architecture.endpoints.iter().filter(|one| one.change_of(data).is_some());
            View::without_promise(scenario, code, data, writers.collect())
        };
        Vec::from_iter((0..tables).filter_map(view).filter(|view| !view.endpoints.is_empty()))
    } else {
        // The judgement of all parts also says whether the run has settled.
        let whole = run.judgements.iter().find(|one| one.code == code)?;
        if whole.verdict == Verdict::Unknown {
            return None;
        }
        views(scenario)
            .into_iter()
            .filter(|view| view.code == code && view.data.part == part)
            .collect()
    };
    let observed = Observed::of_run(run, &run.facts);
    let judge = |view: &View<'_>| (view.name(), view.judge(&observed, true));
    (!views.is_empty()).then(|| merge(code, views.iter().map(judge).collect()))
}

/// When each read of an endpoint began, and how far it was behind the acknowledged writes. This needs no promise.
///
/// `None` if nothing was written, or if the age of a read is unknown. It is always unknown for a counter.
pub(crate) fn ages_of_reads(
    scenario: &Scenario,
    endpoint: &str,
    run: &Run,
    facts: &[FactRecord],
) -> Option<Vec<(u64, u64)>> {
    let architecture = scenario.architecture.as_deref()?;
    let endpoint = architecture.endpoint(endpoint)?;
    let data = endpoint.returns.filter(|data| architecture.table(*data).shape != Shape::Counter)?;
    let view = View::without_promise(scenario, "STALE", data, vec![endpoint])?;
    view.examine(&Observed::of_run(run, facts), |all| {
        let operations = &all.history.operations;
        let reads = operations.iter().filter(|one| one.function == "read").count();
        let has_writes = operations.iter().any(|one| one.function != "read" && one.is_ok());
        let evidence = Evidence {
            states_max: STATES_MAX,
            initial: all.initial,
            ..Evidence::of_history(all.history, all.model)
        };
        let ages = wrack_checkers::staleness_over_time(view.code, &evidence, &view.settings).reads;
        (has_writes && reads > 0 && ages.len() == reads).then_some(ages)
    })
}
