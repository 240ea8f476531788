//! The law that a draft matches its traces, on the traces of random applications.

use serde_json::{Value, json};
use tempfile::tempdir;
use wrack_sim::chance::{Purpose, Stream};

use crate::program::{run_in, write};

const MILLISECOND: u64 = 1_000_000;
const APPLICATIONS: u64 = 8;
const SERVICES: usize = 5;
const TRACES: usize = 300;

enum Step {
    /// A call to a later service. Some tracers record no client span.
    Call {
        service: usize,
        has_client_span: bool,
    },
    Query {
        table: &'static str,
        ns: u64,
        is_write: bool,
    },
    External {
        host: u64,
        ns: u64,
    },
    /// An event for a later service.
    Publish(usize),
    Either(Box<[Step; 2]>),
    /// Usually once, but this often in one of ten requests.
    Burst(u64, Box<Step>),
    Parallel(Box<[Step; 2]>),
    Background(Box<Step>),
}

struct Service {
    own_ns: u64,
    /// How far its clock is ahead.
    skew_ns: u64,
    steps: Vec<Step>,
}

fn call(random: &mut Stream, caller: usize) -> Step {
    let ns = random.between(1, 80) * MILLISECOND;
    let later = (caller + 1 < SERVICES)
        .then(|| random.between(caller as u64 + 1, SERVICES as u64 - 1) as usize);
    match (random.below(6), later) {
        (0..3, Some(service)) => Step::Call { service, has_client_span: true },
        (3, _) => Step::External { host: random.below(2), ns },
        _ => Step::Query {
            table: ["users", "orders", "items"][random.below(3) as usize],
            ns,
            is_write: random.below(3) == 0,
        },
    }
}

fn service(random: &mut Stream, position: usize) -> Service {
    let step = |random: &mut Stream| match random.below(9) {
        0 => Step::Either([(); 2].map(|()| call(random, position)).into()),
        1 => Step::Burst(random.between(3, 9), call(random, position).into()),
        2 => Step::Parallel([(); 2].map(|()| call(random, position)).into()),
        3 if position == 0 => {
            Step::Background(Step::External { host: 9, ns: 5_000 * MILLISECOND }.into())
        }
        4 if position == 0 => Step::Publish(SERVICES - 1),
        _ => call(random, position),
    };
    let mut steps =
        Vec::from_iter((0..random.between(u64::from(position == 0), 3)).map(|_| step(random)));
    if let [Step::Call { has_client_span, .. }] = &mut steps[..] {
        *has_client_span = false;
    }
    Service {
        own_ns: random.between(1, 20) * MILLISECOND,
        skew_ns: random.below(3) * 200 * MILLISECOND,
        steps,
    }
}

/// Records the spans of requests to an application.
struct Tracer<'a> {
    services: &'a [Service],
    random: Stream,
    trace: usize,
    next_id: u64,
    lines: String,
}

