//! A folder of the user at a path that is the same for all users.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// The name of a folder between the root of an alias and the folder that it shows.
const LEVEL: &str = "_";

/// Shows a folder at a fixed path. The folders above that path show those above the folder, so `../lib` is found.
///
/// ```text
/// /home/ada/shop/chaos    ROOT/_/_
/// /home/ada/shop/lib      ROOT/_/lib
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alias {
    /// The folder, without symbolic links.
    pub real: PathBuf,
    /// The path at which programs see it.
    pub shown: PathBuf,
}

/// The folder of an alias, or one above it.
#[derive(Clone, Copy, Debug)]
pub struct Level<'a> {
    /// Its path on this machine.
    pub real: &'a Path,
    /// The path at which programs see it.
    pub shown: &'a Path,
}

impl Alias {
    /// An alias in the folder `root`, which also shows this many folders above `real`.
    pub fn new(real: &Path, root: &Path, above: usize) -> Self {
        let mut shown = root.to_owned();
        shown.extend(std::iter::repeat_n(LEVEL, above));
        Self { real: real.canonicalize().unwrap_or_else(|_| real.to_owned()), shown }
    }

    /// The folder, and then those above it.
    pub fn levels(&self) -> impl Iterator<Item = Level<'_>> {
        let above = self.shown.iter().rev().take_while(|name| *name == LEVEL).count();
        let pairs = self.real.ancestors().zip(self.shown.ancestors());
        pairs.take(1 + above).map(|(real, shown)| Level { real, shown })
    }

    /// Creates it in the mount namespace of this process. A folder that the user cannot reach is empty.
    pub fn mount(&self) -> std::io::Result<()> {
        std::fs::create_dir_all(&self.shown)?;
        #[cfg(target_os = "linux")]
        if self.real.is_dir() {
            crate::mounts::bind(&self.real, &self.shown)?;
            self.levels().skip(1).for_each(Level::mirror);
        }
        Ok(())
    }
}

#[cfg(target_os = "linux")]
impl Level<'_> {
    /// A folder with more entries is no part of a project. Its entries become symbolic links, which cost less than mounts,
    /// but reveal their paths.
    const MOUNTS_MAX: usize = 128;
    const LINKS_MAX: usize = 2_048;

    /// Shows each entry of the folder, unless it vanishes meanwhile.
    fn mirror(self) {
        use std::fs;
        use std::os::unix::fs::symlink;

        use crate::mounts::{bind, make_place};

        let entries = fs::read_dir(self.real).into_iter().flatten().flatten();
        let entries = entries.filter(|entry| entry.file_name() != LEVEL).take(Self::LINKS_MAX);
        let entries: Vec<_> = entries.collect();
        let is_public = ["/", "/home", "/tmp"].iter().any(|public| self.real == Path::new(public));
        let has_mounts = !is_public && entries.len() <= Self::MOUNTS_MAX;
        for entry in entries {
            let (real, shown) = (entry.path(), self.shown.join(entry.file_name()));
            let _ = entry.file_type().and_then(|kind| match has_mounts {
                true if kind.is_symlink() => symlink(fs::read_link(real)?, shown),
                true => make_place(&shown, kind.is_dir()).and_then(|()| bind(&real, &shown)),
                false => symlink(real, shown),
            });
        }
    }
}
