//! Calls that make data durable, and the moment at which the power fails.

use std::fs;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;

use rustix::fs::{FileType, OFlags, Stat, fcntl_getfl};
use rustix::io::Result;
use syscalls::Sysno;
use wrack_history::duration::MILLISECOND;
use wrack_history::fault::failpoints::SYNCED;
use wrack_history::stack::Act;
use wrack_isolated_hosts::Mapping;
use wrack_tracee::Tid;

use super::arguments::Fd;
use super::places::path_of;
use super::stat::kind;
use super::table::{Advise, SyncFiles};
use super::{Caller, Outcome, Step};
use crate::FailedSync;
use crate::linux::disk::{Descriptor, PAGE, Scope, WHOLE, id_of};
use crate::linux::host::{Clock, node_of};
use crate::linux::machine::Machine;
use crate::linux::stacks::Passing;

/// A power failure waits for a sync at most this long.
const PATIENCE_NS: u64 = 40 * MILLISECOND;

pub(crate) fn sync_one(caller: &mut Caller<'_>, call: SyncFiles) -> Outcome {
    if caller.wait().sync.is_none() {
        let stat = caller.stat(call.fd)?;
        if !matches!(kind(&stat), FileType::RegularFile | FileType::Directory) {
            return Err(rustix::io::Errno::INVAL);
        }
        if caller.stops_at(Act::Sync) {
            return Ok(Step::Retry);
        }
        note_if_temporary(caller, call.fd, &stat);
        begin_for_file(caller, &stat, WHOLE, call.number == Sysno::fdatasync);
    }
    await_end(caller, Some(call.fd))
}

/// A program that syncs a file in `/tmp` expects to find it after a restart.
fn note_if_temporary(caller: &mut Caller<'_>, fd: Fd, stat: &Stat) {
    let process = format!("/proc/{}", caller.tid.0);
    if let run_ns @ 1.. = caller.machine.run_ns()
        && !caller.host().disk.is_on(stat.st_dev)
        && fs::metadata(format!("{process}/root/tmp")).is_ok_and(|tmp| tmp.dev() == stat.st_dev)
        && let Ok(path) = fs::read_link(format!("{process}/fd/{}", fd.0))
        && let Some(node) = caller.thread().host.checked_sub(1)
    {
        caller.machine.record.note_temporary_sync(run_ns, node as u16, &path);
    }
}

pub fn sync_all(caller: &mut Caller<'_>, call: SyncFiles) -> Outcome {
    if caller.wait().sync.is_none() {
        let device = (call.number == Sysno::syncfs).then(|| caller.stat(call.fd)).transpose()?;
        if caller.stops_at(Act::Sync) {
            return Ok(Step::Retry);
        }
        let scopes = match device.map(|stat| caller.host().disk.is_on(stat.st_dev)) {
            Some(true) => vec![Scope::Disk],
            Some(false) => vec![Scope::Elsewhere(None)],
            None => vec![Scope::Disk, Scope::Elsewhere(None)],
        };
        begin(caller, scopes);
        if device.is_none() {
            caller.wait().sync = caller.wait().sync.take().map(|sync| sync.without_failure());
        }
    }
    await_end(caller, None)
}

/// `msync` with `MS_SYNC` is `fdatasync` for the mapped bytes, also those that `write` has changed.
pub(crate) fn sync_memory(caller: &mut Caller<'_>, call: SyncFiles) -> Outcome {
    if caller.wait().sync.is_none() {
        let (start, end) = (call.at.address, call.at.address.saturating_add(call.length));
        let mut mapped = shared_mappings(caller.tid);
        mapped.retain(|one| one.addresses.start < end && start < one.addresses.end);
        if mapped.is_empty() || !start.is_multiple_of(PAGE) || call.flags & libc::MS_ASYNC != 0 {
            return Ok(Step::Kernel);
        }
        if caller.stops_at(Act::Sync) {
            return Ok(Step::Retry);
        }
        mapped.retain(|one| caller.host().disk.is_on(one.device));
        let scope = |Mapping { addresses, offset, inode, .. }: Mapping| {
            let place =
                |at: u64| offset + at.clamp(addresses.start, addresses.end) - addresses.start;
            let bytes = place(start)..place(end).next_multiple_of(PAGE);
            Scope::File { inode, bytes, is_data_only: true }
        };
        begin(caller, mapped.into_iter().map(scope).collect());
    }
    // The kernel finds the other errors.
    await_end(caller, None).map(|step| if let Step::Return(_) = step { Step::Kernel } else { step })
}

