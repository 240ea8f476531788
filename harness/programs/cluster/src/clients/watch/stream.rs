//! One connection of a watcher, whose bytes become messages.
//!
//! Source: the HTML standard, 9.2.6, for server-sent events.

use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::time::Instant;

use serde_json::Value as Json;

use crate::clients::protocol::RequestError;
use crate::clients::response::Response;
use crate::clients::values::parsed;

const MESSAGE_BYTES_MAX: usize = 256 << 20;
const EVENT_ID: &str = "sse:id";

/// What arrives on a connection.
pub(crate) enum Piece {
    /// The bytes that follow are server-sent events.
    EventStream,
    Bytes(Vec<u8>),
    End(RequestError),
}

/// Waits until a time for the next piece. Dropping it closes the connection.
pub(crate) type Source = Box<dyn FnMut(Instant) -> Option<Piece> + Send>;

pub(crate) struct Stream {
    source: Source,
    /// The member at the other end, if that is known.
    pub peer: Option<usize>,
    framing: Framing,
}

impl Stream {
    pub fn new(source: Source, peer: Option<usize>) -> Self {
        Self { source, peer, framing: Framing::default() }
    }

    /// Waits for the next piece. Returns the messages that it completes, and why the stream has ended, if it has.
    pub fn receive(&mut self, until: Instant) -> (VecDeque<Response>, Option<RequestError>) {
        let (framing, mut end) = (&mut self.framing, None);
        match (self.source)(until) {
            Some(Piece::EventStream) => framing.has_events = true,
            Some(Piece::Bytes(bytes)) => framing.push(&bytes),
            Some(Piece::End(why)) => {
                framing.finish();
                end = Some(why);
            }
            None => {}
        }
        if framing.line.len() + framing.data.len() > MESSAGE_BYTES_MAX {
            end = Some(RequestError::Doubt("a message has no end".into()));
        }
        (mem::take(&mut framing.messages), end)
    }
}

#[derive(Default)]
struct Framing {
    has_events: bool,
    line: Vec<u8>,
    /// Whether the last line ended in a carriage return.
    is_after_return: bool,
    /// The parts of an incomplete server-sent event.
    data: String,
    fields: BTreeMap<String, Json>,
    /// The last event ID, which applies to all later events until the server sets another one.
    last_id: Option<Json>,
    /// Whether an event with data has had that ID.
    is_id_used: bool,
    messages: VecDeque<Response>,
}

impl Framing {
    fn push(&mut self, mut bytes: &[u8]) {
        while let Some(end) = memchr::memchr2(b'\r', b'\n', bytes) {
            self.line.extend_from_slice(&bytes[..end]);
            if !(self.is_after_return && self.line.is_empty() && bytes[end] == b'\n') {
                self.end_line();
            }
            (self.is_after_return, bytes) = (bytes[end] == b'\r', &bytes[end + 1..]);
        }
        self.line.extend_from_slice(bytes);
    }

    /// A last line without an end may be cut off, unless it is a whole document.
    fn finish(&mut self) {
        if let Ok(Json::Object(_) | Json::Array(_)) = serde_json::from_slice(&self.line) {
            self.end_line();
        }
    }

    fn end_line(&mut self) {
        let line = mem::take(&mut self.line);
        let line = String::from_utf8_lossy(&line);
        let line = line.trim_start_matches('\u{feff}');
        if !self.has_events || line.is_empty() {
            self.data += line;
            return self.end_message();
        }
        let (name, text) = line.split_once(':').unwrap_or((line, ""));
        let text = text.strip_prefix(' ').unwrap_or(text);
        match name {
            "data" => self.data.extend([text, "\n"]),
            "id" if text.contains('\0') => {}
            "event" | "id" => _ = self.fields.insert(format!("sse:{name}"), text.into()),
            _ => {}
        }
    }

    fn end_message(&mut self) {
        let data = mem::take(&mut self.data);
        let mut named = mem::take(&mut self.fields);
        let body = Some(data.trim()).filter(|data| !data.is_empty()).map(parsed);
        if body.is_none() && named.is_empty() {
            return;
        }
        if let Some(id) = named.remove(EVENT_ID) {
            self.last_id = Some(id);
            self.is_id_used = false;
        }
        named.extend(self.last_id.clone().map(|id| (EVENT_ID.into(), id)));
        let has_earlier_id = self.is_id_used;
        self.is_id_used |= body.is_some() && self.last_id.is_some();
        self.messages.push_back(Response { body, named, has_earlier_id, ..Response::default() });
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::Framing;

    fn check(has_events: bool, text: &str, expected: &Json) {
        for size in 1..=text.len() {
            let mut framing = Framing { has_events, ..Framing::default() };
            text.as_bytes().chunks(size).for_each(|bytes| framing.push(bytes));
            framing.finish();
            let all = framing.messages.iter().map(|one| json!([one.at("sse:id"), one.body]));
            assert_eq!(Json::from_iter(all), *expected, "{size}");
        }
    }

    #[test]
    fn only_whole_messages_count_however_the_bytes_are_split() {
        let events = ": hello\n\nid: 4\r\ndata: [1,\r\ndata:2]\r\n\r\ndata: 7\r\rdata: 8\n";
        check(true, events, &json!([["4", [1, 2]], ["4", 7]]));
        let ids = "data: 1\n\nid: 7\n\ndata: 2\n\nid: a\0\ndata: 3\n\nid\ndata: 4\n\n";
        check(true, ids, &json!([[null, 1], ["7", null], ["7", 2], ["7", 3], ["", 4]]));
        check(false, "12\r\n\n34", &json!([[null, 12]]));
        check(false, "[1]\n[2]", &json!([[null, [1]], [null, [2]]]));
    }
}
