//! Lag, staleness and backlog. What a run has not measured has no samples.

use wrack_history::Run;
use wrack_history::gate::Unit;
use wrack_plain_text::gauge::{Gauge, interval_ns};

use super::{Labels, Page, seconds};
use crate::export::metric::{self, Metric};

impl Page {
    pub(super) fn gauges(&mut self, run: &Run) {
        for (metric, gauge) in [
            (metric::EVENT_LAG, Gauge::EventLag),
            (metric::REPLICA_LAG, Gauge::ReplicaLag),
            (metric::BACKLOG, Gauge::Backlog),
        ] {
            self.family(&metric);
            self.gauge(run, gauge, &metric, &[]);
        }
        self.family(&metric::STALENESS);
        self.gauge(run, Gauge::Staleness, &metric::STALENESS, &[("of", "reads")]);
        self.gauge(run, Gauge::ConsumerStaleness, &metric::STALENESS, &[("of", "consumer")]);
    }

    /// A sample is the highest value since the one before, so no peak is lost. Longer intervals repeat their value.
    fn gauge(&mut self, run: &Run, gauge: Gauge, metric: &Metric, labels: &Labels<'_>) {
        let (window_ns, end_ns) = (interval_ns(run).max(self.ticks.step_ns()), self.ticks.end_ns());
        for series in gauge.series(run) {
            let node = series.node.and_then(|node| run.nodes.get(usize::from(node)));
            let labels = [labels, node.map(|name| ("node", name.as_str())).as_slice()].concat();
            let until = |ns| series.points.partition_point(|(at_ns, _)| end_ns.min(*at_ns) <= ns);
            for (_, ns) in Vec::from_iter(self.ticks.moments()) {
                let points =
                    series.points.iter().take(until(ns)).skip(until(ns.saturating_sub(window_ns)));
                let Some(value) = points.map(|(_, it)| it.unsigned_abs()).max() else { continue };
                let value =
                    if series.unit == Unit::Ns { seconds(value) } else { value.to_string() };
                self.sample(metric.name, &labels, value, ns);
            }
        }
    }
}
