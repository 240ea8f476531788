//! Joins the segments of TCP to messages that people can read.

use std::collections::{BTreeMap, BTreeSet};

use wrack_driver::{End, Transfer};
use wrack_history::NodeIndex;
use wrack_history::duration::MILLISECOND;

/// Segments of one message follow each other within this time.
const TOGETHER_NS: u64 = 50 * MILLISECOND;
const BYTES_MAX: usize = 16 << 10;
/// Header fields of HTTP whose numbers are not those of an application.
const OF_TRANSPORT: [&str; 6] =
    ["content-length", "date", "host", "keep-alive", "server", "user-agent"];

/// What one end of a connection sent before the other end answered, or a line of a log.
#[derive(Debug, Default)]
pub(super) struct Message {
    pub ns: u64,
    pub from: NodeIndex,
    /// `None` for a line of a log.
    pub to: Option<NodeIndex>,
    /// Whether it goes to the end that listens.
    pub is_request: bool,
    /// The first line of a message of HTTP, without the version.
    pub start: String,
    pub fields: Vec<String>,
    pub body: String,
}

/// The messages in order of time.
pub(super) fn of(transfers: &[Transfer]) -> Vec<Message> {
    joined(transfers).iter().map(read).collect()
}

fn connection(Transfer { from, to, .. }: &Transfer) -> [End; 2] {
    [*from.min(to), *from.max(to)]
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
        match last.get(&connection(next)).map(|place| &mut all[*place]).filter(goes_on) {
            Some(open) => open.bytes.extend(&next.bytes),
            None => {
                last.insert(connection(next), all.len());
                all.push(next.clone());
            }
        }
    }
    all
}

fn read(Transfer { ns, from, to, bytes, .. }: &Transfer) -> Message {
    let unframed = without_frames(bytes);
    let text = String::from_utf8_lossy(unframed.as_deref().unwrap_or(bytes));
    // The kernel gives the end that connects a higher port than servers usually have.
    let blank = Message {
        ns: *ns,
        from: from.0.0,
        to: Some(to.0.0),
        is_request: to.1 < from.1,
        ..Message::default()
    };
    let (head, body) = text.split_once("\r\n\r\n").unwrap_or((&text, ""));
    let (first, fields) = head.split_once("\r\n").unwrap_or((head, ""));
    let (start, is_request) = match first.split_once("HTTP/1.") {
        Some(("", status)) => (format!("status{}", status.get(1..).unwrap_or_default()), false),
        Some((request, "0" | "1")) => (request.into(), true),
        _ => return Message { body: readable(&without_lengths(&text)), ..blank },
    };
    let is_kept = |field: &&str| {
        let name = field.split(':').next().unwrap_or_default();
        !OF_TRANSPORT.iter().any(|other| other.eq_ignore_ascii_case(name))
    };
    // The sizes of chunks would look like values.
    let is_chunked = fields.to_lowercase().contains("transfer-encoding: chunked");
    let chunks = is_chunked.then(|| String::from_iter(body.split("\r\n").skip(1).step_by(2)));
    let body = chunks.as_deref().unwrap_or(body);
    let fields = fields.lines().filter(is_kept).map(readable).collect();
    Message { start: readable(&start), fields, body: readable(body), is_request, ..blank }
}

/// In the protocol of PostgreSQL, each message begins with a letter and four bytes of length. `None` for other bytes.
fn without_frames(mut bytes: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::new();
    while let Some((letter, rest)) = bytes.split_first() {
        let length = u32::from_be_bytes(*rest.first_chunk()?) as usize;
        text.extend([&[0, *letter, 0], rest.get(4..length)?].concat());
        bytes = &rest[length..];
    }
    Some(text)
}

/// In the protocol of Redis, each list and each text follows a line with its length.
fn without_lengths(text: &str) -> String {
    let is_length =
        |line: &str| line.strip_prefix(['*', '$']).is_some_and(|it| it.parse::<u32>().is_ok());
    Vec::from_iter(text.split("\r\n").filter(|line| !is_length(line))).join(" ")
}

/// The words of a text, without the bytes that binary protocols have between them.
fn readable(text: &str) -> String {
    let is_gap = |c: char| c.is_control() || c.is_whitespace() || c == char::REPLACEMENT_CHARACTER;
    Vec::from_iter(text.split(is_gap).filter(|word| !word.is_empty())).join(" ")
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
        let all = Vec::from_iter(of(&transfers).iter().map(told));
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
