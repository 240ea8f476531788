//! What a terminal shows of a sweep: details first, so that verdicts and the next command stay on the screen.

use std::path::Path;

use wrack_history::shell;
use wrack_plain_text::human::document;
use wrack_plain_text::text::{case, counted, first_few, shown};
use wrack_reports::Sweep;
use wrack_search::group::GroupSummary;
use wrack_search::sweep::{GroupReport, Report};

use super::summary::never;
use crate::cli::Format;
use crate::exit::{objectives, shortfalls};

/// With more groups, only the figures of objectives are shown.
const WHOLE_TABLES_MAX: usize = 3;
const UNREACHED_MAX: usize = 3;

/// How to print a sweep.
pub struct View<'a> {
    pub format: Format,
    pub is_verbose: bool,
    /// What a group has tried, if it is a general search.
    pub advice: &'a dyn Fn(&GroupReport) -> Option<String>,
}

impl View<'_> {
    /// For each group: its errors, what it has reached, and its figures.
    pub(super) fn details(&self, report: &Report) -> String {
        let (mut text, mut last_advice) = (String::new(), None);
        for group in &report.groups {
            let advice = (self.advice)(group);
            let mut lines = group.errors.text();
            if self.is_verbose {
                lines += &(group.places.text() + &situations(group));
            }
            match &advice {
                // Variants of a design usually get the same advice.
                Some(_) if advice == last_advice => {}
                Some(advice) => lines += advice,
                None => lines += &gaps(group),
            }
            let is_measurement = advice.is_none() && report.groups.len() <= WHOLE_TABLES_MAX;
            let has_objectives = !group.summary.objectives.is_empty();
            lines += &figures(group, self.is_verbose || is_measurement && !has_objectives);
            if !lines.is_empty() {
                text +=
                    &format!("{}\n{lines}", case(&group.summary.scenario, &group.summary.variant));
            }
            last_advice = advice;
        }
        text
    }

    /// For each group: its verdict and its objectives. The worst come last.
    pub(super) fn verdicts(&self, report: &Report) -> String {
        let mut groups = Vec::from_iter(&report.groups);
        groups.sort_by_key(|group| group.standing);
        groups.into_iter().map(|group| self.verdict(group)).collect()
    }

    fn verdict(&self, group: &GroupReport) -> String {
        let GroupSummary { scenario, variant, expected, verdicts: found, seeds, .. } =
            &group.summary;
        let found = match group.at_most {
            Some(at_most) => format!(
                "anomalies in 0 of {found} seeds; at most {:.2} % of all seeds fail (95 % confidence)",
                100.0 * at_most
            ),
            None => format!("{} in {found} of {seeds} seeds", shown(expected)),
        };
        let problems = problems(&group.summary);
        let mut text =
            format!("{}: {}: {found}{problems}\n", group.standing, case(scenario, variant));
        if let Some(first) = group.failures.first() {
            let count = group.failures.len();
            text += &format!("  {count} not as expected, the first with seed {first}\n");
        } else if variant != "reference" && (self.advice)(group).is_some() {
            text += "  the bug of this variant was not found\n";
        }
        text += &shortfalls(&group.summary);
        text += &indented(group.late_recoveries.line().into_iter().chain(group.missing.clone()));
        text + &objectives(&group.summary).to_string()
    }
}

/// The end of a headline: `; linearizable violated in 3; availability missed in 2`.
fn problems(group: &GroupSummary) -> String {
    let anomalies =
        group.foreign.iter().map(|(code, seeds)| format!("; {} in {seeds}", shown(code)));
    let missed = group.objectives.iter().filter(|one| one.missed > 0 && !one.miss_expected);
    anomalies.chain(missed.map(|one| format!("; {} missed in {}", one.name, one.missed))).collect()
}

/// The report, and the command for the most urgent finding that has a stored result.
pub(super) fn next(sweep: &Sweep, folder: &Path) -> String {
    let mut lines = vec![format!("report  {}", folder.join("report.html").display())];
    if let Some(example) = sweep.findings.iter().find_map(|finding| finding.example.as_ref()) {
        let result = folder.join(&example.result);
        lines.push(format!(
            "shrink  {} shrink {}",
            shell::program(),
            shell::word(result.display())
        ));
    }
    format!("next\n{}", indented(lines))
}

/// The table of all metrics, or of those with an objective.
fn figures(group: &GroupReport, is_whole: bool) -> String {
    let metrics = group.metrics.iter().filter(|metric| is_whole || metric.objective.is_some());
    let metrics = Vec::from_iter(metrics);
    let caveats = group.caveats.iter().filter(|_| is_whole || !metrics.is_empty());
    wrack_reports::figures_human(&metrics, group.summary.seeds)
        + &indented(caveats.map(|caveat| format!("note on the figures: {caveat}")))
}

fn situations(group: &GroupReport) -> String {
    let reached = group.sometimes.iter();
    let reached =
        reached.map(|(name, seeds)| format!("reached in {}: {name}", counted(*seeds, "seeds")));
    indented(reached.chain(never(&group.cells).map(|cell| format!("did not occur: {cell}"))))
}

/// What the seeds have not tested.
fn gaps(group: &GroupReport) -> String {
    let mut lines = Vec::new();
    let unreached = first_few(never(&group.sometimes), UNREACHED_MAX);
    if !unreached.is_empty() {
        lines.push(format!("never reached: {}", unreached.join("; ")));
    }
    if !group.ineffective.is_empty() {
        lines.push(format!("faults without effect: {}", group.ineffective.join(", ")));
    }
    if !group.cells.is_empty() {
        let all = group.cells.len();
        let reached = all - never(&group.cells).count();
        lines.push(format!("{reached} of {all} combinations of fault and role occurred"));
    }
    indented(lines)
}

fn indented(lines: impl IntoIterator<Item = String>) -> String {
    document(lines.into_iter().map(|line| format!("  {line}")).collect())
}
