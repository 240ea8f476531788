//! What Wrack has observed of a running system: who answered, which isolation levels hold, and notes.

use std::collections::BTreeMap;

use wrack_history::Run;
use wrack_history::event::{Event, EventKind, Settling};

use crate::text;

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
    let note = |event: &Event| match &event.kind {
        EventKind::Note(note) => Some(note.to_string()),
        _ => None,
    };
    let late = run.events.iter().filter_map(|event| match event.kind {
        EventKind::Settling(settling) => lateness(settling),
        _ => None,
    });
    late.chain(run.events.iter().filter_map(note)).collect()
}

/// How long the final reads waited, if they had to.
fn lateness(Settling { unfinished_ns, finished_ns }: Settling) -> Option<String> {
    let waited = text::short_duration(finished_ns.unwrap_or(unfinished_ns?));
    unfinished_ns.map(|_| match finished_ns {
        Some(_) => format!("late, not lost: the last acknowledged change arrived after {waited}"),
        None => format!("the final reads waited {waited} for missing changes (`settles_within`)"),
    })
}

/// The isolation levels from weak to strong, each with whether it holds.
pub fn levels(run: &Run) -> Vec<String> {
    let line = |event: &Event| match &event.kind {
        EventKind::Level { name, holds } => Some(level(name, *holds)),
        _ => None,
    };
    run.events.iter().filter_map(line).collect()
}

/// A line of a table of isolation levels.
pub fn level(name: &str, holds: Option<bool>) -> String {
    let word = match holds {
        Some(true) => "holds",
        Some(false) => "violated",
        None => "unknown",
    };
    format!("{name:<34} {word}")
}
