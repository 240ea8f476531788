//! Copies of the files and folders that containers bind. All that bind the same path share one, as they would share the original.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use wrack_isolated_hosts::{Disk, overlay};

use super::own_binds::OwnBind;
use crate::context::SystemContext;

#[derive(Default)]
pub(super) struct Binds {
    /// It stores what programs change, once there is a copy.
    disk: Option<Disk>,
    /// By the paths of their originals.
    copies: BTreeMap<PathBuf, PathBuf>,
    /// Those of them that are on the disks of members.
    pub own: Vec<OwnBind>,
}

impl Binds {
    pub fn new(context: &SystemContext) -> Self {
        let own = OwnBind::all(context);
        let copies = own.iter().map(|bind| (bind.origin.clone(), bind.copy.clone())).collect();
        Self { disk: None, copies, own }
    }

    /// The path of the copy of a file or folder.
    pub fn copy_of(&mut self, origin: &Path, context: &SystemContext) -> io::Result<PathBuf> {
        if let Some(copy) = self.copies.get(origin) {
            return Ok(copy.clone());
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
