//! Turns a dashboard's metrics into charts.

use askama::Template;
use wrack_history::duration::MILLISECOND;

use crate::gameday::dashboard::{Chart, Intervals, Line};
use crate::graph::axis::Axis;
use crate::graph::scale::{Quantity, Scale, signed};
use crate::graph::series::Series;
use crate::graph::{ChartFile, Graph};

/// A chart with its title.
#[derive(Template)]
#[template(path = "gameday-plot.html")]
pub struct Plot {
    pub(super) title: &'static str,
    pub(super) caption: &'static str,
    pub(super) graph: Graph,
}

/// A grid of charts.
#[derive(Template)]
#[template(path = "play-plots.html")]
pub struct Plots {
    pub plots: Vec<Plot>,
}

impl Plot {
    /// A chart that the player can reveal interval by interval.
    pub(super) fn of(chart: &Chart, intervals: Intervals, axis: &Axis) -> Self {
        let mut peak = lowest_top(chart);
        let peaks = Vec::from_iter(chart.highest().into_iter().map(|value| {
            peak = peak.max(value.unwrap_or(0));
            signed(peak)
        }));
        let graph = Graph::growing(name(chart), axis.clone(), &peaks, chart.quantity);
        let lines = Vec::from_iter(chart.lines.iter().map(|line| (line, intervals)));
        Self::draw(chart, &lines, graph)
    }

    /// A chart with other lines, which may come from different runs.
    pub fn with_lines(chart: &Chart, lines: &[(&Line, Intervals)], axis: &Axis) -> Self {
        let values = lines.iter().flat_map(|(line, _)| &line.values).flatten().copied();
        let scale = Scale::halves(signed(values.fold(lowest_top(chart), u64::max)), chart.quantity);
        Self::draw(chart, lines, Graph::new(name(chart), axis.clone(), scale))
    }

    pub(crate) fn into_file(self, name: String) -> ChartFile {
        ChartFile { name, title: self.title.into(), graph: self.graph }
    }

    fn draw(chart: &Chart, lines: &[(&Line, Intervals)], mut graph: Graph) -> Self {
        let limit = chart.limit.map(signed);
        if let Some(limit) = limit {
            graph.limit(limit, format!("threshold {}", chart.quantity.exact(limit)));
        }
        for (pen, (line, intervals)) in lines.iter().enumerate() {
            if line.values.iter().all(Option::is_none) {
                continue;
            }
            let starts = intervals.spans().map(|(from_ns, _)| from_ns);
            let values = line.values.iter().map(|value| value.map(signed));
            let mut points = Vec::from_iter(starts.zip(values));
            if intervals.end_ns() < graph.end() {
                points.push((intervals.end_ns(), None));
            }
            let summary = chart.quantity.range(&points, limit);
            graph.line(pen, Series { name: line.name.clone(), summary, points });
        }
        Self { title: chart.title, caption: chart.caption, graph }
    }
}

fn name(chart: &Chart) -> String {
    format!("{} over time", chart.title)
}

/// A scale includes the threshold, and is never so small that noise looks like an incident.
fn lowest_top(chart: &Chart) -> u64 {
    let top = match chart.quantity {
        Quantity::Rate => 1_000,
        Quantity::Ns => MILLISECOND,
        Quantity::Count => 10,
        Quantity::PerMillion => 1_000_000,
    };
    top.max(chart.limit.unwrap_or(0))
}
