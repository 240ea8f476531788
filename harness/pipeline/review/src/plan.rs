//! Chooses the failures to try from the structure of an architecture, and how long they last.

use std::collections::BTreeSet;

use wrack_architecture::{Architecture, Condition, Part, PartKind, Trigger};
use wrack_history::SmolStr;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_reports::review::Failure;
use wrack_scenario::Scenario;

use crate::routes;
use crate::subject::Subject;

/// A part that is this much slower makes its callers' requests bad, unless they have a timeout.
pub(crate) const SLOWDOWN_NS: u64 = 2 * SECOND;
/// A request that calls a part this often in sequence becomes bad through a slowdown that is harmless by itself.
pub(crate) const REPEATS_MIN: u64 = 8;
pub(crate) const SMALL_SLOWDOWN_NS: u64 = 250 * MILLISECOND;
const SKEW_NS: u64 = 2 * SECOND;
const SURGE_FACTOR: u32 = 3;

/// In a shorter failure, slow detection looks like none.
const FAILURE_NS_MIN: u64 = 15 * SECOND;
const FAILURE_NS_MAX: u64 = 120 * SECOND;
/// A failure lasts until the rarest endpoint has had this many requests, unless all endpoints together have had the next number.
const RARE_REQUESTS: u64 = 12;
const REQUESTS_MAX: u64 = 3_000;

/// The failures of one architecture. Those that find most come first, in case the budget runs out.
pub fn failures(scenario: &Scenario) -> Vec<Failure> {
    let Some(architecture) = scenario.architecture.as_deref() else { return Vec::new() };
    let routes = routes::of(architecture);
    let parts = || architecture.parts.iter();
    let takes_calls = || parts().filter(|part| !matches!(part.kind, PartKind::Relay(_)));
    let name = |part: &Part| part.name.clone();
    let mut failures =
        Vec::from_iter(takes_calls().map(|part| Failure::Errors { part: name(part) }));
    failures.extend(parts().map(|part| Failure::Hang { part: name(part) }));
    failures.extend(of_data(architecture));
    failures.extend(parts().flat_map(|part| of_replicas(architecture, part)));
    let regions = scenario.regions.iter().filter(|region| !region.nodes.is_empty());
    let losses =
        Vec::from_iter(regions.map(|one| Failure::RegionLost { region: one.name.clone() }));
    if losses.len() > 1 {
        failures.extend(losses);
    }
    failures.push(Failure::Surge { factor: SURGE_FACTOR });
    for part in takes_calls() {
        failures.push(Failure::Slow { part: name(part), delay_ns: SLOWDOWN_NS });
        if routes.values().any(|route| route.repeats(&part.name) >= REPEATS_MIN) {
            failures.push(Failure::Slow { part: name(part), delay_ns: SMALL_SLOWDOWN_NS });
        }
    }
    failures
}

/// The number of a part's nodes that serve requests at the start.
pub(crate) fn replicas(part: &Part) -> usize {
    match part.store() {
        Some(store) => store.entries.len(),
        None => part.nodes.clone().filter(|node| !part.starts_as_spare(*node)).count(),
    }
}

fn of_replicas(architecture: &Architecture, of: &Part) -> Vec<Failure> {
    let part = || of.name.clone();
    let is_replicated = replicas(of) > 1;
    let is_called =
        architecture.calls().iter().any(|(_, to)| architecture.part(*to).name == of.name);
    let mut failures = Vec::new();
    match &of.kind {
        PartKind::Service(service) => {
            failures.push(Failure::ReplicaLost { part: part() });
            failures.extend(
                (is_replicated && is_called || service.lifecycle.rollout.is_some())
                    .then(|| Failure::Rollout { part: part() }),
            );
        }
        PartKind::Store(store) if is_replicated && !store.is_leaderless() => {
            failures.push(Failure::PrimaryLost { part: part() });
            if store.is_primary_replica() {
                failures.push(Failure::ReplicaLost { part: part() });
                let is_manual = store.failover_after_ns().is_none();
                failures.extend(is_manual.then(|| Failure::ManualFailover { part: part() }));
            }
        }
        _ if is_replicated => failures.push(Failure::ReplicaLost { part: part() }),
        _ => {}
    }
    failures
}

