//! An `open` of a named pipe waits for one of its other end. Source: fifo(7).

use std::os::fd::OwnedFd;
use std::path::Path;

use rustix::event::PollFlags;
use rustix::fs::{FileType, Mode, OFlags, Stat, fcntl_getfl, fcntl_setfl, fstat, statfs};
use rustix::io::{Errno, Result};
use syscalls::Sysno;

use super::arguments::{Fd, OpenFlags};
use super::sockets::{RESTART, restart};
use super::stat::kind;
use super::table::Open;
use super::{Caller, Outcome, Step, is_ready};

/// The file system of pipes without a name, to which a link of `/proc` can lead.
const PIPEFS_MAGIC: i64 = 0x5049_5045;

/// The thread has its descriptor at once, so that the other end finds it, and learns of it later.
#[derive(Clone, Copy)]
pub struct Opening {
    fd: Fd,
    /// The device and the inode.
    pub pipe: (u64, u64),
    access: i32,
    is_met: bool,
}

pub(crate) fn is_named_pipe(path: &Path, stat: &Stat) -> bool {
    kind(stat) == FileType::Fifo && statfs(path).is_ok_and(|system| system.f_type != PIPEFS_MAGIC)
}

pub fn open(caller: &mut Caller<'_>, call: Open, path: &Path) -> Outcome {
    let begun = caller.wait().opening;
    let Opening { fd, is_met, .. } = match begun {
        Some(opening) => opening,
        None if caller.is_interrupted(None) && waits(call) => return restart(caller),
        None => begin(caller, call, path)?,
    };
    if is_met {
        let (file, asked) = (caller.file(fd)?, OFlags::from_bits_retain(call.flags.0 as u32));
        fcntl_setfl(&file, (fcntl_getfl(&file)? - OFlags::NONBLOCK) | (asked & OFlags::NONBLOCK))?;
        return Ok(Step::Return(fd.0.into()));
    }
    if !caller.is_interrupted(None) {
        return Ok(Step::Wait);
    }
    caller.execute_raw(Sysno::close, &[fd.0 as u64]).and(Ok(Step::Return(RESTART)))
}

fn waits(call: Open) -> bool {
    call.flags.0 & (libc::O_NONBLOCK | libc::O_RDWR) == 0
}

fn begin(caller: &mut Caller<'_>, call: Open, path: &Path) -> Result<Opening> {
    let access = call.flags.0 & libc::O_ACCMODE;
    // Without a reader, the kernel lets a writer only wait or fail.
    let reader = (waits(call) && access == libc::O_WRONLY)
        .then(|| rustix::fs::open(path, OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty()));
    let result =
        caller.execute(Open { flags: OpenFlags(call.flags.0 | libc::O_NONBLOCK), ..call })?;
    drop(reader);
    if result < 0 {
        return Err(Errno::from_raw_os_error(-result as i32));
    }
    let fd = Fd(result as i32);
    let file = caller.file(fd)?;
    let pipe = fstat(&file).map(|stat| (stat.st_dev, stat.st_ino))?;
    let threads = &mut caller.machine.threads;
    for tid in threads.matching(|other| other.wait.opening.is_some()) {
        if let Some(other) = &mut threads[tid].wait.opening
            && other.pipe == pipe
            && other.access != access
        {
            other.is_met = true;
            threads.wake(tid);
        }
    }
    let is_met = !waits(call) || has_other_end(&file, access);
    Ok(*caller.wait().opening.insert(Opening { fd, pipe, access, is_met }))
}

fn has_other_end(file: &OwnedFd, access: i32) -> bool {
    match access {
        libc::O_WRONLY => !is_ready(file, PollFlags::empty()),
        _ => is_ready(file, PollFlags::IN) || rustix::io::read(file, &mut [0]) == Err(Errno::AGAIN),
    }
}
