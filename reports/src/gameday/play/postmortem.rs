//! The post-mortem of an exercise: what the team looked at and did, and what that cost beside two other responses.

mod markdown;

use askama::Template;
use serde::{Deserialize, Serialize};

use super::charts::Plots;
use super::score::{Impact, Score};
use super::{STYLE, clock};
use crate::gameday::board::plot::Plot;
use crate::gameday::dashboard::{Chart, Line};
use crate::graph::axis::Axis;
use crate::html::frame::hash;
use crate::text;

/// The post-mortem of a day.
#[derive(Template)]
#[template(path = "play-postmortem.html")]
pub struct Postmortem {
    /// The title of the day.
    pub title: String,
    /// What the team wanted to learn.
    pub objective: String,
    /// The rules under which the team played.
    pub mode: Mode,
    /// Each step; `None` if nobody has played it.
    pub steps: Vec<Option<PlayedStep>>,
    /// The action items that people have written.
    pub items: Vec<ActionItem>,
}

/// The rules of a day's clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// The clock keeps going, and only the facilitator can pause it.
    Exercise,
    /// Everybody can pause and rewind. Sessions that name no mode were played like this.
    #[default]
    Practice,
}

/// How the team's diagnosis compares with the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// The team recorded none.
    Missing,
    /// It has only free text, or the step does not say what the cause is.
    Unchecked,
    /// Both the component and the kind of failure are wrong.
    Wrong,
    /// Only the kind of failure is right.
    WrongComponent,
    /// Only the component is right.
    WrongKind,
    /// The kind of failure is right, and the step does not say which component it hit.
    RightKind,
    /// It names a fault that the facilitator has injected.
    Injected,
    /// Both are right.
    Right,
}

/// A task that follows from the day.
#[derive(Clone)]
pub struct ActionItem {
    /// What to do.
    pub text: String,
    /// Who does it; may be empty.
    pub owner: String,
}

/// A step that a team has played.
#[derive(Template)]
#[template(path = "play-step.html")]
pub struct PlayedStep {
    /// Its number, from 1.
    pub number: usize,
    /// Its title, which may give the answer away.
    pub title: String,
    /// The page or complaint from which the team started.
    pub question: String,
    /// The root cause in plain words.
    pub answer: String,
    /// When the team was called in.
    pub called_ns: u64,
    /// How far the team has played, and the end of the exercise.
    pub reached_ns: u64,
    /// The end of the exercise.
    pub end_ns: u64,
    /// When the team first acknowledged the incident, looked at something, or acted.
    pub acknowledged: Option<Moment>,
    /// The team's last diagnosis.
    pub diagnosis: Option<Moment>,
    /// Whether that diagnosis is right.
    pub finding: Finding,
    /// Everything that the team looked at, did and noted, in order.
    pub timeline: Vec<Moment>,
    /// The number of times that the team went back in time.
    pub rewinds: usize,
    /// The number of times that the facilitator paused an exercise.
    pub pauses: usize,
    /// The faults that the facilitator injected, which all compared runs have.
    pub injected: Vec<(u64, String)>,
    /// The actions that stand after the last rewind.
    pub actions: Vec<ActionEffect>,
    /// The actions of the runbook, each with its time.
    pub runbook_actions: Vec<(u64, String)>,
    /// The number of its further actions, which would take effect after the end.
    pub late_runbook_actions: usize,
    /// The cost with the team's actions.
    pub team: Score,
    /// The cost without any action.
    pub idle: Score,
    /// The cost with the runbook's response, if the step has one.
    pub runbook: Option<Score>,
    /// The seed of all three runs.
    pub seed: u64,
    /// The scenario file that repeats the team's run.
    pub scenario: String,
    /// The trace hash of that run.
    pub trace_hash: String,
}

/// An entry of the team's timeline.
#[derive(Clone)]
pub struct Moment {
    /// The time of the run.
    pub at_ns: u64,
    /// The real time since the team began the step, in milliseconds.
    pub real_ms: u64,
    /// The name of the player; empty if it is not known.
    pub player: String,
    /// `looked`, `acted`, `noted` and so on.
    pub kind: &'static str,
    /// The details.
    pub text: String,
}