fn of_data(architecture: &Architecture) -> Vec<Failure> {
    let mut failures = BTreeSet::new();
    if architecture.endpoints.iter().any(|endpoint| !endpoint.only_reads()) {
        failures
            .extend([Failure::HotKey, Failure::LostReplies { call: None, users_resubmit: true }]);
    }
    for part in &architecture.parts {
        failures.extend(of_calls(architecture, part));
        if part.store().is_some() && replicas(part) > 1 {
            failures.insert(Failure::Split { part: part.name.clone() });
        }
        // Stores of other designs read wall clocks, for leases or for time stamps.
        if part.store().is_some_and(|store| !store.is_primary_replica() && store.entries.len() > 1)
        {
            failures.insert(Failure::Skew { part: part.name.clone(), offset_ns: SKEW_NS });
        }
    }
    for promise in &architecture.lease_promises {
        failures.insert(Failure::HolderPaused {
            part: architecture.part(promise.service).name.clone(),
        });
    }
    failures.into_iter().collect()
}

/// What can go wrong around the changes that a service makes.
fn of_calls(architecture: &Architecture, caller: &Part) -> Vec<Failure> {
    let Some(service) = caller.service() else { return Vec::new() };
    let part = || caller.name.clone();
    let serves_requests = service.endpoints.iter().any(|one| one.trigger == Trigger::Request);
    let mut failures = Vec::new();
    let mut points = Vec::new();
    service.for_each_call(&mut |call| {
        points.extend(call.failpoint);
        if call.rules.condition == Some(Condition::LaterClock) {
            failures.push(Failure::Skew { part: part(), offset_ns: SKEW_NS });
        }
        let callee = architecture.part(service.links[call.link].to[0]);
        let is_last = callee.service().is_none();
        let is_retried = call.policy.retries.attempts_max > 1;
        if call.has_effects && (is_last || is_retried) {
            let call = Some([part(), callee.name.clone()]);
            failures.push(Failure::LostReplies { call: call.clone(), users_resubmit: false });
            if is_last && serves_requests {
                failures.push(Failure::LostReplies { call, users_resubmit: true });
            }
        }
    });
    for endpoint in &service.endpoints {
        let (Trigger::Event { queue: call, .. } | Trigger::Row { table: call, .. }) =
            &endpoint.trigger
        else {
            continue;
        };
        points.extend(call.failpoint);
        // Elsewhere, a bad event holds up no other event.
        if let PartKind::Queue(queue) = &architecture.part(service.links[call.link].to[0]).kind
            && (queue.is_ordered || queue.partitions.is_some())
        {
            failures.push(Failure::Poison { part: part(), endpoint: endpoint.name.clone() });
        }
    }
    failures.extend(
        points.into_iter().map(|point| Failure::Crash { part: part(), point: SmolStr::new(point) }),
    );
    failures
}

/// How long each failure lasts: twice as long as anything takes to notice one, and long enough for the rarest endpoint.
pub(crate) fn failure_ns(subject: &Subject) -> u64 {
    let detection_ns = subject.parts().map(detection_ns).max().unwrap_or(0);
    let time_for = |requests: u64, per_kilosecond: u64| requests * 1_000 * SECOND / per_kilosecond;
    let rarest = subject.endpoint_rates().map(|(_, rate)| rate).min().unwrap_or(1);
    let for_rare_ns =
        time_for(RARE_REQUESTS, rarest).min(time_for(REQUESTS_MAX, subject.rate_per_kilosecond()));
    let length_ns = (2 * detection_ns).max(for_rare_ns).clamp(FAILURE_NS_MIN, FAILURE_NS_MAX);
    length_ns.next_multiple_of(3 * SECOND)
}

fn detection_ns(part: &Part) -> u64 {
    let Some(service) = part.service() else {
        let of_store = |store: &wrack_architecture::Store| {
            store.failover_after_ns().or(store.settings.duration("lease"))
        };
        return part.store().and_then(of_store).unwrap_or(0);
    };
    let checks = service.links.iter().filter_map(|link| link.health.as_ref());
    let checks_ns = checks.map(|check| {
        let round_ns = match check.counts_from_end {
            true => check.every_ns + check.timeout_ns,
            false => check.every_ns,
        };
        round_ns * u64::from(check.failures) + check.timeout_ns
    });
    let probes = [&service.lifecycle.readiness, &service.lifecycle.liveness].into_iter().flatten();
    let checks_ns = checks_ns.chain(probes.map(wrack_architecture::Probe::detection_ns));
    checks_ns.chain(service.lease.as_ref().map(|lease| lease.duration_ns)).max().unwrap_or(0)
}
