//! The known protocols, and what their readers share.

pub(crate) mod http;
pub(crate) mod http2;
mod lines;
mod mysql;
mod postgresql;
mod redis;

pub(crate) const PROTOCOLS: [Protocol; 7] = [
    http::PROTOCOL,
    http2::PROTOCOL,
    redis::PROTOCOL,
    postgresql::PROTOCOL,
    mysql::PROTOCOL,
    lines::NATS,
    lines::MEMCACHED,
];

/// Each function returns `None` unless the bytes begin with such a message.
pub(crate) struct Protocol {
    pub request: fn(&[u8]) -> Option<Reading>,
    pub answer: fn(&[u8]) -> Option<Reading>,
}

/// What a protocol makes of a segment. It contains no field that is meant for credentials.
#[derive(Default)]
pub(crate) struct Reading {
    pub label: String,
    /// What else is worth showing, such as a body.
    rest: String,
    /// Whether the rest of the message, or its answer, may contain a secret.
    pub is_secret: bool,
    /// Whether its bytes have values without names, so that nothing tells a password from the others.
    pub has_unnamed_values: bool,
}

impl Reading {
    pub fn new(label: impl Into<String>) -> Self {
        Self { label: label.into(), ..Self::default() }
    }

    fn with(self, rest: impl Into<String>) -> Self {
        Self { rest: rest.into(), ..self }
    }

    fn secret(label: &str) -> Self {
        Self { is_secret: true, ..Self::new(label) }
    }

    pub(crate) fn with_unnamed_values(self) -> Self {
        Self { has_unnamed_values: true, ..self }
    }

    pub fn text(&self) -> String {
        format!("{} {}", self.label, self.rest)
    }
}

/// All words in these bytes, without the lengths that would look like values.
pub(crate) fn content(bytes: &[u8]) -> String {
    readable(&postgresql::content(bytes).unwrap_or_else(|| redis::without_lengths(&text(bytes))))
}

/// The words of a text, without the bytes that binary data has between them.
pub(crate) fn readable(text: &str) -> String {
    let is_gap = |c: char| c.is_control() || c.is_whitespace() || c == char::REPLACEMENT_CHARACTER;
    Vec::from_iter(text.split(is_gap).filter(|word| !word.is_empty())).join(" ")
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

/// The text before the first CRLF, and the bytes after it.
fn line(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let end = bytes.windows(2).position(|pair| pair == b"\r\n")?;
    Some((str::from_utf8(&bytes[..end]).ok()?, &bytes[end + 2..]))
}

/// A part of a binary protocol.
pub(crate) struct Frame<'a> {
    pub header: &'a [u8],
    pub body: &'a [u8],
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
