//! The fault that cost an objective most, found by running its seed with fewer faults.
//!
//! The cost of a fault is the harm that it does alone, plus the harm that is gone without it. The first part finds a fault that
//! another one covers, and the second one that is harmless by itself. All objectives of a run share the repetitions.

use std::collections::BTreeMap;

use wrack_history::Run;
use wrack_history::objective_chart::Blame;
use wrack_metrics::{Fold, Spans};
use wrack_runner::{Case, RunRequest, result};
use wrack_scenario::slo::DRAIN_TIME;
use wrack_scenario::slo::selection::TimeSpan;
use wrack_scenario::{Objective, Scenario};

use super::{Sampled, sampled, suspects};
use crate::narrator::cause::occurrences;

/// Bounds of the number of faults that are tested. Between them, their repetitions send about `MESSAGES_MAX` messages.
const TESTED_MIN: u64 = 2;
const TESTED_MAX: u64 = 8;
const MESSAGES_MAX: u64 = 2_000_000;

pub(super) struct Trials<'a> {
    case: Case<'a>,
    run: &'a Run,
    /// The harm to each objective, by the faults of a repetition.
    shown: BTreeMap<Vec<usize>, Vec<Harm>>,
}

/// How an objective fared in one run.
#[derive(Clone, Copy)]
struct Harm {
    met: Option<bool>,
    /// For a quantile, the samples beyond the limit: its figure can be the same for a short and a long outage.
    losses: i128,
    /// How far the figure is beyond the limit.
    excess: i128,
}

impl Harm {
    fn from_samples(objective: &Sampled) -> Self {
        let is_quantile =
            objective.samples.as_ref().is_some_and(|it| matches!(it.fold, Fold::Quantile(_)));
        Self {
            met: objective.slo.met,
            losses: if is_quantile { objective.losses().len() as i128 } else { 0 },
            excess: objective.excess(objective.slo.measured.map_or(0, |it| it.number)),
        }
    }
}

impl<'a> Trials<'a> {
    pub fn new(case: Case<'a>, run: &'a Run) -> Self {
        Self { case, run, shown: BTreeMap::new() }
    }

    /// The blame for the missed objective at this place; `None` if the repetitions do not tell.
    pub fn blame(&mut self, place: usize, objective: &Sampled) -> Option<Blame> {
        let whole = Harm::from_samples(objective);
        let calm = self.with(place, |_| false)?;
        match calm.met {
            // Repetitions differ a little by chance, so the faults must add a quarter to the miss.
            Some(false) if whole.excess * 4 <= calm.excess * 5 => Some(Blame::NoFault),
            Some(false) => self.costliest(place, objective, calm)?.fault().map(Blame::Worsened),
            None if calm.excess > 0 => None,
            _ => self.costliest(place, objective, calm),
        }
    }

    /// The fault that adds most to the harm of the `calm` run, which has no faults.
    fn costliest(&mut self, place: usize, objective: &Sampled, calm: Harm) -> Option<Blame> {
        let whole = Harm::from_samples(objective);
        let mut suspects = suspects::ranked(self.run, objective);
        if let [(only, _)] = suspects[..] {
            return Some(Blame::Tested(only, calm.met));
        }
        let affordable = MESSAGES_MAX / (2 * self.run.messages).max(1);
        suspects.truncate(affordable.clamp(TESTED_MIN, TESTED_MAX) as usize);
        let likeliest = suspects.first().filter(|(_, cost)| *cost > 0).map(|(fault, _)| *fault);
        let costs = suspects.into_iter().rev().filter_map(|(fault, _)| {
            let alone = self.with(place, |other| other == fault)?;
            let without = self.with(place, |other| other != fault)?;
            // Repetitions differ a little by chance. Within a twentieth, the run itself decides.
            let weight = if Some(fault) == likeliest { 21 } else { 20 };
            let cost =
                |of: fn(Harm) -> i128| weight * (of(alone) - of(calm) + of(whole) - of(without));
            Some(((cost(|it| it.losses), cost(|it| it.excess)), Blame::Tested(fault, without.met)))
        });
        costs
            .filter(|(cost, _)| *cost > (0, 0))
            .max_by_key(|(cost, _)| *cost)
            .map(|(_, blame)| blame)
    }

    /// The harm to an objective with only the faults that stay; `None` if that run was not measured.
    fn with(&mut self, place: usize, stays: impl Fn(usize) -> bool) -> Option<Harm> {
        let Self { case, run, .. } = *self;
        let injected = occurrences(case, run).filter_map(|(at, fault)| Some((at?, fault)));
        let (kept, faults) = injected.filter(|(at, _)| stays(*at)).unzip();
        let harms = self.shown.entry(kept).or_insert_with(|| {
            let slos = case.scenario.slos.iter().map(|slo| at_fixed_times(slo, run)).collect();
            let scenario = &Scenario { faults, slos, ..case.scenario.clone() };
            repeated(Case { scenario, ..case }, run.seed).iter().map(Harm::from_samples).collect()
        });
        harms.get(place).copied()
    }
}

/// The SLO with the times that it selected in this run, so that a repetition without its fault measures the same times.
fn at_fixed_times(slo: &Objective, run: &Run) -> Objective {
    let mut fixed = slo.clone();
    if let Some(span) = slo.selection.span.as_ref().filter(|_| slo.metric != DRAIN_TIME)
        && let Ok(Spans(ranges)) = Spans::of(run, Some(span))
    {
        fixed.selection.span = Some(TimeSpan::Between(ranges));
    }
    fixed
}

/// The objectives of a further run. Their samples need all its facts, which a result does not keep.
pub(super) fn repeated(case: Case<'_>, seed: u64) -> Vec<Sampled> {
    let request = RunRequest { observed: true, ..RunRequest::new(case, seed) };
    let judged = request.execute_and_judge();
    if judged.record.is_void() {
        return Vec::new();
    }
    let facts = judged.record.recording.facts.clone();
    sampled(&result::describe(&request, judged), case, &facts)
}
