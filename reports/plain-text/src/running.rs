//! What Wrack has observed of a running system: who answered, which isolation levels hold, and notes.

use std::collections::BTreeMap;

use wrack_guarantees::phrase;
use wrack_history::event::{Event, EventKind, Note, Settling, Severity, late_recovery_ns};
use wrack_history::{Run, Verdict};

use crate::document::Line;
use crate::{members, note, text};

/// For each member, how many operations of each function it answered with ok.
pub fn answers(run: &Run) -> Vec<String> {
    let mut members = BTreeMap::<u16, Vec<String>>::new();
    for Event { node, kind, .. } in &run.events {
        if let EventKind::Results { function, count } = kind {
            members.entry(*node).or_default().push(format!("{} {function}", text::count(*count)));
        }
    }
    let line = |(member, counts): (u16, Vec<String>)| {
        format!("{}: {}", text::node(run, member), counts.join(", "))
    };
    members.into_iter().map(line).collect()
}

/// Sentences about the run as a whole, such as whether it repeats.
pub fn notes(run: &Run) -> Vec<String> {
    notes_from(run, Severity::Detail)
}

/// Like [`notes`], without the notes below this severity.
pub(crate) fn notes_from(run: &Run, lowest: Severity) -> Vec<String> {
    let notes = run.events.iter().filter_map(Event::note).filter(|note| note.severity() >= lowest);
    // Code that was not searched limits a pass, but cannot undo a violation.
    let is_moot = lowest > Severity::Detail && run.verdict == Verdict::Invalid;
    let notes = notes.filter(|note| match note {
        Note::RacesNotSearched { .. } | Note::FailedWritesNotCounted => !is_moot,
        Note::TasksTakeTurns | Note::TcpKeepsWrites | Note::StaticsNotChecked => {
            run.verdict == Verdict::Valid
        }
        _ => true,
    });
    let late = run.events.iter().filter_map(|event| match event.kind {
        EventKind::Settling(settling) => lateness(settling),
        _ => None,
    });
    let recovery = late_recovery_ns(&run.history, &run.events).map(late_recovery);
    let waits = recovery.into_iter().chain(lasting_refusal(run)).chain(late);
    exits(run).into_iter().chain(waits).chain(notes.map(note::sentence)).collect()
}

fn exits(run: &Run) -> Vec<String> {
    const LISTED_MAX: usize = 3;
    let finding = |(event, exit)| format!("finding: {}", members::exit_finding(run, event, exit));
    let mut lines =
        text::first_few(members::reported_exits(run).into_iter().map(finding), LISTED_MAX);
    if !lines.is_empty() && !members::is_rust_service(run) {
        lines.push(members::EXIT_ADVICE.into());
    }
    lines
}

/// A recovery that ended when the clients had stopped, this long after the last heal.
pub fn late_recovery(took_ns: u64) -> String {
    format!("recovered after {}, when the clients had stopped", text::short_duration(took_ns))
}

/// An operation that the system refused for as long as Wrack repeated it, perhaps on purpose.
pub fn lasting_refusal(run: &Run) -> Option<String> {
    let mut outages = run.events.iter().filter_map(Event::outage);
    let outage = outages.find(|outage| outage.is_answered && !outage.is_over)?;
    let operation = run.history.operation(outage.operation)?;
    let (key, at) = (phrase::place("on", &operation.key), text::moment(outage.failed_ns));
    Some(format!("{}{key} was still refused at {at}: {}", operation.function, outage.error))
}

/// How long the final reads waited, if they had to.
fn lateness(Settling { unfinished_ns, finished_ns }: Settling) -> Option<String> {
    let waited = text::short_duration(finished_ns.unwrap_or(unfinished_ns?));
    unfinished_ns.map(|_| match finished_ns {
        Some(_) => format!("late, not lost: the last change arrived after {waited}"),
        None => format!("the final reads waited {waited} for missing changes (`settles_within`)"),
    })
}

/// The isolation levels from weak to strong, each with whether it holds.
pub fn levels(run: &Run) -> Vec<Line> {
    let line = |event: &Event| match &event.kind {
        EventKind::Level { name, holds } => Some(level(name, *holds)),
        _ => None,
    };
    run.events.iter().filter_map(line).collect()
}

/// A line of a table of isolation levels.
pub fn level(name: &str, holds: Option<bool>) -> Line {
    let word = match holds {
        Some(true) => "holds",
        Some(false) => "violated",
        None => "unknown",
    };
    Line::from(format!("{name:<34} ")).toned(holds, word)
}
