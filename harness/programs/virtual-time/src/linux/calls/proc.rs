//! Files below `/proc` and `/sys`. Source: proc(5).
//!
//! Each host has a `/proc` of its own, so the kernel knows which processes and descriptors exist.
//! Where the text of a file would differ between two runs, a program opens a *stand-in* instead: a
//! deleted file that is named after the path, and gets a new text when it is read from its start.
//! A file that cannot be opened does not exist for any other call either.

mod host;
mod process;

use std::fs::{self, File};
use std::io::Read;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Component, Path, PathBuf};

use rustix::fs::{SeekFrom, Stat, seek, stat};
use rustix::io::{Errno, Result};
use syscalls::Sysno;
use wrack_history::duration::MICROSECOND;

use super::arguments::{self, Fd};
use super::names::reached;
use super::table::{LookUp, Open, ReadLink};
use super::{Caller, Outcome, Step};
use crate::SHARED;

/// Stands for `/` in the name of a stand-in.
const SEPARATOR: &str = "%";
/// The most symbolic links that are followed to find out whether a path leads here.
const LINKS_MAX: usize = 4;
/// No such link is expected below these folders, from which most files are opened.
const LIBRARIES: [&str; 3] = ["/usr/", "/lib/", "/opt/"];
/// The same holds for these folders of package managers, wherever they are.
const PACKAGES: [&str; 3] = ["/node_modules/", "/site-packages/", "/lib/python3"];
/// Programs see only the folders of `/sys` that lead here, and one folder for each processor below it.
const PROCESSORS: &str = "/sys/devices/system/cpu";
const TEXT_BYTES_USUAL: usize = 4_096;
/// The text that a thread has got at its `open` serves for a read within this time.
const FRESH_NS: u64 = 3 * MICROSECOND;

/// The text of a stand-in; `None` if the kernel's own file will do. With `ENOENT`, there is no such file.
type Text = Result<Option<String>>;

/// Opens the stand-in of a path, if it has one.
pub fn open(caller: &mut Caller<'_>, call: Open, path: &Path) -> Result<Option<Step>> {
    let only_reads = call.flags.0 & (libc::O_ACCMODE | libc::O_CREAT | libc::O_PATH) == 0;
    let follows = call.flags.0 & libc::O_NOFOLLOW == 0;
    let Some(path) = locate(caller, call.folder, path, follows) else { return Ok(None) };
    let Some(text) = text_of(caller, &path)?.filter(|_| only_reads) else { return Ok(None) };
    let stand_in = format!("{SHARED}/{}", path.replace('/', SEPARATOR));
    fs::write(&stand_in, text).map_err(errno)?;
    let path = arguments::Path(caller.lend(format!("{stand_in}\0").as_bytes()));
    let result = caller.execute(Open { path, ..call });
    fs::remove_file(stand_in).map_err(errno)?;
    let fd = result?;
    caller.thread().stand_in = Some((Fd(fd as i32), caller.machine.now));
    Ok(Some(Step::Return(fd)))
}

/// A call that only finds a file, such as `access`.
pub fn look_up(caller: &mut Caller<'_>, call: LookUp) -> Outcome {
    let follows = call.flags.0 & libc::AT_SYMLINK_NOFOLLOW == 0
        && !matches!(call.number, Sysno::lgetxattr | Sysno::llistxattr);
    caller.note_lookup(call.folder, call.path);
    verify_shown(caller, call.folder, call.path, follows).map(|()| Step::Kernel)
}

/// Errors: `ENOENT` if the path leads to a file of the kernel that programs do not see.
pub(crate) fn verify_shown(
    caller: &mut Caller<'_>,
    folder: Fd,
    path: arguments::Path,
    follows: bool,
) -> Result<()> {
    // The kernel has its own errors for a bad pointer, and a descriptor stays valid.
    let path = path.0.path().ok().filter(|path| !caller.is_wrack() && path != Path::new(""));
    let path = path.and_then(|path| locate(caller, folder, &path, follows));
    if path.is_some_and(|path| is_hidden(caller, &path)) { Err(Errno::NOENT) } else { Ok(()) }
}

/// Whether programs do not see the file with this [plain path](locate).
pub fn is_hidden(caller: &mut Caller<'_>, path: &str) -> bool {
    text_of(caller, path) == Err(Errno::NOENT)
}

/// Before a read of a regular file: renews its text if it is a stand-in, and is read from its start.
pub fn renew(caller: &mut Caller<'_>, fd: Fd, file: &OwnedFd, stat: &Stat) -> Result<()> {
    let now = caller.machine.now;
    let is_fresh = |(opened, ns): (Fd, u64)| opened == fd && now - ns <= FRESH_NS;
    if stat.st_nlink > 0
        || caller.thread().stand_in.take().is_some_and(is_fresh)
        || seek(file, SeekFrom::Current(0)) != Ok(0)
    {
        return Ok(());
    }
    let link = format!("/proc/self/fd/{}", file.as_raw_fd());
    let Some(path) = fs::read_link(&link).ok().and_then(|name| stands_for(&name)) else {
        return Ok(());
    };
    let text = text_of(caller, &path).map_err(|_| Errno::SRCH)?;
    fs::write(link, text.unwrap_or_default()).map_err(errno)
}

