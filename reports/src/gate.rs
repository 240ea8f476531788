//! A gate's decision as text for people and as files for CI systems.

pub(crate) mod annotations;
pub(crate) mod code_quality;
pub(crate) mod human;
pub(crate) mod index;
pub(crate) mod junit;
pub(crate) mod markdown;
pub(crate) mod sarif;

use std::collections::BTreeMap;

use wrack_history::account::Outcome;
use wrack_history::gate::{
    Case, ChangedValue, Class, Finding, Gate, ImportedValue, Level, Problem,
};
use wrack_plain_text::account;

use crate::text;

/// A sentence names at most this many changed settings.
const CHANGES_MAX: usize = 4;

/// The lines to which findings belong: that of a changed setting, of a program or of an SLO, or else that of their scenario.
#[derive(Debug, Default)]
pub struct GateLocations {
    lines: BTreeMap<[String; 3], (String, usize)>,
    /// For each file in the repository, its path from the root of the repository.
    repository_paths: BTreeMap<String, String>,
}

impl GateLocations {
    /// Adds a path and a line, unless this scenario, variant and name of a finding have one.
    pub fn add(&mut self, finding: [&str; 3], location: (String, usize)) {
        self.lines.entry(finding.map(Into::into)).or_insert(location);
    }

    /// Looks up the path of each file in the repository. CI systems need that path, wherever the gate ran.
    pub fn resolve(&mut self, gate: &Gate, in_repository: impl Fn(&str) -> Option<String>) {
        let of_cases = gate
            .cases
            .iter()
            .flat_map(|case| case.changes.iter().map(|it| &it.now.file).chain([&case.path]));
        let paths = self.lines.values().map(|(path, _)| path).chain(of_cases);
        self.repository_paths =
            paths.filter_map(|path| Some((path.clone(), in_repository(path)?))).collect();
    }

    fn in_repository<'a>(&'a self, case: &'a Case, finding: &Finding) -> (&'a str, usize) {
        let (path, line) = self.of(case, finding);
        (self.repository_paths.get(path).map_or(path, String::as_str), line)
    }

    fn of<'a>(&'a self, case: &'a Case, finding: &Finding) -> (&'a str, usize) {
        if let Some(ChangedValue { now, .. }) = case.changes_behind(finding).first() {
            return (&now.file, now.line);
        }
        let known =
            self.lines.get(&[&case.scenario, &case.variant, &finding.name].map(String::clone));
        known.map_or((&case.path, case.line), |(path, line)| (path, *line))
    }
}

/// A name with that of its guarantee: `linearizable (LIN) after a restart`.
fn title(name: &str) -> String {
    match name.split_once(' ').map(|(code, rest)| (code, text::code_and_name(code), rest)) {
        Some((code, title, rest)) if title != text::label(code) => {
            format!("{title} {}", text::paragraph(rest))
        }
        _ => text::code_and_name(name),
    }
}

/// `new violation of linearizable (LIN)`, `availability regressed`.
fn heading(finding: &Finding) -> String {
    let name = finding.name.as_str();
    let is_growing = finding.class == Class::Ongoing && finding.level == Level::Regression;
    let class = if is_growing { "growing" } else { finding.class.word() };
    match finding.class {
        Class::Unknown => return "inconclusive".into(),
        Class::Nondeterminism => return class.into(),
        Class::Metric if finding.level == Level::Regression => {
            return format!("{} regressed", text::metric_name(name));
        }
        Class::Metric => return text::metric_name(name),
        Class::Untested => return "not tested".into(),
        Class::Policy | Class::Baseline => return name.into(),
        Class::New | Class::Ongoing | Class::Resolved | Class::Rare => {}
    }
    match Problem::named(name) {
        Problem::Objective(metric) => format!("{class} SLO failure ({metric})"),
        Problem::Missed(code) => {
            format!("{class} failure to detect the {} violation", text::code_and_name(code))
        }
        Problem::Invalid => format!("{class} violation"),
        Problem::Anomaly("baseline") => name.into(),
        Problem::Anomaly("regression") => format!("{class} regression"),
        Problem::Anomaly(_) => format!("{class} violation of {}", title(name)),
    }
}

/// What the command of a finding does.
fn command_word(finding: &Finding) -> &'static str {
    if finding.class == Class::Baseline { "renew" } else { "replay" }
}

/// The result word of a group, or of the whole gate.
pub(crate) fn result_word(level: Level) -> &'static str {
    match level {
        Level::Note => "PASS",
        Level::Warning => "WARN",
        Level::Unknown => "UNKNOWN",
        Level::Regression | Level::Failure => "FAIL",
    }
}

