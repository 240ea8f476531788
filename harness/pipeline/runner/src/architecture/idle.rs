//! Finds the faults that hit parts of an architecture which had nothing to do.
//!
//! A crash counts the stopped node as its effect, because a design has to recover from it. A part that nobody calls recovers
//! just as well, but the run then says nothing about its outage.

use std::ops::Range;

use wrack_history::action::is_action;
use wrack_history::call_graph::{CallGraph, CallLog, PartType};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;
use wrack_history::{Run, ScheduledFault, SmolStr, Target};

/// Sets the effect of each fault that hit only idle parts to zero. `names` lists all nodes and clients.
pub(crate) fn discount_idle_faults(
    graph: &CallGraph,
    names: &[SmolStr],
    faults: &mut [ResolvedFault],
) {
    for fault in faults {
        let idle = idle_nodes(graph, names, fault).len();
        if idle > 0 && idle == fault.nodes.len() {
            fault.effect = 0;
            fault.effect_span_ns = None;
        }
    }
}

/// The doubt if a fault names an idle part. Its effect on its other targets must not hide that. A region names no part.
pub(crate) fn idle_target(
    run: &Run,
    entry: &ScheduledFault,
    fault: &ResolvedFault,
) -> Option<String> {
    let graph = run.call_graph.as_ref().filter(|_| entry.min_effect > 0)?;
    let is_named = match entry.fault.settings.target("target")? {
        Target::Node(_) => true,
        Target::Nodes(names) => run.regions.iter().all(|region| region.nodes != names),
        _ => false,
    };
    let part = &graph.parts[*idle_nodes(graph, &run.nodes, fault).first()?].name;
    is_named.then(|| {
        format!(
            "fault {} tested nothing at `{part}`, which got no calls: add requests that reach it to `workload.mix`, or set \
             `min_effect = 0`",
            fault.kind
        )
    })
}

/// The part of each idle node that a fault hit.
fn idle_nodes(graph: &CallGraph, names: &[SmolStr], fault: &ResolvedFault) -> Vec<usize> {
    let is_of_nodes = matches!(fault.detail, FaultDetail::Nodes { .. }) && !is_action(&fault.kind);
    let Some(injected_ns) = fault.injected_ns.filter(|_| is_of_nodes) else { return Vec::new() };
    let during = injected_ns..fault.healed_ns.filter(|ns| *ns > injected_ns).unwrap_or(u64::MAX);
    let part_of = |name: &SmolStr| {
        let node = names.iter().position(|other| other == name)? as u16;
        graph.parts.iter().position(|part| part.nodes.contains(&node))
    };
    fault.nodes.iter().filter_map(part_of).filter(|part| is_idle(graph, *part, &during)).collect()
}

fn is_idle(graph: &CallGraph, part: usize, during: &Range<u64>) -> bool {
    let summary = &graph.parts[part];
    let has_data = matches!(summary.kind, PartType::Store | PartType::Cache | PartType::Queue);
    // Lost data can show later, and so can the calls that a stopped part failed to make.
    let later = during.start..u64::MAX;
    let is_felt = |log: &CallLog| {
        log.from == part && has_call_in(log, &(0..u64::MAX))
            || log.to == part && has_call_in(log, if has_data { &later } else { during })
    };
    !summary.is_public && !graph.calls.iter().any(is_felt)
}

fn has_call_in(log: &CallLog, time: &Range<u64>) -> bool {
    log.samples.iter().any(|call| call.start_ns < time.end && call.end_ns >= time.start)
        || log.abandoned_ns.iter().any(|start_ns| time.contains(start_ns))
}
