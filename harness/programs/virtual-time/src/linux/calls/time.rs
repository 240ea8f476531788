//! Clocks and sleeps.

use rustix::io::Errno;
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};

use super::table::{ReadClock, Sleep};
use super::usage::Meter;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::Clock;

/// The shortest sleep of a program, as with a kernel that ticks 250 times a second. The runtime of
/// Go looks after its threads every 20 µs, which would be half of all system calls.
pub(crate) const SLEEP_NS_MIN: u64 = 4 * MILLISECOND;
/// How long a thread waits that gives way to others.
const YIELD_NS: u64 = 10 * MICROSECOND;

pub fn read_clock(
    caller: &mut Caller<'_>,
    ReadClock { number, clock, time }: ReadClock,
) -> Outcome {
    // Wrack itself gets here only if it waits in a loop.
    caller.machine.now += if caller.is_wrack() { MICROSECOND } else { 0 };
    let ns = match Meter::of(caller, clock)? {
        Some(meter) => meter.read(&caller.machine.threads),
        None => caller.read(Clock::of(clock.0)),
    };
    match number {
        Sysno::clock_gettime => time.put_span(ns, 1).and(DONE),
        Sysno::gettimeofday => time.put_span(ns, MICROSECOND).and(DONE),
        _ => time.put_words(&[ns / SECOND]).map(|()| Step::Return((ns / SECOND) as i64)),
    }
}

pub(crate) fn refuse_to_set(_: &mut Caller<'_>, _: ReadClock) -> Outcome {
    Err(Errno::PERM)
}

pub fn sleep(caller: &mut Caller<'_>, Sleep { clock, flags, time, rest, .. }: Sleep) -> Outcome {
    match Meter::of(caller, clock)? {
        Some(Meter::Thread(tid)) if tid == caller.tid => return Err(Errno::INVAL),
        Some(_) => caller.note_unmodelled("sleeps on a clock of processor time"),
        None => {}
    }
    let is_absolute = flags.0 & libc::TIMER_ABSTIME != 0;
    let left_ns = caller.time_left(|caller| {
        Ok(Some(match time.ns()?.ok_or(Errno::FAULT)? {
            ns if is_absolute => Clock::of(clock.0).at(ns),
            ns if ns == 0 || caller.is_wrack() => caller.after(ns),
            ns => caller.after(ns.max(SLEEP_NS_MIN)),
        }))
    })?;
    if left_ns == 0 {
        return DONE;
    }
    if !caller.is_interrupted(None) {
        return Ok(Step::Wait);
    }
    if !is_absolute {
        rest.put_span(left_ns, 1)?;
    }
    Err(Errno::INTR)
}

pub(crate) fn give_way(caller: &mut Caller<'_>, _: Sleep) -> Outcome {
    let ns = if caller.is_wrack() { 0 } else { YIELD_NS };
    if caller.time_left_of(|| Ok(Some(ns)))? == 0 { DONE } else { Ok(Step::Wait) }
}
