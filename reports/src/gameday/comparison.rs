//! Several responses to one incident, side by side: a table of their metrics, and charts with a line for each.

use askama::Template;
use wrack_history::Run;

use super::board::plot::{Plot, Plots};
use super::dashboard::{Chart, Line};
use super::figures::{Figure, Recording};
use super::reveal::Faults;
use crate::graph::axis::Axis;
use crate::plot::band::bands;

/// Compares a team's response, an action or a remedy with other runs of the same incident.
#[derive(Template)]
#[template(path = "gameday-comparison.html")]
pub struct Comparison {
    pub(super) headings: Vec<&'static str>,
    /// The name of each metric, and its value in each column.
    pub(super) rows: Vec<(String, Vec<Figure>)>,
    pub(super) note: String,
    faults: Option<Faults>,
    pub(super) plots: Plots,
}

impl Comparison {
    /// Each column has a heading and a run. The note follows the table, and the charts shade the faults of `shaded`.
    pub fn new(columns: &[(&'static str, Recording)], note: String, shaded: Option<&Run>) -> Self {
        let end_ns = columns.iter().map(|(_, column)| column.charts.end_ns()).max().unwrap_or(0);
        let axis = Axis::time(end_ns).with_faults(&shaded.map(bands).unwrap_or_default(), None);
        Self {
            headings: columns.iter().map(|(heading, _)| *heading).collect(),
            rows: rows(columns),
            note,
            faults: shaded.map(Faults::of),
            plots: plots(columns, &axis),
        }
    }
}

fn rows(columns: &[(&'static str, Recording)]) -> Vec<(String, Vec<Figure>)> {
    let mut rows = Vec::<(String, Vec<Figure>)>::new();
    for (column, (_, recording)) in columns.iter().enumerate() {
        for (name, figure) in &recording.figures {
            let row = rows.iter().position(|(known, _)| known == name).unwrap_or_else(|| {
                rows.push((name.clone(), vec![Figure::new("not measured", ""); columns.len()]));
                rows.len() - 1
            });
            rows[row].1[column] = figure.clone();
        }
    }
    rows
}

/// Each chart in which any of the runs is above zero.
fn plots(columns: &[(&'static str, Recording)], axis: &Axis) -> Plots {
    let mut charts = Vec::<&Chart>::new();
    for chart in columns.iter().flat_map(|(_, column)| &column.charts.dashboard.charts) {
        if chart.peak() > Some(0) && charts.iter().all(|known| known.title != chart.title) {
            charts.push(chart);
        }
    }
    let plot = |chart: &Chart| {
        let lines = Vec::from_iter(columns.iter().map(|(heading, column)| {
            let dashboard = &column.charts.dashboard;
            let values = dashboard.chart(chart.title).map(Chart::combined).unwrap_or_default();
            (Line { name: (*heading).into(), values }, dashboard.intervals)
        }));
        let lines = Vec::from_iter(lines.iter().map(|(line, intervals)| (line, *intervals)));
        Plot::with_lines(chart, &lines, axis)
    };
    Plots { plots: charts.into_iter().map(plot).collect() }
}
