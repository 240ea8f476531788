//! A gate's decision as text for a terminal.

use wrack_history::gate::{Class, Finding, Gate, Level, Problem};
use wrack_plain_text::account;
use wrack_plain_text::document::{Document, Line, Tone};

use super::{
    GateLocations, checks, command_word, finding_word, heading, place, result_word, sentence, total,
};

/// A gate's decision for a terminal: findings, the most severe first, then the accounts and a summary line.
pub fn text(gate: &Gate, locations: &GateLocations) -> Document {
    let mut document = Document::default();
    for (case, finding) in gate.all() {
        let tone = if finding.level == Level::Note { Tone::Plain } else { tone(finding.level) };
        let mut line = Line::styled(tone, finding_word(finding)).text(" ").hang();
        line = line.text(format!("{}: ", place(case)));
        if !is_self_explanatory(finding) {
            line = line.text(format!("{}: ", heading(finding)));
        }
        document.push(line.text(sentence(case, finding)));
        if let Some((path, line)) = case.map(|case| locations.of(case, finding)) {
            document.push(Line::from("  at ").verbatim(format!("{path}:{line}")));
        }
        if let Some(command) = &finding.replay {
            document.push(Line::from(format!("  {}: ", command_word(finding))).verbatim(command));
        }
    }
    document.push(Line::from(checks(gate)));
    for case in gate.cases.iter().filter(|case| case.level > Level::Note) {
        if let Some(summary) = account::summary(&case.account) {
            document.push(Line::from(format!("  {}: {summary}", place(Some(case)))).hang_at(4));
        }
    }
    let result = Line::styled(tone(gate.level), result_word(gate.level));
    document.push(result.text(format!(" gate: {}", total(gate))));
    document
}

/// Whether a heading would only repeat the finding's text.
fn is_self_explanatory(finding: &Finding) -> bool {
    let is_new_slo = finding.class == Class::New
        && matches!(Problem::named(&finding.name), Problem::Objective(_));
    is_new_slo
        || finding.class == Class::Unknown
        || matches!(finding.name.as_str(), "baseline" | "SLOs")
}

fn tone(level: Level) -> Tone {
    match level {
        Level::Note => Tone::Good,
        Level::Warning | Level::Unknown => Tone::Doubt,
        Level::Regression | Level::Failure => Tone::Bad,
    }
}
