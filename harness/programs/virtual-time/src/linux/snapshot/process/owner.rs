//! Who gets which signal when a file with `O_ASYNC` becomes ready. Source: fcntl(2).

use std::io;

use syscalls::Sysno;

use super::Descriptor;
use crate::linux::snapshot::remote_syscalls::RemoteSyscalls;

/// Commands that `libc` lacks.
const F_SETSIG: u64 = 10;
const F_GETSIG: u64 = 11;
const F_SETOWN_EX: u64 = 15;
const F_GETOWN_EX: u64 = 16;

pub struct Owner {
    descriptor: u64,
    /// An `f_owner_ex`.
    receiver: [u64; 1],
    signal: u64,
}

impl Owner {
    pub(super) fn save_all(
        process: &RemoteSyscalls<'_>,
        all: &[Descriptor],
    ) -> io::Result<Vec<Self>> {
        let save = |descriptor| {
            let receiver = process.ask(Sysno::fcntl, |room| [descriptor, F_GETOWN_EX, room])?;
            Ok(Self {
                descriptor,
                receiver,
                signal: process.call(Sysno::fcntl, &[descriptor, F_GETSIG])?,
            })
        };
        all.iter().filter(|it| it.sends_signals).map(|it| save(it.number as u64)).collect()
    }

    pub fn restore(&self, process: &RemoteSyscalls<'_>) -> io::Result<()> {
        let control =
            |command, value| process.call(Sysno::fcntl, &[self.descriptor, command, value]);
        // Only a change of the flag registers this descriptor for signals.
        let flags = control(libc::F_GETFL as u64, 0)?;
        control(libc::F_SETFL as u64, flags & !(libc::O_ASYNC as u64))?;
        control(libc::F_SETFL as u64, flags)?;
        control(F_SETOWN_EX, process.lend_words(&self.receiver))?;
        control(F_SETSIG, self.signal).map(drop)
    }
}
