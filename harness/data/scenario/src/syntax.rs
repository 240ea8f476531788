//! Converts errors of the TOML parser into diagnostics.
//!
//! The parser continues after an error, so the rest of a file with a syntax error is still checked.
//! Mistakes that may only be a consequence of the error are dropped: further errors in the same
//! line or value, and keys that seem to be missing.

use toml::Spanned;
use toml::de::{DeTable, DeValue, Error};
use wrack_history::sort::OrderBy;

use crate::diagnostic::Span;
use crate::parse_error::ParseError;

/// The syntax errors of a file.
pub(crate) struct Syntax {
    mistakes: Vec<ParseError>,
    /// Lines and values that were not parsed correctly.
    broken: Vec<Span>,
}

/// Parses as much of `text` as possible.
pub(crate) fn parse(text: &str) -> (Spanned<DeTable<'_>>, Syntax) {
    let (document, mut errors) = DeTable::parse_recoverable(text);
    errors.order_by(|error| place(error).start);
    let mut mistakes = errors.iter().map(|error| mistake(error, text)).collect::<Vec<_>>();
    let mut broken = Vec::new();
    for value in long_values(document.get_ref()) {
        let value = to_its_end(value, text, &errors);
        let inside = |span: &Span| value.contains(&span.start) || span.start == value.end;
        let Some(first) = mistakes.iter().position(|mistake| inside(&mistake.span)) else {
            continue;
        };
        let unclosed = errors.iter().find(|error| inside(&place(error)) && is_unclosed(error));
        let kept = match unclosed {
            Some(error) => never_closed(error, &value),
            None => mistakes[first].clone(),
        };
        mistakes.retain(|mistake| !inside(&mistake.span));
        mistakes.insert(first, kept);
        broken.push(value);
    }
    let bytes = text.as_bytes();
    mistakes.dedup_by(|next, kept| {
        let (first, second) = (kept.span.start, next.span.start);
        !bytes[first.min(second)..second].contains(&b'\n')
    });
    broken.extend(mistakes.iter().map(|mistake| lines_of(text, &mistake.span)));
    (document, Syntax { mistakes, broken })
}

impl Syntax {
    /// Adds the syntax errors of a file whose positions follow those of this one.
    pub fn extend(&mut self, other: Self) {
        self.mistakes.extend(other.mistakes);
        self.broken.extend(other.broken);
    }

    /// Combines syntax errors with the mistakes in the parts that were parsed correctly.
    pub fn join(mut self, meaning: Vec<ParseError>) -> Vec<ParseError> {
        if self.mistakes.is_empty() {
            return meaning;
        }
        let trusted = |mistake: &ParseError| {
            let (start, end) = (mistake.span.start, mistake.span.end);
            let mut broken = self.broken.iter();
            !broken.any(|broken| broken.start < end && start < broken.end)
        };
        let is_located = |mistake: &ParseError| !mistake.absence && !mistake.span.is_empty();
        let apart = meaning.into_iter().filter(|mistake| is_located(mistake) && trusted(mistake));
        self.mistakes.extend(apart);
        self.mistakes
    }
}

fn place(error: &Error) -> Span {
    error.span().unwrap_or(0..0)
}

fn mistake(error: &Error, text: &str) -> ParseError {
    let (span, message) = (place(error), error.message());
    let (title, label) = message.split_once(", ").unwrap_or((message, "here"));
    let unquoted = title.contains("must be quoted");
    match text.get(span.clone()).map(str::trim) {
        Some("") if unquoted => ParseError::new(span, "invalid TOML: missing value", "add a value"),
        Some(bare) if unquoted && !bare.contains(['"', '\\']) => {
            let help = format!("write \"{bare}\"");
            ParseError::new(span, format!("invalid TOML: {title}"), "a string without quotes")
                .help(help)
        }
        _ => ParseError::new(span, format!("invalid TOML: {title}"), label),
    }
}

/// Extends a value that is not closed up to where the parser reports it.
fn to_its_end(value: Span, text: &str, errors: &[Error]) -> Span {
    let written = text.get(value.clone()).unwrap_or_default();
    let is_closed = !written.starts_with('{') || written.ends_with('}');
    let notices = |error: &&Error| is_unclosed(error) && place(error).start >= value.end;
    match errors.iter().find(notices) {
        Some(error) if !is_closed => value.start..place(error).start,
        _ => value,
    }
}

fn is_unclosed(error: &Error) -> bool {
    let message = error.message();
    message.starts_with("unclosed") || message.starts_with("invalid multi-line")
}

/// The parser reports an unclosed value at the end of the file. The diagnostic points at its start.
fn never_closed(error: &Error, value: &Span) -> ParseError {
    let what = match error.message() {
        message if message.starts_with("unclosed array") => "array",
        message if message.starts_with("unclosed") => "inline table",
        _ => "string",
    };
    let opening = value.start..value.start + if what == "string" { 3 } else { 1 };
    ParseError::new(opening, format!("invalid TOML: the {what} is never closed"), "opened here")
}

/// The range of bytes of all lines that `span` touches.
fn lines_of(text: &str, span: &Span) -> Span {
    let newline = |byte: &u8| *byte == b'\n';
    let (before, after) = (&text.as_bytes()[..span.start], &text.as_bytes()[span.end..]);
    let start = before.iter().rposition(newline).map_or(0, |at| at + 1);
    let end = after.iter().position(newline).map_or(text.len() + 1, |at| span.end + at);
    start..end
}

/// The positions of arrays, inline tables and multi-line strings, without those nested in them.
fn long_values(table: &DeTable) -> Vec<Span> {
    let mut spans = Vec::new();
    for (key, item) in table {
        // A table under a header has the position of the header, which contains its key.
        let headed = item.span().start < key.span().end;
        match item.get_ref() {
            DeValue::Table(table) if headed => spans.extend(long_values(table)),
            DeValue::Array(array) if headed => {
                let tables = array.iter().filter_map(|item| item.get_ref().as_table());
                spans.extend(tables.flat_map(long_values));
            }
            DeValue::Array(_) | DeValue::Table(_) => spans.push(item.span()),
            DeValue::String(text) if text.contains('\n') => spans.push(item.span()),
            _ => {}
        }
    }
    spans
}

#[cfg(test)]
mod tests {
    use crate::testing::{catalogue, check, whole};

    #[test]
    fn a_syntax_error_is_located() {
        check(
            "owner = «storage team»\n",
            "invalid TOML: string values must be quoted\nwrite \"storage team\"",
        );
        check("owner = \"a\"\n«owner» = \"b\"\n", "invalid TOML: duplicate key");
    }

    #[test]
    fn consequences_of_a_syntax_error_are_not_reported() {
        let text = whole("tier = 7\n[client]\nattempts = [1,\ntimeout = \"x\"\njitter = \"y\"");
        let diagnostics = crate::read("a.toml", &text, &catalogue()).unwrap_err();
        let lines = diagnostics.list().iter().map(|diagnostic| diagnostic.line);
        assert_eq!(lines.collect::<Vec<_>>(), [4, 6], "{diagnostics}");
    }

    #[test]
    fn an_unclosed_value_is_located_at_its_beginning() {
        let array = "[client]\nattempts = «[»1,\ntimeout = \"x\"";
        check(array, "invalid TOML: the array is never closed\nopened here");
        let table = "[network]\npeer_latency = «{» lognormal = \"1ms\"\n";
        check(table, "invalid TOML: the inline table is never closed");
        let string = "story = «\"\"\"»\nOnce upon a time\n";
        check(string, "invalid TOML: the string is never closed");
        check("owner = «»\n", "invalid TOML: missing value");
    }
}
