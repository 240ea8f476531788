//! Clocks and sleeps.

use rustix::io::Errno;
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};

use super::{Call, DONE, Outcome, Step};
use crate::host::Clock;
use crate::machine::Machine;
use crate::memory::Memory;

/// The shortest sleep of a program, as with a kernel that ticks 250 times a second. The runtime of Go looks after its threads
/// every 20 µs, which would be half of all system calls.
const SLEEP_NS_MIN: u64 = 4 * MILLISECOND;
/// How long a thread waits that gives way to others.
const YIELD_NS: u64 = 10 * MICROSECOND;

impl Machine {
    pub(super) fn read_clock(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [first, second, ..], .. } = call;
        // Wrack itself gets here only if it waits in a loop.
        self.now += if self.threads[tid].is_wrack { MICROSECOND } else { 0 };
        let wall_ns = self.clock_of(tid, Clock::Wall);
        match call.number {
            Sysno::clock_gettime => {
                tid.put_span(second, self.clock_of(tid, Clock::of(first)), 1)?
            }
            Sysno::gettimeofday => tid.put_span(first, wall_ns, MICROSECOND)?,
            _ => {
                return tid
                    .put_words(first, &[wall_ns / SECOND])
                    .map(|()| Step::Return((wall_ns / SECOND) as i64));
            }
        }
        DONE
    }

    pub(super) fn sleep(&mut self, call: Call) -> Outcome {
        let (tid, [clock, flags, request, rest]) = match (call.number, call.arguments) {
            (Sysno::nanosleep, [request, rest, ..]) => (call.tid, [0, 0, request, rest]),
            (_, [clock, flags, request, rest, ..]) => (call.tid, [clock, flags, request, rest]),
        };
        let is_absolute = flags & libc::TIMER_ABSTIME as u64 != 0;
        let left_ns = self.time_left(tid, |this| {
            let ns = tid.span_ns(request, 1)?.ok_or(Errno::FAULT)?;
            let is_exact = ns == 0 || this.threads[tid].is_wrack;
            Ok(Some(if is_absolute {
                (Clock::of(clock), ns)
            } else {
                this.after(tid, if is_exact { ns } else { ns.max(SLEEP_NS_MIN) })
            }))
        })?;
        if left_ns == 0 {
            return DONE;
        }
        if !self.is_interrupted(tid, None) {
            return Ok(Step::Wait);
        }
        tid.put_span(if is_absolute { 0 } else { rest }, left_ns, 1)?;
        Err(Errno::INTR)
    }

    pub(super) fn give_way(&mut self, Call { tid, .. }: Call) -> Outcome {
        let ns = if self.threads[tid].is_wrack { 0 } else { YIELD_NS };
        if self.time_left_of(tid, || Ok(Some(ns)))? == 0 { DONE } else { Ok(Step::Wait) }
    }
}
