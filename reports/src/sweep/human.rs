//! The findings of a sweep and its changes, for a terminal.

use std::path::Path;

use wrack_plain_text::document::{Document, Line, Tone};
use wrack_plain_text::human;
use wrack_plain_text::members::EXIT_ADVICE;

use super::{Sweep, SweepChange, SweepFinding};

/// Further findings get only their first line and their command.
const WHOLE_MAX: usize = 10;

/// The distinct findings, and what has changed since the baseline. Each part ends with an empty line, and is omitted if it is
/// empty. `folder` is that of the sweep.
pub fn findings(sweep: &Sweep, folder: &Path) -> Document {
    let mut document = Document::default();
    for (index, finding) in sweep.findings.iter().enumerate() {
        let status = match finding {
            SweepFinding { skipped: true, .. } => Line::styled(Tone::Doubt, "skipped"),
            SweepFinding { exit_lines: Some(_), .. } => Line::styled(Tone::Doubt, "no anomaly"),
            SweepFinding { expected: true, .. } => Line::styled(Tone::Good, "expected"),
            _ => Line::styled(Tone::Bad, "unexpected"),
        };
        let title = Line::styled(Tone::Strong, format!("finding {}: {}", index + 1, finding.title));
        let extent = format!(") in {} of {}", finding.share(), finding.group());
        document.push(title.text(" (").join(status).text(extent).hang_at(4));
        if index < WHOLE_MAX {
            document.append(details(finding, folder).indented());
        }
        if let Some(command) = &finding.command {
            document.push(Line::from("  run it: ").verbatim(command));
        }
        document.blank();
    }
    if let Some(changes) = &sweep.changes {
        let none = if changes.is_empty() { " neither sweep has a finding" } else { "" };
        document.push(format!("since the baseline:{none}"));
        document.extend(changes.iter().map(change));
        document.blank();
    }
    document
}

fn details(finding: &SweepFinding, folder: &Path) -> Document {
    let mut document = Document::default();
    if let Some(lines) = &finding.exit_lines {
        document.push(finding.smallest.as_str());
        document.extend(lines.iter().map(|line| Line::from("  | ").verbatim(line)));
        document.extend((!finding.is_of_rust_service).then_some(EXIT_ADVICE));
        return document;
    }
    if let Some(example) = &finding.example {
        let seed = example.other_seed.as_ref().map(|seed| format!("seed {seed}: "));
        document.push(seed.unwrap_or_default() + &example.anomaly);
        document.append(example.cause.as_ref().map(human::cause).unwrap_or_default());
    }
    document.extend(finding.with.iter().map(|other| format!("also: {other}")));
    document.push(format!("smallest run: {}", finding.smallest));
    if let Some(example) = &finding.example {
        document.push(Line::from("result: ").verbatim(folder.join(&example.result).display()));
    }
    document
}

fn change(change @ SweepChange { status, title, reason, .. }: &SweepChange) -> String {
    format!("  {}: {title} ({}): {reason}", status.word(), change.group())
}
