//! The time until the service works again: from the end of each fault (recovery), and from its start (failover time).

use wrack_history::action::is_in_charge;
use wrack_history::duration::short;
use wrack_history::fact::is_exclusive;
use wrack_history::quantile::at_quantile;
use wrack_history::run::{EXTERNAL, VIRTUAL};
use wrack_history::served::{Ending, Service, longest_recovery};
use wrack_history::{Fact, MetricId, Operation, Run};
use wrack_plain_text::text::counted;
use wrack_scenario::{Bound, Objective};

use super::parts::is_from_engine;
use super::{Observed, Wait};

/// The outage that belongs to one fault.
struct Downtime {
    /// Where a chart shows it.
    at_ns: u64,
    /// For how long clients failed or waited.
    took_ns: u64,
    /// An upper bound, if the service was seen to return.
    proven_ns: Option<u64>,
    is_interrupted: bool,
    follows_action: bool,
}

/// The time from the end of each fault until the service is back for good, at a quantile.
pub(super) fn recovery(run: &Run, objective: &Objective) -> Observed {
    let measure = |service| of_faults(&downtimes(&service), objective);
    let Some(observed) = measure(service(run, objective)) else {
        return Observed::Nothing(
            "no fault was healed before the last request; add a fault that ends during the load",
        );
    };
    let is_met = |observed: &Observed| observed.meets(objective.bound) == Some(true);
    // Without a deadline, the SLO is met only if it does not matter where Wrack draws the line for slow requests.
    if let Observed::Span { ns, .. } = observed
        && objective.deadline_ns.is_none()
        && is_met(&observed)
        && measure(service(run, objective).for_demanding_users()).is_some_and(|one| !is_met(&one))
    {
        let beside = "requests stayed more than twice as slow as before the fault: add a `deadline` to this SLO, \
                      to say which latency counts as recovered";
        return Observed::Unfinished { ns, beside: beside.into(), events: 1 };
    }
    observed
}

/// The end of each fault with that time.
pub(super) fn from_heals(run: &Run, objective: &Objective) -> Vec<(u64, Wait)> {
    waits(&downtimes(&service(run, objective)))
}

/// The longest of these times; `None` if no fault was healed.
pub fn recovery_ns(run: &Run) -> Option<u64> {
    longest_recovery(run).map(|recovery| recovery.took_ns)
}

/// The longest write outage after the start of each fault, at a quantile.
pub(super) fn failover(run: &Run, objective: &Objective) -> Observed {
    if !can_fail_over(run) {
        return Observed::Nothing(
            "does not apply, because no node reported a role such as leader, primary or owner; use `recovery` or `availability`",
        );
    }
    of_faults(&failovers(run, objective), objective).unwrap_or(Observed::Nothing(
        "no fault was injected before the last write; add a fault that begins during a load with writes",
    ))
}

/// The start of each fault with that outage.
pub(super) fn gaps(run: &Run, objective: &Objective) -> Vec<(u64, Wait)> {
    if can_fail_over(run) { waits(&failovers(run, objective)) } else { Vec::new() }
}

/// Whether a node has a role that another one could take over. Real programs can have one without reporting it, and so
/// can tokio services, which report nothing.
fn can_fail_over(run: &Run) -> bool {
    let is_program =
        [EXTERNAL, VIRTUAL].contains(&run.engine.as_str()) || run.peer_messages.is_some();
    let facts = || run.facts.iter().map(|record| &record.fact);
    if run.call_graph.is_some() {
        return facts().any(|it| matches!(it, Fact::Role { role, .. } if is_in_charge(role)));
    }
    let leads = |fact: &Fact| matches!(fact, Fact::Role { role, .. } if is_exclusive(role));
    is_program || facts().any(leads) || facts().all(is_from_engine)
}

/// The service of the operations that an SLO selects. Failover time is about writes, unless it names a function.
fn service<'a>(run: &'a Run, objective: &Objective) -> Service<'a> {
    let is_about_writes = objective.metric == MetricId::FailoverTime;
    let service = Service::of_run(run, |one: &Operation| match &objective.function {
        Some(function) => one.function == *function,
        None => !(is_about_writes && run.functions.only_reads(one)),
    });
    match objective.deadline_ns {
        Some(ns) => service.with_deadline(ns),
        None => service,
    }
}

fn downtimes(service: &Service<'_>) -> Vec<Downtime> {
    let all = service.recoveries().into_iter();
    Vec::from_iter(all.map(|one| Downtime {
        at_ns: one.healed_ns,
        took_ns: one.took_ns,
        proven_ns: one.proven_ns,
        is_interrupted: one.ending == Ending::Interrupted,
        follows_action: one.follows_action,
    }))
}

fn failovers(run: &Run, objective: &Objective) -> Vec<Downtime> {
    let all = service(run, objective).failovers().into_iter();
    Vec::from_iter(all.map(|one| Downtime {
        at_ns: one.injected_ns,
        took_ns: one.took_ns,
        proven_ns: one.proven_ns,
        is_interrupted: false,
        follows_action: one.follows_action,
    }))
}

fn waits(all: &[Downtime]) -> Vec<(u64, Wait)> {
    let wait =
        |one: &Downtime| Wait { ns: one.took_ns, is_over: one.proven_ns.is_some(), count: 1 };
    all.iter().map(|one| (one.at_ns, wait(one))).collect()
}

/// The quantile over all faults; `None` without faults. It meets a limit only if the upper bounds do.
///
/// An action must not lower the quantile by adding a short sample. Faults, actions with an outage, and harmless actions
/// therefore each have their own quantile, and the worst one counts.
fn of_faults(all: &[Downtime], objective: &Objective) -> Option<Observed> {
    let (actions, faults): (Vec<_>, Vec<_>) = all.iter().partition(|one| one.follows_action);
    let (harmless, harmful) = actions.into_iter().partition(|action| action.took_ns == 0);
    // The last group wins a tie.
    let groups = [harmless, harmful, faults];
    let quantile = |group: &[&Downtime], value: fn(&Downtime) -> u64| {
        let mut values = Vec::from_iter(group.iter().copied().map(value));
        values.sort_unstable();
        at_quantile(&values, objective.quantile_per_million)
    };
    let worst = groups.iter().max_by_key(|group| quantile(group, |one| one.took_ns))?;
    let ns = quantile(worst, |one| one.took_ns)?;
    let upper_bound = |one: &Downtime| one.proven_ns.unwrap_or(u64::MAX);
    let proven_ns = groups.iter().filter_map(|group| quantile(group, upper_bound)).max()?;
    let events = worst.len() as u64;
    let faults = counted(events, if worst[0].follows_action { "actions" } else { "faults" });
    let is_undecided =
        matches!(objective.bound, Bound::AtMost(limit_ns) if (ns..proven_ns).contains(&limit_ns));
    let why = if proven_ns == u64::MAX {
        let advice = if is_undecided { ": lengthen `quiet`" } else { "" };
        format!("not recovered by the end of the load{advice}")
    } else if !is_undecided {
        return Some(Observed::Span { ns, beside: faults });
    } else if all.iter().any(|one| one.is_interrupted) {
        "the next fault began before the service was back: leave more time between faults".into()
    } else {
        format!(
            "it may be up to {}, because requests are too far apart: raise the `rate`",
            short(proven_ns)
        )
    };
    Some(Observed::Unfinished { ns, beside: format!("{faults}; {why}"), events })
}
