//! Response times, counted so that errors can make an SLO fail, but cannot make it pass.

use wrack_history::Run;
use wrack_history::answer::is_served;
use wrack_history::run::Slo;
use wrack_history::served::{Due, due};
use wrack_plain_text::text::counted;
use wrack_scenario::{Bound, Objective};

use super::clients::{doubt, remark};
use super::imported::counts_only_successes;
use super::{Fold, Observed, Samples, Spans, Wait};

/// Which error responses count as samples.
#[derive(Clone, Copy)]
enum Errors {
    /// Those that have a [latency](Due::latency_ns), as in all charts and exports.
    Slow,
    /// Only those that took longer than the SLO allows. If the SLO is missed this way, this is its value.
    BeyondLimit,
}

/// The time from when requests were due until they ended.
pub(super) fn observe(run: &Run, objective: &Objective) -> Observed {
    at_quantile(run, objective, deciding(run, objective))
}

/// The samples of [`observe`].
pub(super) fn samples(run: &Run, objective: &Objective) -> Samples {
    samples_with(run, objective, deciding(run, objective))
}

/// The samples with [`Errors::Slow`] and with [`Errors::BeyondLimit`].
pub(super) fn both_ways(run: &Run, objective: &Objective) -> [Samples; 2] {
    [Errors::Slow, Errors::BeyondLimit].map(|errors| samples_with(run, objective, errors))
}

/// A quantile of response times. It is a lower bound if it falls on requests that timed out.
pub(super) fn of_waits<I: Iterator<Item = Wait>>(waits: impl Fn() -> I, quantile: f64) -> Observed {
    let observed = Observed::of_waits(waits(), quantile);
    let Observed::Unfinished { ns, events, .. } = observed else { return observed };
    let given_up: u64 = waits().filter(|wait| !wait.is_over).map(|wait| wait.count).sum();
    Observed::Unfinished {
        ns,
        beside: format!("clients gave up on {given_up} of {events}"),
        events,
    }
}

/// Reports the errors beside the latency. The SLO cannot be met if its value ignores most requests.
pub(super) fn with_errors(slo: Slo, run: &Run, objective: &Objective, spans: &Spans) -> Slo {
    if counts_only_successes(objective) {
        return with_excluded(slo, run, objective, spans);
    }
    let mut all = 0;
    let mut errors = 0;
    let mut ignored = 0;
    for request in requests(run, objective).filter(|one| one.is_counted && spans.contain(one.at_ns))
    {
        all += 1;
        errors += u64::from(request.is_error());
        ignored += u64::from(request.latency_ns.is_none());
    }
    if errors == 0 {
        return slo;
    }
    let slo = remark(slo, &format!("{errors} of {} ended in an error", counted(all, "requests")));
    if ignored * 2 > all {
        return doubt(
            slo,
            "most requests failed fast, so their latency says little: check `availability`",
        );
    }
    slo
}

/// Like [`with_errors`], for an SLO that excludes all errors and timeouts.
fn with_excluded(slo: Slo, run: &Run, objective: &Objective, spans: &Spans) -> Slo {
    let mut all = 0;
    let mut excluded = 0;
    for request in requests(run, objective).filter(|one| one.is_counted && spans.contain(one.at_ns))
    {
        all += request.count;
        if !is_success(&request) {
            excluded += request.count;
        }
    }
    if excluded == 0 {
        return slo;
    }
    let slo = remark(slo, &format!("{excluded} of {} did not succeed", counted(all, "requests")));
    if excluded * 2 > all {
        return doubt(slo, "the latency of the others says little: check `availability`");
    }
    slo
}

/// A successful response counts however late it was.
fn is_success(request: &Due<'_>) -> bool {
    request.operation.is_some_and(is_served)
}

