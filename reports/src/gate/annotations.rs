//! A gate's decision as workflow commands for GitHub.

use wrack_history::gate::{Case, Finding, Gate, Level};

use super::{GateLocations, command_word, heading, result_word, sentence, total};
use crate::plain::{workflow_message, workflow_property};

/// GitHub shows ten annotations of a step: this many findings and a summary.
const SHOWN_MAX: usize = 9;

/// A gate's decision as workflow commands for GitHub, one a line.
///
/// Bounds: the nine most severe findings and a summary, because GitHub shows ten annotations of a step.
pub fn lines(gate: &Gate, locations: &GateLocations) -> String {
    let all = gate.all();
    let more = match all.len().saturating_sub(SHOWN_MAX) {
        0 => String::new(),
        1 => "; 1 more finding is in gate.json".into(),
        more => format!("; {more} more findings are in gate.json"),
    };
    let shown = all.iter().take(SHOWN_MAX).map(|(case, finding)| line(*case, finding, locations));
    let total = format!("{}: {}{more}", result_word(gate.level), total(gate));
    let summary = command(gate.level, &[("title", "wrack gate")], &total);
    shown.chain([summary]).collect()
}

fn line(case: Option<&Case>, finding: &Finding, locations: &GateLocations) -> String {
    let replay = finding.replay.as_ref();
    let replay = replay
        .map_or_else(String::new, |command| format!("\n{}: {command}", command_word(finding)));
    let words = sentence(case, finding) + &replay;
    let Some(case) = case else {
        return command(finding.level, &[("title", &heading(finding))], &words);
    };
    let title = format!("{}: {}", super::place(Some(case)), heading(finding));
    let (path, line) = locations.in_repository(case, finding);
    let line = line.to_string();
    command(finding.level, &[("file", path), ("line", &line), ("title", &title)], &words)
}

fn command(level: Level, properties: &[(&str, &str)], message: &str) -> String {
    let word = match level {
        Level::Note => "notice",
        Level::Warning => "warning",
        Level::Unknown | Level::Regression | Level::Failure => "error",
    };
    let property = |(name, value): &(&str, &str)| format!("{name}={}", workflow_property(value));
    let properties: Vec<_> = properties.iter().map(property).collect();
    format!("::{word} {}::{}\n", properties.join(","), workflow_message(message))
}
