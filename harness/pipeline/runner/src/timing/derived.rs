//! Lists every timer that Wrack has derived or raised, so that results can name it.

use wrack_history::Settings;
use wrack_history::catalogue::defaults;
use wrack_history::derived_timer::{DerivedTimer, TimerName, TimerReason};
use wrack_scenario::Scenario;

use super::{
    FINAL_READS_AFTER_NS, FINAL_READS_WITHIN_NS, SETTLES_WITHIN_NS, bounds, final_reads_ns,
    final_reads_within_ns, is_slow, settles_within_ns,
};
use crate::architecture;
use crate::catalogue::DesignEntry;
use crate::judge::promises;
use crate::record::Record;
use crate::request::{RunRequest, phases};

/// The design kit's call timeouts cover at least this many round trips.
const CALL_ROUND_TRIPS: u64 = 3;

/// The derived timers that all runs of a scenario share.
pub fn of_scenario(scenario: &Scenario, design: &DesignEntry) -> Vec<DerivedTimer> {
    planned(scenario, design, &scenario.parameters)
}

/// Also has the deadlines that Wrack extended because of how this run went.
pub(crate) fn of_run(
    request: &RunRequest<'_>,
    record: &Record,
    extended_bounds: Vec<DerivedTimer>,
) -> Vec<DerivedTimer> {
    let RunRequest { scenario, design, .. } = *request;
    let mut timers = planned(scenario, design, &request.cluster().settings);
    timers.extend(extended_bounds);
    if design.abilities.is_black_box {
        return timers;
    }
    let faults_ns = scenario.phases.faults_ns;
    let heal_ns = record.phases.heal_ns;
    // A run that was given up ends its fault phase earlier.
    if heal_ns > faults_ns {
        timers.extend(changed(TimerName::FaultPhase, faults_ns, heal_ns, TimerReason::Deploy));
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
        let reason = if is_slow(scenario) { TimerReason::Latencies } else { TimerReason::Recovery };
        timers.extend(changed(name, SETTLES_WITHIN_NS, within_ns, reason));
    }
    timers
}

fn planned(scenario: &Scenario, design: &DesignEntry, parameters: &Settings) -> Vec<DerivedTimer> {
    if design.abilities.is_black_box {
        return Vec::new();
    }
    let mut timers = scenario.derived_parameters(design.info, parameters);
    timers.extend(call_timeout(scenario, design));
    let stores = scenario.architecture.iter().flat_map(|architecture| architecture.stores());
    timers.extend(stores.flat_map(|(_, store)| store.derived_timers.clone()));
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
    let (default_ns, ns) = match &scenario.architecture {
        Some(parts) => architecture::call_timeout_and_round_trip_ns(parts)?,
        None => (design.call_timeout_ns?, scenario.round_trip_ns()),
    };
    let timeout_ns = default_ns.max(ns.saturating_mul(CALL_ROUND_TRIPS));
    changed(TimerName::CallTimeout, default_ns, timeout_ns, TimerReason::RoundTrip { ns })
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
