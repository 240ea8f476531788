//! Finds the faults that hit only parts of an architecture which had nothing to do.
//!
//! A crash counts the stopped node as its effect, because a design has to recover from it. A part that nobody calls recovers
//! just as well, but the run then says nothing about its outage.

use std::ops::Range;

use wrack_history::SmolStr;
use wrack_history::call_graph::{CallGraph, CallLog, PartType};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_detail::FaultDetail;

/// Sets the effect of each such fault to zero. `names` are those of all nodes and clients.
pub(crate) fn discount_idle_faults(
    graph: &CallGraph,
    names: &[SmolStr],
    faults: &mut [ResolvedFault],
) {
    let part_of = |name: &SmolStr| {
        let node = names.iter().position(|other| other == name)? as u16;
        graph.parts.iter().position(|part| part.nodes.contains(&node))
    };
    for fault in faults {
        let is_of_nodes = matches!(fault.detail, FaultDetail::Nodes { .. })
            && !wrack_history::action::is_action(&fault.kind);
        let Some(injected_ns) = fault.injected_ns.filter(|_| is_of_nodes) else { continue };
        let during =
            injected_ns..fault.healed_ns.filter(|ns| *ns > injected_ns).unwrap_or(u64::MAX);
        let is_idle = |name| part_of(name).is_some_and(|part| is_idle(graph, part, &during));
        if !fault.nodes.is_empty() && fault.nodes.iter().all(is_idle) {
            fault.effect = 0;
            fault.effect_span_ns = None;
        }
    }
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
