//! What led to the first reported anomaly, as lines: its story, and the last messages and log lines before it.

use wrack_history::Run;
use wrack_history::duration::seconds;
use wrack_history::event::LogEntry;

use crate::document::{Document, Line};
use crate::{cause, log, summary, text};

/// The number of messages, and of log lines. The report has more.
pub(crate) const LAST_MAX: usize = 10;
const LINE_CHARS_MAX: usize = 140;

/// The sections for which the picture of the run has lines.
pub(crate) fn sections(run: &Run) -> Document {
    let mut sections = Document::default();
    let Some(first) = summary::first_anomaly(run) else { return sections };
    let (picture, until_ns) = (&run.picture, first.at_ns.unwrap_or(u64::MAX));
    let name = |node| text::node(run, node);
    let mut steps = Vec::new();
    if let Some(story) = cause::story(run, first) {
        steps.extend(story.steps.iter().map(|step| timed(step.ns, &step.text)));
        if story.left_out > 0 {
            steps.insert(
                steps.len() / 2,
                format!("… {}", text::counted(story.left_out.into(), "more steps")).into(),
            );
        }
    }
    let messages = picture.space_time.iter().flat_map(|space_time| &space_time.messages);
    let messages = messages.map(|one| {
        let lost = if one.lost { " (lost)" } else { "" };
        (one.sent_ns, format!("{} → {}{lost}: {}", name(one.from), name(one.to), one.text))
    });
    sections.section("story", steps);
    sections.section("last messages", last(messages, until_ns));
    sections
}

/// The last log lines before the first anomaly, or before the end of a run without one.
pub(crate) fn last_log_lines(run: &Run, count: usize) -> Document {
    let until_ns = summary::first_anomaly(run).and_then(|first| first.at_ns).unwrap_or(u64::MAX);
    let own = run.picture.logs.iter().filter(|line| !matches!(line.entry, LogEntry::Stall(_)));
    let lines = own.map(|line| {
        (line.ns, format!("{}: {}", text::node(run, line.node), log::line(&line.entry)))
    });
    let mut lines = last(lines, until_ns);
    let mut document = Document::default();
    document.section("last log lines", lines.split_off(lines.len().saturating_sub(count)));
    document
}

fn timed(ns: u64, text: &str) -> Line {
    Line::from(seconds(ns)).text("  ").hang().text(text)
}

/// The last of these timed lines up to a time.
fn last(lines: impl Iterator<Item = (u64, String)>, until_ns: u64) -> Vec<Line> {
    let lines = lines.filter(|(ns, _)| *ns <= until_ns);
    let mut lines =
        Vec::from_iter(lines.map(|(ns, line)| timed(ns, &text::clip(&line, LINE_CHARS_MAX))));
    lines.split_off(lines.len().saturating_sub(LAST_MAX))
}
