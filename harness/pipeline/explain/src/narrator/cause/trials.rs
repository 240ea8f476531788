//! Repeats a costly run with fewer faults, as [`search`] asks.
//!
//! The first anomaly of each guarantee may start runs. The others get what these runs say about them.

mod search;

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::fault::ResolvedFault;
use wrack_history::fault::failpoints::is_aiming_pause;
use wrack_history::{Anomaly, FaultKind, Run, SmolStr};
use wrack_runner::Case;

use super::identity::Identity;
use super::needed::Blame;
use super::rerun::{Judged, Reruns, Seen, Trial};
use super::suspects;
use crate::narrator::Timeline;
use crate::rerun::{rerun, serial};
pub(super) use search::{Doubt, Shown};

/// The number of runs that all anomalies of a run share to find their faults, and with those that test members and stalls.
const SEARCH_RUNS_MAX: usize = 10;
const RUNS_MAX: usize = 16;
/// The same with those that bisect stalls.
const STALL_RUNS_MAX: usize = 26;

pub(super) struct Trials<'a> {
    case: Case<'a>,
    timeline: &'a Timeline<'a>,
    is_over: &'a dyn Fn() -> bool,
    shown: BTreeMap<Trial, Judged>,
    codes: BTreeSet<SmolStr>,
    /// Whether the current anomaly may start runs.
    may_run: bool,
    /// The number of runs that do not count for the limits.
    earlier: usize,
}

impl Reruns for Trials<'_> {
    fn has_client_program(&self) -> bool {
        self.case.scenario.system().is_some_and(|system| system.client.is_program())
    }

    fn blame(&mut self, anomaly: &Anomaly, _: Option<&[usize]>) -> Blame {
        let identity = |one| Identity::from_anomaly(one, self.timeline.run);
        let this = identity(anomaly);
        let separate = suspects::separate(self.timeline, anomaly);
        let separate = Vec::from_iter(separate.into_iter().map(identity));
        self.may_run = self.codes.insert(anomaly.code.clone());
        let run = self.timeline.run;
        let mut suspects = suspects::find_all(self.timeline, anomaly);
        suspects.retain(|suspect| !only_assists(run, &run.faults[suspect.fault]));
        search::blame(&suspects, suspects::last_worked_ns(run, anomaly), &mut |trial| {
            Some(
                self.judged(&with_aiming_pauses(run, trial), SEARCH_RUNS_MAX)?
                    .seen_beside(&this, &separate),
            )
        })
    }

    fn seen(&mut self, trial: &Trial, this: &Identity<'_>) -> Option<Seen> {
        let runs_max = if trial.stalls_until_ns.is_some() { STALL_RUNS_MAX } else { RUNS_MAX };
        Some(self.judged(trial, runs_max)?.seen(this))
    }
}

impl<'a> Trials<'a> {
    pub fn new(case: Case<'a>, timeline: &'a Timeline<'a>, is_over: &'a dyn Fn() -> bool) -> Self {
        Self {
            case,
            timeline,
            is_over,
            shown: BTreeMap::new(),
            codes: BTreeSet::new(),
            may_run: false,
            earlier: 0,
        }
    }

    /// Gives the next anomaly of a guarantee runs of its own, as if it were the first.
    pub fn renew(&mut self, code: &str) {
        self.codes.remove(code);
        self.earlier = self.shown.len();
    }

    fn judged(&mut self, trial: &Trial, runs_max: usize) -> Option<&Judged> {
        let has_runs_left = self.may_run && self.shown.len() < self.earlier + runs_max;
        // A budget counts the reruns that it grants, so it is asked last.
        if has_runs_left && !self.shown.contains_key(trial) && !(self.is_over)() {
            let run = rerun(self.case, self.timeline.run, trial);
            let judged = if trial.is_serial && serial::is_violated_with_overlaps(&run) {
                Judged::default()
            } else {
                Judged::from_run(&run)
            };
            self.shown.insert(trial.clone(), judged);
        }
        self.shown.get(trial)
    }
}

/// Whether a brief pause has set off a disk fault, so that the call after the pause fails.
fn aims(pause: &ResolvedFault, fault: &ResolvedFault) -> bool {
    is_aiming_pause(&pause.kind, &pause.settings)
        && (fault.kind == FaultKind::DiskFull || fault.kind == FaultKind::DiskError)
        && pause.effect_span_ns.is_some_and(|(first_ns, _)| fault.injected_ns == Some(first_ns))
}

fn is_aimed(run: &Run, fault: &ResolvedFault) -> bool {
    run.faults.iter().any(|pause| aims(pause, fault))
}

/// Of a pause and the disk faults that it aims, only the faults that failed a call can be to blame.
fn only_assists(run: &Run, fault: &ResolvedFault) -> bool {
    run.faults.iter().any(|aimed| aims(fault, aimed) && aimed.effect > 0)
        || fault.effect == 0 && is_aimed(run, fault)
}

/// An aimed fault begins at the nth pause of the run, so it needs the earlier aiming pauses as well as its own.
fn with_aiming_pauses(run: &Run, trial: &Trial) -> Trial {
    let kept = trial.faults.iter().map(|at| &run.faults[*at]);
    let last_ns =
        kept.filter(|fault| is_aimed(run, fault)).filter_map(|fault| fault.injected_ns).max();
    let is_needed =
        |pause| run.faults.iter().any(|aimed| aims(pause, aimed) && aimed.injected_ns <= last_ns);
    let faults =
        (0..run.faults.len()).filter(|at| trial.faults.contains(at) || is_needed(&run.faults[*at]));
    Trial { faults: faults.collect(), ..trial.clone() }
}
