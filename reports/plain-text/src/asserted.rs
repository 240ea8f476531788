//! What a running system asserts: the invariants of its description, and the assertions inside its programs.

use std::collections::BTreeMap;

use wrack_guarantees::Code;
use wrack_history::event::{Assertion, Event, EventKind, Sampled, Settling};
use wrack_history::{Anomaly, Fact, FactRecord, Run, SmolStr};

use crate::document::{Line, Tone};
use crate::members::Summary;
use crate::{text, trail};

/// A line for each invariant. One that broke has the messages and lines of logs that contain the values of its row.
pub fn invariants(run: &Run) -> Vec<Summary> {
    let event = |event: &Event| {
        let EventKind::Sampled(sampled) = &event.kind else { return None };
        let Sampled { name, samples, unanswered, holds, settling } = sampled.clone();
        let samples = text::counted(samples, "samples");
        let mut words = match settling {
            Some(Settling { unfinished_ns: Some(_), finished_ns: Some(ns) }) => {
                format!("\"{name}\" held after {} and {samples}", text::short_duration(ns))
            }
            _ if holds => format!("\"{name}\" held in {samples}"),
            _ if has_failed(run, &name) => format!("\"{name}\" FAILED after {samples}"),
            _ => format!("\"{name}\" is unknown after {samples}"),
        };
        if unanswered > 0 {
            words += &format!("; {} more had no answer", text::count(unanswered));
        }
        let lines = trail::lines(run, &name);
        Some(Summary { words, lines })
    };
    let mut events = Vec::from_iter(run.events.iter().filter_map(event));
    events.sort_by(|one, other| one.words.cmp(&other.words));
    events
}

/// The name of the invariant or assertion whose violation is this anomaly, if it is one.
pub fn name<'a>(run: &'a Run, anomaly: &Anomaly) -> Option<&'a SmolStr> {
    let is_its =
        |record: &FactRecord| anomaly.code == Code::Assert && Some(record.ns) == anomaly.at_ns;
    run.facts.iter().find_map(|record| match &record.fact {
        Fact::AssertionFailed { name, .. } if is_its(record) => Some(name),
        _ => None,
    })
}

/// The assertions of programs by their names, each as far as any program has reached it.
fn assertions(run: &Run) -> BTreeMap<SmolStr, Assertion> {
    let mut all = BTreeMap::<SmolStr, Assertion>::new();
    for event in &run.events {
        let EventKind::Assertion(one) = &event.kind else { continue };
        all.entry(one.name.clone()).or_insert_with(|| one.clone()).is_reached |= one.is_reached;
    }
    all
}

/// The names of those that some run should reach, and that this one did not.
pub fn unreached(run: &Run) -> impl Iterator<Item = SmolStr> {
    let all = assertions(run).into_values();
    all.filter(|one| one.is_required && !one.is_reached).map(|one| one.name)
}

/// A line for each assertion, first those that need attention. The others are only counted, unless `is_whole`.
pub fn lines(run: &Run, is_whole: bool) -> Vec<Line> {
    let (mut lines, mut others) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for Assertion { name, place, is_situation, is_required, is_reached } in
        assertions(run).into_values()
    {
        let line = |tone: Tone, state: &str| {
            Line::styled(tone, state).pad_to(13).text(format!("{name} ({place})"))
        };
        match () {
            () if has_failed(run, &name) => lines.push(line(Tone::Bad, "FAILED")),
            () if is_required && !is_reached => lines.push(line(Tone::Doubt, "not reached")),
            () => {
                let state = if is_situation { "reached" } else { "passed" };
                others.entry(state).or_default().push(line(Tone::Good, state));
            }
        }
    }
    lines.sort_by_cached_key(Line::to_string);
    for (state, all) in others {
        if is_whole {
            lines.extend(all);
        } else {
            let count = text::counted(all.len() as u64, "assertions");
            lines.push(Line::styled(Tone::Good, state).pad_to(13).text(count));
        }
    }
    lines
}

fn has_failed(run: &Run, wanted: &str) -> bool {
    let is_it = |fact: &Fact| matches!(fact, Fact::AssertionFailed { name, .. } if name == wanted);
    run.facts.iter().any(|record| is_it(&record.fact))
}
