//! The mounts of all hosts. Their namespaces outlive the programs, so only their files are rolled back.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};

use rustix::fs::{Mode, OFlags, Stat, fstat, openat, stat};
use syscalls::Sysno;
use wrack_history::sort::OrderBy;
use wrack_isolated_hosts::MountInfo;
use wrack_tracee::Tid;

use super::descriptions::{Survey, handle, id_of};
use super::namespaces::visit;
use super::remote_syscalls::RemoteSyscalls;
use super::trees::Tree;
use super::{FileId, Renumbered, refuse};
use crate::linux::machine::Machine;

const PROC: &str = "proc";
const MEMORY: &str = "tmpfs";

/// The root of a mount, unless another one covers it.
fn root_of(mount: &MountInfo) -> Option<OwnedFd> {
    let is_own = |it: Stat| it.st_dev == mount.device && it.st_mode & libc::S_IFMT == libc::S_IFDIR;
    handle(&mount.mount_point).ok().filter(|root| fstat(root).is_ok_and(is_own))
}

/// Does something in a mount namespace, with its mounts.
fn with_mounts<T>(
    namespace: BorrowedFd<'_>,
    work: impl FnOnce(Vec<MountInfo>) -> T,
) -> io::Result<T> {
    let own = File::open("/proc/self")?;
    visit("mnt", namespace, || {
        let mut bytes = Vec::new();
        File::from(openat(own, "mountinfo", OFlags::CLOEXEC, Mode::empty())?)
            .read_to_end(&mut bytes)?;
        Ok(work(MountInfo::parse_all(&bytes)))
    })
}

pub struct Mounts {
    /// Each with the mounts of the run's own file systems in memory.
    namespaces: Vec<(OwnedFd, Vec<MountInfo>)>,
    trees: Vec<Tree>,
    /// All files of these.
    paths: BTreeMap<FileId, PathBuf>,
}

impl Mounts {
    pub fn save(machine: &Machine, survey: &Survey) -> io::Result<Self> {
        let (mut namespaces, mut reached, mut layers) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (_, namespace) in survey.namespaces("mnt") {
            let mounts = with_mounts(namespace, |mut mounts| {
                mounts.retain(|mount| !machine.devices.contains(&mount.device));
                for (mount, root) in
                    mounts.iter().filter_map(|mount| Some((mount, root_of(mount)?)))
                {
                    let is_whole = mount.root == Path::new("/") && !mount.is_read_only();
                    match ["upperdir", "workdir"].map(|name| handle(mount.path_option(name)?).ok())
                    {
                        [Some(upper), Some(work)] if is_whole => {
                            _ = layers.insert(mount.device, [root, upper, work])
                        }
                        _ => reached.push((mount.clone(), root)),
                    }
                }
                mounts.retain(|mount| mount.kind == MEMORY);
                mounts
            })?;
            namespaces.push((namespace.try_clone_to_owned()?, mounts));
        }
        let is_unknown =
            |(it, _): &&(MountInfo, _)| it.kind == "overlay" && !layers.contains_key(&it.device);
        if let Some((MountInfo { mount_point, .. }, _)) = reached.iter().find(is_unknown) {
            return refuse(format!(
                "Wrack does not find the changes of the overlay at {}",
                mount_point.display()
            ));
        }
        let (mut trees, mut foreign, mut taken) =
            (Vec::new(), BTreeSet::new(), Vec::<MountInfo>::new());
        for [overlay, upper, work] in layers.into_values() {
            let folders = [id_of(&fstat(&upper)?), id_of(&fstat(work)?)];
            if machine.devices.contains(&folders[0].0) {
                return refuse("an overlay stores its changes on the machine");
            }
            foreign.extend(folders);
            trees.push(Tree::save_layer(upper, overlay)?);
        }
        reached.retain(|(mount, _)| mount.kind == MEMORY);
        reached.order_by(|(mount, _)| (mount.root.iter().count(), mount.is_read_only()));
        for (mount, root) in reached {
            if !taken.iter().any(|it| it.device == mount.device && mount.root.starts_with(&it.root))
            {
                trees.push(Tree::save(
                    root,
                    foreign.clone(),
                    machine.hosts.has_disk(mount.device),
                )?);
                taken.push(mount);
            }
        }
        Ok(Self { namespaces, paths: trees.iter().flat_map(Tree::paths).collect(), trees })
    }

    pub fn bytes(&self) -> usize {
        self.trees.iter().map(Tree::bytes).sum()
    }

    /// `None` unless the file is rolled back, and so can have another inode after a restore.
    pub fn path_of(&self, file: FileId) -> Option<&PathBuf> {
        self.paths.get(&file)
    }

    pub fn roll_back(&self) -> io::Result<()> {
        for (namespace, saved) in &self.namespaces {
            let present = with_mounts(namespace.as_fd(), |mounts| mounts)?;
            if let Some(changed) = saved.iter().find(|mount| !present.contains(mount)) {
                return refuse(format!(
                    "a run has changed the mount at {}",
                    changed.mount_point.display()
                ));
            }
        }
        self.trees.iter().try_for_each(Tree::roll_back)
    }

    pub fn renumber(&self, renumbered: &mut Renumbered) {
        self.trees.iter().for_each(|tree| tree.renumber(renumbered));
    }
}

/// The mounts that show the processes of a host. They belong to one namespace of processes, which ends with its first one.
pub struct Proc(Vec<MountInfo>);

impl Proc {
    pub fn of(Tid(first): Tid) -> io::Result<Self> {
        let device = stat(format!("/proc/{first}/root/proc"))?.st_dev;
        let all = MountInfo::all_of(first)?.into_iter();
        Ok(Self(all.filter(|mount| mount.device == device && mount.kind == PROC).collect()))
    }

    /// Lets the new first process of the host make them again.
    pub fn mount(&self, first: &RemoteSyscalls<'_>) -> io::Result<()> {
        let c = |path: &Path| [path.as_os_str().as_encoded_bytes(), &[0]].concat();
        let mount = |from: &Path, to: &Path, flags: u64| {
            let (from, to) = (c(from), c(to));
            let start = first.lend(&[&from[..], &to].concat());
            first.call(Sysno::mount, &[start, start + from.len() as u64, start, flags])
        };
        let usual = libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC;
        let Some((MountInfo { mount_point: top, .. }, parts)) = self.0.split_first() else {
            return Ok(());
        };
        first.call(Sysno::umount2, &[first.lend(&c(top)), libc::MNT_DETACH as u64])?;
        mount(PROC.as_ref(), top, usual)?;
        for part in parts {
            let mount_point = &part.mount_point;
            let protection = if part.is_read_only() { libc::MS_RDONLY } else { 0 };
            mount(mount_point, mount_point, libc::MS_BIND)?;
            mount(mount_point, mount_point, libc::MS_BIND | libc::MS_REMOUNT | usual | protection)?;
        }
        Ok(())
    }
}
