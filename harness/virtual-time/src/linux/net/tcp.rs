//! TCP: connections, their order, back-pressure, retransmissions and resets. Sources: RFC 9293,
//! tcp(7).
//!
//! Acknowledgements are not sent: a sender knows which of its segments were lost, and sends them
//! again after its timeout.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;

use rustix::event::epoll::{self, EventData, EventFlags};
use rustix::io::{Errno, Result};
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, Shutdown, SocketAddrUnix, SocketFlags, SocketType, recv,
    send, socket_with, sockopt,
};
use wrack_history::duration::{MILLISECOND, SECOND};

use super::socket::BUFFER_BYTES;
use super::{Event, Fate, Link, Net, Socket, SocketId};

pub(super) const SWITCHBOARD: &str = "switchboard";
pub(super) const SEGMENT_MAX: usize = 64 << 10;
/// The most bytes in flight in one direction.
const WINDOW: usize = 1 << 20;
/// A socket with so many unsent bytes is not writable. They stand in it until its connection is
/// made.
const PLUG: usize = BUFFER_BYTES / 4 + 1_024;
/// The first timeout of a retransmission, and the number of retransmissions until a connection is
/// given up; each doubles the timeout. These are the defaults of Linux.
const RETRIES: (u64, u32) = (200 * MILLISECOND, 15);
const RETRIES_OF_OPENING: (u64, u32) = (SECOND, 6);
const TIMEOUT_MAX_NS: u64 = 120 * SECOND;
const OWN_FLAGS: SocketFlags = SocketFlags::NONBLOCK.union(SocketFlags::CLOEXEC);
const WATCHED: EventFlags = EventFlags::IN.union(EventFlags::RDHUP).union(EventFlags::ET);

/// The two ends of a connection have the numbers 2n and 2n + 1. The first one has opened it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EndId(usize);

impl EndId {
    fn other(self) -> Self {
        Self(self.0 ^ 1)
    }
}

enum Segment {
    Open,
    Accept,
    Data(Vec<u8>),
    Close,
    Reset,
}

impl Segment {
    fn data_length(&self) -> usize {
        if let Self::Data(bytes) = self { bytes.len() } else { 0 }
    }

    fn bytes(&self) -> &[u8] {
        match self {
            Self::Open => b"(connect)",
            Self::Accept => b"(accept)",
            Self::Data(bytes) => bytes,
            Self::Close => b"(close)",
            Self::Reset => b"(reset)",
        }
    }
}

#[derive(Default)]
pub(super) struct End {
    host: usize,
    socket: Option<SocketId>,
    /// The port of the server.
    port: u16,
    /// The supervisor's side of the Unix socket, while the connection exists here.
    file: Option<OwnedFd>,
    /// What it has sent, with the times of arrival; none for a segment that must be sent again.
    flight: VecDeque<(Segment, Option<u64>)>,
    /// The bytes of data in it.
    flying: usize,
    /// The number of retransmissions since something arrived, and whether it waits for the next
    /// one.
    retries: u32,
    is_retrying: bool,
    has_closed: bool,
    has_heard_close: bool,
}

impl Net {
    fn end(&mut self, id: EndId) -> &mut End {
        &mut self.ends[id.0]
    }

    fn link(&self, id: EndId) -> Link {
        Link { from: self.ends[id.0].host, to: self.ends[id.other().0].host }
    }

    fn socket_at(&mut self, id: EndId) -> Option<&mut Socket> {
        self.ends[id.0].socket.map(|socket| &mut self[socket])
    }

    fn plug_in(&mut self, id: EndId, socket: SocketId, file: OwnedFd) -> Result<()> {
        sockopt::set_socket_send_buffer_size(&file, BUFFER_BYTES / 2)?;
        epoll::add(&self.readiness, &file, EventData::new_u64(Self::MARK + id.0 as u64), WATCHED)?;
        (self.end(id).socket, self.end(id).file) = (Some(socket), Some(file));
        Ok(())
    }

    pub fn connect(
        &mut self,
        id: SocketId,
        file: &OwnedFd,
        to: SocketAddr,
        now: u64,
    ) -> Result<()> {
        let (from, other) = (self[id].host, self.host_at(self[id].host, to.ip())?);
        rustix::net::connect(file, &SocketAddrUnix::new(self.folder.join(SWITCHBOARD))?)?;
        let own = rustix::net::accept_with(&self.switchboard, OWN_FLAGS)?;
        send(file, &self.buffer[..PLUG], SendFlags::DONTWAIT)?;
        let [mut local, peer] = self.addresses(id, to);
        if local.port() == 0 {
            local.set_port(self.free_port(from, false));
        }
        (self[id].local, self[id].peer, self[id].is_connecting) = (Some(local), Some(peer), true);
        let end = EndId(self.ends.len());
        self.ends.extend([from, other].map(|host| End { host, port: to.port(), ..End::default() }));
        self.plug_in(end, id, own)?;
        self.send(end, Segment::Open, now);
        Ok(())
    }

