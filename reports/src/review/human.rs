//! A review for the terminal.

use wrack_plain_text::document::{Document, Line, Tone};

use super::{Review, outline};

/// The column at which the lines of a finding's fields begin.
const FIELD_COLUMN: usize = 13;

pub fn text(review: &Review) -> Document {
    let mut document = Document::default();
    for (finding, number) in review.findings.iter().zip(1..) {
        let heading = Line::styled(Tone::Bad, format!("{number} {}", finding.category()));
        document.push(heading.text("  ").hang().toned(Tone::Strong, finding.title()));
        for field in outline::of_finding(finding) {
            for (index, text) in field.lines.iter().enumerate() {
                let label = if index == 0 { field.label } else { "" };
                let line = Line::styled(Tone::Faint, label).indented().pad_to(FIELD_COLUMN);
                document.push(if field.is_code { line.verbatim(text) } else { line.text(text) });
            }
        }
        document.blank();
    }
    document.push(outline::method(review));
    document.section("Capacity", outline::capacity(review));
    for (title, lines) in outline::remarks(review) {
        document.section(title, lines);
    }
    document.blank();
    let result = Line::styled(outline::has_passed(review), outline::result_word(review));
    let [statement, size] = [outline::statement(review), outline::size(review)];
    document.push(result.text(format!(" {}: {statement} ({size})", review.architecture)));
    document
}
