//! The metrics of what clients saw.

use std::collections::BTreeMap;

use wrack_history::duration::MILLISECOND;
use wrack_history::run::Slo;
use wrack_history::served::{self, Backlog, Demand, Due, Pacing, due, time_without_service};
use wrack_history::{MetricId, Run, Value, answer};
use wrack_plain_text::traffic::{too_fast, without_service};
use wrack_scenario::{Objective, Slices};

use super::{Fold, Observed, Samples, Spans, counts};

/// The metrics that depend on when operations were due.
const FROM_DUE: [MetricId; 7] = [
    MetricId::BudgetSpent,
    MetricId::SlowRequests,
    MetricId::Throughput,
    MetricId::TimeToAlert,
    MetricId::Availability,
    MetricId::Latency,
    MetricId::WriteSuccess,
];

/// Whether a metric would measure the clients of the run, and not the system.
pub(super) fn is_unknown(metric: MetricId, run: &Run) -> bool {
    FROM_DUE.contains(&metric) && Demand::pacing_of(run) == Some(Pacing::TooFast)
}

/// Says what an objective over this metric cannot show, and withdraws a "met" that would be in vain.
pub(super) fn qualified(slo: Slo, metric: MetricId, run: &Run) -> Slo {
    match (Demand::pacing_of(run), FROM_DUE.contains(&metric)) {
        (Some(Pacing::TooFast), true) => {
            Slo { met: None, measured: None, observed: too_fast(run).into(), ..slo }
        }
        // The system had less load than the scenario asks for.
        (Some(Pacing::TooFast), false) if slo.met == Some(true) => {
            remark(Slo { met: None, ..slo }, too_fast(run))
        }
        (Some(Pacing::Closed), true) => {
            remark(slo, &format!("closed pace, {}", without_service(run)))
        }
        (_, true)
            if slo.met == Some(true)
                && Backlog::of(run).is_some()
                && uncounted_failures(run) > 0 =>
        {
            remark(
                Slo { met: None, ..slo },
                "this stored result leaves out failures near its end: run it again",
            )
        }
        _ => slo,
    }
}

/// Clients with a closed pace send less while the service is slow or down, so shares and latencies look better than they are.
pub(super) fn doubt_closed_pace(slo: Slo, run: &Run) -> Slo {
    if Demand::pacing_of(run) != Some(Pacing::Closed) {
        return slo;
    }
    doubt(slo, "clients that wait for each answer hide outages, so use an open `pace`")
}

/// Whether an SLO weighs requests, and not time.
pub(super) fn needs_open_pace(objective: &Objective) -> bool {
    match objective.metric {
        MetricId::Availability => {
            objective.slices.is_none() || objective.selection.window_ns.is_some()
        }
        MetricId::Throughput | MetricId::TimeToAlert => false,
        metric => FROM_DUE.contains(&metric),
    }
}

/// Reports the failures during start-up, which availability does not count.
pub(super) fn with_start_up(slo: Slo, run: &Run) -> Slo {
    if Demand::pacing_of(run) != Some(Pacing::Open) || Backlog::of(run).is_some() {
        return slo;
    }
    match uncounted_failures(run) {
        0 => slo,
        count => {
            remark(slo, &format!("{count} more failed that began before the system first served"))
        }
    }
}

/// Turns "met" into unknown, and says why.
pub(super) fn doubt(slo: Slo, why: &str) -> Slo {
    if slo.met == Some(true) { remark(Slo { met: None, ..slo }, why) } else { slo }
}

pub(super) fn remark(slo: Slo, remark: &str) -> Slo {
    Slo { observed: format!("{}; {remark}", slo.observed), ..slo }
}

/// The number of operations that were not served, and that shares leave out.
fn uncounted_failures(run: &Run) -> usize {
    due(run).filter(|one| !one.is_counted && !one.is_served).count()
}

/// The share of operations that were served.
pub(super) fn availability(run: &Run, function: Option<&str>) -> Observed {
    let selected = due(run).filter(|one| function.is_none_or(|only| one.function == only));
    let (part, whole) = served::availability(selected);
    Observed::Share { part, whole }
}

/// When each request was due, and whether it failed or took longer than the deadline.
pub(super) fn slow_requests(run: &Run, deadline_ns: u64) -> impl Iterator<Item = (u64, bool)> {
    due(run).filter(|one| one.is_counted).map(move |one| {
        (one.at_ns, !one.is_served || one.until_ns.saturating_sub(one.at_ns) > deadline_ns)
    })
}

/// The share of writes that were served and not lost. Losses are only known for the whole run.
pub(super) fn write_success(run: &Run, objective: &Objective) -> Observed {
    let lost = match counts::lost_writes(run) {
        Observed::Number(count) | Observed::AtLeast { count, .. }
            if objective.selects_everything() =>
        {
            count
        }
        _ => 0,
    };
    let (served, whole) = served::availability(writes(run));
    Observed::Share { part: served.saturating_sub(lost), whole }
}

