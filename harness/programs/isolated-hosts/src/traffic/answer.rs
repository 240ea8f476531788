//! Reads whether an answer reports a failure, and whether more of it must follow.
//!
//! Sources: RFC 9112, section 6.3, and the protocol descriptions of Redis, PostgreSQL and MySQL.

use super::IncidentKind;

/// Longer error codes are cut off, so that a summary stays small.
const CODE_BYTES_MAX: usize = 8;
const LAST_CHUNK: &[u8] = b"0\r\n\r\n";

/// The part of an HTTP body that has not arrived yet.
#[derive(Clone, Copy)]
pub(super) enum Body {
    Bytes(usize),
    Chunks,
}

impl Body {
    /// What is still missing after these bytes.
    pub fn after(self, bytes: &[u8]) -> Option<Self> {
        match self {
            Self::Bytes(count) => (count > bytes.len()).then(|| Self::Bytes(count - bytes.len())),
            Self::Chunks => (!bytes.ends_with(LAST_CHUNK)).then_some(Self::Chunks),
        }
    }
}

/// Reads the first bytes of an answer.
pub(super) fn read(bytes: &[u8], is_head_request: bool) -> (Option<IncidentKind>, Option<Body>) {
    let Some(status) = http_status(bytes) else { return (of_database(bytes), None) };
    let incident = match status {
        408 | 429 | 500.. => Some(server_error(status.to_string().as_bytes())),
        400.. => Some(IncidentKind::ClientError),
        _ => error_in_body(bytes),
    };
    let has_body = !is_head_request && !matches!(status, ..200 | 204 | 304);
    (incident, missing_body(bytes).filter(|_| has_body))
}

/// GraphQL and JSON-RPC report failures with the status 200.
pub(super) fn error_in_body(bytes: &[u8]) -> Option<IncidentKind> {
    let value = after(bytes, b"\"errors\":").or_else(|| after(bytes, b"\"error\":"))?;
    let is_empty = |empty: &&str| value.trim_ascii_start().starts_with(empty.as_bytes());
    (!["null", "false", "[]", "\"\""].iter().any(is_empty)).then(|| server_error(b"error"))
}

fn http_status(bytes: &[u8]) -> Option<u16> {
    str::from_utf8(bytes.strip_prefix(b"HTTP/1.")?.get(2..5)?).ok()?.parse().ok()
}

fn missing_body(bytes: &[u8]) -> Option<Body> {
    let body = after(bytes, b"\r\n\r\n")?;
    let head = String::from_utf8_lossy(&bytes[..bytes.len() - body.len()]).to_ascii_lowercase();
    let field = |name: &str| head.lines().find_map(|line| line.strip_prefix(name));
    if field("transfer-encoding:").is_some() {
        return Body::Chunks.after(body);
    }
    Body::Bytes(field("content-length:")?.trim().parse().ok()?).after(body)
}

fn of_database(bytes: &[u8]) -> Option<IncidentKind> {
    if let Some(fields) = after(bytes, b"SERROR\0").or_else(|| after(bytes, b"SFATAL\0")) {
        return Some(server_error(after(fields, b"\0C").unwrap_or_default()));
    }
    match bytes {
        // Redis. Each command of a pipeline has an answer of its own.
        [b'-', error @ .., b'\r', b'\n'] => Some(server_error(error)),
        [b'+' | b':' | b'$' | b'*' | b'_' | b'%' | b'~' | b'#' | b',', .., b'\r', b'\n'] => {
            let error = after(bytes, b"\r\n-");
            error.filter(|rest| rest.first().is_some_and(u8::is_ascii_uppercase)).map(server_error)
        }
        // PostgreSQL declines encryption, asks for a password, or is ready for the next query.
        [b'N'] | [b'R', 0, 0, 0, ..] | [.., b'Z', 0, 0, 0, 5, _] => None,
        // MySQL begins with the length of a packet and its number.
        [_, _, 0, _, 0xff, low, high, ..] => {
            Some(server_error(u16::from_le_bytes([*low, *high]).to_string().as_bytes()))
        }
        [length @ 1..=255, 0, 0, _, packet @ ..] if packet.len() >= usize::from(*length) => None,
        _ => Some(IncidentKind::Unreadable),
    }
}

/// The error whose code is the first word of these bytes.
fn server_error(bytes: &[u8]) -> IncidentKind {
    let word = bytes.iter().take_while(|byte| byte.is_ascii_alphanumeric()).take(CODE_BYTES_MAX);
    IncidentKind::ServerError(word.map(|byte| char::from(*byte)).collect())
}

/// The bytes behind the first occurrence of a mark.
fn after<'a>(bytes: &'a [u8], mark: &[u8]) -> Option<&'a [u8]> {
    let start = bytes.windows(mark.len()).position(|window| window == mark)?;
    Some(&bytes[start + mark.len()..])
}

/// Whether an HTTP request asks the server to close the connection after its answer.
pub(super) fn asks_to_close(request: &[u8]) -> bool {
    const HEADER: &[u8] = b"\r\nconnection: close\r\n";
    request.windows(HEADER.len()).any(|part| part.eq_ignore_ascii_case(HEADER))
}
