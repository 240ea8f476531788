//! A message as a line of JSON.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value as Json};
use wrack_history::SmolStr;
use wrack_history::words::clip;
use wrack_redaction::Redactor;

use crate::maelstrom::json::Fields;

/// A message between programs and services, as its sender wrote it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Line {
    pub(crate) text: Arc<str>,
    pub(crate) route: Route,
}

/// Between whom a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Route {
    /// From one program to another one.
    Peers,
    /// From a program to a service.
    Request,
    /// From a service to a program.
    Response,
}

/// The trace shows the message itself.
impl fmt::Debug for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The parts of a message that decide where it goes.
#[derive(Debug, Deserialize)]
pub(crate) struct Envelope<'a> {
    pub src: Option<SmolStr>,
    pub dest: Option<SmolStr>,
    #[serde(borrow)]
    pub body: Option<&'a RawValue>,
    #[serde(flatten)]
    others: BTreeMap<SmolStr, IgnoredAny>,
}

impl<'a> Envelope<'a> {
    /// Whether there is a key that the protocol does not have. Maelstrom numbers messages with `id`.
    pub(crate) fn has_unknown_key(&self) -> bool {
        self.others.keys().any(|key| key != "id")
    }

    /// The fields of the body; none if it is no object.
    pub fn fields(&self) -> Fields<'a> {
        self.body.and_then(|body| serde_json::from_str(body.get()).ok()).unwrap_or_default()
    }
}

/// The body of a message to a client.
pub(crate) struct Body<'a> {
    pub fields: Map<String, Json>,
    line: &'a str,
}

impl<'a> Body<'a> {
    /// Errors: the body of this line is no object.
    pub fn of(line: &'a str) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Message {
            body: Map<String, Json>,
        }
        let Message { body } = serde_json::from_str(line)?;
        Ok(Self { fields: body, line })
    }

    /// Its `type`; empty if that is no text.
    pub fn kind(&self) -> &str {
        self.fields.get("type").and_then(Json::as_str).unwrap_or_default()
    }

    /// The number of the request that it answers.
    pub fn in_reply_to(&self) -> Option<u64> {
        self.fields.get("in_reply_to")?.as_u64()
    }

    /// A field as it was written, with all digits of its numbers.
    pub fn written(&self, name: &str) -> Option<&'a RawValue> {
        serde_json::from_str::<Envelope<'a>>(self.line).ok()?.fields().remove(name)
    }
}

/// A line of these parts. Names of members need no escapes.
pub(crate) fn message(src: &str, dest: &str, body: impl fmt::Display) -> Arc<str> {
    format!(r#"{{"src":"{src}","dest":"{dest}","body":{body}}}"#).into()
}

/// The largest number of characters of a line that a message of Wrack quotes.
const QUOTED_MAX: usize = 200;

/// A line in a message of Wrack, without its secrets.
pub(crate) fn quoted(line: &str, redactor: &Redactor) -> String {
    clip(&redactor.mask(line), QUOTED_MAX)
}
