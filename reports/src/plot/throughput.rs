//! The chart of requests per second, stacked by outcome. A success counts when it completes, and any other request when it starts.

use super::Canvas;
use super::bins::{Bin, Bins};
use crate::graph::Graph;
use crate::graph::scale::{Quantity, Scale, signed};
use crate::graph::series::Series;
use crate::text;

/// The chart; `None` if there were no operations.
pub(crate) fn graph(canvas: &Canvas<'_>, bins: &Bins) -> Option<Graph> {
    if bins.bins.iter().all(|bin| bin.total() == 0) {
        return None;
    }
    let series = |name: &str, count: fn(&Bin) -> u64| Series {
        name: name.into(),
        summary: text::count(bins.bins.iter().map(count).sum()),
        points: bins.iter().map(|(ns, bin)| (ns, Some(signed(rate(bins, count(bin)))))).collect(),
    };
    let peak = bins.bins.iter().map(|bin| bin.total().max(bin.due)).max()?;
    let scale = Scale::halves(signed(rate(bins, peak)), Quantity::Rate);
    let mut graph = Graph::new("Throughput over time", canvas.time_axis(), scale);
    // Errors are at the bottom, where their height is easy to read.
    graph.stack(vec![
        ("fill-doubt", series("outcome unknown", |bin| bin.info)),
        ("fill-bad", series("failed", |bin| bin.fail)),
        ("fill-good", series("successful", |bin| bin.ok)),
    ]);
    graph.line(0, Series { summary: String::new(), ..series("offered load", |bin| bin.due) });
    Some(graph)
}

/// Thousandths of an operation per second.
fn rate(bins: &Bins, operations: u64) -> u64 {
    let rate = u128::from(operations) * 1_000_000_000_000 / u128::from(bins.width_ns);
    u64::try_from(rate).unwrap_or(u64::MAX)
}
