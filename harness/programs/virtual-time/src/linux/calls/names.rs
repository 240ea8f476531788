//! Calls that change names in folders, or a file by its path.

use std::ffi::OsString;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, FileType, Mode, OFlags, Stat, fstat, open, openat, statat};
use rustix::io::Errno;
use wrack_history::stack::Act;
use wrack_tracee::Tid;

use super::arguments::{self, Fd};
use super::declare::Arguments;
use super::files::edit_file;
use super::places::path_of;
use super::stat::kind;
use super::table::{ChangeName, Open, Touch};
use super::times::{note_change, note_creation, note_status};
use super::{Caller, Outcome, Step};
use crate::linux::disk::{Edit, Entry, NameChange, Remains, Verb, id_of};

/// Opens nothing but the place of a file.
const PLACE: OFlags = OFlags::PATH.union(OFlags::CLOEXEC);

/// A path of a thread, as the supervisor reaches it.
pub fn reached(tid: Tid, folder: Fd, path: &Path) -> PathBuf {
    let base = match folder.0 {
        _ if path.is_absolute() => "root".to_owned(),
        libc::AT_FDCWD => "cwd".to_owned(),
        descriptor => format!("fd/{descriptor}"),
    };
    Path::new(&format!("/proc/{}/{base}", tid.0)).join(path.strip_prefix("/").unwrap_or(path))
}

/// A name in a folder, before a call that may change it.
struct Name {
    folder: OwnedFd,
    folder_stat: Stat,
    name: OsString,
    before: Option<Stat>,
}

impl Name {
    /// `None` if the call will fail, or is one of Wrack.
    fn at(caller: &Caller<'_>, folder: Fd, path: arguments::Path) -> Option<Self> {
        (!caller.is_wrack()).then_some(())?;
        let path = caller.reach(folder, &path.0.path().ok()?, false);
        let (folder, name) = (open(path.parent()?, PLACE, Mode::empty()).ok()?, path.file_name()?);
        let before = statat(&folder, name, AtFlags::SYMLINK_NOFOLLOW).ok();
        Some(Self { folder_stat: fstat(&folder).ok()?, folder, name: name.into(), before })
    }

    fn now(&self) -> Option<Stat> {
        statat(&self.folder, &self.name, AtFlags::SYMLINK_NOFOLLOW).ok()
    }

    /// A copy of what it names, if that has no other name and a power failure can bring it back.
    fn remains(&self, caller: &mut Caller<'_>) -> Option<Remains> {
        let stat = self.before.filter(|it| it.st_nlink == 1 || kind(it) == FileType::Directory)?;
        let disk = Some(&mut caller.host().disk).filter(|disk| disk.holds(&stat))?;
        let file = openat(&self.folder, &self.name, PLACE | OFlags::NOFOLLOW, Mode::empty());
        disk.prepare_removal(file.ok()?, &stat)
    }
}

/// An `open` whose flags include `O_CREAT` or `O_TRUNC`.
pub(crate) fn create_or_empty(caller: &mut Caller<'_>, call: Open, flags: i32) -> Outcome {
    match open(caller.reach(call.folder, &call.path.0.path()?, true), PLACE, Mode::empty()) {
        Ok(file) if flags & libc::O_TRUNC != 0 && kind(&fstat(&file)?) == FileType::RegularFile => {
            resize(caller, call, &file, 0)
        }
        Err(Errno::NOENT) => {
            let name = Name::at(caller, call.folder, call.path);
            let step = change(caller, call, Verb::Creation, name.as_slice());
            if let Some(new) = name.filter(|_| flags & libc::O_TRUNC != 0).and_then(|it| it.now()) {
                caller.host().disk.watches.note_replaced(id_of(&new));
            }
            step
        }
        _ => Ok(Step::Kernel),
    }
}

pub fn create(caller: &mut Caller<'_>, call: ChangeName) -> Outcome {
    let name = Name::at(caller, call.folder, call.path);
    change(caller, call, Verb::Creation, name.as_slice())
}

pub fn link(caller: &mut Caller<'_>, call: ChangeName) -> Outcome {
    let name = Name::at(caller, call.new_folder, call.new_path);
    change(caller, call, Verb::Link, name.as_slice())
}

pub fn remove(caller: &mut Caller<'_>, call: ChangeName) -> Outcome {
    let name = Name::at(caller, call.folder, call.path);
    change(caller, call, Verb::Removal, name.as_slice())
}

