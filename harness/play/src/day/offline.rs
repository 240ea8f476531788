//! Exports a step to the offline pages, on which a team discusses a recording instead of acting.
//!
//! The caller runs the step and its remedies, because they can need real time, other engines or several seeds.

mod recording;
mod remedies;

use wrack_history::Run;
use wrack_history::sort::OrderBy;
use wrack_reports::StepRuns;
use wrack_reports::play::{Choice, ChoiceOutcome, Comparison, Evidence, clock};
use wrack_runner::Catalogue;
use wrack_scenario::{Remedy, Step};

use super::step::LiveStep;
use crate::moves::{Move, TimedMove};
use crate::{Refusal, score};

/// Measures the run of the step with this index, and compares it with its remedies. `remedy_runs` has the run of each
/// remedy, or why it has none. The result has no actions: [`try_actions`] returns those.
pub fn export_step(
    step: &Step,
    index: usize,
    run: Run,
    remedy_runs: &[Result<Run, String>],
    designs: &Catalogue,
) -> StepRuns {
    let (evidence, recording) = match recording::observed(&step.plan, &run, designs) {
        Some((observed, recording)) => {
            (Some(Evidence::new(&observed, &recording.charts, &step.exercise)), recording)
        }
        None => (None, recording::of_result(&run)),
    };
    let compare = |remedy: &Remedy, changed: &Run| {
        let observed =
            evidence.as_ref().and_then(|_| recording::observed(&remedy.plan, changed, designs));
        remedies::outcome(match observed {
            Some((_, after)) => [(&run, recording.clone()), (changed, after)],
            None => [&run, changed].map(|run| (run, recording::of_result(run))),
        })
    };
    let remedies = step.remedies.iter().zip(remedy_runs).map(|(remedy, ran)| Choice {
        title: remedy.title.clone(),
        outcome: ran.as_ref().map(|changed| compare(remedy, changed)).map_err(String::clone),
    });
    let remedies = remedies.collect();
    let answer = step.exercise.answer.clone();
    StepRuns { index, run, recording, actions: Vec::new(), remedies, answer, evidence }
}

/// What each action of a simulated step does by itself, if a team takes it as soon as it is called in. The titles are in
/// alphabetical order.
pub fn try_actions(step: &Step, designs: &Catalogue, seed: u64) -> Vec<Choice> {
    if step.exercise.actions.is_empty() {
        return Vec::new();
    }
    let mut step = step.clone();
    step.plan.seeds = seed..seed + 1;
    let mut live = LiveStep::new(&step, designs, None);
    let mut choices = Vec::new();
    for (index, action) in step.exercise.actions.iter().enumerate() {
        let outcome = match &mut live {
            Ok(live) => try_action(live, index),
            Err(why) => Err(why.clone()),
        };
        choices.push(Choice { title: action.title.clone(), outcome });
    }
    choices.order_by(|choice| choice.title.clone());
    choices
}

fn try_action(live: &mut LiveStep, index: usize) -> Result<ChoiceOutcome, Refusal> {
    let LiveStep { stage, trials, call, .. } = live;
    let moves = [TimedMove::new(call.at_ns, Move::Offered { index })];
    let effect = trials.effect(stage, &moves, 0)?;
    let idle = trials.score(stage, &[])?;
    let acted = trials.score(stage, &moves)?;
    let origin_ns = idle.origin_ns().unwrap_or(call.at_ns);
    let columns =
        score::columns(&[("Doing nothing", &idle), ("With the action", &acted)], origin_ns);
    let note = format!("{} Times count from {}.", call.words, clock(origin_ns));
    Ok(ChoiceOutcome {
        statement: format!("{}.", effect.effect()),
        comparison: Comparison::new(&columns, note, None),
        replay: None,
    })
}
