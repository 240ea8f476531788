//! The chart of latency over time.

use super::bins::{Bins, Quantiles};
use super::table::Table;
use super::time::tick_label;
use super::{Canvas, Chart};
use crate::graph::Graph;
use crate::graph::axis::instant;
use crate::graph::scale::{Quantity, Scale, signed};
use crate::graph::series::Series;
use crate::text;

/// The chart; `None` if no operation has a latency.
pub(crate) fn chart(canvas: &Canvas<'_>, bins: &Bins) -> Option<Chart> {
    let overall = bins.overall?;
    let lowest = bins.bins.iter().filter_map(|bin| Some(bin.latency?.p50)).min()?;
    let scale = Scale::logarithmic(signed(lowest), signed(overall.max), 6, Quantity::Ns);
    let series = |name: &str, quantile: fn(Quantiles) -> u64| Series {
        name: name.into(),
        summary: text::short_duration(quantile(overall)),
        points: bins.iter().map(|(ns, bin)| (ns, bin.latency.map(quantile).map(signed))).collect(),
    };
    let mut graph = Graph::new("Latency over time", canvas.time_axis(), scale);
    graph.line(0, series("median latency", |latency| latency.p50));
    graph.line(3, series("p95", |latency| latency.p95));
    graph.line(1, series("p99", |latency| latency.p99));
    graph.line(2, series("maximum", |latency| latency.max));
    let caption = format!(
        "Latency on a logarithmic scale, in intervals of {}. Each request is measured from its scheduled start, \
         and is plotted at that time. Requests that failed quickly are ignored. The legend covers the whole run.",
        tick_label(bins.width_ns),
    );
    let title = "Latency".into();
    Some(Chart { id: canvas.id("latency"), title, caption, graph, table: table(bins) })
}

fn table(bins: &Bins) -> Table {
    let rows = bins.iter().filter_map(|(from, bin)| {
        let q = bin.latency?;
        let times = [q.p50, q.p95, q.p99, q.max].map(text::short_duration);
        let mut row = vec![instant(from), text::count(bin.due)];
        row.extend(times);
        Some(row)
    });
    Table::new(vec!["from", "requests", "p50", "p95", "p99", "max"], rows, 200)
}