pub fn rename(caller: &mut Caller<'_>, call: ChangeName) -> Outcome {
    caller.note_lookup(call.folder, call.path);
    let old = Name::at(caller, call.folder, call.path);
    match old.zip(Name::at(caller, call.new_folder, call.new_path)) {
        Some((old, new)) => change(caller, call, Verb::Rename, &[old, new]),
        None => Ok(Step::Kernel),
    }
}

/// Executes a call, and notes what has become of these names. The last one can lose its file.
fn change(caller: &mut Caller<'_>, call: impl Arguments, verb: Verb, names: &[Name]) -> Outcome {
    let Some(last) = names.last() else { return Ok(Step::Kernel) };
    let act = match verb {
        Verb::Link | Verb::Rename => Some(Act::Rename),
        Verb::Removal if last.before.is_some() => Some(Act::Remove),
        _ => None,
    };
    if let Some(act) = act
        && caller.host().disk.holds(&last.folder_stat)
        && caller.stops_at_path(act, &path_of(&last.folder).join(&last.name))
    {
        return Ok(Step::Retry);
    }
    let removes = matches!(verb, Verb::Removal | Verb::Rename);
    let remains = removes.then(|| last.remains(caller)).flatten();
    let result = caller.execute(call)?;
    let inode = |stat: Option<Stat>| stat.map(|stat| stat.st_ino);
    if result < 0 || inode(last.now()) == inode(last.before) {
        return Ok(Step::Return(result));
    }
    let mut entries = Vec::new();
    for name in names {
        let (folder, after) = (name.folder_stat.st_ino, name.now());
        note_change(caller, &name.folder_stat);
        let path = || path_of(&name.folder).join(&name.name);
        caller.machine.file_status.note_path(&name.folder_stat, path);
        let note = if verb == Verb::Creation { note_creation } else { note_status };
        name.before.iter().chain(&after).for_each(|stat| note(caller, stat));
        let disk = &mut caller.host().disk;
        let created = after.as_ref().map(id_of).filter(|_| verb == Verb::Creation);
        disk.watches.note_name(id_of(&name.folder_stat), &name.name, created);
        disk.name_elsewhere((&name.folder, &name.folder_stat), &name.name, [name.before, after]);
        let (before, after) = (inode(name.before), inode(after));
        entries.push(Entry { folder, name: name.name.clone(), before, after });
    }
    let (now, disk) = (caller.machine.now, &mut caller.host().disk);
    if disk.holds(&last.folder_stat) {
        let is_named = entries.iter().any(|entry| entry.after == inode(last.before));
        if let Some(remains) = remains.filter(|_| !is_named) {
            disk.note_removal(remains);
        }
        let is_folder =
            |name: &Name| name.before.is_some_and(|it| kind(&it) == FileType::Directory);
        let moves_folder =
            names.iter().any(is_folder) && entries[0].folder != last.folder_stat.st_ino;
        disk.change_names(NameChange { verb, entries, moves_folder }, now);
    }
    Ok(Step::Return(result))
}

/// The file that a call names. Without a path it is that of the descriptor.
pub fn file_of(caller: &Caller<'_>, call: Touch) -> rustix::io::Result<OwnedFd> {
    let path = if call.path.0.is_null() { PathBuf::new() } else { call.path.0.path()? };
    let is_link = call.flags.0 & libc::AT_SYMLINK_NOFOLLOW != 0;
    let flags = if is_link { PLACE | OFlags::NOFOLLOW } else { PLACE };
    match path.as_os_str().is_empty() {
        true => caller.file(call.fd),
        false => open(caller.reach(call.fd, &path, !is_link), flags, Mode::empty()),
    }
}

pub fn truncate(caller: &mut Caller<'_>, call: Touch) -> Outcome {
    let Ok(file) = file_of(caller, call) else { return Ok(Step::Kernel) };
    resize(caller, call, &file, call.length)
}

fn resize(caller: &mut Caller<'_>, call: impl Arguments, file: &OwnedFd, length: u64) -> Outcome {
    if caller.stops_at_file(Act::Truncate, file) {
        return Ok(Step::Retry);
    }
    edit_file(caller, file, Edit::Resize(length), |one| one.execute(call)).map(Step::Return)
}
