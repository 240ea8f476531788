//! The extended attributes that programs can give to a file or a folder.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;

use rustix::fs::{XattrFlags, fgetxattr, flistxattr, fremovexattr, fsetxattr};

/// Values by their names.
#[derive(PartialEq, Eq)]
pub struct Attributes(BTreeMap<Vec<u8>, Vec<u8>>);

fn is_of_programs(name: &[u8]) -> bool {
    name.starts_with(b"user.") && !name.starts_with(b"user.overlay.")
        || name.starts_with(b"system.posix_acl_")
}

/// The result of a call that returns the length of that when it gets no room.
fn read(call: impl Fn(&mut [u8]) -> rustix::io::Result<usize>) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; call(&mut [])?];
    if !bytes.is_empty() {
        let length = call(&mut bytes)?;
        bytes.truncate(length);
    }
    Ok(bytes)
}

impl Attributes {
    pub fn of(file: &File) -> io::Result<Self> {
        // Some file systems have none.
        let names = read(|room| flistxattr(file, room)).unwrap_or_default();
        let names = names.split(|byte| *byte == 0).filter(|name| is_of_programs(name));
        let all = names.map(|name| Ok((name.to_vec(), read(|room| fgetxattr(file, name, room))?)));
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
