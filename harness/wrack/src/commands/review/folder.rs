//! The output folder of a review.

use std::fs;
use std::path::Path;

use toml::{Table, Value};
use wrack_history::shell;
use wrack_reports::Stylesheet;
use wrack_reports::review::{self as report, Review};
use wrack_review::{Reviewed, has_own_faults};
use wrack_scenario::system::path_between;
use wrack_scenario::{Pace, Scenario, architecture_file};

use crate::exit::Failure;
use crate::output::{self, Kind};

pub(super) const PAGE: &str = "report.html";
pub(super) const JOURNAL: &str = "review-runs.jsonl";
const MARKDOWN: &str = "review.md";
const JSON: &str = "review.json";
const FIXED: &str = "with-fixes.toml";
/// The folder with a scenario for each finding.
const FINDINGS: &str = "findings";

/// The files that every review writes. The journal comes first.
pub const FILES: [(&str, Kind); 5] = [
    (JOURNAL, Kind::ReviewRuns),
    (PAGE, Kind::Page),
    (Stylesheet::Review.file_name(), Kind::Stylesheet),
    (MARKDOWN, Kind::ReviewSummary),
    (JSON, Kind::Review),
];

/// Deletes the results of an earlier review, except for scenarios that somebody has edited.
pub(super) fn clear(out: &Path) -> Result<(), Failure> {
    FILES[1..].iter().try_for_each(|(name, kind)| output::remove(&out.join(name), *kind))?;
    let files = fs::read_dir(out).into_iter().flatten().flatten();
    let mut charts =
        files.filter(|entry| entry.file_name().to_string_lossy().starts_with("finding-"));
    charts.try_for_each(|entry| output::remove(&entry.path(), Kind::Chart))?;
    let findings = fs::read_dir(out.join(FINDINGS)).into_iter().flatten().flatten();
    let mut scenarios = findings.map(|entry| entry.path()).chain([out.join(FIXED)]);
    scenarios.try_for_each(|path| output::remove(&path, Kind::Scenario))
}

/// Returns the review with the command of each finding.
pub(super) fn write(out: &Path, written: &Scenario, reviewed: Reviewed) -> Result<Review, Failure> {
    let Reviewed { mut review, healthy, scenarios, fixed } = reviewed;
    for (finding, keys) in review.findings.iter_mut().zip(scenarios) {
        let path = out.join(FINDINGS).join(format!("{}.toml", finding.name));
        let keys = building_on(written, &path, &healthy, &keys).unwrap_or(keys);
        let heading =
            format!("# `wrack review` wrote this scenario for its finding {}.\n", finding.name);
        write_scenario(&path, &format!("{heading}{keys}"))?;
        finding.command = format!("{} run {}", shell::program(), shell::word(path.display()));
    }
    if let Some(keys) = fixed {
        let heading = "# A copy of the architecture with all fixes and trade-offs of its review. Each was measured alone.\n";
        write_scenario(&out.join(FIXED), &format!("{heading}{keys}"))?;
    }
    output::write_page(&out.join(PAGE), &report::html(&review), Stylesheet::Review)?;
    output::write_illustrated(
        &out.join(MARKDOWN),
        Kind::ReviewSummary,
        &report::markdown(&review),
    )?;
    output::write_json(&out.join(JSON), Kind::Review, &review)?;
    Ok(review)
}

/// An edited scenario stays, and does not cost the results of a whole review.
fn write_scenario(path: &Path, text: &str) -> Result<(), Failure> {
    if output::verify_replaceable(path, Kind::Scenario).is_err() {
        errln!("kept: {} was edited, so this review has not replaced it", path.display());
        return Ok(());
    }
    output::write_scenario(path, text)
}

/// A scenario that names the team's file instead of copying it, so that it passes once that file is fixed. `None` if the file
/// has anything that the scenario must not inherit, or if it is not what was reviewed.
fn building_on(written: &Scenario, path: &Path, healthy: &Table, keys: &Table) -> Option<Table> {
    let file = Path::new(&written.path);
    let is_reviewed_as_written = file.is_file()
        && architecture_file(&written.source).is_none()
        && written.overrides.is_empty()
        && !written.source.parse::<Table>().ok()?.contains_key("alternative")
        && !has_own_faults(written)
        && written.faults.is_empty()
        && written.alert.is_none()
        && written.workload.pace == Pace::Open
        && written.workload.operations_max.is_none();
    if !is_reviewed_as_written {
        return None;
    }
    let mut own = Table::new();
    let relative = path_between(path.parent()?, file).or_else(|| std::path::absolute(file).ok())?;
    own.insert("architecture".into(), relative.to_str()?.into());
    own.extend(additions(healthy, keys));
    if !written.slos.is_empty() {
        // Only this section replaces the inherited SLOs, which are not meant to hold under the fault.
        let slos = own.remove("slo").unwrap_or(Value::Array(Vec::new()));
        own.insert("set".into(), vec![Table::from_iter([("slo".to_owned(), slos)])].into());
    }
    Some(own)
}

/// The keys that `base` lacks, or that have another value there.
fn additions(base: &Table, keys: &Table) -> Table {
    let added = keys.iter().filter(|(name, value)| base.get(*name) != Some(value));
    let reduced = added.map(|(name, value)| match (base.get(name), value) {
        (Some(Value::Table(old)), Value::Table(new)) => (name.clone(), additions(old, new).into()),
        _ => (name.clone(), value.clone()),
    });
    reduced.collect()
}
