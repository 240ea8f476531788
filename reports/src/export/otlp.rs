//! A run as OTLP traces in JSON: operations and messages are spans, causes links, and faults events.
//!
//! Shape: lines of JSON, each a `TracesData` with one resource, as in files of OTLP. The run is a span with
//! its faults as events. Each operation has its own trace, which contains the messages that it caused; all
//! other messages belong to the trace of the run. Links connect a message to its cause, and an operation to
//! the message that completed it.
//! Units: virtual nanoseconds; the run begins at the Unix epoch.
//! Source: OTLP 1.x, JSON Protobuf encoding and file format.

mod traces;

use std::collections::BTreeMap;

use wrack_history::fault::ResolvedFault;
use wrack_history::served::Backlog;
use wrack_history::{Anomaly, Moment, NodeIndex, Operation, Outcome, Run};

use self::traces::{
    AnyValue, Event, InstrumentationScope, KeyValue, Link, Resource, ResourceSpans, ScopeSpans,
    Span, Status, TracesData, span_kind, status_code,
};
use super::clients::Clients;
use super::messages::{Cause, Message, Messages};
use crate::text;

/// Maximum number of spans in one line.
const SPANS_MAX: usize = 1_000;
/// Maximum length of a message's content.
const WORDS_MAX: usize = 200;

/// A run as OTLP traces in JSON Lines: operations are spans and faults are events. If the run has a trace,
/// messages are spans too, with links to their causes.
pub fn lines(run: &Run) -> String {
    let messages = Messages::of(run);
    let tracing = Tracing::of(run, &messages);
    let mut out = String::new();
    tracing.write(&mut out, "wrack", std::iter::once(tracing.run_span()));
    let operations = run.history.operations.iter().enumerate();
    let spans = operations.map(|(place, operation)| tracing.operation_span(place, operation));
    tracing.write(&mut out, "clients", spans);
    let mut senders = BTreeMap::<NodeIndex, Vec<&Message>>::new();
    for message in &messages.list {
        senders.entry(message.from).or_default().push(message);
    }
    for (sender, messages) in senders {
        let spans = messages.iter().map(|message| tracing.message_span(message));
        tracing.write(&mut out, &tracing.name(sender), spans);
    }
    out
}

struct Tracing<'a> {
    run: &'a Run,
    messages: &'a Messages,
    clients: Clients<'a>,
    /// The upper half of all trace ids.
    prefix: u64,
    end_ns: u64,
    /// Anomalies by the ids of their operations.
    anomalies: BTreeMap<u64, Vec<&'a Anomaly>>,
    /// When operations were due that started later, by their ids.
    late: BTreeMap<u64, u64>,
}

/// The first byte of a span's id is its kind.
const RUN: u64 = 1 << 56;
const OPERATION: u64 = 2 << 56;
const MESSAGE: u64 = 3 << 56;

impl<'a> Tracing<'a> {
    fn of(run: &'a Run, messages: &'a Messages) -> Self {
        let mut anomalies = BTreeMap::<u64, Vec<&Anomaly>>::new();
        for anomaly in run.anomalies() {
            for id in &anomaly.operations {
                anomalies.entry(*id).or_default().push(anomaly);
            }
        }
        let prefix = u64::from_str_radix(&run.trace_hash, 16).unwrap_or(0) | 1;
        let late = Backlog::of(run).cloned().unwrap_or_default().late;
        let clients = Clients::of(run);
        Self { run, messages, clients, prefix, end_ns: super::ticks::end_of(run), anomalies, late }
    }

    /// Writes the spans of one resource in lines of at most [`SPANS_MAX`].
    fn write(&self, out: &mut String, service: &str, spans: impl Iterator<Item = Span>) {
        let mut spans = spans.peekable();
        while spans.peek().is_some() {
            let some: Vec<Span> = spans.by_ref().take(SPANS_MAX).collect();
            let scope = InstrumentationScope {
                name: "wrack",
                version: self.run.wrack_version.clone(),
                ..Default::default()
            };
            let resource = Resource { attributes: self.resource(service), ..Default::default() };
            let scope_spans = [ScopeSpans { scope, spans: some, schema_url: "" }];
            let resource_spans = [ResourceSpans { resource, scope_spans, schema_url: "" }];
            let data = TracesData { resource_spans };
            out.push_str(&serde_json::to_string(&data).expect("a trace is plain data"));
            out.push('\n');
        }
    }

