//! The record of a run: all that a tally sees of it, and one line of `runs.jsonl`.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wrack_checkers::explanation::is_excess;
use wrack_checkers::extent;
use wrack_guarantees::Code;
use wrack_history::account::{Entry, Subject};
use wrack_history::action::outcome::ActionStatus;
use wrack_history::event::late_recovery_ns;
use wrack_history::fault::ResolvedFault;
use wrack_history::fault::failpoints::is_aiming_pause;
use wrack_history::figure::Figure;
use wrack_history::outage_matrix::OutageCase;
use wrack_history::run::{Pooled, Slo};
use wrack_history::slo_terms::SloTarget;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Judgement, Run, Seed, SmolStr, Verdict};
use wrack_plain_text::asserted;
use wrack_plain_text::fault::outcome;
use wrack_plain_text::objective::terms::NOT_MEASURED;
use wrack_runner::coverage::FunctionCoverage;
use wrack_runner::fault_profile::{FaultProfile, StopTime};
use wrack_runner::states::Moment;
use wrack_runner::{Purpose, swarm};
use wrack_scenario::system::BACKGROUND;
use wrack_scenario::{Bound, Scenario};

use super::{Breach, Caveat, Sighting, Signature, Traffic};
use crate::tally::call_sites::SweepCallSites;
use crate::tally::errors::SweepErrors;
use crate::tally::exits::SweepExits;

/// The result of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunRecord {
    /// The index of its group in the sweep.
    pub group: u32,
    pub seed: Seed,
    pub verdict: Verdict,
    /// Whether nothing contradicts what the scenario expects.
    pub as_expected: bool,
    /// Whether the expected anomaly was found.
    #[serde(default, skip_serializing_if = "is_false")]
    pub found: bool,
    /// The signatures of its anomalies, each once.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub signatures: BTreeSet<Signature>,
    /// Distinguishes this run's anomalies from other runs' anomalies. Only searches record it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sightings: Vec<Sighting>,
    /// Codes of unexpected anomalies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub foreign: Vec<SmolStr>,
    /// The first anomaly with each of these codes. Records of earlier versions have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unexpected: Vec<Unexpected>,
    /// Whether liveness is violated or unknown only because the service collapsed.
    #[serde(default, skip_serializing_if = "is_false")]
    pub only_collapsed: bool,
    /// Whether the run exceeded its budget before the load ended.
    #[serde(default, skip_serializing_if = "is_false")]
    pub cut_short: bool,
    /// Whether it had too few reads or overlaps to test consistency, in a scenario that only asks about SLOs.
    #[serde(default, skip_serializing_if = "is_false")]
    pub barely_tested: bool,
    /// The actions that failed or are pending.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsuccessful_actions: Vec<UnsuccessfulAction>,
    /// Why the verdict is unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubts: Vec<String>,
    /// Whether it is unknown only because it missed something that other seeds can test.
    #[serde(default, skip_serializing_if = "is_false")]
    pub is_unknown_by_chance: bool,
    /// The entries of its account that `guarantees`, `slos` and `doubts` do not cover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<Entry>,
    /// Its objectives. Records of earlier versions have only `missed` and `pooled`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub slos: Vec<Slo>,
    /// The figures of its objectives and of the usual metrics. Records of earlier versions have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub figures: Vec<Figure>,
    /// What makes them look better than the system is.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub caveats: BTreeSet<Caveat>,
    /// The verdict on each guarantee, by its code. Records of earlier versions have none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub guarantees: BTreeMap<SmolStr, Verdict>,
    /// The first objective that it missed, with its value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed: Option<String>,
    /// Measurements that are judged over all seeds together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pooled: Option<Pooled>,
    /// Situations of the design that were reached.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub sometimes: BTreeSet<SmolStr>,
    /// Assertions of programs that some run should reach, and that this one did not.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unreached: BTreeSet<SmolStr>,
    /// The errors of a running system.
    #[serde(default, skip_serializing_if = "SweepErrors::is_empty")]
    pub errors: SweepErrors,
    /// The exits of its members that are findings, and break no guarantee.
    #[serde(default, skip_serializing_if = "SweepExits::is_empty")]
    pub exits: SweepExits,
    /// The time from the last heal to its recovery, if that came when the clients had stopped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late_recovery_ns: Option<u64>,
    /// The places that its members passed.
    #[serde(default, skip_serializing_if = "SweepCallSites::is_empty")]
    pub places: SweepCallSites,
    /// Cells of a swarm that were reached.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub cells: BTreeSet<SmolStr>,
    /// The cells of the outage matrix that it tried.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub outages: BTreeSet<OutageCase>,
    /// The kinds of its faults, and whether any of each kind had an effect. A failpoint also counts as its action.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub faults: BTreeMap<SmolStr, bool>,
    /// Whether it is a seed of a search that is meant to inject faults.
    #[serde(default, skip_serializing_if = "is_false")]
    pub intends_faults: bool,
    /// If its verdict is unknown: the kinds of its faults whose command in the background had no effect.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub failed_commands: BTreeSet<SmolStr>,
    /// For a guided search, the states of the cluster that the run reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub states: Vec<Moment>,
    /// The functions that the members of a system entered.
    #[serde(default, skip_serializing_if = "FunctionCoverage::is_empty")]
    pub functions: FunctionCoverage,
    /// The operations that ended ok; 0 in records of earlier versions.
    #[serde(default)]
    pub ok_operations: u64,
    /// The input of the gate's metrics, if the plan asks for it and the variant is not a deliberate bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic: Option<Traffic>,
    /// The simulated time, in virtual nanoseconds.
    pub simulated_ns: u64,
    /// A digest of all events of the engine.
    pub trace_hash: String,
}

