//! TCP: connects the calls of programs and the packets of links to the state machine of each
//! [`Connection`]. Sources: RFC 9293, tcp(7); `af_inet.c` of Linux.

mod connection;
mod queues;
mod segment;
mod settings;
mod timers;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;

use rustix::event::{PollFlags, Timespec, epoll};
use rustix::io::{Errno, Result};
use rustix::net::{Shutdown, SocketAddrUnix, SocketType};

pub use connection::{Connection, State};
pub(super) use segment::Segment;
pub use settings::{RECEIVE_BYTES, SEND_BYTES};

use super::diversion::Role;
use super::ports::{Addresses, Port};
use super::readiness_proxy::ReadinessProxy;
use super::socket::{OWN_FLAGS, own_socket};
use super::{Event, Handle, Link, Net, Packet, Payload, Socket, SocketId};
use crate::linux::host::node_of;
use crate::linux::thread::NEVER;
use segment::{Content, NUMBERS};
use settings::Settings;

pub(super) const SWITCHBOARD: &str = "switchboard";
/// `somaxconn`.
const BACKLOG_MAX: u32 = 4_096;

/// The connections that `accept` will return.
#[derive(Default)]
pub struct Backlog {
    pub waiting: VecDeque<SocketId>,
    /// It holds one more than this.
    pub length: usize,
}

impl Socket {
    pub fn state(&self) -> State {
        match &self.connection {
            Some(connection) => connection.state,
            None if self.backlog.is_some() => State::Listen,
            None if self.kind.is_datagram && self.peer.is_some() => State::Established,
            None => State::Closed,
        }
    }

    /// What its connection is found by.
    fn key(&self) -> Option<(Port, Addresses)> {
        let addresses = Addresses { from: self.local?, to: self.peer? };
        Some((self.port(addresses.from.port()), addresses))
    }

    pub(super) fn has_room_in_backlog(&self) -> bool {
        self.backlog.as_ref().is_some_and(|backlog| backlog.waiting.len() <= backlog.length)
    }

    /// Makes its Unix socket as ready as it is. One that is not accepted yet shows nothing.
    fn show(&mut self, file: Option<&OwnedFd>) {
        match (&self.connection, &mut self.proxy) {
            _ if self.inode.is_none() => {}
            _ if self.error.is_some() => self.proxy = None,
            (Some(connection), Some(proxy)) => proxy.show(connection.readiness(), file),
            _ => {}
        }
    }
}

/// The calls of programs.
impl Net {
    pub fn listen(&mut self, handle: &Handle, length: u32, now: u64) -> Result<()> {
        let id = handle.id;
        if self[id].connection.is_some() {
            return Err(Errno::INVAL);
        }
        self.bind_anywhere(handle, now)?;
        if self[id].backlog.is_none() {
            self.check_free(id, self[id].name())?;
            rustix::net::listen(&handle.file, BACKLOG_MAX as i32)?;
        }
        self.note_listener(id);
        self[id].is_spent = true;
        self[id].backlog.get_or_insert_default().length = length.min(BACKLOG_MAX) as usize;
        Ok(())
    }

    pub fn connect(&mut self, handle: &Handle, to: SocketAddr, now: u64) -> Result<()> {
        self.notice_closes(now);
        let (id, switchboard) = (handle.id, SocketAddrUnix::new(self.folder.join(SWITCHBOARD))?);
        let to = self.destination(id, to);
        let addresses = self.choose_addresses(id, to, now)?;
        rustix::net::connect(&handle.file, &switchboard)?;
        self.connect_proxy(id, rustix::net::accept_with(&self.switchboard, OWN_FLAGS)?)?;
        ReadinessProxy::arm_error(&handle.file)?;
        (self[id].is_spent, self[id].error) = (true, None);
        self.begin_connection(id, addresses, None, now);
        self.conclude(handle, now);
        Ok(())
    }

