//! Changes of the contents of files, their syncs, and locks.

use std::fs;
use std::os::fd::{AsRawFd, OwnedFd};

use rustix::fs::{FileType, OFlags, SeekFrom, Stat, fcntl_getfl, fstat, seek};
use rustix::io::Errno;
use syscalls::Sysno;
use wrack_history::fault::failpoints::SYNCED;
use wrack_tracee::Tid;

use super::transfer::kind;
use super::{Call, DONE, Outcome, Step};
use crate::disk::Sync;
use crate::host::Clock;
use crate::machine::Machine;
use crate::memory::Memory;

impl Machine {
    pub(super) fn write_file(&mut self, call: Call, file: &OwnedFd, stat: &Stat) -> Outcome {
        let (tid, flags) = (call.tid, fcntl_getfl(file)?);
        if self.threads[tid].is_wrack {
            return Ok(Step::Kernel);
        }
        // `O_SYNC` includes the bit of `O_DSYNC`.
        let is_synced = flags.bits() & libc::O_DSYNC as u32 != 0;
        let sync = if is_synced { self.await_sync(tid) } else { Some(Sync::Lying) };
        let Some(sync) = sync else { return Ok(Step::Wait) };
        self.note_change(tid, stat);
        let disk = &mut self.hosts[self.threads[tid].host].disk;
        match sync {
            Sync::Failing => return Err(Errno::IO),
            Sync::Honest => disk.sync(stat),
            Sync::Lying if disk.holds(stat) => {
                let offset = match call.number {
                    _ if flags.contains(OFlags::APPEND) => stat.st_size as u64,
                    Sysno::pwrite64 | Sysno::pwritev => call.arguments[3],
                    _ => seek(file, SeekFrom::Current(0))?,
                };
                disk.before_write(
                    file,
                    stat,
                    (offset, call.message()?.buffers.length() as u64),
                    self.now,
                );
            }
            Sync::Lying => {}
        }
        self.threads[tid].has_synced = is_synced;
        Ok(Step::Kernel)
    }

    /// What becomes of a thread's sync; `None` until its time has passed.
    fn await_sync(&mut self, tid: Tid) -> Option<Sync> {
        let left_ns = self.time_left(tid, |this| {
            let disk = &mut this.hosts[this.threads[tid].host].disk;
            let (ns, sync) =
                disk.begin_sync(&this.setup.environment.sync_latency, &mut this.net.touched);
            this.threads[tid].wait.sync = Some(sync);
            Ok(Some((Clock::Monotonic, this.clock_of(tid, Clock::Monotonic) + ns)))
        });
        self.threads[tid].wait.sync.filter(|_| left_ns == Ok(0))
    }

    pub(super) fn sync(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let is_of_one = matches!(call.number, Sysno::fsync | Sysno::fdatasync);
        let stat = is_of_one.then(|| fstat(self.file(tid, call.int(0))?)).transpose()?;
        if stat
            .as_ref()
            .is_some_and(|stat| !matches!(kind(stat), FileType::RegularFile | FileType::Directory))
        {
            return Err(Errno::INVAL);
        }
        let Some(sync) = self.await_sync(tid) else { return Ok(Step::Wait) };
        let disk = &mut self.hosts[self.threads[tid].host].disk;
        match (sync, stat) {
            (Sync::Failing, _) => return Err(Errno::IO),
            (Sync::Lying, _) => {}
            (Sync::Honest, Some(stat)) => disk.sync(&stat),
            (Sync::Honest, None) => disk.sync_all(),
        }
        if self.passes(tid, SYNCED) { DONE } else { Ok(Step::Retry) }
    }

    /// Notes a change that a power failure does not take back, nor any earlier one of its file.
    pub(super) fn changed_for_good(&mut self, tid: Tid, stat: &Stat) {
        self.note_change(tid, stat);
        self.hosts[self.threads[tid].host].disk.sync(stat);
    }

    pub(super) fn resize(&mut self, call: Call) -> Outcome {
        self.changed_for_good(call.tid, &fstat(self.file(call.tid, call.int(0))?)?);
        Ok(Step::Kernel)
    }

    pub(super) fn map_shared(&mut self, call: Call) -> Outcome {
        if call.int(2) & libc::PROT_WRITE != 0 && call.int(3) & libc::MAP_ANONYMOUS == 0 {
            let file = self.file(call.tid, call.int(4))?;
            let path =
                fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap_or_default();
            let stores = format!(
                "{} stores into {}",
                self.program_of(call.tid),
                path.file_name().unwrap_or_default().display()
            );
            self.hosts[self.threads[call.tid].host].disk.map(&fstat(file)?, stores);
        }
        Ok(Step::Kernel)
    }

    /// Locks of files, and semaphores of System V.
    pub(super) fn lock(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let at_once = match call.number {
            Sysno::flock if call.int(1) & (libc::LOCK_NB | libc::LOCK_UN) != 0 => {
                return Ok(Step::Kernel);
            }
            Sysno::flock => call.with(1, call.arguments[1] | libc::LOCK_NB as u64),
            // The command that does not wait has the number before.
            Sysno::fcntl => call.with(1, call.arguments[1] - 1),
            _ => Call { number: Sysno::semtimedop, ..call }.with(3, self.clock.lend(&[0; 16])),
        };
        if self.is_interrupted(tid, None) {
            return Ok(Step::Kernel);
        }
        let timeout = if call.number == Sysno::semtimedop { call.arguments[3] } else { 0 };
        let left_ns = self.time_left_of(tid, || tid.span_ns(timeout, 1))?;
        let result = self.execute(at_once)?;
        let is_taken = [libc::EAGAIN, libc::EACCES].contains(&(-result as i32));
        Ok(if is_taken && left_ns > 0 { Step::Retry } else { Step::Return(result) })
    }
}