/// An action that failed or is pending.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsuccessfulAction {
    /// Its id among the faults of the run.
    pub id: u32,
    /// Its name in the scenario file.
    pub kind: SmolStr,
    pub status: ActionStatus,
    pub why: String,
}

impl UnsuccessfulAction {
    /// A repeated action is listed once.
    fn all_of(run: &Run) -> Vec<Self> {
        let unsuccessful =
            outcome::all(run).filter(|(_, ending)| ending.status != ActionStatus::Done);
        let mut all = Vec::from_iter(unsuccessful.map(|(action, ending)| Self {
            id: ending.id,
            kind: ending.kind.clone(),
            status: ending.status,
            why: outcome::explanation(action, ending).unwrap_or_default(),
        }));
        all.dedup_by_key(|action| action.id);
        all
    }
}

/// An anomaly that the scenario does not expect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unexpected {
    /// Its code, and whether it is an excess. In the search of a system, the gate appends the cause.
    pub name: String,
    pub text: String,
    /// When clients could first observe it.
    pub at_ns: Option<u64>,
    /// How many violations of this kind the run has. Records of earlier versions have no number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub violations: Option<u64>,
}

impl Unexpected {
    /// The first anomaly with each unexpected code, and the first [excess](is_excess).
    pub fn all_of(run: &Run) -> Vec<Self> {
        let first = |code: &SmolStr, too_many: bool| {
            let anomaly = run
                .anomalies()
                .find(|anomaly| anomaly.code == *code && is_excess(anomaly) == too_many)?;
            let judgements = run.judgements.iter().filter(|judgement| judgement.code == *code);
            let suffix = if too_many { Breach::TOO_MANY } else { "" };
            Some(Self {
                name: format!("{code}{suffix}"),
                text: anomaly.headline(),
                at_ns: anomaly.at_ns,
                violations: Some(judgements.map(|one| violations(one, too_many)).sum()),
            })
        };
        run.foreign
            .iter()
            .flat_map(|code| [first(code, false), first(code, true)])
            .flatten()
            .collect()
    }
}

/// The number of excesses, or else of the other violations.
fn violations(judgement: &Judgement, too_many: bool) -> u64 {
    let excesses = extent::excesses(judgement);
    if too_many { excesses } else { extent::violations(judgement).saturating_sub(excesses) }
}

fn only_collapsed(run: &Run) -> bool {
    let liveness = run.judgements.iter().filter(|judgement| judgement.code == Code::Live);
    let mut failed = liveness.filter(|judgement| judgement.verdict != Verdict::Valid).peekable();
    failed.peek().is_some()
        && failed
            .all(|judgement| judgement.algorithm.as_deref() == Some(wrack_checkers::COLLAPSE_RULE))
}

/// The SLOs of a run. If it ended before it could measure them, each is unknown.
fn slos(run: &Run) -> Vec<Slo> {
    if !run.slos.is_empty() || !run.slo_terms.are_measured() {
        return run.slos.clone();
    }
    let unknown = |target: &SloTarget| Slo {
        name: target.name.clone(),
        objective: target.bound.clone(),
        observed: NOT_MEASURED.into(),
        ..Slo::default()
    };
    run.slo_terms.targets.iter().map(unknown).collect()
}

fn is_recorded(entry: &&Entry) -> bool {
    matches!(entry.kind, Subject::Fault | Subject::Action) || entry.is_unreachable_promise()
}

fn is_false(flag: &bool) -> bool {
    !flag
}

fn effects(run: &Run) -> BTreeMap<SmolStr, bool> {
    let mut effects = BTreeMap::new();
    for fault in &run.faults {
        *effects.entry(fault.kind.clone()).or_default() |= fault.effect > 0;
    }
    let effective = run.faults.iter().filter(|fault| fault.effect > 0);
    effects.extend(effective.filter_map(failpoint_action).map(|kind| (kind.into(), true)));
    effects
}

