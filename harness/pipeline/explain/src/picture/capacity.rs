//! Time series of utilisation, queue length and shed load.

use wrack_history::capacity::{Interval, NodeUsage, QUEUE_LENGTH, SHED, UTILISATION, Usage};
use wrack_history::gate::Unit;
use wrack_history::picture::Series;
use wrack_plain_text::objective::with_gaps;

use super::series::NODES_MAX;

/// With more points than this, random arrivals make the utilisation too noisy to read.
const POINTS_MAX: usize = 120;

/// The series of the busiest nodes.
pub(super) fn series(usage: &Usage) -> Vec<Series> {
    let has_shed = usage.nodes.iter().any(|node| node.total.shed > 0);
    let mut all = Vec::new();
    for node in usage.busiest().into_iter().take(NODES_MAX) {
        all.extend(of_node(node, UTILISATION, Unit::PerMillion, |interval| {
            interval.utilisation_per_million().into()
        }));
        all.extend(of_node(node, QUEUE_LENGTH, Unit::Count, |interval| interval.queue_max));
        if has_shed {
            let mut so_far = 0;
            all.extend(of_node(node, SHED, Unit::Count, |interval| {
                so_far += interval.shed;
                so_far
            }));
        }
    }
    all
}

fn of_node(
    usage: &NodeUsage,
    name: &str,
    unit: Unit,
    mut value: impl FnMut(Interval) -> u64,
) -> Vec<Series> {
    let mut points = Vec::new();
    let mut at_ns = 0;
    for intervals in usage.intervals.chunks(usage.intervals.len().div_ceil(POINTS_MAX).max(1)) {
        let interval = Interval::sum(intervals);
        points.push((at_ns, Some(value(interval).cast_signed())));
        at_ns += interval.length_ns;
    }
    points.push((at_ns, None));
    let series = with_gaps(name, unit, &points).into_iter();
    series.map(|series| Series { node: Some(usage.node), ..series }).collect()
}
