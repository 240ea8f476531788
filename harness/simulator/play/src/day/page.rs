//! The page of an exercise. Only `facilitation` may use the answer, the faults, or a time after the current one.

use wrack_history::action::ActionKind;
use wrack_history::action::outcome::ActionStatus;
use wrack_history::sort::OrderBy;
use wrack_plain_text::fault::outcome;
use wrack_reports::play::{Facilitation, Head, History, HistoryRow, Notes, Role, clock};
use wrack_scenario::{Playlist, Step};

use super::journal::EntryKind;
use super::review;
use super::step::LiveStep;
use crate::moves::TimedMove;
use crate::protocol::{Command, Response, View};

pub(super) fn response(
    playlist: &Playlist,
    index: usize,
    live: &mut LiveStep,
    role: Role,
    view: &View,
) -> Response {
    let step = &playlist.steps[index];
    let now_ns = live.now_ns();
    let mut response = live.inspector(view).response(live.record.clock.view(live.end_ns()));
    let hints = &step.exercise.hints[..live.hints_given().min(step.exercise.hints.len())];
    response.parts.extend([
        ("head", head(playlist, index, live).to_string()),
        ("history", history(live).to_string()),
        (
            "summary",
            Notes::new(&live.outcome.observation, now_ns, hints, &playlist.runbook).to_string(),
        ),
        ("board", live.outcome.charts.until(now_ns)),
    ]);
    if role == Role::Facilitator {
        response.parts.insert("facilitation", facilitation(step, index, live));
    }
    response
}

fn head(playlist: &Playlist, index: usize, live: &LiveStep) -> Head {
    let mut buttons = Vec::new();
    if live.record.journal.first_response().is_none() {
        buttons.push(
            Command::Acknowledge.button("Acknowledge", "Records that you have seen the incident."),
        );
    }
    if index > 0 {
        buttons.push(Command::Step { index: index - 1 }.button("Previous step", ""));
    }
    if index + 1 < playlist.steps.len() {
        buttons.push(
            Command::Step { index: index + 1 }
                .button("Next step", "Changes the step for everybody."),
        );
    }
    let advice = if live.record.clock.is_at_end() {
        "The time is up. Record your diagnosis, or rewind and try something else."
    } else {
        "Find the cause and limit the damage. Each action shows how long it takes. You can pause, and rewind to try something else."
    };
    Head {
        context: format!("{} · step {} of {}", playlist.title, index + 1, playlist.steps.len()),
        title: review::question(&playlist.steps[index]),
        lead: format!("{} {advice}", live.call.words),
        buttons,
    }
}

fn history(live: &LiveStep) -> History {
    let moves = &live.record.moves;
    let action = |(index, timed): (usize, &TimedMove)| {
        let can_end = live.stage.with_end(moves, index, live.now_ns()).is_ok();
        let buttons =
            Vec::from_iter(can_end.then(|| Command::End { index }.button("Undo it now", "")));
        let row = HistoryRow {
            time: clock(timed.at_ns),
            text: live.stage.title(&timed.what),
            result: progress(live, index, timed),
            buttons,
        };
        (timed.at_ns, row)
    };
    let mut rows = Vec::from_iter(moves.iter().enumerate().map(action));
    for (kind, label) in [
        (EntryKind::Diagnosed, "Diagnosis: "),
        (EntryKind::Noted, ""),
        (EntryKind::Rewound, "Rewound "),
    ] {
        rows.extend(live.record.journal.of(kind).map(|entry| {
            let row = HistoryRow {
                time: clock(entry.at_ns),
                text: format!("{label}{}", entry.text),
                result: String::new(),
                buttons: Vec::new(),
            };
            (entry.at_ns, row)
        }));
    }
    rows.order_by(|(at_ns, _)| *at_ns);
    History {
        title: "What you did",
        rows: rows.into_iter().map(|(_, row)| row).collect(),
        empty: "Nothing yet.",
    }
}

/// What the person who carries out an action reports. That does not name a fault.
fn progress(live: &LiveStep, index: usize, timed: &TimedMove) -> String {
    let due_ns = timed.at_ns + live.stage.takes_ns(&timed.what);
    if live.now_ns() <= due_ns {
        return format!("takes effect at {}", clock(due_ns));
    }
    let resolved = live.stage.resolved(&live.outcome, index, &timed.what);
    let Some(action) =
        resolved.filter(|action| action.injected_ns.is_some_and(|ns| ns < live.now_ns()))
    else {
        return "has found no node to act on".into();
    };
    if let Some(until_ns) = timed.until_ns {
        return format!("undone at {}", clock(until_ns));
    }
    let Some(ending) = live.outcome.observation.run.outcome_of(action) else {
        return "done".into();
    };
    if ending.at_ns > live.now_ns() {
        return "in progress".into();
    }
    match (ActionKind::of(&action.kind), ending.status) {
        (Some(ActionKind::Repair), ActionStatus::Done) => "found a defect and fixed it".into(),
        (Some(ActionKind::Repair), _) => "found nothing wrong there".into(),
        (Some(ActionKind::RollBack), _) if action.nodes.is_empty() => {
            "no node ran a new version".into()
        }
        _ => outcome::result(action, ending),
    }
}

fn facilitation(step: &Step, index: usize, live: &mut LiveStep) -> String {
    let hints = step.exercise.hints.get(live.hints_given()..).unwrap_or_default();
    let mut buttons = Vec::new();
    let played = live.is_revealed().then(|| review::played(step, index, live).ok()).flatten();
    if played.is_none() {
        buttons.extend(
            (!hints.is_empty()).then(|| {
                Command::Hint.button("Give the next hint", "Shows it on the team's page.")
            }),
        );
        buttons.push(Command::Reveal.button("Reveal the answer", "Shows it on this page only."));
    }
    let diagnosis =
        live.record.journal.of(EntryKind::Diagnosed).next_back().map(|entry| entry.text.as_str());
    let revealed = played.as_ref().map(|played| (played, &live.outcome.observation.run));
    Facilitation { hints, buttons, diagnosis, revealed }.to_string()
}
