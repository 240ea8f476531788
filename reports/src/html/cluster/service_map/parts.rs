//! What the box of each part says over time.

use std::ops::Range;

use wrack_history::action::{is_in_charge, own_role};
use wrack_history::call_graph::{PartSummary, PartType};
use wrack_history::service_map::{MappedPart, ServiceMap};
use wrack_history::{Run, SmolStr};

use super::super::track::{Binding, Bindings, Track, lines_max};
use super::super::{ActiveFault, links};
use crate::plot::nodes::{State, spans};
use crate::text;

pub(super) struct PartView {
    pub(super) name: String,
    /// `service × 3`
    pub(super) kind: String,
    pub(super) class: Binding,
    /// Each line's class and text.
    pub(super) lines: Vec<(&'static str, Binding)>,
    /// The largest number of those lines that have a text at the same time.
    pub(super) lines_max: usize,
}

/// A line with a longer name of a node would not fit the box.
const NODE_CHARS_MAX: usize = 10;

/// A node of the part, and its state for some time.
type NodeSpan<'a> = (Range<u64>, (&'a SmolStr, State));

impl PartView {
    pub(super) fn new(
        run: &Run,
        map: &ServiceMap,
        part: &MappedPart,
        faults: &[ActiveFault<'_>],
        bindings: &mut Bindings,
    ) -> Self {
        let summary = &part.summary;
        let states = states(run, summary);
        let down = absent(&states, &State::Crashed, "down", summary);
        let paused = absent(&states, &State::Paused, "paused", summary);
        let saturated = saturation(run, summary);
        let faults = fault_tags(run, summary, faults);
        let classes = [
            class_while(&down, "is-down"),
            class_while(&paused, "is-down"),
            class_while(&saturated, "is-saturated"),
            class_while(&faults, "is-faulty"),
        ];
        let names = ["detail", "detail", "detail", "warning", "alarm", "alarm", "warning"];
        let [busy, queued] = usage(map, part);
        let lines = [leader(&states, summary), busy, queued, saturated, down, paused, faults];
        let lines_max = lines_max(&lines);
        let lines = names.into_iter().zip(lines).filter(|(_, line)| !line.is_empty());
        Self {
            name: text::label(&summary.name),
            kind: kind(summary),
            lines: lines.map(|(class, line)| (class, bindings.bind(line))).collect(),
            lines_max,
            class: bindings.bind(Track::joined(&classes, " ")),
        }
    }
}

pub(super) fn kind(part: &PartSummary) -> String {
    let noun = match part.kind {
        PartType::Balancer => "balancer",
        PartType::Service => "service",
        PartType::Cache => "cache",
        PartType::Queue => "queue",
        PartType::External => "external",
        PartType::Store => "store",
        PartType::Relay => "outbox relay",
    };
    match part.nodes.len() {
        0 | 1 => noun.into(),
        count => format!("{noun} · {count} nodes"),
    }
}

fn class_while(track: &Track, class: &str) -> Track {
    let class_at = |ns| if track.at(ns).is_empty() { String::new() } else { class.to_owned() };
    track.times().map(|ns| (ns, class_at(ns))).collect()
}

fn states<'a>(run: &'a Run, part: &PartSummary) -> Vec<NodeSpan<'a>> {
    let mut states = Vec::new();
    for node in part.nodes.clone() {
        let Some(name) = run.nodes.get(usize::from(node)) else { break };
        let own = spans(&run.facts, node, u64::MAX).into_iter();
        let notable = own.filter(|span| span.state != State::Up);
        states.extend(notable.map(|span| (span.from_ns..span.to_ns, (name, span.state))));
    }
    states
}

/// `✕ api-2 down`, `✕ 2 of 3 down`.
fn absent(states: &[NodeSpan<'_>], absence: &State, word: &str, part: &PartSummary) -> Track {
    Track::from_spans(states, |active| {
        let nodes = Vec::from_iter(active.iter().filter(|(_, state)| state == absence));
        match nodes[..] {
            [] => String::new(),
            _ if part.nodes.len() == 1 => format!("✕ {word}"),
            [(name, _)] if name.len() <= NODE_CHARS_MAX => {
                format!("✕ {} {word}", text::label(name))
            }
            _ => format!("✕ {} of {} {word}", nodes.len(), part.nodes.len()),
        }
    })
}

/// The nodes that claim an exclusive role: `leader: db-2`. A part with one node has nobody else to choose.
fn leader(states: &[NodeSpan<'_>], part: &PartSummary) -> Track {
    if part.nodes.len() == 1 {
        return Track::default();
    }
    Track::from_spans(states, |active| {
        let mut role = "";
        let mut names = Vec::new();
        for (name, state) in active {
            let State::Role(claimed, _) = state else { continue };
            if is_in_charge(claimed) {
                role = own_role(claimed);
                let number = name.rsplit('-').next().filter(|_| name.len() > NODE_CHARS_MAX);
                names.push(
                    number.map_or_else(|| text::label(name), |number| format!("node {number}")),
                );
            }
        }
        if names.is_empty() { String::new() } else { format!("{role}: {}", names.join(", ")) }
    })
}

/// The utilisation and the queue of the busiest node.
fn usage(map: &ServiceMap, part: &MappedPart) -> [Track; 2] {
    let starts = || map.intervals().map(|(from_ns, _)| from_ns);
    let end = || [(map.end_ns, String::new())];
    let busy = part.busy_percent.iter().map(|percent| format!("{percent}% busy"));
    let queued = part.queue_max.iter().map(|length| match length {
        0 => String::new(),
        _ => format!("{} queued", text::count(*length)),
    });
    [starts().zip(busy).chain(end()).collect(), starts().zip(queued).chain(end()).collect()]
}

fn saturation(run: &Run, part: &PartSummary) -> Track {
    let nodes = run.usage.nodes.iter().filter(|usage| part.nodes.contains(&usage.node));
    let overloads = nodes.flat_map(|usage| &usage.overloads);
    let spans = Vec::from_iter(overloads.map(|overload| (overload.from_ns..overload.to_ns(), ())));
    Track::from_spans(&spans, |active| match active.len() {
        0 => String::new(),
        count if count == part.nodes.len() => "▲ saturated".into(),
        count => format!("▲ {count} of {} saturated", part.nodes.len()),
    })
}

/// The faults that hit any of its nodes: `F1 slow-worker`.
fn fault_tags(run: &Run, part: &PartSummary, faults: &[ActiveFault<'_>]) -> Track {
    let names =
        Vec::from_iter(part.nodes.clone().filter_map(|node| run.nodes.get(usize::from(node))));
    let mut spans = Vec::new();
    for active in faults {
        if active.fault.nodes.iter().any(|name| names.contains(&name)) {
            let tag = format!("{} {}", active.label, active.fault.kind);
            spans.extend(links::phases(active).into_iter().map(|time| (time, tag.clone())));
        }
    }
    Track::from_spans(&spans, |active| {
        Vec::from_iter(active.iter().map(|tag| tag.as_str())).join(", ")
    })
}
