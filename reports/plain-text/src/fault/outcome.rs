//! How the actions of a run ended, in words.

use wrack_history::action::outcome::{ActionOutcome, ActionReason, ActionStatus};
use wrack_history::action::{ActionKind, is_action};
use wrack_history::fault::ResolvedFault;
use wrack_history::fault_kind::UPGRADE;
use wrack_history::{Run, SmolStr};

use crate::text;

/// `done`, `failed`, `pending` or `skipped`.
pub fn word(status: ActionStatus) -> &'static str {
    match status {
        ActionStatus::Done => "done",
        ActionStatus::Failed => "failed",
        ActionStatus::Pending => "pending",
        ActionStatus::Skipped => "skipped",
    }
}

/// `1 action done, 1 failed`; `None` if the run has no actions.
pub fn counts(run: &Run) -> Option<String> {
    let mut parts = Vec::new();
    for status in
        [ActionStatus::Done, ActionStatus::Failed, ActionStatus::Pending, ActionStatus::Skipped]
    {
        let count = run.actions.iter().filter(|outcome| outcome.status == status).count() as u64;
        if count == 0 {
            continue;
        }
        let count =
            if parts.is_empty() { text::counted(count, "actions") } else { text::count(count) };
        parts.push(format!("{count} {}", word(status)));
    }
    (!parts.is_empty()).then(|| parts.join(", "))
}

/// Each action of a run with its outcome.
pub fn all(run: &Run) -> impl Iterator<Item = (&ResolvedFault, &ActionOutcome)> {
    run.faults.iter().filter_map(|action| Some((action, run.outcome_of(action)?)))
}

/// The action without its status: `the operator's failover to db-2 (at 20.000 s): it took 14 ms`.
pub fn line(action: &ResolvedFault, outcome: &ActionOutcome) -> String {
    let subject = subject(action, outcome);
    match explanation(action, outcome) {
        Some(explanation) => format!("{subject}: {explanation}"),
        None => subject,
    }
}

/// The status without the action: `failed: db-2 did not take over within 5 s`.
pub fn result(action: &ResolvedFault, outcome: &ActionOutcome) -> String {
    let word = word(outcome.status);
    match explanation(action, outcome) {
        Some(explanation) => format!("{word}: {explanation}"),
        None => word.into(),
    }
}

/// Why an action that failed or is pending keeps a run from passing, and what to do about it.
pub fn doubt(action: &ResolvedFault, outcome: &ActionOutcome) -> String {
    let (verb, remedy) = match outcome.status {
        ActionStatus::Pending => {
            ("is still pending", "lengthen `phases.faults`, or set `optional = true`")
        }
        _ => ("failed", "set `optional = true` if that is acceptable"),
    };
    let why = explanation(action, outcome).unwrap_or_default();
    format!("{} {verb}: {why}; {remedy}", subject(action, outcome))
}

fn subject(action: &ResolvedFault, outcome: &ActionOutcome) -> String {
    if action.injected_ns.is_none() {
        return format!("the action {}", outcome.kind);
    }
    // On real programs, a fault carries out the action.
    if !is_action(&action.kind) {
        return format!(
            "the action {} on {} ({})",
            outcome.kind,
            names(&action.nodes),
            super::span(action)
        );
    }
    super::in_time(action)
}

/// Why an action failed or is pending, or how long it took.
pub fn explanation(action: &ResolvedFault, outcome: &ActionOutcome) -> Option<String> {
    let Some(reason) = &outcome.reason else {
        let took_ns = outcome.at_ns.saturating_sub(action.injected_ns?);
        return (took_ns > 0).then(|| format!("it took {}", text::short_duration(took_ns)));
    };
    let target = names(&action.nodes);
    Some(match reason {
        ActionReason::NeverBegan => format!("it never began: {}", super::detail(action)),
        ActionReason::NothingToChange if action.kind == UPGRADE => {
            "no selected node has an `upgrade` command".into()
        }
        ActionReason::NothingToChange => match ActionKind::from_name(&outcome.kind)? {
            ActionKind::AddCapacity => "no selected node has a `[[capacity]]`".into(),
            ActionKind::FailOver => format!("{target} was already in charge"),
            ActionKind::Purge => "the queue was empty".into(),
            ActionKind::Repair => "there was nothing to repair".into(),
            ActionKind::RollBack => "there was nothing to roll back".into(),
            ActionKind::Scale if action.settings.integer("by") > Some(0) => {
                "the service already had its `max_replicas`".into()
            }
            ActionKind::Scale => "the service was already at its `min_replicas`".into(),
            ActionKind::ShedLoad => "it rejected no request".into(),
            ActionKind::ShiftLoad => "it moved no request to another node".into(),
            ActionKind::Stop => "no selected node was running".into(),
            ActionKind::Isolate
            | ActionKind::Restart
            | ActionKind::RollingRestart
            | ActionKind::Set => "it changed nothing".into(),
        },
        ActionReason::NotPromoted { instead: Some(other), .. } => {
            format!("{} took over instead of {target}", text::label(other))
        }
        ActionReason::NotPromoted { within_ns, instead: None } => {
            format!("nobody was promoted within {}", text::short_duration(*within_ns))
        }
        ActionReason::StillDown { nodes } => format!("{} did not come back up", names(nodes)),
        ActionReason::NotStarted { nodes } => {
            format!("the load ended before {} had started", names(nodes))
        }
        ActionReason::RollbackRefused { nodes } => {
            format!("{} refused to run the old version", names(nodes))
        }
        ActionReason::Killed { reason, count } => format!(
            "the platform killed a replica {count} times, because {}",
            crate::capacity::why_killed(*reason)
        ),
        ActionReason::NotRestarted { nodes } => {
            format!("the fault phase ended before the restart of {} was complete", names(nodes))
        }
        ActionReason::CommandFailed { node, error } => {
            format!("its command failed on {}: {error}", text::label(node))
        }
        ActionReason::Incomplete { finished } => {
            let nodes = text::counted(action.nodes.len() as u64, "nodes");
            format!("it finished on {finished} of {nodes}")
        }
        ActionReason::StillInCharge { node, role } => format!(
            "{} was still the {}, so it served the requests that other nodes redirected to it",
            text::label(node),
            text::label(role)
        ),
    })
}

fn names(nodes: &[SmolStr]) -> String {
    const NAMES_MAX: usize = 5;
    text::list(&text::first_few(nodes.iter().map(|node| text::label(node)), NAMES_MAX))
}
