//! Labels the segments of known protocols by their request or answer: `PUT /v3/kv/put`, `SET k0 7`, `200 OK`.
//!
//! Connections are often older than the record, so each segment is read by itself. Many answers are too short to show their
//! protocol: only the requests to a port decide what it speaks. Other segments are labelled by that port.

mod hpack;
mod http;
mod http2;
mod lines;
mod mysql;
mod postgresql;
mod redis;
mod secret;

use std::collections::{BTreeMap, BTreeSet};

use wrack_driver::End;
use wrack_plain_text::text::clip;
use wrack_scenario::Secrets;
use wrack_virtual_time::Segment;

const PROTOCOLS: [Protocol; 7] = [
    http::PROTOCOL,
    http2::PROTOCOL,
    redis::PROTOCOL,
    postgresql::PROTOCOL,
    mysql::PROTOCOL,
    lines::NATS,
    lines::MEMCACHED,
];
/// A port speaks a protocol if at least one of this many segments to it is such a request. Other bytes can look so by chance.
const ONE_OF: usize = 10;
/// A label has at least two words, and more as long as they fit.
const LABEL_CHARS: usize = 40;
const TEXT_CHARS_MAX: usize = 160;

/// Each function returns `None` unless the bytes begin with such a message.
struct Protocol {
    request: fn(&[u8]) -> Option<Reading>,
    answer: fn(&[u8]) -> Option<Reading>,
}

/// What a protocol makes of a segment. It contains no field that is meant for credentials.
#[derive(Default)]
struct Reading {
    label: String,
    /// What else is worth showing, such as a body.
    rest: String,
    /// Whether the rest of the message, or its answer, may contain a secret.
    is_secret: bool,
}

impl Reading {
    fn new(label: impl Into<String>) -> Self {
        Self { label: label.into(), ..Self::default() }
    }

    fn with(self, rest: impl Into<String>) -> Self {
        Self { rest: rest.into(), ..self }
    }

    fn secret(label: &str) -> Self {
        Self { is_secret: true, ..Self::new(label) }
    }

    /// Only the status of an answer. Values begin with a quote or a bracket.
    fn without_values(self) -> Self {
        let status = self.label.split(['"', '[']).next().filter(|status| !status.is_empty());
        Self::secret(status.unwrap_or(secret::HIDDEN))
    }
}

pub(super) struct Labelled {
    pub label: String,
    /// It begins with the label.
    pub text: String,
}

/// A segment of TCP with data.
struct Sent<'a> {
    connection: Connection,
    is_request: bool,
    bytes: &'a [u8],
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Connection {
    client: End,
    server: End,
}

impl<'a> Sent<'a> {
    fn of(Segment { link, port, data, .. }: &'a Segment) -> Option<Self> {
        let data = data.as_ref()?;
        let (from, to) = ((link.0, data.ports[0]), (link.1, data.ports[1]));
        let is_request = to.1 == *port;
        let (client, server) = if is_request { (from, to) } else { (to, from) };
        Some(Self { connection: Connection { client, server }, is_request, bytes: &data.bytes })
    }
}

pub(super) struct Labeller<'a> {
    secrets: &'a Secrets,
    /// The ports that speak any known protocol.
    spoken: BTreeMap<End, Vec<&'static Protocol>>,
    /// The connections that have carried a secret since their last request began.
    confidential: BTreeSet<Connection>,
}

impl<'a> Labeller<'a> {
    pub fn new(segments: &[Segment], secrets: &'a Secrets) -> Self {
        let mut requests = BTreeMap::<End, Vec<&[u8]>>::new();
        for sent in segments.iter().filter_map(Sent::of).filter(|sent| sent.is_request) {
            requests.entry(sent.connection.server).or_default().push(sent.bytes);
        }
        let spoken = requests.into_iter().map(|(server, all)| (server, protocols_of(&all)));
        let spoken = spoken.filter(|(_, protocols)| !protocols.is_empty()).collect();
        Self { secrets, spoken, confidential: BTreeSet::new() }
    }

