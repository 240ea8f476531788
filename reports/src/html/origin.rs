//! The origin of a run, and the limits of its verdict.

use askama::Template;
use wrack_history::{Run, Verdict};

use super::context::RunContext;
use super::panel::{Audience, Panel};
use crate::headline::Headline;
use crate::text;

#[derive(Template)]
#[template(path = "origin.html")]
struct Origin {
    meaning: String,
    repeats: bool,
    identity: Vec<(&'static str, String)>,
}

pub(crate) fn panel(context: &RunContext<'_>) -> Panel {
    let run = context.run;
    let (title, meaning) = meaning(run);
    let body = Origin { meaning, repeats: !run.not_deterministic, identity: identity(run) };
    context.panel("origin", title, Audience::Executive, body)
}

/// The limits of the verdict: a title and a few sentences.
fn meaning(run: &Run) -> (&'static str, String) {
    let of = format!(
        "seed {} on engine {} and {}",
        run.whole_seed(),
        run.engine,
        text::counted(run.faults.len() as u64, "faults")
    );
    match run.verdict {
        Verdict::Valid => (
            if Headline::of(run) == Headline::Valid {
                "Limits of a valid verdict"
            } else {
                "Limits of this result"
            },
            format!(
                "No anomaly was found with {of}, within the bounds and counts listed above. Another seed may \
                 show one."
            ),
        ),
        Verdict::Unknown => (
            "Limits of an unknown verdict",
            format!(
                "The run does not show that the guarantees hold: there was too little data, or a limit was \
                 reached. This result applies to {of}. Another seed may give a verdict."
            ),
        ),
        Verdict::Invalid => (
            "Limits of an invalid verdict",
            format!(
                "The anomalies above were found with {of}. The run does not show how many other seeds have \
                 them, or whether the other guarantees hold for other seeds."
            ),
        ),
    }
}

fn identity(run: &Run) -> Vec<(&'static str, String)> {
    let all = [
        ("Wrack", run.wrack_version.clone()),
        ("Scenario file", text::label(&run.scenario_path)),
        ("Scenario hash", run.scenario_hash.clone()),
        ("Trace hash", run.trace_hash.clone()),
    ];
    all.into_iter().filter(|(_, value)| !value.is_empty()).collect()
}
