//! The result of a sweep, as files and as text.

use std::path::Path;

use wrack_history::comparison::Comparison;
use wrack_plain_text::document::{Document, Line};
use wrack_reports::{Stylesheet, Sweep};
use wrack_runner::coverage::Summary;
use wrack_runs::tally::{self, Tally};
use wrack_store::sweep::report::{report, report_data};
use wrack_store::sweep::{Plan, Stored, changes};

use super::keep_listings;
use super::view::{self, View};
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
        changes: baseline.map(|baseline| changes(stored, baseline)),
        is_beside_results: path.parent() == Some(folder),
        ..report_data(folder, plan, &report(plan, tallies, functions))
    };
    output::write_report(path, folder, &wrack_reports::sweep_html(&sweep), Stylesheet::Sweep)?;
    match sweep.comparison.clone() {
        Some(comparison) => show(compared(sweep, &comparison, folder)),
        None => show(wrack_reports::sweep_findings(&sweep, folder)),
    }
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
