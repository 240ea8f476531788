//! Log lines, stalls and stacks as events of a timeline.

use std::ops::Range;

use wrack_history::picture::Mark;
use wrack_history::{Operation, Run};
use wrack_plain_text::{marks, stack};

use super::events::{Event, Kind};
use crate::{bars, summary};

pub(super) const STACKS_MAX: usize = 100;

/// The logs repeat each stack line by line. These lines are omitted.
pub(super) fn of(run: &Run) -> Vec<Event> {
    let stacks = stack::all(&run.facts).take(STACKS_MAX).map(|(ns, node, stood)| Event {
        node: Some(node),
        text: stack::heading(&stood),
        lines: stack::lines(&stood.stack),
        ..Event::new(Kind::Stack, ns, "")
    });
    let stacks = Vec::from_iter(stacks);
    let is_of_stack = |line: &Mark| {
        let is_heading = |stack: &Event| marks::note(&line.text) == Some(&stack.text);
        marks::is_frame(&line.text) || stacks.iter().any(is_heading)
    };
    let first = summary::first_anomaly(run);
    let operations = first.map(|first| bars::operations(run, first)).unwrap_or_default();
    let lines = run.picture.logs.iter().filter(|line| !is_of_stack(line));
    let mut events = Vec::from_iter(lines.map(|line| logged(line, &operations)));
    events.extend(stacks);
    events
}

/// A stall is minor, and at first hidden, unless it may have delayed one of these operations.
fn logged(line: &Mark, operations: &[&Operation]) -> Event {
    let Some(length_ns) = marks::stall_ns(&line.text) else {
        return Event::of_mark(Kind::Log, line);
    };
    let stall = line.ns..line.ns.saturating_add(length_ns);
    let matters = operations.iter().any(|operation| covers_a_quarter(&stall, operation));
    let class = if matters { "" } else { "minor" };
    Event { end_ns: Some(stall.end), class, ..Event::of_mark(Kind::Stall, line) }
}

fn covers_a_quarter(stall: &Range<u64>, operation: &Operation) -> bool {
    let (from_ns, to_ns) = (operation.invoke.ns, operation.complete.ns);
    let shared_ns = stall.end.min(to_ns).saturating_sub(stall.start.max(from_ns));
    shared_ns > to_ns.saturating_sub(from_ns) / 4
}
