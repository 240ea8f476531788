//! HTTP/1. Labels have no header fields: any of them can carry credentials. Source: RFC 9112.

use super::{Protocol, Reading, line, text};

pub(super) const PROTOCOL: Protocol = Protocol { request, answer };

/// The beginning of a request or an answer.
pub(crate) struct HttpMessage<'a> {
    pub is_request: bool,
    /// The first line without the version.
    pub start: &'a str,
    pub fields: Vec<String>,
    /// `None` if the next segment has more fields.
    pub body: Option<String>,
}

pub(crate) fn parse(bytes: &[u8]) -> Option<HttpMessage<'_>> {
    let (first, _) = line(bytes)?;
    let request = first.strip_suffix(" HTTP/1.1").or(first.strip_suffix(" HTTP/1.0"));
    let start = request.or(first.strip_prefix("HTTP/1.1 ")).or(first.strip_prefix("HTTP/1.0 "))?;
    let text = text(bytes);
    let mut parts = text.splitn(2, "\r\n\r\n");
    let fields = Vec::from_iter(parts.next()?.lines().skip(1).map(str::to_owned));
    let mut body = parts.next().map(str::to_owned);
    // The sizes of chunks would look like values.
    if fields.iter().any(|field| field.eq_ignore_ascii_case("transfer-encoding: chunked")) {
        body = body.map(|body| body.split("\r\n").skip(1).step_by(2).collect());
    }
    Some(HttpMessage { is_request: request.is_some(), start, fields, body })
}

fn request(bytes: &[u8]) -> Option<Reading> {
    parse(bytes).filter(|message| message.is_request).map(reading)
}

fn answer(bytes: &[u8]) -> Option<Reading> {
    parse(bytes).filter(|message| !message.is_request).map(reading)
}

fn reading(HttpMessage { start, body, .. }: HttpMessage<'_>) -> Reading {
    let (label, query) = start.split_at(start.find('?').unwrap_or(start.len()));
    match body {
        Some(body) => Reading::new(label).with(format!("{query} {body}")),
        None => Reading::secret(label).with(query),
    }
}
