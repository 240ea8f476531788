//! Reads the spans of OTLP JSON, of Jaeger's JSON and of Zipkin's JSON, as one document or one on each line.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;
use wrack_history::duration::MICROSECOND;

use super::spans::{Span, SpanId, SpanKind};

/// A span of any format, with the text that must not reach the draft.
pub struct Raw<'a> {
    pub id: SpanId,
    pub parent: &'a str,
    /// The spans that have caused it, besides its parent.
    pub links: Vec<SpanId>,
    pub service: &'a str,
    pub name: &'a str,
    pub kind: SpanKind,
    pub start_ns: u64,
    pub end_ns: u64,
    pub attributes: Attributes<'a>,
}

type Attributes<'a> = BTreeMap<&'a str, Cow<'a, str>>;

/// Errors: where the text is invalid. It quotes nothing.
pub fn read(text: &str) -> Result<Vec<Span>, String> {
    let mut spans = Vec::new();
    for document in serde_json::Deserializer::from_str(text).into_iter::<Value>() {
        let document = document.map_err(|error| {
            format!("invalid JSON in line {}, column {}", error.line(), error.column())
        })?;
        collect(&document, &mut spans);
    }
    Ok(spans)
}

fn collect(document: &Value, spans: &mut Vec<Span>) {
    // The query APIs wrap their traces.
    let wrapped = items(document)
        .chain(["data", "result", "trace"].iter().filter_map(|key| document.get(key)));
    wrapped.for_each(|inner| collect(inner, spans));
    for resource in items(&document["resourceSpans"]).chain(items(&document["batches"])) {
        let attributes = attributes(&resource["resource"]["attributes"]);
        let service = attributes.get("service.name").map_or("", |name| name);
        let scopes =
            items(&resource["scopeSpans"]).chain(items(&resource["instrumentationLibrarySpans"]));
        let all = scopes.flat_map(|scope| items(&scope["spans"]));
        spans.extend(all.filter_map(|span| otlp(span, service)).map(Span::from));
    }
    let all = items(&document["spans"]).filter_map(|span| jaeger(span, &document["processes"]));
    spans.extend(all.chain(zipkin(document)).map(Span::from));
}

fn otlp<'a>(span: &'a Value, service: &'a str) -> Option<Raw<'a>> {
    let id = |span: &Value| span_id(&span["traceId"], &span["spanId"]);
    let kind = match whole(&span["kind"]) {
        Some(2) => SpanKind::Server,
        Some(3) => SpanKind::Client,
        Some(4) => SpanKind::Producer,
        Some(5) => SpanKind::Consumer,
        _ => kind_named(text(&span["kind"])),
    };
    Some(Raw {
        id: id(span)?,
        parent: text(&span["parentSpanId"]),
        links: items(&span["links"]).filter_map(id).collect(),
        service,
        name: text(&span["name"]),
        kind,
        start_ns: whole(&span["startTimeUnixNano"])?,
        end_ns: whole(&span["endTimeUnixNano"])?,
        attributes: attributes(&span["attributes"]),
    })
}

fn jaeger<'a>(span: &'a Value, processes: &'a Value) -> Option<Raw<'a>> {
    let id = |span: &Value| span_id(&span["traceID"], &span["spanID"]);
    let attributes = attributes(&span["tags"]);
    let process = span["processID"].as_str().and_then(|id| processes.get(id));
    let references = || items(&span["references"]);
    let own = || {
        references().filter(|one| one.get("traceID").is_none_or(|trace| *trace == span["traceID"]))
    };
    let parent = own().find(|one| one["refType"] == "CHILD_OF").or(own().next());
    let [start_ns, end_ns] = times(&span["startTime"], &span["duration"])?;
    Some(Raw {
        id: id(span)?,
        parent: text(parent.map_or(&span["parentSpanID"], |reference| &reference["spanID"])),
        links: references().filter(|one| one["refType"] != "CHILD_OF").filter_map(id).collect(),
        service: text(&process.unwrap_or(&span["process"])["serviceName"]),
        name: text(&span["operationName"]),
        kind: kind_named(attributes.get("span.kind").map_or("", |kind| kind)),
        start_ns,
        end_ns,
        attributes,
    })
}

/// Version 2 of Zipkin's format.
fn zipkin(span: &Value) -> Option<Raw<'_>> {
    let kind = kind_named(text(&span["kind"]));
    // A call without a duration never ended. Some tracers record a browser's redirects in this way.
    let is_instant =
        matches!(kind, SpanKind::Producer | SpanKind::Consumer).then_some(Value::from(0));
    let [start_ns, end_ns] =
        times(&span["timestamp"], span.get("duration").or(is_instant.as_ref())?)?;
    let tags = span["tags"].as_object().into_iter().flatten();
    let mut attributes =
        Attributes::from_iter(tags.filter_map(|(key, value)| Some((key.as_str(), scalar(value)?))));
    if let Some(peer) = span["remoteEndpoint"]["serviceName"].as_str() {
        attributes.entry("peer.service").or_insert(peer.into());
    }
    Some(Raw {
        id: span_id(&span["traceId"], &span["id"])?,
        parent: text(&span["parentId"]),
        links: Vec::new(),
        service: text(&span["localEndpoint"]["serviceName"]),
        name: text(&span["name"]),
        kind,
        start_ns,
        end_ns,
        attributes,
    })
}

fn span_id(trace: &Value, span: &Value) -> Option<SpanId> {
    Some(SpanId { trace: trace.as_str()?.into(), span: span.as_str()?.into() })
}

/// The start and the end, from a start and a duration in microseconds.
fn times(start: &Value, duration: &Value) -> Option<[u64; 2]> {
    let start_ns = whole(start)?.checked_mul(MICROSECOND)?;
    Some([start_ns, start_ns.checked_add(whole(duration)?.checked_mul(MICROSECOND)?)?])
}

fn kind_named(name: &str) -> SpanKind {
    match name.to_lowercase().trim_start_matches("span_kind_") {
        "server" => SpanKind::Server,
        "client" => SpanKind::Client,
        "producer" => SpanKind::Producer,
        "consumer" => SpanKind::Consumer,
        _ => SpanKind::Internal,
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// OTLP writes 64-bit numbers as strings, but allows both forms.
fn whole(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

fn scalar(value: &Value) -> Option<Cow<'_, str>> {
    value.as_str().map(Cow::from).or_else(|| Some(value.as_u64()?.to_string().into()))
}

/// The attributes or tags whose values are text or whole numbers.
fn attributes(list: &Value) -> Attributes<'_> {
    let pairs = items(list).filter_map(|attribute| {
        let value = &attribute["value"];
        Some((
            attribute["key"].as_str()?,
            [value, &value["stringValue"], &value["intValue"]].into_iter().find_map(scalar)?,
        ))
    });
    pairs.collect()
}
