//! Series of values, drawn as step lines or stacked areas.

use wrack_history::objective_chart::Points;

use super::{Frames, Graph, Key, Swatch};

pub(crate) struct Series {
    pub(crate) name: String,
    /// What the legend says about the whole series, such as its peak. It may be empty.
    pub(crate) summary: String,
    pub(crate) points: Points,
}

/// The values of a series as text.
pub(super) struct Readings {
    pub(super) summary: String,
    pub(super) texts: Frames,
    /// The time from each value to the next, beginning with the time before the first. The last number repeats.
    pub(super) steps: String,
    /// The index of the first value. A dashboard hides the series until then.
    pub(super) first: usize,
}

impl Graph {
    /// Adds a step line. Each `pen` has its own combination of colour and dashes.
    pub(crate) fn line(&mut self, pen: usize, series: Series) {
        let class = format!("color-{} dash-{}", pen % 6, pen % 5);
        self.path(format!("values {class}"), self.step_path(&series.points));
        let ends = series.points.iter().skip(1).map(|(at, _)| *at).chain([self.axis.end]);
        let steps = Vec::from_iter(
            series
                .points
                .iter()
                .zip(ends)
                .map(|((from, value), to)| Some([(*from, (*value)?), (to, (*value)?)])),
        );
        let pieces = steps
            .split(Option::is_none)
            .map(|piece| piece.iter().flatten().flatten().copied().collect());
        self.stroke(&series.name, Some(pen), pieces.collect());
        self.series_key(Swatch::Line, class, series);
    }

    /// Adds areas with their CSS classes, from bottom to top. All series must have the same times.
    pub(crate) fn stack(&mut self, layers: Vec<(&str, Series)>) {
        let mut tops = Points::new();
        for (class, series) in layers {
            tops.resize(series.points.len(), (0, None));
            for (top, (at, value)) in tops.iter_mut().zip(&series.points) {
                *top = (*at, Some(top.1.unwrap_or(0).saturating_add(value.unwrap_or(0))));
            }
            // Every area reaches down to zero, so it goes behind the lower ones.
            if !tops.is_empty() {
                self.path(class, self.step_path(&tops) + "V0H0z");
                self.paths.rotate_right(1);
            }
            self.series_key(Swatch::Area, class.into(), series);
        }
    }

    /// Fills the area between the limit and these points.
    pub(crate) fn fill_to_limit(&mut self, class: &str, points: &Points) {
        let Some(limit) = self.limit else { return };
        if points.iter().all(|(_, value)| value.is_none()) {
            return;
        }
        let mut outline = vec![(0, Some(limit))];
        outline.extend(points.iter().map(|(at, value)| (*at, value.or(Some(limit)))));
        self.path(class, format!("{}V-{}z", self.step_path(&outline), self.y(limit)));
    }

    /// In a chart that is played, the path has one word for each point, so that the player can cut it off.
    fn step_path(&self, points: &Points) -> String {
        let level = |(at, value): &(u64, Option<i64>)| (*at, value.map(|value| self.y(value)));
        let mut levels = Vec::from_iter(points.iter().map(level));
        if !self.is_played() {
            levels.dedup_by_key(|(_, y)| *y);
        }
        let mut words = Vec::new();
        for (index, (from, y)) in levels.iter().enumerate() {
            let right = self.x(levels.get(index + 1).map_or(self.axis.end, |(next, _)| *next));
            let is_joined = index > 0 && levels[index - 1].1.is_some();
            match y {
                Some(y) if is_joined => words.push(format!("V-{y}H{right}")),
                Some(y) => words.push(format!("M{}-{y}H{right}", self.x(*from))),
                None if self.is_played() => words.push("M0,0".into()),
                None => {}
            }
        }
        words.join(if self.is_played() { " " } else { "" })
    }

    fn series_key(&mut self, swatch: Swatch, class: String, series: Series) {
        let Series { name, summary, points } = series;
        let text = |(_, value): &(u64, Option<i64>)| match value {
            Some(value) => self.scale.quantity.rounded(*value, self.limit),
            None => "–".into(),
        };
        let readings = self.axis.is_time.then(|| Readings {
            summary,
            texts: Frames(points.iter().map(text).collect()),
            steps: steps(&points),
            first: points.iter().position(|(_, value)| value.is_some()).unwrap_or(0),
        });
        self.legend.push(Key { swatch, class, name, readings });
    }
}

/// See [`Readings::steps`]. Round numbers are short in exponent notation.
fn steps(points: &Points) -> String {
    let mut steps = Vec::from_iter(points.first().map(|(at, _)| *at));
    steps.extend(points.windows(2).map(|pair| pair[1].0.saturating_sub(pair[0].0)));
    while matches!(steps[..], [.., before, last] if before == last) {
        steps.pop();
    }
    Vec::from_iter(steps.iter().map(|step| format!("{step:e}"))).join(" ")
}

#[cfg(test)]
mod tests {
    use super::{Graph, Series};
    use crate::graph::axis::Axis;
    use crate::graph::scale::{Quantity, Scale};

    fn series(values: &[Option<i64>]) -> Series {
        let points = (0..).step_by(20).zip(values.to_vec()).collect();
        Series { name: String::new(), summary: String::new(), points }
    }

    fn graph() -> Graph {
        Graph::new("", Axis::time(100), Scale::halves(10, Quantity::Count))
    }

    #[test]
    fn a_gap_interrupts_a_line_and_has_no_reading() {
        let mut graph = graph();
        graph.line(0, series(&[Some(1), Some(1), Some(2), None, Some(5)]));
        assert_eq!(graph.paths[0].commands, "M0-100H400V-200H600M800-500H1000");
        assert!(graph.to_string().contains("data-texts=\"1|1|2|–|5\" data-steps=\"0e0 2e1\""));
    }

    #[test]
    fn a_stack_draws_sums_and_reads_out_each_part() {
        let mut graph = graph();
        graph.stack(vec![("low", series(&[Some(2)])), ("high", series(&[Some(3)]))]);
        assert_eq!(graph.paths[0].commands, "M0-500H1000V0H0z");
        assert_eq!(graph.paths[1].commands, "M0-200H1000V0H0z");
        assert!(graph.to_string().contains("data-texts=\"3\""));
    }
}