/// The fault that a failpoint carries out, and that causes name in its place. A stall of one thread is no such fault, and
/// neither is the brief pause that aims a disk fault.
fn failpoint_action(fault: &ResolvedFault) -> Option<FaultKind> {
    if is_aiming_pause(&fault.kind, &fault.settings) {
        return None;
    }
    match FaultProfile::of(&fault.kind, &fault.settings).stops? {
        (hit, StopTime::AtFailpoint) if hit != Hit::Stall => Some(hit.into()),
        _ => None,
    }
}

fn failed_commands(run: &Run) -> BTreeSet<SmolStr> {
    let commands = run.faults.iter().filter(|it| it.settings.flag(BACKGROUND) == Some(true));
    let failed = commands.filter(|it| run.verdict == Verdict::Unknown && it.effect == 0);
    failed.map(|fault| fault.kind.clone()).collect()
}

fn guarantees(run: &Run) -> BTreeMap<SmolStr, Verdict> {
    let mut verdicts = BTreeMap::new();
    for judgement in &run.judgements {
        let worst = verdicts.entry(judgement.code.clone()).or_insert(judgement.verdict);
        *worst = judgement.verdict.max(*worst);
    }
    verdicts
}

impl RunRecord {
    /// The part of the record that follows from the result of the run.
    pub(crate) fn new(run: &Run, scenario: &Scenario, purpose: Purpose) -> Self {
        // Sightings need a timeline of the run, and only searches use them.
        let has_sightings =
            !matches!(purpose, Purpose::Result | Purpose::Gate | Purpose::Observation);
        let missed = run.slos.iter().find(|slo| slo.met == Some(false));
        Self {
            seed: run.whole_seed(),
            verdict: run.verdict,
            as_expected: run.as_expected,
            found: run.found(),
            signatures: run
                .anomalies()
                .map(|anomaly| Signature::from_anomaly(anomaly, run))
                .collect(),
            sightings: if has_sightings { Sighting::distinct(run) } else { Vec::new() },
            unexpected: Unexpected::all_of(run),
            only_collapsed: only_collapsed(run),
            foreign: run.foreign.clone(),
            doubts: run.doubts.clone(),
            is_unknown_by_chance: run.verdict == Verdict::Unknown
                && run.account.doubts().all(|entry| entry.depends_on_seed),
            entries: run.account.entries.iter().filter(is_recorded).cloned().collect(),
            barely_tested: run.is_barely_tested,
            unsuccessful_actions: UnsuccessfulAction::all_of(run),
            slos: slos(run),
            caveats: Caveat::all_of(run),
            guarantees: guarantees(run),
            missed: missed.map(|slo| {
                format!("{} is {}; the target is {}", slo.name, slo.observed, slo.objective)
            }),
            pooled: run.pooled(),
            sometimes: run.sometimes.keys().cloned().collect(),
            unreached: asserted::unreached(run).collect(),
            errors: SweepErrors::from_run(run),
            exits: SweepExits::from_run(run),
            late_recovery_ns: late_recovery_ns(&run.history, &run.events),
            places: SweepCallSites::from_events(&run.events),
            cells: if scenario.swarm.is_some() { swarm::cells(run) } else { BTreeSet::new() },
            outages: swarm::tried_outages(scenario, &run.faults),
            faults: effects(run),
            intends_faults: swarm::intends_faults(scenario, run.seed),
            failed_commands: failed_commands(run),
            ok_operations: run.counts.ok,
            simulated_ns: run.phases.end_ns,
            trace_hash: run.trace_hash.clone(),
            ..Self::default()
        }
    }

    /// The first reason why its verdict is unknown.
    pub(crate) fn first_doubt(&self) -> &str {
        self.doubts.first().map_or("a limit was reached", String::as_str)
    }

    /// Its sightings, or what its signatures say if it has recorded none.
    pub fn sightings(&self) -> Vec<Sighting> {
        match self.sightings.is_empty() {
            true => Sighting::of_signatures(&self.signatures),
            false => self.sightings.clone(),
        }
    }

    /// Its SLOs, even if an earlier version wrote it.
    pub(crate) fn objectives(&self) -> Cow<'_, [Slo]> {
        match self.pooled {
            Some(pooled) if self.slos.is_empty() => vec![pooled_objective(pooled)].into(),
            _ => Cow::Borrowed(&self.slos),
        }
    }
}

fn pooled_objective(pooled: Pooled) -> Slo {
    let objective = Bound::AtMostShare(pooled.at_most_per_million).to_string();
    Slo { name: Pooled::METRIC.name().into(), objective, pooled: Some(pooled), ..Slo::default() }
}