/// `POSIX_FADV_DONTNEED`, with which a program can see what a failed sync has left on the disk.
pub fn evict(caller: &mut Caller<'_>, Advise { fd, offset, length, .. }: Advise) -> Outcome {
    let stat = caller.stat(fd)?;
    if caller.host().disk.holds(&stat) {
        let end = if length == 0 { u64::MAX } else { offset.saturating_add(length) };
        caller.host().disk.evict(stat.st_ino, offset..end);
    }
    Ok(Step::Kernel)
}

/// Begins the sync of a write with `O_DSYNC` or `O_SYNC`.
pub(crate) fn begin_for_write(
    caller: &mut Caller<'_>,
    stat: &Stat,
    bytes: Range<u64>,
    flags: OFlags,
) {
    let is_data_only = flags.bits() as i32 & libc::O_SYNC != libc::O_SYNC;
    begin_for_file(caller, stat, bytes, is_data_only);
}

fn begin_for_file(caller: &mut Caller<'_>, stat: &Stat, bytes: Range<u64>, is_data_only: bool) {
    let scope = match caller.host().disk.is_on(stat.st_dev) {
        true => Scope::File { inode: stat.st_ino, bytes, is_data_only },
        false => Scope::Elsewhere(Some(id_of(stat))),
    };
    begin(caller, vec![scope]);
}

fn begin(caller: &mut Caller<'_>, scopes: Vec<Scope>) {
    let Machine { hosts, threads, resume_config, net, .. } = &mut *caller.machine;
    let disk = &mut hosts[threads[caller.tid].host].disk;
    let sync = disk.begin_sync(scopes, &resume_config.environment.sync_latency, &mut net.touched);
    if let Some(PendingPowerFailure { director, .. }) =
        disk.pending_failure.take_if(PendingPowerFailure::counts_last_sync)
    {
        threads[director].wait.until = Some(Some(Clock::Monotonic.at(0)));
        threads.wake(director);
    }
    caller.wait().until = Some(Some(Clock::Monotonic.at(caller.read(Clock::Monotonic) + sync.ns)));
    caller.wait().sync = Some(sync);
}

/// Waits until the thread's sync has ended. The result is the number of bytes that it has written.
pub(crate) fn await_end(caller: &mut Caller<'_>, fd: Option<Fd>) -> Outcome {
    if caller.time_left(|_| Ok(None))? > 0 {
        return Ok(Step::Wait);
    }
    if !caller.wait().has_passed {
        end_at_once(caller, fd)?;
    }
    match caller.machine.try_trap(caller.tid, SYNCED) {
        true => Ok(Step::Retry),
        false => Ok(Step::Return(caller.wait().written as i64)),
    }
}

/// Ends the thread's sync, which goes through this descriptor.
pub(crate) fn end_at_once(caller: &mut Caller<'_>, fd: Option<Fd>) -> Result<()> {
    let (sync, process) = (caller.wait().sync.clone().expect("it has begun"), caller.thread().pid);
    let descriptor =
        |(fd, inode): (Fd, u64)| Descriptor { process: process.0, number: fd.0, inode };
    let own = fd.zip(sync.inodes().next()).map(descriptor);
    let result = caller.host().disk.finish_sync(&sync, own);
    if result.is_ok() && caller.machine.resume_config.is_traced {
        let (host, now) = (caller.thread().host, caller.machine.now);
        caller.machine.record.note_sync(now, host);
    }
    if result.is_err() {
        note_failed_sync(caller, fd);
    }
    for inode in sync.inodes().filter(|_| sync.is_failing()) {
        let others = descriptors_of(caller, inode).into_iter().filter(|other| Some(*other) != own);
        caller.host().disk.owe_error(others);
        if caller.host().disk.is_mapped(inode) {
            caller.note_unmodelled("has a failed sync of a mapped file, whose pages stay dirty");
        }
        let flags = fd.and_then(|fd| caller.file(fd).and_then(fcntl_getfl).ok());
        if flags.is_some_and(|flags| flags.contains(OFlags::DIRECT)) {
            caller.host().disk.evict(inode, WHOLE);
        }
    }
    result
}