/// An action of the team, with what it changed.
pub struct ActionEffect {
    /// When the team took it.
    pub at_ns: u64,
    /// What it was.
    pub title: String,
    /// Whether it was carried out: `failed: n1 did not come back up`.
    pub outcome: Option<String>,
    /// Whether it helped.
    pub impact: Impact,
    /// Whether the run without it is clearly the better one, all in all.
    pub is_worse: bool,
    /// Whether it ended a fault of the incident, or replaced the bad release.
    pub removes_cause: bool,
    /// Whether the comparison leaves out the later actions, because they hide its effect.
    pub is_masked: bool,
    /// The costs that it clearly changed.
    pub differences: Vec<String>,
}

impl Postmortem {
    /// The post-mortem as Markdown.
    pub fn markdown(&self) -> String {
        markdown::document(self)
    }

    fn played(&self) -> impl Iterator<Item = &PlayedStep> {
        self.steps.iter().flatten()
    }

    fn summary(&self) -> String {
        let played = self.played().count();
        if played == 0 {
            return "Nobody has played a step yet, so there is nothing to report.".into();
        }
        let mitigated = self.played().filter(|step| step.team.mitigates(&step.idle)).count();
        let steps = text::counted(self.steps.len() as u64, "steps");
        let named = self.played().filter(|step| step.finding >= Finding::RightKind).count();
        let unchecked = self.played().filter(|step| step.finding == Finding::Unchecked).count();
        let mode = match self.mode {
            Mode::Exercise => "as an exercise, on a running clock",
            Mode::Practice => "in practice mode, in which it could pause and rewind",
        };
        let mut words = format!(
            "The team played {played} of {steps} {mode}. It diagnosed {} correctly",
            text::counted(named as u64, "incidents")
        );
        if unchecked > 0 {
            words += &format!(" (Wrack could not check {unchecked} more)");
        }
        words +=
            &format!(". Its actions mitigated {}.", text::counted(mitigated as u64, "incidents"));
        let restored = self.played().filter(|step| step.team.restores_only_service(&step.idle));
        if let count @ 1.. = restored.count() {
            words += &format!(" In {count} more, they restored the service, but not the data.");
        }
        let actions = || self.played().flat_map(|step| &step.actions);
        let harmful = actions().filter(|action| action.is_harmful()).count();
        let needless = actions().filter(|action| action.is_needless()).count();
        if harmful + needless > 0 {
            let all = text::counted(actions().count() as u64, "actions");
            words +=
                &format!(" Of its {all}, {harmful} did harm and {needless} had no clear effect.");
        }
        words
    }

    /// The written action items, followed by those that the results suggest.
    fn all_items(&self) -> Vec<ActionItem> {
        let suggested = self.played().flat_map(PlayedStep::suggestions);
        let suggested = suggested
            .map(|text| ActionItem { text: format!("Suggested: {text}"), owner: String::new() });
        self.items.iter().cloned().chain(suggested).collect()
    }
}

impl Finding {
    fn words(self) -> &'static str {
        match self {
            Self::Missing => "none recorded",
            Self::Unchecked => "not checked",
            Self::Wrong => "wrong",
            Self::WrongComponent => "right kind of failure, wrong component",
            Self::WrongKind => "right component, wrong kind of failure",
            Self::RightKind => "right kind of failure; the component was not checked",
            Self::Injected => "correct: the fault that the facilitator injected",
            Self::Right => "correct",
        }
    }
}

impl Moment {
    fn real_time(&self) -> String {
        let seconds = self.real_ms / 1_000;
        format!("{}:{:02}", seconds / 60, seconds % 60)
    }
}

impl ActionEffect {
    fn result(&self) -> String {
        match &self.outcome {
            Some(outcome) => format!("{} ({outcome})", self.effect()),
            None => self.effect(),
        }
    }

