//! The check before play, for written and generated steps alike: is there an incident that a team can find and mitigate?

use std::fmt;

use wrack_history::action::Part;
use wrack_history::served::{availability, due};
use wrack_history::{NodeIndex, SmolStr};
use wrack_scenario::{Cause, FailureKind, Step};

use super::review;
use super::step::LiveStep;
use crate::Refusal;
use crate::moves::{Move, TimedMove};
use crate::score::FAILED_PERCENT_MAX;
use crate::stage::RunError;

/// Why a step makes a poor exercise. None of these gives its answer away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// Requests fail before the first fault.
    Unhealthy,
    /// Doing nothing costs nothing.
    Harmless,
    /// No action that Wrack tried is better than doing nothing.
    Hopeless,
    /// Nothing that the team can read points to the cause.
    Invisible,
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unhealthy => "the system fails requests before the incident begins: lower the load, or add capacity",
            Self::Harmless => "doing nothing does no harm: choose a fault that users notice",
            Self::Hopeless => "no offered action or repair does better than doing nothing: add a `[[step.action]]` that helps",
            Self::Invisible => "no log line or change points to the cause: add a `[[step.change]]`, or log more",
        })
    }
}

/// Checks a step that nobody has played yet.
pub(super) fn flaws(step: &Step, live: &mut LiveStep) -> Result<Vec<Flaw>, Refusal> {
    let mut flaws = of_incident(live)?;
    if !flaws.contains(&Flaw::Harmless) && !has_remedy(step, live)? {
        flaws.push(Flaw::Hopeless);
    }
    Ok(flaws)
}

/// The flaws that the run without actions shows.
pub(super) fn of_incident(live: &mut LiveStep) -> Result<Vec<Flaw>, Refusal> {
    let idle = live.trials.score(&live.stage, &[])?;
    let began_ns = idle.began_ns.unwrap_or(0);
    let requests = due(&live.outcome.observation.run);
    let (served, all) = availability(requests.filter(|request| request.until_ns < began_ns));
    let mut flaws = Vec::new();
    if (all - served) * 100 > all * FAILED_PERCENT_MAX {
        flaws.push(Flaw::Unhealthy);
    }
    if !idle.is_incident() {
        flaws.push(Flaw::Harmless);
    } else if !is_visible(live) {
        flaws.push(Flaw::Invisible);
    }
    Ok(flaws)
}

fn is_visible(live: &LiveStep) -> bool {
    let has_trace = |components: &[SmolStr]| {
        let nodes = live.stage.scenario.nodes.iter().zip(0..);
        let nodes = nodes.filter(|(name, _)| components.contains(name));
        let nodes: Vec<NodeIndex> = nodes.map(|(_, index)| index).collect();
        let is_changed = live.changes.iter().any(|change| {
            change
                .node
                .as_ref()
                .is_none_or(|node| components.is_empty() || components.contains(node))
        });
        is_changed
            || live.trials.baseline.has_new_log_line(
                &live.outcome.observation,
                &nodes,
                live.end_ns(),
            )
    };
    // The load, each disk and each clock have a chart.
    let has_chart = |cause: &Cause| {
        matches!(cause.kind, FailureKind::Load | FailureKind::Disk | FailureKind::Clock)
    };
    live.causes.iter().any(|cause| has_chart(cause) || has_trace(&cause.components))
        || live.causes.is_empty() && has_trace(&[])
}

/// Tries the runbook's response, each offered action, and the repair of the nodes that the faults hit.
fn has_remedy(step: &Step, live: &mut LiveStep) -> Result<bool, Refusal> {
    let at_once = |what: Move| TimedMove::new(live.call.at_ns, what);
    let mut responses = vec![review::runbook(step, live)];
    responses.extend(
        (0..step.exercise.actions.len()).map(|index| vec![at_once(Move::Offered { index })]),
    );
    let mut repairs = Vec::new();
    for fault in &live.outcome.observation.run.faults {
        let Some(part) = Part::broken_by(&fault.kind) else { continue };
        for node in live.stage.scenario.nodes.iter().filter(|node| fault.nodes.contains(node)) {
            let repair = at_once(Move::Repair { part, node: Some(node.to_string()) });
            if !repairs.contains(&repair) {
                repairs.push(repair);
            }
        }
    }
    responses.push(repairs);
    responses.retain(|moves| !moves.is_empty());
    let idle = live.trials.run(&live.stage, &[])?.score;
    for moves in &responses {
        match live.trials.run(&live.stage, moves) {
            Ok(trial) if trial.score.beats(&idle) => return Ok(true),
            // A response that is refused, for example because it comes too late, is no remedy.
            Ok(_) | Err(RunError::Refused(_)) => {}
            Err(error @ RunError::NotStarted(_)) => return Err(error.into()),
        }
    }
    Ok(false)
}
