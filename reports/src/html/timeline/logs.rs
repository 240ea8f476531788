//! Log lines, stalls and stacks as events of a timeline.

use std::ops::Range;

use wrack_history::event::LogLine;
use wrack_history::{Operation, Run};
use wrack_plain_text::{log, stack};

use super::events::{Event, Kind};
use crate::{bars, summary};

pub(super) const STACKS_MAX: usize = 100;

pub(super) fn of(run: &Run) -> Vec<Event> {
    let first = summary::first_anomaly(run);
    let operations = first.map(|first| bars::operations(run, first)).unwrap_or_default();
    let lines = run.picture.logs.iter().map(|line| logged(line, &operations));
    lines.chain(stacks(run).take(STACKS_MAX)).collect()
}

pub(super) fn stacks(run: &Run) -> impl Iterator<Item = Event> {
    run.events.iter().filter_map(|event| {
        let stood = event.backtrace()?;
        Some(Event {
            text: stack::heading(stood),
            lines: stack::lines(&stood.stack),
            ..Event::of_node(Kind::Stack, event.ns, event.node, "")
        })
    })
}

/// A stall is minor, and at first hidden, unless it may have delayed one of these operations.
fn logged(line: &LogLine, operations: &[&Operation]) -> Event {
    let event = |kind| Event::of_node(kind, line.ns, line.node, &log::line(&line.entry));
    let Some(stall) = line.stall() else { return event(Kind::Log) };
    let stall = line.ns..line.ns.saturating_add(stall.length_ns);
    let matters = operations.iter().any(|operation| covers_a_quarter(&stall, operation));
    let class = if matters { "" } else { "minor" };
    Event { end_ns: Some(stall.end), class, ..event(Kind::Stall) }
}

fn covers_a_quarter(stall: &Range<u64>, operation: &Operation) -> bool {
    let (from_ns, to_ns) = (operation.invoke.ns, operation.complete.ns);
    let shared_ns = stall.end.min(to_ns).saturating_sub(stall.start.max(from_ns));
    shared_ns > to_ns.saturating_sub(from_ns) / 4
}
