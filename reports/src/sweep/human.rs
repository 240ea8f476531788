//! The findings of a sweep and its changes, for a terminal.

use std::path::Path;

use wrack_plain_text::cause;
use wrack_plain_text::human::document;
use wrack_plain_text::members::EXIT_ADVICE;

use super::{Sweep, SweepChange, SweepFinding};

/// Further findings get only their first line and their command.
const WHOLE_MAX: usize = 10;

/// The distinct findings, and what has changed since the baseline. Each part ends with an empty line, and is left out if there is
/// nothing to tell. `folder` is that of the sweep.
pub fn findings(sweep: &Sweep, folder: &Path) -> String {
    let mut lines = Vec::new();
    for (index, finding) in sweep.findings.iter().enumerate() {
        let expected = match finding {
            SweepFinding { exit_lines: Some(_), .. } => "no anomaly",
            SweepFinding { expected: true, .. } => "expected",
            _ => "NOT EXPECTED",
        };
        let (title, share, group) = (&finding.title, finding.share(), finding.group());
        lines.push(format!("finding {}: {title} ({expected}) in {share} of {group}", index + 1));
        let mut details = if index < WHOLE_MAX { details(finding, folder) } else { Vec::new() };
        details.extend(finding.command.iter().map(|command| format!("run it: {command}")));
        lines.extend(details.iter().map(|line| format!("  {line}")));
        lines.push(String::new());
    }
    if let Some(changes) = &sweep.changes {
        let none = if changes.is_empty() { " neither sweep has a finding" } else { "" };
        lines.push(format!("since the baseline:{none}"));
        lines.extend(changes.iter().map(change));
        lines.push(String::new());
    }
    document(lines)
}

fn details(finding: &SweepFinding, folder: &Path) -> Vec<String> {
    if let Some(lines) = &finding.exit_lines {
        let lines = lines.iter().map(|line| format!("  | {line}"));
        return [finding.smallest.clone()]
            .into_iter()
            .chain(lines)
            .chain([EXIT_ADVICE.into()])
            .collect();
    }
    let mut lines = Vec::from_iter(finding.with.iter().map(|other| format!("with it: {other}")));
    lines.push(format!("smallest: {}", finding.smallest));
    if let Some(example) = &finding.example {
        let seed = example.other_seed.as_ref().map(|seed| format!("in seed {seed}, "));
        lines.push(seed.unwrap_or_default() + &example.anomaly);
        lines.extend(example.cause.iter().flat_map(cause::lines));
        lines.push(format!("result: {}", folder.join(&example.result).display()));
    }
    lines
}

fn change(change @ SweepChange { status, title, reason, .. }: &SweepChange) -> String {
    format!("  {}: {title} ({}): {reason}", status.word(), change.group())
}
