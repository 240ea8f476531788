//! What differs for programs whose root is an image: their users, and the way to their files.
//!
//! A container that begins as root has a second `seccomp` filter, which stops the calls that need its [`Identity`].
//!
//! Below `/proc/PID/root`, the kernel would follow an image's absolute link to this machine, so
//! this module resolves paths itself.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use syscalls::Sysno;
use wrack_isolated_hosts::{Identity, Treatment, resolve};

use super::arguments::Fd;
use super::names::reached;
use super::{Caller, Outcome, Step};

/// What a thread knows about its container. Its children inherit a copy.
#[derive(Clone)]
pub struct Container {
    /// Paths in it, each with the file or folder of this machine that is there. The first one is the root.
    origins: Arc<[(PathBuf, PathBuf)]>,
    /// Absent unless it began as root.
    pub identity: Option<Identity>,
}

/// Where a file of a container is on this machine.
pub enum Origin {
    /// In the folder of its image.
    Image(PathBuf),
    /// Among the user's files.
    Bound(PathBuf),
}

impl Container {
    pub fn new(origins: Vec<(PathBuf, PathBuf)>, is_root: bool) -> Self {
        Self { origins: origins.into(), identity: is_root.then(Identity::default) }
    }

    /// `path` is absolute. A path in an image has `.` where its root ends.
    pub fn origin(&self, path: &Path) -> Origin {
        let above = self.origins.iter().filter(|(at, _)| path.starts_with(at));
        let (at, real) = above.max_by_key(|(at, _)| at).unwrap_or(&self.origins[0]);
        let rest = path.strip_prefix(at).unwrap_or(path);
        match at.parent() {
            None => Origin::Image(real.join(".").join(rest)),
            Some(_) => Origin::Bound(real.iter().chain(rest).collect()),
        }
    }
}

/// Answers a call about users or owners. [`stat`](super::stat) does so itself.
pub fn treat(caller: &mut Caller<'_>, number: Sysno) -> Option<Outcome> {
    let (tid, thread) = (caller.tid, caller.thread());
    let is_status = matches!(
        number,
        Sysno::stat | Sysno::lstat | Sysno::fstat | Sysno::newfstatat | Sysno::statx
    );
    let (registers, is_treated) = (thread.registers, !thread.is_wrack && !is_status);
    let identity = thread.identity().filter(|_| is_treated)?;
    let (arguments, identity) = match identity.treat(tid, &registers) {
        Treatment::Kernel => return None,
        Treatment::Return(result) => return Some(Ok(Step::Return(result))),
        Treatment::Execute(arguments) => (arguments, identity.clone()),
    };
    let result = caller.execute_raw(number, &arguments);
    if result == Ok(0) {
        identity.complete(tid, &registers, |id| {
            let peer = caller.machine.threads.known_to(tid, id)?;
            Some(caller.machine.threads[peer].identity()?.owner())
        });
    }
    Some(result.map(Step::Return))
}

impl Caller<'_> {
    /// A path of the thread, as the supervisor reaches it. With `follows`, that is where its last link leads.
    ///
    /// The kernel would follow an absolute link of an image to the files of this machine.
    pub(super) fn reach(&self, folder: Fd, path: &Path, follows: bool) -> PathBuf {
        let within = || {
            self.machine.threads[self.tid].container.as_ref()?;
            let (root, whole) =
                (reached(self.tid, folder, "/".as_ref()), self.absolute(folder, path));
            match whole.parent().zip(whole.file_name()).filter(|_| !follows) {
                Some((above, name)) => Some(resolve(&root, above).ok()?.join(name)),
                None => resolve(&root, &whole).ok(),
            }
        };
        within().unwrap_or_else(|| reached(self.tid, folder, path))
    }

    /// A path from the root of the thread.
    pub(super) fn absolute(&self, folder: Fd, path: &Path) -> PathBuf {
        if path.is_absolute() {
            return path.into();
        }
        let link: PathBuf = reached(self.tid, folder, Path::new("")).components().collect();
        fs::read_link(link).unwrap_or_default().join(path)
    }

    /// `None` outside containers.
    pub(super) fn origin(&self, folder: Fd, path: &Path) -> Option<Origin> {
        let container = self.machine.threads[self.tid].container.as_ref()?;
        Some(container.origin(&self.absolute(folder, path)))
    }
}
