//! Unix sockets: those of programs, and those that stand for the sockets of the network.

mod connection;
mod diagnosis;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, chmod, lstat, unlink};
use rustix::net::sockopt::{self, Timeout};
use rustix::net::{
    self, AddressFamily, RecvFlags, SendFlags, Shutdown, SocketAddrUnix, SocketFlags, SocketType,
};

use super::descriptions::{Found, Holder, Id, Opened, Survey, id_of, info_of};
use super::mounts::Mounts;
use super::namespaces::{visit, within};
use super::{FileId, refuse};
use crate::linux::net::{FILLER_BYTES, SOCKETS};
use diagnosis::Diagnosis;

/// With more unread bytes, it can matter in which pieces they were sent. Those of a plug are known.
const UNREAD_MAX: usize = 1_024;

pub struct Sockets(BTreeMap<FileId, Socket>);

struct Socket {
    kind: SocketType,
    state: Diagnosis,
    /// Its namespace; none for the supervisor's.
    network: Option<Id>,
    /// The name that it has bound itself.
    name: Option<Name>,
    /// Present if it was connected through a listening socket.
    accepted_at: Option<AcceptedAt>,
    unread: Vec<Vec<u8>>,
    /// Whether its peer was closed before that had read all.
    is_reset: bool,
    options: Options,
}

/// The address of a listening socket, which the accepted end of a connection keeps as its name.
struct AcceptedAt {
    address: SocketAddrUnix,
    is_accepted_end: bool,
}

struct Name {
    address: SocketAddrUnix,
    /// The root and the working folder for its path.
    folders: [Id; 2],
    /// That of the file at the path, if it is still there.
    mode: Option<Mode>,
}

#[derive(PartialEq)]
struct Options {
    buffers: [usize; 2],
    timeouts: [Option<Duration>; 2],
    passes_credentials: bool,
}

impl Options {
    fn of(socket: &OwnedFd) -> rustix::io::Result<Self> {
        let timeout = |which| sockopt::socket_timeout(socket, which);
        Ok(Self {
            buffers: [
                sockopt::socket_recv_buffer_size(socket)?,
                sockopt::socket_send_buffer_size(socket)?,
            ],
            timeouts: [timeout(Timeout::Recv)?, timeout(Timeout::Send)?],
            passes_credentials: sockopt::socket_passcred(socket)?,
        })
    }

    fn put(&self, socket: &OwnedFd) -> rustix::io::Result<()> {
        // The kernel doubles them.
        sockopt::set_socket_recv_buffer_size(socket, self.buffers[0] / 2)?;
        sockopt::set_socket_send_buffer_size(socket, self.buffers[1] / 2)?;
        sockopt::set_socket_timeout(socket, Timeout::Recv, self.timeouts[0])?;
        sockopt::set_socket_timeout(socket, Timeout::Send, self.timeouts[1])?;
        sockopt::set_socket_passcred(socket, self.passes_credentials)
    }
}

fn path_of(address: &SocketAddrUnix) -> Option<PathBuf> {
    address.path_bytes().map(|bytes| Path::new(OsStr::from_bytes(bytes)).to_owned())
}

/// rustix gives a socket without a name an empty abstract one.
fn is_named(address: &SocketAddrUnix) -> bool {
    address.path_bytes().or(address.abstract_name()).is_some_and(|name| !name.is_empty())
}

fn is_of_network(address: &SocketAddrUnix) -> bool {
    path_of(address).is_some_and(|path| path.starts_with(SOCKETS))
}

impl Sockets {
    pub fn save(survey: &Survey, mounts: &Mounts) -> io::Result<Self> {
        let mut states = BTreeMap::new();
        for (network, namespace) in survey.namespaces("net") {
            let all = visit("net", namespace, diagnosis::of_all)?.into_iter();
            states.extend(all.map(|(inode, state)| (inode, (network, state))));
        }
        let mut all = BTreeMap::new();
        for (_, found) in survey.all().filter(|(_, found)| found.is("socket:[")) {
            let holder = found.holder.as_ref().expect("sockets are not kept");
            let socket = match states.get(&found.stat.st_ino) {
                Some(state) => Socket::save((found, holder), *state, survey, mounts),
                None => refuse(
                    "is of a family that a snapshot cannot save, such as netlink; close it before the program is ready",
                ),
            };
            let socket =
                socket.or_else(|why| refuse(format!("a socket of {} {why}", holder.program)));
            all.insert(id_of(&found.stat), socket?);
        }
        let is_outside = |(id, socket): (&FileId, &Socket)| {
            socket.state.peer.is_some_and(|peer| peer != 0 && !all.contains_key(&(id.0, peer)))
        };
        match all.iter().any(is_outside) {
            true => refuse(
                "a socket is connected to a program outside the run; make that program a member of the system",
            ),
            false => Ok(Self(all)),
        }
    }