    /// Takes the segments in the order in which they were sent.
    pub fn label(&mut self, segment: &Segment) -> Labelled {
        let sent = Sent::of(segment).filter(|it| self.spoken.contains_key(&it.connection.server));
        let Some(sent) = sent else { return self.by_port(segment.port, &segment.text) };
        let reading = self.read(&sent);
        if sent.is_request && reading.is_some() {
            self.confidential.remove(&sent.connection);
        }
        let is_confidential = self.confidential.contains(&sent.connection);
        let is_secret = reading.as_ref().is_some_and(|reading| reading.is_secret);
        let labelled = match reading {
            Some(reading) if is_confidential => self.by_reading(&reading.without_values()),
            Some(reading) => self.by_reading(&reading),
            None if is_confidential => self.by_port(segment.port, secret::HIDDEN),
            None => self.by_port(segment.port, &segment.text),
        };
        if is_secret || labelled.text.ends_with(secret::HIDDEN) {
            self.confidential.insert(sent.connection);
        }
        labelled
    }

    fn read(&self, sent: &Sent<'_>) -> Option<Reading> {
        self.spoken[&sent.connection.server].iter().find_map(|protocol| {
            let read = if sent.is_request { protocol.request } else { protocol.answer };
            read(sent.bytes)
        })
    }

    fn by_port(&self, port: u16, text: &str) -> Labelled {
        self.by_reading(&Reading::new(format!("port {port}")).with(text))
    }

    fn by_reading(&self, Reading { label, rest, .. }: &Reading) -> Labelled {
        let text = self.shown(&format!("{label} {rest}"));
        Labelled { label: first_words(&self.shown(label)), text }
    }

    /// Secrets are removed first, because a part of one may not be recognised.
    fn shown(&self, text: &str) -> String {
        let masked = readable(&self.secrets.mask(text));
        match secret::before(&masked) {
            Some(start) => format!("{} {}", clip(start, TEXT_CHARS_MAX), secret::HIDDEN),
            None => clip(&masked, TEXT_CHARS_MAX),
        }
    }
}

fn protocols_of(requests: &[&[u8]]) -> Vec<&'static Protocol> {
    let is_spoken = |protocol: &&Protocol| {
        let mut known = requests.iter().filter(|bytes| (protocol.request)(bytes).is_some());
        known.nth((requests.len() - 1) / ONE_OF).is_some()
    };
    PROTOCOLS.iter().filter(is_spoken).collect()
}

fn first_words(text: &str) -> String {
    let ends = text.match_indices(' ').map(|(end, _)| end).chain([text.len()]);
    let fitting = ends.enumerate().take_while(|(index, end)| *index < 2 || *end <= LABEL_CHARS);
    fitting.last().map_or(text, |(_, end)| &text[..end]).into()
}

/// The words of a text, without the bytes that binary data has between them.
fn readable(text: &str) -> String {
    let is_gap = |c: char| c.is_control() || c.is_whitespace() || c == char::REPLACEMENT_CHARACTER;
    Vec::from_iter(text.split(is_gap).filter(|word| !word.is_empty())).join(" ")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

/// The text before the first CRLF, and the bytes after it.
fn line(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let end = bytes.windows(2).position(|pair| pair == b"\r\n")?;
    Some((str::from_utf8(&bytes[..end]).ok()?, &bytes[end + 2..]))
}

/// A part of a binary protocol.
struct Frame<'a> {
    header: &'a [u8],
    body: &'a [u8],
}

/// Splits bytes into frames whose headers have this size. `body_size` rejects a header with `None`. Only a segment that is
/// too long to end there by choice may end within a frame.
fn frames(
    bytes: &[u8],
    header_size: usize,
    body_size: fn(&[u8]) -> Option<usize>,
) -> Option<Vec<Frame<'_>>> {
    const LONG_BYTES: usize = 1_000;
    let (mut all, mut rest, mut is_cut) = (Vec::new(), bytes, false);
    while let Some((header, after)) = rest.split_at_checked(header_size) {
        let size = body_size(header)?;
        is_cut = size > after.len();
        let (body, after) = after.split_at(size.min(after.len()));
        all.push(Frame { header, body });
        rest = after;
    }
    (bytes.len() >= LONG_BYTES || !all.is_empty() && !is_cut && rest.is_empty()).then_some(all)
}

#[cfg(test)]
mod tests;
