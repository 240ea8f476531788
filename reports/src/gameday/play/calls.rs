//! The charts of the calls that a part of an architecture makes to other parts.

use wrack_history::NodeIndex;
use wrack_history::call_graph::{CallGraph, CallLog, CallSample};
use wrack_history::served::Latencies;

use crate::gameday::dashboard::{Chart, Intervals, Line};
use crate::graph::scale::Quantity;
use crate::text;

const LINES_MAX: usize = 12;

/// The calls of all nodes of this node's part, with one line for each part that it calls.
pub(super) fn charts(graph: &CallGraph, node: NodeIndex, intervals: Intervals) -> Vec<Chart> {
    let is_own = |log: &&CallLog| graph.parts[log.from].nodes.contains(&node);
    let logs = Vec::from_iter(graph.calls.iter().filter(is_own));
    if logs.is_empty() {
        return Vec::new();
    }
    let chart = |title, caption, quantity, values: &dyn Fn(&CallLog) -> Vec<Option<u64>>| {
        let line = |log: &&CallLog| Line {
            name: text::label(&graph.parts[log.to].name),
            values: values(log),
        };
        Chart::new(title, caption, quantity, logs.iter().map(line).collect())
    };
    let rate = |title, count: fn(&CallSample) -> u64| {
        chart(title, "all replicas", Quantity::Rate, &|log| {
            intervals.rates(log.samples.iter().map(|call| (call.end_ns, count(call))))
        })
    };
    vec![
        rate("Calls", |_| 1),
        rate("Failed calls", |call| call.error.is_some().into()),
        chart("Call latency", "p99", Quantity::Ns, &|log| latency(log, intervals)),
        rate("Retries and hedges", |call| call.attempts.saturating_sub(1).into()),
        chart("Connection pool", "calls in flight or waiting", Quantity::Count, &|log| {
            in_flight(log, intervals)
        }),
    ]
}

/// The latency of the calls between all parts; `None` if there are none, or too many for one chart.
pub(super) fn overview(graph: &CallGraph, intervals: Intervals) -> Option<Chart> {
    let name = |part: usize| text::label(&graph.parts[part].name);
    let line = |log: &CallLog| Line {
        name: format!("{} → {}", name(log.from), name(log.to)),
        values: latency(log, intervals),
    };
    (1..=LINES_MAX).contains(&graph.calls.len()).then(|| {
        Chart::new("Call latency", "p99", Quantity::Ns, graph.calls.iter().map(line).collect())
    })
}

fn latency(log: &CallLog, intervals: Intervals) -> Vec<Option<u64>> {
    let mut latencies = vec![Vec::new(); intervals.count];
    for call in &log.samples {
        if let Some(latencies) = latencies.get_mut(intervals.index(call.end_ns)) {
            latencies.push((call.end_ns - call.start_ns, 1));
        }
    }
    latencies.into_iter().map(|all| Some(Latencies::counted(all)?.at(99))).collect()
}

/// The number of calls at the end of each interval.
fn in_flight(log: &CallLog, intervals: Intervals) -> Vec<Option<u64>> {
    let mut counts = vec![0; intervals.count];
    for call in &log.samples {
        let until_end = counts.iter_mut().take(intervals.index(call.end_ns));
        until_end.skip(intervals.index(call.start_ns)).for_each(|count| *count += 1);
    }
    counts.into_iter().map(Some).collect()
}
