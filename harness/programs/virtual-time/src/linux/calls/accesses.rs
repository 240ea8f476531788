//! Notes how programs come upon the files that a power failure has changed or spared.

use std::path::{Path, PathBuf};

use rustix::fs::{Stat, lstat, stat};
use wrack_history::event::FileAccess;

use super::Caller;
use super::arguments::{self, Fd};
use super::table::Open;
use crate::linux::disk::{Access, id_of, nearest_folder};

impl Caller<'_> {
    /// The thread reads, maps or lists a file that it has open.
    pub(super) fn note_access(&mut self, file: &Stat, kind: FileAccess) {
        let shows_contents = kind != FileAccess::Listed;
        self.tell_disk(&Access { file: id_of(file), below: Path::new(""), kind, shows_contents });
    }

    pub(super) fn note_lookup(&mut self, folder: Fd, path: arguments::Path) {
        if let Some(path) = self.watched(folder, path) {
            self.note_path(&path, false);
        }
    }

    pub(super) fn note_open(&mut self, call: Open, flags: i32) {
        let Some(path) = self.watched(call.folder, call.path) else { return };
        let collides = || flags & libc::O_EXCL != 0 && lstat(&path).is_ok();
        if flags & (libc::O_CREAT | libc::O_TRUNC) == 0 || collides() {
            // A private mapping can follow, at which no thread stops.
            self.note_path(&path, flags & (libc::O_ACCMODE | libc::O_PATH) == libc::O_RDONLY);
        }
    }

    /// A path as the supervisor reaches it, if it may lead to a watched file.
    fn watched(&mut self, folder: Fd, path: arguments::Path) -> Option<PathBuf> {
        let watches = Some(&self.host().disk.watches).filter(|watches| !watches.is_empty())?;
        let path = path.0.path().ok().filter(|path| watches.may_concern(path))?;
        Some(self.reach(folder, &path, false))
    }

    fn note_path(&mut self, path: &Path, shows_contents: bool) {
        let kind = if lstat(path).is_ok() { FileAccess::Found } else { FileAccess::Missed };
        if let Some((file, below)) = nearest_folder(path) {
            self.tell_disk(&Access { file, below, kind, shows_contents });
        }
        if let Some(file) = stat(path).ok().filter(|it| it.st_mode & libc::S_IFMT == libc::S_IFREG)
        {
            self.tell_disk(&Access {
                file: id_of(&file),
                below: Path::new(""),
                kind,
                shows_contents,
            });
        }
    }

    fn tell_disk(&mut self, access: &Access<'_>) {
        if !self.is_wrack() {
            let (host, machine) = (self.thread().host, &mut *self.machine);
            machine.hosts[host].disk.note_access(access, machine.record.power_failures());
        }
    }
}
