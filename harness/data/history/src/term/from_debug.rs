//! The adapter for types whose serialised form hides their content. No other code reads `Debug` text.

use super::{Compound, Field, Shape, Term};
use crate::TracedMessage;

/// Brackets below this depth are read as text.
const DEPTH_MAX: usize = 32;
/// The variants of a [`Value`](crate::Value) that have content, which its serialised form does not name.
const VALUE_WRAPPERS: [&str; 4] = ["Bool", "Integer", "List", "Text"];

impl Term {
    /// Reads any text; one that `derive(Debug)` did not write may become a single name.
    pub fn from_debug(mut text: &str) -> Self {
        read_field(&mut text, 0).value
    }
}

/// The kind of a message and the operations that it carries. The text may be clipped, and need not be well formed.
pub(crate) fn summary_of_debug(text: &str) -> TracedMessage {
    let content = text.trim_start_matches("Peer(");
    let end = content.find(|c: char| !c.is_alphanumeric() && c != '_');
    let kind = end.filter(|end| *end > 0).map_or(content, |end| &content[..end]);
    let tags = text.split("Tag(").skip(1);
    let operations = tags.filter_map(|rest| rest.split_once(')')?.0.parse().ok()).collect();
    TracedMessage { kind: kind.into(), operations }
}

/// Reads `label: Name { fields }`, where any of the three may be missing.
fn read_field(rest: &mut &str, depth: usize) -> Field {
    let head = read_head(rest, depth).trim();
    let is_label = |(label, _): &(&str, &str)| depth > 0 && label.matches('"').count() != 1;
    let labelled = head.split_once(": ").or(head.strip_suffix(':').map(|label| (label, "")));
    let (label, name) = labelled.filter(is_label).unwrap_or(("", head));
    let shape = match rest.chars().next() {
        Some('(') => Shape::Tuple,
        Some('[') => Shape::List,
        Some('{') => Shape::Struct,
        _ => return Field { label: label.into(), value: atom(name) },
    };
    *rest = &rest[1..];
    let mut fields = read_fields(rest, depth + 1);
    let value = match (shape, fields.len()) {
        (Shape::Tuple, 1) if VALUE_WRAPPERS.contains(&name) => fields.remove(0).value,
        (Shape::Tuple, 0) if name.is_empty() => Term::NIL,
        _ => Term::from_compound(Compound { name: name.into(), shape, fields }),
    };
    Field { label: label.into(), value }
}

/// Reads up to the next comma or bracket that is not in a string.
fn read_head<'a>(rest: &mut &'a str, depth: usize) -> &'a str {
    let mut is_quoted = false;
    let mut is_escaped = false;
    let end = rest.find(|c: char| {
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        !is_quoted && (",)]}".contains(c) || depth < DEPTH_MAX && "([{".contains(c))
    });
    let head;
    (head, *rest) = rest.split_at(end.unwrap_or(rest.len()));
    head
}

/// Reads the fields behind an opening bracket, and the closing one.
fn read_fields(rest: &mut &str, depth: usize) -> Vec<Field> {
    let mut fields = Vec::new();
    while !rest.is_empty() {
        fields.push(read_field(rest, depth));
        *rest = rest.trim_start();
        if let Some(after) = rest.strip_prefix([')', ']', '}']) {
            *rest = after;
            break;
        }
        *rest = rest.strip_prefix(',').unwrap_or(rest);
    }
    fields.retain(|field| !matches!(&field.value, Term::Name(name) if name.is_empty()));
    fields
}

fn atom(text: &str) -> Term {
    match text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => Term::Text(unescaped(quoted).into()),
        None if text == "Nil" => Term::NIL,
        None => text.parse().map_or_else(|_| Term::Name(text.into()), Term::Integer),
    }
}

/// A string without the escapes of quotes and backslashes.
fn unescaped(quoted: &str) -> String {
    Vec::from_iter(quoted.split(r"\\").map(|part| part.replace("\\\"", "\""))).join("\\")
}
