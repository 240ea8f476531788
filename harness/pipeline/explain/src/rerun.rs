//! Repeats a run with its trace, or with fewer faults. Causes of anomalies and of missed SLOs both test their claims this way.

pub(crate) mod serial;

use std::path::PathBuf;
use std::sync::Arc;

use wrack_history::call_graph::TaskSpan;
use wrack_history::duration::SECOND;
use wrack_history::fault::ResolvedFault;
use wrack_history::sort::OrderBy;
use wrack_history::{Branch, NodeIndex, Run, ScheduledFault, When};
use wrack_runner::{Case, RunRequest, Sampling, parallel, result};
use wrack_scenario::Scenario;
use wrack_sim::{Recording, TraceLevel};

use crate::narrator::Timeline;
use crate::narrator::cause::targets;
use crate::resolve;

/// A run with more messages takes so long that its reruns need a budget.
const LONG_MESSAGES: u64 = 300_000;
/// The reruns of a run with more messages are worth cutting short.
const CUT_SHORT_MESSAGES: u64 = 30_000;
/// A rerun goes on for this long after the last event that it is to show.
const AFTERMATH_NS: u64 = 2 * SECOND;
/// Reruns at the same time hold at most this many operations together, unless one alone has more.
const PARALLEL_OPERATIONS_MAX: usize = 2_000_000;

pub(crate) fn is_long(run: &Run) -> bool {
    run.messages > LONG_MESSAGES
}

/// When a rerun can stop that is to show everything up to a time; `None` if it may as well be whole.
pub(crate) fn stop_after(run: &Run, ns: u64) -> Option<u64> {
    Some(ns.saturating_add(AFTERMATH_NS))
        .filter(|ns| run.messages > CUT_SHORT_MESSAGES && *ns < run.phases.quiet_end_ns)
}

/// The time that reruns with other faults or settings may take.
#[derive(Clone, Copy)]
pub(crate) enum Limit<'a> {
    None,
    /// Until this function, which is called before each rerun, says that the time is over.
    Until(&'a dyn Fn() -> bool),
}

impl Limit<'_> {
    pub fn is_over(self) -> bool {
        matches!(self, Self::Until(is_over) if is_over())
    }

    /// How many reruns may be under way at once. A limit measures only the thread that asks it.
    pub(crate) fn parallel_max(self, run: &Run) -> usize {
        let fitting = PARALLEL_OPERATIONS_MAX / run.history.operations.len().max(1);
        match self {
            Self::None => fitting.clamp(1, parallel::threads()),
            Self::Until(_) => 1,
        }
    }
}

/// A run with the contents of its events, and without its history.
pub(crate) struct Traced {
    pub recording: Recording,
    /// The times that the trace covers; empty for the whole run.
    pub windows: Vec<(u64, u64)>,
    /// The waits inside the nodes, by the request that they served; `None` outside an architecture.
    pub tasks: Option<Vec<TaskSpan>>,
}

impl Traced {
    /// `None` if the rerun differs from the run.
    pub fn record(case: Case<'_>, run: &Run, windows: Vec<(u64, u64)>) -> Option<Self> {
        let sampling =
            Sampling { windows: windows.clone(), step_ns: run.phases.end_ns, is_monitored: false };
        let sampling = (!windows.is_empty()).then_some(&sampling);
        let until_ns = windows.last().and_then(|(_, to_ns)| stop_after(run, *to_ns));
        let request = RunRequest {
            trace: TraceLevel::Texts,
            sampling,
            until_ns,
            ..RunRequest::repeating(case, run)
        };
        let record = request.execute();
        let mut tasks = record.call_graph.map(|graph| graph.spans);
        if let Some(tasks) = &mut tasks {
            tasks.order_by(|task| task.served);
        }
        let mut recording = record.recording;
        // The hash covers a whole run. A moment of a history also counts all invocations and completions before it.
        let history = std::mem::take(&mut recording.history);
        let mut pairs = history.operations.iter().zip(&run.history.operations);
        let is_same = if record.ended_early {
            pairs.all(|(one, other)| (one.id, one.invoke) == (other.id, other.invoke))
        } else {
            format!("{:016x}", recording.trace_hash) == run.trace_hash
        };
        is_same.then_some(Self { recording, windows, tasks })
    }

    pub fn timeline<'a>(&'a self, run: &'a Run) -> Timeline<'a> {
        Timeline::new(run, &self.recording.facts, &self.recording.trace)
    }
}

