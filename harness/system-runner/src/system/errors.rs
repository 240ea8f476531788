//! Groups the errors in the logs of members, and finds what the description forbids there.

use std::collections::BTreeMap;

use wrack_checkers::{Errors, Monitored};
use wrack_history::picture::Mark;
use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr};
use wrack_redaction::Redactor;
use wrack_runner::Record;
use wrack_scenario::System;
use wrack_scenario::system::ANY_ERROR;

use super::log_errors::{self, Found};

/// The number of groups of one member. The rarest of the others become one more group.
const GROUPS_MAX: usize = 30;
const CHARS_MAX: usize = 300;

/// A fact for each group of errors of each member, and a failed assertion for each forbidden text that occurs.
/// The record must not be redacted yet.
pub(super) fn from_logs(system: &System, record: &Record) -> Vec<FactRecord> {
    let Record { logs, redactor, .. } = record;
    let facts = &record.recording.facts;
    let mut new = Vec::new();
    for node in 0..system.nodes.len() as NodeIndex {
        let found = log_errors::find(of_programs(logs).filter(|line| line.node == node));
        let record = |(ns, errors)| FactRecord { ns, node, fact: Monitored::Errors(errors).into() };
        new.extend(limited(grouped(found, redactor)).into_iter().map(record));
    }
    let errors = Monitored::all(facts).chain(Monitored::all(&new)).filter_map(|(record, found)| {
        let Monitored::Errors(Errors { title, .. }) = found else { return None };
        Some(Mark { ns: record.ns, node: record.node, text: title })
    });
    let errors = Vec::from_iter(errors);
    new.extend(
        system
            .forbidden
            .iter()
            .filter_map(|text| violation(&system.secrets.reveal(text), &errors, record)),
    );
    new
}

/// The lines that the programs have written. Wrack begins its own, such as those of stalls, with its name.
pub(super) fn of_programs(logs: &[Mark]) -> impl Iterator<Item = &Mark> {
    logs.iter().filter(|line| !line.text.starts_with("wrack: "))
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
    groups.sort_by_key(|(ns, group)| (group.class, std::cmp::Reverse(group.count), *ns));
    let mut others = groups.split_off(GROUPS_MAX.min(groups.len()));
    others.sort_by_key(|(ns, _)| *ns);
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
fn violation(text: &str, errors: &[Mark], record: &Record) -> Option<FactRecord> {
    let Record { logs, redactor, .. } = record;
    let is_any = text == ANY_ERROR;
    let lines = errors.iter().chain(of_programs(logs).filter(|_| !is_any));
    let first = lines.filter(|line| is_any || line.text.contains(text)).min_by_key(|one| one.ns)?;
    let text = redactor.mask(text);
    let name = if is_any { "no error occurs".into() } else { format!("{text} never occurs") };
    let message = clipped(first.text.trim(), redactor);
    let fact = Fact::AssertionFailed { name: name.into(), message };
    Some(FactRecord { ns: first.ns, node: first.node, fact })
}

fn clipped(line: &str, redactor: &Redactor) -> SmolStr {
    let beginning = redactor.beginning(line, CHARS_MAX);
    if beginning == line { line.into() } else { format!("{beginning}…").into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_error_is_counted_however_many_groups_there_are() {
        let letters = ('a'..='z').flat_map(|one| ['x', 'y'].map(|two| format!("ERROR {one}{two}")));
        let texts = letters.chain((0..5).map(|order| format!("ERROR no order {order}")));
        let logs = Vec::from_iter((0..).zip(texts).map(|(ns, text)| Mark {
            ns,
            node: 0,
            text: text.into(),
        }));
        let groups = limited(grouped(log_errors::find(&logs), &Redactor::default()));
        let counts = Vec::from_iter(groups.iter().map(|(ns, group)| (*ns, group.count)));
        assert_eq!((counts.len(), counts[0], counts[GROUPS_MAX]), (31, (52, 5), (29, 23)));
    }
}
