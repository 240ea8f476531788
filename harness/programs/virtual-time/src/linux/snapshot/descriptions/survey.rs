//! Collects the open files of all processes, and finds out what each is. That empties pipes and sockets.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::event::PollFlags;
use rustix::fs::{self as at, AtFlags, FileType, OFlags, SeekFrom, Stat, fstat};
use rustix::io::{ioctl_fionread, read, write};
use rustix::pipe::fcntl_getpipe_size;

use super::{
    Description, Descriptions, Id, Pipe, Source, below_root, handle, id_of, info_of, link_of,
};
use crate::linux::calls::is_ready;
use crate::linux::snapshot::epolls::Epoll;
use crate::linux::snapshot::mounts::Mounts;
use crate::linux::snapshot::nameless::Nameless;
use crate::linux::snapshot::sockets::Sockets;
use crate::linux::snapshot::{FileId, refuse, text};

/// The major number of `/dev/null`, `/dev/zero` and `/dev/urandom`.
const STATELESS_DEVICES: u32 = 1;
const PIPE_BYTES_USUAL: usize = 64 << 10;

/// A process that has files open.
#[derive(Clone)]
pub struct Holder {
    pub program: String,
    pub root: Id,
    pub working: Id,
}

pub struct Found {
    pub file: OwnedFd,
    pub stat: Stat,
    /// What `/proc` calls it.
    pub link: PathBuf,
    /// The first one that has it; none if it is kept as it is.
    pub holder: Option<Holder>,
}

impl Found {
    pub fn is(&self, kind: &str) -> bool {
        self.link.to_str().is_some_and(|link| link.starts_with(kind))
    }
}

pub struct Survey {
    found: Vec<Found>,
    roots: Vec<Id>,
    pub supervisor: Holder,
}

impl Survey {
    pub fn new() -> io::Result<Self> {
        let supervisor = Holder { program: "Wrack".into(), root: Id(0), working: Id(0) };
        let mut survey = Self { found: Vec::new(), roots: vec![Id(0)], supervisor };
        survey.keep(handle("/")?)?;
        survey.namespace("self", "mnt").and(survey.namespace("self", "net")).and(Ok(survey))
    }

    fn push(&mut self, file: OwnedFd, holder: Option<Holder>) -> io::Result<Id> {
        let (stat, link) = (fstat(&file)?, fs::read_link(link_of(&file))?);
        self.found.push(Found { file, stat, link, holder });
        Ok(Id(self.found.len() - 1))
    }

    /// Adds a file that no run changes or replaces.
    pub fn keep(&mut self, file: OwnedFd) -> io::Result<Id> {
        self.push(file, None)
    }

    /// Adds a file, unless it is a copy of a known one.
    pub fn add(&mut self, file: OwnedFd, holder: &Holder) -> io::Result<Id> {
        let id = id_of(&fstat(&file)?);
        for (known, found) in self.all().filter(|(_, found)| id_of(&found.stat) == id) {
            if wrack_tracee::kcmp_file([found.file.as_fd(), file.as_fd()])? {
                return Ok(known);
            }
        }
        self.push(file, Some(holder.clone()))
    }

    /// Adds the root and the working folder of a process.
    pub fn holder(&mut self, process: i32, program: &str) -> io::Result<Holder> {
        let root = self.keep(handle(format!("/proc/{process}/root"))?)?;
        self.roots.push(root);
        let holder = Holder { program: program.into(), root, working: root };
        Ok(Holder {
            working: self.add(handle(format!("/proc/{process}/cwd"))?, &holder)?,
            ..holder
        })
    }

    /// Adds a namespace of a thread.
    pub fn namespace(&mut self, thread: impl std::fmt::Display, kind: &str) -> io::Result<Id> {
        let path = format!("/proc/{thread}/ns/{kind}");
        let link = fs::read_link(&path)?;
        let known = self.all().find(|(_, found)| found.link == link).map(|(id, _)| id);
        known.map_or_else(|| self.keep(fs::File::open(path)?.into()), Ok)
    }

    /// Those of a kind such as `net`.
    pub fn namespaces(&self, kind: &str) -> impl Iterator<Item = (Id, BorrowedFd<'_>)> {
        let start = format!("{kind}:[");
        let all = self.all().filter(|(_, found)| found.is(&start));
        let distinct =
            BTreeMap::from_iter(all.map(|(id, found)| (&found.link, (id, found.file.as_fd()))));
        distinct.into_values()
    }

    pub fn all(&self) -> impl Iterator<Item = (Id, &Found)> {
        (0..).map(Id).zip(&self.found)
    }

