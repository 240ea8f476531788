//! The ends of threads and of child processes. Sources: wait(2), set_tid_address(2).

use syscalls::Sysno;

use super::{Call, Outcome, Step};
use crate::machine::Machine;
use crate::memory::Memory;

/// The length of a `rusage`, in words.
pub(super) const USAGE_WORDS: usize = 18;

impl Machine {
    pub(super) fn await_child(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let (options, usage) = if call.number == Sysno::wait4 { (2, 3) } else { (3, 4) };
        let waits = call.int(options) & libc::WNOHANG == 0 && !self.is_interrupted(tid, None);
        if !waits && call.arguments[usage] == 0 {
            return Ok(Step::Kernel);
        }
        let at_once = if waits {
            call.with(options, call.arguments[options] | libc::WNOHANG as u64)
        } else {
            call
        };
        let result = self.execute(at_once)?;
        // `waitid` names the child in a `siginfo_t`.
        let has_child = || {
            call.number == Sysno::waitid
                && tid.int(call.arguments[2] + 16).is_ok_and(|pid| pid != 0)
        };
        if result == 0 && waits && !has_child() {
            self.threads[tid].wait.is_for_child = true;
            return Ok(Step::Wait);
        }
        tid.put_words(call.arguments[usage], &[0; USAGE_WORDS])?;
        Ok(Step::Return(result))
    }

    pub(super) fn exit(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        if call.number == Sysno::set_tid_address {
            self.threads[tid].cleared = call.arguments[0];
            return Ok(Step::Kernel);
        }
        if self.threads[tid].pid != tid || self.threads.such(|other| other.pid == tid).len() == 1 {
            return Ok(Step::Kernel);
        }
        // The kernel reports the end of a first thread only after the others, so it only seems to end.
        tid.put(self.threads[tid].cleared, &[0; 4])?;
        self.wake_joiners(tid);
        Ok(Step::Wait)
    }
}
