//! Calls that change names in folders, or a file by its path.

use std::path::{Path, PathBuf};

use rustix::fs::stat;
use syscalls::Sysno;
use wrack_tracee::Tid;

use super::arguments::Fd;
use super::files::note_durable_change;
use super::stat::note_change;
use super::table::{Open, Touch};
use super::{Caller, Outcome, Step};
use crate::linux::host::Clock;

/// A path of a thread, as the supervisor reaches it.
pub fn reached(tid: Tid, folder: Fd, path: &Path) -> PathBuf {
    let base = match folder.0 {
        _ if path.is_absolute() => "root".to_owned(),
        libc::AT_FDCWD => "cwd".to_owned(),
        descriptor => format!("fd/{descriptor}"),
    };
    Path::new(&format!("/proc/{}/{base}", tid.0)).join(path.strip_prefix("/").unwrap_or(path))
}

/// An `open` whose flags include `O_CREAT` or `O_TRUNC`.
pub fn create_or_empty(caller: &mut Caller<'_>, call: Open, flags: i32) -> Outcome {
    let path = call.path.0.path()?;
    match stat(reached(caller.tid, call.folder, &path)) {
        Ok(stat) if flags & libc::O_TRUNC != 0 => note_durable_change(caller, &stat),
        Ok(_) => {}
        Err(_) => return change_name(caller, call),
    }
    Ok(Step::Kernel)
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
