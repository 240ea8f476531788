//! What the kernel keeps for a thread.

use std::{fs, io};

use syscalls::Sysno;
use wrack_tracee::{Registers, Tid};

use super::descriptions::{Id, Opened, Survey};
use super::refuse;
use super::remote_syscalls::RemoteSyscalls;
use super::text::{self, Text};
use crate::linux::calls::bit;

/// The lines of its status that must be the same after a restore.
const VERIFIED: [&str; 17] = [
    "Name:",
    "Umask:",
    "Uid:",
    "Gid:",
    "Groups:",
    "NSpid:",
    "NSpgid:",
    "NSsid:",
    "SigBlk:",
    "SigIgn:",
    "SigCgt:",
    "CapPrm:",
    "CapEff:",
    "CapBnd:",
    "CapAmb:",
    "NoNewPrivs:",
    "Seccomp_filters:",
];
/// The length of a `robust_list_head`.
const ROBUST_BYTES: u64 = 24;
const CAPABILITY_VERSION: u32 = 0x2008_0522;

/// The id of a thread, a process group or a session.
#[derive(Clone, Copy)]
pub struct Ids {
    /// As the supervisor sees it.
    pub outer: Tid,
    /// As the programs of its host see it.
    pub own: u64,
}

pub struct Thread {
    pub tid: Tid,
    pub status: Text,
    pub network: Id,
    name: Vec<u8>,
    registers: Registers,
    /// Whether these are from a loop of its own code. Otherwise it is about to make a system call.
    is_spinning: bool,
    vectors: Vec<u8>,
    blocked: u64,
    /// A `stack_t`.
    signal_stack: [u64; 3],
    cleared: u64,
    robust_list: u64,
    /// The signal that it gets when its parent ends.
    last_signal: u64,
    nice: i64,
}

impl Thread {
    /// The director has no handler for `SIGCHLD`, and nothing wakes it for that.
    pub fn save(
        thread: &RemoteSyscalls<'_>,
        is_spinning: bool,
        is_director: bool,
        survey: &mut Survey,
    ) -> io::Result<Self> {
        let tid = thread.tid;
        let status = Text::read(format!("/proc/{}/status", tid.0))?;
        let stat = Text::read(format!("/proc/{0}/task/{0}/stat", tid.0))?;
        // The watchdog may have sent `SIGSTOP`.
        let harmless = bit(libc::SIGSTOP) | if is_director { bit(libc::SIGCHLD) } else { 0 };
        if (status.number("SigPnd:", 16)? | status.number("ShdPnd:", 16)?) & !harmless != 0 {
            return refuse(
                "it blocks a signal that is pending; make it handle or ignore that signal",
            );
        }
        if stat.stat(41) != "0" {
            return refuse(
                "it has changed its scheduling policy; turn off real-time, batch or idle scheduling",
            );
        }
        let (registers, vectors) = (tid.registers()?, tid.extended_state()?);
        let mut name = fs::read(format!("/proc/{}/comm", tid.0))?;
        name.last_mut().into_iter().for_each(|end| *end = 0);
        let [cleared] = thread.ask(Sysno::prctl, |room| [libc::PR_GET_TID_ADDRESS as u64, room])?;
        let [last_signal] =
            thread.ask(Sysno::prctl, |room| [libc::PR_GET_PDEATHSIG as u64, room])?;
        let [robust_list, _] = thread.ask(Sysno::get_robust_list, |room| [0, room, room + 8])?;
        let [start, flags, size] = thread.ask(Sysno::sigaltstack, |room| [0, room])?;
        Ok(Self {
            tid,
            status,
            network: survey.namespace(tid.0, "net")?,
            name,
            registers,
            is_spinning,
            vectors,
            blocked: tid.blocked_signals()?,
            signal_stack: [start, flags & !(libc::SS_ONSTACK as u64), size],
            cleared,
            robust_list,
            last_signal,
            nice: stat.stat(19).parse().unwrap_or(0),
        })
    }

    /// Reads a line of its status, such as `NSsid:`.
    pub fn ids(&self, line: &str) -> io::Result<Ids> {
        let mut all = self.status.get(line).split('\t');
        let outer = all.next().unwrap_or_default();
        let own = all.next_back().unwrap_or(outer);
        Ok(Ids { outer: Tid(text::number(outer, 10)? as i32), own: text::number(own, 10)? })
    }

    /// The new thread has the network of the first one.
    pub fn restore(
        &self,
        thread: &RemoteSyscalls<'_>,
        first: &Self,
        opened: &Opened,
    ) -> io::Result<()> {
        if self.network != first.network {
            thread.call(Sysno::setns, &[opened.number(self.network)])?;
        }
        thread.call(Sysno::prctl, &[libc::PR_SET_NAME as u64, thread.lend(&self.name)])?;
        thread.call(Sysno::sigaltstack, &[thread.lend_words(&self.signal_stack)])?;
        thread.call(Sysno::set_tid_address, &[self.cleared])?;
        thread.call(Sysno::set_robust_list, &[self.robust_list, ROBUST_BYTES])?;
        self.restore_rights(thread)?;
        if self.status.get("NoNewPrivs:") == "1" {
            thread.call(Sysno::prctl, &[libc::PR_SET_NO_NEW_PRIVS as u64, 1])?;
        }
        if self.last_signal != 0 {
            thread.call(Sysno::prctl, &[libc::PR_SET_PDEATHSIG as u64, self.last_signal])?;
        }
        if self.nice != i64::from(rustix::process::getpriority_process(None)?) {
            thread.call(
                Sysno::setpriority,
                &[libc::PRIO_PROCESS.into(), 0, self.nice.cast_unsigned()],
            )?;
        }
        self.tid.set_extended_state(&self.vectors).and(self.tid.block_signals(self.blocked))
    }

    /// Programs of containers give up capabilities. Source: capset(2).
    fn restore_rights(&self, thread: &RemoteSyscalls<'_>) -> io::Result<()> {
        let bounds = Text::read(format!("/proc/{}/status", self.tid.0))?.number("CapBnd:", 16)?;
        let dropped = bounds & !self.status.number("CapBnd:", 16)?;
        for right in (0..64).filter(|right| dropped >> right & 1 != 0) {
            thread.call(Sysno::prctl, &[libc::PR_CAPBSET_DROP as u64, right])?;
        }
        let [effective, permitted, inherited] =
            ["CapEff:", "CapPrm:", "CapInh:"].map(|set| self.status.number(set, 16));
        let sets = [effective?, permitted?, inherited?];
        let halves = [0, 32].map(|shift| sets.map(|set| (set >> shift) as u32));
        let words = [&[CAPABILITY_VERSION, 0][..], halves.as_flattened()].concat();
        let head = thread.lend(&Vec::from_iter(words.into_iter().flat_map(u32::to_ne_bytes)));
        thread.call(Sysno::capset, &[head, head + 8]).map(drop)
    }

    /// Takes it back to its own call, or to its loop.
    ///
    /// Errors: it has something that no snapshot contains.
    pub fn release(&self, thread: RemoteSyscalls<'_>) -> io::Result<()> {
        if self.is_spinning {
            thread.release_in_loop(self.registers)?;
        } else {
            thread.release(self.registers)?;
        }
        let status = Text::read(format!("/proc/{}/status", self.tid.0))?;
        match VERIFIED.into_iter().find(|line| status.get(line) != self.status.get(line)) {
            Some(line) => refuse(format!(
                "its status would not have `{line} {}` again",
                self.status.get(line)
            )),
            None => Ok(()),
        }
    }
}
