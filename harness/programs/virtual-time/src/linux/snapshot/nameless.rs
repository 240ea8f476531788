//! A file without a name: one that was removed, or made by `O_TMPFILE` or `memfd_create`. All runs share its inode.

use std::io;
use std::os::fd::OwnedFd;

use rustix::fs::{Mode, OFlags, SealFlags, chmod, fcntl_get_seals, fstat};

use super::contents::Contents;
use super::descriptions::{link_of, reopen};
use super::refuse;

pub struct Nameless {
    pub contents: Contents,
    mode: u32,
    seals: Option<SealFlags>,
}

impl Nameless {
    pub fn of(file: &OwnedFd) -> io::Result<Self> {
        let file = reopen(file, OFlags::RDONLY)?;
        let (mode, seals) = (fstat(&file)?.st_mode, fcntl_get_seals(&file).ok());
        Ok(Self { contents: Contents::of(&file)?, mode, seals })
    }

    pub fn put_back(&self, file: &OwnedFd) -> io::Result<()> {
        let open = |writes| reopen(file, if writes { OFlags::RDWR } else { OFlags::RDONLY });
        if fcntl_get_seals(open(false)?).ok() != self.seals {
            return refuse("a run has sealed a file in memory");
        }
        self.contents.put_back(open)?;
        if fstat(file)?.st_mode != self.mode {
            chmod(link_of(file), Mode::from_raw_mode(self.mode))?;
        }
        Ok(())
    }
}
