//! Tells malformed data from the other answers that a description does not explain, such as error pages.
//!
//! [Only the whole run](crate::observe::damaged_reads) shows whether such data is damaged.

use serde_json::Value as Json;
use wrack_scenario::system::Shape;

use crate::clients::response::Ending;
use crate::clients::values::text;
use crate::context::SystemContext;

/// The number of characters of the data that a message shows.
const SHOWN_MAX: usize = 60;

/// The answer to a read that has succeeded, but has not the shape of its data.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Malformed {
    /// The data for a message: quoted, escaped, and without secrets.
    pub shown: String,
    pub ending: Ending,
    /// Whether it is empty, and the description names no other answer for a missing value.
    pub may_be_absence: bool,
}

impl Malformed {
    /// For a value that was found, and has not this shape.
    pub fn value(shape: Shape, found: &Json, context: &SystemContext) -> Option<Self> {
        let shown = match broken_part(found) {
            _ if !is_stored(shape) => return None,
            Some(part) if found.is_string() => shown(part, context),
            Some(part) => format!("{} in a list", shown(part, context)),
            // Other micro-operations than those asked for are a mistake of a client program.
            None if shape == Shape::Transaction || !is_data(found) => return None,
            None => shown(&text(found), context),
        };
        Some(Self { shown, ending: Ending::Marked, may_be_absence: false })
    }

    /// For a body in which no value was found. A well-formed document says something else, and so do sentences.
    pub fn body(shape: Shape, body: Option<&Json>, context: &SystemContext) -> Option<Self> {
        let body = match body {
            None => String::new(),
            Some(Json::Number(number)) => number.to_string(),
            Some(Json::String(body)) => body.clone(),
            Some(_) => return None,
        };
        let may_be_absence = body.is_empty();
        Some(Self { may_be_absence, ..Self::value(shape, &body.into(), context)? })
    }
}

/// Whether a text is empty, a part of a document, or has bytes that are no text.
pub(crate) fn is_broken(text: &str) -> bool {
    let is_layout = |letter: char| letter.is_whitespace() || letter == '\x1b';
    let has_noise = text.contains(|c: char| c.is_control() && !is_layout(c));
    // A sentence can have another encoding, and a line of a log can begin with a bracket.
    let is_invalid = text.contains(char::REPLACEMENT_CHARACTER) && !is_prose(text);
    let is_tagged =
        text.split_once(']').is_some_and(|(tag, _)| has_word(tag) && !tag.contains('"'));
    let is_cut = text.starts_with('{') || text.starts_with('[') && !is_prose(text) && !is_tagged;
    text.is_empty() || is_cut || is_invalid || has_noise
}

/// Whether a text in the place of a number says something, in whatever language.
pub(crate) fn is_message(text: &str) -> bool {
    !is_broken(text) && has_word(text)
}

/// A flipped bit turns a digit into one letter of ASCII at most.
fn has_word(text: &str) -> bool {
    text.chars().filter(|c| c.is_alphabetic() || !c.is_ascii()).map(char::len_utf8).sum::<usize>()
        > 1
}

/// Whether it has two words or more.
pub(crate) fn is_prose(text: &str) -> bool {
    let words = text.split_whitespace().map(|word| word.trim_end_matches(['.', ',', ':', '!']));
    words.filter(|word| word.len() > 1 && word.chars().all(char::is_alphabetic)).count() > 1
}

/// Whether answers of this shape show what clients have stored.
fn is_stored(shape: Shape) -> bool {
    use Shape::{Balances, Elements, Entries, Number, Transaction, Value};
    matches!(shape, Value | Number | Elements | Balances | Entries | Transaction)
}

/// Whether it is something else than nothing or a message.
fn is_data(json: &Json) -> bool {
    match json {
        Json::Null | Json::Bool(_) => false,
        Json::Number(_) => true,
        Json::String(text) => !is_message(text),
        Json::Array(items) => !items.is_empty() && items.iter().all(is_data),
        Json::Object(fields) => {
            !fields.is_empty() && fields.keys().all(|name| name.parse::<i64>().is_ok())
        }
    }
}

fn broken_part(json: &Json) -> Option<&str> {
    match json {
        Json::String(text) => Some(text.as_str()).filter(|text| is_broken(text)),
        Json::Array(items) => items.iter().find_map(broken_part),
        _ => None,
    }
}

/// Data for a message.
pub(crate) fn shown(data: &str, context: &SystemContext) -> String {
    let masked = context.mask(data);
    match masked.char_indices().nth(SHOWN_MAX) {
        Some((end, _)) => format!("{:?}… of {} characters", &masked[..end], data.chars().count()),
        None => format!("{masked:?}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wrack_scenario::system::Shape;

    use super::Malformed;
    use crate::clients::values::parsed;
    use crate::tests::context_of;

    #[test]
    fn data_is_told_from_messages() {
        let context = context_of("command = \"x\"\nsecrets.word = { secret = \"rosebud\" }", "");
        let body = |text: &str| Malformed::body(Shape::Value, Some(&parsed(text)), &context);
        for (text, shown) in
            [("{\"v\": 1", r#""{\"v\": 1""#), ("\0\0", r#""\0\0""#), ("x7", "\"x7\"")]
        {
            assert_eq!(body(text).unwrap().shown, shown);
        }
        assert!(!body("{\"rosebud").unwrap().shown.contains("rosebud"));
        assert!(body(&"\0".repeat(512)).unwrap().shown.ends_with("\"… of 512 characters"));
        let pages = ["<h1>503</h1>", "try again later", "LOADING", "(nil)", "[warn] no quorum"];
        let others =
            ["overloaded", "ausgelastet", "忙", "[busy]", "N/A", "bitte sp\u{fffd}ter versuchen"];
        for text in pages.into_iter().chain(others).chain(["{}", "{\"state\": \"syncing\"}", "[]"])
        {
            assert_eq!(body(text), None, "{text}");
        }
        let value = |shape, json| Malformed::value(shape, &json, &context).map(|one| one.shown);
        assert_eq!(value(Shape::Number, json!("1x")).unwrap(), "\"1x\"");
        assert_eq!(value(Shape::Elements, json!([1, ""])).unwrap(), "\"\" in a list");
        assert_eq!(value(Shape::Balances, json!([])), None);
        assert_eq!(value(Shape::Success, json!("\0")), None);
    }
}
