//! Compares a run of a draft with its traces: the latency of each endpoint, and the number of each call.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Architecture, PartId};
use wrack_history::call_graph::CallGraph;
use wrack_history::duration::{self, MICROSECOND};
use wrack_history::quantile::at_quantile;
use wrack_history::{Outcome, Run};
use wrack_plain_text::document::{Document, Line, Tone};

use super::draft::{Names, RATE_PER_SECOND};
use super::graph::Graph;
use super::requests::{Callee, EndpointId};

/// A larger relative difference is marked.
const TOLERANCE: f64 = 0.2;
/// The simulated network and the rounding of timestamps explain a smaller difference.
const RESOLUTION_NS: u64 = 50 * MICROSECOND;
/// The run has this many requests, unless that would take more calls than the next number.
const REQUESTS: u64 = 6_000;
const CALLS_MAX: u64 = 150_000;
/// A difference within this many standard errors can be chance.
const ERRORS: f64 = 2.5;

/// One number, in the traces and in the run.
pub struct Row {
    pub service: String,
    /// Absent for a call, which belongs to the whole service.
    pub endpoint: Option<EndpointId>,
    subject: String,
    measure: &'static str,
    traced: String,
    drafted: String,
    pub differs: bool,
}

impl Row {
    pub fn sentence(&self) -> String {
        format!(
            "{}, {}: {} in the traces, {} in this draft",
            self.subject, self.measure, self.traced, self.drafted
        )
    }
}

/// How long the load of that run lasts.
pub fn seconds(graph: &Graph) -> u64 {
    let calls = graph
        .endpoints
        .values()
        .flat_map(|endpoint| endpoint.calls.values())
        .map(Vec::len)
        .sum::<usize>();
    let per_request = calls.div_ceil(graph.traces()).max(1) as u64;
    (REQUESTS.min(CALLS_MAX / per_request) / RATE_PER_SECOND).max(5)
}

/// What a run has measured, by the names in the file.
struct Measured {
    /// The durations of the requests to each endpoint.
    latencies: BTreeMap<String, Vec<u64>>,
    /// The number of calls of a service to an endpoint or a backend.
    calls: BTreeMap<(String, String), usize>,
}

impl Measured {
    fn of(run: &Run, calls: &CallGraph, architecture: &Architecture, names: &Names<'_>) -> Self {
        let mut measured = Self { latencies: BTreeMap::new(), calls: BTreeMap::new() };
        for log in &calls.calls {
            let [from, to] = [log.from, log.to].map(|part| architecture.part(PartId(part)));
            for sample in &log.samples {
                // A sample of a consumer's queue is an event that the consumer has processed.
                let served_by = if to.service().is_some() { to } else { from };
                let endpoint =
                    sample.endpoint.zip(served_by.service()).map(|(position, service)| {
                        format!(
                            "{}.{}",
                            served_by.name,
                            service.endpoints[usize::from(position)].name
                        )
                    });
                if to.service().is_some() || endpoint.is_none() {
                    let callee = endpoint.clone().unwrap_or_else(|| to.name.to_string());
                    *measured.calls.entry((from.name.to_string(), callee)).or_default() += 1;
                }
                endpoint.into_iter().for_each(|name| {
                    measured
                        .latencies
                        .entry(name)
                        .or_default()
                        .push(sample.end_ns - sample.start_ns)
                });
            }
        }
        // Otherwise users call a part that Wrack has added, whose calls are logged.
        for (id, public) in &names.public {
            if architecture.entries.iter().any(|entry| architecture.part(*entry).name == id.service)
            {
                let own = run
                    .history
                    .operations
                    .iter()
                    .filter(|it| it.function == *public && it.outcome == Outcome::Ok);
                let latencies = measured
                    .latencies
                    .entry(names.of(&Callee::Endpoint((*id).clone())))
                    .or_default();
                latencies.extend(own.map(|operation| operation.complete.ns - operation.invoke.ns));
            }
        }
        measured.latencies.values_mut().for_each(|latencies| latencies.sort_unstable());
        measured
    }

    fn latencies(&self, endpoint: &str) -> &[u64] {
        self.latencies.get(endpoint).map_or(&[], Vec::as_slice)
    }
}

