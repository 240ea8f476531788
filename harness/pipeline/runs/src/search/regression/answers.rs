//! Notices a system that answers the requests of a regression with errors, so that they may not reach its bug.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::{Run, SmolStr};

/// How the operations of variations have ended, by their functions.
#[derive(Default)]
pub(super) struct Answers {
    kept: Outcomes,
    drawn: Outcomes,
}

#[derive(Default)]
struct Outcomes {
    ok: BTreeSet<SmolStr>,
    /// Of the operations that ended before the first fault: those with an unknown outcome, and all.
    undisturbed: BTreeMap<SmolStr, (u64, u64)>,
}

impl Answers {
    /// Adds the run of the variation with this number. Odd ones draw their operations.
    pub fn add(&mut self, number: u32, run: &Run) {
        let outcomes = if number % 2 == 1 { &mut self.drawn } else { &mut self.kept };
        let fault_ns =
            run.faults.iter().filter_map(|fault| fault.injected_ns).min().unwrap_or(u64::MAX);
        for operation in &run.history.operations {
            if operation.is_ok() {
                outcomes.ok.insert(operation.function.clone());
            }
            if operation.complete.ns < fault_ns {
                let (unknown, all) =
                    outcomes.undisturbed.entry(operation.function.clone()).or_default();
                *unknown += u64::from(operation.is_info());
                *all += 1;
            }
        }
    }

    pub(crate) fn has_ok(&self, function: &str) -> bool {
        self.kept.ok.contains(function) || self.drawn.ok.contains(function)
    }

    /// Whether no kept operation ended ok, and faults do not explain that. A refusal does not count: it may be the fix.
    pub fn is_broken(&self, function: &str) -> bool {
        let is_mostly_unknown = |outcomes: &Outcomes| {
            outcomes.undisturbed.get(function).is_some_and(|(unknown, all)| 2 * unknown > *all)
        };
        !self.kept.ok.contains(function)
            && (is_mostly_unknown(&self.kept) || is_mostly_unknown(&self.drawn))
    }
}
