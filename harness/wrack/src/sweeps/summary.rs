//! The result of a sweep, as files and as text.

use std::collections::BTreeMap;
use std::path::Path;

use wrack_history::SmolStr;
use wrack_history::comparison::Comparison;
use wrack_history::gameday::Standing;
use wrack_plain_text::document::{Document, Line};
use wrack_reports::{Stylesheet, Sweep, SweepGroup, SweepObjective};
use wrack_runner::coverage::Summary;
use wrack_runner::swarm::kind_of;
use wrack_runs::group::objective::ObjectiveSummary;
use wrack_runs::tally::{self, GroupReport, Report, Tally};

use super::view::{self, View};
use super::{Plan, Stored, changes, findings, keep_listings};
use crate::cli::Format;
use crate::exit::{Exit, Failure};
use crate::output::{self, Kind, print, show};

/// Writes the summary and the report, and prints the summary.
pub fn finish(
    folder: &Path,
    plan: &Plan,
    tallies: &[Tally],
    view: &View<'_>,
) -> Result<Exit, Failure> {
    let (functions, entered) =
        super::coverage::finish(folder, &tally::functions(tallies), view.is_verbose)?;
    (view.before_summary)();
    let report = report(plan, tallies, functions);
    output::write_json(&folder.join("summary.json"), Kind::Summary, &report)?;
    let sweep = report_data(folder, plan, &report);
    let (page, table) = (folder.join("report.html"), folder.join("figures.csv"));
    output::write_page(&page, &wrack_reports::sweep_html(&sweep), Stylesheet::Sweep)?;
    output::write(&table, Kind::Figures, wrack_reports::sweep_csv(&sweep))?;
    if view.format == Format::Json {
        print(serde_json::to_string_pretty(&report).expect("a report is plain data") + "\n")?;
    } else if let Some(comparison) = &report.comparison {
        let mut document = compared(sweep, comparison, folder);
        document.push(Line::from("report:        ").verbatim(page.display()));
        document.push(Line::from("all metrics:   ").verbatim(table.display()));
        show(document)?;
    } else {
        let mut document = view.details(&report);
        document.append(entered);
        if !document.is_empty() {
            document.blank();
        }
        document.append(view.verdicts(&report));
        document.blank();
        document.append(wrack_reports::sweep_findings(&sweep, folder));
        document.append(view::next(&sweep, folder));
        show(document)?;
    }
    Ok(report.standing.into())
}

/// Writes the report of a stored sweep to this file, and prints its answer or findings.
pub fn write_report(
    stored: &Stored,
    baseline: Option<&Stored>,
    path: &Path,
) -> Result<(), Failure> {
    let Stored { folder, plan, tallies } = stored;
    let entered = tally::functions(tallies);
    let functions = Summary::new(&entered, &keep_listings(&[], folder, &entered)?);
    let sweep = Sweep {
        changes: baseline.map(|baseline| changes::changes(stored, baseline)),
        is_beside_results: path.parent() == Some(folder),
        ..report_data(folder, plan, &report(plan, tallies, functions))
    };
    output::write_report(path, folder, &wrack_reports::sweep_html(&sweep), Stylesheet::Sweep)?;
    match sweep.comparison.clone() {
        Some(comparison) => show(compared(sweep, &comparison, folder)),
        None => show(wrack_reports::sweep_findings(&sweep, folder)),
    }
}

fn report(plan: &Plan, tallies: &[Tally], functions: Summary) -> Report {
    let report = tally::report(tallies);
    let comparison = plan.grid.as_ref().map(|grid| grid.compare(tallies));
    let standing = comparison.as_ref().map_or(report.standing, |comparison| comparison.standing);
    Report { functions, comparison, standing, ..report }
}

/// The answer of a comparison, and its unexpected findings.
fn compared(mut sweep: Sweep, comparison: &Comparison, folder: &Path) -> Document {
    sweep.findings.retain(|finding| !finding.expected);
    let mut document = wrack_reports::comparison_human(comparison);
    let findings = wrack_reports::sweep_findings(&sweep, folder);
    if !findings.is_empty() {
        document.blank();
        document.append(findings);
    }
    document
}

fn report_data(folder: &Path, plan: &Plan, report: &Report) -> Sweep {
    Sweep {
        seeds: plan.seeds.clone(),
        functions: report.functions.tables(),
        groups: report.groups.iter().map(|group| group_data(group, plan)).collect(),
        findings: findings::all(folder, report, plan),
        comparison: report.comparison.clone(),
        changes: None,
        is_beside_results: true,
    }
}

fn group_data(group: &GroupReport, plan: &Plan) -> SweepGroup {
    let GroupReport { summary, sometimes, cells, ineffective, .. } = group;
    let had_effect = |cell: &String| ineffective.iter().all(|kind| kind != kind_of(cell));
    let system = plan.systems.get(&summary.scenario);
    let kinds = system.iter().flat_map(|system| &system.faults);
    let never_injected = kinds.filter(|kind| !group.has_injected(kind));
    let checks = wrack_plain_text::account::line(&summary.account);
    SweepGroup {
        scenario: summary.scenario.clone(),
        variant: summary.variant.clone(),
        expected: summary.expected.clone(),
        as_expected: (group.standing != Standing::Unknown)
            .then_some(group.standing == Standing::AsExpected),
        seeds: summary.seeds,
        found: summary.found,
        failures: group.failures.clone(),
        unknown: group.unknown.clone(),
        at_most_per_million: group.at_most.map(|share| (share * 1_000_000.0).ceil() as u64),
        coverage: sometimes.clone().into_iter().chain(cells.clone()).collect(),
        outages: group.outages.clone(),
        unreached: never(sometimes).collect(),
        ineffective: ineffective.iter().map(SmolStr::to_string).collect(),
        never_injected: never_injected.map(SmolStr::to_string).collect(),
        search_gaps: system.map(|system| system.gaps(summary.seeds)).unwrap_or_default(),
        unreached_cells: never(cells).filter(had_effect).collect(),
        reasons: [&summary.reasons[..], &group.missing, &summary.notes, checks.as_slice()].concat(),
        objectives: summary.objectives.iter().map(objective_data).collect(),
        metrics: group.metrics.clone(),
        caveats: group.caveats.iter().cloned().chain(group.late_recoveries.line()).collect(),
        errors: group.errors.lines(),
        places: group.places.lines(),
    }
}

fn objective_data(objective: &ObjectiveSummary) -> SweepObjective {
    SweepObjective {
        name: objective.name.clone(),
        limit: objective.objective.clone(),
        is_miss_expected: objective.miss_expected,
        standing: objective.standing,
        seeds: objective.seeds(),
        figure: objective.figure(),
    }
}

pub(super) fn never(reached: &BTreeMap<SmolStr, u64>) -> impl Iterator<Item = String> {
    reached.iter().filter(|(_, seeds)| **seeds == 0).map(|(name, _)| name.to_string())
}
