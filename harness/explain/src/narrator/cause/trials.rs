//! Repeats a costly run with fewer faults, as [`search`] asks.
//!
//! The first anomaly of each guarantee may start runs. The others get what these runs say about them.

mod search;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use wrack_history::{Anomaly, Branch, Run, ScheduledFault, SmolStr, When};
use wrack_runner::Case;
use wrack_scenario::Scenario;

use super::identity::{Identity, Trail};
use super::needed::{Blame, occurrences};
use super::suspects;
use crate::narrator::Timeline;
use crate::resolve;
pub(super) use search::{Doubt, Shown};
use search::{Seen, Trial};

/// The number of runs that all anomalies of a run share.
const RUNS_MAX: usize = 10;

pub(super) struct Trials<'a> {
    case: Case<'a>,
    timeline: &'a Timeline<'a>,
    is_over: &'a dyn Fn() -> bool,
    /// The anomalies of each trial that was run.
    shown: BTreeMap<Trial, Option<Vec<Trail>>>,
    codes: BTreeSet<SmolStr>,
}

impl<'a> Trials<'a> {
    pub fn new(case: Case<'a>, timeline: &'a Timeline<'a>, is_over: &'a dyn Fn() -> bool) -> Self {
        Self { case, timeline, is_over, shown: BTreeMap::new(), codes: BTreeSet::new() }
    }

    pub fn blame(&mut self, anomaly: &Anomaly) -> Blame {
        let this = Identity::from_anomaly(anomaly, self.timeline.run);
        let may_run = self.codes.insert(anomaly.code.clone());
        search::blame(&suspects::find_all(self.timeline, anomaly), &mut |trial| {
            let has_time = may_run && self.shown.len() < RUNS_MAX && !(self.is_over)();
            if has_time && !self.shown.contains_key(trial) {
                // A run that was not judged shows nothing, not even that the anomaly is gone.
                let run = Some(self.run(trial)).filter(|run| !run.judgements.is_empty());
                self.shown.insert(trial.clone(), run.as_ref().map(Trail::all));
            }
            let shown = self.shown.get(trial)?.as_ref()?;
            Some(match shown {
                _ if this.is_among(shown) => Seen::Same,
                _ if this.has_like_among(shown) => Seen::Like,
                _ if this.has_code_among(shown) => Seen::Elsewhere,
                _ => Seen::Nothing,
            })
        })
    }

    fn run(&self, Trial { faults, retimed_ns }: &Trial) -> Run {
        let (case, run) = (self.case, self.timeline.run);
        // The kinds of faults of a scenario decide how its members are set up. So those that are left out stay, and are
        // never due: the run is then the same until the first of them would have acted.
        let fault = |(at, one): (Option<usize>, ScheduledFault)| match at {
            Some(at) if faults.contains(&at) => resolve::at_place(one, run),
            _ => ScheduledFault { when: When::At(run.phases.heal_ns), jitter_ns: 0, ..one },
        };
        let faults = occurrences(case, run).map(fault).collect();
        let mut scenario = Scenario { faults, ..case.scenario.clone() };
        if let Some(at_ns) = *retimed_ns {
            scenario.branches.retain(|branch| branch.at_ns < at_ns);
            scenario.branches.push(Branch { at_ns, seed: !run.seed });
        }
        // Its logs would replace those of the run.
        if let Some(subject) = &mut scenario.subject {
            Arc::make_mut(subject).folder = PathBuf::new();
        }
        Case { scenario: &scenario, ..case }.tried(run.seed)
    }
}
