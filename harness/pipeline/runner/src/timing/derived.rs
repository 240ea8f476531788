//! Lists every timer that Wrack has derived or raised, so that results can name it.

use wrack_history::catalogue::defaults;
use wrack_history::derived_timer::{DerivedTimer, TimerName, TimerReason};
use wrack_history::duration::{self, MILLISECOND};
use wrack_history::{Judgement, Settings};
use wrack_scenario::Scenario;

use super::{
    FINAL_READS_AFTER_NS, FINAL_READS_WITHIN_NS, SETTLES_WITHIN_NS, bounds, final_reads_ns,
    final_reads_within_ns, settles_within_ns,
};
use crate::catalogue::DesignEntry;
use crate::judge::promises;
use crate::record::Record;
use crate::request::{RunRequest, phases};

/// The design kit's usual timeout for a call, and the number of round trips that it covers at least.
const CALL_NS: u64 = 300 * MILLISECOND;
const CALL_ROUND_TRIPS: u64 = 3;
/// Designs whose shortest call timeout is another one.
const OTHER_CALLS_NS: &[(&str, u64)] =
    &[("failover", 200 * MILLISECOND), ("paxos", 150 * MILLISECOND)];
/// Designs that make no call with the kit's timeout.
const WITHOUT_CALL_TIMEOUT: &[&str] = &[
    "crdt",
    "crdts",
    "last-writer-wins",
    "optimistic-lock",
    "outbox",
    "payments",
    "projection",
    "quorum",
    "raft",
    "raft-tikv",
    "replicas",
    "saga",
    "sharding",
    "single-writer",
    "snapshot-store",
    "yrs",
];

/// The derived timers that all runs of a scenario share.
pub fn of_scenario(scenario: &Scenario, design: &DesignEntry) -> Vec<DerivedTimer> {
    planned(scenario, design, &scenario.parameters)
}

/// Also has the deadlines that Wrack extended because of how this run went.
pub(crate) fn of_run(
    request: &RunRequest<'_>,
    record: &Record,
    judgements: &[Judgement],
) -> Vec<DerivedTimer> {
    let RunRequest { scenario, design, .. } = *request;
    let mut timers = planned(scenario, design, &request.cluster().settings);
    timers.extend(judgements.iter().filter_map(|judgement| deadline(request, judgement)));
    if design.abilities.is_black_box {
        return timers;
    }
    let end_ns = record.phases.end_ns;
    if record.had_overtime {
        timers.retain(|timer| timer.name != TimerName::FinalReadsDelay);
        timers.push(DerivedTimer::duration(
            TimerName::FinalReadsDelay,
            FINAL_READS_AFTER_NS,
            end_ns.saturating_sub(record.phases.quiet_end_ns),
            TimerReason::Overtime,
        ));
    } else if record.is_settled && end_ns > final_reads_ns(scenario) + FINAL_READS_WITHIN_NS {
        let within_ns = final_reads_within_ns(scenario);
        let name = TimerName::FinalReadsLimit;
        timers.extend(changed(name, FINAL_READS_WITHIN_NS, within_ns, TimerReason::Latencies));
    }
    if !record.is_settled && !record.ended_early {
        let within_ns = settles_within_ns(scenario);
        let name = TimerName::PendingWorkLimit;
        timers.extend(changed(name, SETTLES_WITHIN_NS, within_ns, TimerReason::Latencies));
    }
    timers
}

fn planned(scenario: &Scenario, design: &DesignEntry, parameters: &Settings) -> Vec<DerivedTimer> {
    if design.abilities.is_black_box {
        return Vec::new();
    }
    let mut timers = scenario.derived_parameters(design.info, parameters);
    timers.extend(call_timeout(scenario, design));
    for (code, settings) in promises(scenario, design) {
        let Some(name) = bounds::unstated_age(scenario, &code) else { continue };
        let default_ns = default_bound_ns(design, &code, name);
        if let Some((default_ns, bound_ns)) = default_ns.zip(settings.duration(name)) {
            timers.extend(changed(
                TimerName::Bound(code),
                default_ns,
                bound_ns,
                TimerReason::Recovery,
            ));
        }
    }
    if scenario.final_reads {
        let delay_ns = final_reads_ns(scenario) - phases(scenario).quiet_end_ns;
        let name = TimerName::FinalReadsDelay;
        timers.extend(changed(name, FINAL_READS_AFTER_NS, delay_ns, TimerReason::Latencies));
    }
    timers
}

fn call_timeout(scenario: &Scenario, design: &DesignEntry) -> Option<DerivedTimer> {
    let name = design.info.name;
    if !design.abilities.runs_on_any_engine || WITHOUT_CALL_TIMEOUT.contains(&name) {
        return None;
    }
    let other = OTHER_CALLS_NS.iter().find(|(design, _)| *design == name);
    let default_ns = other.map_or(CALL_NS, |(_, ns)| *ns);
    let ns = scenario.round_trip_ns();
    let timeout_ns = default_ns.max(ns.saturating_mul(CALL_ROUND_TRIPS));
    changed(TimerName::CallTimeout, default_ns, timeout_ns, TimerReason::RoundTrip { ns })
}

/// The deadline by which a guarantee was judged, if that is the extended one.
fn deadline(request: &RunRequest<'_>, judgement: &Judgement) -> Option<DerivedTimer> {
    let code = &judgement.code;
    let (extended_ns, reason) = bounds::extension(request, code)?;
    let default_ns = default_bound_ns(request.design, code, "within")?;
    // A judgement has its bound only as text.
    let extended = duration::format(extended_ns);
    let is_used = judgement.bound.as_ref()?.split(' ').any(|word| word == extended);
    if !is_used || extended_ns <= default_ns || bounds::is_stated(request.scenario, code, "within")
    {
        return None;
    }
    changed(TimerName::Bound(code.clone()), default_ns, extended_ns, reason)
}

fn default_bound_ns(design: &DesignEntry, code: &str, name: &str) -> Option<u64> {
    defaults(design.own.guarantee(code)?.info.parameters).duration(name)
}

fn changed(
    name: TimerName,
    default_ns: u64,
    value_ns: u64,
    reason: TimerReason,
) -> Option<DerivedTimer> {
    (value_ns != default_ns).then(|| DerivedTimer::duration(name, default_ns, value_ns, reason))
}
