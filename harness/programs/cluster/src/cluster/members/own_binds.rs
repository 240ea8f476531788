//! The folders that only one member binds. They are copied to its disk, so that faults of that disk meet them.

use std::fs::{self, File, Metadata};
use std::io;
use std::path::{Path, PathBuf};

use wrack_scenario::system::{Mount, Mounted};

use crate::context::SystemContext;

/// A larger folder would take too long to copy for each run.
const ENTRIES_MAX: usize = 2_500;
const BYTES_MAX: u64 = 256 << 20;

pub(super) struct OwnBind {
    pub origin: PathBuf,
    pub copy: PathBuf,
    /// By relative paths. Each folder precedes what it contains.
    entries: Vec<(PathBuf, Metadata)>,
}

/// The path on this machine that a mount binds.
pub(super) fn origin_of(context: &SystemContext, member: usize, of: &Mounted) -> Option<PathBuf> {
    let Mounted::Bind(path) = of else { return None };
    Some(context.here().join(context.fill(member, path)))
}

impl OwnBind {
    pub fn all(context: &SystemContext) -> Vec<Self> {
        let of_member = |member| {
            let container = context.system.kind_of(member).container.iter();
            container.flat_map(|it| it.all_mounts()).map(move |mount| (member, mount))
        };
        let mounts = Vec::from_iter((0..context.names.len()).flat_map(of_member));
        let mut all = Vec::<Self>::new();
        for (member, mount) in mounts.iter().filter(|(_, mount)| !mount.is_read_only) {
            let Some(origin) = origin_of(context, *member, &mount.of) else { continue };
            let (own, others): (Vec<_>, Vec<_>) = mounts.iter().partition(|(of, _)| of == member);
            let mut bound = others.iter().filter_map(|(of, it)| origin_of(context, *of, &it.of));
            let is_taken = bound.any(|it| it == origin) || all.iter().any(|it| it.origin == origin);
            if is_taken {
                continue;
            }
            let place = match own.iter().any(|(_, other)| are_nested(mount, other)) {
                true => format!("bind-{}{}", all.len(), mount.at),
                false => mount.at.trim_start_matches('/').into(),
            };
            let copy = context.folder_of(*member).join(place);
            all.extend(survey(&origin, context).map(|entries| Self { origin, copy, entries }));
        }
        all
    }

    /// Makes the copy, with the modes and times of the original.
    pub fn fill(&self) -> io::Result<()> {
        fs::create_dir_all(&self.copy)?;
        for (path, status) in &self.entries {
            let (from, to) = (self.origin.join(path), self.copy.join(path));
            match status.file_type() {
                kind if kind.is_dir() => fs::create_dir(to)?,
                #[cfg(unix)]
                kind if kind.is_symlink() => std::os::unix::fs::symlink(fs::read_link(from)?, to)?,
                _ => fs::copy(from, &to)
                    .and_then(|_| File::open(to)?.set_modified(status.modified()?))?,
            }
        }
        for (path, status) in self.entries.iter().filter(|(_, status)| status.is_dir()) {
            fs::set_permissions(self.copy.join(path), status.permissions())?;
        }
        #[cfg(unix)]
        if let Ok(status) = self.origin.metadata() {
            use std::os::unix::fs::{MetadataExt, PermissionsExt};
            fs::set_permissions(&self.copy, PermissionsExt::from_mode(status.mode() | 0o700))?;
        }
        Ok(())
    }

    /// The copies that no program has written to, such as code and settings.
    pub fn unchanged(&self) -> impl Iterator<Item = PathBuf> {
        self.entries.iter().filter_map(|(path, status)| {
            let copy = self.copy.join(path);
            (copy.symlink_metadata().ok()?.modified().ok() == status.modified().ok())
                .then_some(copy)
        })
    }
}

fn are_nested(one: &Mount, other: &Mount) -> bool {
    let [one, other] = [one, other].map(|mount| Path::new(&mount.at));
    one != other && (one.starts_with(other) || other.starts_with(one))
}

/// Such a folder grows with Wrack's results, so its size would let a seed give different runs.
fn is_project(folder: &Metadata, context: &SystemContext) -> bool {
    let is_it = |path: &PathBuf| path.metadata().is_ok_and(|it| is_same(&it, folder));
    [context.here(), ".".into()].iter().any(is_it)
}

#[cfg(unix)]
fn is_same(one: &Metadata, other: &Metadata) -> bool {
    use std::os::unix::fs::MetadataExt;
    (one.dev(), one.ino()) == (other.dev(), other.ino())
}

#[cfg(not(unix))]
fn is_same(_: &Metadata, _: &Metadata) -> bool {
    false
}

/// All that a folder contains; `None` unless that can be copied. As for Docker, what is missing is an empty folder.
fn survey(origin: &Path, context: &SystemContext) -> Option<Vec<(PathBuf, Metadata)>> {
    let (mut entries, mut bytes) = (Vec::new(), 0);
    let mut folders = Vec::from_iter(origin.try_exists().ok()?.then(PathBuf::new));
    while let Some(folder) = folders.pop() {
        origin.join(&folder).metadata().ok().filter(|it| !is_project(it, context))?;
        for entry in fs::read_dir(origin.join(&folder)).ok()? {
            let entry = entry.ok()?;
            let (path, status) = (folder.join(entry.file_name()), entry.metadata().ok()?);
            if status.is_dir() {
                folders.push(path.clone());
            } else if status.is_file() && File::open(entry.path()).is_ok() {
                bytes += status.len();
            } else if !status.is_symlink() {
                return None;
            }
            entries.push((path, status));
            (entries.len() <= ENTRIES_MAX && bytes <= BYTES_MAX).then_some(())?;
        }
    }
    entries.sort_by(|(one, _), (other, _)| one.cmp(other));
    Some(entries)
}