    /// A connection in `TIME_WAIT` gives way to one with its addresses if the program has chosen
    /// the port, and on `lo`. Source: `tcp_twsk_unique`.
    fn choose_addresses(&mut self, id: SocketId, to: SocketAddr, now: u64) -> Result<Addresses> {
        let (Addresses { from, to }, is_bound) =
            (self.addresses(id, to)?, self[id].bound.is_some());
        let at = |port: Port| Addresses { from: SocketAddr::new(from.ip(), port.number), to };
        let is_free = |net: &mut Self, port| {
            net.ports.connected.get(&(port, at(port))).is_none_or(|old| {
                net[*old].state() == State::TimeWait && (is_bound || to.ip().is_loopback())
            })
        };
        let number = match is_bound {
            true => Some(from.port()),
            false => self.choose_port(id, |net, port| at(port).from != to && is_free(net, port)),
        };
        let port = number.map(|number| self[id].port(number));
        let port = port.filter(|port| is_free(self, *port)).ok_or(Errno::ADDRNOTAVAIL)?;
        if let Some(&old) = self.ports.connected.get(&(port, at(port))) {
            self.change(old, now, |connection| connection.end(State::Closed));
        }
        Ok(at(port))
    }

    /// Ends the connection of a socket, which can then connect again. Source: `tcp_disconnect`.
    pub fn disconnect(&mut self, handle: &Handle, now: u64) {
        self.change(handle.id, now, |connection| connection.abort(Errno::CONNRESET, now));
        self.deliver(now);
        let socket = &mut self[handle.id];
        socket.return_to_bound_address();
        (socket.connection, socket.was_reported) = (None, false);
    }

    /// Returns the socket for which `accept` has returned this descriptor.
    pub fn accept(&mut self, listener: SocketId, file: OwnedFd) -> Result<Handle> {
        let id = self[listener].backlog.as_mut().and_then(|backlog| backlog.waiting.pop_front());
        let handle = Handle { id: id.ok_or(Errno::CONNABORTED)?, file };
        self.attach(&handle)?;
        ReadinessProxy::arm_error(&handle.file)?;
        self[handle.id].show(Some(&handle.file));
        Ok(handle)
    }

    /// Queues bytes for which the connection has room. Those for another host leave after the turn
    /// of the thread, together with its further writes.
    pub fn write(&mut self, handle: &Handle, bytes: &[u8], now: u64) {
        let Some(connection) = &mut self[handle.id].connection else { return };
        let is_first = connection.outgoing.unsent() == 0;
        connection.write(bytes, now);
        if self.is_local(handle.id) {
            return self.conclude(handle, now);
        }
        self[handle.id].show(Some(&handle.file));
        if is_first {
            self.plan(now, Event::Push(handle.id));
        }
    }

    /// The program has read so many bytes.
    pub fn consume(&mut self, handle: &Handle, length: usize, now: u64) {
        let Some(connection) = &mut self[handle.id].connection else { return };
        connection.consume(length, now);
        match connection.outbox.is_empty() {
            true => self[handle.id].show(Some(&handle.file)),
            false => self.conclude(handle, now),
        }
    }

    pub fn shut(&mut self, handle: &Handle, how: Shutdown, now: u64) -> Result<()> {
        match (self[handle.id].state(), &mut self[handle.id].connection) {
            (State::Listen, _) if how == Shutdown::Write => {}
            (State::Listen, _) => self.stop_listening(handle, now)?,
            (State::SynSent, _) => self.disconnect(handle, now),
            (State::Closed | State::TimeWait, _) | (_, None) => return Err(Errno::NOTCONN),
            (_, Some(connection)) => {
                if how != Shutdown::Write {
                    connection.shut_for_reading();
                }
                if how != Shutdown::Read {
                    connection.shut_for_writing(now);
                }
                self.conclude(handle, now);
            }
        }
        Ok(())
    }

    fn stop_listening(&mut self, handle: &Handle, now: u64) -> Result<()> {
        for id in self[handle.id].backlog.take().unwrap_or_default().waiting {
            self.close(id, now);
        }
        self.deliver(now);
        rustix::net::shutdown(&handle.file, Shutdown::Both)
    }

    pub(super) fn apply_options(&mut self, handle: &Handle, now: u64) {
        let Socket { connection: Some(connection), options, .. } = &mut self[handle.id] else {
            return;
        };
        connection.change_settings(Settings::of(options), now);
        self.conclude(handle, now);
    }

