//! What a step has to do with an anomaly.

use wrack_history::{NodeIndex, TraceKind};

use super::scene::Scene;
use super::steps::{Act, Step};

/// How closely a step is tied to an anomaly.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Bearing {
    /// It reports on the key.
    Key,
    /// It is the restart after a crash that the anomaly needs.
    Restart,
    /// It handles one of the operations.
    Operation,
    /// The same, and a crash or pause that the anomaly needs soon stops its node.
    Interrupted,
    /// A checker saw the anomaly in it.
    Moment,
}

/// The last one with the closest tie.
pub(super) fn closest<T>(tied: impl Iterator<Item = (Bearing, T)>) -> Option<T> {
    tied.max_by_key(|(tie, _)| *tie).map(|(_, one)| one)
}

/// The closest tie of a step, by its cue and these of its deeds.
pub(super) fn bearing<'d>(
    scene: &Scene<'_>,
    step: &'d Step<'d>,
    deeds: impl IntoIterator<Item = &'d Act<'d>>,
) -> Option<Bearing> {
    let (anomaly, node) = (scene.anomaly, step.node());
    let is_involved = anomaly.nodes.is_empty() || anomaly.nodes.contains(&node);
    // Before the first fault that the anomaly needs, a step with its key did no harm, and an anomaly of nodes has its own
    // step. But a wrong merge stays in the value.
    let is_in_time = anomaly.nodes.is_empty()
        && scene.needed().next().is_none_or(|(_, fault)| fault.injected_ns <= Some(step.ns()));
    let of_act = |act: &Act<'_>| match act.fact {
        Some(_) if is_involved && anomaly.at_ns == Some(step.ns()) => Some(Bearing::Moment),
        _ if act.shares(&anomaly.operations) => with_operation(scene, step),
        Some(_)
            if is_involved && (is_in_time || act.merged().is_some()) && act.has_key_of(anomaly) =>
        {
            Some(Bearing::Key)
        }
        _ => None,
    };
    let is_restart = step.cue.event.kind == TraceKind::Boot
        && step.cue.event.detail > 0
        && scene.is_restart_needed(node, step.ns());
    let ties = deeds.into_iter().chain([&step.cue]).map(of_act);
    ties.chain([is_restart.then_some(Bearing::Restart)]).max().flatten()
}

/// The tie of a step that handles an operation of the anomaly. Among equal nodes that all take it, only the step of the one
/// that is then stopped does harm.
fn with_operation(scene: &Scene<'_>, step: &Step<'_>) -> Option<Bearing> {
    let (timeline, node) = (scene.timeline, step.node());
    let soon = step.ns()..=scene.soon_after(step.ns()).max(step.ns());
    let stopped = Vec::from_iter(scene.stops(soon).map(|stop| stop.node));
    let is_equal = |other: &NodeIndex| {
        let has_it = scene.named.iter().any(|one| timeline.reached(one, *other).is_some());
        step.role.is_empty() && timeline.group(*other) == timeline.group(node) && has_it
    };
    match stopped.contains(&node) {
        true => Some(Bearing::Interrupted),
        false => (!stopped.iter().any(is_equal)).then_some(Bearing::Operation),
    }
}
