//! The checker's proof of an anomaly: its operations as bars, and why no order of them is legal.

use askama::Template;
use wrack_history::verdict::Counterexample;
use wrack_history::{Anomaly, Operation, Run};

use super::context::RunContext;
use crate::{bars, cycle, summary, text};

#[derive(Template)]
#[template(path = "proof.html")]
pub(super) struct Proof<'a> {
    /// The number of the anomaly on the page, from 1.
    number: usize,
    argument: Option<String>,
    bars: Option<bars::Figure>,
    minimal: Option<Minimal<'a>>,
    operations: Vec<Row<'a>>,
    note: String,
}

/// A minimal counterexample.
struct Minimal<'a> {
    size: String,
    operations: Vec<&'a str>,
    legal: String,
    state: String,
    blocked: Vec<String>,
    links: Vec<String>,
    cycle: Option<String>,
}

struct Row<'a> {
    id: u64,
    process: String,
    key: String,
    words: String,
    outcome: &'static str,
    invoked: String,
    completed: String,
    error: &'a str,
}

impl<'a> Proof<'a> {
    pub(super) fn of(context: &RunContext<'a>, anomaly: &'a Anomaly, number: usize) -> Self {
        let run = context.run;
        let shown = bars::operations(run, anomaly);
        Self {
            number,
            argument: summary::proof(anomaly).map(|argument| text::full_sentence(&argument)),
            bars: bars::figure(context, anomaly, number),
            note: note(anomaly.operations.len(), shown.len()),
            minimal: anomaly.counterexample.as_ref().map(|found| Minimal {
                cycle: cycle::draw(&context.id(&format!("cycle-{number}")), &found.cycle),
                ..minimal(run, found)
            }),
            operations: shown.into_iter().map(|operation| row(run, operation)).collect(),
        }
    }
}

fn minimal<'a>(run: &Run, found: &'a Counterexample) -> Minimal<'a> {
    let (small, all) = (found.operations.len() as u64, run.counts.total());
    Minimal {
        size: format!("{small} of {}", text::counted(all, "operations")),
        operations: found.operations.iter().map(|step| step.text.as_str()).collect(),
        legal: text::list(&summary::legal(found)),
        state: text::clip(&found.state, 200),
        blocked: summary::blocked(found),
        links: found
            .cycle
            .iter()
            .map(|link| {
                let (kind, text) = (text::label(&link.kind), text::sentence(&link.text));
                format!("T{} → T{} ({kind}): {text}", link.from, link.to)
            })
            .collect(),
        cycle: None,
    }
}

fn note(named: usize, shown: usize) -> String {
    match (named, shown) {
        (0, _) => "This anomaly concerns nodes, not operations of clients.".into(),
        (named, shown) if named == shown => String::new(),
        (named, shown) => {
            format!("{shown} of {} are shown.", text::counted(named as u64, "operations"))
        }
    }
}

fn row<'a>(run: &Run, operation: &'a Operation) -> Row<'a> {
    let error = operation.error();
    Row {
        id: operation.id,
        process: match text::client(run, operation) {
            Some(client) => format!("{} of {client}", operation.process),
            None => operation.process.to_string(),
        },
        key: text::label(&operation.key),
        words: text::operation(operation, false),
        outcome: text::outcome(operation.outcome),
        invoked: text::moment(operation.invoke.ns),
        completed: text::moment(operation.complete.ns),
        error: error.unwrap_or(""),
    }
}