    /// Closes the connections whose Unix sockets have lost their last descriptor.
    pub(crate) fn notice_closes(&mut self, now: u64) {
        let mut events = Vec::new();
        while events.len() == events.capacity() {
            events.reserve(16);
            let room = rustix::buffer::spare_capacity(&mut events);
            let _ = epoll::wait(&self.closes, room, Some(&Timespec::default()));
        }
        // Processes that are killed together close their descriptors in any order.
        events.sort_unstable_by_key(|event| event.data.u64());
        for &epoll::Event { data, flags, .. } in &events {
            let id = SocketId(data.u64() as usize);
            let has_error = flags.contains(epoll::EventFlags::ERR);
            if self[id].proxy.as_ref().is_some_and(|proxy| has_error || !proxy.has_hung_up()) {
                self.close(id, now);
            }
        }
        if !events.is_empty() {
            self.deliver(now);
        }
    }

    /// Within a host, the next call already sees a `close`.
    pub(crate) fn notice_closes_within(&mut self, host: usize, now: u64) {
        if self.stations[host].talks_to_itself && !self.knows_closes {
            self.notice_closes(now);
        }
    }

    fn close(&mut self, id: SocketId, now: u64) {
        let is_accepted = self[id].inode.is_some();
        self[id].proxy = None;
        self.change(id, now, |connection| {
            if !is_accepted {
                connection.abort(Errno::CONNRESET, now);
            }
            connection.close(now);
        });
    }

    /// Ends a call of a program. What it has sent within its host arrives before it returns.
    fn conclude(&mut self, handle: &Handle, now: u64) {
        self[handle.id].show(Some(&handle.file));
        self.change(handle.id, now, |_| {});
        if self.is_local(handle.id) {
            self.deliver(now);
        }
    }

    pub fn is_local(&self, id: SocketId) -> bool {
        let Socket { host, peer, .. } = self[id];
        peer.is_some_and(|peer| self.host_at(host, peer.ip()) == Ok(host))
    }
}

/// The events of the network.
impl Net {
    /// Gives a socket its readiness proxy, whose hang-up tells that the program has closed it.
    fn connect_proxy(&mut self, id: SocketId, own: OwnedFd) -> Result<()> {
        let mark = epoll::EventData::new_u64(id.0 as u64);
        epoll::add(&self.closes, &own, mark, epoll::EventFlags::ET)?;
        self[id].proxy = Some(ReadinessProxy::new(own));
        Ok(())
    }

    fn begin_connection(
        &mut self,
        id: SocketId,
        addresses: Addresses,
        request: Option<&Segment>,
        now: u64,
    ) {
        self.connections_begun += 1;
        let (first, socket) = (self.connections_begun * NUMBERS, &mut self[id]);
        let connection = Connection::new(first, request, Settings::of(&socket.options), now);
        (socket.local, socket.peer) = (Some(addresses.from), Some(addresses.to));
        socket.connection = Some(Box::new(connection));
        let port = socket.port(addresses.from.port());
        self.ports.connected.insert((port, addresses), id);
        self.stations[port.host].talks_to_itself |= self.is_local(id);
    }

    /// Lets a connection act. Then its segments leave, its timer is set, and its program sees how
    /// ready it is.
    fn change(&mut self, id: SocketId, now: u64, act: impl FnOnce(&mut Connection)) {
        let socket = &mut self[id];
        let (Some(key), Some(connection)) = (socket.key(), &mut socket.connection) else { return };
        let (had_arrived, before) = (connection.incoming.total, connection.state);
        act(connection);
        connection.push(now);
        let (segments, due_ns) = (std::mem::take(&mut connection.outbox), connection.due_ns());
        let has_ended = connection.state == State::Closed && before != State::Closed;
        let is_news = connection.incoming.total > had_arrived
            && connection.readiness().contains(PollFlags::IN);
        socket.error = connection.failure.take().or(socket.error);
        socket.proxy.iter_mut().filter(|_| is_news).for_each(ReadinessProxy::signal_readable);
        socket.show(None);
        let (host, addresses, is_server) = (socket.host, key.1, socket.listener.is_some());
        if has_ended {
            self.ports.connected.remove(&key);
        }
        self.set_timer(id, due_ns);
        let port = if is_server { addresses.from.port() } else { addresses.to.port() };
        let Ok(link) = self.link(host, addresses.to.ip()) else { return };
        let link = if self[id].role == Role::Relayed { Link { to: host, ..link } } else { link };
        for segment in segments {
            self.send(Packet { link, addresses, port, payload: Payload::Segment(segment) }, now);
        }
    }

