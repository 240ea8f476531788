//! Readable names for what a comparison varies: "partition duration" for `fault.0.for`.

use std::collections::BTreeSet;

use wrack_history::comparison::{ComparedKey, Comparison, Point};
use wrack_scenario::ALTERNATIVE;

use crate::text;

/// A longer title describes its alternative, and does not work as a name.
const TITLE_CHARS_MAX: usize = 28;

/// The heading of an axis. Two axes with the same readable name show their keys instead.
pub(crate) fn axis_name(comparison: &Comparison, axis: usize) -> String {
    let name = readable(&comparison.axes[axis]);
    let is_ambiguous = comparison.axes.iter().filter(|other| readable(other) == name).count() > 1;
    text::label(if is_ambiguous { &comparison.axes[axis].key } else { &name })
}

fn readable(axis: &ComparedKey) -> String {
    let parts = Vec::from_iter(axis.key.split('.'));
    let subject = axis.subject.as_deref().unwrap_or(parts[0]);
    let name = match parts[..] {
        [.., "environment" | "args" | "headers", name] => return name.into(),
        [ALTERNATIVE] | [_, "name"] => subject.into(),
        ["fault", _, "kind"] => "fault".into(),
        ["fault", _, "for"] => format!("{subject} duration"),
        ["fault", _, "at"] => format!("{subject} start time"),
        ["fault", _, "every"] => format!("{subject} interval"),
        ["fault", _, "times"] => format!("{subject} count"),
        ["fault", _, "messages"] => format!("{subject} scope"),
        ["slo", _, "at_least" | "at_most"] => format!("{subject} target"),
        ["phases", "faults"] => "fault phase".into(),
        ["phases", "quiet"] => "quiet phase".into(),
        ["workload", "rate"] => "request rate".into(),
        ["client", name @ ("attempts" | "backoff")]
        | ["design" | "system" | "workload", name]
        | ["network", name @ "client_latency"] => name.into(),
        _ => {
            let words = parts[1..].iter().copied().filter(|part| part.parse::<usize>().is_err());
            Vec::from_iter([subject].into_iter().chain(words)).join(" ")
        }
    };
    name.replace('_', " ")
}

/// The name of an axis' value at this index.
pub(crate) fn value_name(comparison: &Comparison, axis: usize, index: usize) -> String {
    name_of_value(comparison, axis, &comparison.axes[axis].values[index])
}

/// The names of a configuration's values, one for each axis.
pub(crate) fn value_names(comparison: &Comparison, point: &Point) -> Vec<String> {
    let values = point.values.iter().enumerate();
    values.map(|(axis, value)| name_of_value(comparison, axis, value)).collect()
}

fn name_of_value(comparison: &Comparison, axis: usize, value: &str) -> String {
    if selects_messages(&comparison.axes[axis]) {
        return match value {
            "all" => "all traffic".into(),
            "peers" => "node-to-node traffic".into(),
            "requests" | "responses" => format!("client {value}"),
            kind => format!("{} messages", text::label(kind)),
        };
    }
    text::label(short_title(comparison, axis, value).unwrap_or(value))
}

/// The title of an alternative, if it is short and no other alternative has it.
fn short_title<'a>(comparison: &'a Comparison, axis: usize, value: &str) -> Option<&'a str> {
    if comparison.axes[axis].key != ALTERNATIVE {
        return None;
    }
    let points = &comparison.points;
    let title = points.iter().find(|point| point.values[axis] == value)?.title.as_deref()?;
    let namesakes = points
        .iter()
        .filter(|point| point.title.as_deref() == Some(title) || point.values[axis] == title);
    let namesakes = BTreeSet::from_iter(namesakes.map(|point| &point.values[axis]));
    (namesakes.len() == 1 && title.chars().count() <= TITLE_CHARS_MAX).then_some(title)
}

/// Whether the axis selects the messages that a fault affects.
pub(super) fn selects_messages(axis: &ComparedKey) -> bool {
    axis.key.starts_with("fault.") && axis.key.ends_with(".messages")
}

/// Whether the values are candidates that can be the subject of a sentence, such as designs.
pub(super) fn has_candidates(axis: &ComparedKey) -> bool {
    matches!(axis.key.as_str(), ALTERNATIVE | "variant" | "design.name")
}

/// A configuration in a few words: `lease 5s`, or `raft, request rate 30/s`.
pub(crate) fn configuration_name(comparison: &Comparison, point: &Point) -> String {
    let mut parts = value_names(comparison, point);
    for (index, axis) in comparison.axes.iter().enumerate() {
        if !has_candidates(axis) && !selects_messages(axis) {
            parts[index] = format!("{} {}", axis_name(comparison, index), parts[index]);
        }
    }
    parts.join(", ")
}
