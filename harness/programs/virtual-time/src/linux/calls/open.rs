//! Opens files, and notes those that are inputs of the run.

use std::path::Path;

use rustix::fs::{FileType, Stat, stat};
use rustix::io::Errno;
use syscalls::Sysno;

use super::arguments::Fd;
use super::names::create_or_empty;
use super::stat::kind;
use super::table::Open;
use super::{Caller, Origin, Outcome, Step, certificates, fifo, proc};
use crate::{FOLDER, HERE, Input, WORKING};

/// Files below these folders are no inputs of a run, unless they are programs.
const INSTALLED: [&str; 6] = ["/usr", "/lib", "/etc", "/proc", "/sys", "/dev"];
/// The exceptions: projects and their packages are installed here.
const ADDED_BY_USER: [&str; 2] = ["/usr/local", "/usr/src"];

#[derive(Clone, Copy, PartialEq)]
enum Usage {
    Executed,
    Read,
    Written,
}

pub fn open(caller: &mut Caller<'_>, call: Open) -> Outcome {
    // Wrack, too, lists the sockets of a host, to explain a failed start.
    if caller.is_wrack() && !call.path.0.path()?.starts_with("/proc/thread-self/net") {
        return Ok(Step::Kernel);
    }
    let path = call.path.0.path()?;
    if let Some(step) = proc::open(caller, call, &path)? {
        return Ok(step);
    }
    if is_cache_of_user(caller, call.folder, &path) {
        return Err(Errno::NOENT);
    }
    let changing = libc::O_CREAT | libc::O_TRUNC;
    let flags = if call.number == Sysno::creat { changing } else { call.flags.0 };
    caller.note_open(call, flags);
    if flags & changing == 0 && !caller.machine.has_begun() {
        certificates::note_invalid(caller, call.folder, &path);
    }
    let only_reads = flags & (changing | libc::O_WRONLY | libc::O_RDWR) == 0;
    let usage = if only_reads { Usage::Read } else { Usage::Written };
    let is_own = path.starts_with(FOLDER) || !INSTALLED.iter().any(|top| path.starts_with(top));
    if is_own {
        let place = caller.reach(call.folder, &path, true);
        let found = stat(&place).ok();
        let can_wait = flags & libc::O_PATH == 0 && call.number != Sysno::creat;
        let is_pipe = || found.is_some_and(|stat| fifo::is_named_pipe(&place, &stat));
        if can_wait && (caller.wait().opening.is_some() || is_pipe()) {
            return fifo::open(caller, call, &place);
        }
        if let Some(stat) = found {
            note_input(caller, call.folder, &path, &stat, usage);
        }
    } else if is_added_by_user(caller, call.folder, &path)
        && let Ok(stat) = stat(caller.reach(call.folder, &path, true))
    {
        note_input(caller, call.folder, &path, &stat, usage);
    }
    if flags & changing == 0 { Ok(Step::Kernel) } else { create_or_empty(caller, call, flags) }
}

/// Whether a file in one of the [`INSTALLED`] folders belongs to the project, such as a mounted `/etc/nginx/nginx.conf`.
fn is_added_by_user(caller: &Caller<'_>, folder: Fd, path: &Path) -> bool {
    match caller.origin(folder, path) {
        Some(origin) => matches!(origin, Origin::Bound(_)),
        None => ADDED_BY_USER.iter().any(|above| path.starts_with(above)),
    }
}

/// Whether a path is that of a compiled script in the user's own folders. Only some copies of
/// these have such files, and [`NO_CACHE`](crate::NO_CACHE) prevents new ones.
fn is_cache_of_user(caller: &Caller<'_>, folder: Fd, path: &Path) -> bool {
    let is_in = |folder: &str| path.iter().any(|name| name == folder);
    let is_of_user = || match caller.origin(folder, path) {
        Some(origin) => matches!(origin, Origin::Bound(_)),
        None => [HERE, WORKING].iter().any(|folder| path.starts_with(folder)),
    };
    let is_compiled = path.extension().is_some_and(|end| end == "pyc");
    is_compiled && is_in("__pycache__") && !is_in("site-packages") && is_of_user()
}

/// Notes an executable, or a word of its command line that may name a file.
pub fn note_program(caller: &mut Caller<'_>, path: &Path) {
    let found = stat(caller.reach(Fd::default(), path, true)).ok();
    if let Some(stat) = found.filter(|stat| kind(stat) == FileType::RegularFile) {
        note_input(caller, Fd::default(), path, &stat, Usage::Executed);
    }
}

/// Notes a file if it existed before the run.
fn note_input(caller: &mut Caller<'_>, folder: Fd, path: &Path, stat: &Stat, usage: Usage) {
    let version_of = |stat: &Stat| (stat.st_size, stat.st_mtime, stat.st_mtime_nsec);
    let (version, is_new) = (version_of(stat), caller.machine.file_status.is_of_this_run(stat));
    let is_copy_of =
        |path: &Path| rustix::fs::stat(path).is_ok_and(|it| version_of(&it) == version);
    let origin = caller.origin(folder, path);
    // A container writes to a copy of what it binds.
    let is_written = usage == Usage::Written && origin.is_none();
    let path = match origin {
        // Its digest stands for all its files.
        Some(Origin::Image(_)) => return,
        Some(Origin::Bound(path)) if !is_new || is_copy_of(&path) => path,
        None if !is_new => caller.absolute(folder, path),
        _ => return,
    };
    let is_program = usage == Usage::Executed;
    caller.machine.record.note_input(Input { path, is_program, is_written, version });
}
