//! What a terminal shows of a sweep: details first, so that verdicts and the next command stay on the screen.

use std::collections::BTreeSet;
use std::path::Path;

use wrack_history::shell;
use wrack_history::sort::OrderBy;
use wrack_plain_text::document::{Document, Line, Tone};
use wrack_plain_text::text::{case, counted, first_few, share_rounded_up};
use wrack_reports::Sweep;
use wrack_runs::tally::{GroupReport, Report};
use wrack_store::sweep::report::never;

use crate::cli::Format;
use crate::exit::{headline, objectives, shortfalls};

/// With more groups, only the figures of objectives are shown.
const WHOLE_TABLES_MAX: usize = 3;
const UNREACHED_MAX: usize = 3;

/// How to print a sweep.
pub struct View<'a> {
    pub format: Format,
    pub is_verbose: bool,
    /// What a group has tried, if it is a general search.
    pub advice: &'a dyn Fn(&GroupReport) -> Option<String>,
    /// Called after the functions of the programs are listed, which takes many seconds for a large one.
    pub before_summary: &'a dyn Fn(),
}

impl View<'_> {
    /// For each group: its errors, what it has reached, and its figures.
    pub(super) fn details(&self, report: &Report) -> Document {
        let mut document = Document::default();
        let mut last_advice = None;
        for group in &report.groups {
            let advice = (self.advice)(group);
            let mut body = Document::from(group.errors.text());
            if self.is_verbose {
                body.append(group.places.text());
                body.append(situations(group));
            }
            match &advice {
                // Variants of a design usually get the same advice.
                Some(_) if advice == last_advice => {}
                Some(advice) => body.append(advice.as_str()),
                None => body.append(gaps(group)),
            }
            body.append(indented(wrack_reports::outages_human(&group.outages)));
            let is_measurement = advice.is_none() && report.groups.len() <= WHOLE_TABLES_MAX;
            let has_objectives = !group.summary.objectives.is_empty();
            body.append(figures(group, self.is_verbose || is_measurement && !has_objectives));
            if !body.is_empty() {
                let name = case(&group.summary.scenario, &group.summary.variant);
                document.push(Line::styled(Tone::Strong, name));
                document.append(body);
            }
            last_advice = advice;
        }
        document
    }

    /// For each group: its verdict and its objectives. The worst come last.
    pub(super) fn verdicts(&self, report: &Report) -> Document {
        let mut groups = Vec::from_iter(&report.groups);
        groups.order_by(|group| group.standing);
        let mut document = Document::default();
        for group in groups {
            document.append(self.verdict(group));
        }
        document
    }

    fn verdict(&self, group: &GroupReport) -> Document {
        let summary = &group.summary;
        let mut headline = headline(summary, group.standing);
        let exits = BTreeSet::from_iter(group.exits.0.iter().flat_map(|exit| &exit.seeds));
        if !exits.is_empty() {
            let seeds = counted(exits.len() as u64, "seeds");
            headline = headline
                .toned(Tone::Doubt, format!("; a member exited in {seeds}, which fails no check"));
        }
        let mut document = Document::from(headline);
        if let Some(at_most) = group.at_most {
            let rate = share_rounded_up((at_most * 1e6).ceil() as u128);
            document.push(format!("  the failure rate is at most {rate}, with 95% confidence"));
        }
        if group.failures.is_empty()
            && summary.variant != "reference"
            && (self.advice)(group).is_some()
        {
            document.push("  the bug of this variant was not found");
        }
        document.append(shortfalls(summary));
        document.append(indented(
            group.late_recoveries.line().into_iter().chain(group.missing.clone()),
        ));
        document.append(objectives(summary));
        document
    }
}

/// The report, and the command for the most urgent finding that has a stored result.
pub(super) fn next(sweep: &Sweep, folder: &Path) -> Document {
    let mut document = Document::from(Line::styled(Tone::Strong, "next"));
    document.push(Line::from("  report  ").verbatim(folder.join("report.html").display()));
    let mut findings = sweep.findings.iter().filter(|finding| !finding.skipped);
    if let Some(example) = findings.find_map(|finding| finding.example.as_ref()) {
        let result = shell::word(folder.join(&example.result).display());
        document.push(
            Line::from("  shrink  ").verbatim(format!("{} shrink {result}", shell::program())),
        );
    }
    document
}

/// The table of all metrics, or of those with an objective.
fn figures(group: &GroupReport, is_whole: bool) -> Document {
    let metrics = group.metrics.iter().filter(|metric| is_whole || metric.objective.is_some());
    let metrics = Vec::from_iter(metrics);
    let caveats = group.caveats.iter().filter(|_| is_whole || !metrics.is_empty());
    let mut document = wrack_reports::figures_human(&metrics, group.summary.seeds);
    document.extend(caveats.map(|caveat| Line::from("note: ").hang().text(caveat)));
    document.indented()
}

fn situations(group: &GroupReport) -> Document {
    let reached = group.sometimes.iter();
    let reached =
        reached.map(|(name, seeds)| format!("reached in {}: {name}", counted(*seeds, "seeds")));
    indented(reached.chain(never(&group.cells).map(|cell| format!("did not occur: {cell}"))))
}

/// What the seeds have not tested.
fn gaps(group: &GroupReport) -> Document {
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

fn indented(lines: impl IntoIterator<Item = String>) -> Document {
    Document::from_iter(lines).indented()
}
