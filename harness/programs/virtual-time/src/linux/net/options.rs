//! The options of sockets. [`treatment`] is the table: each option is honoured, harmless for a
//! stated reason, refused as some kernels do, or without a model, which the result names. Sources:
//! socket(7), tcp(7), udp(7), ip(7), ipv6(7).

use std::collections::BTreeMap;

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, SOL_SOCKET};
use rustix::io::{Errno, Result};

use crate::linux::memory::word;

/// A level and a name.
pub type Name = (i32, i32);

/// `rmem_max` and `wmem_max`.
pub(crate) const BUFFER_MAX: i32 = 212_992;
/// Options that `libc` lacks.
const IP_LOCAL_PORT_RANGE: i32 = 51;
const SO_TIMESTAMPING_NEW: i32 = 65;
const SO_COOKIE: i32 = 57;
const SO_INCOMING_NAPI_ID: i32 = 56;
const TCP_ZEROCOPY_RECEIVE: i32 = 35;
/// No option of these levels has such a number.
const NAMES_END: i32 = 256;

pub enum Treatment {
    /// The socket keeps its value.
    Kept(Shape),
    /// It can only be read, and tells the state of the socket.
    Reported,
    Refused(Errno),
    Unmodelled,
}

/// The values of an option.
#[derive(Clone, Copy)]
pub enum Shape {
    Flag,
    /// The default, the least and the greatest.
    Number(i32, i32, i32),
    /// A byte with this default, for which -1 stands.
    Byte(i32),
    /// The size of a buffer, with the least one. The kernel doubles what a program asks for.
    Size(i32),
    /// The default.
    Bytes(&'static [u8]),
}

const ANY: Shape = Shape::Number(0, i32::MIN, i32::MAX);
const POSITIVE: Shape = Shape::Number(0, 0, i32::MAX);

pub fn treatment((level, name): Name) -> Treatment {
    use Shape::{Byte, Bytes, Flag, Number, Size};
    Treatment::Kept(match (level, name) {
        // Honoured: addresses.
        (SOL_SOCKET, libc::SO_REUSEADDR | libc::SO_REUSEPORT | libc::SO_BROADCAST)
        | (IPPROTO_IP, libc::IP_FREEBIND)
        | (IPPROTO_IPV6, libc::IPV6_V6ONLY | libc::IPV6_FREEBIND) => Flag,
        // Honoured: buffers.
        (SOL_SOCKET, libc::SO_SNDBUF) => Size(4_608),
        (SOL_SOCKET, libc::SO_RCVBUF) => Size(2_304),
        (SOL_SOCKET, libc::SO_RCVLOWAT) => Number(1, i32::MIN, i32::MAX),
        (IPPROTO_TCP, libc::TCP_NOTSENT_LOWAT) => ANY,
        // Honoured: timers.
        (SOL_SOCKET, libc::SO_KEEPALIVE) => Flag,
        (SOL_SOCKET, libc::SO_LINGER) => Bytes(&[0; 8]),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE) => Number(7_200, 1, 32_767),
        (IPPROTO_TCP, libc::TCP_KEEPINTVL) => Number(75, 1, 32_767),
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => Number(9, 1, 127),
        (IPPROTO_TCP, libc::TCP_SYNCNT) => Number(6, 1, 127),
        (IPPROTO_TCP, libc::TCP_LINGER2) => Number(60, i32::MIN, i32::MAX),
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => POSITIVE,
        (IPPROTO_TCP, libc::TCP_DEFER_ACCEPT) => ANY,
        // Honoured: datagrams, their control messages and their errors.
        (SOL_SOCKET, libc::SO_TIMESTAMP | libc::SO_TIMESTAMPNS | libc::SO_RXQ_OVFL)
        | (IPPROTO_IP, libc::IP_PKTINFO | libc::IP_RECVTTL | libc::IP_RECVTOS)
        | (IPPROTO_IP, libc::IP_RECVORIGDSTADDR | libc::IP_RECVERR)
        | (
            IPPROTO_IPV6,
            libc::IPV6_RECVPKTINFO | libc::IPV6_RECVHOPLIMIT | libc::IPV6_RECVTCLASS,
        )
        | (IPPROTO_IPV6, libc::IPV6_RECVORIGDSTADDR | libc::IPV6_RECVERR)
        | (IPPROTO_UDP, libc::UDP_CORK) => Flag,
        (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => Byte(64),
        (IPPROTO_IP, libc::IP_TOS) | (IPPROTO_IPV6, libc::IPV6_TCLASS) => Byte(0),
        (IPPROTO_IP, libc::IP_MTU_DISCOVER) => Number(libc::IP_PMTUDISC_WANT, 0, 5),
        (IPPROTO_UDP, libc::UDP_SEGMENT) => Number(0, 0, 65_535),

        // Harmless: they change only when segments leave and how large they are, which a program
        // cannot tell from the latency of a link.
        (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK | libc::TCP_THIN_LINEAR_TIMEOUTS) => Flag,
        (IPPROTO_TCP, libc::TCP_QUICKACK) => Number(1, i32::MIN, i32::MAX),
        (IPPROTO_TCP, libc::TCP_MAXSEG) => Number(536, 0, 32_767),
        (IPPROTO_TCP, libc::TCP_CONGESTION) => Bytes(b"cubic\0\0\0\0\0\0\0\0\0\0\0"),
        (IPPROTO_TCP, libc::TCP_WINDOW_CLAMP | libc::TCP_THIN_DUPACK)
        | (SOL_SOCKET, libc::SO_PRIORITY | libc::SO_BUSY_POLL | libc::SO_MAX_PACING_RATE) => ANY,
        // Harmless: they permit what the kernel need not do. No peer has a cookie of Fast Open, no
        // datagrams are merged, and a port may be chosen early, or from any part of the range.
        (IPPROTO_TCP, libc::TCP_FASTOPEN) | (IPPROTO_IP, IP_LOCAL_PORT_RANGE) => ANY,
        (IPPROTO_TCP, libc::TCP_FASTOPEN_CONNECT | libc::TCP_FASTOPEN_NO_COOKIE)
        | (IPPROTO_UDP, libc::UDP_GRO)
        | (IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT) => Flag,
        // Harmless: a host runs one thread at a time, and its network has no routers and damages nothing.
        (SOL_SOCKET, libc::SO_INCOMING_CPU) | (IPPROTO_IPV6, libc::IPV6_ADDR_PREFERENCES) => ANY,
        (SOL_SOCKET, libc::SO_DONTROUTE | libc::SO_NO_CHECK | libc::SO_DEBUG)
        | (SOL_SOCKET, libc::SO_BSDCOMPAT) => Flag,
        // Harmless: IPv6 exists only on `lo`, where all datagrams fit.
        (IPPROTO_IPV6, libc::IPV6_DONTFRAG | libc::IPV6_RECVPATHMTU | libc::IPV6_FLOWINFO_SEND) => {
            Flag
        }
        (IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER) => Number(libc::IPV6_PMTUDISC_WANT, 0, 5),
        // Harmless: they concern urgent data, options of IP and multicast. The result names a
        // program that sends any of these.
        (SOL_SOCKET, libc::SO_OOBINLINE)
        | (IPPROTO_IP, libc::IP_RECVOPTS | libc::IP_RETOPTS)
        | (IPPROTO_IPV6, libc::IPV6_RECVHOPOPTS | libc::IPV6_RECVDSTOPTS | libc::IPV6_RECVRTHDR) => {
            Flag
        }
        (IPPROTO_IP, libc::IP_MULTICAST_TTL | libc::IP_MULTICAST_LOOP | libc::IP_MULTICAST_ALL)
        | (IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS | libc::IPV6_MULTICAST_LOOP)
        | (IPPROTO_IPV6, libc::IPV6_MULTICAST_ALL) => Byte(1),
        (
            IPPROTO_IP,
            libc::IP_MULTICAST_IF | libc::IP_ADD_MEMBERSHIP | libc::IP_DROP_MEMBERSHIP,
        )
        | (IPPROTO_IP, libc::IP_UNBLOCK_SOURCE..=libc::IP_DROP_SOURCE_MEMBERSHIP)
        | (IPPROTO_IP | IPPROTO_IPV6, libc::MCAST_JOIN_GROUP..=libc::MCAST_LEAVE_SOURCE_GROUP)
        | (IPPROTO_IPV6, libc::IPV6_MULTICAST_IF)
        | (IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::IPV6_DROP_MEMBERSHIP) => Bytes(&[0; 4]),

        _ => return treatment_without_value((level, name)),
    })
}

fn treatment_without_value(name: Name) -> Treatment {
    match name {
        (
            SOL_SOCKET,
            libc::SO_ERROR | libc::SO_ACCEPTCONN | libc::SO_SNDLOWAT | libc::SO_PEERCRED,
        )
        | (SOL_SOCKET, libc::SO_TYPE | libc::SO_DOMAIN | libc::SO_PROTOCOL)
        | (SOL_SOCKET, libc::SO_BINDTODEVICE)
        | (IPPROTO_IP, libc::IP_OPTIONS)
        | (IPPROTO_TCP, libc::TCP_INFO)
        | (IPPROTO_IP, libc::IP_MTU)
        | (IPPROTO_IPV6, libc::IPV6_MTU) => Treatment::Reported,
        // Refused: they need privileges.
        (SOL_SOCKET, libc::SO_MARK | libc::SO_SNDBUFFORCE | libc::SO_RCVBUFFORCE)
        | (IPPROTO_TCP, libc::TCP_REPAIR)
        | (IPPROTO_IP, libc::IP_TRANSPARENT)
        | (IPPROTO_IPV6, libc::IPV6_TRANSPARENT) => Treatment::Refused(Errno::PERM),
        // Refused, as by a kernel that is older or lacks a module. Programs do without them.
        (IPPROTO_TCP, libc::TCP_ULP) => Treatment::Refused(Errno::NOENT),
        (SOL_SOCKET, libc::SO_ZEROCOPY | libc::SO_TIMESTAMPING | SO_TIMESTAMPING_NEW)
        | (SOL_SOCKET, libc::SO_TXTIME | libc::SO_MEMINFO | SO_COOKIE | SO_INCOMING_NAPI_ID)
        | (SOL_SOCKET, libc::SO_PEERSEC)
        | (IPPROTO_TCP, libc::TCP_INQ | libc::TCP_CC_INFO | TCP_ZEROCOPY_RECEIVE)
        | (IPPROTO_IP | IPPROTO_IPV6, libc::SO_ORIGINAL_DST) => {
            Treatment::Refused(Errno::NOPROTOOPT)
        }
        (SOL_SOCKET | IPPROTO_TCP | IPPROTO_UDP | IPPROTO_IP | IPPROTO_IPV6, 1..NAMES_END) => {
            Treatment::Unmodelled
        }
        // Linux does not have it.
        _ => Treatment::Refused(Errno::NOPROTOOPT),
    }
}

impl Shape {
    /// What a socket keeps of the bytes that a program has given it.
    fn read(self, name: Name, bytes: &[u8]) -> Result<Vec<u8>> {
        let number = match bytes {
            [_, _, _, _, ..] => Ok(word(bytes) as i32),
            [byte, ..] if name.0 == IPPROTO_IP => Ok(i32::from(*byte)),
            _ => Err(Errno::INVAL),
        };
        let number = match (self, name) {
            (Self::Bytes(usual), (SOL_SOCKET, libc::SO_LINGER)) => {
                let seconds = bytes.get(4..usual.len()).ok_or(Errno::INVAL)?;
                return Ok([&i32::from(number? != 0).to_ne_bytes(), seconds].concat());
            }
            (Self::Bytes(usual), _) => {
                return Ok(bytes.iter().chain(&[0; 16]).take(usual.len()).copied().collect());
            }
            (_, (SOL_SOCKET, libc::SO_RCVLOWAT)) => (number? as u32).clamp(1, 3 << 20) as i32,
            (_, (IPPROTO_TCP, libc::TCP_LINGER2)) if number? == 0 => 60,
            (_, (IPPROTO_TCP, libc::TCP_LINGER2)) => number?.clamp(-1, 120),
            (Self::Flag, _) => i32::from(number? != 0),
            (Self::Size(least), _) => least.max(2 * (number? as u32).min(BUFFER_MAX as u32) as i32),
            (Self::Byte(usual), _) if number? == -1 => usual,
            (Self::Byte(_), _) => u8::try_from(number?).map_err(|_| Errno::INVAL)?.into(),
            (Self::Number(_, least, most), _) if (least..=most).contains(&number?) => number?,
            (Self::Number(..), _) => return Err(Errno::INVAL),
        };
        Ok(number.to_ne_bytes().into())
    }
}

/// The values that a program has set.
#[derive(Clone, Default)]
pub struct Options(BTreeMap<Name, Vec<u8>>);

impl Options {
    pub fn set(&mut self, name: Name, shape: Shape, bytes: &[u8]) -> Result<()> {
        self.0.insert(name, shape.read(name, bytes)?);
        Ok(())
    }

    pub fn value(&self, name: Name) -> Vec<u8> {
        match (self.0.get(&name), treatment(name)) {
            (Some(value), _) => value.clone(),
            (None, Treatment::Kept(Shape::Bytes(usual))) => usual.into(),
            (None, _) => self.number(name).to_ne_bytes().into(),
        }
    }

    /// `None` if the program has not set it.
    pub fn chosen(&self, name: Name) -> Option<i32> {
        self.0.get(&name).map(|value| word(value) as i32)
    }

    pub fn number(&self, name: Name) -> i32 {
        self.chosen(name).unwrap_or_else(|| match treatment(name) {
            Treatment::Kept(Shape::Number(usual, ..) | Shape::Byte(usual)) => usual,
            Treatment::Kept(Shape::Size(_)) => BUFFER_MAX,
            _ => 0,
        })
    }

    pub fn is_on(&self, name: Name) -> bool {
        self.number(name) != 0
    }

    pub(crate) fn linger_seconds(&self) -> Option<u32> {
        let name = (SOL_SOCKET, libc::SO_LINGER);
        self.is_on(name).then(|| (word(&self.0[&name]) >> 32) as u32)
    }
}
