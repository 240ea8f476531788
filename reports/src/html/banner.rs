//! The first screen of a report: verdict, cause, counterexample, the whole run, and its command.

use askama::Template;
use wrack_history::check::Check;
use wrack_history::{Run, Verdict};

use super::context::RunContext;
use super::mark::Mark;
use super::overview::Overview;
use super::panel::{Audience, Panel};
use crate::{bars, cause, summary, text, under};

const DOUBTS_MAX: usize = 20;

#[derive(Template)]
#[template(path = "banner.html")]
struct Banner<'a> {
    title: String,
    subtitle: String,
    /// Whether the title is that of the page.
    is_alone: bool,
    headline: Mark,
    expectation: Option<Mark>,
    statement: String,
    /// The first anomaly, or the doubts.
    findings: Vec<String>,
    remarks: Vec<String>,
    /// A heading and its text.
    cause: Option<(&'static str, String)>,
    bars: Option<bars::Figure>,
    evidence: String,
    overview: Overview,
    command_name: &'static str,
    command: &'a str,
}

pub(crate) fn of_run(context: &RunContext<'_>) -> Panel {
    context.panel("verdict", "", Audience::Executive, Banner::of(context))
}

/// An imported history has no scenario that expects something, and no cause.
pub(crate) fn of_check(context: &RunContext<'_>, check: &Check) -> Panel {
    let run = context.run;
    let first = summary::first_anomaly(run).filter(|_| context.timed);
    let under = first.and_then(|first| under::sentence(run, first));
    let banner = Banner {
        title: check.path.clone(),
        subtitle: "recorded history".into(),
        expectation: None,
        remarks: Vec::new(),
        cause: under.map(|under| ("Active faults", format!("The anomaly occurred {under}."))),
        evidence: summary::examined_of(run),
        ..Banner::of(context)
    };
    context.panel("verdict", "", Audience::Executive, banner)
}

impl<'a> Banner<'a> {
    fn of(context: &RunContext<'a>) -> Self {
        let run = context.run;
        let title = if run.title.is_empty() { &run.scenario } else { &run.title };
        Self {
            title: text::clip(title, 200),
            subtitle: super::name(run),
            is_alone: context.prefix.is_empty(),
            headline: Mark { word: summary::headline(run.verdict), ..Mark::verdict(run.verdict) },
            expectation: expectation(run),
            statement: summary::statement(run),
            findings: findings(run),
            remarks: remarks(run),
            cause: cause::cause(run).map(|cause| ("Cause", cause)),
            bars: summary::first_anomaly(run).and_then(|first| bars::figure(context, first, 1)),
            evidence: summary::evidence(run),
            overview: Overview::of(context),
            command_name: if run.not_deterministic { "Rerun (may differ)" } else { "Repeat" },
            command: &run.replay,
        }
    }
}

/// `None` if the verdict says it all.
fn expectation(run: &Run) -> Option<Mark> {
    match run.as_expected {
        true if run.expected == "valid" => None,
        true => Some(Mark::good("as expected")),
        false if summary::is_plain(run) && run.verdict != Verdict::Valid => None,
        false => Some(Mark::bad("not as expected")),
    }
}

fn findings(run: &Run) -> Vec<String> {
    let findings = match run.verdict {
        Verdict::Valid => Vec::new(),
        Verdict::Unknown => text::first_few(summary::doubts(run), DOUBTS_MAX),
        Verdict::Invalid => {
            Vec::from_iter(summary::first_anomaly(run).map(|first| first.explanation.clone()))
        }
    };
    findings.iter().map(|finding| text::full_sentence(finding)).collect()
}

/// What limits the verdict, and how it differs from what the scenario expects.
fn remarks(run: &Run) -> Vec<String> {
    let mut remarks = Vec::from_iter(surprise(run));
    if run.verdict == Verdict::Valid {
        remarks.push(format!("Confidence: {}", summary::confidence(run)));
    }
    if !run.left_out.is_empty() {
        let parts = text::counted(run.left_out.len() as u64, "parts");
        remarks.push(format!("Not tested: {parts} of the scenario, listed below."));
    }
    remarks
}

fn surprise(run: &Run) -> Option<String> {
    let subject = match run.variant.as_str() {
        text::REFERENCE => "the system".to_owned(),
        variant => format!("the variant {}", text::label(variant)),
    };
    if summary::expected_not_found(run) {
        let wanted = text::name_of(&run.expected);
        return Some(format!(
            "The scenario expects {subject} to violate {wanted}, but this seed did not show it. \
             A sweep judges whether enough seeds do."
        ));
    }
    if run.as_expected || summary::is_plain(run) {
        return None;
    }
    let expects = format!("Expected of {subject}: {}", text::shown(&run.expected));
    let lines: Vec<_> = [expects].into_iter().chain(summary::not_listed_of(run)).collect();
    Some(lines.join("; ") + ".")
}
