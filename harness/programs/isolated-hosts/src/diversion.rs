//! Sends the connections that other members open to a member to one port of its host, as `REDIRECT` of Linux would.
//!
//! The switch changes the port in each segment of such a connection, on its way in and on its way back.
//!
//! The relay at that port reaches the member through a hairpin: it connects to the address of the caller, and the switch returns
//! these segments to the host with their addresses swapped. So the member sees the caller's address and port.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek};
use std::net::{Ipv4Addr, SocketAddrV4};

use crate::port::PREAMBLE;
use crate::reset::{ACK, ETHERNET, HEADER, SYN, TCP, checksum};

/// The flag in the preamble of a frame whose checksum does not cover the segment yet.
const NEEDS_CHECKSUM: u8 = 1;
/// The offsets of fields in the header of TCP.
const FROM_PORT: usize = 0;
const TO_PORT: usize = 2;
const CHECKSUM: usize = 16;

/// The offset in a frame of the addresses of its sender and its receiver.
const ADDRESSES: usize = PREAMBLE + ETHERNET + 12;

/// A frame between a relay and its member.
pub(crate) struct Hairpinned {
    pub frame: Vec<u8>,
    pub caller: Ipv4Addr,
    pub is_for_member: bool,
}

/// The diversions of all hosts, by their addresses.
#[derive(Default)]
pub(crate) struct Diversions(pub BTreeMap<Ipv4Addr, Diversion>);

pub(crate) struct Diversion {
    port: u16,
    callers: Vec<Ipv4Addr>,
    /// The lists of the host's sockets.
    sockets: Vec<File>,
    /// The port that each caller has asked for.
    pub meant: BTreeMap<SocketAddrV4, u16>,
    /// For what a port of the host sends to a caller, the port of the host that gets it instead, and whether that is the member's.
    hairpins: BTreeMap<(u16, SocketAddrV4), (u16, bool)>,
}

impl Diversion {
    /// For the host that this thread has entered.
    pub fn new(port: u16, callers: Vec<Ipv4Addr>) -> io::Result<Self> {
        let mut sockets = vec![File::open("/proc/thread-self/net/tcp")?];
        sockets.extend(File::open("/proc/thread-self/net/tcp6"));
        Ok(Self { port, callers, sockets, meant: BTreeMap::new(), hairpins: BTreeMap::new() })
    }

    /// Source: proc_net(5). Listening sockets come first, and have the state `0A`.
    fn is_served(&self, address: SocketAddrV4) -> bool {
        // An address of IPv6 that includes one of IPv4 ends like that.
        let endings = [0, u32::from_ne_bytes(address.ip().octets())]
            .map(|ip| format!("{ip:08X}:{:04X}", address.port()));
        let is_it = |own: &str| endings.iter().any(|ending| own.ends_with(ending));
        self.sockets.iter().any(|mut list| {
            let _ = list.rewind();
            // With a small buffer, the kernel does not go on to search for all connections.
            let lines = BufReader::with_capacity(64, list).lines().map_while(Result::ok).skip(1);
            let mut listening =
                lines.take_while(|line| line.split_whitespace().nth(3) == Some("0A"));
            listening.any(|line| line.split_whitespace().nth(1).is_some_and(is_it))
        })
    }

    /// Decides about a new connection. One that no program would accept is still refused.
    fn open(&mut self, caller: SocketAddrV4, to: SocketAddrV4) {
        let port = to.port();
        // A connection from the same port of the caller to another one may still be open.
        let is_free = self.meant.get(&caller).is_none_or(|other| *other == port);
        if is_free && self.callers.contains(caller.ip()) && self.is_served(to) {
            self.meant.insert(caller, port);
            return;
        }
        self.hairpins.remove(&(port, caller));
        if is_free {
            self.meant.remove(&caller);
        }
    }
}

impl Diversions {
    /// The frame as its receiver is to get it, if that differs.
    pub(crate) fn inward(&mut self, frame: &[u8]) -> Option<Vec<u8>> {
        let Segment { at, from, to, flags } = Segment::of(frame)?;
        let diversion = self.0.get_mut(to.ip())?;
        if flags & (SYN | ACK) == SYN {
            diversion.open(from, to);
        }
        diversion.meant.get(&from).filter(|port| **port == to.port())?;
        let mut frame = frame.to_vec();
        set_port(&mut frame, at, (TO_PORT, diversion.port));
        Some(frame)
    }

