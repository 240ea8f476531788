//! The TCP sockets of a host, as Linux lists them.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub(super) struct Socket {
    address: Ipv4Addr,
    port: u16,
    pub is_listening: bool,
    /// The target of the links in `/proc/*/fd`.
    pub name: String,
}

impl Socket {
    pub(crate) fn is_at(&self, address: SocketAddr) -> bool {
        let is_any = self.is_listening && self.address.is_unspecified();
        self.port == address.port() && (is_any || IpAddr::V4(self.address) == address.ip())
    }
}

pub(super) fn name(inode: &str) -> String {
    format!("socket:[{inode}]")
}

/// The TCP sockets of this thread's host. Those of IPv6 are included, because they can carry IPv4.
pub(super) fn sockets() -> Vec<Socket> {
    let tables =
        ["/proc/thread-self/net/tcp", "/proc/thread-self/net/tcp6"].map(fs::read_to_string);
    let lines = tables.iter().flatten().flat_map(|table| table.lines().skip(1));
    lines.filter_map(socket).collect()
}

fn socket(line: &str) -> Option<Socket> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let (address, port) = words.get(1)?.split_once(':')?;
    // The kernel prints the bytes of an address as a number of this machine.
    let address = u32::from_str_radix(address.get(address.len().checked_sub(8)?..)?, 16).ok()?;
    Some(Socket {
        address: address.to_ne_bytes().into(),
        port: u16::from_str_radix(port, 16).ok()?,
        is_listening: *words.get(3)? == "0A",
        name: name(words.get(9)?),
    })
}

/// Where programs listen on this thread's host: `port 80`, or `port 80 of localhost`.
pub(super) fn listeners() -> Vec<String> {
    // Of `::1`, only the last four bytes are kept.
    let place = |socket: Socket| {
        (socket.port, socket.address.is_loopback() || socket.address.to_bits() == 1)
    };
    let all =
        BTreeSet::from_iter(sockets().into_iter().filter(|socket| socket.is_listening).map(place));
    let words =
        |(port, is_local)| format!("port {port}{}", if is_local { " of localhost" } else { "" });
    all.into_iter().map(words).collect()
}
