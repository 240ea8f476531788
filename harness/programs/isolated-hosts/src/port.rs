//! A port of the switch: the switch's end of a host's veth pair.

use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};

use nix::errno::Errno;
use nix::ifaddrs::getifaddrs;
use nix::sys::socket::{
    AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, bind, getsockopt, recv, send,
    setsockopt, socket, sockopt,
};
use nix::{getsockopt_impl, libc, setsockopt_impl, sockopt_impl};

/// The length of the header that the kernel puts before each frame. It describes which part of the checksum is still
/// missing. The switch returns the header with the frame, so the checksum never has to be computed.
pub(crate) const PREAMBLE: usize = 10;

/// The largest frame with its preamble. A host may send several packets as one large frame, although its veth pair is
/// configured not to.
pub(crate) const FRAME_MAX: usize = PREAMBLE + 14 + 65_535;

/// The receive buffer to request for each port, in bytes. The system may grant less.
const WAITING_MAX: usize = 4 << 20;

const PACKET_STATISTICS: libc::c_int = 6;
const PACKET_VNET_HDR: libc::c_int = 15;

/// Received frames, and frames that were dropped because the buffer was full, since the last query.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct Statistics {
    _packets: libc::c_uint,
    drops: libc::c_uint,
}

sockopt_impl!(StatisticsOption, GetOnly, libc::SOL_PACKET, PACKET_STATISTICS, Statistics);
sockopt_impl!(PreambleOption, SetOnly, libc::SOL_PACKET, PACKET_VNET_HDR, libc::c_int);

/// Opens a packet socket with the largest receive buffer that the system grants.
fn socket_with_large_buffer() -> io::Result<OwnedFd> {
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    // With the protocol IPv4, the socket receives incoming packets only, and not those that it sends.
    let socket = socket(AddressFamily::Packet, SockType::Raw, flags, SockProtocol::EthIp)?;
    if setsockopt(&socket, sockopt::RcvBufForce, &WAITING_MAX).is_err() {
        setsockopt(&socket, sockopt::RcvBuf, &WAITING_MAX)?;
    }
    Ok(socket)
}

/// The size of a port's receive buffer in bytes, as the kernel counts them.
pub(crate) fn buffer_bytes() -> io::Result<usize> {
    Ok(getsockopt(&socket_with_large_buffer()?, sockopt::RcvBuf)?)
}

pub(crate) struct Port(OwnedFd);

impl Port {
    /// Opens the port with this name in this thread's network namespace.
    pub fn open(name: &str) -> io::Result<Self> {
        let socket = socket_with_large_buffer()?;
        setsockopt(&socket, PreambleOption, &1)?;
        let addresses = getifaddrs()?.filter(|interface| interface.interface_name == name);
        let mut addresses = addresses.filter_map(|interface| interface.address);
        let address = addresses.find(|address| address.as_link_addr().is_some());
        bind(socket.as_raw_fd(), &address.ok_or(Errno::ENODEV)?)?;
        let port = Self(socket);
        // Before it was bound, the socket also received frames of other ports. They are discarded.
        while port.receive(&mut [0; PREAMBLE])?.is_some() {}
        Ok(port)
    }

    /// Reads the next frame with its preamble. Returns the length of both, or `None` if no frame is waiting.
    pub fn receive(&self, buffer: &mut [u8]) -> io::Result<Option<usize>> {
        match recv(self.0.as_raw_fd(), buffer, MsgFlags::empty()) {
            Ok(length) => Ok(Some(length)),
            Err(Errno::EAGAIN | Errno::EINTR | Errno::ENETDOWN) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Sends a frame with its preamble. Returns whether the kernel accepted it.
    pub fn send(&self, frame: &[u8]) -> bool {
        send(self.0.as_raw_fd(), frame, MsgFlags::empty()) == Ok(frame.len())
    }

    /// The number of frames that were dropped since the last call because the buffer was full.
    pub fn overflowed(&self) -> u64 {
        getsockopt(&self.0, StatisticsOption).map_or(0, |statistics| statistics.drops.into())
    }
}

impl AsFd for Port {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
