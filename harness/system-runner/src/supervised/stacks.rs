//! Keeps the stacks of a run: as facts for its result, and as lines for the logs of its members.

use std::collections::BTreeSet;

use wrack_history::fact::Observed;
use wrack_history::picture::Mark;
use wrack_history::stack::{FaultBacktrace, Frame, Passed};
use wrack_history::{FactRecord, SmolStr};
use wrack_plain_text::stack;
use wrack_runner::Record;
use wrack_scenario::Secrets;
use wrack_virtual_time::{Place, Report, Struck};

use super::layout::Layout;

/// The words for a place tell it from at most this many others.
const TWINS_MAX: usize = 32;

/// Adds the facts, and returns the lines.
pub(super) fn keep(
    record: &mut Record,
    report: &Report,
    layout: &Layout,
    secrets: &Secrets,
) -> Vec<Mark> {
    let shown = |text: &str| SmolStr::from(secrets.mask(&layout.recognisable(text)));
    let (mut lines, mut lacks) = (Vec::new(), BTreeSet::new());
    for Struck { ns, host, backtrace } in &report.stacks.struck {
        let (ns, node, mut backtrace) =
            (ns.saturating_sub(report.span_ns.0), host.0, backtrace.clone());
        for Frame { function, file, code, .. } in &mut backtrace.stack.frames {
            [function, file, code].into_iter().for_each(|text| *text = shown(text));
        }
        (backtrace.stack.program, backtrace.stack.lack) =
            (shown(&backtrace.stack.program), shown(&backtrace.stack.lack));
        lines.extend(told(&backtrace).map(|text| Mark { ns, node, text: text.into() }));
        lacks.insert(backtrace.stack.lack.clone());
        let facts = &mut record.recording.facts;
        let later = facts.iter().position(|fact| fact.ns > ns).unwrap_or(facts.len());
        facts.insert(later, FactRecord { ns, node, fact: Observed::Stack(backtrace).into() });
    }
    lacks.remove("");
    record.note(lacks.iter().map(|lack| Observed::Note(format!("stacks: {lack}").into())));
    let passed = |Place { id, act, count, stack }: &Place| {
        let is_alike = |other: &&Place| {
            other.act == *act && other.stack.frames.first() == stack.frames.first()
        };
        let alike = report.stacks.places.iter().filter(is_alike).take(TWINS_MAX);
        let words = shown(&stack::words_apart(stack, alike.map(|other| &other.stack)));
        Observed::Place(Passed { id: *id, act: *act, count: *count, words })
    };
    record.note(report.stacks.places.iter().map(passed));
    lines
}

fn told(backtrace: &FaultBacktrace) -> impl Iterator<Item = String> {
    let first = format!("wrack: {}", stack::heading(backtrace));
    let frames =
        stack::lines(&backtrace.stack).into_iter().map(|line| format!("wrack:     {line}"));
    [first].into_iter().chain(frames)
}

/// `, in flush (log.c:12)` for the stall with this position, if the program's own code was in progress.
pub(super) fn of_stall(report: &Report, position: usize, secrets: &Secrets) -> String {
    let stack = report.stacks.stalls.get(position).filter(|stack| !stack.frames.is_empty());
    stack.map(|stack| format!(", {}", secrets.mask(&stack::words(stack)))).unwrap_or_default()
}
