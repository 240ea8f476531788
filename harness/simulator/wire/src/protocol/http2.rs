//! HTTP/2 and gRPC. Bodies are not shown: in Protocol Buffers, no name tells a password from a value. Source: RFC 9113.

use super::{Frame, Protocol, Reading, frames, text};

pub(super) const PROTOCOL: Protocol = Protocol { request: read, answer: read };

/// A name and its value.
pub(crate) type Field = (Vec<u8>, Vec<u8>);

pub(crate) const HEADER_BYTES: usize = 9;
pub(crate) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The types of frames, by their numbers.
const TYPES: [&str; 10] = [
    "DATA",
    "HEADERS",
    "PRIORITY",
    "RST_STREAM",
    "SETTINGS",
    "PUSH_PROMISE",
    "PING",
    "GOAWAY",
    "WINDOW_UPDATE",
    "CONTINUATION",
];
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const PUSH_PROMISE: u8 = 5;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 0x01;
pub(crate) const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;
const FLAGS: u8 = END_STREAM | END_HEADERS | PADDED | PRIORITY;

/// Reads frames without their fields, which need the earlier ones of their connection.
pub(crate) fn read(bytes: &[u8]) -> Option<Reading> {
    if bytes == PREFACE {
        return Some(Reading::new("HTTP/2 preface"));
    }
    let frames = frames(bytes.strip_prefix(PREFACE).unwrap_or(bytes), HEADER_BYTES, body_size)?;
    let label = frames.iter().find_map(grpc_message);
    // The lowest numbers carry the content.
    let kind = frames.iter().map(|frame| usize::from(frame.header[3])).min()?;
    Some(
        Reading::new(label.unwrap_or_else(|| format!("HTTP/2 {}", TYPES[kind])))
            .with_unnamed_values(),
    )
}

pub(crate) fn body_size(header: &[u8]) -> Option<usize> {
    let &[0, high, low, kind, flags, stream @ ..] = <&[u8; 9]>::try_from(header).ok()? else {
        return None;
    };
    let size = usize::from(u16::from_be_bytes([high, low]));
    let is_of_stream = stream != [0; 4];
    let fits = match *TYPES.get(usize::from(kind))? {
        "SETTINGS" => !is_of_stream && size.is_multiple_of(6),
        "PING" => !is_of_stream && size == 8,
        "GOAWAY" => !is_of_stream && size >= 8,
        "WINDOW_UPDATE" => size == 4,
        _ => is_of_stream,
    };
    (fits && flags & !FLAGS == 0 && stream[0] == 0).then_some(size)
}

pub(crate) fn has_fields(header: &[u8]) -> bool {
    matches!(header[3], HEADERS | PUSH_PROMISE | CONTINUATION)
}

/// The compressed fields of a frame that has some.
pub(crate) fn fragment<'a>(Frame { header, body }: &Frame<'a>) -> Option<&'a [u8]> {
    let has = |flag: u8| usize::from(header[4] & flag != 0);
    let padding = has(PADDED) * usize::from(body.first().copied().unwrap_or(0));
    let start = has(PADDED) + 5 * has(PRIORITY) + 4 * usize::from(header[3] == PUSH_PROMISE);
    body.get(start..body.len().checked_sub(padding)?)
}

/// The request or the status that these fields contain.
pub(crate) fn label(fields: &[Field]) -> Option<String> {
    let value = |wanted: &str| {
        fields.iter().find(|(name, _)| name == wanted.as_bytes()).map(|(_, value)| text(value))
    };
    if let Some(path) = value(":path") {
        let path = path.split('?').next()?;
        return Some(format!("{} {path}", value(":method").as_deref().unwrap_or("HTTP/2")));
    }
    let grpc = value("grpc-status").map(|status| format!("grpc-status {status}"));
    grpc.or_else(|| Some(format!("HTTP/2 {}", value(":status").or(value(":method"))?)))
}

/// A message of gRPC follows a flag and its size.
fn grpc_message(Frame { header, body }: &Frame<'_>) -> Option<String> {
    let ([flag, size @ ..], message) = body.split_first_chunk::<5>()?;
    let is_whole = u32::from_be_bytes(*size) as usize == message.len();
    (header[3] == DATA && *flag <= 1 && is_whole).then(|| "gRPC message".into())
}