    pub fn create(&self, opened: &Opened) -> io::Result<BTreeMap<FileId, OwnedFd>> {
        let (mut all, mut closed) = (BTreeMap::new(), BTreeMap::new());
        let peer_of = |id: &FileId| self.0[id].state.peer.map(|peer| (id.0, peer));
        // Connections borrow the abstract addresses of their listening sockets, so they come first.
        let (accepted, others): (Vec<_>, Vec<_>) =
            self.0.iter().partition(|(_, socket)| socket.accepted_at.is_some());
        for (id, socket) in accepted.into_iter().chain(others) {
            if !all.contains_key(id) {
                let (own, other) = match socket.network {
                    Some(network) => visit("net", opened.get(network), || socket.create())?,
                    None => socket.create()?,
                };
                socket.name.iter().try_for_each(|name| name.bind(&own, opened))?;
                all.insert(*id, own);
                match peer_of(id).filter(|(_, inode)| *inode != 0) {
                    Some(peer) => all.extend(other.map(|other| (peer, other))),
                    None => closed.extend(other.map(|other| (*id, other))),
                }
            }
        }
        for (id, socket) in &self.0 {
            socket.options.put(&all[id])?;
            if let Some((_, most)) = socket.state.backlog {
                net::listen(&all[id], most.cast_signed())?;
            }
            if let Some(name) = peer_of(id).and_then(|peer| self.0.get(&peer)?.name.as_ref()) {
                name.with(opened, || Ok(net::connect(&all[id], &name.address)?))?;
            }
        }
        for (id, socket) in &self.0 {
            let other = peer_of(id).and_then(|peer| all.get(&peer)).or(closed.get(id));
            for bytes in &socket.unread {
                net::send(other.expect("only a peer has sent"), bytes, SendFlags::DONTWAIT)?;
            }
            if socket.is_reset {
                net::send(&all[id], &[0], SendFlags::DONTWAIT)?;
            }
        }
        self.0.iter().try_for_each(|(id, socket)| socket.finish(&all[id], opened)).and(Ok(all))
    }
}

impl Socket {
    fn save(
        (found, holder): (&Found, &Holder),
        (network, state): (Id, Diagnosis),
        survey: &Survey,
        mounts: &Mounts,
    ) -> io::Result<Self> {
        let (file, kind) = (&found.file, sockopt::socket_type(&found.file)?);
        let address = SocketAddrUnix::try_from(net::getsockname(file)?)?;
        let peer =
            net::getpeername(file).ok().flatten().map(SocketAddrUnix::try_from).transpose()?;
        let is_of_network = is_of_network(&address) || peer.as_ref().is_some_and(is_of_network);
        let is_connection = kind != SocketType::DGRAM && state.peer.is_some();
        let accepted_at =
            if is_connection && !is_of_network { AcceptedAt::of(&address, peer)? } else { None };
        if state.backlog.is_some_and(|(waiting, _)| waiting > 0) {
            return refuse(
                "has a connection that it has not accepted yet; use a `ready` check that waits for the startup to finish",
            );
        }
        if info_of(file)?.number("scm_fds:", 10).is_ok_and(|count| count > 0) {
            return refuse(
                "has file descriptors that nobody has received yet; use a `ready` check that waits for the startup to finish",
            );
        }
        let mut polled = [PollFd::new(file, PollFlags::ERR)];
        poll(&mut polled, Some(&Timespec::default()))?;
        let is_reset = polled[0].revents().contains(PollFlags::ERR);
        let has_empty_messages =
            kind != SocketType::STREAM && !is_of_network && !state.is_shut_for_reading;
        let receive = || {
            let mut bytes = vec![0; 2 * FILLER_BYTES];
            let (length, _) = net::recv(file, &mut bytes[..], RecvFlags::DONTWAIT).ok()?;
            (length > 0 || has_empty_messages).then(|| bytes[..length].to_vec())
        };
        let mut unread = Vec::from_iter(std::iter::from_fn(receive));
        match unread.concat().len() {
            ..UNREAD_MAX => {}
            length if is_of_network && length == FILLER_BYTES + 2 => {
                unread = vec![vec![0], vec![0; FILLER_BYTES], vec![0]]
            }
            length => {
                return refuse(format!(
                    "has {length} unread bytes; use a `ready` check that waits until they are read"
                ));
            }
        }
        let holder = if is_of_network { &survey.supervisor } else { holder };
        let name = (!is_connection && is_named(&address))
            .then(|| Name::save(address, holder, state.file, (survey, mounts)))
            .transpose()?;
        // The readiness proxy of a socket that is closed needs no name.
        let name =
            name.filter(|name| !is_of_network || name.mode.is_some() || state.peer != Some(0));
        let has_peer = state.peer.is_some_and(|peer| peer != 0 || name.is_none());
        if !has_peer && (!unread.is_empty() || state.peer.is_some()) {
            return refuse("has datagrams of a sender that is not its peer, or has lost that");
        }
        if is_reset && !is_connection {
            return refuse("has an error");
        }
        let network = (!is_of_network).then_some(network);
        Ok(Self {
            kind,
            state,
            network,
            name,
            accepted_at,
            unread,
            is_reset,
            options: Options::of(file)?,
        })
    }

