//! The error budget: how much remained, how fast it burned, and which alerts would have fired.

use askama::Template;
use wrack_history::Run;
use wrack_history::gate::Unit;
use wrack_history::picture::{Budget, Burn};
use wrack_history::run::Slo;
use wrack_history::setting::percent;
use wrack_scenario::metric_of;

use super::charts::Charts;
use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::plot::lines::{Line, Lines};
use crate::text;

#[derive(Template)]
#[template(path = "budget.html")]
struct Body<'a> {
    lead: String,
    rows: Vec<Row>,
    charts: Charts<'a>,
}

struct Row {
    windows: String,
    severity: String,
    threshold: String,
    most: String,
    fired: Mark,
    at: String,
    detected: String,
    recovered: String,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let budget = context.run.picture.budget.as_ref()?;
    let charts = [remaining(context, budget), burns(context, budget).filter(|_| is_seen(budget))];
    let charts = Charts { lead: "", charts: charts.into_iter().flatten().collect() };
    let rows: Vec<Row> = budget.burns.iter().map(row).collect();
    let fired = budget.burns.iter().filter(|burn| burn.fired_ns.is_some()).count();
    let body = Body { lead: lead(budget, context.run), rows, charts };
    let panel = context.panel("budget", "Error budget and alerts", Audience::OnCall, body);
    Some(panel.counted(format!("{fired} of {} alerts would have fired", budget.burns.len())))
}

fn lead(budget: &Budget, run: &Run) -> String {
    let objective = percent(budget.objective_per_million);
    let is_implied = |slo: &Slo| {
        metric_of(&slo.name) == "availability"
            && slo.limit == Some(budget.objective_per_million.into())
    };
    let source = if budget.declared {
        "the scenario's [alert]"
    } else if run.slos.iter().any(is_implied) {
        "the scenario's availability SLO"
    } else {
        "the default of game days"
    };
    let quiet = match is_seen(budget) {
        true => "",
        false => {
            " No burn rate reached 1% of its alert threshold, so there is no chart of burn rates."
        }
    };
    format!(
        "{objective} of requests must succeed in time, according to {source}. The budget covers this run only. Alert \
         windows are longer than the run, so Wrack assumes the declared traffic before it.{quiet}"
    )
}

/// Whether any burn rate is high enough to be visible in a chart.
fn is_seen(budget: &Budget) -> bool {
    let threshold = |burn: &Burn| i64::from(burn.threshold_tenths);
    let seen = |burn: &Burn| burn.points.iter().any(|(_, tenths)| tenths * 100 >= threshold(burn));
    budget.burns.iter().any(seen)
}

fn row(burn: &Burn) -> Row {
    let most = burn.points.iter().map(|(_, tenths)| *tenths).max().unwrap_or(0);
    let or_dash = |ns: Option<u64>| ns.map_or_else(|| "–".into(), text::short_duration);
    Row {
        windows: text::label(&burn.windows),
        severity: text::label(&burn.severity),
        threshold: times(i64::from(burn.threshold_tenths)),
        most: times(most),
        fired: match (burn.fired_ns, burn.severity.as_str()) {
            (None, _) => Mark::good("did not fire"),
            (Some(_), "page") => Mark::bad("would have paged"),
            (Some(_), _) => Mark::doubt("would have filed a ticket"),
        },
        at: burn.fired_ns.map_or_else(|| "–".into(), text::moment),
        detected: or_dash(burn.detected_after_ns),
        recovered: or_dash(burn.recovered_after_ns),
    }
}

fn times(tenths: i64) -> String {
    format!("{}.{}×", tenths / 10, tenths % 10)
}

fn remaining<'a>(context: &RunContext<'a>, budget: &'a Budget) -> Option<crate::plot::Chart> {
    context.lines(Lines {
        id: "budget-left",
        title: "Remaining error budget",
        caption: "How much of this run's error budget was left. Below 0%, the budget is overspent.",
        unit: Unit::PerMillion,
        limit: Some((0, "budget exhausted".into())),
        lines: vec![Line::new("remaining", &budget.remaining)],
    })
}

fn burns(context: &RunContext<'_>, budget: &Budget) -> Option<crate::plot::Chart> {
    let line = |burn: &Burn| {
        let threshold = i64::from(burn.threshold_tenths).max(1);
        let share = |(ns, tenths): &(u64, i64)| (*ns, tenths.saturating_mul(1_000_000) / threshold);
        let points: Vec<(u64, i64)> = burn.points.iter().map(share).collect();
        Line::new(format!("{} ({})", burn.windows, burn.severity), points)
    };
    context.lines(Lines {
            id: "burn",
            title: "Burn rate relative to the alert threshold",
            caption: "An alert fires when both its windows burn faster than the threshold. Each line shows the slower \
                      window, so the alert fires above 100%.",
            unit: Unit::PerMillion,
            limit: Some((1_000_000, "alert threshold".into())),
            lines: budget.burns.iter().map(line).collect(),
        },
    )
}
