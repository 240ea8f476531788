//! Operations by function: counts by outcome, throughput and latency.

use askama::Template;
use wrack_history::gate::Unit;
use wrack_history::served::due;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, SmolStr};

use super::charts::Charts;
use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::plot::bins::counted_ns;
use crate::plot::bins::{Quantiles, quantiles};
use crate::plot::lines::{Line, Lines};
use crate::plot::time::tick_label;
use crate::plot::{Chart, rate_label};
use crate::text;

/// Further functions are combined into the row `others`.
const FUNCTIONS_MAX: usize = 24;
const OUTCOMES: [Outcome; 3] = [Outcome::Ok, Outcome::Fail, Outcome::Info];

#[derive(Template)]
#[template(path = "functions.html")]
struct Body<'a> {
    rows: Vec<Vec<String>>,
    timed: bool,
    charts: Charts<'a>,
}

struct Function {
    name: SmolStr,
    /// Counts by outcome and bin of time.
    bins: [Vec<u64>; 3],
    /// Each with its number of operations.
    latencies: Vec<(u64, u64)>,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let functions = gather(context);
    if functions.is_empty() {
        return None;
    }
    let timed = context.timed;
    let chart = chart(context, &functions).filter(|_| timed);
    let charts = Charts { lead: "", charts: chart.into_iter().collect() };
    let rows = functions.iter().map(|function| function.row(context)).collect();
    let title = if timed { "Throughput by function" } else { "Operations by function" };
    let panel = context.panel("functions", title, Audience::OnCall, Body { rows, timed, charts });
    Some(panel.counted(text::counted(functions.len() as u64, "functions")))
}

/// Functions with their operations, the most frequent first.
fn gather(context: &RunContext<'_>) -> Vec<Function> {
    let mut functions: Vec<Function> = Vec::new();
    for operation in &context.run.history.operations {
        let known = functions.iter().position(|one| one.name == operation.function);
        let place = known.unwrap_or_else(|| {
            if functions.len() <= FUNCTIONS_MAX {
                let others = functions.len() == FUNCTIONS_MAX;
                let name = if others { "others".into() } else { operation.function.clone() };
                functions.push(Function::new(name, context.bins.bins.len()));
            }
            functions.len() - 1
        });
        functions[place].count(operation, context.bins.width_ns);
    }
    for one in due(context.run) {
        let place = functions.iter().position(|function| function.name == one.function);
        if let Some(function) = functions.get_mut(place.unwrap_or(FUNCTIONS_MAX)) {
            function.latencies.extend(one.latency_ns.map(|ns| (ns, one.count)));
        }
    }
    functions.order_by(|one| std::cmp::Reverse(one.total()));
    functions
}

impl Function {
    fn new(name: SmolStr, bins: usize) -> Self {
        let bins = OUTCOMES.map(|_| vec![0; bins]);
        Self { name, bins, latencies: Vec::new() }
    }

    fn count(&mut self, operation: &Operation, width_ns: u64) {
        let bins = &mut self.bins[operation.outcome as usize];
        // The last operation can end exactly where the last bin does.
        let index = ((counted_ns(operation) / width_ns) as usize).min(bins.len().saturating_sub(1));
        if let Some(bin) = bins.get_mut(index) {
            *bin += 1;
        }
    }

    fn sum(&self, outcome: Outcome) -> u64 {
        self.bins[outcome as usize].iter().sum()
    }

    fn total(&self) -> u64 {
        OUTCOMES.iter().map(|outcome| self.sum(*outcome)).sum()
    }

    /// Name, total, ok, fail and info; with times also the rate of successful operations, and latencies.
    fn row(&self, context: &RunContext<'_>) -> Vec<String> {
        let [ok, fail, info] = OUTCOMES.map(|outcome| self.sum(outcome));
        let mut row = vec![text::label(&self.name), text::count(self.total())];
        row.extend([ok, fail, info].map(text::count));
        if !context.timed {
            return row;
        }
        let milli = u128::from(ok) * 1_000_000_000_000 / u128::from(context.axis.end_ns);
        let milli = u64::try_from(milli).unwrap_or(u64::MAX);
        let took = quantiles(self.latencies.clone());
        let took = |of: fn(&Quantiles) -> u64| {
            took.as_ref().map_or("–".into(), |took| text::short_duration(of(took)))
        };
        row.extend([
            rate_label(if milli < 10_000 { milli / 10 * 10 } else { milli / 1_000 * 1_000 }),
            took(|took| took.p50),
            took(|took| took.p99),
            took(|took| took.max),
        ]);
        row
    }
}

/// One line for each function and outcome that occurred, successful operations first.
fn chart(context: &RunContext<'_>, functions: &[Function]) -> Option<Chart> {
    let width_ns = context.bins.width_ns;
    let mut lines = Vec::new();
    for (outcome, word) in OUTCOMES.into_iter().zip(["ok", "failed", "outcome unknown"]) {
        for function in functions.iter().filter(|function| function.sum(outcome) > 0) {
            let (name, total) = (text::label(&function.name), text::count(function.sum(outcome)));
            let name = format!("{name} {word} ({total} in total)");
            let counts = (0..).zip(&function.bins[outcome as usize]);
            let points = counts.map(|(place, count)| (place * width_ns, *count as i64));
            lines.push(Line::new(name, Vec::from_iter(points)));
        }
    }
    context.lines(Lines {
        id: "by-function",
        title: &format!("Requests per {}, by function and outcome", tick_label(width_ns)),
        caption: "A successful request counts when it completes, and any other request when it starts.",
        unit: Unit::Count,
        limit: None,
        lines,
    })
}
