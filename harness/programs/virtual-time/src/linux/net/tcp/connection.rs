//! One end of a connection: what it does with the calls of its program and with the segments of its
//! peer. It knows neither links nor descriptors. Sources: RFC 9293, section 3.10; `tcp.c` and
//! `tcp_input.c` of Linux.

use rustix::event::PollFlags;
use rustix::io::Errno;

use super::queues::{Incoming, Outgoing};
use super::segment::{Acknowledgement, Content, Segment};
use super::settings::{RECEIVE_BYTES, Settings};
use super::timers::Timers;

/// The states of RFC 9293, with the numbers that Linux shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Established = 1,
    SynSent,
    SynReceived,
    FinWait1,
    FinWait2,
    TimeWait,
    Closed,
    CloseWait,
    LastAck,
    Listen,
    Closing,
}

pub struct Connection {
    pub(super) settings: Settings,
    pub state: State,
    pub outgoing: Outgoing,
    pub incoming: Incoming,
    pub timers: Timers,
    /// Whether its program has shut it for reading, and whether it has closed it.
    is_deaf: bool,
    pub is_orphan: bool,
    /// What it has sent, and why it has failed, until the network takes them.
    pub(super) outbox: Vec<Segment>,
    pub(super) failure: Option<Errno>,
}

impl Connection {
    /// Opens one whose numbers begin at `first`, or answers the request of a peer.
    pub(super) fn new(first: u64, request: Option<&Segment>, settings: Settings, now: u64) -> Self {
        let mut connection = Self {
            settings,
            state: if request.is_some() { State::SynReceived } else { State::SynSent },
            outgoing: Outgoing::new(first),
            incoming: request.map(|request| Incoming::after(request.number)).unwrap_or_default(),
            timers: Timers::new(now),
            is_deaf: false,
            is_orphan: false,
            outbox: Vec::new(),
            failure: None,
        };
        connection.push(now);
        request.inspect(|request| connection.answer(request.sent_ns, now));
        connection
    }

    pub(crate) fn is_opening(&self) -> bool {
        matches!(self.state, State::SynSent | State::SynReceived)
    }

    /// Whether it has ended for its program.
    pub fn is_over(&self) -> bool {
        matches!(self.state, State::Closed | State::TimeWait)
    }

    /// Whether a read that finds no bytes returns at once.
    pub(crate) fn is_shut_for_reading(&self) -> bool {
        self.is_deaf || self.incoming.has_ended || self.is_over()
    }

    pub(crate) fn is_shut_for_writing(&self) -> bool {
        self.outgoing.is_shut || self.is_over()
    }

    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    fn receive_capacity(&self) -> usize {
        let ([least, most], incoming) = (RECEIVE_BYTES, &self.incoming);
        let tuned = (incoming.total - incoming.unread()).clamp(least, most);
        self.settings.receive_bytes.unwrap_or(tuned).max(2 * self.settings.readable_bytes)
    }

    /// The number of bytes that its program can write now.
    pub fn room(&self) -> usize {
        let Settings { send_bytes, unsent_max, .. } = self.settings;
        let is_held_back = self.is_opening() || self.outgoing.unsent() >= unsent_max;
        if is_held_back { 0 } else { send_bytes.saturating_sub(self.outgoing.queued()) }
    }

    /// What `poll` reports, but for errors. Source: `tcp_poll`.
    pub(super) fn readiness(&self) -> PollFlags {
        let (is_read, is_written) = (self.is_shut_for_reading(), self.is_shut_for_writing());
        let has_room = self.room() > self.outgoing.queued() / 2;
        let mut flags = PollFlags::empty();
        flags.set(PollFlags::IN, is_read || self.incoming.unread() >= self.settings.readable_bytes);
        flags.set(PollFlags::OUT, is_written || has_room);
        flags.set(PollFlags::RDHUP, is_read);
        flags.set(PollFlags::HUP, is_read && is_written);
        flags
    }

    /// Queues bytes for the next [`Self::push`].
    pub(super) fn write(&mut self, bytes: &[u8], now: u64) {
        if self.outgoing.is_done() {
            self.timers.restart(now);
        }
        self.outgoing.write(bytes);
    }

    /// Its program has read so many bytes.
    pub(super) fn consume(&mut self, length: usize, now: u64) {
        self.incoming.consume(length);
        if !self.is_over() && self.incoming.has_more_room(self.receive_capacity()) {
            self.signal(Content::Nothing, now);
        }
    }

    pub(super) fn shut_for_reading(&mut self) {
        self.is_deaf = true;
    }

    pub(super) fn shut_for_writing(&mut self, now: u64) {
        self.state = match self.state {
            State::Established => State::FinWait1,
            State::CloseWait => State::LastAck,
            _ => return,
        };
        self.write(&[], now);
        self.outgoing.is_shut = true;
    }

    /// Its last descriptor is closed. Source: `__tcp_close`.
    pub(super) fn close(&mut self, now: u64) {
        self.is_orphan = true;
        if self.is_over() {
            self.outgoing.discard();
        } else if self.is_opening()
            || self.incoming.unread() > 0
            || self.settings.linger_ns == Some(0)
        {
            self.abort(Errno::CONNRESET, now);
        } else {
            self.timers.hear(now);
            self.shut_for_writing(now);
        }
        self.incoming.discard();
    }

    /// Ends it, and tells the peer.
    pub(super) fn abort(&mut self, error: Errno, now: u64) {
        if !self.is_over() && self.state != State::SynSent {
            self.push(now);
            self.signal(Content::Reset, now);
        }
        self.fail(error);
    }

