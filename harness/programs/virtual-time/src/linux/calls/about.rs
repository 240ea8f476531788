//! What programs learn about their machine: it has a fixed number of processors, 8 GiB of memory, and no load.
//! Its randomness comes from the seed.

use std::mem::offset_of;

use libc::sysinfo;
use rustix::io::Errno;
use syscalls::Sysno;
use wrack_history::duration::SECOND;

use super::table::Describe;
use super::time::SLEEP_NS_MIN;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::Clock;

pub(crate) const MEMORY_KIB: u64 = 8 << 20;
pub(crate) const FREE_KIB: u64 = MEMORY_KIB / 2;

impl Caller<'_> {
    /// The number of processors that the caller sees. Threads still take turns, and all of them run on processor 0.
    pub(super) fn processors(&self) -> u32 {
        if self.is_wrack() { 1 } else { self.machine.setup.processors }
    }

    pub(super) fn processor_mask(&self) -> u64 {
        u64::MAX >> (u64::BITS - self.processors())
    }

    /// The processors in the list format of cpuset(7).
    pub(super) fn processor_list(&self) -> String {
        match self.processors() {
            1 => "0".into(),
            count => format!("0-{}", count - 1),
        }
    }
}

/// Answers a call that has nothing to do on this machine.
pub fn succeed<A>(_: &mut Caller<'_>, _: A) -> Outcome {
    DONE
}

pub(crate) fn random_bytes(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    let noise = caller.noise(call.length as usize);
    call.answer.put(&noise).map(|()| Step::Return(noise.len() as i64))
}

pub(crate) fn memory_and_load(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    let mut words = [0; (offset_of!(sysinfo, mem_unit) + 8) / 8];
    words[offset_of!(sysinfo, uptime) / 8] = caller.read(Clock::Monotonic) / SECOND;
    words[offset_of!(sysinfo, totalram) / 8] = MEMORY_KIB << 10;
    words[offset_of!(sysinfo, freeram) / 8] = FREE_KIB << 10;
    words[offset_of!(sysinfo, procs) / 8] = 1;
    words[offset_of!(sysinfo, mem_unit) / 8] = 1;
    call.answer.put_words(&words).and(DONE)
}

pub fn core(_: &mut Caller<'_>, call: Describe) -> Outcome {
    call.answer.put_int(0).and(call.node.put_int(0)).and(DONE)
}

pub(crate) fn affinity(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    caller.find_thread(call.who).ok_or(Errno::SRCH)?;
    let allowed = caller.processor_mask().to_ne_bytes();
    // A description may pin a program to any core of the user's machine.
    let is_any_chosen = || {
        let mask = call.answer.bytes(size_of::<libc::cpu_set_t>().min(call.length as usize));
        mask.map(|mask| mask.iter().any(|cores| *cores != 0))
    };
    match call.number {
        Sysno::sched_setaffinity if is_any_chosen()? => DONE,
        Sysno::sched_getaffinity if call.length >= allowed.len() as u64 => {
            call.answer.put(&allowed).map(|()| Step::Return(allowed.len() as i64))
        }
        _ => Err(Errno::INVAL),
    }
}

pub(crate) fn time_slice(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    caller.find_thread(call.who).ok_or(Errno::SRCH)?;
    call.answer.put_span(SLEEP_NS_MIN, 1).and(DONE)
}
