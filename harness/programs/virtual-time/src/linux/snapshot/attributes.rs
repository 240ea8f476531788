//! The extended attributes that programs can give to a file or a folder.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::mem::MaybeUninit;

use rustix::fs::{XattrFlags, fgetxattr, flistxattr, fremovexattr, fsetxattr};

/// The limit of Linux for a value, and for the list of names.
const BYTES_MAX: usize = 64 << 10;

/// Values by their names.
#[derive(PartialEq, Eq)]
pub struct Attributes(BTreeMap<Vec<u8>, Vec<u8>>);

fn is_of_programs(name: &[u8]) -> bool {
    name.starts_with(b"user.") && !name.starts_with(b"user.overlay.")
        || name.starts_with(b"system.posix_acl_")
}

impl Attributes {
    pub fn of(file: &File) -> io::Result<Self> {
        let mut room = [MaybeUninit::uninit(); BYTES_MAX];
        // Some file systems have none.
        let names =
            flistxattr(file, &mut room).map(|(names, _)| names.to_vec()).unwrap_or_default();
        let names = names.split(|byte| *byte == 0).filter(|name| is_of_programs(name));
        let all =
            names.map(|name| Ok((name.to_vec(), fgetxattr(file, name, &mut room)?.0.to_vec())));
        all.collect::<io::Result<_>>().map(Self)
    }

    pub fn put_back(&self, file: &File) -> io::Result<()> {
        let present = Self::of(file)?;
        if present == *self {
            return Ok(());
        }
        present.0.keys().try_for_each(|name| fremovexattr(file, &name[..]))?;
        for (name, value) in &self.0 {
            fsetxattr(file, &name[..], value, XattrFlags::empty())?;
        }
        Ok(())
    }
}
