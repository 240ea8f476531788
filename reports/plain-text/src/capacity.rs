//! How busy the nodes were, in words.

use std::collections::BTreeSet;

use wrack_history::Run;
use wrack_history::call_graph::PartType;
use wrack_history::capacity::{Kill, KillReason, NodeUsage, Overload, ServiceUsage};
use wrack_history::service_map::ServiceMap;

use crate::text;

/// The note for a scenario that asks about load, but gives no node a capacity.
pub const UNLIMITED: &str = "the nodes have unlimited capacity, so more load does not use up their \
    CPU or workers; to test overload, add a `[[capacity]]` section, or `workers` in an architecture";

const NODES_MAX: usize = 3;
const DECISIONS_MAX: usize = 5;

/// [`UNLIMITED`], if it applies to this run.
pub fn note(run: &Run) -> Option<&'static str> {
    run.usage.lacks_capacity.then_some(UNLIMITED)
}

/// A line for each of the busiest nodes: `n1 was 82% busy, with up to 100 messages queued, and shed 31 messages`.
pub fn lines(run: &Run) -> Vec<String> {
    let nodes = run.usage.busiest();
    if let Some(map) = &run.service_map {
        let of_platform =
            run.usage.services.iter().flat_map(|service| lines_of_service(run, service));
        return of_platform
            .chain(busiest_cpu(run, 0))
            .chain(lines_of_parts(run, map, &nodes))
            .collect();
    }
    let mut lines = Vec::from_iter(nodes.iter().take(NODES_MAX).map(|node| line(run, node)));
    if nodes.len() > NODES_MAX {
        lines.push("no other node was busier".into());
    }
    lines
}

/// What the platform has done to a service.
fn lines_of_service(run: &Run, service: &ServiceUsage) -> Vec<String> {
    let decisions =
        service.scaled.iter().map(|(ns, count)| format!("{count} at {}", text::moment(*ns)));
    let decisions = text::list(&text::first_few(decisions, DECISIONS_MAX));
    let mut lines = Vec::from_iter((!service.scaled.is_empty()).then(|| {
        format!("the autoscaler set the replicas of {} to {decisions}", text::label(&service.name))
    }));
    for reason in BTreeSet::from_iter(service.kills.iter().map(|kill| kill.reason)) {
        let all = Vec::from_iter(service.kills.iter().filter(|kill| kill.reason == reason));
        lines.push(format!("the platform {}", kills(run, all[0], all.len() as u64)));
    }
    lines
}

/// `killed api-2 at 12.000 s, because its liveness probe failed`.
pub(crate) fn kills(run: &Run, first: &Kill, count: u64) -> String {
    let reason = why_killed(first.reason);
    let again = match count {
        1 => String::new(),
        _ => {
            format!("; that happened {} to replicas of this service", text::counted(count, "times"))
        }
    };
    format!(
        "killed {} at {}, because {reason}{again}",
        text::node(run, first.node),
        text::moment(first.ns)
    )
}

pub(crate) fn why_killed(reason: KillReason) -> &'static str {
    match reason {
        KillReason::Liveness => "its liveness probe failed",
        KillReason::Start => "it had not started in time",
        KillReason::Memory => "it ran out of memory, with more than `max_requests`",
        KillReason::Grace => "it still had work at the end of its grace period",
    }
}

/// A sentence after a space, if the other replicas of a node's service were up for as long, but not half as busy.
pub(crate) fn imbalance(run: &Run, node: wrack_history::NodeIndex) -> Option<String> {
    let map = run.service_map.as_ref()?;
    let part = &map.parts[map.part_of(node)?].summary;
    let own = &run.usage.nodes.iter().find(|usage| usage.node == node)?.total;
    let others =
        run.usage.nodes.iter().filter(|it| it.node != node && part.nodes.contains(&it.node));
    let busiest = others.clone().map(|other| other.total.utilisation_per_million()).max()?;
    let is_uneven = part.kind == PartType::Service
        && run.faults.is_empty()
        && others.map(|other| other.total.length_ns).all(|ns| ns == own.length_ns)
        && 2 * busiest < own.utilisation_per_million();
    is_uneven.then(|| {
        format!(
            " The load was uneven: no other replica of {} was more than {} busy.",
            text::label(&part.name),
            text::percent(busiest.into())
        )
    })
}

