//! The page of an exercise. Until the answer is shared, only `facilitation` may use the answer, the faults, or a time after the current one.

use wrack_history::action::ActionKind;
use wrack_history::action::outcome::ActionStatus;
use wrack_history::sort::OrderBy;
use wrack_plain_text::fault::outcome;
use wrack_reports::play::{Button, Facilitation, Head, History, HistoryRow, Notes, Role, clock};
use wrack_scenario::{Playlist, Step};

use super::journal::EntryKind;
use super::step::LiveStep;
use super::{Mode, Sender, review};
use crate::moves::TimedMove;
use crate::protocol::{ClockView, Command, Response, View};

pub(super) fn response(
    playlist: &Playlist,
    index: usize,
    live: &mut LiveStep,
    sender: Sender<'_>,
    view: &View,
    warnings: &[String],
) -> Response {
    let step = &playlist.steps[index];
    let is_facilitator = sender.role == Role::Facilitator;
    let shown_ns = view.shown_ns(live.now_ns());
    let clock = ClockView {
        is_waiting: live.is_timed(sender.mode)
            && !live.record.is_held
            && !live.record.clock.is_at_end(),
        can_control: is_facilitator || !live.is_timed(sender.mode),
        can_rewind: live.can_rewind(sender.mode),
        ..live.record.clock.view(live.end_ns())
    };
    let mut response = live.inspector(view, sender.role).response(clock);
    let hints =
        step.exercise.hints.iter().take(live.hints_given()).map(|hint| ("Hint", hint.as_str()));
    let messages = live.record.journal.of(EntryKind::Messaged);
    let messages = hints.chain(messages.map(|entry| ("Facilitator", entry.text.as_str())));
    let notes =
        Notes::new(&live.outcome.observation, shown_ns, messages.collect(), &playlist.runbook);
    response.parts.extend([
        ("head", head(playlist, index, live, sender).to_string()),
        ("history", history(live, sender.role).to_string()),
        ("summary", notes.to_string()),
        ("board", live.outcome.charts.until(shown_ns)),
    ]);
    if is_facilitator {
        response.parts.insert("facilitation", facilitation(step, index, live, warnings));
    } else {
        let played = live.is_shared().then(|| review::played(step, index, live).ok()).flatten();
        response
            .parts
            .insert("reveal", played.map(|played| played.page().to_string()).unwrap_or_default());
    }
    response
}

fn head(playlist: &Playlist, index: usize, live: &LiveStep, sender: Sender<'_>) -> Head {
    let mut buttons = Vec::new();
    if sender.role != Role::Facilitator && live.record.journal.first_response().is_none() {
        buttons.push(
            Command::Acknowledge.button("Acknowledge", "Records that you have seen the incident."),
        );
    }
    let is_under_way = live.is_timed(sender.mode) && live.record.journal.has_begun();
    let question = is_under_way.then_some("Leave this step? It stops for everybody.");
    if sender.can_change_step() && index > 0 {
        buttons.push(Button {
            question,
            ..Command::Step { index: index - 1 }.button("Previous step", "")
        });
    }
    if sender.can_change_step() && index + 1 < playlist.steps.len() {
        let next = Command::Step { index: index + 1 }
            .button("Next step", "Changes the step for everybody.");
        buttons.push(Button { question, ..next });
    }
    let advice = if live.is_revealed() {
        "This is the debrief: what you try now does not change the post-mortem."
    } else if live.record.clock.is_at_end() {
        "The time is up. You can still record your diagnosis."
    } else {
        "Name the cause and limit the damage. Actions take time, and the team can carry out two at once."
    };
    let mode = match sender.mode {
        Mode::Exercise => "exercise",
        Mode::Practice => "practice",
    };
    let lead = [live.call.words.clone(), advice.into()]
        .into_iter()
        .chain(live.record.clock.slowdown_note());
    Head {
        context: format!(
            "{} · step {} of {} · {mode}",
            playlist.title,
            index + 1,
            playlist.steps.len()
        ),
        title: review::question(&playlist.steps[index]),
        lead: Vec::from_iter(lead).join(" "),
        buttons,
    }
}

/// The team does not see the faults that the facilitator has injected.
fn history(live: &LiveStep, role: Role) -> History {
    let moves = &live.record.moves;
    let signed = |text: String, player: &str| {
        if player.is_empty() { text } else { format!("{text} ({player})") }
    };
    let action = |(index, timed): (usize, &TimedMove)| {
        let can_end = live.stage.with_end(moves, index, live.now_ns()).is_ok();
        let end = can_end.then(|| Command::End { index }.button("Undo it now", ""));
        let cancel = live.can_cancel(timed).then(|| Command::Undo { index }.button("Cancel", ""));
        let buttons = Vec::from_iter(end.into_iter().chain(cancel));
        let row = HistoryRow {
            time: clock(timed.at_ns),
            text: signed(live.stage.title(&timed.what), &timed.player),
            result: progress(live, index, timed),
            buttons,
        };
        (timed.at_ns, row)
    };
    let shown = moves
        .iter()
        .enumerate()
        .filter(|(_, timed)| role == Role::Facilitator || !timed.what.is_fault());
    let mut rows = Vec::from_iter(shown.map(action));
    for (kind, label) in [
        (EntryKind::Diagnosed, "Diagnosis: "),
        (EntryKind::Noted, ""),
        (EntryKind::Rewound, "Rewound "),
    ] {
        rows.extend(live.record.journal.of(kind).map(|entry| {
            let row = HistoryRow {
                time: clock(entry.at_ns),
                text: signed(format!("{label}{}", entry.text), &entry.player),
                result: String::new(),
                buttons: Vec::new(),
            };
            (entry.at_ns, row)
        }));
    }
    rows.order_by(|(at_ns, _)| *at_ns);
    History {
        title: "What the team did",
        rows: rows.into_iter().map(|(_, row)| row).collect(),
        empty: "Nothing yet.",
    }
}

/// What the person who carries out an action reports. That does not name a fault.
fn progress(live: &LiveStep, index: usize, timed: &TimedMove) -> String {
    let due_ns = live.stage.effect_ns(timed);
    if live.now_ns() < timed.at_ns {
        return format!("waits for a free responder, and takes effect at {}", clock(due_ns));
    }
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

fn facilitation(step: &Step, index: usize, live: &mut LiveStep, warnings: &[String]) -> String {
    let hints = step.exercise.hints.get(live.hints_given()..).unwrap_or_default();
    let mut buttons = Vec::new();
    let played = live.is_revealed().then(|| review::played(step, index, live).ok()).flatten();
    if played.is_none() {
        buttons.extend(
            (!hints.is_empty()).then(|| {
                Command::Hint.button("Give the next hint", "Shows it on the team's page.")
            }),
        );
        let reveal = Command::Reveal.button(
            "Reveal the answer",
            "Ends the exercise, and shows the answer on this page only.",
        );
        let question = Some("Reveal the answer? This ends the exercise, and cannot be undone.");
        buttons.push(Button { question, ..reveal });
    } else if !live.is_shared() {
        buttons.push(Command::Share.button("Show the answer to the team", ""));
    }
    let diagnosis =
        live.record.journal.of(EntryKind::Diagnosed).next_back().map(|entry| entry.text.as_str());
    let revealed = played.as_ref().map(|played| (played.page(), &live.outcome.observation.run));
    Facilitation { hints, buttons, warnings, diagnosis, revealed }.to_string()
}