/// Withdraws a "met" of `write-success` that uncounted losses could overturn.
pub(super) fn with_losses(slo: Slo, run: &Run, objective: &Objective) -> Slo {
    match counts::lost_writes(run) {
        Observed::AtLeast { .. } => doubt(
            slo,
            "this is an upper bound, because the history cannot show every lost write: use `availability` with a `function`",
        ),
        Observed::Number(1..) if !objective.selects_everything() => doubt(
            slo,
            "this is an upper bound, because the run lost writes that may belong to the selection",
        ),
        _ => slo,
    }
}

/// The writes that no rule refused.
pub(super) fn writes(run: &Run) -> impl Iterator<Item = Due<'_>> {
    let counts = |one: &Due<'_>| match one.operation {
        Some(write) => {
            let is_refused =
                answer::is_served(write) && (!write.is_ok() || write.result == Value::Bool(false));
            !is_refused && !run.functions.only_reads(write)
        }
        None => !run.functions.access(&one.function).only_reads(),
    };
    due(run).filter(counts)
}

/// The good share of the time in slices. A slice without operations counts only if clients waited throughout.
pub(super) fn good_time(run: &Run, Slices { length_ns, good_per_million }: Slices) -> Observed {
    let end_ns = run.phases.quiet_end_ns;
    let slices = slices(run, length_ns);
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
        good_ms += good_part(slice_ms, (served, all), good_per_million);
    }
    Observed::GoodTime { good_ms, whole_ms }
}

/// At each operation, the good share of its slice.
pub(super) fn in_slices(run: &Run, Slices { length_ns, good_per_million }: Slices) -> Samples {
    let slices = slices(run, length_ns);
    let good =
        |ns| Some((ns, good_part(1_000_000, *slices.get(&(ns / length_ns))?, good_per_million)));
    Samples::new(Fold::Mean, due(run).filter_map(|one| good(one.at_ns)))
}

/// The number of operations that were served and of all, by the place of their slice.
fn slices(run: &Run, length_ns: u64) -> BTreeMap<u64, (u64, u64)> {
    let mut slices = BTreeMap::<u64, (u64, u64)>::new();
    for one in due(run).filter(|one| one.is_counted && one.at_ns < run.phases.quiet_end_ns) {
        let (served, all) = slices.entry(one.at_ns / length_ns).or_default();
        *served += u64::from(one.is_served);
        *all += one.count;
    }
    slices
}

fn good_part(whole: u64, (served, all): (u64, u64), good_per_million: Option<u32>) -> u64 {
    match good_per_million {
        Some(share) if served * 1_000_000 >= all * u64::from(share) => whole,
        Some(_) => 0,
        None => whole * served / all,
    }
}

/// The requests that were served per second, until the end of the load.
pub(super) fn throughput(run: &Run) -> Observed {
    match Spans::of(run, None) {
        Ok(load) => Observed::Rate {
            events: completions(run, &load).values.len() as u64,
            ns: load.length_ns(),
        },
        Err(_) => Observed::Nothing("the run had no load"),
    }
}

/// One sample for each request that was served, at the time of its response.
pub(super) fn completions(run: &Run, spans: &Spans) -> Samples {
    let served = due(run).filter(|one| one.is_served).map(|one| (one.until_ns, 1));
    Samples::new(Fold::Rate, served).within(spans)
}

/// The time from the invocation until the completion of operations that ended ok.
pub(super) fn service_time(run: &Run, function: Option<&str>, quantile: f64) -> Observed {
    Observed::of_times(service_times(run, function).map(|(_, ns)| ns), quantile)
}

/// When each of these operations was invoked, and that time.
pub(super) fn service_times(run: &Run, function: Option<&str>) -> impl Iterator<Item = (u64, u64)> {
    let ok = due(run)
        .filter(|one| one.latency_ns.is_some())
        .filter_map(|one| one.operation)
        .filter(|one| one.is_ok());
    let wanted = ok.filter(move |one| function.is_none_or(|only| one.function == only));
    wanted.map(|one| (one.invoke.ns, one.complete.ns - one.invoke.ns))
}

#[cfg(test)]
pub(super) mod tests {
    use wrack_history::duration::MILLISECOND;
    use wrack_history::{Moment, Operation, Outcome, Run};
    use wrack_scenario::Slices;

    use super::good_time;

    /// A read that ends in the moment in which it begins.
    pub fn read(id: u64, outcome: Outcome, ns: u64) -> Operation {
        let moment = Moment { index: id, ns };
        Operation {
            id,
            key: "k".into(),
            function: "read".into(),
            outcome,
            invoke: moment,
            complete: moment,
            ..Operation::default()
        }
    }

    /// Three slices of a second: all operations ok, half of them, none. In the fourth there are no operations.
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
