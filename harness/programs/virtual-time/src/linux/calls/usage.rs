//! Processor time. A thread uses the virtual time that passes while it runs or spins, and all of it
//! counts as time outside the kernel. Sources: clock_getcpuclockid(3), getrusage(2), times(2).

use std::mem::offset_of;

use rustix::io::{Errno, Result};
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_tracee::Tid;

use super::arguments::ClockId;
use super::table::Describe;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::Clock;
use crate::linux::memory::Pointer;
use crate::linux::thread::Threads;

/// The unit of `times`, and of times in `/proc`.
pub const TICK_NS: u64 = 10 * MILLISECOND;
/// What each process seems to have in memory. The true amount differs from run to run.
pub(crate) const RESIDENT_KIB: u64 = 16 << 10;
/// A negative clock is the complement of an id, followed by three bits. This one marks a thread.
const OF_THREAD: i32 = 4;

/// A clock of processor time.
#[derive(Clone, Copy)]
pub enum Meter {
    Thread(Tid),
    Process(Tid),
}

impl Meter {
    /// `None` for a clock of the host.
    pub fn of(caller: &mut Caller<'_>, ClockId(clock): ClockId) -> Result<Option<Self>> {
        let (id, is_of_thread) = match clock {
            libc::CLOCK_PROCESS_CPUTIME_ID => (0, false),
            libc::CLOCK_THREAD_CPUTIME_ID => (0, true),
            ..0 => (!(clock >> 3), clock & OF_THREAD != 0),
            0..=libc::CLOCK_TAI => return Ok(None),
            _ => return Err(Errno::INVAL),
        };
        let (tid, threads) = (caller.find_thread(id).ok_or(Errno::INVAL)?, &caller.machine.threads);
        Ok(Some(if is_of_thread { Self::Thread(tid) } else { Self::Process(threads[tid].pid) }))
    }

    pub fn read(self, threads: &Threads) -> u64 {
        match self {
            Self::Thread(tid) => threads[tid].usage.thread_ns,
            Self::Process(pid) => threads[pid].usage.process_ns,
        }
    }
}

/// Writes a `rusage`.
pub(crate) fn put_usage(at: Pointer, used_ns: u64) -> Result<()> {
    let mut words = [0; size_of::<libc::rusage>() / 8];
    words[offset_of!(libc::rusage, ru_maxrss) / 8] = if used_ns == 0 { 0 } else { RESIDENT_KIB };
    at.put_words(&words).and(at.put_span(used_ns, MICROSECOND))
}

pub fn usage(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    let threads = &caller.machine.threads;
    let (thread, process) = (threads[caller.tid].usage, threads[threads[caller.tid].pid].usage);
    let used_ns = match call.who {
        libc::RUSAGE_SELF => process.process_ns,
        libc::RUSAGE_CHILDREN => process.children_ns,
        libc::RUSAGE_THREAD => thread.thread_ns,
        _ => return Err(Errno::INVAL),
    };
    put_usage(call.answer, used_ns).and(DONE)
}

pub fn times(caller: &mut Caller<'_>, call: Describe) -> Outcome {
    let threads = &caller.machine.threads;
    let used = threads[threads[caller.tid].pid].usage;
    call.answer.put_words(&[used.process_ns / TICK_NS, 0, used.children_ns / TICK_NS, 0])?;
    Ok(Step::Return((caller.read(Clock::Monotonic) / TICK_NS) as i64))
}