fn deciding(run: &Run, objective: &Objective) -> Errors {
    let is_missed =
        |errors| at_quantile(run, objective, errors).meets(objective.bound) == Some(false);
    let has_limit = matches!(objective.bound, Bound::AtMost(_));
    let has_errors = || requests(run, objective).any(|one| one.is_counted && one.is_error());
    if has_limit && has_errors() && is_missed(Errors::BeyondLimit) && !is_missed(Errors::Slow) {
        return Errors::BeyondLimit;
    }
    Errors::Slow
}

fn at_quantile(run: &Run, objective: &Objective, errors: Errors) -> Observed {
    let quantile = f64::from(objective.quantile_per_million) / 1_000_000.0;
    of_waits(|| waits(run, objective, errors).map(|(_, wait)| wait), quantile)
}

fn samples_with(run: &Run, objective: &Objective, errors: Errors) -> Samples {
    Samples::of_waits(Fold::Quantile(objective.quantile_per_million), waits(run, objective, errors))
}

fn requests<'a>(run: &'a Run, objective: &Objective) -> impl Iterator<Item = Due<'a>> {
    due(run).filter(|one| objective.function.as_ref().is_none_or(|only| one.function == *only))
}

fn waits(run: &Run, objective: &Objective, errors: Errors) -> impl Iterator<Item = (u64, Wait)> {
    let only_successes = counts_only_successes(objective);
    requests(run, objective).filter_map(move |one| {
        if only_successes && !is_success(&one) {
            return None;
        }
        let ns = match (errors, objective.bound) {
            (Errors::BeyondLimit, Bound::AtMost(limit_ns)) if one.is_error() => {
                Some(one.until_ns.saturating_sub(one.at_ns))
                    .filter(|ns| one.is_counted && *ns > limit_ns)?
            }
            _ => one.latency_ns?,
        };
        Some((
            one.at_ns,
            Wait { ns, is_over: one.is_served || !one.is_given_up(), count: one.count },
        ))
    })
}

#[cfg(test)]
mod tests {
    use wrack_history::MetricId;
    use wrack_history::Outcome::{self, Fail, Info, Ok};
    use wrack_history::Run;
    use wrack_history::duration::{MILLISECOND, SECOND};
    use wrack_history::served::{Demand, Pacing, Patience};
    use wrack_scenario::{Bound, Objective};

    use crate::MetricSources;
    use crate::clients::tests::read;

    /// Whether p90 is within the limit. Each group is a number of requests, their outcome and their milliseconds.
    fn meets(limit_ms: u64, groups: [(u64, Outcome, u64); 2]) -> Option<bool> {
        let clients = vec![Patience { timeout_ns: 10 * SECOND, deadline_ns: 10 * SECOND }];
        let demand = Some(Demand { pacing: Pacing::Open, clients, from_ns: 0, backlog: None });
        let mut run = Run { demand, ..Run::default() };
        for (count, outcome, ms) in groups {
            let mut operation = read(0, outcome, 0);
            operation.complete.ns = ms * MILLISECOND;
            run.history.operations.extend((0..count).map(|_| operation.clone()));
        }
        let mut objective =
            Objective::new(MetricId::Latency, Bound::AtMost(limit_ms * MILLISECOND));
        objective.quantile_per_million = 900_000;
        crate::slo(&objective, &MetricSources::new(&run, &[])).met
    }

    #[test]
    fn an_error_response_has_a_latency_and_a_timeout_only_a_lower_bound() {
        assert_eq!(meets(3_000, [(100, Ok, 5), (500, Fail, 750)]), Some(true));
        assert_eq!(meets(3_000, [(100, Ok, 5), (50, Info, 1_500)]), None);
        assert_eq!(meets(50, [(100, Ok, 5), (50, Fail, 80)]), Some(false));
    }

    #[test]
    fn errors_cannot_make_a_service_look_fast() {
        assert_eq!(meets(3_000, [(100, Ok, 4_000), (2_000, Fail, 1_500)]), Some(false));
        assert_eq!(meets(3_000, [(100, Ok, 4_000), (2_000, Fail, 1)]), Some(false));
        assert_eq!(meets(3_000, [(100, Ok, 5), (2_000, Fail, 1)]), None);
    }
}
