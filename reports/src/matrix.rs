//! The engine matrix: compares the verdicts of each variant on different engines.

use serde::Serialize;
use wrack_plain_text::document::{Document, Line};

use crate::{text, text_table};

/// One variant of one scenario on every engine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MatrixRow {
    pub scenario: String,
    pub variant: String,
    /// `valid`, or the code of the anomaly that it must show.
    pub expected: String,
    /// The result on each engine.
    pub cells: Vec<MatrixCell>,
}

/// The result of a variant on one engine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MatrixCell {
    pub engine: String,
    /// Seeds with the expected result: valid, or the expected anomaly and no unexpected one.
    pub found: u64,
    /// All seeds that ran; more than on other engines if the first ones did not show the anomaly.
    pub seeds: u64,
    /// Whether the verdict is the expected one.
    pub agrees: bool,
    /// Why the verdict differs: codes of unexpected anomalies, or reasons for an unknown verdict.
    pub against: Vec<String>,
}

const NAMES: [&str; 3] = ["Scenario", "Variant", "Expected"];

fn cells(row: &MatrixRow) -> Vec<String> {
    let head = [row.scenario.clone(), row.variant.clone(), row.expected.clone()];
    head.into_iter().chain(row.cells.iter().map(cell)).collect()
}

fn cell(cell: &MatrixCell) -> String {
    let count = format!("{} of {}", cell.found, cell.seeds);
    match (cell.agrees, &cell.against[..]) {
        (true, _) => count,
        (false, []) => format!("{count}: NOT SHOWN"),
        (false, against) => format!("{count}: {}", against.join("; ")),
    }
}

fn head(rows: &[MatrixRow]) -> Vec<String> {
    let engines = rows.first().map(|row| &row.cells[..]).unwrap_or_default();
    let engines = engines.iter().map(|cell| cell.engine.clone());
    NAMES.iter().map(ToString::to_string).chain(engines).collect()
}

/// The verdicts of each variant on each engine as a Markdown table.
pub fn markdown(rows: &[MatrixRow]) -> String {
    text_table::markdown(&table(rows)) + "\n" + &total(rows)
}

/// The verdicts of each variant on each engine as plain text, one line a variant.
pub fn human(rows: &[MatrixRow]) -> Document {
    let line = |row: &MatrixRow| {
        let names = [row.scenario.clone(), row.variant.clone(), text::expectation(&row.expected)];
        let results =
            row.cells.iter().map(|result| Line::styled(Some(result.agrees), cell(result)));
        Vec::from_iter(names.map(Line::from).into_iter().chain(results))
    };
    let mut document = Document::default();
    document
        .table(head(rows).into_iter().map(Line::from).collect(), rows.iter().map(line).collect());
    document.blank();
    document.append(total(rows));
    document
}

fn table(rows: &[MatrixRow]) -> Vec<Vec<String>> {
    std::iter::once(head(rows)).chain(rows.iter().map(cells)).collect()
}

fn total(rows: &[MatrixRow]) -> String {
    let agree = rows.iter().filter(|row| row.cells.iter().all(|cell| cell.agrees)).count();
    let engines = rows.first().map_or(0, |row| row.cells.len());
    format!("{agree} of {} verdicts are the expected ones on all {engines} engines\n", rows.len())
}

#[cfg(test)]
mod tests {
    use super::{MatrixCell, MatrixRow, human, markdown};

    #[test]
    fn a_verdict_that_differs_says_what_stands_against_it() {
        let cell = |engine: &str, found, agrees, against: &[&str]| MatrixCell {
            engine: engine.into(),
            found,
            seeds: 3,
            agrees,
            against: against.iter().map(ToString::to_string).collect(),
        };
        let row = |variant: &str, cells| MatrixRow {
            scenario: "raft/leader-isolated".into(),
            variant: variant.into(),
            expected: "valid".into(),
            cells,
        };
        let rows = [
            row("reference", vec![cell("sim", 3, true, &[]), cell("turmoil", 2, false, &["LIN"])]),
            row("other", vec![cell("sim", 3, true, &[]), cell("turmoil", 0, false, &[])]),
        ];
        let expected = "\
| Scenario             | Variant   | Expected | sim    | turmoil           |
| -------------------- | --------- | -------- | ------ | ----------------- |
| raft/leader-isolated | reference | valid    | 3 of 3 | 2 of 3: LIN       |
| raft/leader-isolated | other     | valid    | 3 of 3 | 0 of 3: NOT SHOWN |

0 of 2 verdicts are the expected ones on all 2 engines
";
        assert_eq!(markdown(&rows), expected);
        assert!(
            human(&rows).to_string().starts_with("Scenario              Variant    Expected  sim")
        );
    }
}
