//! Waits until files in a folder are written.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

/// The time between two looks at all files, where the kernel does not report writes.
const LOOK_EVERY: Duration = Duration::from_millis(10);

pub(super) struct Changes {
    folder: PathBuf,
    reports: Option<Reports>,
}

impl Changes {
    pub fn watch(folder: &Path) -> Self {
        Self { folder: folder.into(), reports: Reports::watch(folder) }
    }

    /// Waits, and returns the names of the files that may have changed.
    pub fn next(&self) -> BTreeSet<String> {
        self.reports.as_ref().and_then(Reports::next).unwrap_or_else(|| {
            thread::sleep(LOOK_EVERY);
            self.all()
        })
    }

    pub fn all(&self) -> BTreeSet<String> {
        let files = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        files.filter_map(|file| file.file_name().into_string().ok()).collect()
    }
}

#[cfg(target_os = "linux")]
struct Reports(std::os::fd::OwnedFd);

#[cfg(target_os = "linux")]
impl Reports {
    fn watch(folder: &Path) -> Option<Self> {
        use rustix::fs::inotify::{CreateFlags, WatchFlags, add_watch, init};
        let queue = init(CreateFlags::CLOEXEC).ok()?;
        add_watch(&queue, folder, WatchFlags::MODIFY).ok().map(|_| Self(queue))
    }

    /// `None` if the kernel has dropped reports.
    fn next(&self) -> Option<BTreeSet<String>> {
        let mut buffer = [std::mem::MaybeUninit::uninit(); 4_096];
        let mut reader = rustix::fs::inotify::Reader::new(&self.0, &mut buffer);
        let mut names = BTreeSet::new();
        while names.is_empty() || !reader.is_buffer_empty() {
            names.insert(reader.next().ok()?.file_name()?.to_string_lossy().into_owned());
        }
        Some(names)
    }
}

#[cfg(not(target_os = "linux"))]
enum Reports {}

#[cfg(not(target_os = "linux"))]
impl Reports {
    fn watch(_: &Path) -> Option<Self> {
        None
    }

    fn next(&self) -> Option<BTreeSet<String>> {
        match *self {}
    }
}