fn note_failed_sync(caller: &mut Caller<'_>, fd: Option<Fd>) {
    let path = fd.and_then(|fd| caller.file(fd).ok()).map(|file| path_of(&file));
    let sync = FailedSync {
        ns: caller.machine.now,
        host: node_of(caller.thread().host),
        file: path.map(|path| caller.host().disk.relative(&path)),
        place: caller.wait().passing.as_ref().map(Passing::id),
    };
    caller.machine.record.note_failed_sync(sync);
}

/// A thread of each process on a host.
fn processes(machine: &Machine, host: usize) -> Vec<Tid> {
    machine.threads.matching(|thread| thread.host == host && thread.tid == thread.pid)
}

/// The descriptors of a file on the disk of the thread's host.
fn descriptors_of(caller: &mut Caller<'_>, inode: u64) -> Vec<Descriptor> {
    let (host, mut found) = (caller.thread().host, Vec::new());
    for Tid(process) in processes(caller.machine, host) {
        for entry in fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten() {
            if let Ok(file) = fs::metadata(entry.path())
                && file.ino() == inode
                && caller.host().disk.is_on(file.dev())
                && let Ok(number) = entry.file_name().to_string_lossy().parse()
            {
                found.push(Descriptor { process, number, inode });
            }
        }
    }
    found
}

/// The mappings of a process whose stores reach a file.
fn shared_mappings(Tid(id): Tid) -> Vec<Mapping> {
    // Linux shows shared memory without a file as `/dev/zero (deleted)`.
    let has_file = |it: &Mapping| !matches!(it.path.split(' ').next(), Some("" | "/dev/zero"));
    let mut mappings = Mapping::all_of(id).unwrap_or_default();
    mappings.retain(|mapping| mapping.is_shared && has_file(mapping));
    mappings
}

/// Names the programs of a host whose stores its disk has not followed.
pub fn note_unseen_stores(machine: &mut Machine, host: usize) {
    for tid in processes(machine, host) {
        let disk = &machine.hosts[host].disk;
        let is_unseen = |one: &Mapping| one.is_writable && disk.misses(one.device, one.inode);
        if shared_mappings(tid).iter().any(is_unseen) {
            Caller { machine, tid }.note_unmodelled(
                "has made a mapped file writable with mprotect, and a power failure keeps such stores",
            );
        }
    }
}

/// A power failure that waits for a sync.
pub struct PendingPowerFailure {
    director: Tid,
    syncs_spared: u64,
}

impl PendingPowerFailure {
    fn counts_last_sync(&mut self) -> bool {
        let left = self.syncs_spared.checked_sub(1);
        self.syncs_spared = left.unwrap_or(0);
        left.is_none()
    }
}

/// Whether the director's request to cut the power of a host has to wait.
///
/// A program is most vulnerable while it syncs, which is a small part of its time. So the seed can
/// delay a failure to one of the next syncs, above all if there is nothing to lose now. Hosts that
/// fail together stay together.
pub fn delays_power_failure(caller: &mut Caller<'_>, host: usize) -> Result<bool> {
    let left_ns = caller.time_left(|caller| {
        let Machine { hosts, threads, now, .. } = &mut *caller.machine;
        let is_syncing = threads.alive().any(|one| one.host == host && one.wait.sync.is_some());
        let is_due = is_syncing || hosts.disks().any(|disk| disk.cut_ns == Some(*now));
        let disk = &mut hosts[host].disk;
        let waits = !is_due && disk.chance.below(4) < if disk.is_clean() { 3 } else { 1 };
        let syncs_spared = disk.chance.word().trailing_zeros().into();
        disk.pending_failure =
            waits.then_some(PendingPowerFailure { director: caller.tid, syncs_spared });
        Ok(Some(caller.after(if waits { PATIENCE_NS } else { 0 })))
    })?;
    if left_ns == 0 {
        caller.machine.hosts[host].disk.pending_failure = None;
    }
    Ok(left_ns > 0)
}
