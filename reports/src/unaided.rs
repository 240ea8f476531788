//! The scoreboard of the general search: how fast it finds each broken variant.

use serde::Serialize;
use wrack_history::Seed;
use wrack_plain_text::text;

use crate::text_table;

/// The searches for one broken variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Unaided {
    /// The design's name.
    pub design: String,
    /// The broken variant's name.
    pub variant: String,
    /// Number of searches.
    pub searches: u64,
    /// Searches that found an anomaly.
    pub found: u64,
    /// Runs of a search, as the median over all searches.
    pub runs: u64,
    /// Processor time of a search in milliseconds, as the median.
    pub cpu_ms: u64,
    /// Codes of the anomalies that were found, each once.
    pub anomalies: Vec<String>,
    /// Anomalies that only a scenario requires to be absent, so that no search looked for them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub not_promised: Vec<String>,
    /// The first seed that shows an anomaly.
    pub seed: Option<Seed>,
}

const PREFACE: &str = "\
# What the search without a scenario finds

For each broken variant: in how many searches the search of its design finds any anomaly, and the median of
the runs and of the processor time that a search needs on one core. No scenario helps it. Variants whose anomaly only a
scenario requires to be absent are not searched. In Wrack's repository, this command writes the page:
`wrack scoreboard --unaided --searches 10 --time-limit 60s --format markdown`.

";

const COLUMNS: [&str; 7] = ["Design", "Variant", "Found", "Runs", "CPU time", "Violates", "Seed"];

fn table(rows: &[Unaided]) -> Vec<Vec<String>> {
    let cells = |row: &Unaided| {
        if !row.not_promised.is_empty() {
            let why = format!("{} is not promised", row.not_promised.join(" "));
            let dash = || "–".to_owned();
            let (design, variant) = (row.design.clone(), row.variant.clone());
            return vec![design, variant, dash(), dash(), dash(), why, dash()];
        }
        let of_median =
            |text: String| if row.found * 2 > row.searches { text } else { format!("> {text}") };
        vec![
            row.design.clone(),
            row.variant.clone(),
            format!("{} of {}", row.found, row.searches),
            of_median(text::count(row.runs)),
            of_median(format!("{}.{} s", row.cpu_ms / 1_000, row.cpu_ms / 100 % 10)),
            text::names_of(&row.anomalies),
            row.seed.as_ref().map_or_else(|| "–".into(), |seed| seed.to_string()),
        ]
    };
    let head = COLUMNS.map(str::to_owned).to_vec();
    std::iter::once(head).chain(rows.iter().map(cells)).collect()
}

/// The table as plain text.
pub fn human(rows: &[Unaided]) -> String {
    text_table::plain(&table(rows)) + "\n" + &total(rows)
}

/// `60 of 68 broken variants are found in most searches`.
fn total(rows: &[Unaided]) -> String {
    let searched = rows.iter().filter(|row| row.not_promised.is_empty());
    let found = searched.clone().filter(|row| row.found * 2 > row.searches);
    format!(
        "{} of {} broken variants are found in most searches\n",
        found.count(),
        searched.count()
    )
}

/// The table as a page of Markdown.
pub fn markdown(rows: &[Unaided]) -> String {
    PREFACE.to_owned() + &text_table::markdown(&table(rows)) + "\n" + &total(rows)
}
