//! The charts of lag, staleness and what nodes report.

use wrack_guarantees::Code;
use wrack_history::fact::Incident;
use wrack_history::picture::Series;
use wrack_history::{Run, duration};
use wrack_plain_text::gauge::Gauge;

use super::{Chart, EVENT_LAG, Intervals, Line, QUEUE_DEPTH, Quantity, limit};
use crate::text;

const COUNTERS: [(Incident, &str); 3] = [
    (Incident::ColdStart, "Cold starts"),
    (Incident::FailedMigration, "Failed migration steps"),
    (Incident::RegionConflict, "Cross-region conflicts"),
];

pub(super) fn lag(run: &Run, intervals: Intervals) -> [Chart; 3] {
    let lines = |gauge, name| lines(run, intervals, gauge, name);
    let queues = lines(Gauge::Queued, "all nodes").into_iter().map(Line::without_leading_zeros);
    let queues = queues.map(|line| Line { name: format!("queued at {}", line.name), ..line });
    [
        Chart {
            title: EVENT_LAG,
            caption: "unprocessed events",
            quantity: Quantity::Ns,
            limit: limit(run, &["event-lag"]).or_else(|| limit(run, &["backlog-age"])),
            lines: lines(Gauge::EventLag, "oldest event"),
        },
        Chart {
            title: "Replica lag",
            caption: "oldest missing write",
            quantity: Quantity::Ns,
            limit: limit(run, &["replica-lag", "propagation", "convergence"]),
            lines: lines(Gauge::ReplicaLag, "slowest replica"),
        },
        Chart {
            title: QUEUE_DEPTH,
            caption: "items",
            quantity: Quantity::Count,
            limit: limit(run, &["peak-backlog"]),
            lines: lines(Gauge::Backlog, "not yet applied").into_iter().chain(queues).collect(),
        },
    ]
}

pub(super) fn staleness(run: &Run, intervals: Intervals) -> Chart {
    let promise =
        run.judgements.iter().find(|one| matches!(Code::of(&one.code), Code::Stale | Code::Delta));
    let both = [(Gauge::Staleness, "reads"), (Gauge::ConsumerStaleness, "consumer")].into_iter();
    Chart {
        title: "Staleness",
        caption: "worst case",
        quantity: Quantity::Ns,
        limit: promise.and_then(|promise| duration::parse(promise.bound.as_ref()?).ok()),
        lines: both.flat_map(|(gauge, name)| lines(run, intervals, gauge, name)).collect(),
    }
}

pub(super) fn of_nodes(run: &Run, intervals: Intervals) -> Vec<Chart> {
    let mut applied = lines(run, intervals, Gauge::Applied, "all nodes");
    for count in applied.iter_mut().flat_map(|line| &mut line.values).flatten() {
        *count = intervals.rate(*count);
    }
    let applied = applied.into_iter().map(Line::without_leading_zeros).collect();
    let hits = lines(run, intervals, Gauge::CacheHits, "hits");
    let mut charts = vec![
        Chart::new("Writes applied", "excluding replicas", Quantity::Rate, applied),
        Chart::new("Cache hit rate", "", Quantity::PerMillion, hits),
    ];
    charts.extend(COUNTERS.map(|(incident, title)| {
        let all = run.picture.series.iter().filter(|series| series.name == incident.metric());
        let lines = all.map(|series| counter(series, intervals)).collect();
        Chart::new(title, "running total", Quantity::Count, lines)
    }));
    charts
}

/// `name` is that of a line that belongs to no node.
fn lines(run: &Run, intervals: Intervals, gauge: Gauge, name: &str) -> Vec<Line> {
    let line = |Series { node, points, .. }: &Series| {
        let value = |(_, to_ns)| {
            let index = points.binary_search_by_key(&to_ns, |(ns, _)| *ns).ok()?;
            u64::try_from(points[index].1).ok()
        };
        let name = node.map_or(name.into(), |node| text::node(run, node));
        Line { name, values: intervals.spans().map(value).collect() }
    };
    gauge.series(run).map(line).collect()
}

fn counter(series: &Series, intervals: Intervals) -> Line {
    let value = |(_, to_ns)| {
        let (_, count) = series.points.iter().rfind(|(ns, _)| *ns <= to_ns)?;
        u64::try_from(*count).ok()
    };
    Line { name: "all nodes".into(), values: intervals.spans().map(value).collect() }
}
