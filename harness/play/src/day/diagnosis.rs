//! The causes that a team can name in a step, and the check of its answer.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use wrack_history::action::is_action_id;
use wrack_history::{Run, SmolStr};
use wrack_scenario::{Cause, FailureKind};

use crate::moves::{CLIENTS, Kind, Move};
use crate::stage::Stage;

/// The component and the kind of failure that a team has named.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Diagnosis {
    pub component: String,
    pub kind: FailureKind,
}

/// How the team's diagnosis compares with the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// The team recorded none.
    Missing,
    /// It has only free text, or the step does not say what the cause is.
    Unchecked,
    /// Both the component and the kind of failure are wrong.
    Wrong,
    /// Only the kind of failure is right.
    WrongComponent,
    /// Only the component is right.
    WrongKind,
    /// The kind of failure is right, and the step does not say which component it hit.
    RightKind,
    /// It names a fault that the facilitator has injected.
    Injected,
    /// Both are right.
    Right,
}

/// The correct answers: those that the step states, or else the faults of the run without actions.
///
/// There are none if Wrack would have to guess which of several faults is the cause, or which node has a variant's bug.
pub(super) fn causes(stated: &[Cause], stage: &Stage, idle: &Run) -> Vec<Cause> {
    let faults = || {
        idle.faults.iter().filter(|fault| !is_action_id(fault.id) && fault.injected_ns.is_some())
    };
    let completed = |mut cause: Cause| {
        if cause.components.is_empty() && cause.kind == FailureKind::Load {
            cause.components.push(CLIENTS.into());
        }
        if cause.components.is_empty() {
            let alike =
                faults().filter(|fault| FailureKind::of_fault(&fault.kind) == Some(cause.kind));
            let hit = BTreeSet::<&SmolStr>::from_iter(alike.flat_map(|fault| &fault.nodes));
            let nodes = &stage.scenario.nodes;
            // A fault that hits every node does not tell the components apart.
            if nodes.len() == 1 || !nodes.iter().all(|node| hit.contains(node)) {
                cause.components.extend(nodes.iter().filter(|node| hit.contains(node)).cloned());
            }
        }
        cause
    };
    if !stated.is_empty() {
        return stated.iter().cloned().map(completed).collect();
    }
    let mut kinds = Vec::from_iter(faults().map(|fault| FailureKind::of_fault(&fault.kind)));
    kinds.dedup();
    match kinds[..] {
        [Some(kind)] if !stage.has_bug() => vec![completed(Cause { kind, components: Vec::new() })],
        _ => Vec::new(),
    }
}

/// The diagnosis that names a fault which the facilitator has injected.
pub(super) fn of_injected(what: &Move) -> Option<Cause> {
    let (Kind::Fault(kind), keys) = what.section()? else { return None };
    let component = keys.get("target").and_then(|target| target.as_str()).unwrap_or(CLIENTS);
    Some(Cause { kind: FailureKind::of_fault(kind.name())?, components: vec![component.into()] })
}

impl Finding {
    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Missing => "none recorded",
            Self::Unchecked => "not checked",
            Self::Wrong => "wrong",
            Self::WrongComponent => "right kind of failure, wrong component",
            Self::WrongKind => "right component, wrong kind of failure",
            Self::RightKind => "right kind of failure; the component was not checked",
            Self::Injected => "correct: the fault that the facilitator injected",
            Self::Right => "correct",
        }
    }
}

impl Diagnosis {
    /// How close it comes to any of the step's causes, or to any of the injected faults.
    pub fn check(&self, causes: &[Cause], injected: &[Cause]) -> Finding {
        let against = |cause: &Cause| {
            let has_component = cause.components.iter().any(|name| *name == self.component);
            match (cause.kind == self.kind, has_component) {
                (true, true) => Finding::Right,
                (true, false) if cause.components.is_empty() => Finding::RightKind,
                (true, false) => Finding::WrongComponent,
                (false, true) => Finding::WrongKind,
                (false, false) => Finding::Wrong,
            }
        };
        let of_step = causes.iter().map(against).max();
        match (of_step, injected.iter().map(against).max()) {
            (_, Some(Finding::Right)) if of_step != Some(Finding::Right) => Finding::Injected,
            (Some(finding), of_injected) => finding.max(of_injected.unwrap_or(finding)),
            (None, _) => Finding::Unchecked,
        }
    }
}
