//! What a pattern returns: a finding, how sure it is, and the steps that show it.

use wrack_history::Operation;
use wrack_history::slice::Finding;

use super::flow::{Flow, StepId};
use super::steps::Steps;
use super::suspects::suspects;
use super::tracer::Tracer;

pub(super) struct Conclusion {
    pub finding: Finding,
    pub is_cause: bool,
    /// The step that went wrong.
    pub mistake: Option<StepId>,
    pub steps: Steps,
}

/// How sure a finding is.
pub(super) trait Conclude {
    /// It is the cause, and this step went wrong.
    fn blaming(self, step: StepId) -> Conclusion;
    /// It is the cause, which lies in no single step.
    fn without_step(self) -> Conclusion;
    /// It is true, but the mistake may be elsewhere.
    fn unverified(self) -> Conclusion;
}

impl Conclude for Finding {
    fn blaming(self, step: StepId) -> Conclusion {
        Conclusion { finding: self, is_cause: true, mistake: Some(step), steps: Steps::default() }
    }

    fn without_step(self) -> Conclusion {
        Conclusion { finding: self, is_cause: true, mistake: None, steps: Steps::default() }
    }

    fn unverified(self) -> Conclusion {
        Conclusion { finding: self, is_cause: false, mistake: None, steps: Steps::default() }
    }
}

impl Conclusion {
    /// Adds the steps that a pattern has collected.
    pub(crate) fn showing(mut self, mut steps: Tracer<'_>) -> Self {
        steps.adopt(&mut self);
        Self { steps: steps.into_steps(), ..self }
    }

    /// What remains of it in a design that Wrack has not been measured on. The same events can come from a mistake in any earlier
    /// step, so no step is blamed. The finding stays a cause only if it narrows the bug down to certain nodes.
    pub(crate) fn in_unknown_design(self) -> Self {
        let is_cause = self.is_cause && !suspects(&self.finding, &[]).is_empty();
        Self { is_cause, mistake: None, ..self }
    }

    /// Whether a node confirmed a change that its disk did not have.
    pub(crate) fn is_broken_promise(&self) -> bool {
        matches!(
            self.finding,
            Finding::NotDurable { .. } | Finding::IgnoredDiskError { has_confirmed: true, .. }
        )
    }

    /// If the trace has a gap between a change and the blamed step, the first such mistake may lie in that gap.
    pub(crate) fn unless_after_gap(self, flow: &Flow<'_>, change: Option<&Operation>) -> Self {
        let is_after_gap = |(step, change): (StepId, &Operation)| {
            change.complete.ns < flow[step].ns && !flow.covers(change.complete.ns, flow[step].ns)
        };
        let needs_whole_way = matches!(
            self.finding,
            Finding::SkippedGap { .. } | Finding::PassedOver { .. } | Finding::Ignored { .. }
        );
        if needs_whole_way && self.mistake.zip(change).is_some_and(is_after_gap) {
            return Self { is_cause: false, mistake: None, ..self };
        }
        self
    }
}
