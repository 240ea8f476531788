//! The contents of a file in memory, with its holes and its extended attributes.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};

use rustix::fs::{FallocateFlags, SeekFrom, fallocate, seek};

use super::attributes::Attributes;
use super::refuse;

const BLOCK: u64 = 512;

#[derive(PartialEq, Eq)]
pub struct Contents {
    length: u64,
    /// The space that it takes, which includes what `fallocate` has reserved.
    blocks: u64,
    /// All but the holes, by offsets.
    extents: Vec<(u64, Vec<u8>)>,
    attributes: Attributes,
}

impl Contents {
    pub fn of(file: &File) -> io::Result<Self> {
        let (mut extents, mut next) = (Vec::new(), 0);
        while let Ok(start) = seek(file, SeekFrom::Data(next)) {
            next = seek(file, SeekFrom::Hole(start))?;
            let mut bytes = vec![0; (next - start) as usize];
            file.read_exact_at(&mut bytes, start)?;
            extents.push((start, bytes));
        }
        let status = file.metadata()?;
        Ok(Self {
            length: status.len(),
            blocks: status.blocks(),
            extents,
            attributes: Attributes::of(file)?,
        })
    }

    pub fn bytes(&self) -> usize {
        self.extents.iter().map(|(_, bytes)| bytes.len()).sum()
    }

    /// Gives a file these contents. Only if it has others, it is opened for writing.
    pub fn put_back(&self, open: impl Fn(bool) -> io::Result<File>) -> io::Result<()> {
        let file = open(false)?;
        if file.metadata()?.len() == self.length && Self::of(&file)? == *self {
            return Ok(());
        }
        let file = open(true)?;
        self.attributes.put_back(&file)?;
        file.set_len(0).and_then(|()| file.set_len(self.length))?;
        self.extents.iter().try_for_each(|(start, bytes)| file.write_all_at(bytes, *start))?;
        if file.metadata()?.blocks() < self.blocks {
            fallocate(&file, FallocateFlags::KEEP_SIZE, 0, self.blocks * BLOCK)?;
        }
        match file.metadata()?.blocks() == self.blocks {
            true => Ok(()),
            false => refuse("it has reserved space between holes"),
        }
    }
}
