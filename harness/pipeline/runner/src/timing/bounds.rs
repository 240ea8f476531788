//! The bounds of guarantees that a scenario does not state. They follow from its settings, and are at least their defaults.

use wrack_checkers::Evidence;
use wrack_guarantees::Code;
use wrack_history::catalogue::DesignInfo;
use wrack_history::derived_timer::{DerivedTimer, TimerName, TimerReason};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::{Judgement, Setting, Settings, Verdict, When};
use wrack_scenario::Scenario;

use super::{backoff_ns, client_timeout_ns, detours_ns, operation_ns, repair_ns, timers};
use crate::request::{RunRequest, phases};

/// The bounds on the age of what clients read, by guarantee and name.
const AGES: &[(&str, &str)] =
    &[("AUTHZ", "bound"), ("DELTA", "bound"), ("STALE", "bound"), ("TIER", "cached")];
/// Reference designs whose copies stay in use while they are cut off, and so become as old as the outage is long.
const FALL_BEHIND: &[&str] = &[
    "cdc",
    "crdt",
    "crdts",
    "last-writer-wins",
    "outbox",
    "partitioned-log",
    "projection",
    "reconciler",
    "replicas",
    "yrs",
];
/// Guarantees with a deadline for work that a fault has left behind.
pub(super) const CLEAN_UPS: &[&str] = &["BLOCK", "ORPH", "SAGA"];
/// With this round trip, a backlog may take as long as the load that has built it up.
const EVEN_ROUND_TRIP_NS: u64 = 50 * MILLISECOND;
const BACKLOG_LOADS_MAX: u64 = 10;

/// Whether the scenario states this bound, which makes it a requirement.
pub(super) fn is_stated(scenario: &Scenario, code: &str, name: &str) -> bool {
    let is_of_endpoint = scenario.architecture.is_some() && code == Code::Stale;
    is_of_endpoint
        || scenario
            .guarantees
            .iter()
            .any(|one| one.code == code && !one.defaults.0.contains_key(name))
}

/// Whether a run that violates this guarantee may only have been slow.
pub(super) fn is_about_time(code: &str) -> bool {
    wrack_checkers::profile(code).is_liveness
        || CLEAN_UPS.contains(&code)
        || AGES.iter().any(|(one, _)| *one == code)
}

/// The name of the bound on the age of reads, if the guarantee has one and the scenario does not state it.
pub(super) fn unstated_age(scenario: &Scenario, code: &str) -> Option<&'static str> {
    let age = AGES.iter().find(|(one, name)| *one == code && !is_stated(scenario, code, name));
    age.map(|(_, name)| *name)
}

/// An SLO counts until the first successful request is sent, but the bound until its response.
fn slo_deadline_ns(request: &RunRequest<'_>, limit_ns: u64) -> u64 {
    limit_ns.saturating_add(client_timeout_ns(request.scenario).next_multiple_of(SECOND))
}

/// Adapts the age that a guarantee allows. A design makes its promise for its default timers, so only longer ones count.
pub(crate) fn adapt_age(
    scenario: &Scenario,
    design: &DesignInfo,
    code: &str,
    settings: &mut Settings,
) {
    let name = unstated_age(scenario, code);
    let Some(Setting::Duration(bound_ns)) = name.and_then(|name| settings.0.get_mut(name)) else {
        return;
    };
    let parameters = scenario.with_longest_timers(scenario.parameters.clone());
    let timers = timers::of_design(design, &parameters);
    let age_ns = repair_ns(scenario)
        + match FALL_BEHIND.contains(&design.name) {
            true => outage_ns(scenario) + timers::chance_ns(timers).max(SECOND),
            false => timers::chance_ns(timers.filter(|timer| timer.is_raised)),
        };
    *bound_ns = age_ns.next_multiple_of(SECOND).max(*bound_ns);
}

/// The time from the first fault until all are healed.
fn outage_ns(scenario: &Scenario) -> u64 {
    let starts = scenario.faults.iter().map(|fault| match fault.when {
        When::At(ns) => ns.saturating_sub(fault.jitter_ns),
        When::OnFact { .. } | When::OnCondition { .. } => 0,
    });
    starts.min().map_or(0, |ns| scenario.phases.faults_ns.saturating_sub(ns))
}

