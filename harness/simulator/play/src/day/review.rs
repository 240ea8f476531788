//! Compares what the team did in a step with doing nothing and with the runbook's response.

use wrack_history::sort::OrderBy;
use wrack_reports::play::{ActionEffect, PlayedStep};
use wrack_scenario::Step;

use super::journal::{Entry, EntryKind};
use super::step::LiveStep;
use crate::Refusal;
use crate::moves::{Move, TimedMove};

/// What the team starts from.
pub(super) fn question(step: &Step) -> String {
    if step.question.is_empty() {
        "What is wrong, and what do you do about it?".into()
    } else {
        step.question.clone()
    }
}

pub(super) fn played(
    step: &Step,
    index: usize,
    live: &mut LiveStep,
) -> Result<PlayedStep, Refusal> {
    let moves = live.record.moves.clone();
    let mut actions = Vec::new();
    for (earlier, timed) in moves.iter().enumerate() {
        let (impact, differences) =
            live.score(&moves[..=earlier])?.since(&live.score(&moves[..earlier])?);
        actions.push(ActionEffect {
            at_ns: timed.at_ns,
            title: live.stage.title(&timed.what),
            outcome: live.stage.result(&live.outcome, earlier, &timed.what),
            impact,
            differences,
        });
    }
    let runbook = runbook(step, live);
    let runbook_score = if runbook.is_empty() { None } else { Some(live.score(&runbook)?) };
    let team = live.score(&moves)?;
    let idle = live.score(&[])?;
    let journal = &live.record.journal;
    // What a team writes after it has seen the answer is no diagnosis.
    let blind = || journal.entries().iter().take_while(|entry| entry.kind != EntryKind::Revealed);
    Ok(PlayedStep {
        number: index + 1,
        title: step.title.clone(),
        question: question(step),
        answer: step.exercise.answer.clone(),
        called_ns: live.call.at_ns,
        reached_ns: live.now_ns(),
        end_ns: live.end_ns(),
        acknowledged: journal.first_response().map(Entry::moment),
        diagnosis: blind()
            .filter(|entry| entry.kind == EntryKind::Diagnosed)
            .last()
            .map(Entry::moment),
        timeline: journal.entries().iter().map(Entry::moment).collect(),
        rewinds: journal.of(EntryKind::Rewound).count(),
        actions,
        runbook_actions: runbook
            .iter()
            .map(|timed| (timed.at_ns, live.stage.title(&timed.what)))
            .collect(),
        late_runbook_actions: step
            .exercise
            .actions
            .iter()
            .filter(|action| action.after_ns.is_some())
            .count()
            - runbook.len(),
        team,
        idle,
        runbook: runbook_score,
        seed: live.stage.seed,
        scenario: live.outcome.text.clone(),
        trace_hash: live.outcome.observation.run.trace_hash.clone(),
    })
}

/// The actions of the runbook that take effect before the exercise ends, in order of time.
fn runbook(step: &Step, live: &LiveStep) -> Vec<TimedMove> {
    let offered = step.exercise.actions.iter().enumerate();
    let timed = offered.filter_map(|(index, action)| {
        Some(TimedMove::new(
            live.call.at_ns.saturating_add(action.after_ns?),
            Move::Offered { index },
        ))
    });
    let mut moves = Vec::from_iter(timed.filter(|timed| {
        timed.at_ns.saturating_add(live.stage.takes_ns(&timed.what)) < live.end_ns()
    }));
    moves.order_by(|timed| timed.at_ns);
    moves
}