    fn resource(&self, service: &str) -> Vec<KeyValue> {
        let Run { scenario, variant, seed, engine, design, scenario_hash, .. } = self.run;
        vec![
            word("service.name", service),
            word("service.namespace", design),
            word("wrack.scenario", scenario),
            word("wrack.scenario_hash", scenario_hash),
            word("wrack.variant", variant),
            number("wrack.seed", *seed),
            word("wrack.engine", engine),
        ]
    }

    fn name(&self, node: NodeIndex) -> String {
        text::node(self.run, node)
    }

    fn trace_id(&self, low: u64) -> String {
        format!("{:016x}{low:016x}", self.prefix)
    }

    fn run_trace(&self) -> String {
        self.trace_id(0)
    }

    fn operation_trace(&self, place: usize) -> String {
        self.trace_id(place as u64 + 1)
    }

    fn run_span(&self) -> Span {
        let Run { scenario, variant, verdict, expected, title, .. } = self.run;
        let faults = self.run.faults.iter().flat_map(fault_events);
        let anomalies = self.run.anomalies().map(anomaly_event);
        Span {
            trace_id: self.run_trace(),
            span_id: id(RUN, 0),
            name: format!("{scenario} {variant}"),
            kind: span_kind::INTERNAL,
            end_time_unix_nano: self.end_ns,
            attributes: vec![
                word("wrack.title", title),
                word("wrack.verdict", &verdict.to_string()),
                word("wrack.expected", expected),
            ],
            events: faults.chain(anomalies).collect(),
            ..Default::default()
        }
    }

    fn operation_span(&self, place: usize, operation: &Operation) -> Span {
        let end_ns = match operation.complete {
            Moment::NEVER => self.end_ns,
            complete => complete.ns,
        };
        let shown = self.anomalies.get(&operation.id).into_iter().flatten();
        let during = |event: &Event| (operation.invoke.ns..=end_ns).contains(&event.time_unix_nano);
        let faults = self.run.faults.iter().flat_map(fault_events).filter(during);
        let answer = self.messages.answers.get(&place).map(|answer| &self.messages.list[*answer]);
        Span {
            trace_id: self.operation_trace(place),
            span_id: id(OPERATION, place as u64),
            name: operation.function.to_string(),
            kind: span_kind::CLIENT,
            start_time_unix_nano: operation.invoke.ns,
            end_time_unix_nano: end_ns,
            attributes: operation_words(
                operation,
                &self.clients,
                self.late.get(&operation.id).copied(),
            ),
            events: faults.chain(shown.map(|one| anomaly_event(one))).collect(),
            links: answer.map(|message| self.link_to(message, "answered by")).into_iter().collect(),
            status: Some(status(operation)),
            ..Default::default()
        }
    }

    fn message_span(&self, message: &Message) -> Span {
        let parent = match message.operation {
            Some(place) => id(OPERATION, place as u64),
            None => id(RUN, 0),
        };
        let cause = match message.cause {
            Cause::Operation(place) => Some(Link {
                trace_id: self.operation_trace(place),
                span_id: id(OPERATION, place as u64),
                attributes: vec![word("wrack.link", "asked by")],
                ..Default::default()
            }),
            Cause::Message(place) => Some(self.link_to(&self.messages.list[place], "came of")),
            Cause::Unknown => None,
        };
        let lost = message.lost_ns.map(|ns| event(ns, "lost", Vec::new()));
        let again = message.delivered_ns.iter().skip(1);
        let again = again.map(|ns| event(*ns, "delivered again", Vec::new()));
        let end_ns = message.delivered_ns.first().copied().or(message.lost_ns);
        let mut attributes = vec![
            word("wrack.from", &self.name(message.from)),
            word("wrack.to", &self.name(message.to)),
        ];
        if !message.words.is_empty() {
            attributes.push(word("wrack.message", &text::clip(&message.words, WORDS_MAX)));
        }
        Span {
            trace_id: self.trace_of(message),
            span_id: id(MESSAGE, message.number),
            parent_span_id: parent,
            name: format!("message {}", message.kind).trim_end().into(),
            kind: span_kind::PRODUCER,
            start_time_unix_nano: message.sent_ns,
            end_time_unix_nano: end_ns.unwrap_or(self.end_ns).max(message.sent_ns),
            attributes,
            events: lost.into_iter().chain(again).collect(),
            links: cause.into_iter().collect(),
            ..Default::default()
        }
    }

