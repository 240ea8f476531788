//! Passes the events of a log on in the order of its lines, with times that never go back.
//!
//! Jepsen logs events as they happen. Its timestamps come from the wall clock, which a clock nemesis also moves if the nodes are
//! containers, so they never decide the order. They only reveal a log that a viewer saved with the newest line first.

use std::collections::BTreeMap;

use wrack_history::check::DOUBT;
use wrack_history::duration::{self, SECOND};

use crate::clock::Written;
use crate::event::{Event, Kind, Subject};
use crate::recorder::Recorder;
use crate::source::Place;
use crate::{Stop, assume};

/// Threads that share a log can read the clock in a different order. A larger step back is a jump.
const JITTER_NS: u64 = SECOND;
/// Without a clock fault, only a silence this long may be a jump, such as the start of daylight saving time.
const SILENCE_MAX_NS: u64 = 15 * 60 * SECOND;
/// Parts of the names of nemesis operations that move clocks.
const CLOCK_FAULTS: [&str; 4] = ["bump", "strobe", "skew", "clock"];
/// The number of events after which a clock that mostly advances settles the direction of the log.
const SAMPLE: usize = 64;

#[derive(Default)]
pub struct Timeline {
    /// The events so far, while the log may be reversed.
    held: Vec<(Place, Event)>,
    /// How many more steps between the held events go back than forward.
    steps_back: i64,
    is_forward: bool,
    /// The sum of the jumps so far, which is added to later times.
    offset_ns: u64,
    latest_ns: Option<u64>,
    has_clock_fault: bool,
    doubts_durations: bool,
}

impl Timeline {
    pub fn add(&mut self, place: Place, event: Event, recorder: &mut Recorder) -> Result<(), Stop> {
        if self.is_forward {
            return self.record(place, event, recorder);
        }
        let previous = self.held.last().and_then(|(_, previous)| previous.time);
        if let Some((previous, time)) = previous.zip(event.time) {
            self.steps_back += previous.number().cmp(&time.number()) as i64;
        }
        self.is_forward = event.time.is_none() || self.held.len() >= SAMPLE && self.steps_back < 0;
        self.held.push((place, event));
        if self.is_forward { self.release(recorder) } else { Ok(()) }
    }

    pub fn finish(mut self, recorder: &mut Recorder) -> Result<(), Stop> {
        if self.is_reversed() {
            self.held.reverse();
            let words = "the log has its newest line first, so it is read from the end";
            recorder.assumed.push(assume("order", "time", words));
        }
        self.release(recorder)
    }

    /// Whether the clock mostly runs backwards, and the last line of every client is an invocation.
    fn is_reversed(&self) -> bool {
        let mut last = BTreeMap::new();
        for (_, event) in &self.held {
            if let Subject::Client(process) = event.subject {
                last.insert(process, event.kind);
            }
        }
        self.steps_back > 0 && last.values().all(|kind| *kind == Kind::Invoke)
    }

    fn release(&mut self, recorder: &mut Recorder) -> Result<(), Stop> {
        for (place, event) in std::mem::take(&mut self.held) {
            self.record(place, event, recorder)?;
        }
        Ok(())
    }

    fn record(&mut self, place: Place, event: Event, recorder: &mut Recorder) -> Result<(), Stop> {
        let Some(time) = event.time else { return recorder.event(place, event) };
        let ns = time.number().saturating_add(self.offset_ns);
        let latest_ns = self.latest_ns.unwrap_or(ns);
        let back_ns = latest_ns.saturating_sub(ns);
        let forward_ns = ns.saturating_sub(latest_ns);
        self.has_clock_fault |= moves_clocks(&event);
        let silence_max_ns = if self.has_clock_fault { JITTER_NS } else { SILENCE_MAX_NS };
        if back_ns > JITTER_NS {
            self.offset_ns += back_ns;
            recorder.has_clock_jump = true;
            self.doubt_durations("jumps back", back_ns, &place, recorder);
        } else if forward_ns > silence_max_ns {
            self.doubt_durations("may have jumped forward", forward_ns, &place, recorder);
        }
        self.latest_ns = Some(latest_ns.max(ns));
        recorder.event(place, Event { time: self.latest_ns.map(Written::Ns), ..event })
    }

    fn doubt_durations(&mut self, jump: &str, by_ns: u64, place: &Place, recorder: &mut Recorder) {
        if self.doubts_durations {
            return;
        }
        self.doubts_durations = true;
        let words = format!(
            "the clock {jump} by {} at line {}: events keep the order of their lines, \
             and durations cannot be checked",
            duration::format(by_ns),
            place.line
        );
        recorder.assumed.push(assume(DOUBT, "durations", words));
    }
}

fn moves_clocks(event: &Event) -> bool {
    event.subject == Subject::Nemesis
        && CLOCK_FAULTS.iter().any(|name| event.function.contains(name))
}
