//! HTTP/1. Header fields are never shown: any of them can carry credentials. Source: RFC 9112.

use super::{Protocol, Reading, line, text};

pub(super) const PROTOCOL: Protocol = Protocol { request, answer };

fn request(bytes: &[u8]) -> Option<Reading> {
    let (first, _) = line(bytes)?;
    let start = first.strip_suffix(" HTTP/1.1").or(first.strip_suffix(" HTTP/1.0"))?;
    let (label, query) = start.split_at(start.find('?').unwrap_or(start.len()));
    Some(with_body(Reading::new(label).with(query), bytes))
}

fn answer(bytes: &[u8]) -> Option<Reading> {
    let (first, _) = line(bytes)?;
    let status = first.strip_prefix("HTTP/1.1 ").or(first.strip_prefix("HTTP/1.0 "))?;
    Some(with_body(Reading::new(status), bytes))
}

fn with_body(reading: Reading, bytes: &[u8]) -> Reading {
    match text(bytes).split_once("\r\n\r\n") {
        Some((_, body)) => Reading { rest: format!("{} {body}", reading.rest), ..reading },
        // The next segment has more fields.
        None => Reading { is_secret: true, ..reading },
    }
}