    fn trace_of(&self, message: &Message) -> String {
        message.operation.map_or_else(|| self.run_trace(), |place| self.operation_trace(place))
    }

    fn link_to(&self, message: &Message, what: &str) -> Link {
        Link {
            trace_id: self.trace_of(message),
            span_id: id(MESSAGE, message.number),
            attributes: vec![word("wrack.link", what)],
            ..Default::default()
        }
    }
}

fn id(kind: u64, number: u64) -> String {
    format!("{:016x}", kind | number)
}

fn word(key: &'static str, text: &str) -> KeyValue {
    KeyValue { key, value: AnyValue::StringValue(text.into()) }
}

/// OTLP only has signed integers, so larger numbers are clamped.
fn number(key: &'static str, number: u64) -> KeyValue {
    KeyValue { key, value: AnyValue::IntValue(number.min(i64::MAX as u64)) }
}

fn event(ns: u64, name: &str, attributes: Vec<KeyValue>) -> Event {
    Event { time_unix_nano: ns, name: name.into(), attributes, ..Default::default() }
}

fn operation_words(
    operation: &Operation,
    clients: &Clients<'_>,
    due_ns: Option<u64>,
) -> Vec<KeyValue> {
    let mut words = vec![
        number("wrack.operation", operation.id),
        number("wrack.process", u64::from(operation.process)),
        word("wrack.key", &operation.key),
        word("wrack.outcome", text::outcome(operation.outcome)),
    ];
    if !operation.argument.is_nil() {
        words.push(word("wrack.argument", &operation.argument.to_string()));
    }
    if operation.is_ok() {
        words.push(word("wrack.result", &operation.result.to_string()));
    }
    words
        .extend(due_ns.map(|ns| number("wrack.waited_ns", operation.invoke.ns.saturating_sub(ns))));
    let details = operation.details.as_deref();
    words.extend(details.and_then(|d| d.attempts).map(|n| number("wrack.attempts", n.into())));
    words.extend(clients.name(operation).map(|name| word("wrack.client", name)));
    words.extend(clients.region(operation).map(|name| word("wrack.region", name)));
    words
}

/// The outcome of an `info` is unknown, so its status stays unset.
fn status(operation: &Operation) -> Status {
    let message = operation.error().unwrap_or_default().to_owned();
    let code = match operation.outcome {
        Outcome::Ok => status_code::OK,
        Outcome::Fail => status_code::ERROR,
        Outcome::Info => status_code::UNSET,
    };
    Status { message, code }
}

/// The injection and the heal of a fault.
fn fault_events(fault: &ResolvedFault) -> impl Iterator<Item = Event> {
    let times = [(fault.injected_ns, "injected"), (fault.healed_ns, "healed")];
    times.into_iter().filter_map(|(ns, what)| {
        let words = vec![
            word("wrack.fault", &fault.kind),
            word("wrack.detail", &wrack_plain_text::fault::detail(fault)),
            word("wrack.effect", &text::effect(fault.effect, &fault.unit)),
        ];
        Some(event(ns?, &format!("{} {what}", fault.kind), words))
    })
}

fn anomaly_event(anomaly: &Anomaly) -> Event {
    let words =
        vec![word("wrack.anomaly", &anomaly.code), word("wrack.explanation", &anomaly.to_string())];
    event(anomaly.at_ns.unwrap_or(0), &format!("anomaly {}", anomaly.code), words)
}
