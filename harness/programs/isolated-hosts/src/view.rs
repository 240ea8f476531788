//! The files of this machine as the programs of one run see them: what they write stays in memory, and ends with the run.
//!
//! The view is a read-only copy of all mounts, with an overlay on each folder that the user may write to. It is built once,
//! in a mount namespace of its own. So all hosts share it, and it survives their crashes.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::{env, io};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{AccessFlags, access, chroot};

use crate::hosts::in_thread;
use crate::mounts::{self, Held, Mount};
use crate::writable::{REPLACED, folders_in};

/// The view is built over this folder, which every machine has and no overlay needs.
const SITE: &str = "/sys";
const ROOT: &str = "/sys/root";

pub(crate) struct View {
    namespace: File,
    /// The folders for which the kernel has refused an overlay.
    pub read_only: Vec<PathBuf>,
}

impl View {
    /// `writable` is sorted.
    pub fn build(writable: &[PathBuf]) -> io::Result<Self> {
        in_thread(|| {
            unshare(CloneFlags::CLONE_NEWNS).map_err(crate::refusal::explain)?;
            let mut site = Site { mounts: mounts::list()?, overlays: 0, read_only: Vec::new() };
            site.copy_mounts()?;
            writable.iter().try_for_each(|folder| site.make_writable(folder))?;
            let namespace = File::open("/proc/thread-self/ns/mnt")?;
            Ok(Self { namespace, read_only: site.read_only })
        })
    }

    /// Moves this thread into the namespace, in which the files of the machine still have their paths.
    pub(crate) fn approach(&self) -> io::Result<()> {
        unshare(CloneFlags::CLONE_FS)?;
        Ok(setns(&self.namespace, CloneFlags::CLONE_NEWNS)?)
    }

    /// Makes the view the root of this process, which has a copy of the namespace.
    pub fn enter() -> io::Result<()> {
        enter(ROOT.as_ref())
    }
}

/// Makes a mount the root of this process.
pub(crate) fn enter(root: &Path) -> io::Result<()> {
    env::set_current_dir(root)?;
    // After `chroot` alone, the process could not create a user namespace.
    mount(Some("."), "/", None::<&str>, MsFlags::MS_MOVE, None::<&str>)?;
    Ok(chroot(".")?)
}

struct Site {
    mounts: BTreeMap<PathBuf, Mount>,
    overlays: usize,
    read_only: Vec<PathBuf>,
}

impl Site {
    fn copy_mounts(&self) -> io::Result<()> {
        mounts::cover(SITE.as_ref(), "mode=755")?;
        fs::create_dir(ROOT)?;
        // The copy must not contain the site itself.
        mounts::change(SITE.as_ref(), MsFlags::MS_UNBINDABLE)?;
        mounts::bind("/".as_ref(), ROOT.as_ref())?;
        mounts::change(SITE.as_ref(), MsFlags::MS_PRIVATE)?;
        for (path, Mount { flags, .. }) in &self.mounts {
            let copy = in_view(path);
            // A mount cannot be changed if another one hides it, or if the user cannot reach it.
            match mounts::protect(&copy, *flags) {
                Err(error) if access(&copy, AccessFlags::W_OK).is_ok() => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    fn make_writable(&mut self, folder: &Path) -> io::Result<()> {
        // An overlay hides the mounts below its folder, so they are mounted again.
        let mut below: Vec<PathBuf> = Vec::new();
        for path in self.mounts.keys().filter(|path| path.starts_with(folder) && *path != folder) {
            if below.last().is_none_or(|last| !path.starts_with(last)) {
                below.push(path.clone());
            }
        }
        let hold = |path: &PathBuf| Some((Held::open(&in_view(path)).ok()?, in_view(path)));
        let held: Vec<_> = below.iter().filter_map(hold).collect();
        match self.overlay(folder) {
            Ok(()) => return held.iter().try_for_each(|(mount, path)| mount.show_at(path)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(_) => self.read_only.push(folder.to_owned()),
        }
        // In a user namespace, those mounts are a reason for a refusal, which need not hold for the folders beside them.
        let is_beside = |path: &PathBuf| {
            let is_replaced = REPLACED.iter().any(|replaced| path == Path::new(replaced));
            !below.is_empty() && !below.contains(path) && !is_replaced
        };
        folders_in(folder).filter(is_beside).try_for_each(|folder| self.make_writable(&folder))
    }

    fn overlay(&mut self, folder: &Path) -> io::Result<()> {
        self.overlays += 1;
        let lower = Held::open(folder)?;
        let [upper, work] = ["upper", "work"].map(|name| format!("{SITE}/{name}{}", self.overlays));
        fs::create_dir(&upper).and_then(|()| fs::create_dir(&work))?;
        fs::set_permissions(&upper, Permissions::from_mode(folder.metadata()?.mode() | 0o700))?;
        let options = format!("lowerdir={},upperdir={upper},workdir={work}", lower.path());
        let mount = |options: &str| {
            let (kind, flags) = (Some("overlay"), MsFlags::MS_NOSUID);
            mount(kind, &in_view(folder), kind, flags, Some(options))
        };
        // A user namespace needs this option, which Linux knows since 5.11.
        Ok(mount(&format!("{options},userxattr")).or_else(|_| mount(&options))?)
    }
}

fn in_view(path: &Path) -> PathBuf {
    Path::new(ROOT).join(path.strip_prefix("/").unwrap_or(path))
}