    /// Returns the socket for which `accept` has returned this descriptor.
    pub fn accept(&mut self, listener: SocketId, file: &OwnedFd) -> Result<SocketId> {
        let id = self[listener].backlog.pop_front().ok_or(Errno::CONNABORTED)?;
        self.attach(id, file).map(|()| id)
    }

    /// A descriptor of the supervisor has become readable or writable.
    pub fn notice(&mut self, mark: u64, now: u64) {
        let id = EndId((mark - Self::MARK) as usize);
        self.collect(id, now);
        self.arrive(id.other(), now);
    }

    /// Sends what the program at an end has written, as far as the window permits.
    fn collect(&mut self, id: EndId, now: u64) {
        if self.socket_at(id).is_some_and(|socket| socket.is_connecting) {
            return;
        }
        // The value 1 is `{ l_onoff: 1, l_linger: 0 }`.
        let lingers = |socket: &Socket| socket.number(libc::SOL_SOCKET, libc::SO_LINGER) != 1;
        while let End { file: Some(file), has_closed: false, flying: 0..WINDOW, .. } =
            &self.ends[id.0]
        {
            match recv(file, &mut self.buffer[..], RecvFlags::DONTWAIT) {
                Err(Errno::AGAIN) => return,
                Ok((length @ 1.., _)) => {
                    self.send(id, Segment::Data(self.buffer[..length].to_vec()), now)
                }
                Ok(_) if self.socket_at(id).is_some_and(|socket| lingers(socket)) => {
                    self.end(id).has_closed = true;
                    self.send(id, Segment::Close, now);
                    self.release(id);
                }
                // It has closed the socket with bytes unread, or without lingering.
                _ => self.reset(id, now),
            }
        }
    }

    fn release(&mut self, id: EndId) {
        let end = self.end(id);
        if end.has_closed && end.has_heard_close {
            end.file = None;
        }
    }

    fn reset(&mut self, id: EndId, now: u64) {
        self.end(id).file = None;
        self.send(id, Segment::Reset, now);
    }

    /// Ends the connection at this end, without a word to the other.
    pub(super) fn break_off(&mut self, id: EndId, error: Errno) {
        let end = self.end(id);
        let is_news = end.file.take().is_some() && !end.has_heard_close;
        (end.flight, end.flying) = Default::default();
        if let Some(socket) = self.socket_at(id).filter(|_| is_news) {
            let was_connecting = std::mem::take(&mut socket.is_connecting);
            let is_refused = was_connecting && error == Errno::CONNRESET;
            socket.error = Some(if is_refused { Errno::CONNREFUSED } else { error });
            socket.peer = socket.peer.filter(|_| !was_connecting);
        }
    }

    fn send(&mut self, id: EndId, segment: Segment, now: u64) {
        let end = self.end(id);
        end.flying += segment.data_length();
        end.flight.push_back((segment, None));
        if !end.is_retrying {
            self.transmit(id, self.ends[id.0].flight.len() - 1, now);
        }
    }

    /// Puts a segment of the flight on the link.
    fn transmit(&mut self, id: EndId, place: usize, now: u64) {
        let segment = std::mem::replace(&mut self.end(id).flight[place].0, Segment::Reset);
        let fate = self.route(self.link(id), self.ends[id.0].port, segment.bytes(), now);
        self.end(id).flight[place].0 = segment;
        self.suffer(id, place, fate, now);
    }

    fn suffer(&mut self, id: EndId, place: usize, fate: Fate, now: u64) {
        let end = self.end(id);
        let (segment, arrives_ns) = &mut end.flight[place];
        *arrives_ns = None;
        if let Fate::Arrives(times) = fate {
            *arrives_ns = Some(times[0]);
            return self.plan(times[0], Event::Arrival(id));
        }
        let (first_ns, retries_max) =
            if let Segment::Open = segment { RETRIES_OF_OPENING } else { RETRIES };
        let (retries, was_retrying) = (end.retries, std::mem::replace(&mut end.is_retrying, true));
        let due_ns = now + (first_ns << retries).min(TIMEOUT_MAX_NS);
        match fate {
            _ if was_retrying => {}
            Fate::Held(rule) => self.held.push((rule, Event::Retry(id))),
            Fate::Refused => {
                self.plan(now + super::LOOPBACK_NS, Event::Break(id, Errno::CONNRESET))
            }
            _ if retries >= retries_max => self.plan(due_ns, Event::Break(id, Errno::TIMEDOUT)),
            _ => self.plan(due_ns, Event::Retry(id)),
        }
    }

    pub(super) fn retry(&mut self, id: EndId, now: u64) {
        (self.end(id).is_retrying, self.end(id).retries) = (false, self.ends[id.0].retries + 1);
        for place in 0..self.ends[id.0].flight.len() {
            if self.ends[id.0].flight[place].1.is_none() && !self.ends[id.0].is_retrying {
                self.transmit(id, place, now);
            }
        }
    }

