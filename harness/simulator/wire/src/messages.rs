//! Joins the segments of TCP to messages that people can read.

use std::collections::{BTreeMap, BTreeSet};

use wrack_history::NodeIndex;
use wrack_history::duration::MILLISECOND;
use wrack_redaction::{HIDDEN, Redactor, is_ordinary};
use wrack_sim::driver::{End, Transfer};

use crate::decoder::{Decoded, Decoder, Segment, connection};
use crate::protocol::http::{self, HttpMessage};
use crate::protocol::{content, readable};

/// Segments of one message follow each other within this time.
const TOGETHER_NS: u64 = 50 * MILLISECOND;
const BYTES_MAX: usize = 16 << 10;
/// Header fields of HTTP whose numbers are not those of an application.
const OF_TRANSPORT: [&str; 6] =
    ["content-length", "date", "host", "keep-alive", "server", "user-agent"];

/// What one end of a connection sent before the other end answered, or a line of a log.
///
/// It has the true text: show only what [`masked`](Self::masked) returns.
#[derive(Debug, Default)]
pub struct Message {
    /// Nanoseconds since the run began.
    pub ns: u64,
    pub from: NodeIndex,
    /// `None` for a line of a log.
    pub to: Option<NodeIndex>,
    /// Whether it goes to the end that listens.
    pub is_request: bool,
    /// The first line of a message of HTTP, without the version.
    pub start: String,
    /// The header fields that an application has set.
    pub fields: Vec<String>,
    /// The words of its body, or of all its bytes in other protocols than HTTP.
    pub body: String,
    /// Whether its body can have a secret that no name announces.
    pub is_confidential: bool,
}

impl Message {
    /// The message without secrets. A confidential body keeps names, ordinary words and this value.
    #[must_use]
    pub fn masked(&self, redactor: &Redactor, value: &str) -> Self {
        let mut body = match self.to {
            Some(_) => redactor.mask_message(&self.body),
            None => redactor.mask(&self.body),
        };
        if self.is_confidential {
            body = only_ordinary(&body, value);
        }
        let fields = self.fields.iter().map(|field| redactor.mask(field)).collect();
        Self { start: redactor.mask_message(&self.start), fields, body, ..*self }
    }
}

fn only_ordinary(text: &str, value: &str) -> String {
    let is_between = |c: char| " \"',:{}[]()".contains(c);
    let mut shown = String::new();
    let mut rest = text;
    for piece in text.split_inclusive(is_between) {
        let word = piece.trim_end_matches(is_between);
        let is_name = rest[word.len()..].starts_with("\":");
        let is_kept = is_name || value.contains(word) || is_ordinary(word);
        shown.extend([if is_kept { word } else { HIDDEN }, &piece[word.len()..]]);
        rest = &rest[piece.len()..];
    }
    shown
}

/// The messages in order of time.
pub fn messages(transfers: &[Transfer]) -> Vec<Message> {
    let joined = joined(transfers);
    let segments = Vec::from_iter(joined.iter().map(segment));
    let mut decoder = Decoder::new(segments.iter().copied());
    let timed = joined.iter().map(|transfer| transfer.ns).zip(&segments);
    timed.map(|(ns, segment)| read(ns, segment, decoder.decode(segment))).collect()
}

fn segment(Transfer { from, to, number, bytes, .. }: &Transfer) -> Segment<'_> {
    // The kernel gives the end that connects a higher port than servers usually have.
    let is_request = http::parse(bytes).map_or(to.1 < from.1, |message| message.is_request);
    Segment { from: *from, to: *to, is_request, number: *number, bytes }
}

/// A transfer for each message. What TCP has sent again counts once.
fn joined(transfers: &[Transfer]) -> Vec<Transfer> {
    let (mut all, mut known) = (Vec::<Transfer>::new(), BTreeSet::new());
    let mut last = BTreeMap::<[End; 2], usize>::new();
    for next in transfers.iter().filter(|one| known.insert((one.from, one.to, one.number))) {
        let goes_on = |open: &&mut Transfer| {
            (open.from, open.number.wrapping_add(open.bytes.len() as u32))
                == (next.from, next.number)
                && next.ns <= open.ns + TOGETHER_NS
                && open.bytes.len() < BYTES_MAX
        };
        let connection = connection(next.from, next.to);
        match last.get(&connection).map(|place| &mut all[*place]).filter(goes_on) {
            Some(open) => open.bytes.extend(&next.bytes),
            None => {
                last.insert(connection, all.len());
                all.push(next.clone());
            }
        }
    }
    all
}

fn read(ns: u64, segment: &Segment<'_>, Decoded { reading, is_confidential }: Decoded) -> Message {
    let blank = Message {
        ns,
        from: segment.from.0.0,
        to: Some(segment.to.0.0),
        is_request: segment.is_request,
        is_confidential: is_confidential
            || reading.is_some_and(|reading| reading.is_secret || reading.has_unnamed_values),
        ..Message::default()
    };
    let Some(HttpMessage { is_request, start, fields, body }) = http::parse(segment.bytes) else {
        return Message { body: content(segment.bytes), ..blank };
    };
    let is_kept = |field: &&String| {
        let name = field.split(':').next().unwrap_or_default();
        !OF_TRANSPORT.iter().any(|other| other.eq_ignore_ascii_case(name))
    };
    Message {
        start: readable(&format!("{} {start}", if is_request { "" } else { "status" })),
        fields: fields.iter().filter(is_kept).map(|field| readable(field)).collect(),
        body: readable(&body.unwrap_or_default()),
        ..blank
    }
}

#[cfg(test)]
mod tests {
    use wrack_sim::NodeId;

    use super::*;

    #[test]
    fn a_message_is_whole_and_counts_once() {
        let (client, asker, server) = ((NodeId(0), 40_000), (NodeId(0), 40_001), (NodeId(1), 80));
        let head = "POST /a HTTP/1.1\r\nContent-Length: 1\r\nKey: k\r\n\r\n";
        let transfers = [
            (client, server, 0, head),
            (asker, server, 0, "GET /twice HTTP/1.1\r\n\r\n"),
            (client, server, head.len(), "7"),
            (client, server, head.len(), "7"),
            (
                server,
                client,
                0,
                "HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            ),
            (client, server, head.len() + 1, "Q\0\0\0\x22select 7 from a_table_of_shop\0"),
            (server, asker, 0, "*2\r\n$1\r\n*\r\n$2\r\n68\r\n"),
        ];
        let transfers = transfers.map(|(from, to, number, text)| Transfer {
            ns: 0,
            from,
            to,
            number: number as u32,
            bytes: text.into(),
        });
        let told = |one: &Message| format!("{}|{}|{}", one.start, one.fields.concat(), one.body);
        let all = Vec::from_iter(messages(&transfers).iter().map(told));
        assert_eq!(
            all,
            [
                "POST /a|Key: k|7",
                "GET /twice||",
                "status 201 Created|Transfer-Encoding: chunked|ok",
                "||Q select 7 from a_table_of_shop",
                "||* 68"
            ]
        );
    }
}
