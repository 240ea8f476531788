//! Space that programs have reserved with `fallocate`.
//!
//! Reserved pages take memory, and time in each restore and each search for data. They matter only on a full disk, so files
//! stay sparse until a fault limits the space.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::ops::Range;
use std::os::unix::fs::DirEntryExt;
use std::path::Path;

use rustix::fs::{FallocateFlags, fallocate};

use super::{Inode, renumber_keys};

/// The bytes of each file that are reserved, and may lack their pages.
#[derive(Default)]
pub struct Reserved(BTreeMap<Inode, Vec<Range<u64>>>);

impl Reserved {
    pub fn add(&mut self, inode: Inode, bytes: Range<u64>) {
        self.0.entry(inode).or_default().push(bytes);
    }

    /// These bytes were cut off, or have become a hole.
    pub fn remove(&mut self, inode: Inode, bytes: &Range<u64>) {
        let Some(ranges) = self.0.get_mut(&inode) else { return };
        let rests =
            |it: &Range<u64>| [it.start..it.end.min(bytes.start), it.start.max(bytes.end)..it.end];
        *ranges = ranges.iter().flat_map(rests).filter(|rest| !rest.is_empty()).collect();
    }

    pub(super) fn renumber(&mut self, new: impl Fn(Inode) -> Inode) {
        renumber_keys(&mut self.0, new);
    }

    /// Gives the files below a folder their pages.
    pub(super) fn allocate_below(&mut self, folder: &Path) {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            if self.0.is_empty() {
                return;
            }
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                self.allocate_below(&entry.path());
            } else if let Ok(true) = entry.file_type().map(|kind| kind.is_file())
                && self.0.contains_key(&entry.ino())
                && let Ok(file) = File::options().write(true).open(entry.path())
            {
                self.allocate(entry.ino(), &file);
            }
        }
    }

    /// Gives one file its pages, as far as the disk has them.
    fn allocate(&mut self, inode: Inode, file: &File) {
        // A power failure can have shortened it.
        let length = file.metadata().map_or(0, |status| status.len());
        for Range { start, end } in self.0.remove(&inode).unwrap_or_default() {
            let _ = fallocate(
                file,
                FallocateFlags::KEEP_SIZE,
                start,
                end.min(length).saturating_sub(start),
            );
        }
    }
}
