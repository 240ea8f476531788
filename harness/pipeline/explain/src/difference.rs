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
    lines.extend(of_names("guarantee", &judged(a), &judged(b)));
    lines.extend(of_names("fault", &faults(a), &faults(b)));
    lines.extend(operations(a, b));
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

/// The differences between two lists of named items.
fn of_names(what: &str, a: &BTreeMap<String, String>, b: &BTreeMap<String, String>) -> Vec<String> {
    let names: BTreeSet<&String> = a.keys().chain(b.keys()).collect();
    let differ: Vec<&String> =
        names.into_iter().filter(|name| a.get(*name) != b.get(*name)).collect();
    let words = |of: &BTreeMap<String, String>, name: &String| {
        of.get(name).cloned().unwrap_or_else(|| "none".into())
    };
    let shown = differ.iter().take(SHOWN_MAX);
    let line = |name: &&String| format!("{what} {name}: {} | {}", words(a, name), words(b, name));
    let mut lines: Vec<String> = shown.map(line).collect();
    lines.extend(more(differ.len(), &format!("{what}s")));
    lines
}

fn more(count: usize, what: &str) -> Option<String> {
    (count > SHOWN_MAX).then(|| format!("… {} more {what} differ", count - SHOWN_MAX))
}

/// Compares operations with the same client and number.
fn operations(a: &Run, b: &Run) -> Vec<String> {
    let by_name = |run: &Run| -> BTreeMap<(u64, u32), String> {
        let one = |one: &Operation| {
            let number = one.id / u64::from(run.clients.max(1));
            let (at, words) = (seconds(one.invoke.ns), sentence(one, run));
            ((number, one.client(run.clients)), format!("{at} {words}"))
        };
        run.history.operations.iter().map(one).collect()
    };
    let (here, there) = (by_name(a), by_name(b));
    let names: BTreeSet<&(u64, u32)> = here.keys().chain(there.keys()).collect();
    let differ: Vec<_> =
        names.into_iter().filter(|name| here.get(*name) != there.get(*name)).collect();
    let words = |of: &BTreeMap<(u64, u32), String>, name: &(u64, u32)| {
        of.get(name).cloned().unwrap_or_else(|| "not invoked".into())
    };
    let line = |name: &&(u64, u32)| {
        let (number, client) = (name.0, name.1 + 1);
        let (one, other) = (words(&here, name), words(&there, name));
        format!("operation {number} of client {client}: {one} | {other}")
    };
    let mut lines: Vec<String> = differ.iter().take(SHOWN_MAX).map(line).collect();
    lines.extend(more(differ.len(), "operations"));
    lines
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
