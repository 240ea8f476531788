//! Calls that name a file by its path.

use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use rustix::fs::{FileType, Stat, fstat};
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_sim::chance::Digest;
use wrack_tracee::Tid;

use super::transfer::kind;
use super::{Call, Outcome, Step};
use crate::host::Clock;
use crate::machine::Machine;
use crate::memory::Memory;
use crate::{Input, SHARED};

/// A path of a thread, as the supervisor reaches it. `folder` is the descriptor that it is relative to.
fn reached(tid: Tid, folder: i32, path: &Path) -> PathBuf {
    let base = match folder {
        _ if path.is_absolute() => "root".to_owned(),
        libc::AT_FDCWD => "cwd".to_owned(),
        descriptor => format!("fd/{descriptor}"),
    };
    Path::new(&format!("/proc/{}/{base}", tid.0)).join(path.strip_prefix("/").unwrap_or(path))
}

impl Machine {
    pub(super) fn open(&mut self, call: Call) -> Outcome {
        let tid = call.tid;
        let (folder, place, flags) = match call.number {
            _ if self.threads[tid].is_wrack => return Ok(Step::Kernel),
            Sysno::openat => (call.int(0), 1, call.int(2)),
            Sysno::open => (libc::AT_FDCWD, 0, call.int(1)),
            _ => (libc::AT_FDCWD, 0, libc::O_CREAT | libc::O_TRUNC),
        };
        let path = tid.path(call.arguments[place])?;
        if let Some(text) = self.text_about_machine(tid, &path) {
            let text = text?;
            let stand_in = Path::new(SHARED).join(format!("{:x}", Digest::of(&text)));
            if !stand_in.exists() {
                fs::write(&stand_in, text).map_err(|_| Errno::IO)?;
            }
            let name = self.clock.lend(&[stand_in.as_os_str().as_bytes(), b"\0"].concat());
            return self.execute(call.with(place, name)).map(Step::Return);
        }
        if flags & (libc::O_CREAT | libc::O_TRUNC) == 0 {
            self.note_input(tid, folder, &path, false);
            return Ok(Step::Kernel);
        }
        match rustix::fs::stat(reached(tid, folder, &path)) {
            Ok(stat) if flags & libc::O_TRUNC != 0 => self.changed_for_good(tid, &stat),
            Ok(_) => {}
            Err(_) => return self.rename(call),
        }
        Ok(Step::Kernel)
    }

    /// Notes a file that existed before the run, if the path names one.
    pub fn note_input(&mut self, tid: Tid, folder: i32, path: &Path, is_program: bool) {
        let is_installed = ["/usr", "/lib", "/etc", "/proc", "/sys", "/dev"]
            .iter()
            .any(|known| path.starts_with(known));
        if is_installed && !is_program {
            return;
        }
        let Ok(stat) = rustix::fs::stat(reached(tid, folder, path)) else { return };
        if self.file_times.is_of_this_run(&stat)
            || is_program && kind(&stat) != FileType::RegularFile
        {
            return;
        }
        let base =
            fs::read_link(reached(tid, folder, Path::new("")).components().collect::<PathBuf>())
                .unwrap_or_default();
        let input = Input {
            path: base.join(path),
            is_program,
            version: (stat.st_size, stat.st_mtime, stat.st_mtime_nsec),
        };
        if !self.report.inputs.contains(&input) {
            self.report.inputs.push(input);
        }
    }

    /// Calls that create, remove or change a name.
    pub(super) fn rename(&mut self, call: Call) -> Outcome {
        let host = &mut self.hosts[self.threads[call.tid].host];
        host.renamed_ns = host.read(Clock::Wall, self.now);
        Ok(Step::Kernel)
    }

    /// Calls that change the times of a file, with or without its length.
    pub(super) fn touch(&mut self, call: Call) -> Outcome {
        let Call { tid, arguments: [first, second, ..], .. } = call;
        let at = |folder: i32, path: u64| -> Result<Stat> {
            rustix::fs::stat(reached(tid, folder, &tid.path(path)?))
        };
        let stat = match call.number {
            Sysno::utimensat if second != 0 => at(call.int(0), second),
            Sysno::utimensat | Sysno::fchmod => self.file(tid, call.int(0)).and_then(fstat),
            _ => at(libc::AT_FDCWD, first),
        };
        match stat {
            Ok(stat) if call.number == Sysno::truncate => self.changed_for_good(tid, &stat),
            Ok(stat) => self.note_change(tid, &stat),
            Err(_) => {}
        }
        Ok(Step::Kernel)
    }
}
