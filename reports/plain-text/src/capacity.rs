//! How busy the nodes were, in words.

use std::collections::BTreeSet;

use wrack_history::Run;
use wrack_history::capacity::{NodeUsage, Overload};
use wrack_history::service_map::ServiceMap;

use crate::text;

/// The note for a scenario that asks about load, but gives no node a capacity.
pub const UNLIMITED: &str = "the nodes have unlimited capacity, so more load does not use up their \
    CPU or workers; to test overload, add a `[[capacity]]` section, or `workers` in an architecture";

const NODES_MAX: usize = 3;

/// [`UNLIMITED`], if it applies to this run.
pub fn note(run: &Run) -> Option<&'static str> {
    run.usage.lacks_capacity.then_some(UNLIMITED)
}

/// A line for each of the busiest nodes: `n1 was 82% busy, with up to 100 messages queued, and shed 31 messages`.
pub fn lines(run: &Run) -> Vec<String> {
    let nodes = run.usage.busiest();
    if let Some(map) = &run.service_map {
        return lines_of_parts(run, map, &nodes);
    }
    let mut lines = Vec::from_iter(nodes.iter().take(NODES_MAX).map(|node| line(run, node)));
    if nodes.len() > NODES_MAX {
        lines.push("no other node was busier".into());
    }
    lines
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
