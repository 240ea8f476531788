//! Lines and inlined calls from DWARF.

use std::borrow::Cow;

use addr2line::gimli::{self, EndianSlice, LittleEndian, SectionId};
use addr2line::{Context, Location};
use object::{Object, ObjectSection};

use crate::elf::Elf;
use crate::{Frame, Source, names};

type Reader = EndianSlice<'static, LittleEndian>;

/// A section that claims to be larger once it is unpacked is taken for damaged.
const SECTION_BYTES_MAX: u64 = 1 << 32;

pub struct Dwarf(Context<Reader>);

impl Dwarf {
    pub fn is_in(elf: &Elf) -> bool {
        elf.file.section_by_name(".debug_info").is_some_and(|section| section.size() > 0)
    }

    pub fn of(elf: &Elf, supplement: Option<&Elf>) -> Option<Self> {
        let mut sections = gimli::Dwarf::load(|id| load(elf, id)).ok()?;
        if let Some(supplement) = supplement {
            sections.load_sup(|id| load(supplement, id)).ok()?;
        }
        Context::from_dwarf(sections).ok().map(Self)
    }

    pub fn texts(elf: &Elf) -> &'static [u8] {
        load(elf, SectionId::DebugStr).map_or(&[], |section| section.slice())
    }

    /// Innermost first. A frame whose function is unknown has an empty name.
    pub fn frames(&self, address: u64) -> Vec<Frame> {
        let Ok(mut found) = self.0.find_frames(address).skip_all_loads() else {
            return Vec::new();
        };
        let frames = std::iter::from_fn(|| found.next().ok().flatten()).map(|frame| Frame {
            function: frame.function.map(|it| names::readable(it.name.slice())).unwrap_or_default(),
            source: frame.location.and_then(source),
        });
        frames.collect()
    }
}

fn source(location: Location<'_>) -> Option<Source> {
    let file = names::printable(location.file?.as_bytes());
    Some(Source { file, line: location.line.unwrap_or(0) })
}

fn load(elf: &Elf, id: SectionId) -> Result<Reader, object::Error> {
    use SectionId::{DebugLoc, DebugLocLists, DebugMacinfo, DebugMacro, DebugTypes};
    let is_needed =
        !matches!(id, DebugLoc | DebugLocLists | DebugMacinfo | DebugMacro | DebugTypes);
    let section = elf.file.section_by_name(id.name()).filter(|_| is_needed);
    let bytes = match section.map(|section| section.compressed_data()).transpose()? {
        Some(data) if data.uncompressed_size < SECTION_BYTES_MAX => data.decompress()?,
        _ => Cow::default(),
    };
    let bytes = match bytes {
        Cow::Borrowed(bytes) => bytes,
        Cow::Owned(bytes) => bytes.leak(),
    };
    Ok(EndianSlice::new(bytes, LittleEndian))
}
