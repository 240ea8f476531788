//! A gate's decision as text for a terminal.

use wrack_history::gate::{Finding, Gate, Level};
use wrack_plain_text::human::document;

use super::{heading, lines, place, total};

/// A gate's decision as plain text for a terminal: findings, the most severe first, then a summary line.
pub fn text(gate: &Gate) -> String {
    let findings = gate.all().into_iter().flat_map(|(case, finding)| {
        let at = case.map(|case| format!("  at {}:{}", case.path, case.line));
        let (words, rows) = lines(finding);
        let mut parts = vec![word(finding), place(case), heading(finding), words];
        if parts[0].eq_ignore_ascii_case(&parts[2]) {
            parts.remove(2);
        }
        let rows = rows.into_iter().map(|row| format!("    {row}"));
        let replay = finding.replay.as_ref().map(|command| format!("  replay: {command}"));
        [parts.join(": ")].into_iter().chain(rows).chain(at).chain(replay)
    });
    document(findings.chain([total(gate)]).collect())
}

fn word(finding: &Finding) -> String {
    match finding.level {
        level @ (Level::Note | Level::Warning) => level.word().into(),
        level => level.word().to_uppercase(),
    }
}
