//! The guarantees of the design, each with the result of its checker.

use askama::Template;
use wrack_history::sort::OrderBy;
use wrack_history::{Judgement, Run, Verdict};
use wrack_plain_text::extent;

use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::{margin, summary, text};

#[derive(Template)]
#[template(path = "promises.html")]
struct Promises<'a> {
    rows: Vec<Row<'a>>,
}

struct Row<'a> {
    name: String,
    expected: String,
    verdict: Mark,
    found: String,
    bound: &'a str,
    observed: String,
    margin: String,
    examined: String,
    reason: String,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    let run = context.run;
    let passed = run.judgements.iter().filter(|j| j.verdict == Verdict::Valid).count();
    let mut judgements: Vec<&Judgement> = run.judgements.iter().collect();
    judgements.order_by(|judgement| std::cmp::Reverse(judgement.verdict));
    let rows = judgements.into_iter().map(|judgement| row(run, judgement)).collect();
    let body = Promises { rows };
    context
        .panel("promises", "Guarantees", Audience::OnCall, body)
        .counted(format!("{passed} of {} passed", run.judgements.len()))
}

fn row<'a>(run: &Run, judgement: &'a Judgement) -> Row<'a> {
    let margin = margin::of_promise(judgement);
    Row {
        name: text::name_of(&judgement.code),
        expected: expected(run, judgement),
        verdict: Mark::verdict(judgement.verdict),
        found: extent::of(run, judgement).as_ref().map(extent::amount).unwrap_or_default(),
        bound: judgement.bound.as_deref().unwrap_or("–"),
        observed: extent::observed(run, judgement).unwrap_or_else(|| "–".into()),
        margin: margin.unwrap_or_default(),
        examined: examined(judgement),
        reason: text::paragraph(judgement.reason.as_deref().unwrap_or("")),
    }
}

fn examined(judgement: &Judgement) -> String {
    if !judgement.examined.is_empty() {
        return summary::examined_counts(judgement);
    }
    // A guarantee such as no-unexpected-exits watches the run, and has nothing to count.
    if judgement.observed.is_some() { "–".into() } else { "nothing".into() }
}

/// The verdict that the scenario expects. Violations may be consequences of the expected anomaly.
fn expected(run: &Run, judgement: &Judgement) -> String {
    if judgement.code == run.expected {
        return "invalid".into();
    }
    let broken = judgement.verdict == Verdict::Invalid;
    if broken && run.expected != "valid" && !run.foreign.contains(&judgement.code) {
        return format!("may follow from {}", text::name_of(&run.expected));
    }
    "valid".into()
}
