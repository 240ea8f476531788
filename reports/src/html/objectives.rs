//! Objectives with their figures, limits and charts, and the metrics that have none.

use askama::Template;
use wrack_history::objective_chart::Blame;
use wrack_history::picture::Metric;
use wrack_history::run::Slo;
use wrack_plain_text::objective;

use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use super::waterfall::Waterfall;
use crate::graph::Graph;
use crate::margin;
use crate::plot::objective::{bar, over_time, table};
use crate::plot::table::Table;

/// A card for each objective, the worst first.
#[derive(Template)]
#[template(path = "objectives.html")]
pub(crate) struct Objectives<'a> {
    cards: Vec<Card<'a>>,
    has_curves: bool,
}

struct Card<'a> {
    slo: &'a Slo,
    mark: Mark,
    margin: Option<String>,
    chart: Option<String>,
    cause: Option<String>,
    waterfall: Option<Waterfall>,
    table: Option<Table>,
}

#[derive(Template)]
#[template(path = "metrics.html")]
struct Metrics<'a> {
    metrics: &'a [Metric],
}

impl<'a> Objectives<'a> {
    /// `None` if the run has none.
    pub(crate) fn of(context: &RunContext<'a>) -> Option<Self> {
        Self::beside(context, None)
    }

    /// Without the chart and the cause of the SLO that the page has `shown` already.
    fn beside(context: &RunContext<'a>, shown: Option<usize>) -> Option<Self> {
        let run = context.run;
        let cards = Vec::from_iter(objective::worst_first(run).into_iter().map(|(place, slo)| {
            let curve = run.picture.curve(place);
            Card {
                slo,
                mark: mark(context, slo),
                margin: slo.met.and(margin::of_slo(slo)),
                chart: chart(context, place)
                    .filter(|_| shown != Some(place))
                    .map(|it| it.to_string()),
                cause: objective::cause(run, place).filter(|_| shown != Some(place)),
                waterfall: Waterfall::of(run, place),
                table: curve.zip(slo.measured).map(|(curve, it)| table(curve, it.unit)),
            }
        }));
        let has_curves = cards.iter().any(|card| card.chart.is_some() && card.table.is_some());
        (!cards.is_empty()).then_some(Self { cards, has_curves })
    }
}

pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let panel = context.panel(
        "slos",
        "SLOs",
        Audience::OnCall,
        Objectives::beside(context, objective::leading_miss(context.run))?,
    );
    Some(panel.counted(objective::tally(context.run)))
}

pub(crate) fn other_metrics(context: &RunContext<'_>) -> Option<Panel> {
    let (metrics, title) = (&context.run.picture.metrics, "Other metrics");
    (!metrics.is_empty())
        .then(|| context.panel("metrics", title, Audience::OnCall, Metrics { metrics }))
}

/// The chart of the objective at this place; `None` if it has no figure.
pub(crate) fn chart(context: &RunContext<'_>, place: usize) -> Option<Graph> {
    let (slo, picture) = (&context.run.slos[place], &context.run.picture);
    let blamed = picture.blame(place).and_then(Blame::fault);
    match picture.curve(place) {
        Some(curve) => over_time(&context.canvas(), slo, curve, blamed),
        None => bar(slo),
    }
}

fn mark(context: &RunContext<'_>, slo: &Slo) -> Mark {
    match slo.met {
        Some(true) => Mark::good("met"),
        Some(false) if context.run.expects_miss(slo) => Mark::bad("missed, as expected"),
        Some(false) => Mark::bad("missed"),
        None => Mark::doubt("unknown"),
    }
}
