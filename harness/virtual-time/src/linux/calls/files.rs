//! Changes of the contents of files, their syncs, and locks.

use std::fs;
use std::os::fd::{AsRawFd, OwnedFd};

use rustix::fs::{FileType, OFlags, SeekFrom, Stat, fcntl_getfl, fstat, seek};
use rustix::io::Errno;
use syscalls::Sysno;
use wrack_history::fault::failpoints::SYNCED;

use super::arguments::{LockCommand, LockFlags, Span};
use super::declare::Arguments;
use super::stat::{kind, note_change};
use super::table::{Lock, Map, Resize, Semaphores, SyncFiles, Transfer};
use super::{Caller, DONE, Outcome, Step};
use crate::linux::disk::Sync;
use crate::linux::host::Clock;
use crate::linux::machine::Machine;

pub fn write(caller: &mut Caller<'_>, call: Transfer, file: &OwnedFd, stat: &Stat) -> Outcome {
    let flags = fcntl_getfl(file)?;
    if caller.is_wrack() {
        return Ok(Step::Kernel);
    }
    // `O_SYNC` includes the bit of `O_DSYNC`.
    let is_synced = flags.bits() & libc::O_DSYNC as u32 != 0;
    let sync = if is_synced { await_sync(caller) } else { Some(Sync::Lying) };
    let Some(sync) = sync else { return Ok(Step::Wait) };
    note_change(caller, stat);
    let (now, disk) = (caller.machine.now, &mut caller.host().disk);
    match sync {
        Sync::Failing => return Err(Errno::IO),
        Sync::Honest => disk.sync(stat),
        Sync::Lying if disk.holds(stat) => {
            let start = match call.number {
                _ if flags.contains(OFlags::APPEND) => stat.st_size as u64,
                Sysno::pwrite64 | Sysno::pwritev => call.offset,
                _ => seek(file, SeekFrom::Current(0))?,
            };
            let end = start.saturating_add(call.message()?.buffers.length() as u64);
            disk.before_write(file, stat, start..end, now);
        }
        Sync::Lying => {}
    }
    caller.thread().has_synced = is_synced;
    Ok(Step::Kernel)
}

/// What becomes of a thread's sync; `None` until its time has passed.
fn await_sync(caller: &mut Caller<'_>) -> Option<Sync> {
    let left_ns = caller.time_left(|caller| {
        let Machine { hosts, threads, setup, net, .. } = &mut *caller.machine;
        let disk = &mut hosts[threads[caller.tid].host].disk;
        let (ns, sync) = disk.begin_sync(&setup.environment.sync_latency, &mut net.touched);
        caller.wait().sync = Some(sync);
        Ok(Some(Clock::Monotonic.at(caller.read(Clock::Monotonic) + ns)))
    });
    caller.wait().sync.filter(|_| left_ns == Ok(0))
}

pub fn sync_one(caller: &mut Caller<'_>, call: SyncFiles) -> Outcome {
    let stat = caller.stat(call.fd)?;
    match kind(&stat) {
        FileType::RegularFile | FileType::Directory => sync(caller, Some(stat)),
        _ => Err(Errno::INVAL),
    }
}

pub fn sync_all(caller: &mut Caller<'_>, _: SyncFiles) -> Outcome {
    sync(caller, None)
}

fn sync(caller: &mut Caller<'_>, only: Option<Stat>) -> Outcome {
    match (await_sync(caller), only) {
        (None, _) => return Ok(Step::Wait),
        (Some(Sync::Failing), _) => return Err(Errno::IO),
        (Some(Sync::Lying), _) => {}
        (Some(Sync::Honest), Some(stat)) => caller.host().disk.sync(&stat),
        (Some(Sync::Honest), None) => caller.host().disk.sync_all(),
    }
    if caller.machine.try_trap(caller.tid, SYNCED) { Ok(Step::Retry) } else { DONE }
}

/// Notes a change that a power failure does not take back, nor any earlier one of its file.
pub fn note_durable_change(caller: &mut Caller<'_>, stat: &Stat) {
    note_change(caller, stat);
    caller.host().disk.sync(stat);
}

pub fn resize(caller: &mut Caller<'_>, call: Resize) -> Outcome {
    note_durable_change(caller, &caller.stat(call.fd)?);
    Ok(Step::Kernel)
}

pub fn map_shared(caller: &mut Caller<'_>, Map { access, flags, fd, .. }: Map) -> Outcome {
    if access.0 & libc::PROT_WRITE != 0 && flags.0 & libc::MAP_ANONYMOUS == 0 {
        let file = caller.file(fd)?;
        let path = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap_or_default();
        let name = path.file_name().unwrap_or_default().display();
        let stores = format!("{} stores into {name}", caller.program());
        caller.host().disk.map(&fstat(file)?, stores);
    }
    Ok(Step::Kernel)
}

pub fn lock_file(caller: &mut Caller<'_>, call: Lock) -> Outcome {
    if call.operation.0 & (libc::LOCK_NB | libc::LOCK_UN) != 0 {
        return Ok(Step::Kernel);
    }
    let operation = LockFlags(call.operation.0 | libc::LOCK_NB);
    acquire(caller, Lock { operation, ..call }, Span::default())
}

pub fn lock_range(caller: &mut Caller<'_>, call: Lock) -> Outcome {
    let command = if call.command.0 == libc::F_SETLKW { libc::F_SETLK } else { libc::F_OFD_SETLK };
    acquire(caller, Lock { command: LockCommand(command), ..call }, Span::default())
}

pub fn change_semaphores(caller: &mut Caller<'_>, call: Semaphores) -> Outcome {
    let at_once = Semaphores { number: Sysno::semtimedop, timeout: caller.zero_timeout(), ..call };
    acquire(caller, at_once, call.timeout)
}

/// Repeats a call that does not wait, until it gets its lock or the time is over.
fn acquire(caller: &mut Caller<'_>, at_once: impl Arguments, timeout: Span) -> Outcome {
    if caller.is_interrupted(None) {
        return Ok(Step::Kernel);
    }
    let left_ns = caller.time_left_of(|| timeout.ns())?;
    let result = caller.execute(at_once)?;
    let is_taken = [libc::EAGAIN, libc::EACCES].contains(&(-result as i32));
    Ok(if is_taken && left_ns > 0 { Step::Retry } else { Step::Return(result) })
}
