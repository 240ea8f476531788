//! One page for many runs: what is new since the baseline, then what failed, then the rest.

use std::cmp::Reverse;

use askama::Template;
use wrack_history::gate::Level;
use wrack_history::sort::OrderBy;

use crate::gate::{outcomes, result_word};
use crate::html::frame::{self, Group};
use crate::html::mark::Mark;
use crate::html::panel::{Audience, Panel};
use crate::plain::url_path;
use crate::text;

/// A group shows this many details. The others are folded, so that the next group stays in view.
const UNFOLDED_MAX: usize = 3;

/// The results of all groups of one command.
#[derive(Clone, Debug)]
pub struct Index {
    /// `run` or `gate`.
    pub command: &'static str,
    /// Whether the results were compared with a baseline.
    pub has_baseline: bool,
    /// Findings that belong to no group, each with its severity.
    pub general: Vec<(Level, IndexDetail)>,
    /// The groups, in the order in which they ran.
    pub rows: Vec<IndexRow>,
}

/// One variant of a scenario, over all its seeds.
#[derive(Clone, Debug)]
pub struct IndexRow {
    pub scenario: String,
    pub variant: String,
    /// The scenario's title; empty if it is not known.
    pub title: String,
    /// The result.
    pub level: Level,
    /// Whether the group has a problem that the baseline does not have.
    pub is_new: bool,
    /// `valid`, or the code of the expected anomaly.
    pub expected: String,
    /// The number of seeds with the expected result.
    pub found: u64,
    /// The number of seeds that ran.
    pub seeds: u64,
    /// How many checks held, and which did not.
    pub checks: Option<String>,
    /// The report to read first, relative to the index.
    pub report: Option<String>,
    /// The reasons for the result, the most important first.
    pub details: Vec<IndexDetail>,
}

/// A finding or a remark.
#[derive(Clone, Debug, Default)]
pub struct IndexDetail {
    /// A few words in bold; can be empty.
    pub heading: String,
    /// What happened.
    pub text: String,
    /// Why it happened, in full sentences.
    pub cause: Option<String>,
    /// The command that repeats the run.
    pub command: Option<String>,
    /// The report of that run, relative to the index.
    pub report: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    New,
    Failed,
    Unknown,
    Passed,
}

impl IndexRow {
    fn section(&self) -> Section {
        if self.is_new {
            return Section::New;
        }
        match self.level {
            Level::Failure | Level::Regression => Section::Failed,
            Level::Unknown => Section::Unknown,
            Level::Warning | Level::Note => Section::Passed,
        }
    }

    fn name(&self) -> String {
        text::case(&self.scenario, &self.variant)
    }

    fn seeds_line(&self) -> String {
        let seeds = text::counted(self.seeds, "seeds");
        if self.expected == "valid" {
            return seeds;
        }
        format!(
            "expected anomaly ({}) in {} of {seeds}",
            text::shown(&self.expected),
            text::count(self.found)
        )
    }
}

#[derive(Template)]
#[template(path = "index-head.html")]
struct Head<'a> {
    index: &'a Index,
    mark: Mark,
    size: String,
    statement: String,
}

#[derive(Template)]
#[template(path = "index-rows.html")]
struct Rows<'a> {
    rows: Vec<&'a IndexRow>,
}

/// The index as one HTML file.
///
/// Shape and policy: as `html`. Its links are relative, so they work in a downloaded CI artifact. Every group is listed.
pub fn page(index: &Index) -> String {
    let levels = index.rows.iter().map(|row| row.level);
    let level = levels.chain(index.general.iter().map(|(level, _)| *level)).max();
    let mark = mark(&level.unwrap_or(Level::Unknown));
    let runs = index.rows.iter().map(|row| row.seeds).sum();
    let head = Head { index, mark, size: text::counted(runs, "runs"), statement: statement(index) };
    let mut panels = vec![Panel::new("verdict", "", Audience::Debug, head)];
    let sections = [
        (Section::New, "new", "New since the baseline"),
        (Section::Failed, "failed", if index.has_baseline { "Still failing" } else { "Failed" }),
        (Section::Unknown, "unknown", "Inconclusive"),
        (Section::Passed, "passed", "Passed"),
    ];
    for (section, id, title) in sections {
        let mut rows = Vec::from_iter(index.rows.iter().filter(|row| row.section() == section));
        if rows.is_empty() {
            continue;
        }
        rows.order_by(|row| (Reverse(row.level), row.details.is_empty()));
        let count = text::count(rows.len() as u64);
        panels.push(Panel::new(id, title, Audience::Debug, Rows { rows }).counted(count));
    }
    frame::page(
        &format!("{}: wrack {}", mark.word, index.command),
        "index",
        vec![Group::apart(panels)],
    )
}

/// Whether the HTML of an index links to this report.
pub fn links_to(html: &str, report: &str) -> bool {
    html.contains(&format!("href=\"{}\"", url_path(report)))
}

fn mark(level: &Level) -> Mark {
    let word = result_word(*level);
    match level {
        Level::Note => Mark::good(word),
        Level::Warning | Level::Unknown => Mark::doubt(word),
        Level::Regression | Level::Failure => Mark::bad(word),
    }
}

/// `2 failed, 1 inconclusive, 14 passed. 1 result is new since the baseline.`
fn statement(index: &Index) -> String {
    let levels = Vec::from_iter(index.rows.iter().map(|row| row.level));
    let totals = text::sentence(&outcomes(&levels));
    match index.rows.iter().filter(|row| row.is_new).count() {
        0 => format!("{totals}."),
        1 => format!("{totals}. 1 result is new since the baseline."),
        new => format!("{totals}. {new} results are new since the baseline."),
    }
}