    /// Ends it without a word to the peer.
    pub(super) fn fail(&mut self, error: Errno) {
        if !self.is_over() {
            self.failure = Some(error);
        }
        self.end(State::Closed);
    }

    pub(super) fn end(&mut self, state: State) {
        self.state = state;
        self.outgoing.discard();
    }

    /// Sends what the window permits. After a timeout, that waits for an acknowledgement.
    pub(super) fn push(&mut self, now: u64) {
        let was_in_flight = self.outgoing.is_in_flight();
        if self.is_over() || was_in_flight && self.timers.retries > 0 {
            return;
        }
        while let Some(next) = self.outgoing.take_next() {
            self.send(next, now);
        }
        if !was_in_flight && self.outgoing.is_in_flight() {
            self.timers.restart(now);
        }
    }

    pub(super) fn send(&mut self, (number, content): (u64, Content), now: u64) {
        let capacity = self.receive_capacity();
        let acknowledgement =
            (self.state != State::SynSent).then(|| self.incoming.acknowledge(capacity));
        self.outbox.push(Segment { number, content, acknowledgement, sent_ns: now });
    }

    /// Sends a segment that is not repeated.
    pub(super) fn signal(&mut self, content: Content, now: u64) {
        self.send((self.outgoing.fresh(), content), now);
    }

    pub(super) fn send_oldest(&mut self, now: u64) {
        if let Some(oldest) = self.outgoing.take_oldest() {
            self.timers.repeated_ns = now;
            self.send(oldest, now);
        }
    }

    /// Acknowledges a segment that was sent at `echo_ns`, with the segment that leaves anyway.
    fn answer(&mut self, echo_ns: u64, now: u64) {
        if self.outbox.is_empty() {
            self.signal(Content::Nothing, now);
        }
        if let Some(acknowledgement) = &mut self.outbox[0].acknowledgement {
            acknowledgement.echo_ns = Some(echo_ns);
        }
    }

    /// Whether this segment ends the handshake that a listener has answered.
    pub(super) fn is_completed_by(&self, segment: &Segment) -> bool {
        self.state == State::SynReceived
            && segment.content != Content::Reset
            && segment.acknowledges(self.outgoing.opened())
    }

    pub(super) fn receive(&mut self, segment: Segment, now: u64) {
        let is_expected = segment.acknowledges(self.outgoing.opened());
        let is_of_peer = self.incoming.knows(segment.number);
        match (self.state, &segment.content) {
            (State::SynSent, Content::Reset) if is_expected => self.fail(Errno::CONNREFUSED),
            (State::SynSent, Content::Reset) => {}
            (State::CloseWait, Content::Reset) if is_of_peer => self.fail(Errno::PIPE),
            (_, Content::Reset) if is_of_peer => self.fail(Errno::CONNRESET),
            _ if self.is_opening() && segment.acknowledgement.is_some() && !is_expected => {
                self.outbox.extend(segment.refusal());
            }
            (State::SynSent, Content::Open) => {
                (self.state, self.incoming) = (State::SynReceived, Incoming::after(segment.number));
                self.receive(segment, now);
            }
            (State::SynSent, _) => {}
            (State::SynReceived, Content::Open) if !is_expected => self.send_oldest(now),
            _ if is_of_peer => self.take_in(segment, now),
            // The peer has restarted, and answers this with a reset. Source: RFC 5961, section 4.
            (_, Content::Open) => self.signal(Content::Nothing, now),
            _ => {}
        }
    }

    fn take_in(&mut self, segment: Segment, now: u64) {
        let Segment { number, content, acknowledgement, sent_ns } = segment;
        let has_no_reader = self.is_orphan || self.is_deaf && self.outgoing.is_shut;
        if has_no_reader && self.incoming.lacks(number, &content) {
            return self.abort(Errno::CONNRESET, now);
        }
        self.timers.hear(now);
        let wants_answer = content != Content::Nothing;
        if content.length() > 0 {
            self.incoming.insert(number, content);
        }
        acknowledgement.inspect(|acknowledgement| self.take_acknowledgement(*acknowledgement, now));
        self.advance();
        self.push(now);
        if wants_answer {
            self.answer(sent_ns, now);
        }
    }

    fn take_acknowledgement(&mut self, acknowledgement: Acknowledgement, now: u64) {
        let Acknowledgement { has_gap, echo_ns, .. } = acknowledgement;
        let is_progress = self.outgoing.acknowledge(acknowledgement);
        if is_progress {
            echo_ns.inspect(|sent_ns| self.timers.measure(now - sent_ns));
            self.timers.restart(now);
        }
        // A segment is lost if one that was sent later has arrived. Source: RFC 8985.
        let is_overtaken = is_progress || echo_ns > Some(self.timers.repeated_ns);
        if has_gap && is_overtaken && self.outgoing.is_in_flight() {
            self.send_oldest(now);
        }
    }

    /// Source: RFC 9293, figure 5.
    fn advance(&mut self) {
        let (is_done, has_ended) = (self.outgoing.is_done(), self.incoming.has_ended);
        match self.state {
            State::SynReceived if is_done && has_ended => self.state = State::CloseWait,
            State::SynReceived if is_done => self.state = State::Established,
            State::Established if has_ended => self.state = State::CloseWait,
            State::FinWait1 | State::FinWait2 | State::Closing if is_done && has_ended => {
                self.end(State::TimeWait);
            }
            State::FinWait1 if is_done => self.state = State::FinWait2,
            State::FinWait1 if has_ended => self.state = State::Closing,
            State::LastAck if is_done => self.end(State::Closed),
            _ => {}
        }
    }
}
