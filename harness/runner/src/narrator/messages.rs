//! Messages around an anomaly, and the facts that nodes reported at that time.
//!
//! Source: Lamport, "Time, clocks, and the ordering of events", 1978, figure 1.

use std::collections::BTreeMap;

use wrack_history::picture::{Mark, Message, SpaceTime};
use wrack_history::{Anomaly, FactRecord, Operation, Run, TraceEvent, TraceKind};
use wrack_plain_text::fact::predicate;
use wrack_plain_text::{operation, text, trail};

use super::step::is_of_node;
use super::{SHOWN_MAX, Timeline, named};

const MESSAGES_MAX: usize = 1_500;
const MARKS_MAX: usize = 1_500;
const TEXT_CHARS_MAX: usize = 180;
/// For longer operations, the trace is only kept around their start and end.
const OPERATION_NS_MAX: u64 = 120_000_000;
/// The time before and after an operation that is included.
const MARGIN_NS: u64 = 6_000_000;
/// Two time windows with a smaller gap between them are joined.
const GAP_NS: u64 = 200_000_000;
/// For an anomaly that only concerns nodes, the time before it that is included.
const BEFORE_NS: u64 = 60_000_000;

/// The messages around an anomaly; `None` if the record has no messages.
pub(crate) fn around(timeline: &Timeline<'_>, anomaly: &Anomaly) -> Option<SpaceTime> {
    let Timeline { run, facts, trace, .. } = *timeline;
    if trace.messages.is_empty() {
        return None;
    }
    let windows = windows(run, anomaly);
    let within = |ns: u64| windows.iter().any(|(from, to)| (*from..=*to).contains(&ns));
    let mut sent = BTreeMap::<u64, Message>::new();
    for (event, words) in trace.events.iter().zip(&trace.texts) {
        match event.kind {
            TraceKind::Send if within(event.ns) => {
                sent.insert(event.detail, message(event, words, timeline));
            }
            TraceKind::Deliver | TraceKind::Drop => {
                if let Some(message) = sent.get_mut(&event.detail) {
                    message.ended_ns.get_or_insert(event.ns);
                    message.lost |= event.kind == TraceKind::Drop;
                }
            }
            _ => {}
        }
    }
    let (messages, left_out) = kept(sent.into_values().collect(), timeline);
    let marks = facts.iter().filter(|record| within(record.ns) && is_mark(record));
    let marks = marks.take(MARKS_MAX).map(|record| Mark {
        ns: record.ns,
        node: record.node,
        text: text::clip(&predicate(record, run), TEXT_CHARS_MAX).into(),
    });
    Some(SpaceTime { marks: marks.collect(), messages, windows, left_out })
}

/// Whether a fact helps a reader of the diagram.
fn is_mark(record: &FactRecord) -> bool {
    !matches!(record.fact.kind(), "appended" | "committed" | "applied" | "sometimes" | "durable")
        && is_of_node(&record.fact)
}

fn message(event: &TraceEvent, words: &str, timeline: &Timeline<'_>) -> Message {
    // The text of a sent message has the form `a ⇒ b: content`.
    let content = words.split_once(": ").map_or(words, |(_, content)| content);
    // An operation can take several requests, with functions of their own.
    let is_whole = |one: &&Operation| {
        content.starts_with("Request(") && content.contains(&format!("{:?}", one.function))
    };
    let asked = timeline.carried(event).find(is_whole);
    let asked = asked.map(|one| format!("Request {}", operation::request(one)));
    let traced = timeline.trace.message(event);
    Message {
        from: event.node,
        to: event.peer,
        sent_ns: event.ns,
        ended_ns: None,
        lost: false,
        text: text::clip(asked.as_deref().unwrap_or(content), TEXT_CHARS_MAX).into(),
        kind: traced.map(|message| message.kind.clone()).unwrap_or_default(),
    }
}

/// Limits the number of messages. Messages between nodes are removed first, starting with the
/// earliest. Messages of clients, and those near the end, where the anomaly shows, remain.
fn kept(messages: Vec<Message>, timeline: &Timeline<'_>) -> (Vec<Message>, u64) {
    let over = messages.len().saturating_sub(MESSAGES_MAX);
    let mut left_out = 0;
    let mut kept: Vec<Message> = Vec::new();
    for message in messages {
        let between_nodes = timeline.is_server(message.from) && timeline.is_server(message.to);
        if between_nodes && left_out < over {
            left_out += 1;
        } else {
            kept.push(message);
        }
    }
    let rest = kept.len().saturating_sub(MESSAGES_MAX);
    (kept.split_off(rest), (left_out + rest) as u64)
}

/// The time windows in which an anomaly develops.
pub(crate) fn windows(run: &Run, anomaly: &Anomaly) -> Vec<(u64, u64)> {
    let end_ns = run.phases.end_ns;
    let mut windows = Vec::new();
    for operation in named(run, anomaly).take(SHOWN_MAX) {
        let (from, to) = (operation.invoke.ns, operation.complete.ns.min(end_ns));
        if to.saturating_sub(from) <= OPERATION_NS_MAX {
            windows.push((from, to));
        } else {
            windows.push((from, from + OPERATION_NS_MAX / 2));
            windows.push((to - OPERATION_NS_MAX / 2, to));
        }
    }
    let mentions = trail::of(run, anomaly).into_iter().filter(|(_, one)| one.to.is_some());
    windows.extend(mentions.map(|(sent, _)| (sent.ns, sent.ns)));
    if let Some(at_ns) = anomaly.at_ns {
        // If its operations ended long before, only nodes can have caused it.
        let is_over = |(_, to): &(u64, u64)| to.saturating_add(GAP_NS) < at_ns;
        let before = if windows.iter().all(is_over) { BEFORE_NS } else { 0 };
        windows.push((at_ns.saturating_sub(before), at_ns));
    }
    let wider = |(from, to): (u64, u64)| (from.saturating_sub(MARGIN_NS), to + MARGIN_NS);
    joined(windows.into_iter().map(wider).collect())
}

/// Joins time windows that overlap or almost touch.
pub(crate) fn joined(mut windows: Vec<(u64, u64)>) -> Vec<(u64, u64)> {
    windows.sort_unstable();
    let mut joined: Vec<(u64, u64)> = Vec::new();
    for (from, to) in windows {
        match joined.last_mut() {
            Some(last) if from <= last.1.saturating_add(GAP_NS) => last.1 = last.1.max(to),
            _ => joined.push((from, to)),
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::joined;

    #[test]
    fn windows_that_almost_touch_are_joined() {
        let far = 2 * super::GAP_NS;
        assert_eq!(joined(vec![(5, 9), (0, 5), (far, far + 9)]), [(0, 9), (far, far + 9)]);
    }
}
