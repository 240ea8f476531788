//! Futexes, on which locks and condition variables wait. The kernel sees none of them. Source: futex(2).

use rustix::io::Errno;
use wrack_tracee::Tid;

use super::{Call, DONE, Outcome, Step};
use crate::host::Clock;
use crate::machine::Machine;
use crate::memory::Memory;
use crate::thread::State;

/// What identifies a futex.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Futex {
    /// A process and an address.
    Private(Tid, u64),
    /// A host and a position in a page. Processes may map a page at different addresses, so all such waiters are woken:
    /// programs must expect to be woken without a reason.
    Shared(usize, u64),
}

const PAGE: u64 = 4_096;

impl Machine {
    pub(super) fn futex(&mut self, call: Call) -> Outcome {
        let (tid, address) = (call.tid, call.arguments[0]);
        let futex = match call.int(1) & libc::FUTEX_PRIVATE_FLAG {
            0 => Futex::Shared(self.clock_host(tid), address % PAGE),
            _ => Futex::Private(self.threads[tid].pid, address),
        };
        let count = call.int(2).max(1) as usize;
        match call.int(1) & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => self.await_futex(call, futex),
            libc::FUTEX_WAKE => Ok(self.wake_waiters(futex, count)),
            libc::FUTEX_WAKE_BITSET | libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                Ok(self.wake_waiters(futex, usize::MAX))
            }
            operation => {
                self.is_unmodelled(tid, &format!("calls futex with the operation {operation}"));
                Err(Errno::NOSYS)
            }
        }
    }

    fn await_futex(&mut self, call: Call, futex: Futex) -> Outcome {
        let Call { tid, arguments: [address, _, expected, timeout, ..], .. } = call;
        if self.threads[tid].wait.until.is_none() {
            if tid.int(address)? != expected as u32 {
                return Err(Errno::AGAIN);
            }
            self.tickets += 1;
            self.threads[tid].wait.futex = Some((futex, self.tickets));
        } else if self.threads[tid].wait.futex.is_none() {
            return DONE;
        }
        let is_absolute = call.int(1) & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET;
        let clock = if call.int(1) & libc::FUTEX_CLOCK_REALTIME == 0 {
            Clock::Monotonic
        } else {
            Clock::Wall
        };
        let left_ns = self.time_left(tid, |this| {
            Ok(tid
                .span_ns(timeout, 1)?
                .map(|ns| if is_absolute { (clock, ns) } else { this.after(tid, ns) }))
        });
        let outcome = match left_ns {
            Ok(0) => Err(Errno::TIMEDOUT),
            Ok(_) if !self.is_interrupted(tid, None) => return Ok(Step::Wait),
            // The kernel knows whether the handler of the signal wants the call to be repeated.
            Ok(_) if timeout == 0 => Ok(Step::Kernel),
            Ok(_) => Err(Errno::INTR),
            Err(error) => Err(error),
        };
        self.threads[tid].wait.futex = None;
        outcome
    }

    fn wake_waiters(&mut self, futex: Futex, count: usize) -> Step {
        let mut waiters =
            self.threads.such(|thread| thread.wait.futex.is_some_and(|(other, _)| other == futex));
        waiters.sort_by_key(|tid| self.threads[*tid].wait.futex.map(|(_, ticket)| ticket));
        if let Futex::Private(..) = futex {
            waiters.truncate(count);
        }
        for &tid in &waiters {
            (self.threads[tid].wait.futex, self.threads[tid].state) = (None, State::Calling);
        }
        Step::Return(waiters.len().min(count) as i64)
    }

    /// Wakes the threads that wait for the end of another one, whose word the kernel has cleared.
    pub fn wake_joiners(&mut self, ended: Tid) {
        let futex = Futex::Shared(self.clock_host(ended), self.threads[ended].cleared % PAGE);
        self.wake_waiters(futex, usize::MAX);
    }
}
