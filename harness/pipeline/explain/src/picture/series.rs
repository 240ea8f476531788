//! Time series from the facts that nodes reported.

use wrack_history::gate::Unit;
use wrack_history::picture::{Series, series};
use wrack_history::{FactRecord, MetricId, Run, SmolStr};
use wrack_metrics::{Fold, MetricSources};
use wrack_plain_text::objective::with_gaps;
use wrack_runner::watch::Samples;

use super::counts;

/// The metrics of lag that have a chart even without an objective. Each series has the name of its metric.
const LAGS: [MetricId; 4] =
    [MetricId::ReplicaLag, MetricId::EventLag, MetricId::EventLagAsSeen, MetricId::Convergence];
/// The backlog is that of the first of these metrics with samples: of queues, or else of copies and replicas.
const BACKLOGS: [MetricId; 2] = [MetricId::Backlog, MetricId::ReplicaLagPositions];
/// The maximum number of nodes with their own series.
pub(super) const NODES_MAX: usize = 12;

/// The lag of copies and events, and the backlog, from the samples of their metrics.
pub(super) fn from_facts(facts: &[FactRecord], run: &Run, step_ns: u64) -> Vec<Series> {
    let (sources, end_ns, mut all) =
        (MetricSources::new(run, facts), run.phases.end_ns, Vec::new());
    for metric in LAGS {
        let mut delays = sources.delays(metric);
        // One line stands for the events of all copies.
        if metric != MetricId::ReplicaLag {
            delays.iter_mut().for_each(|one| one.node = None);
        }
        for of_node in delays.chunk_by(|one, next| one.node == next.node).take(NODES_MAX) {
            let points = sources.lags(metric, Fold::LARGEST, of_node).curve(end_ns).points;
            let both = with_gaps(metric.name(), Unit::Ns, &points).into_iter();
            all.extend(both.map(|series| Series { node: of_node[0].node, ..series }));
        }
    }
    if let Some(backlog) = backlog(&sources) {
        all.extend(with_gaps(series::BACKLOG, Unit::Count, &backlog.curve(end_ns).points));
    }
    let times = Vec::from_iter((1..=end_ns / step_ns).map(|sample| sample * step_ns));
    all.extend(counts::to_series(facts, run, &times));
    all
}

pub(super) fn backlog(sources: &MetricSources<'_>) -> Option<wrack_metrics::Samples> {
    BACKLOGS.into_iter().map(|metric| sources.waiting(metric)).find(|one| !one.values.is_empty())
}

/// The samples that were taken during the run: clocks with an offset, and commit indices.
pub(super) fn of_samples(samples: Samples) -> Vec<Series> {
    let clocks = (0..).zip(samples.clocks).map(|(node, points)| Series {
        name: SmolStr::new_static(series::CLOCK_OFFSET),
        unit: Unit::Ns,
        node: Some(node),
        points: changes(points),
    });
    let clocks = clocks.filter(|clock| clock.points.iter().any(|(_, offset)| *offset != 0));
    let commits = (0..).zip(samples.commits).map(|(node, points)| Series {
        name: SmolStr::new_static(series::COMMIT_INDEX),
        unit: Unit::Count,
        node: Some(node),
        points,
    });
    let commits = commits.filter(|commits| !commits.points.is_empty());
    clocks.take(NODES_MAX).chain(commits.take(NODES_MAX)).collect()
}

/// Removes points inside a constant section; its first and last point remain.
fn changes(points: Vec<(u64, i64)>) -> Vec<(u64, i64)> {
    let mut kept: Vec<(u64, i64)> = Vec::new();
    for (place, point) in points.iter().enumerate() {
        let same = |other: Option<&(u64, i64)>| other.is_some_and(|other| other.1 == point.1);
        let inside = place > 0 && same(points.get(place - 1)) && same(points.get(place + 1));
        if !inside {
            kept.push(*point);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::changes;

    #[test]
    fn a_constant_section_keeps_its_first_and_last_point() {
        let points = vec![(1, 5), (2, 5), (3, 5), (4, 6)];
        assert_eq!(changes(points), [(1, 5), (3, 5), (4, 6)]);
    }
}