    /// Hands over the segments of an end that are due, in their order.
    pub(super) fn arrive(&mut self, id: EndId, now: u64) {
        let was_full = self.ends[id.0].flying >= WINDOW;
        while matches!(self.ends[id.0].flight.front(), Some((_, Some(ns))) if *ns <= now) {
            if let Some(fate) = self.obstacle(self.link(id)) {
                return self.suffer(id, 0, fate, now);
            }
            let (segment, _) = self.end(id).flight.pop_front().expect("it is due");
            if let Some(rest) = self.hand_over(id.other(), segment, now) {
                let is_opening = matches!(rest, Segment::Open);
                self.end(id).flight.push_front((rest, Some(now)));
                if is_opening {
                    self.suffer(id, 0, Fate::Lost, now);
                }
                break;
            }
            self.end(id).retries = 0;
        }
        if was_full {
            self.collect(id, now);
        }
    }

    /// Gives a segment to the end that receives it. Returns what finds no room there.
    fn hand_over(&mut self, id: EndId, segment: Segment, now: u64) -> Option<Segment> {
        let file = self.ends[id.0].file.as_ref();
        match (segment, file) {
            (Segment::Open, _) => match self.admit(id) {
                Ok(()) => self.send(id, Segment::Accept, now),
                Err(Errno::AGAIN) => return Some(Segment::Open),
                Err(_) => self.reset(id, now),
            },
            (Segment::Reset, _) => self.break_off(id, Errno::CONNRESET),
            (Segment::Accept, Some(file)) => {
                let _ = recv(file, &mut self.buffer[..PLUG], RecvFlags::DONTWAIT);
                self.socket_at(id)?.is_connecting = false;
                self.collect(id, now);
            }
            (Segment::Close, Some(file)) => {
                let _ = rustix::net::shutdown(file, Shutdown::Write);
                self.end(id).has_heard_close = true;
                self.release(id);
            }
            (Segment::Data(mut bytes), Some(file)) => {
                let result = send(file, &bytes, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
                let taken = result
                    .unwrap_or_else(|error| if error == Errno::AGAIN { 0 } else { bytes.len() });
                if taken < bytes.len() {
                    let mark = EventData::new_u64(Self::MARK + id.0 as u64);
                    let _ = epoll::modify(&self.readiness, file, mark, WATCHED | EventFlags::OUT);
                } else if result.is_err() {
                    // What the program wrote before it closed the socket comes first.
                    self.collect(id, now);
                    self.reset(id, now);
                }
                self.end(id.other()).flying -= taken;
                bytes.drain(..taken);
                return (!bytes.is_empty()).then_some(Segment::Data(bytes));
            }
            (segment, None) => {
                self.end(id.other()).flying -= segment.data_length();
                self.reset(id, now);
            }
        }
        None
    }

    /// Puts a new connection into the backlog of the socket that listens for it.
    fn admit(&mut self, id: EndId) -> Result<()> {
        let Socket { local, peer, .. } = *self.socket_at(id.other()).ok_or(Errno::CONNREFUSED)?;
        let listener = peer
            .and_then(|to| self.receiver(self.ends[id.0].host, false, to))
            .ok_or(Errno::CONNREFUSED)?;
        let own = socket_with(AddressFamily::UNIX, SocketType::STREAM, OWN_FLAGS, None)?;
        rustix::net::connect(&own, &SocketAddrUnix::new(self.path(listener))?)?;
        let like = Socket { backlog: VecDeque::new(), ..self[listener].clone() };
        let socket = self.add(Socket { local: peer, peer: local, ..like });
        self[listener].backlog.push_back(socket);
        self.plug_in(id, socket, own)
    }

    /// A host without power answers nothing, and its connections end without a word.
    pub fn power_off(&mut self, host: usize) {
        self.stations[host].is_dark = true;
        for id in (0..self.ends.len()).map(EndId) {
            if self.ends[id.0].host == host {
                self.break_off(id, Errno::CONNRESET);
            }
        }
    }

    /// Others find their connections gone when they send something, or by their keep-alive.
    pub fn power_on(&mut self, host: usize, now: u64) {
        if !std::mem::take(&mut self.stations[host].is_dark) {
            return;
        }
        for id in (0..self.ends.len()).map(EndId) {
            let is_orphan = self.link(id).to == host && self.ends[id.0].file.is_some();
            if let Some(socket) = self.socket_at(id).filter(|_| is_orphan)
                && !socket.is_connecting
                && socket.number(libc::SOL_SOCKET, libc::SO_KEEPALIVE) != 0
            {
                let idle_ns = socket.number(libc::IPPROTO_TCP, libc::TCP_KEEPIDLE) * SECOND;
                self.plan(now + idle_ns, Event::Break(id, Errno::CONNRESET));
            }
        }
    }
}

#[cfg(test)]
mod tests;
