//! A small disk for a program on a host: a file system in memory that can become full at any time.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::statvfs::statvfs;

use crate::mounts::DISK;

/// The size of a disk that is not full, in bytes. Only data that is stored needs memory.
const SIZE: u64 = 1 << 30;
/// How often the size is set anew because the program has written data in the meantime.
const TRIES: usize = 100;

/// A disk at a folder. Programs see it if it is mounted before the first one on their hosts starts; their data survives
/// them. It is deleted when this is dropped.
pub struct Disk {
    folder: PathBuf,
}

impl Disk {
    /// Mounts an empty disk, and creates the folder if it is missing.
    ///
    /// Errors: this program is not inside [`contain`](crate::contain).
    pub fn mount(folder: &Path) -> io::Result<Self> {
        if crate::contain::network().is_none() {
            return Err(io::Error::other(
                "disks can only be mounted inside `wrack_isolated_hosts::contain`",
            ));
        }
        fs::create_dir_all(folder)?;
        let disk = Self { folder: folder.to_owned() };
        disk.set(MsFlags::empty(), SIZE)?;
        Ok(disk)
    }

    /// Lets the disk accept only this many more bytes, rounded up to whole pages.
    pub fn fill(&self, spare_bytes: u64) -> io::Result<()> {
        let mut filled = Err(Errno::EINVAL);
        for _ in 0..TRIES {
            let (used, _, page) = self.space()?;
            // A size of 0 would be no limit.
            filled = self.set(MsFlags::MS_REMOUNT, (used + spare_bytes).max(page));
            // The kernel refuses a size below what is stored.
            if filled != Err(Errno::EINVAL) {
                break;
            }
        }
        Ok(filled?)
    }

    /// Removes the limit of [`fill`](Self::fill).
    pub fn restore(&self) -> io::Result<()> {
        Ok(self.set(MsFlags::MS_REMOUNT, SIZE)?)
    }

    /// Whether no page is free.
    pub fn is_full(&self) -> bool {
        self.space().is_ok_and(|(_, free, _)| free == 0)
    }

    fn set(&self, flags: MsFlags, bytes: u64) -> nix::Result<()> {
        let flags = flags | MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
        let options = format!("size={bytes},mode=755");
        mount(Some(DISK), &self.folder, Some("tmpfs"), flags, Some(options.as_str()))
    }

    /// The numbers of used and of free bytes, and the size of a page.
    fn space(&self) -> nix::Result<(u64, u64, u64)> {
        let space = statvfs(&self.folder)?;
        let page = space.fragment_size();
        let used = space.blocks() - space.blocks_free();
        Ok((used * page, space.blocks_free() * page, page))
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = umount2(&self.folder, MntFlags::MNT_DETACH);
    }
}
