//! Messages around an anomaly, and the facts that nodes reported at that time.
//!
//! Source: Lamport, "Time, clocks, and the ordering of events", 1978, figure 1.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::picture::{Cause, Mark, Message, SpaceTime};
use wrack_history::trace::MessageContent;
use wrack_history::{Anomaly, Fact, FactRecord, Operation, TraceEvent, TraceKind};
use wrack_plain_text::fact::predicate;
use wrack_plain_text::order::{self, Entry};
use wrack_plain_text::{members, operation, text};
use wrack_runner::excerpt::windows;

use super::Timeline;

const MESSAGES_MAX: usize = 1_500;
const MARKS_MAX: usize = 1_500;
const TEXT_CHARS_MAX: usize = 180;

/// The messages around an anomaly, and all messages that the causes name; `None` if the record has no messages.
pub(crate) fn around(
    timeline: &Timeline<'_>,
    anomaly: &Anomaly,
    causes: &[Cause],
) -> Option<SpaceTime> {
    let Timeline { run, facts, trace, .. } = *timeline;
    if trace.messages.is_empty() {
        return None;
    }
    let windows = windows(run, anomaly);
    let within = |ns: u64| windows.iter().any(|(from, to)| (*from..=*to).contains(&ns));
    let (messages, left_out) = kept(sent(timeline, |event| within(event.ns)), timeline);
    let facts = facts.iter().filter(|record| within(record.ns) && is_mark(record));
    let events = run.events.iter().filter(|event| within(event.ns));
    let mark = |entry| {
        let (ns, node, words) = match entry {
            Entry::Fact(record) => (record.ns, record.node, predicate(record, run)),
            Entry::Event(event) => (event.ns, event.node, members::predicate(event)?),
        };
        Some(Mark { ns, node, text: text::clip(&words, TEXT_CHARS_MAX).into() })
    };
    let entries = order::merge(facts.take(MARKS_MAX), events);
    let marks = entries.into_iter().filter_map(mark).collect();
    let mut stored = SpaceTime { marks, messages, windows, left_out };
    keep_named(&mut stored, causes);
    Some(stored)
}

/// The messages with these numbers.
pub(super) fn numbered(timeline: &Timeline<'_>, numbers: &BTreeSet<u64>) -> Vec<Message> {
    sent(timeline, |event| numbers.contains(&event.detail))
}

/// Adds the messages of the causes, which may lie outside the windows or beyond the limit.
fn keep_named(stored: &mut SpaceTime, causes: &[Cause]) {
    for named in causes.iter().flat_map(|cause| &cause.diagram.messages) {
        let is_same = |other: &&mut Message| {
            (other.from, other.to, other.sent_ns) == (named.from, named.to, named.sent_ns)
                && other.text == named.text
        };
        // The cause also knows what became of a message after its window.
        if let Some(known) = stored.messages.iter_mut().find(is_same) {
            known.clone_from(named);
            continue;
        }
        if stored.windows.iter().any(|(from, to)| (*from..=*to).contains(&named.sent_ns)) {
            stored.left_out = stored.left_out.saturating_sub(1);
        }
        let index = stored.messages.partition_point(|other| other.sent_ns <= named.sent_ns);
        stored.messages.insert(index, named.clone());
    }
}

/// The messages whose sending is wanted, in order.
fn sent(timeline: &Timeline<'_>, is_wanted: impl Fn(&TraceEvent) -> bool) -> Vec<Message> {
    let mut sent = BTreeMap::<u64, Message>::new();
    for (event, content) in timeline.trace.with_contents() {
        match event.kind {
            TraceKind::Send
                if is_wanted(event)
                    && let Some(content) = content.message() =>
            {
                sent.insert(event.detail, message(event, content, timeline));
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
    sent.into_values().collect()
}

/// Whether a fact helps a reader of the diagram.
fn is_mark(record: &FactRecord) -> bool {
    !matches!(
        record.fact,
        Fact::Appended { .. }
            | Fact::Committed { .. }
            | Fact::Applied { .. }
            | Fact::Sometimes { .. }
            | Fact::Durable { .. }
    )
}

fn message(event: &TraceEvent, content: &MessageContent, timeline: &Timeline<'_>) -> Message {
    // An operation can take several requests, with functions of their own.
    let is_whole = |one: &&Operation| matches!(content, MessageContent::Request { function, .. } if *function == one.function);
    let asked = timeline.carried(event).find(is_whole);
    let asked = asked.map(|one| format!("Request {}", operation::request(one)));
    let asked = asked.or_else(|| call_between_parts(event, content, timeline));
    let traced = timeline.trace.message(event);
    Message {
        from: event.node,
        to: event.peer,
        sent_ns: event.ns,
        ended_ns: None,
        lost: false,
        text: text::clip(&asked.unwrap_or_else(|| content.to_string()), TEXT_CHARS_MAX).into(),
        kind: traced.map(|message| message.kind.clone()).unwrap_or_default(),
    }
}

/// `Request get for product(k3)`. The other fields of such a call are Wrack's own bookkeeping.
fn call_between_parts(
    event: &TraceEvent,
    content: &MessageContent,
    timeline: &Timeline<'_>,
) -> Option<String> {
    timeline.run.service_map.as_ref()?;
    let MessageContent::Request { function, .. } = content else { return None };
    Some(match timeline.carried(event).next() {
        Some(carried) => format!("Request {function} for {}", operation::request(carried)),
        None => format!("Request {function}"),
    })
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
