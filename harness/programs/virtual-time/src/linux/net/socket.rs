//! Sockets, and the Unix sockets that stand for them. Source: socket(7).

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::path::PathBuf;

use rustix::fs::{FileType, Stat, fstat};
use rustix::io::{Errno, Result};
use rustix::net::{AddressFamily, SocketFlags, SocketType, socket_with, sockopt};

use super::diversion::Role;
use super::options::{Name, Options, Shape};
use super::readiness_proxy::ReadinessProxy;
use super::tcp::{Backlog, Connection};
use super::udp::Mailbox;
use super::{Due, Net};

pub(super) const OWN_FLAGS: SocketFlags = SocketFlags::NONBLOCK.union(SocketFlags::CLOEXEC);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SocketId(pub(super) usize);

/// A socket, with a copy of the descriptor by which a program has named it in its current call.
pub struct Handle {
    pub id: SocketId,
    pub file: OwnedFd,
}

/// What a program asks of `socket`.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Kind {
    pub is_datagram: bool,
    pub is_v6: bool,
}

#[derive(Default)]
pub struct Socket {
    pub host: usize,
    pub kind: Kind,
    pub(super) role: Role,
    pub(super) local: Option<SocketAddr>,
    /// The address that it was bound to, with the port 0 if the host chose that.
    pub(super) bound: Option<SocketAddr>,
    pub peer: Option<SocketAddr>,
    /// What its next call returns.
    pub error: Option<Errno>,
    pub options: Options,
    /// The device and the inode of its Unix socket, once a program has that.
    pub(super) inode: Option<(u64, u64)>,
    pub(super) proxy: Option<ReadinessProxy>,
    /// Whether its Unix socket has connected or listened, which it can do only once.
    pub is_spent: bool,
    pub connection: Option<Box<Connection>>,
    /// Whether a `connect` or an `accept` has returned that connection.
    pub was_reported: bool,
    /// The socket that has answered the request for it.
    pub(super) listener: Option<SocketId>,
    /// The event of its timer.
    pub(super) timer: Option<Due>,
    /// Present while it listens.
    pub backlog: Option<Backlog>,
    pub mailbox: Mailbox,
}

impl fmt::Display for Socket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.kind.is_datagram { "udp" } else { "tcp" }, self.name())?;
        self.peer.map_or(Ok(()), |peer| write!(f, " to {peer}"))
    }
}

impl Socket {
    /// The address that stands for all of its family.
    pub(super) fn any_address(&self) -> SocketAddr {
        let (four, six) = (Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into());
        SocketAddr::new(if self.kind.is_v6 { six } else { four }, 0)
    }

    /// Its own address.
    pub fn name(&self) -> SocketAddr {
        self.local.unwrap_or(self.any_address())
    }

    /// Forgets its peer, and the address that it has got for that.
    pub(super) fn return_to_bound_address(&mut self) {
        let both = self.bound.zip(self.local);
        self.local = both.map(|(bound, local)| SocketAddr::new(bound.ip(), local.port()));
        self.peer = None;
    }

    /// Whether it can have or reach an address of this family.
    pub(super) fn speaks(&self, ip: IpAddr) -> bool {
        match ip {
            IpAddr::V4(_) => !self.options.is_on((libc::IPPROTO_IPV6, libc::IPV6_V6ONLY)),
            IpAddr::V6(_) => self.kind.is_v6,
        }
    }
}

/// Creates a Unix socket of the supervisor.
pub(super) fn own_socket(kind: SocketType) -> Result<OwnedFd> {
    socket_with(AddressFamily::UNIX, kind, OWN_FLAGS, None)
}

impl Net {
    /// Where the supervisor reaches a socket that is bound.
    pub(super) fn path(&self, id: SocketId) -> PathBuf {
        self.folder.join(id.0.to_string())
    }

    /// Whether a Unix socket with this path belongs to the network.
    pub fn has_path(&self, path: &str) -> bool {
        std::path::Path::new(path).starts_with(&self.folder)
    }

    pub(crate) fn socket_of(&self, stat: &Stat) -> Option<SocketId> {
        let is_socket = FileType::from_raw_mode(stat.st_mode) == FileType::Socket;
        is_socket.then(|| self.by_inode.get(&stat.st_ino).copied()).flatten()
    }

    pub(super) fn add(&mut self, socket: Socket) -> SocketId {
        self.sockets.push(socket);
        SocketId(self.sockets.len() - 1)
    }

    /// Notes the Unix socket that a program has got for a socket.
    pub(super) fn attach(&mut self, Handle { id, file }: &Handle) -> Result<()> {
        let Stat { st_dev, st_ino, .. } = fstat(file)?;
        self.by_inode.insert(st_ino, *id);
        self[*id].inode = Some((st_dev, st_ino));
        Ok(())
    }

    /// Creates the socket for which this new Unix socket stands.
    pub fn open(&mut self, host: usize, kind: Kind, file: OwnedFd) -> Result<Handle> {
        let handle = Handle { id: self.add(Socket { host, kind, ..Socket::default() }), file };
        self.attach(&handle).and(Ok(handle))
    }

    /// Gives a socket that is spent a new Unix socket.
    pub fn renew(&mut self, handle: &Handle) -> Result<()> {
        (self[handle.id].is_spent, self[handle.id].proxy) = (false, None);
        self.attach(handle)?;
        if self[handle.id].bound.is_some() { self.bind_to_path(handle) } else { Ok(()) }
    }

    /// Errors: the error of the socket, which is then forgotten.
    pub(crate) fn take_error(&mut self, handle: &Handle) -> Result<()> {
        let Some(error) = self[handle.id].error.take() else { return Ok(()) };
        if self[handle.id].kind.is_datagram {
            self.renew_fuse(handle);
        } else {
            self.note_noticed_end(handle.id);
            let _ = sockopt::socket_error(&handle.file);
        }
        Err(error)
    }

    pub(crate) fn set_option(
        &mut self,
        handle: &Handle,
        option: Setting<'_>,
        now: u64,
    ) -> Result<()> {
        let (Setting { name, shape, bytes }, socket) = (option, &mut self[handle.id]);
        if name == (libc::IPPROTO_IPV6, libc::IPV6_V6ONLY) && socket.local.is_some() {
            return Err(Errno::INVAL);
        }
        socket.options.set(name, shape, bytes)?;
        match socket.kind.is_datagram {
            true if name == (libc::IPPROTO_UDP, libc::UDP_CORK) => self.uncork(handle.id, now),
            true => {}
            false => self.apply_options(handle, now),
        }
        Ok(())
    }
}

/// A value for an option.
pub struct Setting<'a> {
    pub name: Name,
    pub shape: Shape,
    pub bytes: &'a [u8],
}
