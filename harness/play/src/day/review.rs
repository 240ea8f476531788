//! Compares what the team did in a step with doing nothing and with the runbook's response.

use wrack_history::Run;
use wrack_history::action::is_action_id;
use wrack_history::sort::OrderBy;
use wrack_plain_text::fault::detail;
use wrack_reports::play::clock;
use wrack_scenario::Step;

use super::diagnosis::{Finding, of_injected};
use super::journal::{Entry, EntryKind};
use super::postmortem::PlayedStep;
use super::step::{Attempt, LiveStep};
use crate::Refusal;
use crate::moves::{Move, TimedMove};

/// The number of faults that a root cause lists.
const FAULTS_MAX: usize = 4;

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
    live.catch_up(u64::MAX)?;
    let Attempt { moves, reached_ns } = live.scored_attempt();
    let runbook = runbook(step, live);
    let end_ns = live.end_ns();
    let answer = root_cause(step, &live.outcome.observation.run);
    let LiveStep { stage, trials, record, causes, call, .. } = live;
    let mut actions = Vec::new();
    for (position, _) in moves.iter().enumerate().filter(|(_, timed)| !timed.what.is_fault()) {
        actions.push(trials.effect(stage, &moves, position)?);
    }
    let injected = Vec::from_iter(moves.iter().filter(|timed| timed.what.is_fault()).cloned());
    let runbook_score = (!runbook.is_empty())
        .then(|| trials.score(stage, &[&injected[..], &runbook].concat()))
        .transpose()?;
    let trial = trials.run(stage, &moves)?;
    let journal = &record.journal;
    // What a team does after the answer is known belongs to the debrief.
    let blind = |kind: EntryKind| {
        let before = journal.entries().iter().take_while(|entry| entry.kind != EntryKind::Revealed);
        before.filter(move |entry| entry.kind == kind)
    };
    let check = |entry: &Entry| {
        let Some(diagnosis) = &entry.diagnosis else { return Finding::Unchecked };
        let earlier = injected.iter().filter(|timed| timed.at_ns <= entry.at_ns);
        diagnosis.check(causes, &Vec::from_iter(earlier.filter_map(|it| of_injected(&it.what))))
    };
    // The first correct diagnosis counts, whatever other players record afterwards.
    let first = |finding| blind(EntryKind::Diagnosed).find(|entry| check(entry) == finding);
    let diagnosed = first(Finding::Right)
        .or_else(|| first(Finding::Injected))
        .or_else(|| blind(EntryKind::Diagnosed).last());
    let finding = diagnosed.map_or(Finding::Missing, check);
    let titled = |moves: &[TimedMove]| {
        moves.iter().map(|timed| (timed.at_ns, stage.title(&timed.what))).collect()
    };
    let planned = step.exercise.actions.iter().filter(|action| action.after_ns.is_some());
    Ok(PlayedStep {
        number: index + 1,
        title: step.title.clone(),
        question: question(step),
        answer,
        called_ns: call.at_ns,
        reached_ns,
        end_ns,
        acknowledged: journal.first_response().map(Entry::moment),
        diagnosis: diagnosed.map(Entry::moment),
        finding,
        timeline: journal.entries().iter().map(Entry::moment).collect(),
        rewinds: blind(EntryKind::Rewound).count(),
        pauses: blind(EntryKind::Paused).count(),
        injected: titled(&injected),
        actions,
        runbook_actions: titled(&runbook),
        late_runbook_actions: planned.count() - runbook.len(),
        team: trials.score(stage, &moves)?,
        idle: trials.score(stage, &injected)?,
        runbook: runbook_score,
        seed: stage.seed,
        scenario: trial.text,
        trace_hash: trial.trace_hash,
    })
}

/// A scenario's story need not name its faults, and knows nothing of how long they last in an exercise.
fn root_cause(step: &Step, run: &Run) -> String {
    let answer = &step.exercise.answer;
    let faults = run.faults.iter().filter(|fault| !is_action_id(fault.id));
    let faults = Vec::from_iter(faults.filter_map(|fault| {
        Some(format!("{} ({}) from {}", fault.kind, detail(fault), clock(fault.injected_ns?)))
    }));
    if step.exercise.has_own_answer || faults.is_empty() {
        return answer.clone();
    }
    let more = if faults.len() > FAULTS_MAX { "; and more" } else { "" };
    let faults = faults[..faults.len().min(FAULTS_MAX)].join("; ");
    format!("What failed: {faults}{more}. The scenario's story, whose timing can differ: {answer}")
}

/// The actions of the runbook that take effect before the exercise ends, in order of time.
pub(super) fn runbook(step: &Step, live: &LiveStep) -> Vec<TimedMove> {
    let offered = step.exercise.actions.iter().enumerate();
    let mut planned = Vec::from_iter(offered.filter_map(|(index, action)| {
        Some((live.call.at_ns.saturating_add(action.after_ns?), Move::Offered { index }))
    }));
    planned.order_by(|(ns, _)| *ns);
    let mut moves = Vec::new();
    for (ns, what) in planned {
        let timed = TimedMove::new(live.stage.next_free_ns(&moves, ns), what);
        if live.stage.effect_ns(&timed) < live.end_ns() {
            moves.push(timed);
        }
    }
    moves
}
