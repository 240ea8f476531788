//! Copies of the files and folders that containers bind. All that bind the same path, or one inside another, share one, as
//! they would share the original.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use wrack_isolated_hosts::{Disk, overlay};

use super::own_binds::{OwnBind, origin_of};
use crate::context::SystemContext;

#[derive(Default)]
pub(super) struct Binds {
    /// It stores what programs change, once there is a copy.
    disk: Option<Disk>,
    /// By the paths of their originals.
    copies: BTreeMap<PathBuf, PathBuf>,
    /// Those of them that are on the disks of members.
    pub own: Vec<OwnBind>,
    /// All paths that containers bind.
    origins: Vec<PathBuf>,
}

impl Binds {
    pub fn new(context: &SystemContext) -> io::Result<Self> {
        let own = OwnBind::all(context);
        let copies = own.iter().map(|bind| (bind.origin.clone(), bind.copy.clone())).collect();
        own.iter().try_for_each(OwnBind::fill)?;
        let mut origins = Vec::new();
        for kind in context.system.kinds.iter().chain(&context.system.jobs) {
            for mount in kind.container.iter().flat_map(|container| &container.mounts) {
                origins.extend(
                    kind.members.clone().filter_map(|member| origin_of(context, member, &mount.of)),
                );
            }
        }
        Ok(Self { disk: None, copies, own, origins })
    }

    /// The copies on the disks of members that belong inside a bound folder, each after its path from there.
    pub(crate) fn own_inside(&self, outer: &Path) -> Vec<(PathBuf, PathBuf)> {
        let own = self.own.iter().filter(|_| self.origins.iter().any(|it| it == outer));
        own.filter_map(|bind| Some((below(outer, &bind.origin)?.into(), bind.copy.clone())))
            .collect()
    }

    /// The path of the copy of a file or folder.
    pub fn copy_of(&mut self, origin: &Path, context: &SystemContext) -> io::Result<PathBuf> {
        if let Some(copy) = self.copies.get(origin) {
            return Ok(copy.clone());
        }
        let around =
            self.origins.iter().filter_map(|outer| Some((outer.clone(), below(outer, origin)?)));
        if let Some((outer, below)) = around.max() {
            let copy = self.copy_of(&outer, context)?.join(below);
            return if copy.exists() { Ok(copy) } else { fs::create_dir_all(&copy).and(Ok(copy)) };
        }
        let folder = context.work.join("containers.binds");
        if self.disk.is_none() {
            self.disk = Some(Disk::mount(&folder)?);
        }
        let failed = |why| io::Error::other(format!("cannot bind {}: {why}", origin.display()));
        let copy = copy(origin, folder.join(self.copies.len().to_string())).map_err(failed)?;
        Ok(self.copies.entry(origin.into()).or_insert(copy).clone())
    }
}

/// The path from a folder to something inside it. `None` if it has a link or `..`, which could lead out of a copy.
pub(super) fn below<'a>(outer: &Path, inner: &'a Path) -> Option<&'a Path> {
    let below = inner.strip_prefix(outer).ok().filter(|_| inner != outer)?;
    let is_plain =
        |path: &Path| path.symlink_metadata().map_or(true, |it| it.is_dir() || it.is_file());
    let is_inside = below.components().all(|part| matches!(part, Component::Normal(_)))
        && inner.ancestors().take_while(|path| *path != outer).all(is_plain);
    is_inside.then_some(below)
}

/// Makes a copy in or at `place`, and returns its path. As for Docker, what is missing is an empty folder.
fn copy(origin: &Path, place: PathBuf) -> io::Result<PathBuf> {
    match origin.metadata() {
        Ok(status) if status.is_dir() => overlay(origin, &place),
        Ok(status) if status.is_file() => fs::copy(origin, &place).and(Ok(place)),
        Ok(_) => Err(io::Error::other("a socket or a device would lead out of the run")),
        Err(why) if why.kind() == io::ErrorKind::NotFound => fs::create_dir(&place).and(Ok(place)),
        Err(why) => Err(why),
    }
}
