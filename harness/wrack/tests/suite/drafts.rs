//! `wrack new --architecture`: the example, and drafts from traces.

mod generated;

use serde_json::{Value, json};
use tempfile::tempdir;

use crate::program::{run_in, write};

const PRIVATE: &str = "alice";

/// The id of its parent or 0, its service, name and kind, its start and end in milliseconds, and its `db.system`. Its own id is
/// its position, from 1.
type Span = (usize, &'static str, &'static str, &'static str, u64, u64, Option<&'static str>);

const CHECKOUT: [Span; 12] = [
    (0, "web", "POST /orders/alice?id=17", "server", 0, 100, None),
    (1, "web", "GET cart:alice", "client", 5, 6, Some("redis")),
    (1, "web", "GET", "client", 10, 30, None),
    (3, "price", "/shop.Price/Quote", "server", 10, 30, None),
    (1, "web", "GET", "client", 10, 30, None),
    (5, "price", "/shop.Price/Quote", "server", 10, 30, None),
    (1, "web", "GET https://alice.example.com", "client", 10, 50, None),
    (1, "web", "INSERT INTO orders VALUES ('alice')", "client", 60, 70, Some("postgresql")),
    (1, "web", "alice publish", "producer", 80, 82, None),
    (9, "mail", "alice process", "consumer", 200, 230, None),
    (10, "mail", "POST", "client", 210, 220, None),
    (11, "web", "POST /orders/alice", "server", 210, 220, None),
];

/// One line of OTLP JSON for each span.
fn otlp(spans: &[Span]) -> String {
    let line = |(id, (parent, service, name, kind, start, end, system)): (usize, &Span)| {
        let attribute = |key, text| json!({ "key": key, "value": { "stringValue": text } });
        let mut attributes = vec![attribute("server.address", PRIVATE)];
        attributes.extend(system.map(|system| attribute("db.system", system)));
        let kinds = ["", "internal", "server", "client", "producer", "consumer"];
        let span = json!({
            "traceId": "ab", "spanId": id.to_string(), "parentSpanId": parent.to_string(),
            "name": name, "kind": kinds.iter().position(|one| one == kind), "attributes": attributes,
            "startTimeUnixNano": format!("{start}000000"), "endTimeUnixNano": format!("{end}000000"),
        });
        let resource = json!({ "attributes": [attribute("service.name", service)] });
        let all = json!([{ "resource": resource, "scopeSpans": [{ "spans": [span] }] }]);
        format!("{}\n", json!({ "resourceSpans": all }))
    };
    (1..).zip(spans).map(line).collect()
}

fn jaeger(spans: &[Span]) -> String {
    let span = |(id, (parent, service, name, kind, start, end, system)): (usize, &Span)| {
        let tag = |key, text: &str| json!({ "key": key, "type": "string", "value": text });
        let mut tags = vec![tag("server.address", PRIVATE), tag("span.kind", kind)];
        tags.extend(system.map(|system| tag("db.system", system)));
        json!({
            "traceID": "ab", "spanID": id.to_string(), "operationName": name, "processID": service,
            "references": [{ "refType": "CHILD_OF", "spanID": parent.to_string() }],
            "startTime": start * 1_000, "duration": (end - start) * 1_000, "tags": tags,
        })
    };
    let processes: Value = spans.iter().map(|it| (it.1, json!({ "serviceName": it.1 }))).collect();
    let spans = Vec::from_iter((1..).zip(spans).map(span));
    json!({ "data": [{ "spans": spans, "processes": processes }] }).to_string()
}