/// What a rerun keeps of the original run. It has the same seed.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Trial {
    /// The indices of its faults in [`Run::faults`], in ascending order.
    pub faults: Vec<usize>,
    /// The indices of faults, each with a member that it does not hit.
    pub spared: Vec<(usize, NodeIndex)>,
    /// Whether it has crashes instead of power failures.
    pub keeps_data: bool,
    /// From when on it has other random numbers.
    pub retimed_ns: Option<u64>,
    /// From when on no thread stalls.
    pub stalls_until_ns: Option<u64>,
    /// Whether its operations are delayed so that they run one at a time.
    pub is_serial: bool,
    /// When it stops, if the rest of the run does not matter.
    pub until_ns: Option<u64>,
}

impl Trial {
    /// The run with only the faults that have these indices.
    pub fn with(faults: impl IntoIterator<Item = usize>) -> Self {
        let mut faults = Vec::from_iter(faults);
        faults.sort_unstable();
        Self { faults, ..Self::default() }
    }

    /// The run as it was.
    pub fn whole(run: &Run) -> Self {
        Self::with((0..run.faults.len()).filter(|at| run.faults[*at].injected_ns.is_some()))
    }
}

/// Runs a trial. The scenario of the case contains what its swarm drew.
pub(crate) fn rerun(case: Case<'_>, run: &Run, trial: &Trial) -> Run {
    let case = Case { scenario: &scenario(case, run, trial), ..case };
    if case.design.abilities.is_costly {
        return case.tried(run.seed);
    }
    let request = RunRequest { until_ns: trial.until_ns, ..RunRequest::new(case, run.seed) };
    result::describe(&request, request.execute_and_judge())
}

/// The scenario of a trial, for a caller that needs more than the result.
pub(crate) fn scenario(case: Case<'_>, run: &Run, trial: &Trial) -> Scenario {
    let mut scenario = Scenario { faults: faults(case, run, trial), ..case.scenario.clone() };
    if let Some(at_ns) = trial.retimed_ns {
        scenario.branches.retain(|branch| branch.at_ns < at_ns);
        scenario.branches.push(Branch { at_ns, seed: !run.seed });
    }
    if trial.is_serial {
        serial::apply(&mut scenario, run);
    }
    if let Some(subject) = scenario.subject.as_mut().map(Arc::make_mut) {
        // Its logs would replace those of the run.
        subject.folder = PathBuf::new();
        subject.stalls_until_ns = trial.stalls_until_ns;
    }
    scenario
}

/// The kinds of faults in a scenario decide how real programs are set up. So for those, a fault that is left out or replaced
/// stays in the scenario and is never due. The rerun is then the same as the run until the first such fault would have acted.
fn faults(case: Case<'_>, run: &Run, trial: &Trial) -> Vec<ScheduledFault> {
    let timeline = (!trial.spared.is_empty()).then(|| Timeline::from_run(run));
    let free_id = case.scenario.faults.iter().map(|one| one.id + 1).max().unwrap_or(0);
    let is_real = case.design.abilities.is_costly;
    let mut faults = Vec::new();
    for (index, entry) in occurrences(case, run) {
        let when = When::At(run.phases.heal_ns);
        let never = ScheduledFault { when, jitter_ns: 0, ..entry.clone() };
        let Some(index) = index.filter(|index| trial.faults.contains(index)) else {
            faults.extend(is_real.then_some(never));
            continue;
        };
        let mut kept = if is_real { resolve::at_place(entry, run) } else { entry };
        if let Some(timeline) = &timeline {
            kept = targets::sparing(timeline, (index, kept), &trial.spared);
        }
        if trial.keeps_data {
            kept = targets::keeping_data(kept);
        }
        if kept.fault.kind == never.fault.kind {
            faults.push(kept);
        } else {
            faults.extend([never, ScheduledFault { id: free_id + kept.id, ..kept }]);
        }
    }
    faults
}

/// Each occurrence of the faults of a case, with its index in the run if it was injected.
pub(crate) fn occurrences(
    case: Case<'_>,
    run: &Run,
) -> impl Iterator<Item = (Option<usize>, ScheduledFault)> {
    case.scenario.faults.iter().flat_map(resolve::split).map(|one| {
        let is_it = |fault: &ResolvedFault| {
            (fault.id, fault.occurrence) == (one.id, one.occurrence) && fault.injected_ns.is_some()
        };
        (run.faults.iter().position(is_it), one)
    })
}