    /// Also returns its peer, if the two are a pair.
    fn create(&self) -> io::Result<(OwnedFd, Option<OwnedFd>)> {
        if let Some(AcceptedAt { address, is_accepted_end }) = &self.accepted_at {
            let [accepted, client] = connection::connect_at(address, self.kind)?;
            let (own, other) =
                if *is_accepted_end { (accepted, client) } else { (client, accepted) };
            return Ok((own, Some(other)));
        }
        let (family, flags) = (AddressFamily::UNIX, SocketFlags::CLOEXEC);
        if self.state.peer.is_none() || self.name.is_some() {
            return Ok((net::socket_with(family, self.kind, flags, None)?, None));
        }
        let (own, other) = net::socketpair(family, self.kind, flags, None)?;
        Ok((own, Some(other)))
    }

    fn finish(&self, file: &OwnedFd, opened: &Opened) -> io::Result<()> {
        let Diagnosis { is_shut_for_reading, is_shut_for_writing, .. } = self.state;
        for (is_shut, how) in
            [(is_shut_for_reading, Shutdown::Read), (is_shut_for_writing, Shutdown::Write)]
        {
            is_shut.then(|| net::shutdown(file, how)).transpose()?;
        }
        let Some(name) = &self.name else { return Ok(()) };
        let Some(path) = path_of(&name.address) else { return Ok(()) };
        name.with(opened, || {
            Ok(name.mode.map_or_else(|| unlink(&path), |mode| chmod(&path, mode))?)
        })
    }
}

impl AcceptedAt {
    /// Takes the names of both ends of a connection. A pair from `socketpair` has none.
    fn of(own: &SocketAddrUnix, peer: Option<SocketAddrUnix>) -> io::Result<Option<Self>> {
        match (is_named(own), peer.filter(is_named)) {
            (true, None) => Ok(Some(Self { address: own.clone(), is_accepted_end: true })),
            (false, Some(address)) => Ok(Some(Self { address, is_accepted_end: false })),
            (false, None) => Ok(None),
            (true, Some(_)) => refuse(
                "is part of a Unix connection whose client has bound a name of its own; connect without `bind`, or over TCP",
            ),
        }
    }
}

impl Name {
    fn save(
        address: SocketAddrUnix,
        holder: &Holder,
        file: Option<u64>,
        (survey, mounts): (&Survey, &Mounts),
    ) -> io::Result<Self> {
        let folders = [holder.root, holder.working];
        let Some(path) = path_of(&address) else {
            return Ok(Self { address, folders, mode: None });
        };
        let mode = match within(folders.map(|id| survey.get(id)), || Ok(lstat(&path).ok()))? {
            None if is_of_network(&address) => None,
            Some(stat) if Some(stat.st_ino) == file && mounts.path_of(id_of(&stat)).is_some() => {
                Some(Mode::from_raw_mode(stat.st_mode))
            }
            _ => {
                return refuse(format!(
                    "was bound to {}, which was removed or is outside the run; bind it in `{{data}}` or /tmp, and keep the file",
                    path.display()
                ));
            }
        };
        Ok(Self { address, folders, mode })
    }

    fn with(&self, opened: &Opened, work: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        within(self.folders.map(|id| opened.get(id)), work)
    }

    fn bind(&self, socket: impl AsFd, opened: &Opened) -> io::Result<()> {
        self.with(opened, || {
            self.mode.and(path_of(&self.address)).map(unlink).transpose()?;
            Ok(net::bind(socket, &self.address)?)
        })
    }
}
