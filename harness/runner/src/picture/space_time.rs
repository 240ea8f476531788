//! Messages around an anomaly, and the facts that nodes reported at that time.
//!
//! Source: Lamport, "Time, clocks, and the ordering of events", 1978, figure 1.

use std::collections::BTreeMap;

use wrack_history::picture::{Mark, Message, SpaceTime};
use wrack_history::served::Demand;
use wrack_history::{FactRecord, Run, Trace, TraceEvent, TraceKind};
use wrack_plain_text::fact::predicate;
use wrack_plain_text::text;

const MESSAGES_MAX: usize = 1_500;
const MARKS_MAX: usize = 1_500;
const TEXT_CHARS_MAX: usize = 180;

/// The diagram for a trace that was kept within the windows.
pub(super) fn of(
    trace: &Trace,
    facts: &[FactRecord],
    run: &Run,
    windows: Vec<(u64, u64)>,
) -> SpaceTime {
    let within = |ns: u64| windows.iter().any(|(from, to)| (*from..=*to).contains(&ns));
    let mut sent = BTreeMap::<u64, Message>::new();
    for (event, words) in trace.events.iter().zip(&trace.texts) {
        match event.kind {
            TraceKind::Send if within(event.ns) => {
                sent.insert(event.detail, message(event, words, trace));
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
    let (messages, left_out) = kept(sent.into_values().collect(), run);
    let marks = facts.iter().filter(|record| within(record.ns) && is_mark(record));
    let marks = marks.take(MARKS_MAX).map(|record| Mark {
        ns: record.ns,
        node: record.node,
        text: text::clip(&predicate(record, run), TEXT_CHARS_MAX).into(),
    });
    SpaceTime { marks: marks.collect(), messages, windows, left_out }
}

/// Whether a fact helps a reader of the diagram.
fn is_mark(record: &FactRecord) -> bool {
    !matches!(record.fact.kind(), "appended" | "committed" | "applied" | "sometimes" | "durable")
        && !Demand::is_in(&record.fact)
}

fn message(event: &TraceEvent, words: &str, trace: &Trace) -> Message {
    // The text of a sent message has the form `a ⇒ b: content`.
    let content = words.split_once(": ").map_or(words, |(_, content)| content);
    Message {
        from: event.node,
        to: event.peer,
        sent_ns: event.ns,
        ended_ns: None,
        lost: false,
        text: text::clip(content, TEXT_CHARS_MAX).into(),
        kind: trace.message(event).map(|message| message.kind.clone()).unwrap_or_default(),
    }
}

/// Limits the number of messages. Messages between nodes are removed first, starting with the
/// earliest. Messages of clients, and those near the end, where the anomaly shows, remain.
fn kept(messages: Vec<Message>, run: &Run) -> (Vec<Message>, u64) {
    let over = messages.len().saturating_sub(MESSAGES_MAX);
    let servers = run.nodes.len() - run.clients as usize;
    let is_client = |node: u16| usize::from(node) >= servers;
    let mut left_out = 0;
    let mut kept: Vec<Message> = Vec::new();
    for message in messages {
        let between_nodes = !is_client(message.from) && !is_client(message.to);
        if between_nodes && left_out < over {
            left_out += 1;
        } else {
            kept.push(message);
        }
    }
    let rest = kept.len().saturating_sub(MESSAGES_MAX);
    (kept.split_off(rest), (left_out + rest) as u64)
}
