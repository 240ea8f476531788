//! One metric over the values of one key: its median, its band over the seeds, and its limit.

use askama::Template;
use wrack_history::comparison::{ComparedKey, Comparison, Point};
use wrack_history::figure::{Amount, Quantiles};

use crate::plot::objective::scale::Scale;
use crate::plot::rows::px;
use crate::sweep::{comparison as words, figures};
use crate::text;

/// The edges of the plot, within 380 by 200.
const LEFT: f64 = 58.0;
const RIGHT: f64 = 376.0;
const TOP: f64 = 10.0;
const BOTTOM: f64 = 152.0;
const CHARACTER_WIDTH: f64 = 7.0;
const LABEL_CHARS_MAX: usize = 14;
const LABEL_ROWS: [f64; 2] = [168.0, 181.0];
/// Values are drawn to scale unless two are closer than this part of their average distance.
const GAP_MIN: f64 = 0.25;

#[derive(Template)]
#[template(path = "comparison-curve.html")]
pub(super) struct Curve {
    name: String,
    caption: String,
    /// Heights with their labels.
    ticks: Vec<(String, String)>,
    /// The paths of band and median, for each row of neighbours with a figure.
    stretches: Vec<(String, String)>,
    columns: Vec<Column>,
}

/// The part of the plot that belongs to a point.
struct Column {
    x: f64,
    left: f64,
    right: f64,
    label: Option<(String, f64)>,
    tooltip: String,
    is_broken: bool,
    /// The heights of its quantiles, and of its limit.
    heights: Option<[String; 5]>,
    limit: Option<String>,
    /// Whether the median is a lower bound, or that of only some seeds.
    is_uncertain: bool,
}

pub(super) fn legend(axis: &ComparedKey) -> String {
    let band = if axis.magnitudes.is_some() { "band" } else { "bar" };
    format!(
        "A dot is the median; it is hollow if it is a lower bound, or if some seeds have no figure. The {band} goes from p5 to \
         p95 of the seeds, and the thin line over all. The dashed line is the limit. On red ground a guarantee breaks."
    )
}

/// `None` if no point has a figure.
pub(super) fn draw(comparison: &Comparison, name: &str) -> Option<Curve> {
    let (axis, points) = (&comparison.axes[0], &comparison.points);
    let measured = || points.iter().filter_map(|point| quantiles(point, name));
    let (unit, highest) = (measured().next()?.unit, measured().map(|all| all.max.number).max()?);
    let limits = || points.iter().filter_map(|point| limit(point, name));
    let numbers = measured().flat_map(|all| [all.min.number, all.max.number]).chain(limits());
    let scale = Scale::over(numbers, limits().next().unwrap_or(highest), unit);
    let tick = |&number| {
        (height(&scale, number), figures::amount(Amount { number, at_least: false }, unit))
    };
    let columns = columns(comparison, name, &scale);
    let rows = columns.split(|column| column.heights.is_none()).filter(|row| row.len() > 1);
    let is_distorted = axis.magnitudes.is_some() && to_scale(axis).is_none();
    let remarks =
        [(is_distorted, ", not to scale"), (scale.is_logarithmic, "; logarithmic heights")];
    Some(Curve {
        name: name.into(),
        caption: axis.key.clone()
            + &String::from_iter(remarks.iter().filter(|it| it.0).map(|it| it.1)),
        ticks: scale.ticks.iter().map(tick).collect(),
        stretches: rows.filter(|_| axis.magnitudes.is_some()).map(stretch).collect(),
        columns,
    })
}

fn quantiles(point: &Point, name: &str) -> Option<Quantiles> {
    point.metric(name)?.distribution
}

fn limit(point: &Point, name: &str) -> Option<u64> {
    point.metric(name)?.objective.as_ref()?.limit
}

fn height(scale: &Scale, number: u64) -> String {
    px(TOP + (BOTTOM - TOP) * scale.depth(number))
}

fn columns(comparison: &Comparison, name: &str, scale: &Scale) -> Vec<Column> {
    let places = places(&comparison.axes[0]);
    let labels = labels(&comparison.axes[0], &places);
    let column = |(index, (point, label)): (usize, (&Point, _))| {
        let (x, all) = (places[index], quantiles(point, name));
        let figure = all.map(|all| format!("{} ({})", figures::median(&all), figures::band(&all)));
        Column {
            x,
            left: places[..index].last().map_or(LEFT, |before| x.midpoint(*before)),
            right: places.get(index + 1).map_or(RIGHT, |next| x.midpoint(*next)),
            label,
            tooltip: format!(
                "{}: {}",
                words::label(point),
                figure.as_deref().unwrap_or("no figure")
            ),
            is_broken: words::is_broken(point),
            heights: all.map(|all| all.amounts().map(|amount| height(scale, amount.number))),
            limit: limit(point, name).map(|limit| height(scale, limit)),
            is_uncertain: all.is_some_and(|all| all.median.at_least || all.seeds < point.seeds),
        }
    };
    comparison.points.iter().zip(labels).enumerate().map(column).collect()
}

/// The horizontal position of each value, in whole pixels.
fn places(axis: &ComparedKey) -> Vec<f64> {
    let count = axis.values.len();
    let even = || (0..count).map(|index| index as f64 / (count - 1) as f64).collect();
    let margin = ((RIGHT - LEFT) / count as f64 / 2.0).max(20.0);
    let place = |part: f64| (LEFT + margin + part * (RIGHT - LEFT - 2.0 * margin)).round();
    to_scale(axis).unwrap_or_else(even).into_iter().map(place).collect()
}

/// Positions from 0 to 1 in proportion to the values, if they can be told apart.
fn to_scale(axis: &ComparedKey) -> Option<Vec<f64>> {
    let all = axis.magnitudes.as_ref()?;
    let (low, high) = (*all.first()? as f64, *all.last()? as f64);
    let parts = Vec::from_iter(all.iter().map(|one| (*one as f64 - low) / (high - low)));
    let gap_min = GAP_MIN / (all.len() - 1) as f64;
    parts.windows(2).all(|pair| pair[1] - pair[0] >= gap_min).then_some(parts)
}

/// The label of each value with its height: in the first row that has room for it, if one has.
fn labels(axis: &ComparedKey, places: &[f64]) -> Vec<Option<(String, f64)>> {
    let mut free_from = [0.0; LABEL_ROWS.len()];
    let label = |(value, x): (&String, &f64)| {
        let label = text::clip(value, LABEL_CHARS_MAX);
        let half = label.chars().count() as f64 * CHARACTER_WIDTH / 2.0 + 2.0;
        let row = free_from.iter().position(|from| *from <= x - half)?;
        free_from[row] = x + half;
        Some((label, LABEL_ROWS[row]))
    };
    axis.values.iter().zip(places).map(label).collect()
}

fn stretch(columns: &[Column]) -> (String, String) {
    let [low, median, mut high] = [1, 2, 3].map(|quantile| {
        let corner = |it: &Column| Some(format!("{} {}", it.x, it.heights.as_ref()?[quantile]));
        Vec::from_iter(columns.iter().filter_map(corner))
    });
    high.reverse();
    (format!("M{}Z", [low, high].concat().join("L")), format!("M{}", median.join("L")))
}
