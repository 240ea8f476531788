//! The chart of an SLO: its metric over time with the target, or a bar if the metric is only one number.

use wrack_history::MetricId;
use wrack_history::gate::{Measured, Unit};
use wrack_history::objective_chart::{Curve, Points, Shape};
use wrack_history::run::Slo;
use wrack_scenario::metric_of;

use super::table::Table;
use super::time::tick_label;
use super::{Canvas, band};
use crate::graph::axis::{Axis, position};
use crate::graph::lanes::{Lane, Segment};
use crate::graph::scale::{Quantity, Scale, signed};
use crate::graph::series::Series;
use crate::graph::{Graph, Swatch};
use crate::text;

const ROWS_MAX: usize = 130;
/// Durations whose intervals hold the waits that began in them. Earlier releases stored lag this way, too.
const PLOTTED_AT_START: [&str; 6] =
    ["latency", "staleness", "event-lag", "backlog-age", "convergence", "propagation"];

/// `blamed` is the index of the fault that cost most. `None` if the SLO was not measured.
pub(crate) fn over_time(
    canvas: &Canvas<'_>,
    slo: &Slo,
    curve: &Curve,
    blamed: Option<usize>,
) -> Option<Graph> {
    let Measured { unit, higher_is_better, .. } = slo.measured?;
    let quantity = Quantity::from(unit);
    let limit = signed(slo.limit?);
    let is_beyond = |value: &i64| if higher_is_better { *value < limit } else { *value > limit };
    let points = points(curve);
    let scale = Scale::around(points.iter().filter_map(|(_, value)| *value), limit, unit);
    let name = meaning(slo, curve) + if scale.is_logarithmic { " (log scale)" } else { "" };
    let blamed = blamed.map(band::label);
    let axis = Axis::time(canvas.axis.end_ns).with_faults(canvas.bands, blamed.as_deref());
    let mut graph = Graph::new(format!("{} over time", slo.name), axis, scale);
    graph.limit(limit, format!("SLO {}", quantity.exact(limit)));
    if curve.shape == Shape::Faults {
        for (ns, value) in points {
            let Some(value) = value else { continue };
            let class = if is_beyond(&value) { "beyond" } else { "" };
            graph.dot(ns, value, class, quantity.rounded(value, Some(limit)));
        }
        graph.key(Swatch::Dot, "", name);
        return Some(graph);
    }
    let beyond = points.iter().map(|(ns, value)| (*ns, value.filter(is_beyond))).collect();
    graph.fill_to_limit(if slo.met == Some(false) { "excess" } else { "spread" }, &beyond);
    graph.line(0, Series { name, summary: String::new(), points });
    Some(graph)
}

/// One number against its target; `None` if the SLO was not measured.
pub(crate) fn bar(slo: &Slo) -> Option<Graph> {
    let Measured { number, unit, .. } = slo.measured?;
    let quantity = Quantity::from(unit);
    let value = signed(number);
    let limit = signed(slo.limit?);
    let scale = Scale::from_zero([value, limit], quantity);
    let axis = Axis::of_scale(String::new(), &scale);
    let mut graph = Graph::of_lanes(format!("{} against its SLO", slo.name), axis);
    let bar = Segment {
        to: position(&scale, value),
        class: match slo.met {
            Some(true) => "fill-good",
            Some(false) => "excess",
            None => "fill-doubt",
        },
        tooltip: quantity.rounded(value, Some(limit)),
        ..Segment::default()
    };
    graph.lane(Lane { name: "result".into(), segments: vec![bar], states: None });
    graph.vertical_limit(position(&scale, limit), format!("SLO {}", quantity.exact(limit)));
    Some(graph)
}

pub(crate) fn table(curve: &Curve, unit: Unit) -> Table {
    let row = |(ns, value): (u64, Option<i64>)| {
        let value = value.map(|value| Quantity::from(unit).rounded(value, None));
        vec![text::moment(ns), value.unwrap_or("no data".into())]
    };
    Table::new(vec!["from", "value"], points(curve).into_iter().map(row), ROWS_MAX)
}

/// A negative value counts as 0, as it does in the metric.
fn points(curve: &Curve) -> Points {
    curve.points.iter().map(|(ns, value)| (*ns, value.map(|value| value.max(0)))).collect()
}

fn meaning(slo: &Slo, curve: &Curve) -> String {
    let drawn = curve.points.windows(2).filter(|pair| pair[0].1.is_some());
    let width_ns = drawn.map(|pair| pair[1].0 - pair[0].0).min();
    let interval = width_ns.map_or("interval".into(), |ns| format!("{} interval", tick_label(ns)));
    match curve.shape {
        Shape::Intervals if metric_of(&slo.name) == MetricId::Throughput.name() => {
            format!("requests/s in each {interval}")
        }
        Shape::Intervals if PLOTTED_AT_START.contains(&metric_of(&slo.name)) => {
            format!("per {interval}, by start time")
        }
        Shape::Intervals => format!("per {interval}"),
        Shape::Peaks => format!("peak per {interval}"),
        Shape::Ages => "age of the oldest pending change".into(),
        Shape::Total => "running total".into(),
        Shape::Faults => "one dot per fault".into(),
    }
}
