//! Reads of `/dev/random` and `/dev/urandom`.

use rustix::fs::{FileType, Stat, fstat, major, minor};
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::event::FileAccess;

use super::stat::kind;
use super::table::{ReadAt, Splice};
use super::{Caller, Outcome, Step, proc, transfer};
use crate::linux::memory::Buffers;

pub(crate) fn is_random(stat: &Stat) -> bool {
    let device = (major(stat.st_rdev), minor(stat.st_rdev));
    kind(stat) == FileType::CharacterDevice && matches!(device, (1, 8 | 9))
}

pub fn read_at(caller: &mut Caller<'_>, call: ReadAt) -> Outcome {
    let file = caller.file(call.fd)?;
    let stat = fstat(&file)?;
    caller.note_access(&stat, FileAccess::Read);
    if kind(&stat) == FileType::RegularFile && call.offset == 0 {
        proc::renew(caller, call.fd, &file, &stat)?;
    }
    if !is_random(&stat) {
        return Ok(Step::Kernel);
    }
    let buffers = match call.number {
        Sysno::preadv => call.data.buffers(call.count)?,
        _ => Buffers(vec![(call.data, call.count as usize)]),
    };
    fill(caller, &buffers).map(|length| Step::Return(length as i64))
}

/// Returns the number of bytes.
pub fn fill(caller: &mut Caller<'_>, buffers: &Buffers) -> Result<usize> {
    buffers.scatter(&caller.noise(buffers.length()))
}

/// These devices cannot be spliced, as in Linux 5.10. Programs then read them.
pub fn splice(caller: &mut Caller<'_>, call: Splice) -> Outcome {
    let source = caller.stat(call.from)?;
    caller.note_access(&source, FileAccess::Read);
    if is_random(&source) { Err(Errno::INVAL) } else { transfer::splice(caller, call) }
}