pub fn rows(graph: &Graph, names: &Names<'_>, run: &Run, architecture: &Architecture) -> Vec<Row> {
    let measured = Measured::of(
        run,
        run.call_graph.as_deref().expect("it is a run of an architecture"),
        architecture,
        names,
    );
    let mut rows = Vec::new();
    for service in BTreeSet::from_iter(graph.endpoints.keys().map(|id| &id.service)) {
        let mut requests = [0, 0];
        let mut calls = BTreeMap::<_, usize>::new();
        for (id, endpoint) in graph.endpoints_of(service) {
            let name = names.of(&Callee::Endpoint(id.clone()));
            let mut traced = endpoint.durations_ns.clone();
            traced.sort_unstable();
            let drafted = measured.latencies(&name);
            requests = [requests[0] + traced.len(), requests[1] + drafted.len()];
            let tail = match traced.len() {
                200.. => Some(("p99", 0.99)),
                20.. => Some(("p90", 0.9)),
                _ => None,
            };
            rows.extend(
                [("p50", 0.5)]
                    .into_iter()
                    .chain(tail)
                    .map(|quantile| latency(id, &name, quantile, &traced, drafted)),
            );
            endpoint
                .calls
                .iter()
                .for_each(|(callee, all)| *calls.entry(names.of(callee)).or_default() += all.len());
        }
        for (callee, traced) in calls {
            let drafted =
                measured.calls.get(&(service.clone(), callee.clone())).copied().unwrap_or(0);
            rows.push(count(service, &callee, [traced, drafted], requests));
        }
    }
    rows
}

/// The range in which a quantile of the true distribution lies, given these sorted samples.
fn range(sorted: &[u64], quantile: f64) -> Option<[u64; 3]> {
    let error = ERRORS * (quantile * (1.0 - quantile) / sorted.len() as f64).sqrt();
    let at = |share: f64| at_quantile(sorted, (share.clamp(0.0, 1.0) * 1e6) as u32);
    Some([at(quantile - error)?, at(quantile)?, at(quantile + error)?])
}

fn latency(
    id: &EndpointId,
    name: &str,
    (measure, quantile): (&'static str, f64),
    traced: &[u64],
    drafted: &[u64],
) -> Row {
    let [_, traced_ns, _] = range(traced, quantile).expect("an endpoint has requests");
    let drafted = range(drafted, quantile);
    // A quantile at a gap between two kinds of requests falls on either side by chance.
    let differs = drafted.is_none_or(|[low_ns, _, high_ns]| {
        // So does the median of an even number of spans.
        let next_ns = at_quantile(traced, (quantile * 1e6) as u32 + 1).unwrap_or(traced_ns);
        let distance_ns = low_ns.saturating_sub(next_ns).max(traced_ns.saturating_sub(high_ns));
        distance_ns > RESOLUTION_NS && distance_ns as f64 > TOLERANCE * traced_ns as f64
    });
    Row {
        service: id.service.clone(),
        endpoint: Some(id.clone()),
        subject: name.into(),
        measure,
        traced: duration::short(traced_ns),
        drafted: drafted.map_or("never called".into(), |[_, ns, _]| duration::short(ns)),
        differs,
    }
}

/// `calls` and `requests` have the numbers of the traces and of the run.
fn count(service: &str, callee: &str, calls: [usize; 2], requests: [usize; 2]) -> Row {
    let [traced, drafted] = [0, 1].map(|side| calls[side] as f64 / requests[side].max(1) as f64);
    let expected = traced * requests[1] as f64;
    let distance = (calls[1] as f64 - expected).abs();
    let shown = |rate: f64| if rate < 0.1 { format!("{rate:.3}") } else { format!("{rate:.2}") };
    Row {
        service: service.into(),
        endpoint: None,
        subject: format!("{service} -> {callee}"),
        measure: "calls per request",
        traced: shown(traced),
        drafted: shown(drafted),
        differs: distance > (TOLERANCE * expected).max(ERRORS * expected.sqrt()),
    }
}

pub fn table(rows: &[Row]) -> Document {
    let cells = |row: &Row| {
        let mark = Line::styled(Tone::Doubt, if row.differs { "differs" } else { "" });
        [row.subject.as_str(), row.measure, &row.traced, &row.drafted]
            .map(Line::from)
            .into_iter()
            .chain([mark])
            .collect()
    };
    let mut document = Document::default();
    document.table(
        ["", "", "traces", "draft", ""].map(Line::from).into(),
        rows.iter().map(cells).collect(),
    );
    document
}