/// The path that a stand-in with this name has.
fn stands_for(name: &Path) -> Option<String> {
    let name = name.strip_prefix(SHARED).ok()?.to_str()?.strip_suffix(" (deleted)")?;
    name.starts_with(SEPARATOR).then(|| name.replace(SEPARATOR, "/"))
}

/// Links such as `socket:[1234]` get the number that `stat` shows.
pub fn read_link(caller: &mut Caller<'_>, call: ReadLink) -> Outcome {
    caller.note_lookup(call.folder, call.path);
    if caller.is_wrack() {
        return Ok(Step::Kernel);
    }
    let path = locate(caller, call.folder, &call.path.0.path()?, false);
    if path.as_ref().is_some_and(|path| is_hidden(caller, path)) {
        return Err(Errno::NOENT);
    }
    let link = path.map(|path| reached(caller.tid, Fd::default(), Path::new(&path)));
    let Some((target, link)) = link.and_then(|link| Some((fs::read_link(&link).ok()?, link)))
    else {
        return Ok(Step::Kernel);
    };
    let shown = match target.to_string_lossy().split_once(":[") {
        Some((kind, _)) if kind != "anon_inode" && target.is_relative() => {
            let Stat { st_dev, st_ino, .. } = stat(link)?;
            format!("{kind}:[{}]", caller.machine.file_status.shown(st_dev, st_ino).1)
        }
        _ => match stands_for(&target) {
            Some(path) => path,
            None => return Ok(Step::Kernel),
        },
    };
    let room = usize::try_from(call.room).ok().filter(|room| *room > 0).ok_or(Errno::INVAL)?;
    let bytes = &shown.as_bytes()[..shown.len().min(room)];
    call.target.put(bytes).map(|()| Step::Return(bytes.len() as i64))
}

/// The plain form of a path that leads below `/proc` or `/sys`, with an id in the place of `self`.
pub fn locate(caller: &mut Caller<'_>, folder: Fd, path: &Path, follows: bool) -> Option<String> {
    if is_in_library(path) {
        return None;
    }
    let mut path = plain(&match path.is_absolute() {
        true => path.to_owned(),
        false => fs::read_link(plain(&reached(caller.tid, folder, Path::new("")))).ok()?.join(path),
    });
    let mut links_left = if follows && !is_in_library(&path) { LINKS_MAX } else { 0 };
    while !path.starts_with("/proc") && !path.starts_with("/sys") {
        links_left = links_left.checked_sub(1)?;
        let target = fs::read_link(reached(caller.tid, folder, &path)).ok()?;
        path = plain(&path.with_file_name(target));
    }
    let (pid, path) = (caller.thread().pid, path.to_str()?);
    let (thread, process) = (caller.thread().own_id(), caller.machine.threads[pid].own_id());
    Some(match path.splitn(4, '/').collect::<Vec<_>>()[..] {
        [_, "proc", "self", rest] => format!("/proc/{process}/{rest}"),
        [_, "proc", "thread-self", rest] => format!("/proc/{process}/task/{thread}/{rest}"),
        _ => path.to_owned(),
    })
}

/// Whether a path leads below one of the [`LIBRARIES`] or [`PACKAGES`], and not out again.
pub(crate) fn is_in_library(path: &Path) -> bool {
    let Some(path) = path.to_str().filter(|path| path.starts_with('/')) else { return false };
    let is_of_package =
        || PACKAGES.iter().any(|folder| path.contains(folder)) && !path.starts_with("/proc/");
    (LIBRARIES.iter().any(|folder| path.starts_with(folder)) || is_of_package())
        && !path.contains("..")
}

/// An absolute path without `.`, `..` and needless separators.
fn plain(path: &Path) -> PathBuf {
    path.components().fold(PathBuf::new(), |mut plain, part| {
        match part {
            Component::ParentDir => _ = plain.pop(),
            part => plain.push(part),
        }
        plain
    })
}

fn text_of(caller: &mut Caller<'_>, path: &str) -> Text {
    match path.split('/').skip(1).collect::<Vec<_>>()[..] {
        ["sys", "devices", "system", "cpu", "online" | "possible" | "present"] => {
            Ok(Some(caller.processor_list() + "\n"))
        }
        ["sys", "devices", "system", "cpu", name]
            if (0..caller.processors()).any(|number| name == format!("cpu{number}")) =>
        {
            Ok(None)
        }
        ["sys", ..] if Path::new(PROCESSORS).starts_with(path) => Ok(None),
        ["sys", ..] => Err(Errno::NOENT),
        ["proc", id, ref rest @ ..] if id.parse::<i32>().is_ok() => {
            process::text_of(caller, id, rest)
        }
        ["proc", ref name @ ..] => host::text_of(caller, name),
        _ => Ok(None),
    }
}

/// What the kernel has in a file of the caller's `/proc`.
fn real_text(caller: &Caller<'_>, name: &str) -> Result<String> {
    let path = reached(caller.tid, Fd::default(), &Path::new("/proc").join(name));
    // These files have no size, so `fs::read` would take them in many small parts.
    let mut bytes = Vec::with_capacity(TEXT_BYTES_USUAL);
    let read = File::open(path).and_then(|file| file.take(u64::MAX).read_to_end(&mut bytes));
    read.map(|_| String::from_utf8_lossy(&bytes).into_owned()).map_err(errno)
}

fn errno(error: std::io::Error) -> Errno {
    Errno::from_io_error(&error).unwrap_or(Errno::IO)
}
