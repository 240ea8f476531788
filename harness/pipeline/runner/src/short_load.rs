//! Keeps the end of the load from deciding a staleness bound.
//!
//! A value that is still stale when the load ends might have stayed stale beyond the bound.

use wrack_guarantees::Code;
use wrack_history::{Judgement, Run, ScenarioKind, Verdict};
use wrack_plain_text::text::short_duration;
use wrack_scenario::Scenario;

use crate::request::{RunRequest, phases};
use crate::{Case, account, result};

/// The guarantees that limit how long a value may be stale.
const CODES: [Code; 2] = [Code::Delta, Code::Stale];

/// Whether a judgement is about a staleness bound that the file itself states, as opposed to one that Wrack derives for a design.
fn has_stated_bound(scenario: &Scenario, judgement: &Judgement) -> bool {
    let is_stated = scenario.architecture.is_some()
        || scenario.guarantees.iter().any(|promise| promise.code == judgement.code);
    is_stated && scenario.kind == ScenarioKind::File && CODES.contains(&Code::of(&judgement.code))
}

/// Doubts a bound that is longer than the whole load, if a value was stale for much of that time.
pub(crate) fn doubt_long_bound(scenario: &Scenario, judgements: &mut [Judgement]) {
    let load_ns = phases(scenario).quiet_end_ns;
    for judgement in judgements.iter_mut().filter(|one| has_stated_bound(scenario, one)) {
        if let (Verdict::Valid, Some(margin)) = (judgement.verdict, judgement.margin)
            && margin.bound >= load_ns
            && margin.observed * 2 >= load_ns
        {
            judgement.doubt(format!(
                "a read was {} stale in a load of only {}, which cannot exceed the bound of {}: lengthen `phases.quiet`",
                short_duration(margin.observed),
                short_duration(load_ns),
                short_duration(margin.bound)
            ));
        }
    }
}

/// Repeats a run with a longer load if a late fault may have left a value stale, and withdraws a bound that then fails.
pub(crate) fn withdraw_results(request: &RunRequest<'_>, run: &mut Run) {
    let scenario = request.scenario;
    if scenario.system().is_some() || scenario.operations.is_some() {
        return;
    }
    for index in 0..run.judgements.len() {
        if has_stated_bound(scenario, &run.judgements[index]) {
            try_longer_load(request, run, index);
        }
    }
}

fn try_longer_load(request: &RunRequest<'_>, run: &mut Run, index: usize) {
    let scenario = request.scenario;
    let Judgement { verdict: Verdict::Valid, margin: Some(margin), .. } = run.judgements[index]
    else {
        return;
    };
    let quiet_ns = scenario.phases.quiet_ns;
    let may_be_cut_off = margin.bound * 2 > quiet_ns && margin.observed * 4 >= quiet_ns;
    if !may_be_cut_off {
        return;
    }
    // The repeated run is at most twice as long. For a longer bound, it can only show that the staleness still grows.
    let added_ns = margin.bound.min(phases(scenario).quiet_end_ns);
    let mut longer = scenario.clone();
    longer.phases.quiet_ns += added_ns;
    let case = Case { scenario: &longer, design: request.design, variant: request.variant };
    let again = RunRequest { observed: request.observed, ..RunRequest::new(case, request.seed) };
    let repeated = result::describe(&again, again.execute_and_judge());
    let Some(judgement) = repeated.judgements.get(index) else { return };
    let has_grown =
        judgement.margin.is_some_and(|new| new.observed > margin.observed + added_ns / 2);
    if judgement.verdict == Verdict::Invalid || added_ns < margin.bound && has_grown {
        let reason = format!(
            "reads were up to {} stale when the load ended, and get worse if it goes on: set `phases.quiet` to at least {}",
            short_duration(margin.observed),
            wrack_history::duration::format(quiet_ns + margin.bound),
        );
        account::withdraw_promise(run, index, &reason);
    }
}
