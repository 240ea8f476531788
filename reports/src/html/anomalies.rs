//! Anomalies: one of each cause with its proof, and the others as text.

use std::collections::BTreeSet;

use askama::Template;
use wrack_history::Anomaly;
use wrack_history::picture::CauseAccount;

use super::context::RunContext;
use super::diagram;
use super::panel::{Audience, Panel};
use super::proof::Proof;
use crate::{cause, summary, text};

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
}

/// What the first screen and the timeline show of the first anomaly, and this panel of the others.
struct Account<'a> {
    explanation: String,
    cause: Option<&'a CauseAccount>,
    diagram: diagram::Figure,
    proof: Proof<'a>,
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
        .map(|one| (text::name_of(&one.code), text::full_sentence(&one.to_string())));
    let described: Vec<_> = described.collect();
    let body = Anomalies {
        left_out: count - drawn.len() - described.len(),
        drawn: drawn.map(|(position, group)| draw(context, position + 1, group)).collect(),
        described,
    };
    let panel = context.panel("anomalies", "Anomalies", Audience::OnCall, body);
    Some(panel.counted(text::counted(count as u64, "examples")))
}

fn draw<'a>(context: &RunContext<'a>, number: usize, group: &[&'a Anomaly]) -> Drawn<'a> {
    let anomaly = group[0];
    let run = context.run;
    Drawn {
        heading: text::name_of(&anomaly.code),
        about: about(context, group),
        account: (number > 1).then(|| Account {
            explanation: text::full_sentence(&summary::finding(anomaly)),
            cause: cause::of(run, anomaly).map(|cause| &cause.account),
            diagram: diagram::figure(context, anomaly),
            proof: Proof::of(context, anomaly, number),
        }),
    }
}

/// The number, the keys, the nodes and the times of a group of anomalies.
fn about(context: &RunContext<'_>, group: &[&Anomaly]) -> Vec<String> {
    const NODES_MAX: usize = 12;
    let mut about = Vec::new();
    about.extend((group.len() > 1).then(|| format!("{} examples", group.len())));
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