    /// Whether it did more harm than good. The cost of a recovery is no fault of the action that removed the cause.
    pub fn is_harmful(&self) -> bool {
        self.is_worse && !self.removes_cause
    }

    fn is_needless(&self) -> bool {
        self.impact == Impact::None && !self.removes_cause
    }

    /// What it changed, in words.
    pub fn effect(&self) -> String {
        let word = match (self.impact, self.removes_cause) {
            (Impact::Helped, _) => "Helped",
            (Impact::Mixed, true) if !self.is_worse => "Helped, at a cost",
            (Impact::Harmed | Impact::Mixed, true) => {
                "Removed the cause, but the recovery had a cost"
            }
            (Impact::None, true) => {
                return "Removed the cause, which changed little for users".into();
            }
            (Impact::Mixed, false) if self.is_worse => "Made it worse, all in all",
            (Impact::Mixed, false) => "Helped and harmed",
            (Impact::Harmed, false) => "Made it worse",
            (Impact::None, false) => return "No clear effect".into(),
        };
        let scope = if self.is_masked { " (before later actions hid its effect)" } else { "" };
        format!("{word}{scope}: {}", self.differences.join(", "))
    }
}

impl PlayedStep {
    fn columns(&self) -> Vec<(&'static str, &Score)> {
        let runbook = self.runbook.iter().map(|score| ("Runbook", score));
        [("Team", &self.team), ("Doing nothing", &self.idle)].into_iter().chain(runbook).collect()
    }

    /// Each metric with its value in each column. Times count from [`Self::origin_ns`].
    fn rows(&self) -> Vec<(String, Vec<String>)> {
        let since_fault = |ns: u64| text::short_duration(ns.saturating_sub(self.origin_ns()));
        let columns = self.columns();
        let of_scores = |value: &dyn Fn(&Score) -> String| {
            Vec::from_iter(columns.iter().map(|(_, score)| value(score)))
        };
        let only_team = |value: String| {
            Vec::from_iter([value, "–".into(), "–".into()].into_iter().take(columns.len()))
        };
        let of_team = |moment: &Option<Moment>| {
            only_team(moment.as_ref().map_or("never".into(), |moment| {
                format!("{} (real time {})", since_fault(moment.at_ns), moment.real_time())
            }))
        };
        let first_actions = [
            self.actions.first().map(|action| action.at_ns),
            None,
            self.runbook_actions.first().map(|(ns, _)| *ns),
        ];
        let first_actions = first_actions
            .into_iter()
            .take(columns.len())
            .map(|ns| ns.map_or("none".into(), since_fault));
        let figures = Vec::from_iter(columns.iter().map(|(_, it)| it.figures(self.origin_ns())));
        let mut rows = Vec::from_iter(figures[0].iter().enumerate().map(|(row, (name, _))| {
            (name.to_string(), figures.iter().map(|column| column[row].1.to_string()).collect())
        }));
        let of_response = [
            ("Time to detect".into(), of_team(&self.acknowledged)),
            ("Time to diagnose".into(), of_team(&self.diagnosis)),
            ("Time to the first action".into(), first_actions.collect()),
        ];
        rows.splice(1..1, of_response);
        rows.insert(0, ("Diagnosis".into(), only_team(self.finding.words().into())));
        let codes = std::collections::BTreeSet::from_iter(
            columns.iter().flat_map(|(_, score)| score.violations.keys()),
        );
        for code in &codes {
            let words = |score: &Score| {
                score.violations.get(*code).map_or("no violation found".into(), String::clone)
            };
            rows.push((format!("Guarantee {}", text::name_of(code)), of_scores(&words)));
        }
        if codes.is_empty() {
            let word = |score: &Score| {
                if score.are_guarantees_passed { "passed" } else { "unknown" }.to_owned()
            };
            rows.push(("Safety guarantees".into(), of_scores(&word)));
        }
        rows
    }

    fn origin_ns(&self) -> u64 {
        self.idle.origin_ns().unwrap_or(self.called_ns)
    }

