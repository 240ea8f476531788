//! The metrics of what clients saw. All but `service-time` count an operation from when it was [due].

use std::collections::BTreeMap;

use wrack_checkers::LOST_WRITES;
use wrack_history::duration::MILLISECOND;
use wrack_history::run::Slo;
use wrack_history::served::{self, Demand, Due, Pacing, due, time_without_service};
use wrack_history::{Run, Value};
use wrack_plain_text::traffic::{TOO_FAST, without_service};
use wrack_scenario::{Scenario, Slices};
use wrack_sequential::only_observes;

use super::{Observed, Wait, is_write};

/// The metrics that depend on when operations were due.
const FROM_DUE: [&str; 4] = ["availability", "error-budget", "latency", "write-success"];

const LONGER: &str = "lengthen `quiet`, or lower `timeout` or `attempts`";

/// Whether a metric would measure the clients of the run, and not the system.
pub(super) fn is_unknown(metric: &str, run: &Run) -> bool {
    FROM_DUE.contains(&metric) && Demand::pacing_of(run) == Some(Pacing::TooFast)
}

/// The doubt about a run that has such an objective.
pub(crate) fn doubt(scenario: &Scenario, run: &Run) -> Option<String> {
    let metrics = scenario.slos.iter().map(|slo| slo.metric.as_str());
    let metric =
        metrics.chain(scenario.alert.map(|_| "error-budget")).find(|one| is_unknown(one, run))?;
    Some(format!("the objective {metric} is unknown: {TOO_FAST}"))
}

/// Says what an objective over this metric cannot show, and withdraws a "met" that would be in vain.
pub(super) fn qualified(slo: Slo, metric: &str, run: &Run) -> Slo {
    if !FROM_DUE.contains(&metric) {
        return slo;
    }
    match Demand::pacing_of(run) {
        Some(Pacing::TooFast) => {
            Slo { met: None, measured: None, observed: TOO_FAST.into(), ..slo }
        }
        Some(Pacing::Closed) => remark(slo, &format!("closed pace, {}", without_service(run))),
        _ if metric == "latency" => slo,
        _ => with_last_deadline(slo, run),
    }
}

/// Qualifies a share, which leaves out the operations that are due within one deadline of the end.
fn with_last_deadline(slo: Slo, run: &Run) -> Slo {
    let what = match slo.met {
        None if due(run).any(|one| !one.is_counted) => {
            "operations that are due within one deadline of the end do not count"
        }
        Some(true) if hides_a_fault(run) => {
            "but a harmful fault began within one deadline of the end"
        }
        _ => return slo,
    };
    remark(Slo { met: None, ..slo }, &format!("{what}: {LONGER}"))
}

fn remark(slo: Slo, remark: &str) -> Slo {
    Slo { observed: format!("{}; {remark}", slo.observed), ..slo }
}

/// Whether a fault began after the last operation that counts, and later ones were not served.
fn hides_a_fault(run: &Run) -> bool {
    let counted_ns = due(run).filter(|one| one.is_counted).map(|one| one.at_ns).max();
    let later = run.faults.iter().map(|fault| fault.injected_ns).filter(|ns| *ns > counted_ns);
    later.flatten().min().is_some_and(|ns| due(run).any(|one| one.at_ns >= ns && !one.is_served))
}

/// The share of operations that were served.
pub(super) fn availability(run: &Run) -> Observed {
    let (part, whole) = served::availability(due(run));
    Observed::Share { part, whole }
}

/// The share of writes that were served and not lost.
pub(super) fn write_success(run: &Run) -> Observed {
    let lost = run.judgements.iter().filter_map(|judgement| judgement.examined.get(LOST_WRITES));
    let counts = |one: &Due<'_>| match one.operation {
        Some(write) => is_write(write) && !(write.is_ok() && write.result == Value::Bool(false)),
        None => !only_observes(&one.function),
    };
    let (served, whole) = served::availability(due(run).filter(counts));
    Observed::Share { part: served.saturating_sub(lost.sum()), whole }
}

