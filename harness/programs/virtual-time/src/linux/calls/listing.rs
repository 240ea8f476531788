//! The entries of folders. Their order would depend on the file system, and on the order in which
//! the files were copied. Programs get them in the order of a hash of their names, as from ext4.
//!
//! The offset of the descriptor is the hash at which the listing goes on. So no entry is missed
//! when others are removed meanwhile.

use std::ffi::{CStr, OsStr};
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use rustix::fs::{
    AtFlags, Dir, DirEntry, FileType, PROC_SUPER_MAGIC, SeekFrom, fstat, fstatfs, seek, statat,
};
use rustix::io::{Errno, Result};
use wrack_history::event::FileAccess;
use wrack_history::run::OUTPUT_MARKER;
use wrack_sim::chance::Digest;

use super::stat::kind;
use super::table::List;
use super::{Caller, DONE, Outcome, Step, proc};

/// The offset after the last entry. Every file system permits it.
const END: u64 = 1 << 30;
/// The length of a `linux_dirent64` without its name. Source: getdents(2).
const HEAD_BYTES: usize = 19;
/// What earlier runs leave in the folders of the user. Python lists the folder of its script, and one
/// more name there moves its objects, and so changes the order of its sets.
const LEFTOVERS: [&CStr; 5] =
    [c"wrack-gate", c"wrack-out", c"wrack-shrunk", c"wrack-sweep", c"__pycache__"];

pub fn list(caller: &mut Caller<'_>, call: List) -> Outcome {
    if caller.is_wrack() {
        return Ok(Step::Kernel);
    }
    let folder = caller.file(call.fd)?;
    let stat = fstat(&folder)?;
    if kind(&stat) != FileType::Directory {
        return Ok(Step::Kernel);
    }
    caller.note_access(&stat, FileAccess::Listed);
    let of_kernel = proc::locate(caller, call.fd, Path::new(""), false);
    if fstatfs(&folder)?.f_type == PROC_SUPER_MAGIC {
        return of_kernel
            .map_or(Ok(Step::Kernel), |path| list_in_order_of_kernel(caller, call, &path));
    }
    let start = seek(&folder, SeekFrom::Current(0))?;
    if start >= END {
        return DONE;
    }
    let entries = Dir::read_from(&folder)?.map(|entry| entry.map(|entry| (offset(&entry), entry)));
    let mut entries = entries.collect::<Result<Vec<_>>>()?;
    if let Some(path) = of_kernel {
        entries.retain(|(_, entry)| is_shown(caller, &path, entry.file_name()));
    }
    let files = &mut caller.machine.file_status;
    let is_new = files.is_of_this_run(&stat);
    entries.retain(|(offset, entry)| *offset >= start && (is_new || !is_leftover(&folder, entry)));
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

/// Whether an entry has a usual name for the results of earlier runs, or is a folder that Wrack has created for `--out`.
fn is_leftover(folder: impl AsFd, entry: &DirEntry) -> bool {
    let name = entry.file_name();
    if LEFTOVERS.contains(&name) {
        return true;
    }
    let may_be_folder = matches!(entry.file_type(), FileType::Directory | FileType::Unknown);
    if !may_be_folder || matches!(name.to_bytes(), b"." | b"..") {
        return false;
    }
    let marker = Path::new(OsStr::from_bytes(name.to_bytes())).join(OUTPUT_MARKER);
    statat(folder, marker, AtFlags::empty()).is_ok()
}

/// The order of a folder of `/proc` repeats, and programs rely on it.
fn list_in_order_of_kernel(caller: &mut Caller<'_>, call: List, path: &str) -> Outcome {
    let mut shown = Vec::new();
    // An empty answer would end the listing.
    while shown.is_empty() {
        let count = caller.execute(call)?;
        if count <= 0 {
            return Ok(Step::Return(count));
        }
        let bytes = call.entries.bytes(count as usize)?;
        let mut rest = &bytes[..];
        while let Some(&[.., low, high, _]) = rest.first_chunk::<HEAD_BYTES>() {
            let entry;
            (entry, rest) = rest.split_at(u16::from_ne_bytes([low, high]).into());
            let name = CStr::from_bytes_until_nul(&entry[HEAD_BYTES..]).expect("a name ends");
            if is_shown(caller, path, name) {
                shown.extend_from_slice(entry);
            }
        }
    }
    call.entries.put(&shown).map(|()| Step::Return(shown.len() as i64))
}

fn is_shown(caller: &mut Caller<'_>, folder: &str, name: &CStr) -> bool {
    let name = name.to_string_lossy();
    matches!(&*name, "." | "..") || !proc::is_hidden(caller, &format!("{folder}/{name}"))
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
