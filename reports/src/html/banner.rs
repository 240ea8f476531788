//! The head of a report: the verdict and its reason.

use askama::Template;
use wrack_history::{Run, Verdict};

use super::context::RunContext;
use super::mark::Mark;
use super::panel::{Audience, Panel};
use crate::{cause, summary, text};

const DOUBTS_MAX: usize = 20;

#[derive(Template)]
#[template(path = "banner.html")]
struct Banner<'a> {
    run: &'a Run,
    title: String,
    headline: Mark,
    expectation: Mark,
    statement: String,
    confidence: String,
    details: Vec<String>,
    evidence: String,
}

/// The panel, which contains the heading of the page.
pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    context.panel("verdict", "", Audience::Executive, Banner::of(context.run))
}

impl<'a> Banner<'a> {
    fn of(run: &'a Run) -> Self {
        let title = if run.title.is_empty() { &run.scenario } else { &run.title };
        Self {
            run,
            title: text::clip(title, 200),
            confidence: summary::confidence(run),
            headline: Mark { word: summary::headline(run.verdict), ..Mark::verdict(run.verdict) },
            expectation: match run.as_expected {
                true => Mark::good("as expected"),
                false => Mark::bad("not as expected"),
            },
            statement: summary::statement(run),
            details: details(run),
            evidence: summary::evidence(run),
        }
    }
}

/// Details of the statement: the anomaly and its cause, doubts, and an unexpected result.
fn details(run: &Run) -> Vec<String> {
    let mut details = Vec::new();
    match run.verdict {
        Verdict::Valid => {}
        Verdict::Unknown => {
            let doubts = summary::doubts(run);
            details.extend(doubts.iter().take(DOUBTS_MAX).map(|doubt| text::full_sentence(doubt)));
        }
        Verdict::Invalid => {
            let first = summary::first_anomaly(run);
            details.extend(first.map(|anomaly| text::full_sentence(&anomaly.explanation)));
            details.extend(cause::cause(run).map(|cause| format!("Cause: {cause}")));
        }
    }
    details.extend(expected(run));
    details
}

/// How the result relates to what the scenario expects of the variant.
fn expected(run: &Run) -> Option<String> {
    let variant = text::label(&run.variant);
    if summary::expected_not_found(run) {
        let wanted = text::code_and_name(&run.expected);
        return Some(format!(
            "The variant {variant} is expected to show {wanted}, but this seed did not show it. \
             A sweep over many seeds judges whether enough of them do."
        ));
    }
    if !run.as_expected && !summary::is_plain(run) {
        let expects =
            format!("The scenario expects this result of the variant {variant}: {}", run.expected);
        let lines: Vec<_> = [expects].into_iter().chain(summary::not_listed_of(run)).collect();
        return Some(lines.join("; ") + ".");
    }
    let shown = run.verdict == Verdict::Invalid && run.found();
    let wanted = text::code_and_name(&run.expected);
    shown.then(|| {
        format!("The variant {variant} is expected to violate {wanted}, so this result is correct.")
    })
}
