//! HTTP/2 and gRPC. Bodies are not shown: in Protocol Buffers, no name tells a password from a value. Source: RFC 9113.

use super::hpack::{self, Field};
use super::{Frame, Protocol, Reading, frames};

pub(super) const PROTOCOL: Protocol = Protocol { request: read, answer: read };

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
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
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;
const FLAGS: u8 = 0x01 | 0x04 | PADDED | PRIORITY;

fn read(bytes: &[u8]) -> Option<Reading> {
    if bytes == PREFACE {
        return Some(Reading::new("HTTP/2 preface"));
    }
    let frames = frames(bytes.strip_prefix(PREFACE).unwrap_or(bytes), 9, body_size)?;
    let blocks = frames.iter().filter(|frame| frame.header[3] == HEADERS).filter_map(block);
    let fields = Vec::from_iter(blocks.flat_map(hpack::fields));
    let label = by_fields(&fields).or_else(|| frames.iter().find_map(grpc_message));
    // The lowest numbers carry the content.
    let kind = frames.iter().map(|frame| usize::from(frame.header[3])).min()?;
    Some(Reading::new(label.unwrap_or_else(|| format!("HTTP/2 {}", TYPES[kind]))))
}

fn body_size(header: &[u8]) -> Option<usize> {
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

/// The compressed fields of a frame of headers.
fn block<'a>(Frame { header, body }: &Frame<'a>) -> Option<&'a [u8]> {
    let has = |flag: u8| usize::from(header[4] & flag != 0);
    let padding = has(PADDED) * usize::from(*body.first()?);
    body.get(has(PADDED) + 5 * has(PRIORITY)..body.len().checked_sub(padding)?)
}

fn by_fields(fields: &[Field]) -> Option<String> {
    let value = |name| fields.iter().find(|field| field.name == name).map(|field| &field.value);
    if let Some(path) = value(":path") {
        let path = path.split('?').next()?;
        return Some(format!("{} {path}", value(":method").map_or("HTTP/2", String::as_str)));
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
