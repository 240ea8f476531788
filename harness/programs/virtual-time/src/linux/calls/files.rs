//! Changes of the contents of files, and locks.

use std::os::fd::OwnedFd;

use rustix::fs::{FileType, OFlags, SeekFrom, Stat, fcntl_getfl, fstat, fstatvfs, seek};
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::event::FileAccess;
use wrack_history::stack::Act;

use super::arguments::{LockCommand, LockFlags, MapFlags, Span};
use super::declare::Arguments;
use super::places::path_of;
use super::stat::kind;
use super::table::{Lock, Map, Resize, Semaphores, Splice, Transfer};
use super::times::note_change;
use super::{Caller, Outcome, Step, syncs};
use crate::ShortWrite;
use crate::linux::disk::{Edit, WHOLE, id_of};
use crate::linux::host::node_of;
use crate::linux::placement;
use crate::linux::stacks::Passing;

/// Linux writes no more in one call.
const WRITE_MAX: u64 = 0x7fff_f000;

/// Whether each write through a descriptor with these flags is a sync. `O_SYNC` includes the bit.
fn is_synced(flags: OFlags) -> bool {
    flags.bits() & libc::O_DSYNC as u32 != 0
}

fn write_at(start: u64, length: u64) -> Edit {
    Edit::Write(start.min(WHOLE.end)..start.saturating_add(length.min(WRITE_MAX)).min(WHOLE.end))
}

pub fn write(caller: &mut Caller<'_>, call: Transfer, file: &OwnedFd, stat: &Stat) -> Outcome {
    let flags = fcntl_getfl(file)?;
    let is_placed = matches!(call.number, Sysno::pwrite64 | Sysno::pwritev);
    let is_write = is_placed || matches!(call.number, Sysno::write | Sysno::writev);
    if caller.is_wrack() || !is_write || !flags.intersects(OFlags::WRONLY | OFlags::RDWR) {
        return Ok(Step::Kernel);
    }
    if caller.wait().sync.is_some() {
        return syncs::await_end(caller, Some(call.fd));
    }
    let stops = if is_synced(flags) {
        caller.stops_at(Act::Sync)
    } else {
        caller.stops_at_write(call, file, stat)
    };
    if stops {
        return Ok(Step::Retry);
    }
    note_change(caller, stat);
    caller.machine.file_status.note_path(stat, || path_of(file));
    if !is_synced(flags) && !caller.host().disk.holds(stat) && !is_limited(caller, stat) {
        caller.host().disk.write_elsewhere(file, stat);
        return Ok(Step::Kernel);
    }
    let start = match is_placed {
        _ if flags.contains(OFlags::APPEND) => stat.st_size as u64,
        true => call.offset,
        false => seek(file, SeekFrom::Current(0))?,
    };
    let buffers = call.message()?.buffers;
    let edit = write_at(start, buffers.length() as u64);
    if start == 0 && buffers.length() as i64 >= stat.st_size && !flags.contains(OFlags::APPEND) {
        caller.host().disk.watches.note_replaced(id_of(stat));
    }
    if is_synced(flags) && buffers.length() > 0 {
        // The thread has to wait afterwards, so it stays before its call.
        let bytes = buffers.gather(0, WRITE_MAX as usize)?;
        let written = edit_file(caller, file, edit, |_| match is_placed {
            true => rustix::io::pwrite(file, &bytes, call.offset).map(|count| count as i64),
            false => rustix::io::write(file, &bytes).map(|count| count as i64),
        })?;
        caller.wait().written = written as usize;
        syncs::begin_for_write(caller, stat, start..start + written as u64, flags);
        return syncs::await_end(caller, Some(call.fd));
    }
    if caller.host().disk.is_mapped(stat.st_ino) || is_limited(caller, stat) {
        return edit_file(caller, file, edit, |caller| caller.execute(call)).map(Step::Return);
    }
    // To wait for the result would take a second stop.
    let (now, disk) = (caller.machine.now, &mut caller.host().disk);
    if let Some(prepared) = disk.prepare(file, stat, edit) {
        disk.record(prepared, now);
    }
    Ok(Step::Kernel)
}

