//! Compares what clients experienced: with the reference design, and with a running system.

use std::collections::BTreeMap;

use serde::Serialize;
use wrack_history::duration::short;
use wrack_history::setting::percent;
use wrack_plain_text::document::Document;

use crate::text_table;

/// What clients experienced in all runs of a design or of a running system.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Side {
    /// The name of the design or of the system.
    pub name: String,
    pub engine: String,
    pub runs: u64,
    /// Number of runs with each verdict. An invalid run counts for each code of its anomalies.
    pub verdicts: BTreeMap<String, u64>,
    /// Number of operations that were due, as availability counts them.
    pub operations: u64,
    /// Number of operations that ended ok in time.
    pub ok: u64,
    /// Number of operations that were due during a fault.
    pub operations_in_faults: u64,
    /// Number of those that ended ok in time.
    pub ok_in_faults: u64,
    /// The 99th percentile of their latency.
    pub latency_in_faults_ns: Option<u64>,
    /// The longest time from the heal of a fault until clients were served again.
    pub recovery_ns: Option<u64>,
}

type Rows = [(String, Vec<Side>)];

/// The comparisons as plain text, one table a scenario.
pub fn human(rows: &Rows) -> Document {
    let mut document = Document::default();
    for (scenario, sides) in rows {
        if !document.is_empty() {
            document.blank();
        }
        document.append(text_table::document(&table(scenario, sides), ""));
    }
    document
}

/// The comparisons as Markdown tables.
pub fn markdown(rows: &Rows) -> String {
    let tables = rows.iter().map(|(scenario, sides)| text_table::markdown(&table(scenario, sides)));
    tables.collect::<Vec<_>>().join("\n")
}

fn table(scenario: &str, sides: &[Side]) -> Vec<Vec<String>> {
    let row = |name: &str, cell: fn(&Side) -> String| {
        std::iter::once(name.to_owned()).chain(sides.iter().map(cell)).collect()
    };
    vec![
        row(scenario, |side| format!("{} ({})", side.name, side.engine)),
        row("Verdicts", verdicts),
        row("Operations that ended ok", |side| share(side.ok, side.operations)),
        row("The same during faults", |side| share(side.ok_in_faults, side.operations_in_faults)),
        row("Latency during faults, p99", |side| duration(side.latency_in_faults_ns)),
        row("Longest recovery from a fault", |side| duration(side.recovery_ns)),
    ]
}

/// `valid in 2 of 3, linearizable violated in 1 of 3`.
fn verdicts(side: &Side) -> String {
    let verdicts = side.verdicts.iter().rev();
    let verdicts = verdicts.map(|(verdict, runs)| {
        format!("{} in {runs} of {}", wrack_plain_text::text::shown(verdict), side.runs)
    });
    verdicts.collect::<Vec<_>>().join(", ")
}

fn share(part: u64, whole: u64) -> String {
    match whole {
        0 => "-".into(),
        // In tenths of a percent.
        _ => percent((part * 1_000 / whole * 1_000) as u32),
    }
}

fn duration(ns: Option<u64>) -> String {
    ns.map_or("-".into(), short)
}

#[cfg(test)]
mod tests {
    use super::{Side, markdown};

    #[test]
    fn a_design_and_a_system_are_shown_side_by_side() {
        let design = Side {
            name: "raft".into(),
            engine: "sim".into(),
            runs: 3,
            verdicts: [("valid".into(), 3)].into(),
            operations: 200,
            ok: 199,
            operations_in_faults: 40,
            ok_in_faults: 39,
            latency_in_faults_ns: Some(12_345_678),
            recovery_ns: Some(1_500_000_000),
        };
        let system = Side {
            name: "shop".into(),
            engine: "external".into(),
            runs: 3,
            verdicts: [("valid".into(), 1), ("LIN".into(), 2)].into(),
            ..Side::default()
        };
        let table = markdown(&[("raft/leader-isolated".into(), vec![design, system])]);
        for cell in [
            "raft (sim)",
            "shop (external)",
            "valid in 3 of 3",
            "valid in 1 of 3, linearizable violated in 2 of 3",
            "99.5%",
            "97.5%",
            "12 ms",
            "1.5 s",
        ] {
            assert!(table.contains(cell), "{cell}\n{table}");
        }
    }
}
