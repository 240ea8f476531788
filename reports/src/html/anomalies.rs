//! Anomalies: one of each cause with its proof, and the others as text.

use std::collections::BTreeSet;

use askama::Template;
use wrack_history::picture::CauseAccount;
use wrack_history::verdict::Counterexample;
use wrack_history::{Anomaly, Operation, Run};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use super::story::Steps;
use crate::{bars, cause, cycle, summary, text};

/// Maximum number of anomalies with their operations.
const DRAWN_MAX: usize = 10;
/// Maximum number of further anomalies, which are listed as text.
const TOLD_MAX: usize = 100;

#[derive(Template)]
#[template(path = "anomalies.html")]
struct Anomalies<'a> {
    drawn: Vec<Drawn<'a>>,
    described: Vec<(String, String)>,
    left_out: usize,
}

struct Drawn<'a> {
    heading: String,
    about: Vec<String>,
    account: Option<Account<'a>>,
    proof: Option<Proof<'a>>,
    operations: Vec<Row<'a>>,
    note: String,
}

/// What the first screen and the timeline show of the first anomaly, and this panel of the others.
struct Account<'a> {
    explanation: String,
    cause: Option<&'a CauseAccount>,
    bars: Option<bars::Figure>,
    steps: Option<Steps>,
}

struct Proof<'a> {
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

pub(crate) fn panel(context: &RunContext<'_>) -> Option<Panel> {
    let run = context.run;
    let count = run.anomalies().count();
    if count == 0 {
        return None;
    }
    let groups = cause::grouped(run);
    let drawn = groups.iter().take(DRAWN_MAX).enumerate();
    let others = groups
        .iter()
        .enumerate()
        .flat_map(|(place, group)| &group[usize::from(place < DRAWN_MAX)..]);
    let described = others
        .take(TOLD_MAX)
        .map(|one| (text::name_of(&one.code), text::full_sentence(&one.explanation)));
    let described: Vec<_> = described.collect();
    let body = Anomalies {
        left_out: count - drawn.len() - described.len(),
        drawn: drawn.map(|(position, group)| draw(context, position + 1, group)).collect(),
        described,
    };
    let panel = context.panel("anomalies", "Anomalies", Audience::OnCall, body);
    Some(panel.counted(match count {
        1 => "1 anomaly".into(),
        _ => format!("{} anomalies", summary::anomalies_found(&run.judgements)),
    }))
}

fn draw<'a>(context: &RunContext<'a>, number: usize, group: &[&'a Anomaly]) -> Drawn<'a> {
    let anomaly = group[0];
    let run = context.run;
    let shown = bars::operations(run, anomaly);
    Drawn {
        heading: text::name_of(&anomaly.code),
        about: about(context, group),
        account: (number > 1).then(|| Account {
            explanation: text::full_sentence(&anomaly.explanation),
            cause: cause::of(run, anomaly).map(|cause| &cause.account),
            bars: bars::figure(context, anomaly, number),
            steps: Steps::of(run, anomaly),
        }),
        note: note(anomaly.operations.len(), shown.len()),
        proof: anomaly.counterexample.as_ref().map(|found| Proof {
            cycle: cycle::draw(&context.id(&format!("cycle-{number}")), &found.cycle),
            ..proof(run, found)
        }),
        operations: shown.into_iter().map(|operation| row(run, operation)).collect(),
    }
}

fn proof<'a>(run: &Run, found: &'a Counterexample) -> Proof<'a> {
    let (small, all) = (found.operations.len() as u64, run.counts.total());
    Proof {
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

/// The number, the keys, the nodes and the times of a group of anomalies.
fn about(context: &RunContext<'_>, group: &[&Anomaly]) -> Vec<String> {
    const NODES_MAX: usize = 12;
    let mut about = Vec::new();
    about.extend((group.len() > 1).then(|| format!("{} times", group.len())));
    about.extend(summary::keys(context.run, group));
    let nodes: BTreeSet<_> = group.iter().flat_map(|anomaly| &anomaly.nodes).collect();
    let named =
        text::first_few(nodes.iter().map(|node| text::node(context.run, **node)), NODES_MAX);
    about.extend((!named.is_empty()).then(|| format!("on {}", text::list(&named))));
    let first = if group.len() > 1 { "first " } else { "" };
    let at_ns = group[0].at_ns.filter(|_| context.timed);
    about.extend(at_ns.map(|ns| format!("{first}visible at {}", text::moment(ns))));
    about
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
    let error = operation.details.as_ref().and_then(|details| details.error.as_deref());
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
