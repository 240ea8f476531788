//! What a process has told the kernel about itself.

use std::{fs, io};

use syscalls::Sysno;

use crate::linux::calls::bit;
use crate::linux::memory::bytes_of;
use crate::linux::snapshot::remote_syscalls::RemoteSyscalls;
use crate::linux::snapshot::text::{self, Text};

/// The number of kinds of limits.
const LIMITS: u64 = 16;
/// The commands of `membarrier` that need a registration, which is the next bit.
const BARRIERS: [u64; 2] = [1 << 3, 1 << 5];
/// The fields of `stat` that a `prctl_mm_map` has; 0 stands for the end of the heap.
const LAYOUT: [usize; 11] = [26, 27, 45, 46, 47, 0, 28, 48, 49, 50, 51];

pub struct Settings {
    /// Where its code, heap, stack, arguments and variables are.
    layout: Vec<u64>,
    auxiliary: Vec<u8>,
    /// For each signal that it catches or ignores.
    actions: Vec<(u64, [u64; 4])>,
    limits: Vec<[u64; 2]>,
    barriers: Vec<u64>,
    umask: u64,
    adopts_orphans: u64,
    is_dumpable: u64,
}

impl Settings {
    pub fn save(process: &RemoteSyscalls<'_>, status: &Text) -> io::Result<Self> {
        let stat = Text::read(format!("/proc/{}/stat", process.tid.0))?;
        let field = |field| match field {
            0 => process.call(Sysno::brk, &[]),
            _ => text::number(stat.stat(field), 10),
        };
        let changed = status.number("SigCgt:", 16)? | status.number("SigIgn:", 16)?;
        // The flags for `SIGCHLD` matter without a handler, too. A new process can ignore the two signals of the C library.
        let set = changed | bit(libc::SIGCHLD) | bit(32) | bit(33);
        let action =
            |signal| Ok((signal, process.ask(Sysno::rt_sigaction, |room| [signal, 0, room, 8])?));
        let signals = (1..=64).filter(|signal| set & bit(*signal as i32) != 0);
        let limit = |kind| process.ask(Sysno::getrlimit, |room| [kind, room]);
        let is_registered = |command: &u64| process.call(Sysno::membarrier, &[*command]).is_ok();
        let [adopts_orphans] =
            process.ask(Sysno::prctl, |room| [libc::PR_GET_CHILD_SUBREAPER as u64, room])?;
        Ok(Self {
            layout: LAYOUT.into_iter().map(field).collect::<io::Result<_>>()?,
            auxiliary: fs::read(format!("/proc/{}/auxv", process.tid.0))?,
            actions: signals.map(action).collect::<io::Result<_>>()?,
            limits: (0..LIMITS).map(limit).collect::<io::Result<_>>()?,
            barriers: BARRIERS.into_iter().filter(is_registered).collect(),
            umask: status.number("Umask:", 8)?,
            adopts_orphans,
            is_dumpable: process.call(Sysno::prctl, &[libc::PR_GET_DUMPABLE as u64])?,
        })
    }

    /// The process has its memory, and one thread.
    pub fn restore(&self, process: &RemoteSyscalls<'_>) -> io::Result<()> {
        let length = 8 * (self.layout.len() as u64 + 2);
        // The vector follows the structure, whose last half word says that the file of the program stays.
        let end = [process.lend(&[]) + length, self.auxiliary.len() as u64 | u64::MAX << 32];
        let map = process
            .lend(&[bytes_of(&self.layout), bytes_of(&end), self.auxiliary.clone()].concat());
        process.call(
            Sysno::prctl,
            &[libc::PR_SET_MM as u64, libc::PR_SET_MM_MAP as u64, map, length],
        )?;
        for (signal, action) in &self.actions {
            process.call(Sysno::rt_sigaction, &[*signal, process.lend_words(action), 0, 8])?;
        }
        for command in &self.barriers {
            process.call(Sysno::membarrier, &[command << 1])?;
        }
        process.call(Sysno::umask, &[self.umask])?;
        process
            .call(Sysno::prctl, &[libc::PR_SET_CHILD_SUBREAPER as u64, self.adopts_orphans])
            .map(drop)
    }

    /// Sets what would hinder the rest of a restore. A new process has the settings of the director.
    pub fn restrict(&self, process: &RemoteSyscalls<'_>, director: &Self) -> io::Result<()> {
        for ((kind, limit), inherited) in (0..).zip(&self.limits).zip(&director.limits) {
            if limit != inherited {
                process.call(Sysno::setrlimit, &[kind, process.lend_words(limit)])?;
            }
        }
        process.call(Sysno::prctl, &[libc::PR_SET_DUMPABLE as u64, self.is_dumpable]).map(drop)
    }
}
