//! Keeps the stacks of a run as events.

use std::collections::BTreeSet;

use wrack_history::event::{Event, EventKind};
use wrack_history::rewrite::Rewrite;
use wrack_history::stack::Passed;
use wrack_plain_text::stack;
use wrack_runner::Record;
use wrack_scenario::Secrets;
use wrack_virtual_time::{Place, Report, Struck};

use super::layout::Layout;

/// The words for a place tell it from at most this many others.
const TWINS_MAX: usize = 32;

/// Adds where faults hit members, where their threads stood at the end, the call sites that members passed, and a note on each reason why frames are missing.
pub(super) fn keep(record: &mut Record, report: &Report, layout: &Layout, secrets: &Secrets) {
    let shown = |text: &str| secrets.mask(&layout.recognisable(text));
    let mut reasons = BTreeSet::new();
    for Struck { ns, host, backtrace } in &report.stacks.struck {
        let ns = ns.saturating_sub(report.span_ns.0);
        let mut backtrace = backtrace.clone();
        backtrace.rewrite(&shown);
        reasons.extend(backtrace.stack.missing.iter().map(stack::missing_with_remedy));
        let later = record.events.iter().position(|event| event.ns > ns);
        let event = Event { ns, node: host.0, kind: EventKind::Stack(backtrace) };
        record.events.insert(later.unwrap_or(record.events.len()), event);
    }
    let threads = &mut record.recording.trace.threads;
    threads.clone_from(&report.stacks.threads);
    threads.iter_mut().for_each(|group| group.stack.rewrite(&shown));
    record.note(reasons.iter().map(|why| EventKind::Note(format!("stacks: {why}").into())));
    let passed = |Place { id, act, count, stack }: &Place| {
        let is_alike = |other: &&Place| {
            other.act == *act && other.stack.frames.first() == stack.frames.first()
        };
        let alike = report.stacks.places.iter().filter(is_alike).take(TWINS_MAX);
        let words = shown(&stack::words_apart(stack, alike.map(|other| &other.stack))).into();
        let named = stack.frames.iter().filter(|frame| !frame.function.is_empty());
        let functions = named.map(|frame| shown(&frame.function).into()).collect();
        let program = shown(&stack.program).into();
        EventKind::Place(Passed { id: *id, act: *act, count: *count, words, program, functions })
    };
    record.note(report.stacks.places.iter().map(passed));
}
