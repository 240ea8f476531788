//! The scoreboard: in how many seeds each broken variant of a design is found, and how soon.

use serde::Serialize;
use wrack_history::duration;

use crate::{text, text_table};

/// The result of one broken variant in one scenario.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Score {
    /// The design's name.
    pub design: String,
    /// The broken variant's name.
    pub variant: String,
    /// The scenario's name; empty if no scenario runs the variant.
    pub scenario: String,
    /// Whether a fault of the scenario is triggered by a failpoint or a fact, and so targets the bug.
    pub directed: bool,
    /// The code of the expected anomaly; empty if no scenario expects one.
    pub anomaly: String,
    /// Seeds with the expected anomaly and no unexpected one.
    pub found: u64,
    /// Seeds in all.
    pub seeds: u64,
    /// The first seed that showed it.
    pub first_seed: Option<u64>,
    /// Simulated virtual nanoseconds until then, including earlier seeds.
    pub first_ns: Option<u64>,
    /// Codes of unexpected anomalies that do not follow from the expected one, each once.
    pub foreign: Vec<String>,
    /// Seeds that show the anomaly when the same faults come at random times; absent unless requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undirected: Option<u64>,
}

const PREFACE: &str = "\
# Scoreboard of broken variants

For each broken variant: in how many seeds its anomaly is found, and how much virtual time had passed by the
first one. In undirected scenarios, faults come at random times and do not target the bug. This page is the
output of `wrack scoreboard --format markdown`.

";

const COLUMNS: [&str; 7] =
    ["Design", "Variant", "Scenario", "Violates", "Found", "First found", "Unexpected"];
/// This column exists only if it was requested.
const UNDIRECTED: &str = "Undirected";

impl Score {
    fn cells(&self) -> Vec<String> {
        let or_dash = |text: &str| if text.is_empty() { "–".into() } else { text.to_owned() };
        let aim = if self.directed { "" } else { " (undirected)" };
        let first = self.first_seed.zip(self.first_ns).map(|(seed, ns)| {
            format!("seed {seed}, after {}", duration::format(ns - ns % duration::MILLISECOND))
        });
        let seeds = text::count(self.seeds);
        let mut cells = vec![
            self.design.clone(),
            self.variant.clone(),
            or_dash(&self.scenario) + if self.scenario.is_empty() { "" } else { aim },
            or_dash(&text::name_of(&self.anomaly)),
            format!("{} of {seeds}", text::count(self.found)),
            first.unwrap_or_else(|| "never".into()),
            or_dash(&text::names_of(&self.foreign)),
        ];
        cells.extend(self.undirected.map(|found| format!("{} of {seeds}", text::count(found))));
        cells
    }
}

/// The scoreboard of broken variants as a Markdown table.
pub fn markdown(scores: &[Score]) -> String {
    PREFACE.to_owned() + &text_table::markdown(&table(scores)) + "\n" + &total(scores)
}

/// The scoreboard of broken variants as plain text, one line a variant.
pub fn human(scores: &[Score]) -> String {
    text_table::plain(&table(scores)) + "\n" + &total(scores)
}

/// The headings, and one row for each score.
fn table(scores: &[Score]) -> Vec<Vec<String>> {
    let mut head: Vec<String> = COLUMNS.map(str::to_owned).into();
    if scores.iter().any(|score| score.undirected.is_some()) {
        head.push(UNDIRECTED.to_owned());
    }
    let columns = head.len();
    let row = |score: &Score| {
        let mut cells = score.cells();
        // A variant without a scenario did not run.
        cells.resize(columns, "–".into());
        cells
    };
    std::iter::once(head).chain(scores.iter().map(row)).collect()
}

/// `17 of 17 broken variants are found, 16 of them in every seed of a directed scenario`.
fn total(scores: &[Score]) -> String {
    let variants = |keep: &dyn Fn(&Score) -> bool| {
        let kept = scores.iter().filter(|score| keep(score));
        let names = kept.map(|score| (score.design.as_str(), score.variant.as_str()));
        names.collect::<std::collections::BTreeSet<_>>().len()
    };
    let surely = |score: &Score| score.directed && score.seeds > 0 && score.found == score.seeds;
    format!(
        "{} of {} broken variants are found, {} of them in every seed of a directed scenario\n",
        variants(&|score| score.found > 0),
        variants(&|_| true),
        variants(&surely)
    )
}
