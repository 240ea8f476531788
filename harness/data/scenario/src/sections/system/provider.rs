//! Reads a kind that stands in for an outside API: `provides`, `idempotency_key` and `answers`.

use super::{KIND_KEYS, exclude, judge_names, kinds};
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::system::{KeyPlace, Kind, Provider, Start};
use crate::value;

pub(crate) const PROVIDES: Key = Key::optional(
    "provides",
    form::PLAIN_WORDS,
    "In the place of `command`: the URL of an outside API, such as `https://api.example.com`, \
     which Wrack mocks.",
);
const IDEMPOTENCY_KEY: Key = Key::optional(
    "idempotency_key",
    form::PLAIN_WORDS,
    "Where its calls have their idempotency key: `header.NAME`, `query.NAME` or `body.PATH`; the \
     usual header fields if absent.",
);
const ANSWERS: Key = Key::optional(
    "answers",
    Form::Map(&Form::Text),
    "The bodies of its answers, by requests such as `POST /v1/charges`. {id} is the identifier of \
     the call.",
);
pub(crate) const TABLE: Table = Table::of(&[PROVIDES, IDEMPOTENCY_KEY, ANSWERS]);

/// `item` is the value of `provides`.
pub(super) fn read(fields: &mut Fields, item: &Item, kind: Kind) -> Option<Kind> {
    let why = ("is for members that run a program", "Wrack itself serves this");
    exclude(fields, &[&KIND_KEYS[..], &[kinds::SETUP.name]].concat(), item, why);
    let idempotency_key = fields.parse(IDEMPOTENCY_KEY, key_place);
    let mut provider = fields
        .keep(PROVIDES.name, server(item))
        .map(|server| Provider { idempotency_key, ..server });
    let mut section = fields.section(ANSWERS.name);
    for (pattern, span, item) in section.entries() {
        let is_word = |word: &str| word.starts_with(['/', '*']) || word == word.to_uppercase();
        if !pattern.split_whitespace().all(is_word) || pattern.contains('?') {
            let mistake = ParseError::new(span, "not a request", "expected a method and a path");
            section.report(mistake.help("such as \"POST /v1/charges\", without a query"));
        }
        let body =
            value::text(item).and_then(|body| judge_names(body, item, &["id"]).map(|()| body));
        if let Some((provider, body)) = provider.as_mut().zip(section.keep(pattern, body)) {
            provider.answers.insert(pattern.into(), body.into());
        }
    }
    let ports = vec![provider.as_ref()?.port];
    // It can take the place of a service, of which only the names stay.
    let start = Start { after: kind.start.after, aliases: kind.start.aliases, ..Start::default() };
    Some(Kind { name: kind.name, members: 0..1, ports, provider, start, ..Kind::default() })
}

fn server(item: &Item) -> Result<Provider, ParseError> {
    let url = value::words(item)?;
    let mistake =
        |title: &str| ParseError::new(item.span(), title, "such as \"https://api.example.com\"");
    let has_tls = url.starts_with("https://");
    let (scheme, usual_port) = if has_tls { ("https://", "443") } else { ("http://", "80") };
    let server = url.strip_prefix(scheme).unwrap_or(&url).trim_end_matches('/');
    let (host, port) = server.split_once(':').unwrap_or((server, usual_port));
    let is_name = host.contains(|c: char| c.is_ascii_alphabetic())
        && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
        && host != "localhost";
    let port = port.parse().ok().filter(|port| is_name && *port > 0);
    let port =
        port.ok_or_else(|| mistake("expected the name of a host, with a port or without"))?;
    Ok(Provider { host: host.to_ascii_lowercase(), port, has_tls, ..Provider::default() })
}

fn key_place(item: &Item) -> Result<KeyPlace, ParseError> {
    match value::words(item)?.split_once('.').filter(|(_, name)| !name.is_empty()) {
        Some(("header", name)) => Ok(KeyPlace::Header(name.into())),
        Some(("query", name)) => Ok(KeyPlace::Query(name.into())),
        Some(("body", path)) => Ok(KeyPlace::Body(path.into())),
        _ => {
            let label = "expected `header.NAME`, `query.NAME` or `body.PATH`";
            Err(ParseError::new(item.span(), "not a part of a request", label))
        }
    }
}
