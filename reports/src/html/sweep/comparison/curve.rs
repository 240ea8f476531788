//! One metric over the values of one key: its median, its spread over the seeds, and its SLO.

use wrack_history::comparison::{ComparedKey, Comparison};

use crate::graph::Graph;
use crate::graph::axis::{Axis, LENGTH};
use crate::graph::ranges::Range;
use crate::graph::scale::{Scale, signed};
use crate::sweep::{comparison as words, figures};
use crate::text;

const LABEL_CHARS_MAX: usize = 14;
/// Values are drawn to scale unless two are closer than this part of their average distance.
const GAP_MIN: f64 = 0.25;

pub(super) fn legend(axis: &ComparedKey) -> String {
    let band = if axis.magnitudes.is_some() { "band" } else { "bar" };
    format!(
        "Each dot is the median of the seeds. It is green if every seed met the SLO (dashed line), and red if any seed missed it. \
         A hollow dot is a lower bound, or lacks data from some seeds. The {band} spans p5 to p95, and the thin line spans all seeds. \
         A red background marks a violated guarantee."
    )
}

/// `None` if no configuration has a value.
pub(crate) fn draw(comparison: &Comparison, name: &str) -> Option<Graph> {
    let key = &comparison.axes[0];
    let unit = comparison.points.iter().find_map(|point| point.metric(name)?.distribution)?.unit;
    let places = places(key);
    let indexed = places.iter().enumerate().take(comparison.points.len());
    let ranges = Vec::from_iter(indexed.map(|(index, at)| range(comparison, index, name, *at)));
    let values = ranges.iter().filter_map(|range| range.quantiles).flatten();
    let limits = ranges.iter().filter_map(|range| range.limit);
    let anchor = limits.clone().next().or(values.clone().max())?;
    let scale = Scale::around(values.chain(limits), anchor, unit);

    let mut title = words::axis_name(comparison, 0);
    let graph_name = format!("{name} by {title}");
    if key.magnitudes.is_some() && to_scale(key).is_none() {
        title += " (not to scale)";
    }
    if scale.is_logarithmic {
        title += " · logarithmic y-axis";
    }
    let labels = (0..key.values.len())
        .map(|index| text::clip(&words::value_name(comparison, 0, index), LABEL_CHARS_MAX));
    let axis = Axis::labelled(title, places.into_iter().zip(labels));
    let mut graph = Graph::new(graph_name, axis, scale);
    graph.ranges(&ranges, key.magnitudes.is_some());
    Some(graph)
}

fn range(comparison: &Comparison, index: usize, name: &str, at: u64) -> Range {
    let point = &comparison.points[index];
    let metric = point.metric(name);
    let quantiles = metric.and_then(|metric| metric.distribution);
    let slo = metric.and_then(|metric| metric.objective.as_ref());
    let (color, result) = match slo {
        Some(slo) if slo.is_missed() => ("beyond", ", SLO missed"),
        Some(slo) if slo.over_seeds.map_or(slo.met == point.seeds, |share| share.met.is_some()) => {
            ("within", ", SLO met")
        }
        _ => ("", ""),
    };
    let is_uncertain = quantiles.is_some_and(|all| all.median.at_least || all.seeds < point.seeds);
    let value = match quantiles {
        Some(all) => format!("{} ({})", figures::median(&all), figures::band(&all)),
        None => "no data".into(),
    };
    Range {
        at,
        quantiles: quantiles.map(|all| all.amounts().map(|amount| signed(amount.number))),
        limit: slo.and_then(|slo| slo.limit).map(signed),
        class: if is_uncertain { format!("{color} hollow") } else { color.into() },
        link: format!("#point-{}", index + 1),
        tooltip: format!("{}: {value}{result}", words::configuration_name(comparison, point)),
        is_bad: words::is_broken(point),
    }
}

/// The position of each value on the axis.
fn places(key: &ComparedKey) -> Vec<u64> {
    let count = key.values.len();
    let even = || (0..count).map(|index| index as f64 / (count - 1).max(1) as f64).collect();
    let margin = (0.5 / count as f64).max(0.06);
    let place = |part: f64| ((margin + part * (1.0 - 2.0 * margin)) * LENGTH as f64) as u64;
    to_scale(key).unwrap_or_else(even).into_iter().map(place).collect()
}

/// Positions from 0 to 1 in proportion to the values, if they can be told apart.
fn to_scale(axis: &ComparedKey) -> Option<Vec<f64>> {
    let all = axis.magnitudes.as_ref()?;
    let (low, high) = (*all.first()? as f64, *all.last()? as f64);
    let parts = Vec::from_iter(all.iter().map(|one| (*one as f64 - low) / (high - low)));
    let gap_min = GAP_MIN / (all.len() - 1) as f64;
    parts.windows(2).all(|pair| pair[1] - pair[0] >= gap_min).then_some(parts)
}