/// Judges a guarantee. If the run misses a deadline that is only a default, the one that follows from the settings
/// and the recovery SLOs decides, and is returned with the judgement.
pub(crate) fn judge(
    request: &RunRequest<'_>,
    checker: fn(&Evidence<'_>, &Settings) -> Judgement,
    evidence: &Evidence<'_>,
    settings: &Settings,
) -> (Judgement, Option<DerivedTimer>) {
    let checker = |evidence: &Evidence<'_>, settings: &Settings| {
        wrack_checkers::extent::counted(evidence, checker(evidence, settings))
    };
    let judgement = checker(evidence, settings);
    let code = judgement.code.as_str();
    let Some(&Setting::Duration(default_ns)) = settings.0.get("within") else {
        return (judgement, None);
    };
    if judgement.verdict != Verdict::Invalid || is_stated(request.scenario, code, "within") {
        return (judgement, None);
    }
    let slo = request.scenario.longest_recovery_slo(request.variant).filter(|(_, limit_ns)| {
        *limit_ns > default_ns && wrack_checkers::profile(code).is_liveness
    });
    if request.design.abilities.is_black_box && slo.is_none() {
        return (judgement, None);
    }
    let of_slo_ns = slo.map_or(0, |(_, limit_ns)| slo_deadline_ns(request, limit_ns));
    let usual_ns = service_ns(request).max(default_ns);
    let extended_ns = usual_ns.max(of_slo_ns);
    let within = |ns| checker(evidence, &settings.clone().with("within", Setting::Duration(ns)));
    let (mut again, bound_ns) = match Code::of(code) {
        Code::Live => {
            let mut late = wrack_checkers::judge_late_progress(evidence, extended_ns);
            if late.verdict == Verdict::Unknown {
                let short = || {
                    let limit = wrack_history::duration::format(extended_ns);
                    format!(
                        "the run ended before the time limit of {limit} was up: lengthen `quiet`, or set `within`"
                    )
                };
                late.reason = Some(super::excuse(request, code, settings).unwrap_or_else(short));
            }
            (late, extended_ns)
        }
        Code::Retry => (within(extended_ns), extended_ns),
        _ if request.has_overtime && CLEAN_UPS.contains(&code) => {
            let bound_ns = clean_up_ns(request).max(default_ns);
            (within(bound_ns), bound_ns)
        }
        _ => return (judgement, None),
    };
    let mut reason = TimerReason::Recovery;
    if let (Some((slo, _)), Some(bound)) = (slo, &mut again.bound)
        && extended_ns > usual_ns
    {
        *bound += &format!(" (extended by the {} SLO)", slo.metric);
        reason = TimerReason::Slo { metric: slo.metric.name().into() };
    }
    let timer = DerivedTimer::duration(TimerName::Bound(code.into()), default_ns, bound_ns, reason);
    (again, (bound_ns > default_ns).then_some(timer))
}

/// The time in which the design has repaired what a fault did to it.
pub(super) fn recovery_ns(request: &RunRequest<'_>) -> u64 {
    timers::chance_ns(timers::of_run(request).into_iter()) + repair_ns(request.scenario)
}

/// The time in which clients notice that. An attempt that began just before may have to time out.
fn service_ns(request: &RunRequest<'_>) -> u64 {
    let of_clients =
        [client_timeout_ns, detours_ns, backoff_ns, operation_ns].map(|ns| ns(request.scenario));
    of_clients.into_iter().fold(recovery_ns(request), u64::saturating_add).next_multiple_of(SECOND)
}

/// The time in which it has also worked off its backlog. That grows with the length of the load, and with the time of a call.
pub(super) fn clean_up_ns(request: &RunRequest<'_>) -> u64 {
    let load_ns = phases(request.scenario).quiet_end_ns;
    let backlog_ns =
        (load_ns / EVEN_ROUND_TRIP_NS).saturating_mul(request.scenario.round_trip_ns());
    (recovery_ns(request) + backlog_ns.min(BACKLOG_LOADS_MAX * load_ns)).next_multiple_of(SECOND)
}
