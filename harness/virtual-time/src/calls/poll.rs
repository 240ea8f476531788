//! Waits for several descriptors. Sources: epoll_wait(2), poll(2), select(2).

use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_tracee::Tid;

use super::{Call, DONE, Outcome, Step, is_ready};
use crate::machine::Machine;
use crate::memory::{Memory, word};
use crate::thread::NEVER;

/// The most descriptors of one call.
const FILES_MAX: u64 = 1 << 16;
/// Results of the kernel that make it repeat a call after a signal without a handler: with the rest of its timeout in real
/// time, and from the beginning.
const RESTART_BLOCK: i64 = -516;
const RESTART_NO_HANDLER: i64 = -514;

fn milliseconds(timeout: i32) -> Result<Option<u64>> {
    Ok(u64::try_from(timeout).ok().map(|ms| ms * MILLISECOND))
}

fn mask(tid: Tid, address: u64) -> Result<Option<u64>> {
    if address == 0 { Ok(None) } else { Ok(Some(tid.words::<1>(address)?[0])) }
}

impl Machine {
    pub(super) fn epoll_wait(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let left_ns = self.time_left_of(tid, || milliseconds(call.int(3)))?;
        if self.threads[tid].is_alerted {
            let mask = if call.number == Sysno::epoll_pwait {
                mask(tid, call.arguments[4])?
            } else {
                None
            };
            if self.is_interrupted(tid, mask) {
                return Ok(Step::Kernel);
            }
            // A look from outside would miss a signal, and make `epoll` forget it.
            let count =
                if self.has_readable_signal(tid) { self.execute(call.with(3, 0))? } else { 0 };
            if count != 0 {
                return Ok(Step::Return(count));
            }
        }
        let file = self.file(tid, call.int(0))?;
        if is_ready(&file, PollFlags::IN) {
            return Ok(Step::Kernel);
        }
        if left_ns == 0 {
            return DONE;
        }
        self.watch(tid, file, PollFlags::IN);
        Ok(Step::Wait)
    }

    pub(super) fn poll(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [list, count, timeout, signals, ..], .. } = call;
        let entries = tid.bytes(list, 8 * count.min(FILES_MAX) as usize)?;
        let entry = |bytes: &[u8]| {
            (word(bytes) as i32, PollFlags::from_bits_retain(word(&bytes[4..]) as u16))
        };
        let wanted: Vec<_> =
            entries.chunks(8).map(entry).filter(|(descriptor, _)| *descriptor >= 0).collect();
        match call.number {
            Sysno::poll if call.int(2) == 0 => Ok(Step::Kernel),
            Sysno::poll => {
                let left_ns = self.time_left_of(tid, || milliseconds(call.int(2)))?;
                self.await_any(call.with(2, 0), &wanted, left_ns, None)
            }
            _ => {
                let left_ns = self.time_left_of(tid, || tid.span_ns(timeout, 1))?;
                self.await_any(
                    call.with(2, self.clock.lend(&[0; 16])),
                    &wanted,
                    left_ns,
                    mask(tid, signals)?,
                )
            }
        }
    }

    pub(super) fn select(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [_, readable, writable, urgent, timeout, signals], .. } = call;
        let count = u64::try_from(call.int(0)).map_err(|_| Errno::INVAL)?.min(FILES_MAX) as usize;
        let (mut wanted, mut sets) = (Vec::new(), Vec::new());
        let all = [(readable, PollFlags::IN), (writable, PollFlags::OUT), (urgent, PollFlags::PRI)];
        for (address, events) in all.into_iter().filter(|(address, _)| *address != 0) {
            let set = tid.bytes(address, count.div_ceil(8))?;
            wanted.extend(
                (0..count)
                    .filter(|bit| set[bit / 8] & 1 << (bit % 8) != 0)
                    .map(|bit| (bit as i32, events)),
            );
            sets.push((address, set));
        }
        let (unit_ns, mask) = match call.number {
            Sysno::pselect6 if signals != 0 => (1, mask(tid, tid.words::<1>(signals)?[0])?),
            Sysno::pselect6 => (1, None),
            _ => (MICROSECOND, None),
        };
        let left_ns = self.time_left_of(tid, || tid.span_ns(timeout, unit_ns))?;
        let step =
            self.await_any(call.with(4, self.clock.lend(&[0; 16])), &wanted, left_ns, mask)?;
        match step {
            Step::Return(_) if left_ns != NEVER => tid.put_span(timeout, left_ns, unit_ns)?,
            // A try has cleared the sets.
            Step::Wait | Step::Retry if self.threads[tid].has_returned => {
                sets.iter().try_for_each(|(address, set)| tid.put(*address, set))?;
            }
            _ => {}
        }
        Ok(step)
    }

    /// Waits for a descriptor, the timeout or a signal. Then the kernel executes `at_once`, which has no timeout.
    fn await_any(
        &mut self,
        at_once: Call,
        wanted: &[(i32, PollFlags)],
        left_ns: u64,
        mask: Option<u64>,
    ) -> Outcome {
        let tid = at_once.tid;
        let is_over = left_ns == 0 || self.is_interrupted(tid, mask);
        let copy = |&(descriptor, events): &(i32, PollFlags)| {
            let file = self.file(tid, descriptor).ok()?;
            (!is_ready(&file, events)).then_some((file, events))
        };
        let idle: Option<Vec<(OwnedFd, PollFlags)>> =
            if is_over { None } else { wanted.iter().map(copy).collect() };
        if idle.is_none() || self.has_readable_signal(tid) {
            match self.execute(at_once)? {
                // `select` does not report every hang-up.
                0 if !is_over && idle.is_none() => return Ok(Step::Retry),
                0 if !is_over => {}
                RESTART_BLOCK => return Ok(Step::Return(RESTART_NO_HANDLER)),
                result => return Ok(Step::Return(result)),
            }
        }
        idle.into_iter().flatten().for_each(|(file, events)| self.watch(tid, file, events));
        Ok(Step::Wait)
    }
}
