//! Preempts a loop that never returns to the same state, because it counts its rounds.
//!
//! By the time that such a loop is noticed, its count depends on the speed of the machine. So the
//! run begins anew, with a breakpoint at an instruction of the [`Loop`], and counts the rounds itself.
//!
//! Until the time at which the loop was found, the breakpoint only tells whether ordinary work
//! passes it often, as in an interpreter. If so, it is kept for the one thread, while that spins.
//! Otherwise all threads of the program have it, so the other members need no further attempt.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;

use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_isolated_hosts::Mapping;
use wrack_symbols::Image;
use wrack_tracee::{BREAKPOINTS, Status, Tid};

use super::cycle::{Point, Stepper};
use crate::Loop;
use crate::linux::machine::Machine;
use crate::linux::thread::Thread;
use crate::linux::watchdog::SPINS_AFTER;

/// A thread rests after this many rounds without a system call, for this long at most.
const ROUNDS_MAX: u32 = 32;
const REST_NS_MAX: u64 = 10 * MILLISECOND;
/// A thread has left a loop if it passes the breakpoint before so many calls in a row without a rest.
const CALM_CALLS: u32 = 8;
/// A loop is followed until it has made this many rounds, in parts of so many instructions.
const ROUNDS_SEEN: usize = 8;
const PART_STEPS: usize = 10_000;
const PARTS_MAX: usize = 20;

/// A loop that an earlier attempt has found.
pub struct Known {
    found: Loop,
    /// Whether ordinary work passes its breakpoint often.
    is_common: bool,
    /// See [`CALM_CALLS`].
    calm_calls: u32,
}

/// What a thread has of a known loop.
#[derive(Clone, Copy, Default)]
pub struct Breakpoint {
    pub is_set: bool,
    /// Since the last system call or rest.
    pub rounds: u32,
}

impl Known {
    pub fn new(found: &Loop) -> Self {
        Self { found: found.clone(), is_common: false, calm_calls: 0 }
    }

    fn is_of(&self, thread: &Thread, now: u64) -> bool {
        thread.tid.0 == self.found.thread && now >= self.found.since_ns
    }
}

impl Machine {
    /// Gives a thread the breakpoints that it is to have now.
    pub(super) fn set_breakpoints(&mut self, tid: Tid) -> io::Result<()> {
        if self.loops.is_empty() {
            return Ok(());
        }
        let (thread, mut addresses) = (&self.threads[tid], [None; BREAKPOINTS]);
        for (known, address) in self.loops.iter().zip(&mut addresses) {
            let still_spins = known.is_of(thread, self.now) && known.calm_calls < CALM_CALLS;
            let is_wanted = self.record.program_of(thread) == known.found.program
                && (still_spins || !known.is_common);
            *address = is_wanted.then_some(known.found.address);
        }
        let mut has_changed = false;
        for (breakpoint, address) in self.threads[tid].spin.breakpoints.iter_mut().zip(addresses) {
            has_changed |= breakpoint.is_set != address.is_some();
            breakpoint.is_set = address.is_some();
        }
        if has_changed { tid.set_breakpoints(addresses) } else { Ok(()) }
    }

    /// A restore has made all threads anew, with empty debug registers.
    pub(crate) fn forget_loop_breakpoints(&mut self) {
        for tid in self.threads.matching(|_| true) {
            for breakpoint in &mut self.threads[tid].spin.breakpoints {
                breakpoint.is_set = false;
            }
        }
    }

    /// The positions of the loops whose breakpoints a thread has at an address.
    pub(super) fn loops_at(&self, tid: Tid, address: u64) -> Vec<usize> {
        let is_here = |index: &usize| {
            self.threads[tid].spin.breakpoints[*index].is_set
                && self.loops[*index].found.address == address
        };
        (0..self.loops.len()).filter(is_here).collect()
    }

    /// A thread has got `SIGTRAP`. Returns its stop, unless it just begins another round.
    pub(super) fn count_round(&mut self, tid: Tid) -> io::Result<Option<Status>> {
        let loops = self.loops_at(tid, tid.registers()?.rip);
        if loops.is_empty() {
            return Ok(Some(Status::Signal(libc::SIGTRAP)));
        }
        for index in loops {
            let (known, spin) = (&mut self.loops[index], &mut self.threads[tid].spin);
            let rounds = &mut spin.breakpoints[index].rounds;
            *rounds = (*rounds + 1) % ROUNDS_MAX;
            if *rounds == 0 && self.now >= known.found.since_ns {
                return self.rest_in_loop(tid, index).map(Some);
            }
            known.is_common |= *rounds == 0;
        }
        self.set_breakpoints(tid).and(Ok(None))
    }

