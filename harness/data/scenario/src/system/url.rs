//! Splits the URLs of a description.
//!
//! They can lack the protocol, and have placeholders or PostgreSQL's lists of hosts. The crate `url`
//! rejects or rewrites those.

/// The parts of a URL or an address, as they are written.
#[derive(Clone, Copy)]
pub struct UrlParts<'a> {
    /// `http` if the URL names none.
    pub protocol: &'a str,
    /// The user with the password.
    pub user: Option<&'a str>,
    /// The host with the port.
    pub address: &'a str,
    /// The path with the query.
    pub path: &'a str,
    /// All that follows the protocol.
    pub(super) rest: &'a str,
}

impl<'a> UrlParts<'a> {
    /// Splits any text.
    pub fn new(url: &'a str) -> Self {
        let (protocol, rest) = url.split_once("://").unwrap_or(("http", url));
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        match authority.rsplit_once('@') {
            Some((user, address)) => Self { protocol, user: Some(user), address, path, rest },
            None => Self { protocol, user: None, address: authority, path, rest },
        }
    }
}