/// The word in front of a finding.
fn finding_word(finding: &Finding) -> &'static str {
    if finding.level == Level::Note { "note:" } else { result_word(finding.level) }
}

/// A finding's text with the number of its seeds.
fn sentence(case: Option<&Case>, finding: &Finding) -> String {
    let mut words = text::paragraph(&finding.text);
    if let Some(case) = case.filter(|_| finding.first_seed.is_some()) {
        let seeds = text::counted(case.seeds, "seeds");
        words += &format!(" ({} of {seeds})", text::count(finding.seeds));
    }
    let changes = case.map_or(&[][..], |case| case.changes_behind(finding));
    if changes.is_empty() {
        return words;
    }
    let changes = text::first_few(changes.iter().map(change), CHANGES_MAX).join("; ");
    format!(
        "{}. Changed since the baseline: {}",
        words.trim_end_matches('.'),
        text::paragraph(&changes)
    )
}

/// `deploy/api.yaml:41: replicas 4 → 2`.
fn change(ChangedValue { now, before }: &ChangedValue) -> String {
    let [before, after] = [before, &now.text].map(|text| text.as_deref().unwrap_or("unset"));
    let change = match [before, after] {
        [_, ImportedValue::PRESENT] => "added".into(),
        [ImportedValue::PRESENT, _] => "removed".into(),
        _ => format!("{before} → {after}"),
    };
    format!("{}:{}: {} {change}", now.file, now.line, now.name)
}

/// `raft/leader-isolated stale_local_read`; `gate` for findings about the whole gate.
fn place(case: Option<&Case>) -> String {
    case.map_or_else(|| "gate".into(), |case| text::case(&case.scenario, &case.variant))
}

/// The findings that CI systems track as open problems, the most severe first. Each has an identity that is
/// unique and stays the same between runs, also if the finding is no longer new. A resolved anomaly is left out,
/// because these systems close what a report no longer contains.
fn open(gate: &Gate) -> Vec<(Option<&Case>, &Finding, String)> {
    let mut known = BTreeMap::<String, u64>::new();
    let open = gate.all().into_iter().filter(|(_, finding)| finding.level > Level::Note);
    open.map(|(case, finding)| {
        let group = case.map(|case| format!("{} {}", case.scenario, case.variant));
        let identity = format!("{}: {}", group.as_deref().unwrap_or("gate"), finding.name);
        let count = known.entry(identity.clone()).or_default();
        *count += 1;
        (case, finding, format!("{identity} {count}"))
    })
    .collect()
}

/// The summary after the result word: `1 failed, 2 passed (60 runs)`.
fn total(gate: &Gate) -> String {
    let levels = Vec::from_iter(gate.cases.iter().map(|case| case.level));
    let runs = gate.cases.iter().map(|case| case.seeds).sum();
    format!("{} ({})", outcomes(&levels), text::counted(runs, "runs"))
}

/// The counts of all accounts together: `checks: 40 held, 2 broken (1 accepted), 1 not tested`.
fn checks(gate: &Gate) -> String {
    let whole = gate.whole_account();
    let mut parts = Vec::new();
    for outcome in [Outcome::Held, Outcome::Broken, Outcome::NotTested] {
        let count = whole.count(outcome);
        let entries = whole.entries.iter().filter(|entry| entry.outcome == outcome);
        let accepted = match entries.filter(|entry| entry.accepted_by.is_some()).count() {
            0 => String::new(),
            accepted => format!(" ({} accepted)", text::count(accepted as u64)),
        };
        if count > 0 || outcome == Outcome::Held {
            parts.push(format!("{} {}{accepted}", text::count(count), account::word(outcome)));
        }
    }
    format!("checks: {}", parts.join(", "))
}

/// Counts the results of groups: `2 failed, 1 inconclusive, 14 passed`.
pub(crate) fn outcomes(levels: &[Level]) -> String {
    if levels.is_empty() {
        return "no scenario ran".into();
    }
    let outcomes = [
        (Level::Failure, "failed"),
        (Level::Regression, "regressed"),
        (Level::Unknown, "inconclusive"),
        (Level::Warning, "passed with warnings"),
        (Level::Note, "passed"),
    ];
    let mut parts = Vec::new();
    for (level, outcome) in outcomes {
        let count = levels.iter().filter(|other| **other == level).count();
        if count > 0 {
            parts.push(format!("{} {outcome}", text::count(count as u64)));
        }
    }
    parts.join(", ")
}