/// Executes a call that makes an edit, and records what it has done.
pub(crate) fn edit_file(
    caller: &mut Caller<'_>,
    file: &OwnedFd,
    edit: Edit,
    execute: impl FnOnce(&mut Caller<'_>) -> Result<i64>,
) -> Result<i64> {
    let stat = fstat(file)?;
    let is_seen = kind(&stat) == FileType::RegularFile && !caller.is_wrack();
    let empties = matches!(edit, Edit::Resize(0));
    let freed = match &edit {
        Edit::Resize(length) => Some(*length..WHOLE.end),
        Edit::Punch(bytes) => Some(bytes.clone()),
        _ => None,
    };
    let wanted = if let Edit::Write(bytes) = &edit { bytes.end - bytes.start } else { 0 };
    let prepared = is_seen.then(|| caller.host().disk.prepare(file, &stat, edit)).flatten();
    let result = execute(caller);
    if is_seen && is_limited(caller, &stat) && lacked_space(file, result, wanted) {
        count_refusal(caller);
        if wanted > 0 {
            note_short_write(caller, file, wanted, result);
        }
    }
    let result = result?;
    if result >= 0 {
        note_change(caller, &stat);
    }
    if is_seen && result >= 0 {
        let disk = &mut caller.host().disk;
        disk.write_elsewhere(file, &stat);
        if let Some(bytes) = freed.filter(|_| disk.is_on(stat.st_dev)) {
            disk.reserved.remove(stat.st_ino, &bytes);
        }
        if empties {
            disk.watches.note_replaced(id_of(&stat));
        }
    }
    if let Some(mut prepared) = prepared.filter(|_| result >= 0) {
        if let Edit::Write(bytes) = &mut prepared.edit {
            bytes.end = bytes.start + result as u64;
        }
        let now = caller.machine.now;
        caller.host().disk.record(prepared, now);
    }
    Ok(result)
}

/// Whether a fault limits the space for a file.
fn is_limited(caller: &mut Caller<'_>, stat: &Stat) -> bool {
    let disk = &caller.host().disk;
    disk.is_on(stat.st_dev) && disk.limits().next().is_some()
}

/// Whether a full disk has failed a call, or shortened its write of `wanted` bytes.
fn lacked_space(file: &OwnedFd, result: Result<i64>, wanted: u64) -> bool {
    match result {
        Ok(count @ 0..) => {
            (count as u64) < wanted && fstatvfs(file).is_ok_and(|it| it.f_bavail == 0)
        }
        Ok(error) => error == -i64::from(libc::ENOSPC),
        Err(error) => error == Errno::NOSPC,
    }
}

fn note_short_write(caller: &mut Caller<'_>, file: &OwnedFd, length: u64, result: Result<i64>) {
    let write = ShortWrite {
        ns: caller.machine.now,
        host: node_of(caller.thread().host),
        file: caller.host().disk.relative(&path_of(file)),
        length,
        written: result.unwrap_or(0).max(0) as u64,
        place: caller.wait().passing.as_ref().map(Passing::id),
    };
    caller.machine.record.note_short_write(write);
}

fn count_refusal(caller: &mut Caller<'_>) {
    for fault in Vec::from_iter(caller.host().disk.limits()) {
        *caller.net().touched.entry(fault).or_default() += 1;
    }
}

/// `copy_file_range`; `sendfile` and `splice`, once they need not wait.
pub fn splice(caller: &mut Caller<'_>, call: Splice) -> Outcome {
    caller.note_access(&caller.stat(call.from)?, FileAccess::Read);
    let file = caller.file(call.to)?;
    let stat = fstat(&file)?;
    if kind(&stat) != FileType::RegularFile {
        return caller.execute(call).map(Step::Return);
    }
    if caller.stops_at_file(Act::Write, &file) {
        return Ok(Step::Retry);
    }
    let start = match call.to_offset.is_null() {
        true => seek(&file, SeekFrom::Current(0))?,
        false => call.to_offset.word()?,
    };
    let result = edit_file(caller, &file, write_at(start, call.count), |one| one.execute(call))?;
    let flags = fcntl_getfl(&file)?;
    if result > 0 && is_synced(flags) {
        syncs::begin_for_write(caller, &stat, start..start + result as u64, flags);
        syncs::end_at_once(caller, Some(call.to))?;
    }
    Ok(Step::Return(result))
}

pub fn resize(caller: &mut Caller<'_>, call: Resize) -> Outcome {
    let file = caller.file(call.fd)?;
    let stat = fstat(&file)?;
    let (size, end) = (stat.st_size as u64, call.offset.saturating_add(call.length));
    let edit = match call.mode {
        0 if call.number == Sysno::ftruncate || end > size => Edit::Resize(end),
        mode if mode & libc::FALLOC_FL_PUNCH_HOLE != 0 => Edit::Punch(call.offset..end),
        0 | libc::FALLOC_FL_KEEP_SIZE if caller.host().disk.holds(&stat) => {
            let edit = Edit::Reserve(if call.mode == 0 { end } else { 0 });
            return edit_file(caller, &file, edit, |caller| caller.execute(call)).map(Step::Return);
        }
        // The file system in memory has no other modes that change what a program reads.
        _ => return Ok(Step::Kernel),
    };
    if caller.stops_at_file(Act::Truncate, &file) {
        return Ok(Step::Retry);
    }
    let is_sparse = call.number == Sysno::fallocate
        && matches!(edit, Edit::Resize(_))
        && can_stay_sparse(caller, &file, &stat, call.length);
    let executed =
        if is_sparse { Resize { number: Sysno::ftruncate, length: end, ..call } } else { call };
    let result = edit_file(caller, &file, edit, |caller| caller.execute(executed))?;
    if is_sparse && result == 0 && caller.host().disk.is_on(stat.st_dev) {
        caller.host().disk.reserved.add(stat.st_ino, call.offset..end);
    }
    Ok(Step::Return(result))
}

/// Whether a file can do without the pages for so many reserved bytes, until its disk fills up.
fn can_stay_sparse(caller: &mut Caller<'_>, file: &OwnedFd, stat: &Stat, length: u64) -> bool {
    let fits = || fstatvfs(file).is_ok_and(|it| length <= it.f_bavail * it.f_frsize);
    length.cast_signed() > 0
        && kind(stat) == FileType::RegularFile
        && (!caller.host().disk.is_on(stat.st_dev)
            || stat.st_nlink > 0 && !is_limited(caller, stat) && fits())
}

pub(crate) fn map_shared(caller: &mut Caller<'_>, call: Map) -> Outcome {
    let Map { at, length, access, flags, fd, .. } = call;
    if flags.0 & libc::MAP_ANONYMOUS == 0 {
        let file = caller.file(fd)?;
        let stat = fstat(&file)?;
        caller.note_access(&stat, FileAccess::Mapped);
        if access.0 & libc::PROT_WRITE != 0 && kind(&stat) == FileType::RegularFile {
            caller.host().disk.map_elsewhere(&file, &stat);
            caller.host().disk.map(file, &stat);
        }
    }
    let Some(address) = placement::address_of_new(caller.tid, at.address, length, flags.0) else {
        return Ok(Step::Kernel);
    };
    let flags = MapFlags(flags.0 | libc::MAP_FIXED_NOREPLACE);
    caller.execute(Map { at: at.to(address), flags, ..call }).map(Step::Return)
}

pub(crate) fn lock_file(caller: &mut Caller<'_>, call: Lock) -> Outcome {
    if call.operation.0 & (libc::LOCK_NB | libc::LOCK_UN) != 0 {
        return Ok(Step::Kernel);
    }
    let operation = LockFlags(call.operation.0 | libc::LOCK_NB);
    acquire(caller, Lock { operation, ..call }, Span::default())
}

pub(crate) fn lock_range(caller: &mut Caller<'_>, call: Lock) -> Outcome {
    let command = if call.command.0 == libc::F_SETLKW { libc::F_SETLK } else { libc::F_OFD_SETLK };
    acquire(caller, Lock { command: LockCommand(command), ..call }, Span::default())
}

pub(crate) fn change_semaphores(caller: &mut Caller<'_>, call: Semaphores) -> Outcome {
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
