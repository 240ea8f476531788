//! A message as a line of JSON.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use wrack_history::SmolStr;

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
pub(crate) struct Envelope {
    pub src: Option<SmolStr>,
    pub dest: Option<SmolStr>,
    pub body: Option<Head>,
    #[serde(flatten)]
    others: BTreeMap<SmolStr, IgnoredAny>,
}

impl Envelope {
    /// Whether there is a key that the protocol does not have. Maelstrom numbers messages with `id`.
    pub fn has_unknown_key(&self) -> bool {
        self.others.keys().any(|key| key != "id")
    }
}

/// The whole body of a message.
#[derive(Deserialize)]
pub(crate) struct Content {
    pub body: Map<String, Json>,
}

/// The parts of a body that every body can have.
#[derive(Debug, Deserialize)]
pub(crate) struct Head {
    #[serde(rename = "type")]
    pub kind: Option<SmolStr>,
}

/// The largest number of characters of a line that a message of Wrack quotes.
const QUOTED_MAX: usize = 200;

/// A line in a message of Wrack.
pub(crate) fn quoted(line: &str) -> String {
    match line.char_indices().nth(QUOTED_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line.to_owned(),
    }
}
