//! Fills in the placeholders of requests, so that keys, values and secrets stay data.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value as Json;
use wrack_scenario::placeholder::{ENCODED, Piece, pieces};

use crate::context::SystemContext;

/// All characters but those that RFC 3986 calls unreserved.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The parts of an operation and the values that earlier responses had, by the names of their placeholders.
pub(crate) type Data = BTreeMap<String, Json>;

/// The values of all placeholders for a request to a member.
#[derive(Clone, Copy)]
pub(crate) struct Values<'a> {
    pub context: &'a SystemContext,
    pub member: usize,
    pub data: &'a Data,
}

/// A piece of a request.
#[derive(Debug, PartialEq)]
pub(crate) enum Part {
    /// Text of the description, with the addresses and names of members.
    Text(String),
    Datum(Datum),
}

/// A value that must not be taken for a part of the request around it.
#[derive(Debug, PartialEq)]
pub(crate) struct Datum {
    pub json: Json,
    /// How a text contains it. The values of operations are JSON there, too, so that a read can tell 7 from "7".
    pub text: String,
}

impl Values<'_> {
    pub fn parts(&self, template: &str) -> Vec<Part> {
        let of_members = |text: &str| Part::Text(self.context.plain(self.member, text));
        let part = |piece| match piece {
            Piece::Text(text) => Part::Text(text.to_owned()),
            Piece::Name(name) => {
                self.datum(name).map_or_else(|| of_members(&format!("{{{name}}}")), Part::Datum)
            }
            Piece::Each { template, separator } => {
                of_members(&format!("{{each:{template}:{separator}}}"))
            }
        };
        pieces(&self.context.system.secrets.reveal_marked(template)).into_iter().map(part).collect()
    }

    fn datum(&self, name: &str) -> Option<Datum> {
        if let Some(name) = name.strip_suffix(ENCODED) {
            let text = BASE64_STANDARD.encode(self.plain(&format!("{{{name}}}")));
            return Some(Datum { json: text.as_str().into(), text });
        }
        let secret = || self.context.system.secrets.named(name).map(Json::from);
        let json = self.data.get(name).cloned().or_else(secret)?;
        let is_json =
            matches!(name, "value" | "expected") && self.context.workload.padding.is_none();
        let text = if is_json { json.to_string() } else { text(&json) };
        Some(Datum { json, text })
    }

    fn fill(&self, template: &str, escape: impl Fn(Datum) -> String) -> String {
        let fill = |part| match part {
            Part::Text(text) => text,
            Part::Datum(datum) => escape(datum),
        };
        self.parts(template).into_iter().map(fill).collect()
    }

    /// For a text that has no syntax, such as one argument of a command.
    pub fn plain(&self, template: &str) -> String {
        self.fill(template, |datum| datum.text)
    }

    /// For a URL or a form.
    pub fn in_url(&self, template: &str) -> String {
        self.fill(template, |datum| utf8_percent_encode(&datum.text, RESERVED).to_string())
    }

    /// For JSON: a placeholder is a value, or a part of the string that it stands in.
    pub fn in_json(&self, template: &str) -> String {
        let (mut json, mut is_quoted, mut is_escaped) = (String::new(), false, false);
        for part in self.parts(template) {
            match part {
                Part::Text(text) => {
                    for byte in text.bytes() {
                        is_quoted ^= byte == b'"' && !is_escaped;
                        is_escaped = byte == b'\\' && !is_escaped;
                    }
                    json += &text;
                }
                Part::Datum(datum) if is_quoted => {
                    let quoted = Json::from(datum.text).to_string();
                    json += &quoted[1..quoted.len() - 1];
                }
                Part::Datum(datum) => json += &datum.json.to_string(),
            }
        }
        json
    }

    /// The words of a command. It is split first, so that a value with spaces stays one word.
    pub fn words(&self, template: &str) -> Vec<String> {
        shlex::split(template).unwrap_or_default().iter().map(|word| self.plain(word)).collect()
    }
}

/// A string as it is, and any other value as JSON.
pub(crate) fn text(json: &Json) -> String {
    json.as_str().map_or_else(|| json.to_string(), str::to_owned)
}

/// The value that a text contains: JSON, or else the text itself.
pub(crate) fn parsed(text: &str) -> Json {
    serde_json::from_str(text).unwrap_or_else(|_| text.into())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Values;
    use crate::tests::context;

    #[test]
    fn keys_and_values_stay_data() {
        let data = [("key", json!("a \"b\"#/{value}")), ("value", json!(7)), ("id", json!("x"))];
        let data = data.map(|(name, json)| (name.to_owned(), json)).into();
        let values = Values { context: &context(""), member: 0, data: &data };
        assert_eq!(
            values.in_url("/{host}/{key}?v={value}"),
            "/n1/a%20%22b%22%23%2F%7Bvalue%7D?v=7"
        );
        assert_eq!(
            values.in_json(r#"{"a": "\"k:{key}", "b": {id}, "c": {value}, "d": "{value:base64}"}"#),
            r##"{"a": "\"k:a \"b\"#/{value}", "b": "x", "c": 7, "d": "Nw=="}"##
        );
        assert_eq!(values.words("SET {key} '{value} x'"), ["SET", "a \"b\"#/{value}", "7 x"]);
    }
}
