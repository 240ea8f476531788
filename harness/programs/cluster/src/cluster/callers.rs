//! Finds the member that opened a connection to a proxy which several members use.
//!
//! A member with an address of its own is known by that. On one machine, the member is the process that owns the
//! socket and also listens at the member's address. Only Linux shows that. It takes some milliseconds, so it suits
//! members that keep their connections open.

use std::fs;
use std::net::SocketAddr;

use super::sockets::{Socket, name, sockets};

/// The kernel lists its sockets page by page, and skips some if others are closed meanwhile.
const LOOKS: usize = 3;

/// The process that opened a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Caller {
    Member(usize),
    /// A process that is no member.
    Other,
    /// It has closed the connection already.
    Gone,
    /// It runs on another machine, in a container, or as another user.
    Hidden,
}

/// Finds the process that connected from an address. `members` are the addresses at which they listen.
pub(crate) fn caller(from: SocketAddr, members: &[SocketAddr]) -> Caller {
    let mut hosts = members.iter().enumerate().filter(|(_, member)| member.ip() == from.ip());
    if let (Some((member, _)), None) = (hosts.next(), hosts.next()) {
        return Caller::Member(member);
    }
    let with_own = |sockets: Vec<Socket>| {
        let is_own = |socket: &&Socket| {
            socket.is_at(from) && !socket.is_listening && socket.name != name("0")
        };
        let own = sockets.iter().find(is_own)?.name.clone();
        Some((own, sockets))
    };
    let Some((own, sockets)) = (0..LOOKS).find_map(|_| with_own(sockets())) else {
        return if from.ip().is_loopback() { Caller::Gone } else { Caller::Hidden };
    };
    let Some(owned) = owner(&own) else { return Caller::Hidden };
    let listens = |member: &SocketAddr| {
        let mut own =
            sockets.iter().filter(|socket| socket.is_listening && owned.contains(&socket.name));
        own.any(|socket| socket.is_at(*member))
    };
    members.iter().position(listens).map_or(Caller::Other, Caller::Member)
}

/// The names of all sockets of the process that owns this one.
fn owner(socket: &str) -> Option<Vec<String>> {
    let processes = fs::read_dir("/proc").ok()?.flatten();
    let sockets = processes.filter_map(|process| {
        let files = fs::read_dir(process.path().join("fd")).ok()?.flatten();
        let names = files.filter_map(|file| fs::read_link(file.path()).ok());
        Some(names.map(|name| name.display().to_string()).collect::<Vec<_>>())
    });
    sockets.into_iter().find(|names| names.iter().any(|name| name == socket))
}

#[cfg(test)]
mod tests {
    use std::net::{SocketAddr, TcpListener, TcpStream};

    use super::{Caller, caller};

    #[test]
    #[cfg(target_os = "linux")]
    fn a_caller_is_the_process_that_listens_at_the_address_of_a_member() {
        let member = TcpListener::bind("127.0.0.1:0").unwrap();
        let member = member.local_addr().map(|address| (address, member)).unwrap();
        let connection = TcpStream::connect(member.0).unwrap();
        let from = connection.local_addr().unwrap();
        let [unused, elsewhere, neighbour] =
            ["127.0.0.1:1", "192.0.2.1:7", "192.0.2.1:80"].map(|text| text.parse().unwrap());
        let check = |from: SocketAddr, members: &[SocketAddr], expected| {
            assert_eq!(caller(from, members), expected, "{from} {members:?}");
        };
        check(from, &[unused, member.0], Caller::Member(1));
        check(from, &[unused, unused], Caller::Other);
        check(unused, &[unused, unused], Caller::Gone);
        check(elsewhere, &[unused, unused], Caller::Hidden);
        check(elsewhere, &[unused, neighbour], Caller::Member(1));
    }
}
