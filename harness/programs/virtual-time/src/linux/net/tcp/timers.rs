//! The timers of a connection: retransmission, probes of a closed window, keep-alive, and the waits
//! after a close. Sources: RFC 6298; `tcp_timer.c` and the page `ip-sysctl` of Linux, with its
//! defaults.

use rustix::io::Errno;
use wrack_history::duration::{MILLISECOND, SECOND};

use super::connection::{Connection, State};
use super::segment::Content;
use super::settings::{KeepAlive, Settings};
use crate::linux::thread::NEVER;

/// The timeout of a retransmission before a round trip is measured, and its bounds.
const TIMEOUT_FIRST_NS: u64 = SECOND;
const TIMEOUT_MIN_NS: u64 = 200 * MILLISECOND;
const TIMEOUT_MAX_NS: u64 = 120 * SECOND;
/// `tcp_retries2`, and the time that so many retransmissions take from the shortest timeout.
const RETRIES: u32 = 15;
const RETRIES_NS: u64 = 924_600 * MILLISECOND;
/// The time of the eight retransmissions of `tcp_orphan_retries`.
const ORPHAN_RETRIES_NS: u64 = 102_200 * MILLISECOND;
/// `tcp_synack_retries`.
const ANSWER_RETRIES: u32 = 5;
const TIME_WAIT_NS: u64 = 60 * SECOND;

#[derive(Default)]
pub struct Timers {
    pub opened_ns: u64,
    /// The smoothed round trip, once one was measured, and its variation.
    pub round_trip_ns: Option<u64>,
    pub variation_ns: u64,
    /// When the peer was last heard, and the number of probes since then.
    pub heard_ns: u64,
    pub probes: u32,
    /// The number of timeouts without progress, and the time of the first one.
    pub retries: u32,
    troubled_ns: u64,
    /// When the current timeout began.
    started_ns: u64,
    /// When a segment was last repeated.
    pub(super) repeated_ns: u64,
}

impl Timers {
    pub(super) fn new(now: u64) -> Self {
        Self { opened_ns: now, heard_ns: now, ..Self::default() }
    }

    pub(super) fn hear(&mut self, now: u64) {
        (self.heard_ns, self.probes) = (now, 0);
    }

    pub(super) fn restart(&mut self, now: u64) {
        (self.started_ns, self.retries) = (now, 0);
    }

    pub(super) fn measure(&mut self, ns: u64) {
        let (round_trip_ns, variation_ns) = self.round_trip_ns.map_or((ns, ns / 2), |smoothed| {
            ((7 * smoothed + ns) / 8, (3 * self.variation_ns + smoothed.abs_diff(ns)) / 4)
        });
        (self.round_trip_ns, self.variation_ns) = (Some(round_trip_ns), variation_ns);
    }

    /// The current timeout, which each retry doubles.
    pub fn timeout_ns(&self) -> u64 {
        let margin_ns = TIMEOUT_MIN_NS.max(4 * self.variation_ns);
        let first_ns = self.round_trip_ns.map_or(TIMEOUT_FIRST_NS, |ns| ns + margin_ns);
        (first_ns << self.retries.min(10)).min(TIMEOUT_MAX_NS)
    }
}

impl Connection {
    pub(super) fn change_settings(&mut self, settings: Settings, now: u64) {
        if self.settings.keep_alive.is_none() && settings.keep_alive.is_some() {
            self.timers.hear(now);
        }
        self.settings = settings;
    }

    /// When [`Self::expire`] is due.
    pub fn due_ns(&self) -> u64 {
        let Timers { heard_ns, probes, started_ns, retries, .. } = self.timers;
        match (self.state, self.settings.keep_alive) {
            (State::Closed, _) => NEVER,
            (State::TimeWait, _) => heard_ns + TIME_WAIT_NS,
            _ if !self.outgoing.is_done() => {
                let deadline_ns = if retries > 0 { self.user_deadline_ns() } else { None };
                (started_ns + self.timers.timeout_ns()).min(deadline_ns.unwrap_or(NEVER))
            }
            _ if self.is_orphan => heard_ns + self.settings.orphan_wait_ns,
            (_, Some(KeepAlive { idle_ns, .. })) if probes == 0 => heard_ns + idle_ns,
            (_, Some(KeepAlive { interval_ns, .. })) => started_ns + interval_ns,
            (_, None) => NEVER,
        }
    }

    pub(super) fn expire(&mut self, now: u64) {
        match self.settings.keep_alive {
            _ if self.is_over() => self.end(State::Closed),
            _ if !self.outgoing.is_done() => self.retry(now),
            _ if self.is_orphan => self.end(State::Closed),
            Some(keep_alive) if self.is_dead(keep_alive, now) => self.abort(Errno::TIMEDOUT, now),
            _ => self.probe(now),
        }
    }

    /// `TCP_USER_TIMEOUT` replaces the number of probes.
    fn is_dead(&self, keep_alive: KeepAlive, now: u64) -> bool {
        let Timers { heard_ns, probes, .. } = self.timers;
        match self.settings.user_timeout_ns {
            Some(timeout_ns) => probes > 0 && now - heard_ns >= timeout_ns,
            None => probes >= keep_alive.probes,
        }
    }

    fn probe(&mut self, now: u64) {
        (self.timers.started_ns, self.timers.probes) = (now, self.timers.probes + 1);
        self.signal(Content::Probe, now);
    }

    fn retry(&mut self, now: u64) {
        if self.timers.retries == 0 {
            self.timers.troubled_ns = if self.is_opening() { self.timers.opened_ns } else { now };
        }
        if self.has_given_up(now) {
            return self.fail(Errno::TIMEDOUT);
        }
        (self.timers.started_ns, self.timers.retries) = (now, self.timers.retries + 1);
        if self.outgoing.is_in_flight() {
            self.outgoing.rewind();
            self.send_oldest(now);
        } else {
            self.probe(now);
        }
    }

    /// It also holds for a peer that answers, but keeps its window closed.
    fn user_deadline_ns(&self) -> Option<u64> {
        let timeout_ns = self.settings.user_timeout_ns.filter(|_| self.state != State::SynReceived);
        Some(self.timers.troubled_ns + timeout_ns?)
    }

    fn has_given_up(&self, now: u64) -> bool {
        let Timers { retries, probes, troubled_ns, .. } = self.timers;
        match (self.state, self.user_deadline_ns()) {
            (State::SynReceived, _) => {
                retries >= ANSWER_RETRIES && self.timers.started_ns >= self.deferred_ns()
            }
            (State::SynSent, _) if retries >= self.settings.opening_retries => true,
            (_, Some(deadline_ns)) => now >= deadline_ns,
            (State::SynSent, None) => false,
            _ if self.is_orphan => now - troubled_ns >= ORPHAN_RETRIES_NS,
            _ if self.outgoing.is_in_flight() => now - troubled_ns >= RETRIES_NS,
            _ => probes >= RETRIES,
        }
    }

    /// Until this time, a listener takes only data for the end of a handshake.
    pub(super) fn deferred_ns(&self) -> u64 {
        self.timers.opened_ns + self.settings.deferral_ns
    }
}
