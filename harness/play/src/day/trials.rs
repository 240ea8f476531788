//! Runs a step's incident with different moves, and remembers what each run cost.

use wrack_history::action::{ActionKind, VARIANT, is_action_id};
use wrack_history::duration::MILLISECOND;
use wrack_scenario::Scenario;

use super::effect::ActionEffect;
use crate::moves::TimedMove;
use crate::score::{Baseline, Impact, Mitigation, Score};
use crate::stage::{Outcome, RunError, Stage};

/// Older trials are run again if somebody needs them. A post-mortem needs up to three for each move.
const TRIALS_MAX: usize = 1_024;
/// On real programs, a repair ends its faults a moment after it begins.
const REPAIR_NS_MAX: u64 = 100 * MILLISECOND;

pub(super) struct Trials {
    pub baseline: Baseline,
    done: Vec<(Vec<TimedMove>, Trial)>,
}

/// What a post-mortem needs of one run.
#[derive(Clone)]
pub(super) struct Trial {
    pub score: Score,
    /// The scenario file that repeats it.
    pub text: String,
    pub trace_hash: String,
    /// For each move, how it ended.
    results: Vec<Option<String>>,
    /// For each move, whether it ended a fault of the incident.
    have_repaired: Vec<bool>,
}

impl Trials {
    pub fn new(baseline: Baseline) -> Self {
        Self { baseline, done: Vec::new() }
    }

    /// Measures the run with these moves.
    pub fn add(&mut self, stage: &Stage, moves: &[TimedMove], outcome: &Outcome) -> Trial {
        let Outcome { observation, charts, text, .. } = outcome;
        let run = &observation.run;
        let has_repaired = |(index, timed): (usize, &TimedMove)| {
            let action = stage.resolved(outcome, index, &timed.what);
            let repair =
                action.filter(|action| ActionKind::of(&action.kind) == Some(ActionKind::Repair));
            let Some(repair_ns) = repair.and_then(|repair| repair.injected_ns) else {
                return false;
            };
            let faults = run.faults.iter().filter(|fault| !is_action_id(fault.id));
            let mut ends_ns = faults.filter_map(|fault| fault.healed_ns);
            ends_ns.any(|ns| (repair_ns..=repair_ns + REPAIR_NS_MAX).contains(&ns))
        };
        let result =
            |(index, timed): (usize, &TimedMove)| stage.result(outcome, index, &timed.what);
        let Scenario { alert, phases, .. } = &stage.scenario;
        let trial = Trial {
            score: Score::new(observation, charts, &self.baseline, *alert, phases.faults_ns),
            text: text.clone(),
            trace_hash: run.trace_hash.clone(),
            results: moves.iter().enumerate().map(result).collect(),
            have_repaired: moves.iter().enumerate().map(has_repaired).collect(),
        };
        if self.done.len() == TRIALS_MAX {
            self.done.remove(1);
        }
        self.done.push((moves.to_vec(), trial.clone()));
        trial
    }

    pub fn run(&mut self, stage: &Stage, moves: &[TimedMove]) -> Result<Trial, RunError> {
        match self.done.iter().find(|(tried, _)| tried == moves) {
            Some((_, trial)) => Ok(trial.clone()),
            None => Ok(self.add(stage, moves, &stage.run(moves)?)),
        }
    }

    /// The score of a response.
    pub fn score(&mut self, stage: &Stage, moves: &[TimedMove]) -> Result<Score, RunError> {
        let mut score = self.run(stage, moves)?.score;
        score.mitigation = self.lasting(stage, moves, |score| score.mitigation)?;
        score.recovery = self.lasting(stage, moves, |score| score.recovery)?;
        Ok(score)
    }

    /// Symptoms can pause by chance before an action takes effect. If they would have returned without that action, they
    /// end only when it does.
    fn lasting(
        &mut self,
        stage: &Stage,
        moves: &[TimedMove],
        ending: fn(&Score) -> Mitigation,
    ) -> Result<Mitigation, RunError> {
        let found = ending(&self.run(stage, moves)?.score);
        let Mitigation::At(calm_ns) = found else { return Ok(found) };
        let actions = moves.iter().filter(|timed| !timed.what.is_fault());
        let mut effects_ns = Vec::from_iter(actions.map(|timed| stage.effect_ns(timed)));
        effects_ns.sort_unstable();
        for effect_ns in effects_ns.into_iter().rev().take_while(|ns| *ns > calm_ns) {
            let mut earlier = moves.to_vec();
            earlier.retain(|timed| timed.what.is_fault() || stage.effect_ns(timed) < effect_ns);
            if !ending(&self.run(stage, &earlier)?.score).is_calm_after(calm_ns) {
                return Ok(Mitigation::At(effect_ns));
            }
        }
        Ok(found)
    }

    /// Judges the action with this index by the run without it.
    ///
    /// Of two actions that do the same, neither is needed. The first one then gets the credit, but both get the blame. An
    /// action that helped also keeps its credit if a later one would have done better alone.
    pub fn effect(
        &mut self,
        stage: &Stage,
        moves: &[TimedMove],
        index: usize,
    ) -> Result<ActionEffect, RunError> {
        let timed = &moves[index];
        let selected = |is_kept: &dyn Fn(usize) -> bool| {
            let kept = moves.iter().enumerate();
            let kept = kept.filter(|(other, timed)| timed.what.is_fault() || is_kept(*other));
            Vec::from_iter(kept.map(|(_, timed)| timed.clone()))
        };
        let trial = self.run(stage, moves)?;
        let mut with = trial.score;
        let mut without = self.run(stage, &selected(&|other| other != index))?.score;
        let in_the_end = with.since(&without).0;
        let mut is_masked = false;
        if in_the_end != Impact::Helped {
            let so_far = self.run(stage, &selected(&|other| other <= index))?.score;
            let before = self.run(stage, &selected(&|other| other < index))?.score;
            is_masked = in_the_end == Impact::None || so_far.since(&before).0 == Impact::Helped;
            if is_masked {
                with = so_far;
                without = before;
            }
        }
        let mut is_shared = false;
        if with.since(&without).0 == Impact::None {
            let alone = self.run(stage, &selected(&|other| other == index))?.score;
            let idle = self.run(stage, &selected(&|_| false))?.score;
            is_shared = alone.since(&idle).0 == Impact::Harmed;
            if is_shared {
                (with, without, is_masked) = (alone, idle, false);
            }
        }
        let (impact, differences) = with.since(&without);
        let changes_release = stage.action_kind(&timed.what) == Some(ActionKind::RollBack)
            || stage.offered(&timed.what).is_some_and(|action| action.keys.contains_key(VARIANT));
        Ok(ActionEffect {
            at_ns: timed.at_ns,
            title: stage.title(&timed.what),
            outcome: trial.results[index].clone(),
            impact,
            is_worse: without.beats(&with),
            removes_cause: trial.have_repaired[index]
                || changes_release && matches!(impact, Impact::Helped | Impact::Mixed),
            is_masked,
            is_shared,
            differences,
        })
    }
}
