//! A run as a trace for Perfetto: the events of the report's timeline, with all messages and syncs of the run.

mod protobuf;
mod tracks;

use std::collections::BTreeMap;

use wrack_history::Trace;
use wrack_history::picture::{self};
use wrack_history::{Moment, NodeIndex, Operation, Run};

use super::clients::Clients;
use super::messages::{Message, Messages};
use crate::html::context::RunContext;
use crate::html::timeline::events::{self, Event, Kind};
use crate::{headline, summary, text};
use tracks::{Slice, Tracks};

/// The trace in Perfetto's own format, Protocol Buffers with track events.
///
/// Shape: a group of tracks for each node and client, and tracks of the whole run for faults, anomalies and signals. A message
/// is an instant at its sender, with a flow to each delivery. The category of a slice is its kind, such as `operation`.
/// Bounds: those of the timeline for faults, anomalies, stacks and log lines. Without [`Run::trace`], also for messages and syncs.
/// The slice `about` says what is missing.
pub fn trace(run: &Run) -> Vec<u8> {
    let mut tracks = Tracks::new(run);
    tracks.add(about(run));
    let clients = Clients::of(run);
    run.history.operations.iter().for_each(|one| tracks.add(operation(run, &clients, one)));
    let mut events = events::of(&RunContext::of(run, ""));
    if run.trace.is_some() {
        events.retain(|event| !matches!(event.kind, Kind::Message | Kind::Sync));
        events.extend(syncs(run));
    }
    spread_logs(&mut events);
    for event in &events {
        match event.kind {
            Kind::Message => {
                let arrival = event.end_ns.filter(|_| event.class.is_empty());
                add_message(&mut tracks, event, arrival.as_slice());
            }
            _ => tracks.add(slice(run, event)),
        }
    }
    for message in Messages::all(run) {
        add_message(&mut tracks, &event_of(&message), &message.delivered_ns);
    }
    tracks.encode()
}

/// Perfetto stacks instants of one time, and a program that starts logs many lines at once. Each follows the last by a nanosecond.
fn spread_logs(events: &mut [Event]) {
    let mut free_from_ns = BTreeMap::new();
    for line in events.iter_mut().filter(|event| event.kind == Kind::Log) {
        let free_ns = free_from_ns.entry(line.node).or_insert(0);
        line.ns = line.ns.max(*free_ns);
        *free_ns = line.ns + 1;
    }
}

fn about(run: &Run) -> Slice {
    let messages = match run.trace {
        Some(_) => "all",
        None => "at most those around the first anomaly",
    };
    let omitted = crate::html::timeline::beyond_bounds(run, Vec::new());
    Slice::new("about", headline::line(run, &summary::evidence(run)), 0)
        .with("command", &run.replay)
        .with("messages and syncs", messages)
        .with("log lines and facts", "at most those around the first anomaly")
        .with("omitted", omitted)
}

fn operation(run: &Run, clients: &Clients<'_>, operation: &Operation) -> Slice {
    let servers = run.nodes.len().saturating_sub(run.clients as usize);
    let is_open = operation.complete == Moment::NEVER;
    let error = operation.error();
    let slice = Slice {
        node: NodeIndex::try_from(servers + operation.client(run.clients) as usize).ok(),
        end_ns: Some(if is_open { run.phases.end_ns } else { operation.complete.ns }),
        ..Slice::new("operation", crate::text::operation(operation, true), operation.invoke.ns)
    };
    slice
        .with("id", operation.id)
        .with("process", operation.process)
        .with("client", clients.name(operation).unwrap_or_default())
        .with("region", clients.region(operation).unwrap_or_default())
        .with("function", &operation.function)
        .with("key", &operation.key)
        .with("outcome", text::outcome(operation.outcome))
        .with("error", error.unwrap_or_default())
}

fn slice(run: &Run, event: &Event) -> Slice {
    let name = if event.label.is_empty() { &event.text } else { &event.label };
    let operations = Vec::from_iter(event.operations.iter().map(u64::to_string));
    // The page tells the first anomaly elsewhere.
    let first = summary::first_anomaly(run).filter(|_| event.class == "first");
    let words = first.map_or_else(|| event.text.clone(), ToString::to_string);
    let slice = Slice {
        node: event.node,
        end_ns: event.end_ns,
        ..Slice::new(event.kind.name(), name.clone(), event.ns)
    };
    slice
        .with("text", if words == *name { "" } else { &words })
        .with("details", event.lines.join("\n"))
        .with("operations", operations.join(", "))
        .with(
            "cause",
            first
                .and_then(|_| crate::cause::cause(run))
                .as_ref()
                .map(crate::cause::paragraph)
                .unwrap_or_default(),
        )
}

fn syncs(run: &Run) -> impl Iterator<Item = Event> {
    run.trace.iter().flat_map(Trace::syncs).map(|sync| events::sync(&sync))
}

fn event_of(message: &Message) -> Event {
    events::message(&picture::Message {
        from: message.from,
        to: message.to,
        sent_ns: message.sent_ns,
        ended_ns: message.delivered_ns.first().copied().or(message.lost_ns),
        lost: message.delivered_ns.is_empty() && message.lost_ns.is_some(),
        text: message.words.as_str().into(),
        kind: message.kind.clone(),
    })
}

fn add_message(tracks: &mut Tracks<'_>, event: &Event, arrivals_ns: &[u64]) {
    let [from, to] = [event.node, event.receiver].map(|node| tracks.name(node));
    let end = |kind, ns, node| Slice { node, ..Slice::new(kind, event.label.clone(), ns) };
    let sent = end("sent", event.ns, event.node).with("to", to).with("text", &event.text);
    let received = |ns: &u64| end("received", *ns, event.receiver).with("from", &from);
    tracks.add_flows(sent, arrivals_ns.iter().map(received));
}
