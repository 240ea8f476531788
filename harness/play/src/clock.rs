//! The time that a page shows, which follows real time while it runs.

use serde::{Deserialize, Serialize};
use wrack_history::duration::{MILLISECOND, SECOND};

use crate::protocol::{ClockView, TimeCommand};

/// If no page asks for this long, nobody is watching, and the time does not run on.
const UNWATCHED_MS: u64 = 10_000;
/// The clock of an exercise runs so slowly that the step takes at least this long, unless that needs a larger slowdown than
/// the next constant. Simulating as many minutes would make each move too slow.
const EXERCISE_NS_MIN: u64 = 600 * SECOND;
const SLOWDOWN_MAX: u64 = 20;
const SPEED_MAX: u64 = 5;
/// Moves have round times, which people can read in a saved scenario.
const TICK_NS: u64 = 100 * MILLISECOND;

/// A stored clock is paused.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Clock {
    now_ns: u64,
    speed: u64,
    /// While it runs, the real time at which it was last read.
    #[serde(skip)]
    read_ms: Option<u64>,
    #[serde(skip)]
    span_ns: (u64, u64),
    /// Whether it belongs to an exercise: it is slower than real time, and also runs while nobody watches.
    #[serde(skip)]
    is_timed: bool,
}

impl Clock {
    /// A paused clock at the start of the span that it can show.
    pub fn new(start_ns: u64, end_ns: u64) -> Self {
        Self {
            now_ns: start_ns,
            speed: 1,
            read_ms: None,
            span_ns: (start_ns, end_ns),
            is_timed: false,
        }
    }

    /// Takes the time and the speed of a stored clock.
    pub fn restore(&mut self, stored: &Self) {
        self.set(stored.now_ns);
        self.speed = stored.speed.clamp(1, SPEED_MAX);
    }

    pub fn now_ns(&self) -> u64 {
        if self.is_at_end() { self.now_ns } else { self.now_ns - self.now_ns % TICK_NS }
    }

    pub(crate) fn is_at_end(&self) -> bool {
        self.now_ns == self.span_ns.1
    }

    pub(crate) fn set_timed(&mut self, is_timed: bool) {
        self.is_timed = is_timed;
    }

    /// The real seconds for one simulated second, at the normal speed.
    fn slowdown(&self) -> u64 {
        let length_ns = (self.span_ns.1 - self.span_ns.0).max(1);
        if self.is_timed { EXERCISE_NS_MIN.div_ceil(length_ns).min(SLOWDOWN_MAX) } else { 1 }
    }

    /// How much real time the team of an exercise has left.
    fn pace(&self) -> String {
        if !self.is_timed || self.is_at_end() {
            return String::new();
        }
        let left_ns = (self.span_ns.1 - self.now_ns) * self.slowdown() / self.speed;
        let seconds = left_ns.div_ceil(SECOND);
        let state = if self.read_ms.is_some() { "" } else { "Not running; " };
        format!("{state}{}:{:02} left", seconds / 60, seconds % 60)
    }

    /// Tells the team of an exercise how simulated time relates to its own.
    pub(crate) fn slowdown_note(&self) -> Option<String> {
        let slowdown = self.slowdown();
        (slowdown > 1).then(|| {
            format!("All times are simulated: one second takes {slowdown} s on your watch.")
        })
    }

    pub fn pause(&mut self) {
        self.read_ms = None;
    }

    /// Lets the time pass until this real time.
    pub fn advance(&mut self, real_ms: u64) {
        let Some(read_ms) = self.read_ms else { return };
        let elapsed_ms = real_ms.saturating_sub(read_ms);
        self.read_ms = Some(real_ms);
        if self.is_timed || elapsed_ms < UNWATCHED_MS {
            let elapsed_ns = elapsed_ms.saturating_mul(self.speed * MILLISECOND) / self.slowdown();
            self.set(self.now_ns.saturating_add(elapsed_ns));
        }
    }

    pub fn apply(&mut self, command: TimeCommand, real_ms: u64) {
        match command {
            TimeCommand::Play => self.read_ms = (!self.is_at_end()).then_some(real_ms),
            TimeCommand::Pause => self.pause(),
            TimeCommand::Speed { factor } => self.speed = factor.clamp(1, SPEED_MAX),
            TimeCommand::Seek { to_ms } => self.set(to_ms.saturating_mul(MILLISECOND)),
            TimeCommand::Skip { by_ms } => {
                let by_ns = by_ms.saturating_mul(MILLISECOND.cast_signed());
                self.set(self.now_ns().saturating_add_signed(by_ns));
            }
        }
    }

    /// `axis_ns` is the end of the time axis of the charts.
    pub fn view(&self, axis_ns: u64) -> ClockView {
        ClockView {
            now_ms: self.now_ns() / MILLISECOND,
            end_ms: self.span_ns.1 / MILLISECOND,
            axis_ms: axis_ns / MILLISECOND,
            is_running: self.read_ms.is_some(),
            speed: self.speed,
            pace: self.pace(),
            is_waiting: false,
            can_control: true,
            can_rewind: true,
        }
    }

    fn set(&mut self, ns: u64) {
        self.now_ns = ns.clamp(self.span_ns.0, self.span_ns.1);
        if self.is_at_end() {
            self.pause();
        }
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::SECOND;

    use super::{Clock, TimeCommand};

    #[test]
    fn the_time_runs_only_while_it_is_watched_and_stays_within_its_span() {
        let mut clock = Clock::new(10 * SECOND, 60 * SECOND);
        clock.advance(500);
        clock.apply(TimeCommand::Speed { factor: 2 }, 500);
        clock.apply(TimeCommand::Play, 1_000);
        clock.advance(2_000);
        assert_eq!(clock.now_ns(), 12 * SECOND);
        clock.advance(100_000);
        assert_eq!(clock.now_ns(), 12 * SECOND);
        clock.apply(TimeCommand::Skip { by_ms: i64::MIN }, 100_000);
        assert_eq!(clock.now_ns(), 10 * SECOND);
        clock.apply(TimeCommand::Seek { to_ms: u64::MAX }, 100_000);
        assert!(clock.is_at_end() && !clock.view(0).is_running);
    }
}
