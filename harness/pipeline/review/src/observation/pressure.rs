//! Finds the resources that had run out during some time of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use wrack_architecture::Admission;
use wrack_history::call_graph::{CallError, CallLog, CallSample};
use wrack_history::capacity::{Interval, NodeUsage};
use wrack_history::duration::SECOND;
use wrack_history::sort::OrderBy;
use wrack_history::{Run, SmolStr};
use wrack_reports::review::Resource;
use wrack_scenario::Scenario;

use super::BAD_REQUESTS_MIN;

/// Workers that are busy for this share of the time cannot keep up.
pub(crate) const SATURATED_PER_MILLION: u32 = 950_000;
/// A call that takes this long has waited for a slot in its pool.
const WAITED_NS: u64 = SECOND;

/// `calls_percent` is the share of calls that a pool, a limit or a breaker must have held up.
pub(super) fn exhausted(
    scenario: &Scenario,
    run: &Run,
    time: Range<u64>,
    calls_percent: u64,
) -> BTreeSet<Resource> {
    let mut throttled = cpu(run, &time);
    throttled.retain(|_, share| *share >= SATURATED_PER_MILLION);
    let mut exhausted =
        BTreeSet::from_iter(throttled.keys().map(|part| Resource::Cpu { part: part.clone() }));
    for (part, usage) in nodes(run, &time) {
        // Workers that wait for the CPU are not what has run out.
        if usage.utilisation_per_million() >= SATURATED_PER_MILLION
            && !throttled.contains_key(&part)
            && usage.queue_max + usage.shed > 0
        {
            exhausted.insert(Resource::Workers { part });
        }
    }
    let logs = run.call_graph.iter().flat_map(|graph| &graph.calls);
    exhausted.extend(logs.flat_map(|log| of_calls(scenario, log, &time, calls_percent)));
    exhausted
}

pub(super) fn utilisation(run: &Run, time: Range<u64>) -> BTreeMap<SmolStr, u32> {
    let mut busiest = BTreeMap::new();
    for (part, usage) in nodes(run, &time) {
        let highest = busiest.entry(part).or_insert(0);
        *highest = usage.utilisation_per_million().max(*highest);
    }
    busiest
}

/// For each service with a CPU limit, the share of it that its busiest replica has used.
pub(super) fn cpu(run: &Run, time: &Range<u64>) -> BTreeMap<SmolStr, u32> {
    let services = run.usage.services.iter();
    services
        .filter_map(|it| {
            Some((it.name.clone(), it.cpu.iter().map(|cpu| cpu.mean_per_million(time)).max()?))
        })
        .collect()
}

/// The longest queue of each part that has a saturated node.
pub(super) fn backlogs(run: &Run, time: Range<u64>) -> BTreeMap<SmolStr, u64> {
    let mut nodes = nodes(run, &time);
    nodes.retain(|(_, usage)| usage.utilisation_per_million() >= SATURATED_PER_MILLION);
    nodes.order_by(|(_, usage)| usage.queue_max);
    nodes.into_iter().map(|(part, usage)| (part, usage.queue_max)).collect()
}

/// Each node with limited workers, as the name of its part and its use during that time.
fn nodes(run: &Run, time: &Range<u64>) -> Vec<(SmolStr, Interval)> {
    let of_node = |usage: &NodeUsage| {
        let part =
            run.call_graph.as_ref()?.parts.iter().find(|part| part.nodes.contains(&usage.node))?;
        let starts = (0..).map(|index| index * usage.interval_ns);
        let intervals = starts.zip(&usage.intervals).filter(|(ns, _)| time.contains(ns));
        Some((part.name.clone(), Interval::sum(intervals.map(|(_, interval)| interval))))
    };
    run.usage.nodes.iter().filter_map(of_node).collect()
}

fn of_calls(scenario: &Scenario, log: &CallLog, time: &Range<u64>, percent: u64) -> Vec<Resource> {
    let parts = &scenario.architecture.as_ref().expect("it has calls").parts;
    let samples = Vec::from_iter(log.samples.iter().filter(|one| time.contains(&one.start_ns)));
    let unfinished = log.abandoned_ns.iter().filter(|ns| time.contains(ns)).count() as u64;
    let count = |is_meant: &dyn Fn(&CallSample) -> bool| {
        samples.iter().filter(|sample| is_meant(sample)).count() as u64
    };
    let is_many = |number: u64| {
        number >= BAD_REQUESTS_MIN && 100 * number >= percent * (samples.len() as u64 + unfinished)
    };
    let often = |error| is_many(count(&|sample| sample.error == Some(error)));
    let mut links = parts[log.from].service().into_iter().flat_map(|service| &service.links);
    let has_waiting = links.any(|link| {
        link.limit.is_some() && link.wait_ns >= WAITED_NS && link.to.iter().any(|to| to.0 == log.to)
    });
    let waited = count(&|sample| sample.end_ns - sample.start_ns >= WAITED_NS) + unfinished;
    let caller = || parts[log.from].name.clone();
    let callee = || parts[log.to].name.clone();
    let rejecting = match parts[log.to].admission {
        Admission { rate_per_kilosecond: Some(_), queue: None, wait_ns_max: None, .. } => {
            Resource::RateLimit { part: callee() }
        }
        _ => Resource::Workers { part: callee() },
    };
    let resources = [
        (often(CallError::Overloaded), rejecting),
        (
            often(CallError::Limit) || has_waiting && is_many(waited),
            Resource::Pool { caller: caller(), callee: callee() },
        ),
        (often(CallError::BreakerOpen), Resource::Breaker { caller: caller(), callee: callee() }),
        (often(CallError::NoReplica), Resource::Rotation { part: callee() }),
    ];
    resources
        .into_iter()
        .filter_map(|(is_exhausted, resource)| is_exhausted.then_some(resource))
        .collect()
}
