//! Values over time as lines: lag, backlog, clock offsets, the remaining error budget.

use std::borrow::Cow;

use wrack_history::gate::Unit;
use wrack_history::objective_chart::Points;
use wrack_history::sort::OrderBy;

use super::table::Table;
use super::{Canvas, Chart};
use crate::graph::Graph;
use crate::graph::scale::{Quantity, Scale};
use crate::graph::series::Series;
use crate::text;

/// Maximum number of lines, which differ in colour and dashes; the others are counted.
const LINES_MAX: usize = 6;
/// Maximum number of rows in the table of values.
const ROWS_MAX: usize = 300;

pub(crate) struct Line<'a> {
    /// The name in the legend.
    pub(crate) name: String,
    /// Ascending times, each with the value from then on.
    pub(crate) points: Cow<'a, [(u64, i64)]>,
    /// Ascending times after which the value is unknown until the next point.
    pub(crate) ends: Vec<u64>,
}

impl<'a> Line<'a> {
    /// A line whose values are known until the end.
    pub(crate) fn new(name: impl Into<String>, points: impl Into<Cow<'a, [(u64, i64)]>>) -> Self {
        Self { name: name.into(), points: points.into(), ends: Vec::new() }
    }
}

pub(crate) struct Lines<'a> {
    /// Unique among the charts of a run; the prefix is added later.
    pub(crate) id: &'a str,
    /// What it shows.
    pub(crate) title: &'a str,
    /// How to read it.
    pub(crate) caption: &'a str,
    pub(crate) unit: Unit,
    /// A horizontal line with its name, such as a threshold.
    pub(crate) limit: Option<(i64, String)>,
    /// The lines; without one there is no chart.
    pub(crate) lines: Vec<Line<'a>>,
}

/// The chart; `None` if no line has a point.
pub(crate) fn chart(canvas: &Canvas<'_>, lines: Lines<'_>) -> Option<Chart> {
    let mut drawn = Vec::from_iter(lines.lines.iter().filter(|line| !line.points.is_empty()));
    let count = drawn.len();
    if count == 0 {
        return None;
    }
    drawn.truncate(LINES_MAX);
    let quantity = Quantity::from(lines.unit);
    let limit = lines.limit.as_ref().map(|(limit, _)| *limit);
    let values = drawn.iter().flat_map(|line| line.points.iter().map(|(_, value)| *value));
    let scale = Scale::from_zero(values.chain(limit), quantity);
    let mut graph = Graph::new(lines.title, canvas.time_axis(), scale);
    if let Some((limit, name)) = lines.limit {
        graph.limit(limit, name);
    }
    for (pen, line) in drawn.iter().enumerate() {
        let points = with_gaps(line);
        let summary = quantity.range(&points, limit);
        graph.line(pen, Series { name: line.name.clone(), summary, points });
    }
    let mut title = lines.title.to_owned();
    if count > LINES_MAX {
        title += &format!(" (first {LINES_MAX} of {count} series)");
    }
    let table = table(&drawn, quantity);
    Some(Chart { id: canvas.id(lines.id), title, caption: lines.caption.into(), graph, table })
}

fn with_gaps(line: &Line<'_>) -> Points {
    let mut points = Vec::from_iter(line.points.iter().map(|(ns, value)| (*ns, Some(*value))));
    points.extend(line.ends.iter().map(|ns| (*ns, None)));
    points.order_by(|(ns, _)| *ns);
    points.dedup_by(|next, point| next.1.is_none() && point.1.is_none());
    points
}

fn table(lines: &[&Line<'_>], quantity: Quantity) -> Table {
    let rows = lines.iter().flat_map(|line| {
        line.points.iter().map(move |(ns, value)| {
            vec![text::moment(*ns), line.name.clone(), quantity.rounded(*value, None)]
        })
    });
    Table::new(vec!["from", "series", "value"], rows, ROWS_MAX)
}

#[cfg(test)]
mod tests {
    use super::{Line, with_gaps};

    #[test]
    fn unknown_values_interrupt_a_line() {
        let line = Line { ends: vec![30, 40, 70], ..Line::new("", vec![(10, 1), (60, 5)]) };
        assert_eq!(with_gaps(&line), [(10, Some(1)), (30, None), (60, Some(5)), (70, None)]);
    }
}
