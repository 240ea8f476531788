//! Futexes, on which locks and condition variables wait. The kernel sees none of them. Source:
//! futex(2).

use rustix::io::Errno;
use wrack_tracee::Tid;

use super::table::Futex;
use super::{Caller, DONE, Outcome, Step};
use crate::linux::host::Clock;
use crate::linux::thread::{State, Threads};

const PAGE: u64 = 4_096;

/// What identifies a futex.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Key {
    /// A process and an address.
    Private(Tid, u64),
    /// A host and a position in a page. Processes may map a page at different addresses, so all
    /// such waiters are woken: programs must expect to be woken without a reason.
    Shared(usize, u64),
}

/// The threads that wait on futexes, in the order in which they are woken.
#[derive(Default)]
pub struct Futexes(Vec<(Key, Tid)>);

impl Futexes {
    /// Returns the number of threads that count as woken.
    fn wake(&mut self, key: Key, count: usize, threads: &mut Threads) -> i64 {
        let limit = if let Key::Private(..) = key { count } else { usize::MAX };
        let mut woken = 0;
        for (_, tid) in self.0.extract_if(.., |(other, _)| *other == key).take(limit) {
            threads[tid].state = State::Calling;
            woken += 1;
        }
        woken.min(count) as i64
    }

    /// Wakes the threads that wait for the end of another one, whose word the kernel has cleared.
    pub fn wake_joiners(&mut self, ended: Tid, threads: &mut Threads) {
        let key = Key::Shared(threads[ended].clock_host(), threads[ended].cleared % PAGE);
        self.wake(key, usize::MAX, threads);
    }

    pub fn leave(&mut self, tid: Tid) {
        self.0.retain(|(_, other)| *other != tid);
    }
}

pub fn futex(caller: &mut Caller<'_>, call: Futex) -> Outcome {
    let key = match call.operation.0 & libc::FUTEX_PRIVATE_FLAG {
        0 => Key::Shared(caller.thread().clock_host(), call.word.address % PAGE),
        _ => Key::Private(caller.thread().pid, call.word.address),
    };
    let count = match call.operation.0 & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => return wait(caller, call, key),
        libc::FUTEX_WAKE => call.value.max(1) as usize,
        libc::FUTEX_WAKE_BITSET | libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => usize::MAX,
        operation => {
            caller.note_unmodelled(&format!("calls futex with the operation {operation}"));
            return Err(Errno::NOSYS);
        }
    };
    Ok(Step::Return(caller.machine.futexes.wake(key, count, &mut caller.machine.threads)))
}

fn wait(caller: &mut Caller<'_>, call: Futex, key: Key) -> Outcome {
    let Futex { word, operation, value, timeout, .. } = call;
    if caller.wait().until.is_none() {
        if word.int()? != value.cast_unsigned() {
            return Err(Errno::AGAIN);
        }
        caller.machine.futexes.0.push((key, caller.tid));
    } else if !caller.machine.futexes.0.contains(&(key, caller.tid)) {
        return DONE;
    }
    let is_absolute = operation.0 & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET;
    let is_wall = operation.0 & libc::FUTEX_CLOCK_REALTIME != 0;
    let clock = if is_wall { Clock::Wall } else { Clock::Monotonic };
    let left_ns = caller.time_left(|caller| {
        Ok(timeout.ns()?.map(|ns| if is_absolute { clock.at(ns) } else { caller.after(ns) }))
    });
    let outcome = match left_ns {
        Ok(0) => Err(Errno::TIMEDOUT),
        Ok(_) if !caller.is_interrupted(None) => return Ok(Step::Wait),
        // The kernel knows whether the handler of the signal wants the call to be repeated.
        Ok(_) if timeout.at.is_null() => Ok(Step::Kernel),
        Ok(_) => Err(Errno::INTR),
        Err(error) => Err(error),
    };
    caller.machine.futexes.leave(caller.tid);
    outcome
}