/// Both sides of a call have the same id.
fn zipkin(spans: &[Span]) -> String {
    let id_of = |id: usize| match spans[id - 1] {
        (parent @ 1.., _, _, "server", ..) => parent,
        _ => id,
    };
    let span = |(id, (_, service, name, kind, start, end, system)): (usize, &Span)| {
        let parent = Some(spans[id_of(id) - 1].0).filter(|parent| *parent > 0);
        json!({
            "traceId": "ab", "id": id_of(id).to_string(), "parentId": parent.map(|it| id_of(it).to_string()), "name": name,
            "kind": kind.to_uppercase(), "localEndpoint": { "serviceName": service }, "timestamp": start * 1_000,
            "duration": (end - start) * 1_000, "tags": { "server.address": PRIVATE, "db.system": system },
        })
    };
    json!([Vec::from_iter((1..).zip(spans).map(span))]).to_string()
}

/// The draft of these traces, which must run.
fn draft(traces: &str) -> String {
    let folder = tempdir().unwrap();
    write(&folder, "traces.json", traces);
    run_in(&folder, &["new", "shop", "--architecture", "--traces", "traces.json"]).exits(0);
    run_in(&folder, &["run", "shop.toml"]).exits(0);
    std::fs::read_to_string(folder.path().join("shop.toml")).unwrap()
}

#[test]
#[ignore = "slow"]
fn the_example_meets_its_slo_only_with_its_bulkhead() {
    let folder = tempdir().unwrap();
    run_in(&folder, &["new", "--architecture"]).exits(0);
    run_in(&folder, &["run", "architecture.toml"]).exits(0);
    let unlimited = ["run", "architecture.toml", "--set", "service.api.to.payments.limit=100"];
    run_in(&folder, &unlimited).exits(1);
}

#[test]
#[ignore = "slow"]
fn a_draft_has_the_calls_and_own_times_but_no_payload() {
    let spans = &CHECKOUT[..10];
    let text = draft(&otlp(spans));
    assert_eq!(draft(&jaeger(spans)), text);
    assert_eq!(draft(&zipkin(spans)), text);
    // The callees work for 1 + 40 + 10 + 2 of the request's 100 ms.
    let expected = r#"time = "47ms" # guess: from a single span
calls = [
    { read = "redis" },
    { parallel = [{ call = "price.quote", fan_out = 2 }, { call = "external" }] },
    { write = "postgresql" },
    { publish = "queue" },
]"#;
    assert!(text.contains(expected) && text.contains("consumes = \"queue\""), "{text}");
    assert!(!text.contains(PRIVATE), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_draft_breaks_a_cycle_and_says_so() {
    let text = draft(&otlp(&CHECKOUT));
    let note = "# guess: the call to web.post-orders is omitted, because it would close a cycle";
    assert!(text.contains(note), "{text}");
    assert!(
        text.contains(r#"{ write = "postgresql" }"#) && text.contains(r#"share = "50%""#),
        "{text}"
    );
    assert!(text.contains("# differs: mail -> web.post-orders, calls per request: 1.00 in the traces, 0.000 in this draft"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_file_without_spans_is_refused() {
    let folder = tempdir().unwrap();
    for (text, expected) in [("{}", "no spans"), ("{\n\"alice", "invalid JSON in line 2")] {
        write(&folder, "traces.json", text);
        run_in(&folder, &["new", "--traces", "traces.json"]).exits(65).eprints(expected);
    }
}

#[test]
#[ignore = "slow"]
fn traces_in_a_folder_of_compressed_files_give_the_same_draft() {
    use std::io::Write;
    let folder = tempdir().unwrap();
    let text = otlp(&CHECKOUT[..10]);
    std::fs::create_dir_all(folder.path().join("export/hour")).unwrap();
    write(&folder, "export/notes.txt", "not a trace");
    for (number, line) in text.lines().enumerate() {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        write!(encoder, "{{\"trace\": {line}}}").unwrap();
        std::fs::write(
            folder.path().join(format!("export/hour/{number}.json.gz")),
            encoder.finish().unwrap(),
        )
        .unwrap();
    }
    run_in(&folder, &["new", "shop", "--traces", "export"]).exits(0);
    assert_eq!(std::fs::read_to_string(folder.path().join("shop.toml")).unwrap(), draft(&text));
}