    pub fn get(&self, Id(place): Id) -> BorrowedFd<'_> {
        self.found[place].file.as_fd()
    }

    /// The root below which a path leads to the wanted file. A process can have files from beyond its own root.
    pub(crate) fn root_for(
        &self,
        path: &Path,
        holder: &Holder,
        is_it: impl Fn(FileId) -> bool,
    ) -> io::Result<Id> {
        let has_it = |root: &&Id| {
            let stat = at::statat(self.get(**root), below_root(path), AtFlags::SYMLINK_NOFOLLOW);
            stat.is_ok_and(|stat| is_it(id_of(&stat)))
        };
        let root = [holder.root].iter().chain(&self.roots).find(has_it).copied();
        root.map_or_else(|| refuse(format!("{} is not there any more", path.display())), Ok)
    }

    pub fn finish(self, mounts: &Mounts) -> io::Result<Descriptions> {
        // All that follows changes which files are ready.
        let epolls = Epoll::save_all(&self)?;
        let sockets = Sockets::save(&self, mounts)?;
        let (mut all, mut pipes) = (Vec::new(), BTreeMap::new());
        for found in &self.found {
            let flags = at::fcntl_getfl(&found.file)?;
            let position = at::seek(&found.file, SeekFrom::Current(0)).unwrap_or(0);
            let source = match &found.holder {
                None => Source::Kept(found.file.try_clone()?),
                Some(_) if found.is("pipe:[") => pipe(found, flags, &mut pipes)?,
                Some(holder) => self.source(found, holder, mounts).or_else(|why| {
                    refuse(format!("{} has {} open: {why}", holder.program, found.link.display()))
                })?,
            };
            all.push(Description { source, flags, position });
        }
        Ok(Descriptions { all, pipes, sockets, epolls })
    }

    fn source(&self, found: &Found, holder: &Holder, mounts: &Mounts) -> io::Result<Source> {
        let Found { file, stat, link, .. } = found;
        Ok(match FileType::from_raw_mode(stat.st_mode) {
            _ if found.is("socket:[") => Source::Socket(id_of(stat)),
            _ if found.is("anon_inode:[eventpoll]") => Source::Epoll,
            _ if found.is("anon_inode:[eventfd]") => counter(file)?,
            _ if found.is("anon_inode:[signalfd]") => {
                Source::Signals(info_of(file)?.number("sigmask:", 16)?)
            }
            _ if found.is("anon_inode:inotify") => watches(file, mounts)?,
            _ if found.is("net:[") || found.is("mnt:[") => Source::Kept(file.try_clone()?),
            _ if link.is_relative() || at::fstatfs(file)?.f_type == at::PROC_SUPER_MAGIC => {
                return refuse(
                    "a snapshot cannot save this kind of file; close it before the program is ready",
                );
            }
            FileType::RegularFile if stat.st_nlink == 0 => {
                Source::File(handle(link_of(file))?, Some(Nameless::of(file)?))
            }
            FileType::Fifo if !is_unused_reader(file)? => {
                return refuse(
                    "a snapshot cannot save a named pipe that is in use; use a Unix socket or a plain pipe",
                );
            }
            FileType::RegularFile | FileType::Directory | FileType::Fifo
                if mounts.path_of(id_of(stat)).is_some() =>
            {
                Source::Path(self.root_for(link, holder, |id| id == id_of(stat))?, below_root(link))
            }
            FileType::RegularFile | FileType::Directory => {
                Source::File(handle(link_of(file))?, None)
            }
            FileType::CharacterDevice if at::major(stat.st_rdev) == STATELESS_DEVICES => {
                Source::File(handle(link_of(file))?, None)
            }
            _ => {
                return refuse(
                    "a snapshot cannot save terminals, devices or named pipes outside the run; start the program without them",
                );
            }
        })
    }
}

/// Whether an end of a named pipe is like a new one for reading. .NET waits at one for a debugger.
fn is_unused_reader(file: &OwnedFd) -> io::Result<bool> {
    Ok(!at::fcntl_getfl(file)?.intersects(OFlags::WRONLY | OFlags::RDWR)
        && !is_ready(file, PollFlags::IN)
        && fcntl_getpipe_size(file)? == PIPE_BYTES_USUAL)
}

fn pipe(found: &Found, flags: OFlags, pipes: &mut BTreeMap<FileId, Pipe>) -> io::Result<Source> {
    let pipe = pipes.entry(id_of(&found.stat)).or_default();
    pipe.size = fcntl_getpipe_size(&found.file)?;
    let mut unread = vec![0; ioctl_fionread(&found.file)? as usize];
    if flags.contains(OFlags::DIRECT) {
        return refuse("a program uses a pipe in packet mode; create it without O_DIRECT");
    }
    if !unread.is_empty() && !flags.contains(OFlags::WRONLY) {
        read(&found.file, &mut unread)?;
        pipe.unread = unread;
    }
    Ok(Source::Pipe(id_of(&found.stat)))
}

/// Only since version 6.5 does Linux show whether an `eventfd` is a semaphore, from which a read takes 1.
fn counter(file: &OwnedFd) -> io::Result<Source> {
    let (count, mut taken) = (info_of(file)?.number("eventfd-count:", 16)?, [0; 8]);
    at::fcntl_setfl(file, OFlags::NONBLOCK)?;
    write(file, &2_u64.to_ne_bytes()).and_then(|_| read(file, &mut taken))?;
    Ok(Source::Counter { count, is_semaphore: u64::from_ne_bytes(taken) == 1 })
}

fn watches(file: &OwnedFd, mounts: &Mounts) -> io::Result<Source> {
    let mut watches = BTreeMap::new();
    for line in info_of(file)?.lines().filter(|line| line.starts_with("inotify ")) {
        // The kernel shows its own form of the device.
        let device = text::within(line, "sdev:")? as u32;
        let id = (at::makedev(device >> 20, device & 0xf_ffff), text::within(line, "ino:")?);
        let Some(path) = mounts.path_of(id) else {
            return refuse(
                "it watches a file outside `{data}`; turn off file watching, such as automatic reloading",
            );
        };
        watches.insert(
            text::within(line, "wd:")?,
            (path.clone(), text::within(line, "mask:")? as u32),
        );
    }
    if ioctl_fionread(file)? > 0 || !watches.keys().copied().eq(1..=watches.len() as u64) {
        return refuse(
            "it has unread events or a removed watch; turn off file watching, such as automatic reloading",
        );
    }
    Ok(Source::Watches(watches.into_values().collect()))
}
