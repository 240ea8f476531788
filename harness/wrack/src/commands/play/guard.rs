//! Decides who sent a request: it needs a token, a `Host` of this server, and no `Origin` of another site.

use std::net::{IpAddr, SocketAddr};

use hyper::HeaderMap;
use hyper::header::{HOST, ORIGIN};
use hyper::http::uri::Authority;
use wrack_play::Role;

pub struct Guard {
    address: SocketAddr,
    /// The host names of `--allow-host`.
    hosts: Vec<String>,
    tokens: Vec<(Role, String)>,
}

/// Why a request is refused.
#[derive(Debug, PartialEq, Eq)]
pub enum Denial {
    Host,
    Origin,
    Token,
}

impl Guard {
    pub fn new(address: SocketAddr, hosts: &[String], tokens: Vec<(Role, String)>) -> Self {
        Self { address, hosts: hosts.to_vec(), tokens }
    }

    /// The URL of each role.
    pub fn urls(&self) -> Vec<(Role, String)> {
        let authority = match self.hosts.first() {
            Some(host) => format!("{host}:{}", self.address.port()),
            None if self.address.ip().is_unspecified() => {
                format!("localhost:{}", self.address.port())
            }
            None => self.address.to_string(),
        };
        self.tokens
            .iter()
            .map(|(role, token)| (*role, format!("http://{authority}/{token}/")))
            .collect()
    }

    /// The role whose token this is.
    pub fn admit(&self, headers: &HeaderMap, token: &str) -> Result<Role, Denial> {
        let mut hosts = headers.get_all(HOST).iter();
        let host =
            hosts.next().filter(|_| hosts.next().is_none()).and_then(|host| host.to_str().ok());
        let host = host.filter(|host| self.is_own(host)).ok_or(Denial::Host)?;
        // A proxy in front of the server may add TLS.
        let own_origins = [format!("http://{host}"), format!("https://{host}")];
        if headers.get_all(ORIGIN).iter().any(|origin| !own_origins.iter().any(|own| origin == own))
        {
            return Err(Denial::Origin);
        }
        // Hashes of blake3 are compared in constant time.
        let given = blake3::hash(token.as_bytes());
        let found = self.tokens.iter().find(|(_, own)| blake3::hash(own.as_bytes()) == given);
        found.map(|(role, _)| *role).ok_or(Denial::Token)
    }

    /// Another site can point its own name at this machine, but it cannot own an IP address or `localhost`. The port is not
    /// compared, because a tunnel or a container may map it.
    fn is_own(&self, host: &str) -> bool {
        let Some(authority) = host.parse::<Authority>().ok().filter(|_| !host.contains('@')) else {
            return false;
        };
        let name = authority.host();
        let ip = name.trim_matches(['[', ']']).parse::<IpAddr>();
        name.eq_ignore_ascii_case("localhost")
            || self.hosts.iter().any(|allowed| name.eq_ignore_ascii_case(allowed))
            || ip.is_ok_and(|ip| ip.is_loopback() || !self.address.ip().is_loopback())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admit(address: &str, headers: &[(&'static str, &str)], token: &str) -> Result<Role, Denial> {
        let guard = Guard::new(
            address.parse().unwrap(),
            &["day.example".into()],
            vec![(Role::Team, "one".into()), (Role::Facilitator, "two".into())],
        );
        let headers =
            headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
        guard.admit(&headers.collect(), token)
    }

    #[test]
    fn a_request_needs_a_token_and_this_host_and_no_other_origin() {
        let local = |headers: &[_], token| admit("127.0.0.1:80", headers, token);
        for host in ["127.0.0.1:80", "LOCALHOST:9", "[::1]:80", "day.example"] {
            assert_eq!(local(&[("host", host)], "two"), Ok(Role::Facilitator));
        }
        for host in ["localhost.example", "192.0.2.1", "a@localhost", ""] {
            assert_eq!(
                admit("127.0.0.1:80", &[("host", host)], "one"),
                Err(Denial::Host),
                "{host}"
            );
        }
        assert_eq!(admit("0.0.0.0:80", &[("host", "192.0.2.1")], "one"), Ok(Role::Team));
        assert_eq!(local(&[], "one"), Err(Denial::Host));
        assert_eq!(local(&[("host", "localhost")], ""), Err(Denial::Token));
        assert_eq!(
            local(&[("host", "localhost"), ("origin", "http://localhost")], "one"),
            Ok(Role::Team)
        );
        for origin in ["null", "http://localhost:81", "http://other.example"] {
            assert_eq!(
                local(&[("host", "localhost"), ("origin", origin)], "one"),
                Err(Denial::Origin)
            );
        }
    }
}
