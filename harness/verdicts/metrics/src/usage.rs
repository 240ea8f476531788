//! Utilisation and queue length of the nodes that have a capacity.

use wrack_history::capacity::{Interval, NodeUsage};

use super::{Fold, MetricSources, Observed, Samples};

const UNLIMITED: Observed = Observed::Nothing("no measured node has a capacity");

/// The selected nodes.
pub(super) fn nodes<'a>(sources: &'a MetricSources<'_>) -> impl Iterator<Item = &'a NodeUsage> {
    sources.run.usage.nodes.iter().filter(|usage| sources.selects(usage.node))
}

pub(super) fn busiest<'a>(sources: &'a MetricSources<'_>) -> Option<&'a NodeUsage> {
    nodes(sources).max_by_key(|usage| usage.total.utilisation_per_million())
}

pub(super) fn utilisation(sources: &MetricSources<'_>) -> Observed {
    busiest(sources).map_or(UNLIMITED, |usage| Observed::Ratio {
        per_million: usage.total.utilisation_per_million().into(),
        beside: sources.run.nodes[usize::from(usage.node)].to_string(),
        events: None,
    })
}

pub(super) fn queue_length(sources: &MetricSources<'_>) -> Observed {
    nodes(sources).map(|usage| usage.total.queue_max).max().map_or(UNLIMITED, Observed::Number)
}

/// The utilisation of one node over time.
pub(super) fn busy(usage: &NodeUsage) -> Samples {
    let values =
        intervals(usage).map(|(ns, interval)| (ns, interval.utilisation_per_million().into()));
    Samples::new(Fold::Mean, values)
}

/// The longest queue over time.
pub(super) fn queues(sources: &MetricSources<'_>) -> Samples {
    let values = nodes(sources).flat_map(intervals).map(|(ns, interval)| (ns, interval.queue_max));
    Samples::new(Fold::LARGEST, values)
}

/// Each interval with its midpoint.
fn intervals(usage: &NodeUsage) -> impl Iterator<Item = (u64, &Interval)> {
    let numbered = (0u64..).zip(&usage.intervals).filter(|(_, interval)| interval.length_ns > 0);
    numbered.map(|(index, interval)| (index * usage.interval_ns + interval.length_ns / 2, interval))
}
