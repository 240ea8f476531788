//! An event of a trace as a line, for people who debug a run.

use smol_str::SmolStr;

use super::{ControlContent, EventContent, Invocation, SyncError};
use crate::{NemesisEvent, NodeIndex, Outcome, TraceEvent, TraceKind};

/// An event with its content, in a run whose nodes have these names: `n1 ⇒ n2: Vote { term: 2 }`.
pub fn line(event: &TraceEvent, content: &EventContent, names: &[SmolStr]) -> String {
    let name = |node: NodeIndex| {
        names.get(usize::from(node)).map_or_else(|| format!("node {node}"), SmolStr::to_string)
    };
    let node = name(event.node);
    match content {
        EventContent::Plain => format!("{node} {}", plain(event)),
        EventContent::Message(message) => match event.kind {
            TraceKind::Send => format!("{node} ⇒ {}: {message}", name(event.peer)),
            TraceKind::Deliver => format!("{} → {node}: {message}", name(event.peer)),
            _ => format!("{node} ⇒ {} lost: {message}", name(event.peer)),
        },
        EventContent::Timer(timer) => format!("{node}: {timer}"),
        EventContent::Sync(result) => {
            let result = match result {
                Ok(()) => "completes",
                Err(SyncError::Io) => "fails",
                Err(SyncError::Full) => "fails, because the disk is full",
            };
            format!("{node}: sync {} {result}", event.detail)
        }
        EventContent::Fact(fact) => format!("{node} notes {fact:?}"),
        EventContent::Control(control) => {
            let ControlContent { name, settings, is_over } = &**control;
            let over = if *is_over { " no longer" } else { "" };
            let settings = settings.0.iter().map(|(key, value)| format!(", {key} = {value}"));
            format!("{node} is{over} asked to {name}{}", String::from_iter(settings))
        }
        EventContent::Invoke(invocation) => {
            let Invocation { function, key, argument } = &**invocation;
            format!("{node} invokes {function} {key} {argument}")
        }
        EventContent::Complete(outcome, result) => {
            let outcome = match outcome {
                Outcome::Ok => "ok",
                Outcome::Fail => "fail",
                Outcome::Info => "info",
            };
            format!("{node} completes {outcome} {result}")
        }
        EventContent::Fault(fault) => {
            let NemesisEvent { name, injected, detail, .. } = &**fault;
            let verb = if *injected { "injects" } else { "heals" };
            let colon = if detail.is_empty() { "" } else { ": " };
            format!("nemesis {verb} {name}{colon}{detail}")
        }
        EventContent::LostChange(lost) => {
            format!("{node} loses a change of {}", lost.files.join(" and "))
        }
    }
}

fn plain(event: &TraceEvent) -> String {
    match event.kind {
        TraceKind::Boot => "boots".into(),
        TraceKind::Crash => format!("crashes and loses {} unsynced records", event.detail),
        TraceKind::Pause => "is paused".into(),
        TraceKind::Resume => "resumes".into(),
        other => format!("{other:?}"),
    }
}
