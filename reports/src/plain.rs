//! Keeps text from users as text in each output format.
//!
//! Each function is the only place that escapes for its format, and `tests/hostile.rs` sends one text through
//! all writers. HTML is escaped by its templates, JSON, XML and CSV syntax by their libraries.

use std::borrow::Cow;
use std::fmt;

use askama::filters::Escaper;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The escaper of the HTML templates; `askama.toml` names it.
#[derive(Clone, Copy)]
pub(crate) struct Html;

impl Escaper for Html {
    fn write_escaped_str<W: fmt::Write>(&self, to: W, text: &str) -> fmt::Result {
        askama::filters::Html.write_escaped_str(to, &isolated(text))
    }
}

/// A sentence as HTML, in which the text between two backticks is code.
pub(crate) fn prose(text: impl fmt::Display) -> String {
    let mut escaped = String::new();
    Html.write_escaped_str(&mut escaped, &text.to_string()).expect("it writes into memory");
    let (mut html, mut rest) = (String::new(), escaped.as_str());
    while let Some((before, after)) = rest.split_once('`')
        && let Some((code, after)) = after.split_once('`')
    {
        html.extend([before, "<code>", code, "</code>"]);
        rest = after;
    }
    html + rest
}

/// Whether XML 1.0 forbids the character, or a terminal can interpret it as a command.
fn is_control(letter: char) -> bool {
    let is_space = matches!(letter, '\t' | '\n' | '\r');
    letter.is_control() && !is_space || matches!(letter, '\u{fffe}' | '\u{ffff}')
}

/// Replaces characters that XML forbids, even as references, and terminal commands.
pub(crate) fn visible(text: &str) -> String {
    text.replace(is_control, "\u{fffd}")
}

/// A cell of a table that a spreadsheet does not evaluate as a formula: an apostrophe marks it as text. Numbers
/// are unchanged.
///
/// Source: OWASP, CSV Injection.
pub(crate) fn cell(text: &str) -> String {
    let is_formula =
        text.starts_with(['=', '+', '-', '@', '\t', '\r']) && text.parse::<f64>().is_err();
    if is_formula { format!("'{text}") } else { text.into() }
}

/// Text for Markdown: escapes all markup and joins the lines.
pub(crate) fn markdown(text: &str) -> String {
    let one = |c: char| match c {
        '\n' | '\r' => " ".into(),
        '<' => "&lt;".into(),
        '>' => "&gt;".into(),
        '&' => "&amp;".into(),
        '\\' | '|' | '`' | '*' | '_' | '[' | ']' | '#' | '~' | '@' => format!("\\{c}"),
        c => c.to_string(),
    };
    visible(text).chars().map(one).collect()
}

/// Markdown for a text in which a pair of backticks encloses code.
pub(crate) fn markdown_prose(text: &str) -> String {
    let pieces = text.split('`').zip([markdown, markdown_code].into_iter().cycle());
    pieces.map(|(piece, escape)| escape(piece)).collect()
}

/// Inline code for a table cell of Markdown. A pipe would end the cell.
pub(crate) fn markdown_code(text: &str) -> String {
    let text = visible(text).replace('`', "'").replace('|', "\\|").replace(['\n', '\r'], " ");
    format!("`{text}`")
}

/// Text of a workflow command of GitHub. A line end would end the command.
pub(crate) fn workflow_message(text: &str) -> String {
    percent_encoded(text, "%\r\n")
}

/// The value of a workflow command's property, which a comma or colon would end.
pub(crate) fn workflow_property(text: &str) -> String {
    percent_encoded(text, "%\r\n,:")
}

fn percent_encoded(text: &str, special: &str) -> String {
    let one = |c: char| match special.contains(c) {
        true => format!("%{:02X}", c as u32),
        false => c.into(),
    };
    visible(text).chars().map(one).collect()
}

/// A path as a part of a URL (RFC 3986).
pub(crate) fn url_path(path: &str) -> String {
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'/');
    utf8_percent_encode(&path.replace('\\', "/"), ENCODED).to_string()
}

/// The value of a label in OpenMetrics.
pub(crate) fn label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', " ")
}

/// Closes directions that the text opens, and removes those that it closes without opening them. Otherwise a
/// right-to-left mark in a key would reorder the words after it on the page.
///
/// Source: Unicode Standard Annex 9, explicit directional formatting characters.
fn isolated(text: &str) -> Cow<'_, str> {
    const EMBEDDINGS: &[char] = &['\u{202a}', '\u{202b}', '\u{202d}', '\u{202e}'];
    const ISOLATES: &[char] = &['\u{2066}', '\u{2067}', '\u{2068}'];
    if !text.contains(|letter| matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'))
    {
        return Cow::Borrowed(text);
    }
    let (mut plain, mut ends) = (String::with_capacity(text.len()), Vec::new());
    for letter in text.chars() {
        match letter {
            _ if EMBEDDINGS.contains(&letter) => ends.push('\u{202c}'),
            _ if ISOLATES.contains(&letter) => ends.push('\u{2069}'),
            '\u{202c}' | '\u{2069}' if ends.last() != Some(&letter) => continue,
            '\u{202c}' | '\u{2069}' => drop(ends.pop()),
            _ => (),
        }
        plain.push(letter);
    }
    plain.extend(ends.iter().rev());
    Cow::Owned(plain)
}

#[cfg(test)]
mod tests {
    use super::{cell, isolated, markdown, visible, workflow_property};

    #[test]
    fn a_cell_is_no_formula_and_numbers_stay_numbers() {
        for formula in ["=1+1", "+1+1", "-2+3", "@SUM(1)", "\t=1"] {
            assert_eq!(cell(formula), format!("'{formula}"));
        }
        for plain in ["-2", "+3.5", "a=1", "", "k0"] {
            assert_eq!(cell(plain), plain);
        }
    }

    #[test]
    fn characters_that_xml_forbids_and_terminal_commands_are_replaced() {
        assert_eq!(
            visible("a\u{ffff}b\u{fffe}\u{1b}[31m\u{0}\tc\n"),
            "a\u{fffd}b\u{fffd}\u{fffd}[31m\u{fffd}\tc\n"
        );
    }

    #[test]
    fn markup_stays_text() {
        assert_eq!(markdown("a|b <i>\n`c`"), "a\\|b &lt;i&gt; \\`c\\`");
        assert_eq!(workflow_property("100%, a:b\n"), "100%25%2C a%3Ab%0A");
    }

    #[test]
    fn a_text_ends_in_the_direction_in_which_it_begins() {
        assert_eq!(isolated("a\u{202e}b"), "a\u{202e}b\u{202c}");
        assert_eq!(isolated("\u{2067}\u{202e}a\u{2069}"), "\u{2067}\u{202e}a\u{202c}\u{2069}");
        assert_eq!(isolated("a\u{2069}\u{202c}b"), "ab");
        assert_eq!(isolated("مفتاح"), "مفتاح");
    }
}
