//! UDP. Datagrams wait in the supervisor; the Unix socket holds one byte while there are any, so
//! that it is readable.

use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixDatagram;

use rustix::io::{Errno, Result};
use rustix::net::RecvFlags;

use super::{Event, Fate, Link, Net, SocketId};

/// More datagrams than this do not fit into a socket.
const INBOX_MAX: usize = 256;

/// A datagram after its sender, or an error.
pub type Mail = Result<(SocketAddr, Vec<u8>)>;

#[derive(Clone)]
pub(super) struct Datagram {
    link: Link,
    sender: SocketId,
    /// Those of the sender and of the receiver.
    addresses: [SocketAddr; 2],
    bytes: Vec<u8>,
}

impl Net {
    fn take_any_port(&mut self, id: SocketId) -> Result<()> {
        if self[id].local.is_some() { Ok(()) } else { self.take_address(id, self[id].name()) }
    }

    pub fn connect_datagrams(&mut self, id: SocketId, to: Option<SocketAddr>) -> Result<()> {
        let socket = &mut self[id];
        let port = socket.local.take().map(|local| local.port());
        socket.local =
            port.map(|port| SocketAddr::new(socket.bound_ip.unwrap_or(socket.name().ip()), port));
        socket.peer = None;
        if let Some(to) = to {
            self.host_at(self[id].host, to.ip())?;
            self.take_any_port(id)?;
            [self[id].local, self[id].peer] = self.addresses(id, to).map(Some);
        }
        Ok(())
    }

    pub fn send_datagram(
        &mut self,
        id: SocketId,
        to: SocketAddr,
        bytes: Vec<u8>,
        now: u64,
    ) -> Result<()> {
        let link = Link { from: self[id].host, to: self.host_at(self[id].host, to.ip())? };
        self.take_any_port(id)?;
        let fate = self.route(link, to.port(), &bytes, now);
        let addresses = self.addresses(id, to);
        self.suffer_datagram(fate, Datagram { link, sender: id, addresses, bytes });
        Ok(())
    }

    fn suffer_datagram(&mut self, fate: Fate, datagram: Datagram) {
        match fate {
            Fate::Arrives(times) => {
                times.into_iter().for_each(|ns| self.plan(ns, Event::Datagram(datagram.clone())))
            }
            Fate::Held(rule) => self.held.push((rule, Event::Datagram(datagram))),
            Fate::Lost | Fate::Refused => {}
        }
    }

    pub(super) fn arrive_datagram(&mut self, datagram: Datagram) {
        if let Some(fate) = self.obstacle(datagram.link) {
            return self.suffer_datagram(fate, datagram);
        }
        let Datagram { link, sender, addresses: [from, to], bytes } = datagram;
        match self.receiver(link.to, true, to) {
            Some(id) if self[id].peer.is_none_or(|peer| peer == from) => {
                self.post(id, Ok((from, bytes)))
            }
            None if self[sender].peer == Some(to) => self.post(sender, Err(Errno::CONNREFUSED)),
            _ => {}
        }
    }

    fn post(&mut self, id: SocketId, what: Mail) {
        if self[id].inbox.is_empty() {
            // This fails if the socket was closed.
            let _ = UnixDatagram::unbound().and_then(|own| own.send_to(&[0], self.path(id)));
        }
        if self[id].inbox.len() < INBOX_MAX {
            self[id].inbox.push_back(what);
        }
    }

    pub fn receive_datagram(&mut self, id: SocketId, file: &OwnedFd, peeks: bool) -> Option<Mail> {
        let inbox = &mut self[id].inbox;
        let first = if peeks { inbox.front().cloned() } else { inbox.pop_front() };
        if inbox.is_empty() {
            let _ = rustix::net::recv(file, &mut [0], RecvFlags::DONTWAIT);
        }
        first
    }
}
