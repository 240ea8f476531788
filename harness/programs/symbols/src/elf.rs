//! One mapped file in ELF: its segments, its sections, and the pointers in its data.

use std::cell::OnceCell;
use std::fs::File;
use std::io;
use std::path::Path;

use object::read::elf::ElfFile64;
use object::{LittleEndian, Object, ObjectSection, ObjectSegment};

/// Bytes of a file that have an address.
#[derive(Clone, Copy, Debug, Default)]
pub struct Section {
    /// That of the first byte.
    pub address: u64,
    /// As they are in the file.
    pub bytes: &'static [u8],
}

pub struct Segment {
    pub contents: Section,
    pub offset: u64,
    pub is_writable: bool,
    pub is_code: bool,
}

pub struct Elf {
    pub file: ElfFile64<'static, LittleEndian>,
    pub segments: Vec<Segment>,
    relocations: OnceCell<Vec<(u64, u64)>>,
}

impl Elf {
    /// The file stays mapped until this process ends, so that its parts need no owner.
    pub fn open(path: &Path) -> io::Result<Self> {
        // To open a pipe would wait.
        if !path.metadata()?.is_file() {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        // SAFETY: all bytes are read as numbers of unknown origin. Like the processes that run it,
        // this one gets `SIGBUS` if the file is cut while it is in use.
        let map = unsafe { memmap2::Mmap::map(&File::open(path)?) }?;
        if !map.starts_with(b"\x7fELF") {
            return Err(io::Error::other("the file is not in the format ELF"));
        }
        let file = ElfFile64::parse(&Box::leak(Box::new(map))[..]).map_err(io::Error::other)?;
        let segments = file.segments().filter_map(|segment| {
            let contents = Section { address: segment.address(), bytes: segment.data().ok()? };
            contents.address.checked_add(contents.bytes.len() as u64)?;
            let access = segment.permissions();
            let (is_writable, is_code) = (access.writable(), access.executable());
            Some(Segment { contents, offset: segment.file_range().0, is_writable, is_code })
        });
        Ok(Self { segments: segments.collect(), file, relocations: OnceCell::new() })
    }

    pub fn section(&self, name: &str) -> Option<Section> {
        let section = self.file.section_by_name(name)?;
        Some(Section { address: section.address(), bytes: section.data().ok()? })
    }

    pub(crate) fn build_id(&self) -> Option<&'static [u8]> {
        self.file.build_id().ok()?.filter(|id| !id.is_empty())
    }

    pub fn address_of(&self, offset: u64) -> Option<u64> {
        self.segments.iter().find_map(|segment| {
            let within = offset.checked_sub(segment.offset)?;
            let Section { address, bytes } = segment.contents;
            (within < bytes.len() as u64).then(|| address + within)
        })
    }

    /// The bytes from an address to the end of its segment.
    pub fn bytes_at(&self, address: u64) -> Option<&'static [u8]> {
        self.segments.iter().find_map(|Segment { contents, .. }| {
            let within = usize::try_from(address.checked_sub(contents.address)?).ok()?;
            contents.bytes.get(within..).filter(|rest| !rest.is_empty())
        })
    }

    /// The pointer at an address. Some linkers leave 0 there, and its value to the loader.
    pub(crate) fn pointer_at(&self, address: u64) -> Option<u64> {
        let stored = u64_at(self.bytes_at(address)?, 0)?;
        if stored != 0 {
            return Some(stored);
        }
        let relocations = self.relocations();
        let found = relocations.binary_search_by_key(&address, |(place, _)| *place);
        Some(found.map_or(0, |index| relocations[index].1))
    }

    /// The address and the value of each pointer that the loader sets, in the order of the former.
    pub(crate) fn relocations(&self) -> &[(u64, u64)] {
        /// `R_X86_64_RELATIVE`
        const RELATIVE: u64 = 8;
        self.relocations.get_or_init(|| {
            let tables = [".rela.dyn", ".rela"].into_iter().filter_map(|name| self.section(name));
            let entries =
                tables.flat_map(|table| table.bytes.as_chunks::<24>().0).map(|entry| &entry[..]);
            let relative = entries.filter(|entry| u64_at(entry, 8) == Some(RELATIVE));
            let mut all: Vec<_> =
                relative.filter_map(|entry| u64_at(entry, 0).zip(u64_at(entry, 16))).collect();
            all.sort_unstable();
            all
        })
    }
}

pub(crate) fn u32_at(bytes: &[u8], position: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(position..)?.first_chunk()?))
}

pub(crate) fn u64_at(bytes: &[u8], position: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(position..)?.first_chunk()?))
}

/// The text from a position to the next byte 0.
pub(crate) fn text_at(bytes: &[u8], position: usize) -> Option<&[u8]> {
    let rest = bytes.get(position..)?;
    Some(&rest[..memchr::memchr(0, rest)?])
}