    /// How the numbers came about.
    fn method(&self) -> String {
        let origin = if self.idle.began_ns.is_some() {
            "Times count from the start of the incident at"
        } else {
            "The step has no fault, so times count from"
        };
        let mut words = format!(
            "All runs use seed {}. {origin} {}; the team was called in at {}, and the exercise ends at {}. \
             The time to detect ends when the team first responds. An incident is mitigated once the run stays as good as the same run without the incident. \
             The counts and the guarantees include the recovery after the exercise.",
            self.seed,
            clock(self.origin_ns()),
            clock(self.called_ns),
            clock(self.end_ns),
        );
        if self.reached_ns < self.end_ns {
            words += &format!(
                " The team stopped at {}, so its numbers assume no further action.",
                clock(self.reached_ns)
            );
        }
        if self.rewinds > 0 {
            words += &format!(
                " The team rewound {}. Its actions and their results are those of the last attempt, but a rewind does not change when it detected and diagnosed the incident.",
                text::counted(self.rewinds as u64, "times")
            );
        }
        if self.pauses > 0 {
            words += &format!(
                " The facilitator paused the clock {}.",
                text::counted(self.pauses as u64, "times")
            );
        }
        for (ns, title) in &self.injected {
            words += &format!(" The facilitator added “{title}” at {} to all runs.", clock(*ns));
        }
        if self.late_runbook_actions > 0 {
            words += &format!(
                " The exercise ends before {} of the runbook can take effect.",
                text::counted(self.late_runbook_actions as u64, "actions")
            );
        } else if self.runbook.is_none() {
            words += " This step defines no response of the runbook.";
        }
        words
    }

    /// The charts in which the responses differ or show a symptom.
    fn plots(&self) -> Plots {
        let axis = Axis::time(self.end_ns);
        let plot = |chart: &Chart| {
            let lines = self.columns().into_iter().filter_map(|(name, score)| {
                let own = score.charts.iter().find(|own| own.title == chart.title)?;
                Some((
                    Line { name: name.into(), values: own.lines[0].values.clone() },
                    score.intervals,
                ))
            });
            let lines = Vec::from_iter(lines);
            let is_flat =
                lines.iter().flat_map(|(line, _)| &line.values).all(|value| *value <= Some(0));
            (!is_flat).then(|| {
                Plot::with_lines(
                    chart,
                    &Vec::from_iter(lines.iter().map(|(line, intervals)| (line, *intervals))),
                    &axis,
                )
            })
        };
        Plots { plots: self.team.charts.iter().filter_map(plot).collect() }
    }

    fn suggestions(&self) -> Vec<String> {
        let number = self.number;
        let mut all = Vec::new();
        if self.idle.is_incident() && self.idle.alert.is_none() {
            all.push(format!("add an alert for the incident of step {number}, which fired none."));
        }
        if self.finding == Finding::Missing && !self.actions.is_empty() {
            all.push(format!(
                "agree on a diagnosis before you act: step {number} had actions, but no diagnosis."
            ));
        }
        for action in self.actions.iter().filter(|action| action.is_harmful()) {
            all.push(format!(
                "warn in the runbook that “{}” made step {number} worse.",
                action.title
            ));
        }
        let runbook = self.runbook.as_ref();
        if !self.team.is_calm_after(u64::MAX)
            && runbook.is_some_and(|runbook| {
                runbook.mitigated_ns().is_some() && runbook.beats(&self.team)
            })
        {
            all.push(format!("practise step {number} again, because the runbook's response mitigates it and the team's did not."));
        }
        // A team that can pause the time is always faster than the runbook.
        let is_in_runbook = |action: &ActionEffect| {
            self.runbook_actions.iter().any(|(_, title)| *title == action.title)
        };
        let has_other_idea = self
            .actions
            .iter()
            .any(|action| action.impact == Impact::Helped && !is_in_runbook(action));
        if has_other_idea
            && runbook.is_some_and(|runbook| self.team.since(runbook).0 == Impact::Helped)
        {
            all.push(format!(
                "review the runbook for step {number}, because the team's response cost less."
            ));
        }
        all
    }
}
