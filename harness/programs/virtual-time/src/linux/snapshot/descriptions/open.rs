//! Makes all open files anew.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};

use rustix::event::{EventfdFlags, epoll, eventfd};
use rustix::fs::{self as at, Mode, OFlags, SeekFrom, fstat, inotify};
use rustix::io::{FdFlags, fcntl_dupfd_cloexec, fcntl_setfd, write};
use rustix::pipe::{PipeFlags, fcntl_setpipe_size, pipe_with};

use super::{Description, Descriptions, Id, Pipe, Source, reopen};
use crate::linux::snapshot::{FileId, Renumbered};

/// The descriptions of a snapshot. New processes inherit them, at numbers that no program uses.
pub struct Opened {
    files: BTreeMap<Id, OwnedFd>,
    /// The lowest of these numbers.
    pub first: RawFd,
}

impl Opened {
    pub fn get(&self, id: Id) -> BorrowedFd<'_> {
        self.files[&id].as_fd()
    }

    pub fn number(&self, id: Id) -> u64 {
        self.get(id).as_raw_fd() as u64
    }

    fn add(&mut self, id: Id, file: OwnedFd, description: &Description) -> io::Result<()> {
        let Description { source, flags, position } = description;
        if !flags.contains(OFlags::PATH) && !matches!(source, Source::Kept(_)) {
            at::fcntl_setfl(&file, *flags)?;
        }
        if *position > 0 {
            at::seek(&file, SeekFrom::Start(*position))?;
        }
        let file = fcntl_dupfd_cloexec(file, self.first)?;
        fcntl_setfd(&file, FdFlags::empty())?;
        self.files.insert(id, file);
        Ok(())
    }
}

impl Descriptions {
    /// All numbers will be higher than `above`.
    pub fn open(&self, above: RawFd, renumbered: &mut Renumbered) -> io::Result<Opened> {
        let in_epolls = self.epolls.iter().map(|(_, epoll)| epoll.last_number());
        let mut opened =
            Opened { files: BTreeMap::new(), first: in_epolls.fold(above, RawFd::max) + 1 };
        let mut pipes = BTreeMap::new();
        for (id, pipe) in &self.pipes {
            let ends = pipe.create()?;
            renumbered.0.insert(*id, fstat(&ends[0])?.st_ino);
            pipes.insert(*id, ends);
        }
        let all = || (0..).map(Id).zip(&self.all);
        // Sockets need folders for their paths, and watches must not see those being made.
        let is_late =
            |it: &Description| matches!(it.source, Source::Socket(_) | Source::Watches(_));
        for (id, description) in all().filter(|(_, it)| !is_late(it)) {
            let file = description.open(&opened, &pipes, &mut BTreeMap::new())?;
            opened.add(id, file, description)?;
        }
        let mut sockets = self.sockets.create(&opened)?;
        for (id, socket) in &sockets {
            renumbered.0.insert(*id, fstat(socket)?.st_ino);
        }
        for (id, description) in all().filter(|(_, it)| is_late(it)) {
            let file = description.open(&opened, &pipes, &mut sockets)?;
            opened.add(id, file, description)?;
        }
        drop(pipes);
        self.epolls.iter().try_for_each(|(id, epoll)| epoll.fill(opened.get(*id), &opened))?;
        Ok(opened)
    }
}

impl Pipe {
    fn create(&self) -> io::Result<[OwnedFd; 2]> {
        let (reader, writer) = pipe_with(PipeFlags::CLOEXEC)?;
        fcntl_setpipe_size(&writer, self.size)?;
        write(&writer, &self.unread)?;
        Ok([reader, writer])
    }
}

impl Description {
    fn open(
        &self,
        opened: &Opened,
        pipes: &BTreeMap<FileId, [OwnedFd; 2]>,
        sockets: &mut BTreeMap<FileId, OwnedFd>,
    ) -> io::Result<OwnedFd> {
        // `O_TMPFILE` includes `O_DIRECTORY`. `O_ASYNC` has an effect only through `fcntl`.
        let flags = self.flags - OFlags::TMPFILE - OFlags::ASYNC;
        Ok(match &self.source {
            Source::Kept(file) => file.try_clone()?,
            Source::File(file, nameless) => {
                nameless.iter().try_for_each(|nameless| nameless.put_back(file))?;
                reopen(file, flags)?.into()
            }
            Source::Path(root, path) => {
                // A named pipe would wait for its other end.
                let flags = flags | OFlags::CLOEXEC | OFlags::NONBLOCK;
                at::openat(opened.get(*root), path, flags, Mode::empty())?
            }
            Source::Pipe(id) => reopen(&pipes[id][0], flags)?.into(),
            Source::Socket(id) => sockets.remove(id).expect("each socket has one description"),
            Source::Counter { count, is_semaphore } => {
                let kind =
                    if *is_semaphore { EventfdFlags::SEMAPHORE } else { EventfdFlags::empty() };
                let counter = eventfd(0, kind | EventfdFlags::CLOEXEC)?;
                write(&counter, &count.to_ne_bytes()).and(Ok(counter))?
            }
            Source::Signals(set) => wrack_tracee::signalfd(*set)?,
            Source::Epoll => epoll::create(epoll::CreateFlags::CLOEXEC)?,
            Source::Watches(watches) => {
                let queue = inotify::init(inotify::CreateFlags::CLOEXEC)?;
                for (path, events) in watches {
                    inotify::add_watch(
                        &queue,
                        path,
                        inotify::WatchFlags::from_bits_retain(*events),
                    )?;
                }
                queue
            }
        })
    }
}