    fn set_timer(&mut self, id: SocketId, due_ns: u64) {
        if self[id].timer.map_or(NEVER, |timer| timer.ns) != due_ns {
            self[id].timer.take().map(|old| self.events.remove(&old));
            self[id].timer = (due_ns != NEVER).then(|| self.plan(due_ns, Event::Timer(id)));
        }
    }

    pub(super) fn push(&mut self, id: SocketId, now: u64) {
        self.change(id, now, |_| {});
    }

    pub(super) fn expire(&mut self, id: SocketId, now: u64) {
        self[id].timer = None;
        self.change(id, now, |connection| connection.expire(now));
    }

    /// A segment has reached a host. Returns the answer if no socket takes it.
    pub(super) fn arrive_segment(
        &mut self,
        link: Link,
        addresses: Addresses,
        segment: Segment,
        now: u64,
    ) -> Option<Segment> {
        let host = link.to;
        if let Some(id) = self.connection_for(link, addresses) {
            // A probe must reach the far side of a relay, which may have forgotten the connection.
            if segment.content == Content::Probe
                && self[id].role == Role::Relay
                && let Some(other) = self.sender(host, addresses, Role::Relay)
            {
                self.change(other, now, |connection| connection.signal(Content::Probe, now));
            }
            if !(segment.is_request() && self[id].state() == State::TimeWait) {
                self.hand_over(id, segment, now);
                return None;
            }
            self.change(id, now, |connection| connection.end(State::Closed));
        }
        let listener = segment.is_request().then(|| self.acceptor(link, addresses)).flatten();
        let Some((listener, role)) = listener else { return segment.refusal() };
        if self[listener].has_room_in_backlog() {
            let (kind, options) = (self[listener].kind, self[listener].options.clone());
            let listener = Some(listener);
            let socket = Socket { host, kind, role, options, listener, ..Socket::default() };
            let id = self.add(Socket { was_reported: true, is_spent: true, ..socket });
            self.begin_connection(id, addresses.reversed(), Some(&segment), now);
            self.push(id, now);
        }
        None
    }

    fn hand_over(&mut self, id: SocketId, segment: Segment, now: u64) {
        if let Socket { listener: Some(listener), connection: Some(connection), .. } = &self[id]
            && connection.is_completed_by(&segment)
        {
            let is_deferred = segment.content == Content::Nothing && now < connection.deferred_ns();
            match if is_deferred { Err(Errno::AGAIN) } else { self.admit(id, *listener) } {
                Ok(()) => {}
                Err(Errno::AGAIN) => return,
                Err(_) => return self.close(id, now),
            }
        }
        self.change(id, now, |connection| connection.receive(segment, now));
    }

    /// Puts a connection into the backlog of its listener.
    fn admit(&mut self, id: SocketId, listener: SocketId) -> Result<()> {
        if self[listener].backlog.is_some() && !self[listener].has_room_in_backlog() {
            return Err(Errno::AGAIN);
        }
        let own = own_socket(SocketType::STREAM)?;
        rustix::net::connect(&own, &SocketAddrUnix::new(self.path(listener))?)?;
        self[listener].backlog.as_mut().ok_or(Errno::CONNREFUSED)?.waiting.push_back(id);
        self.connect_proxy(id, own)
    }

    /// A host without power answers nothing, and forgets its connections without a word. Its peers
    /// find them gone when they send something, or by their keep-alive.
    pub fn power_off(&mut self, host: usize, now: u64) {
        self.deliver(now);
        self.stations[host].is_dark = true;
        self.pools.power_off(node_of(host));
        let all = self.ports.connected.values().copied();
        for id in all.filter(|id| self[*id].host == host).collect::<Vec<_>>() {
            self.change(id, now, |connection| connection.fail(Errno::CONNRESET));
        }
    }

    pub(crate) fn power_on(&mut self, host: usize) {
        self.stations[host].is_dark = false;
    }
}

#[cfg(test)]
mod tests;
