//! The entries of folders. Their order would depend on the file system, and on the order in which
//! the files were copied. Programs get them in the order of a hash of their names, as from ext4.
//!
//! The offset of the descriptor is the hash at which the listing goes on. So no entry is missed
//! when others are removed meanwhile.

use std::ffi::CStr;

use rustix::fs::{Dir, DirEntry, FileType, PROC_SUPER_MAGIC, SeekFrom, fstat, fstatfs, seek};
use rustix::io::{Errno, Result};
use wrack_sim::chance::Digest;

use super::stat::kind;
use super::table::List;
use super::{Caller, DONE, Outcome, Step};

/// The offset after the last entry. Every file system permits it.
const END: u64 = 1 << 30;
/// The length of a `linux_dirent64` without its name. Source: getdents(2).
const HEAD_BYTES: usize = 19;
/// What earlier runs leave in the folders of the user. Python lists the folder of its script, and one
/// more name there moves its objects, and so changes the order of its sets.
const LEFTOVERS: [&CStr; 2] = [c"wrack-out", c"__pycache__"];

pub fn list(caller: &mut Caller<'_>, call: List) -> Outcome {
    if caller.is_wrack() {
        return Ok(Step::Kernel);
    }
    let folder = caller.file(call.fd)?;
    let stat = fstat(&folder)?;
    if kind(&stat) != FileType::Directory || fstatfs(&folder)?.f_type == PROC_SUPER_MAGIC {
        return Ok(Step::Kernel);
    }
    let start = seek(&folder, SeekFrom::Current(0))?;
    if start >= END {
        return DONE;
    }
    let entries = Dir::read_from(&folder)?.map(|entry| entry.map(|entry| (offset(&entry), entry)));
    let mut entries = entries.collect::<Result<Vec<_>>>()?;
    let files = &mut caller.machine.file_status;
    let is_new = files.is_of_this_run(&stat);
    entries.retain(|(offset, entry)| {
        *offset >= start && (is_new || !LEFTOVERS.contains(&entry.file_name()))
    });
    entries.sort_by(|a, b| (a.0, a.1.file_name()).cmp(&(b.0, b.1.file_name())));
    let (mut bytes, mut next) = (Vec::new(), END);
    // Entries with the same hash must be in one answer.
    for same in entries.chunk_by(|a, b| a.0 == b.0) {
        let needed: usize = same.iter().map(|(_, entry)| length(entry)).sum();
        if bytes.len() + needed > call.room as usize {
            next = same[0].0;
            break;
        }
        for (offset, entry) in same {
            // A stray file in a folder of the user must not shift the numbers of later files.
            let inode = match is_new {
                true => files.shown(stat.st_dev, entry.ino()).1,
                false => END + offset,
            };
            bytes.extend(encode(entry, inode, offset + 1));
        }
    }
    if bytes.is_empty() && next != END {
        return Err(Errno::INVAL);
    }
    call.entries.put(&bytes)?;
    seek(&folder, SeekFrom::Start(next))?;
    Ok(Step::Return(bytes.len() as i64))
}

fn offset(entry: &DirEntry) -> u64 {
    match entry.file_name().to_bytes() {
        b"." => 0,
        b".." => 1,
        name => 2 + Digest::of(&name) % (END - 2),
    }
}

fn length(entry: &DirEntry) -> usize {
    (HEAD_BYTES + entry.file_name().to_bytes_with_nul().len()).next_multiple_of(8)
}

fn encode(entry: &DirEntry, inode: u64, next: u64) -> Vec<u8> {
    let kind = match entry.file_type() {
        FileType::Unknown => libc::DT_UNKNOWN,
        known => (known.as_raw_mode() >> 12) as u8,
    };
    let (length, name) = (length(entry) as u16, entry.file_name().to_bytes());
    let head = [&inode.to_ne_bytes()[..], &next.to_ne_bytes(), &length.to_ne_bytes(), &[kind]];
    let mut bytes = [&head.concat(), name].concat();
    bytes.resize(length.into(), 0);
    bytes
}
