//! Explains a run of real programs within a search's budget. A cause that lacks reruns says how to complete it.

use std::cell::Cell;

use wrack_history::picture::Cause;
use wrack_history::{Anomaly, Run};
use wrack_plain_text::{cause, summary};
use wrack_runner::Case;

use super::NoReruns;
use super::context::AnomalyContext;
use super::identity::Identity;
use super::needed::Blame;
use super::rerun::{Reruns, Seen, Trial};
use super::trials::Trials;
use crate::narrator::Timeline;

/// The reruns that a search can afford for one run.
pub struct Budget<'a> {
    /// For each of [`summary::anomalies`], whether it is worth any reruns.
    pub wanted: &'a [bool],
    /// Called once before each rerun, which takes place only if this returns true.
    pub grant_rerun: &'a dyn Fn() -> bool,
    /// The command that explains the run without a budget.
    pub command: &'a str,
}

impl Budget<'_> {
    /// Adds to each cause that the budget has refused a rerun.
    pub(crate) fn mark_incomplete(&self, causes: &mut [Cause]) {
        for cause in causes {
            cause.account.remarks.push(Gap::OutOfBudget.remark(self.command));
        }
    }
}

/// The causes of a costly run.
pub fn find_all(run: &Run, case: Case<'_>, budget: &Budget<'_>) -> Vec<Cause> {
    let timeline = &Timeline::from_run(run);
    if run.trace.is_none() || !case.design.abilities.repeats {
        return super::untested(timeline);
    }
    let was_denied = &Cell::new(false);
    let is_over = || {
        was_denied.set(was_denied.get() || !(budget.grant_rerun)());
        was_denied.get()
    };
    let trials = Trials::new(case, timeline, &is_over);
    let mut reruns = Budgeted { trials, run, wanted: budget.wanted, was_denied, gaps: Vec::new() };
    let mut causes = super::causes(timeline, &mut reruns);
    for (anomaly, gap) in summary::anomalies(run).into_iter().zip(reruns.gaps) {
        let place = cause::place(run, anomaly);
        let cause = causes.iter_mut().find(|cause| cause.anomalies.first().copied() == place);
        if let Some((cause, gap)) = cause.zip(gap) {
            cause.account.remarks.push(gap.remark(budget.command));
        }
    }
    causes
}

/// Why a cause is incomplete.
enum Gap {
    NotWanted,
    OutOfBudget,
}

impl Gap {
    fn remark(self, command: &str) -> String {
        let reason = match self {
            Self::NotWanted => "the sweep spends no reruns on a known finding",
            Self::OutOfBudget => "it used up its share of the sweep's budget",
        };
        format!("This analysis is incomplete because {reason}. Run `{command}` to complete it.")
    }
}

struct Budgeted<'a> {
    trials: Trials<'a>,
    run: &'a Run,
    wanted: &'a [bool],
    /// Whether the budget has refused a rerun for the current anomaly.
    was_denied: &'a Cell<bool>,
    /// One entry for each anomaly before the current one.
    gaps: Vec<Option<Gap>>,
}

impl Budgeted<'_> {
    fn is_wanted(&self) -> bool {
        self.wanted.get(self.gaps.len()) != Some(&false)
    }
}

impl Reruns for Budgeted<'_> {
    fn has_client_program(&self) -> bool {
        self.trials.has_client_program()
    }

    fn blame(&mut self, anomaly: &Anomaly, touched: Option<&[usize]>) -> Blame {
        if self.is_wanted() {
            self.trials.blame(anomaly, touched)
        } else {
            NoReruns(self.run).blame(anomaly, touched)
        }
    }

    fn seen(&mut self, trial: &Trial, this: &Identity<'_>) -> Option<Seen> {
        if self.is_wanted() { self.trials.seen(trial, this) } else { None }
    }

    fn conclude(&mut self, _: &AnomalyContext<'_>, _: &Blame) {
        let gap = if self.is_wanted() {
            self.was_denied.take().then_some(Gap::OutOfBudget)
        } else {
            Some(Gap::NotWanted)
        };
        self.gaps.push(gap);
    }
}
