//! Open files: all that descriptors refer to, and the files and namespaces that a new process needs.

mod open;
mod survey;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::fs::{self as at, Mode, OFlags, Stat};

use super::epolls::Epoll;
use super::nameless::Nameless;
use super::sockets::Sockets;
use super::text::Text;
use super::{FileId, refuse};
pub use open::Opened;
pub use survey::{Found, Holder, Survey};

/// The position of a description.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id(usize);

pub struct Descriptions {
    all: Vec<Description>,
    pipes: BTreeMap<FileId, Pipe>,
    sockets: Sockets,
    /// Those that contain no other one come first.
    pub epolls: Vec<(Id, Epoll)>,
}

struct Description {
    source: Source,
    flags: OFlags,
    position: u64,
}

/// Where a description comes from after a restore.
enum Source {
    /// It stays as it is.
    Kept(OwnedFd),
    /// The same file is opened again. One without a name gets its contents back.
    File(OwnedFd, Option<Nameless>),
    /// The file that is then at this path below a root.
    Path(Id, PathBuf),
    Pipe(FileId),
    Socket(FileId),
    Counter {
        count: u64,
        is_semaphore: bool,
    },
    Signals(u64),
    Epoll,
    /// An `inotify`, with its paths and events.
    Watches(Vec<(PathBuf, u32)>),
}

#[derive(Default)]
struct Pipe {
    size: usize,
    unread: Vec<u8>,
}

impl Descriptions {
    /// Errors: a file that all runs share has changed while it had a name.
    pub(crate) fn verify_unchanged(&self, has_changed: impl Fn(FileId) -> bool) -> io::Result<()> {
        for description in &self.all {
            if let Source::File(file, nameless) = &description.source
                && has_changed(id_of(&at::fstat(file)?))
            {
                let path = std::fs::read_link(link_of(file))?;
                return refuse(match nameless {
                    Some(_) => "a run has given a name to a file that had none (O_TMPFILE)".into(),
                    None => format!("a run has changed {}, which no snapshot has", path.display()),
                });
            }
        }
        Ok(())
    }

    pub fn bytes(&self) -> usize {
        let of = |it: &Description| match &it.source {
            Source::File(_, Some(nameless)) => nameless.contents.bytes(),
            _ => 0,
        };
        self.all.iter().map(of).sum()
    }
}

/// A descriptor that only names a file or a folder.
pub fn handle(path: impl AsRef<Path>) -> io::Result<OwnedFd> {
    Ok(at::open(path.as_ref(), OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?)
}

pub fn link_of(file: impl AsFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_fd().as_raw_fd()).into()
}

/// Opens the file of a descriptor once more.
pub(crate) fn reopen(file: impl AsFd, flags: OFlags) -> io::Result<File> {
    Ok(at::open(link_of(file), (flags - OFlags::NOFOLLOW) | OFlags::CLOEXEC, Mode::empty())?.into())
}

pub(crate) fn info_of(file: impl AsFd) -> io::Result<Text> {
    Text::read(format!("/proc/self/fdinfo/{}", file.as_fd().as_raw_fd()))
}

pub fn id_of(stat: &Stat) -> FileId {
    (stat.st_dev, stat.st_ino)
}

/// An absolute path, as it is opened below a root.
pub(crate) fn below_root(path: &Path) -> PathBuf {
    Path::new(".").join(path.strip_prefix("/").unwrap_or(path))
}
