//! A gate's decision as Markdown for the summary of a CI job.

use wrack_history::gate::{Case, Finding, Gate, Level};
use wrack_plain_text::account;

use super::{checks, heading, place, result_word, sentence, total};
use crate::plain::{markdown as escaped, markdown_code};
use crate::text;

/// GitHub rejects summaries above 1 MiB.
const BYTES_MAX: usize = 900 * 1024;
/// Space that is reserved for the notes on omitted rows.
const REST_BYTES_MAX: usize = 200;

/// A gate's decision as Markdown for the summary of a CI job.
///
/// Bounds: 900 KiB, because GitHub rejects summaries above 1 MiB. Omitted rows are counted.
pub fn page(gate: &Gate) -> String {
    let totals = escaped(&format!("{}; {}", total(gate), checks(gate)));
    let mut page = format!("## wrack gate: {}\n\n{totals}\n\n", result_word(gate.level));
    let findings: Vec<_> = gate.all();
    if !findings.is_empty() {
        page += "| result | scenario | finding | replay |\n| --- | --- | --- | --- |\n";
        let rows = findings.iter().map(|(case, finding)| finding_row(*case, finding));
        append(&mut page, rows, "findings");
        page.push('\n');
    }
    if !gate.cases.is_empty() {
        page += "| scenario | expected | seeds as expected | checks | result |\n| --- | --- | --- | --- | --- |\n";
        append(&mut page, gate.cases.iter().map(case_row), "groups");
    }
    page
}

/// Adds rows up to the size limit, and counts the omitted ones.
fn append(page: &mut String, rows: impl Iterator<Item = String>, what: &str) {
    let mut left_out = 0;
    for row in rows {
        if left_out > 0 || page.len() + row.len() + 2 * REST_BYTES_MAX > BYTES_MAX {
            left_out += 1;
        } else {
            page.push_str(&row);
        }
    }
    if left_out > 0 {
        *page += &format!("\n{} are not shown: see gate.json\n", text::counted(left_out, what));
    }
}

fn finding_row(case: Option<&Case>, finding: &Finding) -> String {
    let replay = finding.replay.as_ref().map_or_else(String::new, |command| markdown_code(command));
    format!(
        "| {} | {} | **{}**: {} | {replay} |\n",
        if finding.level == Level::Note { "note".into() } else { level(finding.level) },
        escaped(&place(case)),
        escaped(&heading(finding)),
        escaped(&sentence(case, finding)),
    )
}

fn case_row(case: &Case) -> String {
    let Case { expected, found, seeds, .. } = case;
    let place = escaped(&place(Some(case)));
    let level = level(case.level);
    let expected = escaped(&text::shown(expected));
    let checks = escaped(&account::summary(&case.account).unwrap_or_default());
    format!("| {place} | {expected} | {found} of {seeds} | {checks} | {level} |\n")
}

fn level(level: Level) -> String {
    if level.passes() { result_word(level).into() } else { format!("**{}**", result_word(level)) }
}
