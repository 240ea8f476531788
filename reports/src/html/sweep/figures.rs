//! The distribution of each figure over the seeds of a group.

use askama::Template;
use wrack_history::figure::MetricSummary;

use crate::graph::scale::{Scale, signed};
use crate::html::panel::{Audience, Panel};
use crate::plot::rows::px;
use crate::sweep::{Sweep, figures};

/// With more groups, the panel is folded.
const OPEN_MAX: usize = 3;
const BOX_WIDTH: f64 = 140.0;

#[derive(Template)]
#[template(path = "sweep-figures.html")]
struct Figures<'a> {
    tables: Vec<Table<'a>>,
}

#[derive(Template)]
#[template(path = "sweep-distributions.html")]
pub(super) struct Table<'a> {
    pub name: String,
    pub metrics: &'a [MetricSummary],
    pub caveats: &'a [String],
    pub seeds: u64,
}

/// Horizontal positions in a box plot.
struct BoxPlot {
    quantiles: [String; 5],
    limit: Option<String>,
}

impl Table<'_> {
    fn cells(&self, metric: &MetricSummary) -> Vec<String> {
        figures::row(metric, self.seeds)
    }

    fn box_plot(metric: &MetricSummary) -> Option<BoxPlot> {
        let all = metric.distribution?;
        let numbers = all.amounts().map(|amount| signed(amount.number));
        let limit = metric.objective.as_ref().and_then(|objective| objective.limit).map(signed);
        let scale = Scale::around(numbers, limit.unwrap_or(signed(all.max.number)), all.unit);
        let place = |number| px(BOX_WIDTH * scale.fraction(number));
        Some(BoxPlot { quantiles: numbers.map(place), limit: limit.map(place) })
    }
}

pub(super) fn panel(sweep: &Sweep) -> Option<Panel> {
    let groups = sweep.groups.iter().filter(|group| !group.metrics.is_empty());
    let tables = Vec::from_iter(groups.map(|it| Table {
        name: it.name(),
        metrics: &it.metrics,
        caveats: &it.caveats,
        seeds: it.seeds,
    }));
    let count = tables.len();
    let panel = Panel::new("figures", "Metrics across seeds", Audience::OnCall, Figures { tables });
    (count > 0).then_some(Panel { is_folded: count > OPEN_MAX, ..panel })
}