/// The good share of the time in slices. A slice without operations counts only if clients waited throughout.
pub(super) fn good_time(run: &Run, Slices { length_ns, good_per_million }: Slices) -> Observed {
    let end_ns = run.phases.quiet_end_ns;
    let mut slices = BTreeMap::<u64, (u64, u64)>::new();
    for one in due(run).filter(|one| one.is_counted && one.at_ns < end_ns) {
        let (served, all) = slices.entry(one.at_ns / length_ns).or_default();
        *served += u64::from(one.is_served);
        *all += one.count;
    }
    let (mut good_ms, mut whole_ms) = (0, 0);
    if Demand::pacing_of(run) == Some(Pacing::Closed) {
        for outage in time_without_service(run) {
            let inside = outage.from_ns.div_ceil(length_ns)..outage.to_ns / length_ns;
            let empty = inside.clone().count()
                - slices.range(inside.start..inside.end.max(inside.start)).count();
            whole_ms += empty as u64 * length_ns.div_ceil(MILLISECOND);
        }
    }
    for (place, (served, all)) in slices {
        let from_ns = place * length_ns;
        let slice_ms = (length_ns.min(end_ns - from_ns)).div_ceil(MILLISECOND);
        whole_ms += slice_ms;
        good_ms += match good_per_million {
            Some(share) if served * 1_000_000 >= all * u64::from(share) => slice_ms,
            Some(_) => 0,
            None => slice_ms * served / all,
        };
    }
    Observed::GoodTime { good_ms, whole_ms }
}

/// The time from when operations were due until they ended, of one function or of all.
pub(super) fn latency(run: &Run, function: Option<&str>, quantile: f64) -> Observed {
    let wanted = due(run).filter(|one| function.is_none_or(|only| one.function == only));
    let wait = |one: Due<'_>| {
        Some(Wait { ns: one.latency_ns?, is_over: one.operation.is_some(), count: one.count })
    };
    Observed::of_waits(wanted.filter_map(wait), quantile)
}

/// The time from the invocation until the completion of operations that ended ok.
pub(super) fn service_time(run: &Run, function: Option<&str>, quantile: f64) -> Observed {
    let ok = run.history.operations.iter().filter(|one| one.is_ok());
    let wanted = ok.filter(|one| function.is_none_or(|only| one.function == only));
    Observed::of_times(wanted.map(|one| one.complete.ns - one.invoke.ns), quantile)
}

#[cfg(test)]
pub(super) mod tests {
    use wrack_history::duration::MILLISECOND;
    use wrack_history::{Moment, Operation, Outcome, Run, Value};
    use wrack_scenario::Slices;

    use super::good_time;

    /// Three slices of a second: all operations ok, half of them, none. In the fourth there are no operations.
    /// A read that ends in the moment in which it begins.
    pub fn read(id: u64, outcome: Outcome, ns: u64) -> Operation {
        let moment = Moment { index: id, ns };
        Operation {
            id,
            process: 0,
            session: 0,
            key: "k".into(),
            function: "read".into(),
            argument: Value::Nil,
            result: Value::Nil,
            outcome,
            invoke: moment,
            complete: moment,
            details: None,
        }
    }

    #[test]
    fn slices_without_operations_do_not_count() {
        let mut run = Run::default();
        run.phases.quiet_end_ns = 3_500_000_000;
        for (ms, outcome) in
            [(0, Outcome::Ok), (1_100, Outcome::Ok), (1_900, Outcome::Info), (2_000, Outcome::Fail)]
        {
            run.history.operations.push(read(ms, outcome, ms * MILLISECOND));
        }
        let share = |good_per_million| {
            let slices = Slices { length_ns: 1_000_000_000, good_per_million };
            good_time(&run, slices).to_string()
        };
        assert_eq!(share(Some(500_000)), "66.6666% (2s of 3s)");
        assert_eq!(share(Some(510_000)), "33.3333% (1s of 3s)");
        assert_eq!(share(None), "50% (1.5s of 3s)");
    }
}
