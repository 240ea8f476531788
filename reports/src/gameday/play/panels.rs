//! The panels around the charts: the heading, the controls, the history, the notes and the verdict.
//!
//! A `command` is the JSON that the script sends when somebody uses the control. A form adds its fields.

use askama::Template;
use wrack_history::monitoring::Observation;
use wrack_history::served::{availability, due};
use wrack_history::setting::rounded_percent;
use wrack_history::sort::OrderBy;
use wrack_history::{Judgement, Run, Verdict};
use wrack_plain_text::headline::{self, Headline};
use wrack_plain_text::{extent, objective};

use crate::gameday::brief::Runbook;
use crate::gameday::logs;
use crate::gameday::reveal::Faults;
use crate::{summary, text};

/// A button that sends a command.
pub struct Button {
    pub label: String,
    /// What it does and how long that takes, as a tooltip.
    pub note: String,
    pub command: String,
    /// What the page asks before it sends the command.
    pub question: Option<&'static str>,
}

/// A slider that sends one of its values.
pub struct Slider {
    /// The key that it sets.
    pub label: String,
    /// One sentence about it, as a tooltip.
    pub note: String,
    /// Its command, without `value`.
    pub command: String,
    /// The values, in ascending order.
    pub stops: Vec<String>,
    /// The index of the current value.
    pub current: usize,
}

#[derive(Default, Template)]
#[template(path = "play-controls.html")]
pub struct Controls {
    pub title: String,
    /// A sentence below the controls.
    pub note: String,
    pub buttons: Vec<Button>,
    pub sliders: Vec<Slider>,
    /// Whether a slider needs a click on “Apply”.
    pub needs_confirmation: bool,
}

/// The top of the page.
#[derive(Template)]
#[template(path = "play-head.html")]
pub struct Head {
    /// The line above the heading.
    pub context: String,
    /// The title of a scenario, or the question of a step.
    pub title: String,
    /// A sentence below it.
    pub lead: String,
    /// Buttons that change the step.
    pub buttons: Vec<Button>,
}

/// What was done so far.
#[derive(Template)]
#[template(path = "play-history.html")]
pub struct History {
    pub title: &'static str,
    /// Its entries, in order of time.
    pub rows: Vec<HistoryRow>,
    /// What it says while it has none.
    pub empty: &'static str,
}

/// One entry of a [`History`].
pub struct HistoryRow {
    pub time: String,
    /// What happened.
    pub text: String,
    /// What came of it.
    pub result: String,
    /// What can be done about it.
    pub buttons: Vec<Button>,
}

/// What reaches the team besides the charts: complaints, hints and the runbook.
#[derive(Template)]
#[template(path = "play-notes.html")]
pub struct Notes<'a> {
    complaints: Vec<(String, String)>,
    /// Hints and messages of the facilitator, each with its label.
    messages: Vec<(&'static str, &'a str)>,
    runbook: Runbook<'a>,
}

impl<'a> Notes<'a> {
    /// The latest complaints before this time, and what the facilitator has told the team.
    pub fn new(
        observation: &Observation,
        until_ns: u64,
        messages: Vec<(&'static str, &'a str)>,
        runbook: &'a [(&'static str, Vec<String>)],
    ) -> Self {
        const COMPLAINTS_MAX: usize = 3;
        let earlier = observation.complaints.iter().rev().filter(|mark| mark.ns < until_ns);
        let described =
            earlier.map(|mark| (super::clock(mark.ns), logs::complaint(mark, observation)));
        Self {
            complaints: described.take(COMPLAINTS_MAX).collect(),
            messages,
            runbook: Runbook { stages: runbook },
        }
    }
}

/// The part of the page that only the facilitator gets.
#[derive(Template)]
#[template(path = "play-facilitation.html")]
pub struct Facilitation<'a> {
    /// The hints that the team has not had yet, and the button that gives the next one.
    pub hints: &'a [String],
    pub buttons: Vec<Button>,
    /// What the check before play found wrong with this step.
    pub warnings: &'a [String],
    /// What the team believes the cause to be.
    pub diagnosis: Option<&'a str>,
    /// The answer, once the facilitator has revealed it, with the run that the team has played.
    pub revealed: Option<(super::PostmortemStep<'a>, &'a Run)>,
}

impl Facilitation<'_> {
    fn faults(run: &Run) -> Faults {
        Faults::of(run)
    }
}

#[derive(Template)]
#[template(path = "play-verdict.html")]
struct Result<'a> {
    class: &'static str,
    headline: String,
    /// The class, the name and the details of each guarantee and SLO.
    checks: Vec<(&'static str, String, String)>,
    notes: &'a [String],
    trace_hash: &'a str,
}

/// The verdict of a run with each guarantee and SLO, followed by these notes.
pub fn verdict(run: &Run, notes: &[String]) -> String {
    let class = match Headline::of(run) {
        Headline::Valid => "is-good",
        Headline::Unknown => "is-unknown",
        Headline::Missed | Headline::Invalid => "is-bad",
    };
    let slos = run.slos.iter().map(|slo| {
        let class =
            slo.met.map_or("is-unknown", |is_met| if is_met { "is-good" } else { "is-bad" });
        let word = slo.met.map_or("unknown", |is_met| if is_met { "met" } else { "missed" });
        (class, format!("SLO {}: {word}", text::label(&slo.name)), objective::finding(slo))
    });
    let mut checks = Vec::from_iter(
        run.judgements.iter().map(|judgement| guarantee(run, judgement)).chain(slos),
    );
    checks.order_by(|(class, ..)| *class == "is-good");
    let (served, all) = availability(due(run));
    let share = rounded_percent(served * 1_000_000 / all.max(1));
    let evidence = format!(
        "no anomaly was found, and {share} of {} succeeded",
        text::counted(all, "requests")
    );
    let headline = headline::line(run, &evidence);
    Result { class, headline, checks, notes, trace_hash: &run.trace_hash }.to_string()
}

fn guarantee(run: &Run, judgement: &Judgement) -> (&'static str, String, String) {
    let name = text::name_of(&judgement.code);
    match judgement.verdict {
        Verdict::Valid => {
            ("is-good", format!("{name}: passed"), summary::examined_counts(judgement))
        }
        Verdict::Unknown => {
            ("is-unknown", format!("{name}: unknown"), judgement.reason.clone().unwrap_or_default())
        }
        Verdict::Invalid => {
            let counted = extent::of(run, judgement).filter(|extent| !extent::is_outage(extent));
            let amount = counted.map_or("violated".into(), |extent| extent::amount(&extent));
            let first = judgement.anomalies.first().map(summary::finding).unwrap_or_default();
            ("is-bad", format!("{name}: {amount}"), first)
        }
    }
}
