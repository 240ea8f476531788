//! Placeholders in commands, files and requests: `{address}`, `{each:{host}=http://{address}:,}`.
//!
//! All other braces are plain text, so JSON needs no escapes.

/// A part of a text with placeholders.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    /// Text without placeholders.
    Text(&'a str),
    /// The name of a placeholder.
    Name(&'a str),
    /// A template that is filled in for each member.
    Each {
        template: &'a str,
        /// The text between two members.
        separator: &'a str,
    },
}

const EACH: &str = "each:";
/// The suffix of a placeholder, or of a path, whose value is base64.
pub const ENCODED: &str = ":base64";

/// Stands for `{` in a text that has no placeholders. Unicode keeps this code for such uses.
const BRACE: &str = "\u{fdd0}";

/// A text of another format, in which nothing is a placeholder. [`restored`] gives it back after all are filled in.
pub fn literal(text: &str) -> String {
    text.replace('{', BRACE)
}

/// A text with the braces that are no placeholders.
pub fn restored(text: &str) -> String {
    text.replace(BRACE, "{")
}

/// The parts of a text, in order.
pub fn pieces(text: &str) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    let (mut from, mut at) = (0, 0);
    while let Some(open) = text[at..].find('{').map(|open| at + open) {
        match placeholder(&text[open..]) {
            Some((piece, length)) => {
                pieces.extend((from < open).then(|| Piece::Text(&text[from..open])));
                pieces.push(piece);
                (from, at) = (open + length, open + length);
            }
            None => at = open + 1,
        }
    }
    pieces.extend((from < text.len()).then(|| Piece::Text(&text[from..])));
    pieces
}

/// The placeholder that the text begins with, and its length.
fn placeholder(text: &str) -> Option<(Piece<'_>, usize)> {
    let end = closing(text)?;
    let inside = &text[1..end];
    if let Some((template, separator)) =
        inside.strip_prefix(EACH).and_then(|each| each.rsplit_once(':'))
    {
        return Some((Piece::Each { template, separator }, end + 1));
    }
    let is_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "_:".contains(c);
    let begins = inside.starts_with(|c: char| c.is_ascii_lowercase());
    (begins && inside.chars().all(is_name)).then_some((Piece::Name(inside), end + 1))
}

/// The position of the brace that closes the first one.
pub(crate) fn closing(text: &str) -> Option<usize> {
    let mut depth = 0;
    text.char_indices().find_map(|(place, c)| {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            _ => {}
        }
        (depth == 0).then_some(place)
    })
}

/// Replaces every placeholder of a text. `value` returns the value of a name, and `members` fills in a template for
/// each member. A name without a value stays in the text.
pub fn fill(
    text: &str,
    value: &dyn Fn(&str) -> Option<String>,
    members: &dyn Fn(&str) -> Vec<String>,
) -> String {
    let fill = |piece| match piece {
        Piece::Text(text) => text.to_owned(),
        Piece::Name(name) => value(name).unwrap_or_else(|| format!("{{{name}}}")),
        Piece::Each { template, separator } => members(template).join(separator),
    };
    pieces(text).into_iter().map(fill).collect()
}

#[cfg(test)]
mod tests {
    use super::{Piece, fill, pieces};

    #[test]
    fn braces_of_json_are_text() {
        let body = r#"{"value": {value}, "more": {}}"#;
        let expected =
            [Piece::Text(r#"{"value": "#), Piece::Name("value"), Piece::Text(r#", "more": {}}"#)];
        assert_eq!(pieces(body), expected);
        assert_eq!(pieces("{open"), [Piece::Text("{open")]);
    }

    #[test]
    fn a_template_is_filled_in_for_each_member() {
        let check = |text: &str, expected: &str| {
            let value = |name: &str| (name == "host").then(|| "n1".to_owned());
            let of = |host: &str, template: &str| {
                fill(template, &|name| (name == "host").then(|| host.into()), &|_| vec![])
            };
            let members = |template: &str| vec![of("n1", template), of("n2", template)];
            assert_eq!(fill(text, &value, &members), expected);
        };
        check("--name {host}", "--name n1");
        check("{each:{host}=http://{host}:2380:,}", "n1=http://n1:2380,n2=http://n2:2380");
        check("{each:{host}: }!", "n1 n2!");
        check("{each:{host}:}", "n1n2");
        check("{other}", "{other}");
    }
}
