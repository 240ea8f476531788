//! What the options of a socket mean for its connection. Sources: tcp(7), socket(7).

use libc::{IPPROTO_TCP, SOL_SOCKET};
use wrack_history::duration::{MILLISECOND, SECOND};

use crate::linux::net::options::Options;

/// The size of a send buffer that the kernel tunes.
pub const SEND_BYTES: usize = 1 << 20;
/// A receive buffer that the kernel tunes grows within these sizes, as its program reads.
pub const RECEIVE_BYTES: [usize; 2] = [128 << 10, 4 << 20];

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct KeepAlive {
    pub idle_ns: u64,
    pub interval_ns: u64,
    pub probes: u32,
}

#[derive(Clone, Copy)]
pub struct Settings {
    pub keep_alive: Option<KeepAlive>,
    pub user_timeout_ns: Option<u64>,
    /// The most retransmissions of `SYN`.
    pub opening_retries: u32,
    /// How long a listener waits for the first data.
    pub deferral_ns: u64,
    /// How long `close` waits for acknowledgements. With 0, it resets the connection.
    pub linger_ns: Option<u64>,
    /// How long a closed socket waits for the `FIN` of its peer.
    pub orphan_wait_ns: u64,
    pub send_bytes: usize,
    pub receive_bytes: Option<usize>,
    /// The socket is readable with so many bytes, and writable with fewer unsent ones than that.
    pub readable_bytes: usize,
    pub unsent_max: usize,
}

impl Settings {
    pub fn of(options: &Options) -> Self {
        let tcp = |name| options.number((IPPROTO_TCP, name)).max(0) as u64;
        let size = |name| options.chosen((SOL_SOCKET, name)).map(|bytes| bytes as usize);
        let unless_zero = |number: u64| (number > 0).then_some(number);
        Self {
            keep_alive: options.is_on((SOL_SOCKET, libc::SO_KEEPALIVE)).then(|| KeepAlive {
                idle_ns: tcp(libc::TCP_KEEPIDLE) * SECOND,
                interval_ns: tcp(libc::TCP_KEEPINTVL) * SECOND,
                probes: tcp(libc::TCP_KEEPCNT) as u32,
            }),
            user_timeout_ns: unless_zero(tcp(libc::TCP_USER_TIMEOUT) * MILLISECOND),
            opening_retries: tcp(libc::TCP_SYNCNT) as u32,
            deferral_ns: tcp(libc::TCP_DEFER_ACCEPT) * SECOND,
            linger_ns: options.linger_seconds().map(|seconds| u64::from(seconds) * SECOND),
            orphan_wait_ns: tcp(libc::TCP_LINGER2) * SECOND,
            send_bytes: size(libc::SO_SNDBUF).unwrap_or(SEND_BYTES),
            receive_bytes: size(libc::SO_RCVBUF),
            readable_bytes: size(libc::SO_RCVLOWAT).unwrap_or(1),
            unsent_max: unless_zero(tcp(libc::TCP_NOTSENT_LOWAT)).unwrap_or(u64::MAX) as usize,
        }
    }
}
