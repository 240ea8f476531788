//! Service level objectives with their results.

use askama::Template;
use wrack_history::picture::Metric;
use wrack_history::run::Slo;

use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::{margin, text};

#[derive(Template)]
#[template(path = "slos.html")]
struct Slos<'a> {
    rows: Vec<Row<'a>>,
    others: &'a [Metric],
}

struct Row<'a> {
    mark: Mark,
    slo: &'a Slo,
    margin: String,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    let slos = &context.run.slos;
    let met = slos.iter().filter(|slo| slo.met == Some(true)).count();
    let rows = slos.iter().map(|slo| Row {
        mark: mark(slo),
        slo,
        margin: margin::of_slo(slo).unwrap_or_else(|| "–".into()),
    });
    let body = Slos { rows: rows.collect(), others: &context.run.picture.metrics };
    let panel = context.panel("slos", "Service level objectives", Audience::OnCall, body);
    match slos.len() as u64 {
        0 => panel,
        all => panel.counted(format!("{met} of {} met", text::count(all))),
    }
}

pub(crate) fn mark(slo: &Slo) -> Mark {
    match slo.met {
        Some(true) => Mark::good("met"),
        Some(false) => Mark::bad("missed"),
        None => Mark::doubt("unknown"),
    }
}
