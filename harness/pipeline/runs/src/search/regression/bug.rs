//! Tells the anomaly of a regression from others.

use wrack_guarantees::Code;
use wrack_history::event::EventKind;
use wrack_history::{Anomaly, Run, SmolStr, Verdict};
use wrack_plain_text::asserted;
use wrack_runner::Case;

/// Runs of a system can lack a judgement of these if nothing violates them.
const ALWAYS_CHECKED: [Code; 2] = [Code::Assert, Code::Exit];

pub(super) struct Bug<'a> {
    /// The code of its anomaly, if the file tells.
    pub code: Option<&'a str>,
    assertion: Option<&'a SmolStr>,
    /// Whether a run has reported that assertion. Until then, an edit may have renamed it.
    is_reported: bool,
    /// Whether a run has reached it, or none needs to.
    is_evaluated: bool,
}

impl<'a> Bug<'a> {
    pub fn new(Case { scenario, variant, .. }: Case<'a>, exact: &Run) -> Self {
        let mut bug = Self {
            code: variant.anomaly.as_deref().or(scenario.regression.anomaly.as_deref()),
            assertion: scenario.regression.assertion.as_ref(),
            is_reported: false,
            is_evaluated: false,
        };
        bug.add(exact);
        bug
    }

    pub fn add(&mut self, run: &Run) {
        for event in &run.events {
            let (name, is_evaluated) = match &event.kind {
                EventKind::Assertion(one) => {
                    (one.name.as_str(), one.is_reached || !one.is_required)
                }
                EventKind::Sampled(invariant) => (invariant.name.as_str(), true),
                _ => continue,
            };
            if self.assertion.map(SmolStr::as_str) == Some(name) {
                self.is_reported = true;
                self.is_evaluated |= is_evaluated;
            }
        }
    }

    /// Whether a run has its anomaly, or without a code any.
    pub fn is_in(&self, run: &Run) -> bool {
        let Some(code) = self.code else { return run.verdict == Verdict::Invalid };
        let is_named =
            |one: &Anomaly| !self.is_reported || asserted::name(run, one) == self.assertion;
        run.anomalies().any(|anomaly| anomaly.code == code && is_named(anomaly))
    }

    /// The verdict on its guarantee. `None` if the run has a verdict without checking that.
    pub fn verdict(&self, run: &Run) -> Option<Verdict> {
        let Some(code) = self.code else { return Some(run.verdict) };
        let own = run.judgements.iter().find(|one| one.code == code).map(|own| own.verdict);
        let is_implied =
            run.verdict == Verdict::Unknown || ALWAYS_CHECKED.contains(&Code::of(code));
        own.or(is_implied.then_some(run.verdict))
    }

    /// Its assertion, if a program has declared it, and no run has reached it.
    pub fn unreached(&self) -> Option<&SmolStr> {
        self.assertion.filter(|_| self.is_reported && !self.is_evaluated)
    }

    /// For a run that counts only because another assertion fails in it: why it does.
    pub(crate) fn why_another_counts(&self, run: &Run) -> Option<String> {
        let kept = self.assertion?;
        let failed = Vec::from_iter(run.anomalies().filter_map(|one| asserted::name(run, one)));
        let other = failed.first().filter(|_| !failed.contains(&kept))?;
        Some(format!(
            "the kept assertion \"{kept}\" did not fail, but no run reported it, so \"{other}\" may be its new \
             name and counts; if that is another bug, fix it too, or report the kept assertion also when it holds"
        ))
    }
}