impl Tracer<'_> {
    /// Records a span around `work`, which gets the span's id and returns its end.
    fn span(
        &mut self,
        (service, parent, start_ns): (usize, u64, u64),
        kind: u8,
        attributes: Value,
        work: impl FnOnce(&mut Self, u64) -> u64,
    ) -> u64 {
        self.next_id += 1;
        let id = self.next_id;
        let end_ns = work(self, id);
        let attribute = |(key, text): (&String, &Value)| json!({ "key": key, "value": { "stringValue": text } });
        let skew_ns = self.services[service].skew_ns;
        let span = json!({
            "traceId": self.trace.to_string(), "spanId": id.to_string(), "parentSpanId": parent.to_string(), "name": "GET", "kind": kind,
            "startTimeUnixNano": start_ns + skew_ns, "endTimeUnixNano": end_ns + skew_ns,
            "attributes": Vec::from_iter(attributes.as_object().into_iter().flatten().map(attribute)),
        });
        let resource = json!({ "attributes": [attribute((&"service.name".into(), &format!("s{service}").into()))] });
        self.lines += &format!(
            "{}\n",
            json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": [span] }] }] })
        );
        end_ns
    }

    fn around(&mut self, ns: u64) -> u64 {
        self.random.between(ns * 8 / 10, ns * 12 / 10)
    }

    fn serve(&mut self, place @ (service, _, start_ns): (usize, u64, u64), kind: u8) -> u64 {
        let Service { own_ns, steps, .. } = &self.services[service];
        self.span(place, kind, json!({ "http.route": "/work" }), |tracer, id| {
            let start_ns = start_ns + tracer.around(*own_ns);
            steps.iter().fold(start_ns, |now_ns, step| tracer.take(step, (service, id, now_ns)))
        })
    }

    fn take(&mut self, step: &Step, place @ (caller, parent, now_ns): (usize, u64, u64)) -> u64 {
        match step {
            Step::Call { service, has_client_span: false } => {
                self.serve((*service, parent, now_ns), 2)
            }
            Step::Call { service, .. } => self.span(place, 3, json!({}), |tracer, id| {
                tracer.serve((*service, id, now_ns + 200_000), 2) + 200_000
            }),
            Step::Query { table, ns, is_write } => {
                let verb = if *is_write { "UPDATE" } else { "SELECT * FROM" };
                let statement = format!(
                    "{verb} {table}_{} WHERE id = {}",
                    "x".repeat((ns / MILLISECOND) as usize),
                    self.trace
                );
                self.span(
                    place,
                    3,
                    json!({ "db.system": "mysql", "db.statement": statement }),
                    |tracer, _| now_ns + tracer.around(*ns),
                )
            }
            Step::External { host, ns } => {
                let url = format!(
                    "https://h{host}.example.com/{}/{}",
                    "x".repeat((ns / MILLISECOND) as usize),
                    self.trace
                );
                self.span(place, 3, json!({ "http.url": url }), |tracer, _| {
                    now_ns + tracer.around(*ns)
                })
            }
            Step::Publish(service) => {
                self.span(place, 4, json!({ "messaging.system": "kafka" }), |tracer, id| {
                    tracer.serve((*service, id, now_ns + 50 * MILLISECOND), 5);
                    now_ns + MILLISECOND
                })
            }
            Step::Either(steps) => {
                let step = &steps[usize::from(self.random.below(4) == 0)];
                self.take(step, place)
            }
            Step::Burst(count, step) => {
                let count = if self.random.below(10) == 0 { *count } else { 1 };
                (0..count).fold(now_ns, |now_ns, _| self.take(step, (caller, parent, now_ns)))
            }
            Step::Parallel(steps) => {
                steps.iter().map(|step| self.take(step, place)).max().unwrap_or(now_ns)
            }
            Step::Background(step) => {
                self.take(step, place);
                now_ns
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_draft_of_a_random_application_matches_its_traces() {
    let mut failures = Vec::new();
    for seed in 0..APPLICATIONS {
        let mut random = Stream::new(seed, Purpose::Swarm, 0, 0);
        let services = Vec::from_iter((0..SERVICES).map(|position| service(&mut random, position)));
        let mut tracer =
            Tracer { services: &services, random, trace: 0, next_id: 0, lines: String::new() };
        for trace in 1..=TRACES {
            tracer.trace = trace;
            tracer.serve((0, 0, trace as u64 * 60_000 * MILLISECOND), 2);
        }
        let folder = tempdir().unwrap();
        write(&folder, "traces.jsonl", &tracer.lines);
        run_in(&folder, &["new", "draft", "--traces", "traces.jsonl"])
            .exits(0)
            .prints("s0.get-work");
        let draft = std::fs::read_to_string(folder.path().join("draft.toml")).unwrap();
        failures.extend(draft.contains("# differs:").then(|| format!("seed {seed}:\n{draft}")));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
