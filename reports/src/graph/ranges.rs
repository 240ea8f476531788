//! Distributions side by side: a dot for the median, with a band or a box around it.

use super::{Column, Graph};

pub(crate) struct Range {
    pub(crate) at: u64,
    /// The minimum, p5, the median, p95 and the maximum; `None` if nothing was measured.
    pub(crate) quantiles: Option<[i64; 5]>,
    pub(crate) limit: Option<i64>,
    /// The CSS classes of the dot.
    pub(crate) class: String,
    pub(crate) link: String,
    pub(crate) tooltip: String,
    /// Whether its column has a red background.
    pub(crate) is_bad: bool,
}

impl Graph {
    /// Adds ranges in ascending order. If they `form_a_curve`, a line and a band join neighbours.
    pub(crate) fn ranges(&mut self, ranges: &[Range], form_a_curve: bool) {
        for neighbours in ranges.split(|range| range.quantiles.is_none()) {
            if form_a_curve && neighbours.len() > 1 {
                let mut band = self.corners(neighbours, 1);
                band.extend(self.corners(neighbours, 3).into_iter().rev());
                self.path("spread", format!("M{}z", band.join("L")));
                self.path("values color-0", format!("M{}", self.corners(neighbours, 2).join("L")));
            } else {
                self.path("spread-box", self.verticals(neighbours, 1, 3));
            }
        }
        self.path("whisker", self.verticals(ranges, 0, 4));
        let at = |range: &Range, quantile: usize| Some((range.at, range.quantiles?[quantile]));
        let whiskers = ranges.iter().filter_map(|range| Some(vec![at(range, 0)?, at(range, 4)?]));
        self.stroke("median, and the range of all seeds", Some(0), whiskers.collect());
        if form_a_curve {
            self.stroke(
                "",
                Some(0),
                vec![ranges.iter().filter_map(|range| at(range, 2)).collect()],
            );
        }
        let mut from = 0;
        for (index, range) in ranges.iter().enumerate() {
            let to = ranges.get(index + 1).map_or(self.axis.end, |next| next.at.midpoint(range.at));
            if let Some(limit) = range.limit {
                self.path(
                    "by-limit",
                    format!("M{}-{}H{}", self.x(from), self.y(limit), self.x(to)),
                );
            }
            if let Some(limit) = range.limit {
                self.stroke(
                    if index == 0 { "SLO" } else { "" },
                    None,
                    vec![vec![(from, limit), (to, limit)]],
                );
            }
            if let Some([_, _, median, _, _]) = range.quantiles {
                self.dot(range.at, median, &range.class, String::new());
            }
            let (x, width) = self.axis.extent(from, to);
            let link = range.link.clone();
            let tooltip = range.tooltip.clone();
            self.columns.push(Column { x, width, link, tooltip, is_bad: range.is_bad });
            from = to;
        }
    }

    fn corners(&self, ranges: &[Range], quantile: usize) -> Vec<String> {
        let corner = |range: &Range| {
            Some(format!("{}-{}", self.x(range.at), self.y(range.quantiles?[quantile])))
        };
        ranges.iter().filter_map(corner).collect()
    }

    /// A vertical line between two quantiles of each range.
    fn verticals(&self, ranges: &[Range], low: usize, high: usize) -> String {
        let ends = self.corners(ranges, low).into_iter().zip(self.corners(ranges, high));
        ends.map(|(bottom, top)| format!("M{bottom}L{top}")).collect()
    }
}
