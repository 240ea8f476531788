//! Calls that name a file by its path.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, stat};
use rustix::io::Errno;
use syscalls::Sysno;
use wrack_sim::chance::Digest;
use wrack_tracee::Tid;

use super::arguments::{self, Fd};
use super::files::note_durable_change;
use super::stat::{kind, note_change};
use super::table::{Open, Touch};
use super::{Caller, Outcome, Step, about};
use crate::linux::host::Clock;
use crate::{Input, SHARED};

/// Files below these folders are no inputs of a run, unless they are programs.
const INSTALLED: [&str; 6] = ["/usr", "/lib", "/etc", "/proc", "/sys", "/dev"];

/// A path of a thread, as the supervisor reaches it.
fn reached(tid: Tid, folder: Fd, path: &Path) -> PathBuf {
    let base = match folder.0 {
        _ if path.is_absolute() => "root".to_owned(),
        libc::AT_FDCWD => "cwd".to_owned(),
        descriptor => format!("fd/{descriptor}"),
    };
    Path::new(&format!("/proc/{}/{base}", tid.0)).join(path.strip_prefix("/").unwrap_or(path))
}

pub fn open(caller: &mut Caller<'_>, call: Open) -> Outcome {
    if caller.is_wrack() {
        return Ok(Step::Kernel);
    }
    let path = call.path.0.path()?;
    if let Some(text) = about::text_of(caller, &path).transpose()? {
        let stand_in = format!("{SHARED}/{:x}", Digest::of(&text));
        if !Path::new(&stand_in).exists() {
            fs::write(&stand_in, text).map_err(|_| Errno::IO)?;
        }
        let path = arguments::Path(caller.lend(format!("{stand_in}\0").as_bytes()));
        return caller.execute(Open { path, ..call }).map(Step::Return);
    }
    let changing = libc::O_CREAT | libc::O_TRUNC;
    let flags = if call.number == Sysno::creat { changing } else { call.flags.0 };
    if flags & changing == 0 {
        if !INSTALLED.iter().any(|folder| path.starts_with(folder)) {
            note_input(caller, call.folder, &path, false);
        }
        return Ok(Step::Kernel);
    }
    match stat(reached(caller.tid, call.folder, &path)) {
        Ok(stat) if flags & libc::O_TRUNC != 0 => note_durable_change(caller, &stat),
        Ok(_) => {}
        Err(_) => return change_name(caller, call),
    }
    Ok(Step::Kernel)
}

/// Notes an executable, or a word of its command line that may name a file.
pub fn note_program(caller: &mut Caller<'_>, path: &Path) {
    note_input(caller, Fd::default(), path, true);
}

/// Notes a file that existed before the run, if the path names one.
fn note_input(caller: &mut Caller<'_>, folder: Fd, path: &Path, is_program: bool) {
    let Ok(stat) = stat(reached(caller.tid, folder, path)) else { return };
    let is_new = caller.machine.file_status.is_of_this_run(&stat);
    if is_new || is_program && kind(&stat) != FileType::RegularFile {
        return;
    }
    let link: PathBuf = reached(caller.tid, folder, Path::new("")).components().collect();
    let path = fs::read_link(link).unwrap_or_default().join(path);
    let version = (stat.st_size, stat.st_mtime, stat.st_mtime_nsec);
    caller.machine.record.note_input(Input { path, is_program, version });
}

/// Calls that create, remove or replace a name in a folder.
pub fn change_name<A>(caller: &mut Caller<'_>, _: A) -> Outcome {
    let (now, host) = (caller.machine.now, caller.host());
    host.names_changed_ns = host.read(Clock::Wall, now);
    Ok(Step::Kernel)
}

/// Calls that change the times of a file, with or without its length.
pub fn touch(caller: &mut Caller<'_>, Touch { number, fd, path, .. }: Touch) -> Outcome {
    let stat = match path.0.is_null() {
        true => caller.stat(fd),
        false => path.0.path().and_then(|path| stat(reached(caller.tid, fd, &path))),
    };
    match stat {
        Ok(stat) if number == Sysno::truncate => note_durable_change(caller, &stat),
        Ok(stat) => note_change(caller, &stat),
        Err(_) => {}
    }
    Ok(Step::Kernel)
}
