//! Reads `ready`. A URL that no member can serve would otherwise show only at the end of `starts_within`.

use super::filled;
use crate::fields::{Fields, Item};
use crate::form;
use crate::key::Key;
use crate::parse_error::ParseError;
use crate::suggestion::position;
use crate::system::{Kind, PROTOCOLS, UrlParts};

pub(crate) const READY: Key =
    Key::optional("ready", form::PLAIN_WORDS, "A URL that a member serves as soon as it is ready.");

/// `kind` is absent for members that already run.
pub(super) fn read(fields: &mut Fields, kind: Option<&Kind>, names: &[&str]) -> Option<String> {
    fields.parse(READY, |item: &Item| {
        let url = filled(item, names)?;
        let wrong = |label| {
            let help =
                "write a URL such as \"http://{address}:8080/health\" or \"tcp://{address}:5672\"";
            ParseError::new(item.span(), "no member can serve this URL", label).help(help)
        };
        let parts = UrlParts::new(url.trim());
        if [parts.protocol, parts.address].iter().any(|part| part.contains(' ')) {
            return Err(wrong("looks like a command"));
        }
        position("protocol", parts.protocol, item.span(), &[&PROTOCOLS[..], &["tcp"]].concat())?;
        mistake(parts, kind, names).map(wrong).map_or(Ok(url), Err)
    })
}

fn mistake(
    UrlParts { protocol, address, .. }: UrlParts<'_>,
    kind: Option<&Kind>,
    names: &[&str],
) -> Option<&'static str> {
    // Lists of hosts, IPv6, and PostgreSQL's hosts in the query are left to the client.
    if address.contains([',', '['])
        || address.contains("{each")
        || address.is_empty() && protocol.starts_with("postgres")
    {
        return None;
    }
    let (host, port) =
        address.split_once(':').map_or((address, None), |(host, port)| (host, Some(port)));
    let is_port = |port: &str| port.contains('{') || port.parse::<std::num::NonZeroU16>().is_ok();
    match port {
        _ if host.is_empty() => Some("has no host"),
        _ if kind.is_some_and(|kind| !may_resolve(host, kind, names)) => {
            Some("its host is no member")
        }
        Some(port) if !is_port(port) => Some("needs a port from 1 to 65535"),
        // The address of a member that already runs can contain the port.
        None if protocol == "tcp" && (kind.is_some() || !host.contains('{')) => Some("has no port"),
        _ => None,
    }
}

/// Members are numbered behind the name of their kind, and the name of a container begins with that of its project.
fn may_resolve(host: &str, kind: &Kind, names: &[&str]) -> bool {
    let unnumbered = host.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches('-');
    let own =
        kind.start.aliases.iter().map(String::as_str).chain([kind.name.as_str(), "n", "localhost"]);
    let mut known = own.chain(names.iter().copied()).filter(|name| !name.is_empty());
    host.contains(['.', '{', '%'])
        || known.any(|name| {
            host.eq_ignore_ascii_case(name)
                || format!("-{unnumbered}").ends_with(&format!("-{name}"))
        })
}
