//! Reads files by pages, and finds the pages that stores through `mmap` have changed.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use rustix::fs::{SeekFrom, seek};

pub const PAGE: u64 = 4_096;
/// All bytes of any file.
pub const WHOLE: Range<u64> = 0..1 << 63;
/// The most bytes that are read at once. A longer range is searched for holes.
const CHUNK: u64 = 64 * PAGE;

/// Bytes of a file by their offsets, each piece within one page. What is missing is zero, also at
/// the end of a piece.
pub type Pieces = BTreeMap<u64, Vec<u8>>;

pub(crate) fn start_of_page(offset: u64) -> u64 {
    offset - offset % PAGE
}

pub(crate) fn whole_pages(bytes: Range<u64>) -> Range<u64> {
    start_of_page(bytes.start)..bytes.end.min(WHOLE.end).next_multiple_of(PAGE)
}

/// Cuts a range at the multiples of a unit.
pub fn split(bytes: Range<u64>, unit: u64) -> impl Iterator<Item = Range<u64>> {
    let from = move |start: u64| {
        (start < bytes.end).then(|| start..(start + 1).next_multiple_of(unit).min(bytes.end))
    };
    std::iter::successors(from(bytes.start), move |last| from(last.end))
}

/// A program's own descriptor may be unable to read, and its position must not move.
fn reopen(file: impl AsFd) -> io::Result<File> {
    File::open(format!("/proc/self/fd/{}", file.as_fd().as_raw_fd()))
}

pub fn read(file: impl AsFd, bytes: Range<u64>) -> io::Result<Pieces> {
    let mut pieces = Pieces::new();
    let is_short = bytes.end.saturating_sub(bytes.start) <= CHUNK;
    if is_short && read_into(&mut pieces, &file, bytes.clone()).is_ok() {
        return Ok(pieces);
    }
    let file = reopen(file)?;
    for extent in if is_short { vec![bytes] } else { extents(&file, bytes)? } {
        read_into(&mut pieces, &file, extent)?;
    }
    Ok(pieces)
}

/// The parts of a range that are no holes. What `fallocate` has only reserved is a hole.
fn extents(file: &File, bytes: Range<u64>) -> io::Result<Vec<Range<u64>>> {
    let (mut extents, mut next) = (Vec::new(), bytes.start);
    while let Ok(start) = seek(file, SeekFrom::Data(next))
        && start < bytes.end
    {
        next = seek(file, SeekFrom::Hole(start))?;
        extents.push(start..next.min(bytes.end));
    }
    Ok(extents)
}

/// As [`read`], with an empty piece for zeros that are no hole.
pub(crate) fn read_allocated(file: impl AsFd, bytes: Range<u64>) -> io::Result<Pieces> {
    let mut pieces = read(&file, bytes.clone())?;
    let starts = split(bytes, PAGE).map(|piece| piece.start);
    let zeros = Vec::from_iter(starts.filter(|start| !pieces.contains_key(start)));
    if !zeros.is_empty() {
        let file = reopen(file)?;
        let is_data = |start: &u64| seek(&file, SeekFrom::Data(*start)) == Ok(*start);
        pieces.extend(zeros.into_iter().filter(is_data).map(|start| (start, Vec::new())));
    }
    Ok(pieces)
}

fn read_into(pieces: &mut Pieces, file: impl AsFd, bytes: Range<u64>) -> io::Result<()> {
    for chunk in split(bytes, CHUNK) {
        let mut buffer = vec![0; (chunk.end - chunk.start) as usize];
        let count = rustix::io::pread(&file, &mut buffer[..], chunk.start)?;
        for Range { start, end } in split(chunk.start..chunk.start + count as u64, PAGE) {
            let piece = &buffer[(start - chunk.start) as usize..(end - chunk.start) as usize];
            if *piece != [0; PAGE as usize][..piece.len()] {
                pieces.insert(start, piece.to_vec());
            }
        }
    }
    Ok(())
}

/// A copy of a file as it was last seen.
pub struct Shadow {
    file: OwnedFd,
    pages: Pieces,
    /// What was no hole when the file was mapped. Later, a load fills a hole in memory, too.
    allocated: Vec<Range<u64>>,
    /// The stores that it has not seen are later than this tick.
    pub compared: u64,
}

impl Shadow {
    pub fn of(file: impl AsFd, compared: u64) -> io::Result<Self> {
        let file = reopen(file)?;
        let allocated = extents(&file, WHOLE)?;
        let mut shadow = Self { file: file.into(), pages: Pieces::new(), allocated, compared };
        shadow.refresh(WHOLE).map(|_| shadow)
    }

    pub(crate) fn was_hole(&self, offset: u64) -> bool {
        !self.allocated.iter().any(|extent| extent.contains(&offset))
    }

    /// The descriptor of the file, for snapshots.
    pub(crate) fn descriptor_mut(&mut self) -> &mut OwnedFd {
        &mut self.file
    }

    /// Copies the pages with these bytes again, and returns the old copies of those that differ.
    pub fn refresh(&mut self, bytes: Range<u64>) -> io::Result<Pieces> {
        let (bytes, mut replaced) = (whole_pages(bytes), Pieces::new());
        if bytes.is_empty() {
            return Ok(replaced);
        }
        let present = read(&self.file, bytes.clone())?;
        replaced.extend(self.pages.extract_if(bytes, |start, _| !present.contains_key(start)));
        for (start, mut page) in present {
            page.resize(PAGE as usize, 0);
            let old = self.pages.entry(start).or_default();
            if *old != page {
                replaced.insert(start, std::mem::replace(old, page));
            }
        }
        Ok(replaced)
    }
}