/// How an autoscaler has contributed to the overload of a node: a sentence after a space, or nothing.
pub(crate) fn scaling_behind(
    run: &Run,
    node: wrack_history::NodeIndex,
    overload: &Overload,
) -> String {
    let part = run.service_map.as_ref().and_then(|map| map.parts.get(map.part_of(node)?));
    let Some(service) =
        run.usage.services.iter().find(|it| part.is_some_and(|part| part.summary.name == it.name))
    else {
        return String::new();
    };
    let fewest = service
        .scaled
        .iter()
        .filter(|(ns, _)| *ns < overload.to_ns())
        .min_by_key(|(_, count)| *count);
    let Some((ns, count)) = fewest.filter(|(_, count)| *count < service.replicas) else {
        return String::new();
    };
    format!(
        " By {}, the autoscaler had reduced {} from {} replicas to {count}.",
        text::moment(*ns),
        text::label(&service.name),
        service.replicas
    )
}

/// The replica that came closest to its CPU limit, if it used at least this share of it.
pub(crate) fn busiest_cpu(run: &Run, least_per_million: u32) -> Option<String> {
    let load = 0..run.phases.quiet_end_ns;
    let all = run.usage.services.iter().flat_map(|service| &service.cpu);
    let all = all.filter(|cpu| cpu.mean_per_million(&load) >= least_per_million);
    let busiest = all.max_by_key(|cpu| cpu.mean_per_million(&load))?;
    let percent = f64::from(busiest.mean_per_million(&load)) / 10_000.0;
    let throttled = match busiest.throttled {
        0 => String::new(),
        count => format!(", and was throttled {}", text::counted(count, "times")),
    };
    Some(format!(
        "{} used {percent:.0}% of its CPU limit{throttled}",
        text::node(run, busiest.node)
    ))
}

/// A line for each of the busiest parts, about its busiest node.
fn lines_of_parts(run: &Run, map: &ServiceMap, busiest_first: &[&NodeUsage]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut parts = busiest_first.iter().filter_map(|usage| {
        let part = map.part_of(usage.node).filter(|part| seen.insert(*part))?;
        Some((&map.parts[part].summary, usage))
    });
    let mut lines = Vec::new();
    for (part, usage) in parts.by_ref().take(NODES_MAX) {
        let mut subject = text::node(run, usage.node);
        // A spare replica that was never in service has no usage.
        let count = busiest_first.iter().filter(|other| part.nodes.contains(&other.node)).count();
        if count > 1 {
            let name = text::label(&part.name);
            subject += &format!(", the busiest of the {count} nodes of {name},");
        }
        lines.push(format!("{subject} {}", predicate(run, usage)));
    }
    lines.extend(parts.next().map(|_| "no other part was busier".into()));
    lines
}

/// The line of the busiest node, if it was busy enough for queues to matter.
pub(crate) fn bottleneck(run: &Run) -> Option<String> {
    let busiest = *run.usage.busiest().first()?;
    let is_busy = busiest.total.utilisation_per_million() >= 500_000 || busiest.total.shed > 0;
    (is_busy || !busiest.overloads.is_empty()).then(|| line(run, busiest))
}

/// `from 2.000 s to 9.500 s`, or `from 2.000 s until the load ended`.
pub fn when(run: &Run, overload: &Overload) -> String {
    if overload.to_ns() >= run.phases.quiet_end_ns {
        return format!("from {} until the load ended", text::moment(overload.from_ns));
    }
    format!("from {} to {}", text::moment(overload.from_ns), text::moment(overload.to_ns()))
}

fn line(run: &Run, usage: &NodeUsage) -> String {
    format!("{} {}", text::node(run, usage.node), predicate(run, usage))
}

fn predicate(run: &Run, NodeUsage { total, overloads, .. }: &NodeUsage) -> String {
    let percent = f64::from(total.utilisation_per_million()) / 10_000.0;
    let mut line = format!("was {percent:.0}% busy");
    if total.queue_max > 0 {
        line += &format!(", with up to {} queued", text::counted(total.queue_max, "messages"));
    }
    if total.shed > 0 {
        line += &format!(", and shed {}", text::counted(total.shed, "messages"));
    }
    if let Some(longest) = overloads.iter().max_by_key(|overload| overload.total.length_ns) {
        let how =
            if overloads.len() == 1 { "it was saturated" } else { "its longest saturation lasted" };
        line += &format!("; {how} {}", when(run, longest));
    }
    line
}
