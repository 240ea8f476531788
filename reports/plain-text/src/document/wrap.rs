//! Wraps a line at its spaces. Commands and paths stay whole, and numbers stay with their units.

use super::{Line, Span};

const UNITS: [&str; 6] = ["ns", "us", "ms", "s", "min", "h"];

/// Text that stays on one row.
#[derive(Default)]
struct Word {
    spaces_before: usize,
    text: Line,
}

/// The rows of a line on a terminal of this width.
pub(super) fn rows(line: &Line, width: usize) -> Vec<Line> {
    if line.width() <= width {
        return vec![line.clone()];
    }
    let indent = line.hanging_indent().min(width / 2);
    let mut rows = Vec::new();
    let mut row = Line::default();
    for Word { spaces_before, text } in words(line) {
        let column = row.width() + spaces_before;
        let is_label = row.width() == 0 || column <= indent;
        if is_label || column + text.width() <= width {
            row = row.pad_to(column).join(text);
        } else {
            rows.push(row);
            row = Line::default().pad_to(indent).join(text);
        }
    }
    rows.push(row);
    rows
}

/// The width of the longest part of a line that cannot be wrapped.
pub(super) fn longest_word(line: &Line) -> usize {
    words(line).iter().map(|word| word.text.width()).max().unwrap_or(0)
}

fn words(line: &Line) -> Vec<Word> {
    let mut words = Vec::new();
    let mut word = Word::default();
    for span in &line.spans {
        for (index, piece) in pieces(span).into_iter().enumerate() {
            if index > 0 {
                if !word.text.spans.is_empty() {
                    words.push(std::mem::take(&mut word));
                }
                word.spaces_before += 1;
            }
            if !piece.is_empty() {
                word.text.spans.push(Span { text: piece.into(), ..*span });
            }
        }
    }
    words.extend((!word.text.spans.is_empty()).then_some(word));
    words
}

/// Splits a span at each space where a row may end. Text in backticks is often a command, so it is not split.
fn pieces(Span { text, is_verbatim, .. }: &Span) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut is_code = false;
    for (at, found) in text.match_indices([' ', '`']) {
        let rest = &text[at + 1..];
        if found == "`" {
            is_code = !is_code && rest.contains('`');
        } else if !(*is_verbatim || is_code || is_quantity(&text[..at], rest)) {
            pieces.push(&text[start..at]);
            start = at + 1;
        }
    }
    pieces.push(&text[start..]);
    pieces
}

fn is_quantity(before: &str, after: &str) -> bool {
    let next = after.split(|character: char| !character.is_alphanumeric()).next();
    before.ends_with(|last: char| last.is_ascii_digit()) && UNITS.contains(&next.unwrap_or(""))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::Tone;

    #[track_caller]
    fn check(line: impl Into<Line>, width: usize, expected: &[&str]) {
        assert_eq!(Vec::from_iter(rows(&line.into(), width).iter().map(Line::to_string)), expected);
    }

    #[test]
    fn rows_continue_under_the_indent() {
        check("  one two three", 9, &["  one two", "  three"]);
        check(Line::from("1. ").hang().text("one two").indented(), 10, &["  1. one", "     two"]);
        check(Line::styled(Tone::Bad, "a FAIL").text(": b"), 6, &["a", "FAIL:", "b"]);
        check("日本語 日本語", 8, &["日本語", "日本語"]);
    }

    #[test]
    fn commands_and_quantities_stay_whole() {
        check(Line::from("run").pad_to(5).verbatim("a b c d e f"), 10, &["run  a b c d e f"]);
        check("try `a b c` now", 8, &["try", "`a b c`", "now"]);
        check("odd `a b c", 8, &["odd `a b", "c"]);
        check("after 12 ms", 8, &["after", "12 ms"]);
    }
}
