//! `index.html`, the page that lists all groups of `run` or `gate`.

use std::fs;
use std::path::{Path, PathBuf};

use wrack_history::gameday::Standing;
use wrack_history::gate::Level;
use wrack_history::sort::OrderBy;
use wrack_plain_text::text;
use wrack_reports::{Index, IndexDetail, IndexRow, Stylesheet};
use wrack_runs::group::GroupSummary;
use wrack_store::summary::{RunSummary, Summary};

use super::{Kind, browser, file, remove_page, write_page};
use crate::cli;
use crate::exit::Failure;
use crate::results::not_listed;

/// The path of the index. A folder that is published as a website may have an `index.html` of its own.
pub(super) fn path_in(out: &Path) -> PathBuf {
    let usual = out.join("index.html");
    if file::verify_replaceable(&usual, Kind::Page).is_ok() {
        return usual;
    }
    out.join("wrack-index.html")
}

pub(super) fn write(out: &Path, index: &Index) -> Result<(), Failure> {
    write_page(&path_in(out), &wrack_reports::index_html(index), Stylesheet::Index)
}

/// Names the index on standard error, because standard output may be JSON.
pub(super) fn show(out: &Path, opens: bool) {
    let path = path_in(out);
    errln!("all results: {}", path.display());
    if opens {
        browser::open(&path);
    }
}

/// Deletes the index if it links to a report that is about to be replaced by the report of a different run.
pub fn remove_if_linked(out: &Path, report: &Path) -> Result<(), Failure> {
    let path = path_in(out);
    let is_linked = |html: String| wrack_reports::index_links_to(&html, &report.to_string_lossy());
    if path.is_file() && fs::read_to_string(&path).is_ok_and(is_linked) {
        return remove_page(&path, Stylesheet::Index);
    }
    Ok(())
}

/// Writes and names the index of `run`, if there are several groups or `--open` needs a page. `standings` has the result of
/// each group of the summary.
pub fn of_run(
    options: &cli::Run,
    summary: &Summary,
    standings: &[Standing],
) -> Result<(), Failure> {
    if summary.groups.len() == 1 {
        if !options.open {
            return Ok(());
        }
        if let [RunSummary { report: Some(report), .. }] = &summary.runs[..] {
            browser::open(&options.out.join(report));
            return Ok(());
        }
    }
    let groups = summary.groups.iter().zip(standings);
    let rows = groups.map(|(group, standing)| row(group, *standing, &summary.runs)).collect();
    write(&options.out, &Index { command: "run", has_baseline: false, general: Vec::new(), rows })?;
    show(&options.out, options.open);
    Ok(())
}

fn row(group: &GroupSummary, standing: Standing, runs: &[RunSummary]) -> IndexRow {
    let is_own = |run: &&RunSummary| run.scenario == group.scenario && run.variant == group.variant;
    let mut runs = Vec::from_iter(runs.iter().filter(is_own));
    // The first run is the one to read: the worst, and among equally bad runs a stored one.
    runs.order_by(|run| {
        let explains_result = run.as_expected == (standing == Standing::AsExpected);
        (!explains_result, std::cmp::Reverse(run.headline), run.report.is_none())
    });
    let mut details = Vec::new();
    if let Some(run) =
        runs.first().filter(|run| !run.as_expected && standing != Standing::AsExpected)
    {
        details.push(IndexDetail {
            heading: format!("Seed {}", run.seed),
            text: run.statement.clone(),
            command: Some(run.replay.clone()),
            ..IndexDetail::default()
        });
    }
    let mut remarks = Vec::from_iter(not_listed(group).lines().map(String::from));
    remarks.extend(group.reasons.iter().cloned());
    details.extend(
        remarks
            .iter()
            .map(|remark| IndexDetail { text: text::sentence(remark), ..IndexDetail::default() }),
    );
    IndexRow {
        scenario: group.scenario.clone(),
        variant: group.variant.clone(),
        title: runs.first().map(|run| run.title.clone()).unwrap_or_default(),
        level: match standing {
            Standing::AsExpected => Level::Note,
            Standing::Open | Standing::Unknown => Level::Unknown,
            Standing::NotAsExpected => Level::Failure,
        },
        is_new: false,
        expected: group.expected.clone(),
        found: group.found,
        seeds: group.seeds,
        checks: wrack_plain_text::account::summary(&group.account),
        report: runs.iter().find_map(|run| run.report.clone()),
        details,
    }
}
