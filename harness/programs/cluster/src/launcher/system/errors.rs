//! Groups the errors in the logs of members, and finds what the description forbids there.

use std::collections::BTreeMap;

use wrack_history::event::{ErrorClass, Errors, Event, EventKind};
use wrack_history::sort::OrderBy;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};
use wrack_redaction::Redactor;
use wrack_runner::Record;
use wrack_scenario::System;
use wrack_scenario::system::{ANY_ERROR, forbidden_assertion};

use super::log_errors::{self, Found};

/// The number of groups of one member. The rarest of the others become one more group.
const GROUPS_MAX: usize = 30;
const CHARS_MAX: usize = 300;

/// Adds an event for each group of errors of each member, and a failed assertion for each forbidden text that occurs.
/// The record must not be redacted yet.
pub(super) fn add_from_logs(system: &System, record: &mut Record) {
    for node in 0..system.nodes.len() as NodeIndex {
        let found = log_errors::find(record.logs.iter().filter(|line| line.node == node));
        for (ns, errors) in limited(grouped(found, &record.redactor)) {
            let later = record.events.partition_point(|earlier| earlier.ns <= ns);
            record.events.insert(later, Event { ns, node, kind: EventKind::Errors(errors) });
        }
    }
    for text in &system.forbidden {
        let Some(fact) = violation(&system.secrets.reveal(text), record) else { continue };
        let facts = &mut record.recording.facts;
        facts.insert(facts.partition_point(|earlier| earlier.ns <= fact.ns), fact);
    }
}

/// The groups with the time of their first error.
fn grouped(all: Vec<Found>, redactor: &Redactor) -> Vec<(u64, Errors)> {
    let short = |line: &String| clipped(line, redactor);
    let mut groups = BTreeMap::new();
    for Found { ns, class, title, lines } in all {
        let first = || {
            let (title, lines) = (short(&title), lines.iter().map(short).collect());
            (ns, Errors { class, title, lines, count: 0, last_ns: ns })
        };
        let (_, group) = groups.entry((class, Errors::shape(class, &title))).or_insert_with(first);
        (group.count, group.last_ns) = (group.count + 1, ns);
    }
    groups.into_values().collect()
}

fn limited(mut groups: Vec<(u64, Errors)>) -> Vec<(u64, Errors)> {
    groups.order_by(|(ns, group)| (group.class, std::cmp::Reverse(group.count), *ns));
    let mut others = groups.split_off(GROUPS_MAX.min(groups.len()));
    others.order_by(|(ns, _)| *ns);
    let mut others = others.into_iter();
    if let Some((ns, first)) = others.next() {
        let title = format!("various others, the first: {}", first.title).into();
        let all = others.fold(Errors { title, ..first }, |all, (_, one)| Errors {
            count: all.count + one.count,
            last_ns: all.last_ns.max(one.last_ns),
            ..all
        });
        groups.push((ns, all));
    }
    groups
}

/// The first occurrence of a forbidden text.
fn violation(text: &str, record: &Record) -> Option<FactRecord> {
    let Record { events, logs, redactor, .. } = record;
    let is_any = text == ANY_ERROR;
    let errors = events.iter().filter_map(|one| {
        let errors = one.errors().filter(|errors| {
            ![ErrorClass::Command, ErrorClass::Unanswered].contains(&errors.class)
        })?;
        Some((one.ns, one.node, &errors.title))
    });
    let lines = logs.iter().filter_map(|one| Some((one.ns, one.node, one.output()?)));
    let all = errors.chain(lines.filter(|_| !is_any));
    let found = all.filter(|(.., line)| is_any || line.contains(text));
    let (ns, node, line) = found.min_by_key(|(ns, ..)| *ns)?;
    let name = forbidden_assertion(&redactor.mask(text));
    let message = clipped(line.trim(), redactor);
    let fact = Fact::assertion_failed(name, message);
    Some(FactRecord { ns, node, fact })
}

fn clipped(line: &str, redactor: &Redactor) -> SmolStr {
    let beginning = redactor.beginning(line, CHARS_MAX);
    if beginning == line { line.into() } else { format!("{beginning}…").into() }
}

#[cfg(test)]
mod tests {
    use wrack_history::event::LogLine;

    use super::*;

    #[test]
    fn every_error_is_counted_however_many_groups_there_are() {
        let letters = ('a'..='z').flat_map(|one| ['x', 'y'].map(|two| format!("ERROR {one}{two}")));
        let texts = letters.chain((0..5).map(|order| format!("ERROR no order {order}")));
        let logs =
            Vec::from_iter((0..).zip(texts).map(|(ns, text)| LogLine::from_output(ns, 0, text)));
        let groups = limited(grouped(log_errors::find(&logs), &Redactor::default()));
        let counts = Vec::from_iter(groups.iter().map(|(ns, group)| (*ns, group.count)));
        assert_eq!((counts.len(), counts[0], counts[GROUPS_MAX]), (31, (52, 5), (29, 23)));
    }
}
