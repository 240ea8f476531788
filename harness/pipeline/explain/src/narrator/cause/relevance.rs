//! What a step has to do with an anomaly.

use wrack_history::{NodeIndex, TraceKind};

use super::context::AnomalyContext;
use super::steps::{Act, Step};

/// How closely a step is tied to an anomaly.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relevance {
    /// It reports on the key.
    Key,
    /// It is the restart after a crash that the anomaly needs.
    Restart,
    /// It handles one of the operations.
    Operation,
    /// It handles one of the operations, and a crash or pause that the anomaly needs soon stops its node.
    Interrupted,
    /// A checker saw the anomaly in it.
    Moment,
}

/// The last one with the closest tie.
pub(super) fn closest<T>(tied: impl Iterator<Item = (Relevance, T)>) -> Option<T> {
    tied.max_by_key(|(tie, _)| *tie).map(|(_, one)| one)
}

/// The closest tie of a step, by its trigger and these of its actions.
pub(super) fn relevance<'d>(
    context: &AnomalyContext<'_>,
    step: &'d Step<'d>,
    actions: impl IntoIterator<Item = &'d Act<'d>>,
) -> Option<Relevance> {
    let (anomaly, node) = (context.anomaly, step.node());
    let is_involved = anomaly.nodes.is_empty() || anomaly.nodes.contains(&node);
    // Before the first fault that the anomaly needs, a step with its key did no harm, and an anomaly of nodes has its own
    // step. But a wrong merge stays in the value.
    let is_in_time = anomaly.nodes.is_empty()
        && context.needed().next().is_none_or(|(_, fault)| fault.injected_ns <= Some(step.ns()));
    let of_act = |act: &Act<'_>| match act.fact {
        Some(_) if is_involved && anomaly.at_ns == Some(step.ns()) => Some(Relevance::Moment),
        _ if act.shares(&anomaly.operations) => with_operation(context, step),
        Some(_)
            if is_involved && (is_in_time || act.merged().is_some()) && act.has_key_of(anomaly) =>
        {
            Some(Relevance::Key)
        }
        _ => None,
    };
    let is_restart = step.trigger.event.kind == TraceKind::Boot
        && step.trigger.event.detail > 0
        && context.is_restart_needed(node, step.ns());
    let ties = actions.into_iter().chain([&step.trigger]).map(of_act);
    ties.chain([is_restart.then_some(Relevance::Restart)]).max().flatten()
}

/// The tie of a step that handles an operation of the anomaly. Among equal nodes that all take it, only the step of the one
/// that is then stopped does harm.
fn with_operation(context: &AnomalyContext<'_>, step: &Step<'_>) -> Option<Relevance> {
    let (timeline, node) = (context.timeline, step.node());
    let soon = step.ns()..=context.soon_after(step.ns()).max(step.ns());
    let stopped = Vec::from_iter(context.stops(soon).map(|stop| stop.node));
    let is_equal = |other: &NodeIndex| {
        let has_it = context.named.iter().any(|one| timeline.reached(one, *other).is_some());
        step.role.is_empty() && timeline.group(*other) == timeline.group(node) && has_it
    };
    match stopped.contains(&node) {
        true => Some(Relevance::Interrupted),
        false => (!stopped.iter().any(is_equal)).then_some(Relevance::Operation),
    }
}