    fn rest_in_loop(&mut self, tid: Tid, index: usize) -> io::Result<Status> {
        // At the breakpoint itself, it could have the lock that another thread needs.
        let chance = &mut self.hosts[self.threads[tid].host].chance;
        let bound = 2 << chance.below(7);
        let steps = chance.below(bound) as usize;
        let stop = Stepper::new(self, tid)?.leave_breakpoint(steps)?;
        self.let_spinner_rest(tid, REST_NS_MAX);
        if self.threads[tid].spin.rested_ns > SPINS_AFTER * SECOND {
            let Loop { program, place, .. } = &self.loops[index].found;
            self.record.note_unmodelled(format!(
                "{program} stays in {place} for more than {SPINS_AFTER} s without a system call; \
                 if that is a long computation, it does not end in virtual time"
            ));
        }
        Ok(stop.unwrap_or(Status::Signal(libc::SIGSTOP)))
    }

    /// A thread is at a system call, and has not forgotten its rounds yet.
    pub(super) fn note_call_in_loops(&mut self, tid: Tid) {
        let thread = &self.threads[tid];
        for (known, breakpoint) in self.loops.iter_mut().zip(thread.spin.breakpoints) {
            if known.is_of(thread, self.now) && breakpoint.is_set {
                let is_calm = u32::from(breakpoint.rounds > 0);
                known.calm_calls =
                    if thread.spin.rested_ns > 0 { 0 } else { known.calm_calls + is_calm };
            }
        }
    }

    /// Follows a thread that has computed for too long. Returns its stop if it has one after all.
    ///
    /// Errors: it spins. If its loop can get a breakpoint, the report asks for another attempt.
    pub(super) fn find_loop(&mut self, tid: Tid) -> io::Result<Status> {
        let (mut stepper, mut path) = (Stepper::new(self, tid)?, Vec::new());
        while path.len() < PARTS_MAX * PART_STEPS && landmark(&path).is_none() {
            if let Some(status) = stepper.follow(PART_STEPS, &mut path)? {
                return Ok(status);
            }
        }
        drop(stepper);
        let outermost = path.iter().max().map_or(0, |point| point.address);
        let address = landmark(&path);
        let place = describe(tid, address.unwrap_or(outermost));
        let why = match address {
            None => "its loop is too long to be followed".to_owned(),
            Some(_) if self.loops.len() == BREAKPOINTS => {
                format!("Wrack preempts at most {BREAKPOINTS} such loops in a run")
            }
            Some(address) => {
                let program = self.record.program_of(&self.threads[tid]).to_owned();
                let (thread, since_ns, place) = (tid.0, self.now, place.clone());
                self.record.note_loop(Loop { program, address, place, thread, since_ns });
                "the run must begin anew to preempt it".to_owned()
            }
        };
        Err(io::Error::other(format!(
            "{} spins in {place}: it has computed for {SPINS_AFTER} s without a system call, and {why}",
            self.name_thread(tid),
        )))
    }
}

/// `step (libstore.so+0x1139)`, or as much of that as is known.
fn describe(tid: Tid, address: u64) -> String {
    let mappings = Mapping::all_of(tid.0).unwrap_or_default();
    let mut files = mappings.iter().filter(|mapping| mapping.inode != 0);
    let Some((mapping, offset)) = files.find_map(|it| Some((it, it.offset_of(address)?))) else {
        return format!("code without a file at {address:#x}");
    };
    let image = Image::open(format!("/proc/{}/root", tid.0).as_ref(), mapping.path.as_ref()).ok();
    let function = image.and_then(|image| image.function_at(image.address_of(offset)?));
    let name = function.map_or("a function without a symbol".into(), |function| function.name());
    format!("{name} ({}+{offset:#x})", mapping.file_name())
}

/// An instruction of a loop that does not depend on where this part of its path begins: the first
/// of the most frequent ones in its outermost function.
fn landmark(path: &[Point]) -> Option<u64> {
    let mut visits: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (step, point) in path.iter().enumerate() {
        visits.entry((Reverse(point.stack), point.address)).or_default().push(step);
    }
    // An inner loop of a single round does not span the path.
    visits.retain(|_, steps| {
        steps.len() >= ROUNDS_SEEN && steps[steps.len() - 1] - steps[0] > path.len() / 3 * 2
    });
    let outermost = visits.keys().next()?.0;
    visits.retain(|(stack, _), _| *stack == outermost);
    let most = visits.values().map(Vec::len).max()?;
    let is_frequent = |steps: &Vec<usize>| 7 * steps.len() > 6 * most;
    visits.iter().find(|(_, steps)| is_frequent(steps)).map(|((_, address), _)| *address)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Point, landmark};

    proptest! {
        #[test]
        fn the_landmark_of_a_loop_does_not_depend_on_where_it_was_entered(
            round in prop::collection::vec((0..2_u64, 0..8_u64), 1..7),
            entry in 0..7_usize,
        ) {
            let [one, other] = [0, entry].map(|entry| {
                let points = round.iter().map(|&(stack, address)| Point { stack, address });
                landmark(&points.cycle().skip(entry).take(1_000).collect::<Vec<_>>())
            });
            prop_assert!(one.is_some() && one == other);
        }
    }
}
