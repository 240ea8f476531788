//! The differences between two runs.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::SmolStr;
use wrack_history::duration::seconds;
use wrack_history::fault::ResolvedFault;
use wrack_history::{Judgement, Operation, Run, Trace};
use wrack_plain_text::operation::sentence;
use wrack_plain_text::text;
use wrack_runner::determinism;

/// The maximum number of differences of one kind.
const SHOWN_MAX: usize = 10;

/// The differences, one line each, from the scenario to the results; empty if there are none.
pub fn differences(a: &Run, b: &Run) -> Vec<String> {
    let mut lines = Vec::new();
    let mut field = |what: &str, a: &dyn ToString, b: &dyn ToString| {
        let (a, b) = (a.to_string(), b.to_string());
        if a != b {
            lines.push(format!("{what}: {a} | {b}"));
        }
    };
    field("scenario", &a.scenario, &b.scenario);
    field("scenario file", &a.scenario_hash, &b.scenario_hash);
    field("variant", &a.variant, &b.variant);
    field("seed", &a.seed, &b.seed);
    field("engine", &a.engine, &b.engine);
    field("verdict", &a.verdict, &b.verdict);
    field("trace hash", &a.trace_hash, &b.trace_hash);
    lines.extend(compare("guarantee", [a, b].map(judged), String::clone, "none"));
    lines.extend(compare("fault", [a, b].map(faults), String::clone, "none"));
    let name = |(number, client): &(u64, u32)| format!("{number} of client {client}");
    lines.extend(compare("operation", [a, b].map(operations), name, "not invoked"));
    // The version can explain a difference, but is none.
    if !lines.is_empty() && a.wrack_version != b.wrack_version {
        lines.insert(0, format!("version of Wrack: {} | {}", a.wrack_version, b.wrack_version));
    }
    lines
}

/// The first event that differs, with the one before it; `None` if the traces are equal. Nodes have these names.
pub fn first_event(a: &Trace, b: &Trace, names: &[SmolStr]) -> Option<Vec<String>> {
    let line = |trace: &Trace, index: usize| match index < trace.events.len() {
        true => determinism::line(trace, index, names),
        false => "the trace has ended".into(),
    };
    let length = a.events.len().max(b.events.len());
    let differs = |at: &usize| {
        a.events.get(*at) != b.events.get(*at) || a.contents.get(*at) != b.contents.get(*at)
    };
    let first = (0..length).find(differs)?;
    let mut lines = vec![format!("event {first} is the first that differs")];
    if first > 0 {
        lines.push(format!("  both: {}", line(a, first - 1)));
    }
    lines.push(format!("  one:   {}", line(a, first)));
    lines.push(format!("  other: {}", line(b, first)));
    Some(lines)
}

/// The result of each guarantee. Explanations are left out, because their words differ between versions.
fn judged(run: &Run) -> BTreeMap<String, String> {
    let one = |judgement: &Judgement| {
        let first = judgement.anomalies.first().map(|first| {
            let key = first.key.as_ref().map(|key| format!(" on {key}")).unwrap_or_default();
            let at = first.at_ns.map(|ns| format!(" at {}", seconds(ns))).unwrap_or_default();
            format!("{key}{at}, by the operations {:?}", first.operations)
        });
        let result = format!("{}{}", judgement.verdict, first.unwrap_or_default());
        (text::name_of(&judgement.code), result)
    };
    run.judgements.iter().map(one).collect()
}

fn faults(run: &Run) -> BTreeMap<String, String> {
    let one =
        |fault: &ResolvedFault| (format!("{}.{}", fault.id, fault.occurrence), fault_words(fault));
    run.faults.iter().map(one).collect()
}

fn fault_words(fault: &ResolvedFault) -> String {
    let time = |ns: Option<u64>| ns.map_or_else(|| "never".into(), seconds);
    let (from, to) = (time(fault.injected_ns), time(fault.healed_ns));
    let ResolvedFault { kind, effect, unit, .. } = fault;
    // A result of an earlier release has only these words.
    let detail = wrack_plain_text::fault::stored::words(&fault.detail);
    format!("{kind} ({detail}) from {from} to {to}, {effect} {unit}")
}

/// The items that differ between two runs. `absent` stands for an item that a run lacks.
fn compare<K: Ord>(
    what: &str,
    [a, b]: [BTreeMap<K, String>; 2],
    name: impl Fn(&K) -> String,
    absent: &str,
) -> Vec<String> {
    let keys = BTreeSet::from_iter(a.keys().chain(b.keys()));
    let differing = Vec::from_iter(keys.into_iter().filter(|key| a.get(*key) != b.get(*key)));
    let mut lines = Vec::new();
    for key in differing.iter().take(SHOWN_MAX) {
        let [one, other] = [&a, &b].map(|items| items.get(*key).map_or(absent, String::as_str));
        lines.push(format!("{what} {}: {one} | {other}", name(key)));
    }
    if differing.len() > SHOWN_MAX {
        lines.push(format!("… {} more {what}s differ", differing.len() - SHOWN_MAX));
    }
    lines
}

/// The operations of a run, by their number and their client.
fn operations(run: &Run) -> BTreeMap<(u64, u32), String> {
    let one = |one: &Operation| {
        let number = one.id / u64::from(run.clients.max(1));
        let words = format!("{} {}", seconds(one.invoke.ns), sentence(one, run));
        ((number, one.client(run.clients) + 1), words)
    };
    run.history.operations.iter().map(one).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::trace::EventContent;
    use wrack_history::{TraceEvent, TraceKind};

    use super::*;

    #[test]
    fn runs_that_are_the_same_have_no_differences() {
        let run = Run { seed: 3, ..Run::default() };
        let of_later_version = Run { wrack_version: "9.0.0".into(), ..run.clone() };
        assert!(differences(&run, &of_later_version).is_empty());
        let other = Run { seed: 4, ..Run::default() };
        assert_eq!(differences(&run, &other), ["seed: 3 | 4"]);
    }

    #[test]
    fn the_first_event_that_differs_is_shown_with_the_one_before() {
        let event = |ns| TraceEvent { ns, detail: 0, kind: TraceKind::Timer, node: 0, peer: 0 };
        let trace = |times: &[u64]| Trace {
            events: times.iter().map(|ns| event(*ns)).collect(),
            contents: times
                .iter()
                .map(|ns| EventContent::Timer(format!("at {ns}").into()))
                .collect(),
            ..Trace::default()
        };
        assert_eq!(first_event(&trace(&[1, 2]), &trace(&[1, 2]), &[]), None);
        let lines = first_event(&trace(&[1, 2, 3]), &trace(&[1, 2]), &[]).unwrap();
        assert_eq!(lines[0], "event 2 is the first that differs");
        assert!(lines[1].contains("at 2") && lines[2].contains("at 3"));
        assert_eq!(lines[3], "  other: the trace has ended");
    }
}
