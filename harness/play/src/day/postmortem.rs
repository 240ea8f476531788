//! The post-mortem of an exercise: what the team looked at and did, and what that cost beside two other responses.

use std::fmt;

use wrack_plain_text::text;
use wrack_reports::play::{
    ActionItem, Comparison, Figure, Moment, PostmortemPage, PostmortemStep, clock,
};

use super::Mode;
use super::diagnosis::Finding;
use super::effect::ActionEffect;
use crate::score::{self, Impact, Score};

/// The post-mortem of a day. It is displayed as an HTML page.
pub struct Postmortem {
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

/// A step that a team has played.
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
    /// How far the team has played.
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

impl Postmortem {
    pub fn markdown(&self) -> wrack_reports::Illustrated {
        self.page().markdown()
    }

    fn page(&self) -> PostmortemPage<'_> {
        PostmortemPage {
            title: &self.title,
            objective: &self.objective,
            summary: self.summary(),
            items: self.all_items(),
            steps: self.steps.iter().map(|step| step.as_ref().map(PlayedStep::page)).collect(),
        }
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

impl fmt::Display for Postmortem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.page().fmt(f)
    }
}

impl PlayedStep {
    pub(super) fn page(&self) -> PostmortemStep<'_> {
        let actions = self.actions.iter();
        let actions = actions.map(|action| (action.at_ns, action.title.as_str(), action.result()));
        PostmortemStep {
            number: self.number,
            title: &self.title,
            question: &self.question,
            diagnosis: self.diagnosis.as_ref().map(|moment| moment.text.as_str()),
            answer: &self.answer,
            comparison: self.comparison(),
            actions: actions.collect(),
            runbook_actions: &self.runbook_actions,
            timeline: &self.timeline,
            scenario: &self.scenario,
            trace_hash: &self.trace_hash,
        }
    }

    /// The metrics of each response, and those that only the team has. Times count from [`Self::origin_ns`].
    fn comparison(&self) -> Comparison {
        let since_origin = |ns: u64| text::short_duration(ns.saturating_sub(self.origin_ns()));
        let when = |moment: &Option<Moment>| match moment {
            Some(moment) => Figure::new(
                since_origin(moment.at_ns),
                format!("(real time {})", moment.real_time()),
            ),
            None => Figure::new("never", ""),
        };
        let first_actions_ns = [
            self.actions.first().map(|action| action.at_ns),
            None,
            self.runbook_actions.first().map(|(ns, _)| *ns),
        ];
        let mut responses = vec![("Team", &self.team), ("Doing nothing", &self.idle)];
        responses.extend(self.runbook.iter().map(|score| ("Runbook", score)));
        let mut columns = score::columns(&responses, self.origin_ns());
        for (index, (_, column)) in columns.iter_mut().enumerate() {
            let of_team = |figure| if index == 0 { figure } else { Figure::new("–", "") };
            let first_action = first_actions_ns[index].map_or("none".into(), since_origin);
            let of_response = [
                ("Time to detect".into(), of_team(when(&self.acknowledged))),
                ("Time to diagnose".into(), of_team(when(&self.diagnosis))),
                ("Time to the first action".into(), Figure::new(first_action, "")),
            ];
            // They follow the time to the first alert.
            column.figures.splice(1..1, of_response);
            let finding = of_team(Figure::new(self.finding.words(), ""));
            column.figures.insert(0, ("Diagnosis".into(), finding));
        }
        Comparison::new(&columns, self.method(), None)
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