    pub(crate) fn add_hairpin(
        &mut self,
        port: u16,
        [caller, member]: [SocketAddrV4; 2],
    ) -> Option<()> {
        let diversion = self.0.get_mut(member.ip()).filter(|one| one.port != member.port())?;
        diversion.hairpins.extend([
            ((port, caller), (member.port(), true)),
            ((member.port(), caller), (port, false)),
        ]);
        Some(())
    }

    /// What returns to a host in the place of a frame that it has sent.
    pub fn hairpin(&self, frame: &[u8]) -> Option<Hairpinned> {
        let Segment { at, from, to, .. } = Segment::of(frame)?;
        let diversion = self.0.get(from.ip())?;
        let (port, is_for_member) = *diversion.hairpins.get(&(from.port(), to))?;
        let mut frame = frame.to_vec();
        // No checksum depends on the order of the addresses.
        frame[ADDRESSES..][..8].rotate_left(4);
        set_port(&mut frame, at, (FROM_PORT, to.port()));
        set_port(&mut frame, at, (TO_PORT, port));
        Some(Hairpinned { frame, caller: *to.ip(), is_for_member })
    }

    /// Changes a frame that a host has sent.
    pub(crate) fn outward(&self, frame: &mut [u8]) {
        if let Some(Segment { at, from, to, .. }) = Segment::of(frame)
            && let Some(diversion) = self.0.get(from.ip()).filter(|one| one.port == from.port())
            && let Some(meant) = diversion.meant.get(&to)
        {
            set_port(frame, at, (FROM_PORT, *meant));
        }
    }
}

struct Segment {
    /// Its offset in the frame.
    at: usize,
    from: SocketAddrV4,
    to: SocketAddrV4,
    flags: u8,
}

impl Segment {
    fn of(frame: &[u8]) -> Option<Self> {
        let packet =
            frame.get(PREAMBLE + ETHERNET..).filter(|packet| packet.get(9) == Some(&TCP))?;
        let at = PREAMBLE + ETHERNET + usize::from(packet[0] & 15) * 4;
        let segment = frame.get(at..at + HEADER)?;
        let end = |address: usize, port: usize| {
            let address = <[u8; 4]>::try_from(packet.get(address..address + 4)?).ok()?;
            Some(SocketAddrV4::new(
                address.into(),
                u16::from_be_bytes([segment[port], segment[port + 1]]),
            ))
        };
        Some(Self { at, from: end(12, FROM_PORT)?, to: end(16, TO_PORT)?, flags: segment[13] })
    }
}

/// Changes a port of the segment at this offset, and its checksum (RFC 1624, equation 3).
fn set_port(frame: &mut [u8], at: usize, (field, port): (usize, u16)) {
    let (is_summed, segment) = (frame[0] & NEEDS_CHECKSUM == 0, &mut frame[at..]);
    let old = [CHECKSUM, CHECKSUM + 1, field, field + 1].map(|place| !segment[place]);
    segment[field..field + 2].copy_from_slice(&port.to_be_bytes());
    if is_summed {
        let sum = checksum(&[&old[..], &port.to_be_bytes()].concat());
        segment[CHECKSUM..CHECKSUM + 2].copy_from_slice(&sum);
    }
}

#[cfg(test)]
mod tests {
    use super::{CHECKSUM, TO_PORT, checksum, set_port};

    #[test]
    fn a_checksum_stays_right() {
        for port in (0..=u16::MAX).step_by(257) {
            let mut frame = [0, 0, 7, 9, 0, 80, 1, 2, 3, 4, 5, 6, 7, 8, 80, 2, 9, 9, 0, 0, 0, 0];
            let sum = checksum(&frame[2..]);
            frame[2 + CHECKSUM..][..2].copy_from_slice(&sum);
            set_port(&mut frame, 2, (TO_PORT, port));
            assert_eq!((checksum(&frame[2..]), [frame[4], frame[5]]), ([0, 0], port.to_be_bytes()));
        }
    }
}
