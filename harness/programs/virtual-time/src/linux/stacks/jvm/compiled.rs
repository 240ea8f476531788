//! Finds the code that HotSpot has generated at an address, and the methods that it stands for.

use super::{Blob, Jvm};
use crate::linux::stacks::Site;
use crate::linux::stacks::reader::Reader;
use crate::linux::stacks::walk::{FRAMES_MAX, Walk};

/// The code cache has no more heaps.
const HEAPS_MAX: u64 = 8;
/// The mark of a segment that is not in use.
const FREE: u64 = 255;

impl Jvm {
    pub(super) fn blob_at(&self, walk: &mut Walk<'_>, ip: u64) -> Option<Blob> {
        let blob = self.start_of_blob(walk.reader, ip)?;
        let name = self.pointer(walk.reader, blob, "CodeBlob::_name")?;
        let size = 8 * self.int(walk.reader, blob, "CodeBlob::_frame_size")?;
        Some(match &*walk.reader.text(name)? {
            "Interpreter" => Blob::Interpreter,
            "nmethod" | "native nmethod" => {
                let sites = self.inlined(walk, blob, ip).or_else(|| self.outermost(walk, blob))?;
                Blob::Compiled(size, sites)
            }
            _ if size == 0 => Blob::Entry,
            _ => Blob::Compiled(size, Vec::new()),
        })
    }

    /// A heap has a byte for each of its segments: how far to go back towards the start of its block.
    fn start_of_blob(&self, reader: &mut Reader, ip: u64) -> Option<u64> {
        let heaps = self.pointer(reader, 0, "CodeCache::_heaps")?;
        let counts = ["GrowableArrayBase::_len", "GenericGrowableArray::_len"];
        let count = counts.iter().find_map(|field| self.int(reader, heaps, field))?;
        let heaps = self.pointer(reader, heaps, "GrowableArray<int>::_data")?;
        let (heap, start) = (0..count.min(HEAPS_MAX)).find_map(|number| {
            let heap = reader.pointer(heaps, 8 * number)?;
            let memory = heap + self.get("CodeHeap::_memory")?;
            let start = self.pointer(reader, memory, "VirtualSpace::_low")?;
            let end = self.pointer(reader, memory, "VirtualSpace::_high")?;
            (start..end).contains(&ip).then_some((heap, start))
        })?;
        let marks = heap + self.get("CodeHeap::_segmap")?;
        let marks = self.pointer(reader, marks, "VirtualSpace::_low")?;
        let shift = self.int(reader, heap, "CodeHeap::_log2_segment_size")? as u32;
        let mut segment = (ip - start).checked_shr(shift)?;
        while let back @ 1.. = reader.number(marks, segment, 1).filter(|mark| *mark != FREE)? {
            segment = segment.checked_sub(back)?;
        }
        Some(start + (segment << shift) + self.get("HeapBlock")?)
    }

    /// The method that was compiled, without a line.
    fn outermost(&self, walk: &mut Walk<'_>, blob: u64) -> Option<Vec<Site>> {
        let fields = ["nmethod::_method", "CompiledMethod::_method"];
        let method = fields.iter().find_map(|field| self.pointer(walk.reader, blob, field))?;
        Some(vec![self.site(walk, method, u64::MAX)?])
    }

    /// Each call in compiled code has a chain of scopes: for each method that is in progress there,
    /// the position of the next scope, the number of the method, and the index of its bytecode plus 1.
    fn inlined(&self, walk: &mut Walk<'_>, blob: u64, ip: u64) -> Option<Vec<Site>> {
        let Parts { code, calls, scopes, methods } = self.parts(walk.reader, blob)?;
        let call = calls.step_by(self.get("PcDesc")?.max(1) as usize).find(|call| {
            // A thread that has stalled between two calls counts as being at the second. The first offset is -1.
            let offset = self.int(walk.reader, *call, "PcDesc::_pc_offset");
            offset.filter(|it| *it != u64::from(u32::MAX)) >= ip.checked_sub(code)
        })?;
        let mut scope = self.int(walk.reader, call, "PcDesc::_scope_decode_offset")?;
        let mut sites = Vec::new();
        while scope != 0 && sites.len() < FRAMES_MAX {
            let mut next = scopes + scope;
            let [outer, number, index] = [(); 3].map(|()| self.take_number(walk.reader, &mut next));
            let method = walk.reader.pointer(methods, 8 * number?.checked_sub(1)?)?;
            sites.push(self.site(walk, method, index?.saturating_sub(1))?);
            scope = outer?;
        }
        (!sites.is_empty()).then_some(sites)
    }

    fn parts(&self, reader: &mut Reader, blob: u64) -> Option<Parts> {
        let Some(apart) = self.pointer(reader, blob, "nmethod::_immutable_data") else {
            let code = self.pointer(reader, blob, "CodeBlob::_code_begin")?;
            let scopes = self.pointer(reader, blob, "CompiledMethod::_scopes_data_begin")?;
            let [calls, end, methods] = ["scopes_pcs", "dependencies", "metadata"].map(|part| {
                Some(blob + self.int(reader, blob, &format!("nmethod::_{part}_offset"))?)
            });
            return Some(Parts { code, calls: calls?..end?, scopes, methods: methods? });
        };
        // From Java 23, the parts lie outside of the blob.
        let code = blob + self.int(reader, blob, "CodeBlob::_code_offset")?;
        let calls = apart + self.int(reader, blob, "nmethod::_scopes_pcs_offset")?;
        let scopes = apart + self.int(reader, blob, "nmethod::_scopes_data_offset")?;
        let methods = self.pointer(reader, blob, "CodeBlob::_mutable_data")?
            + self.int(reader, blob, "CodeBlob::_relocation_size")?;
        Some(Parts { code, calls: calls..scopes, scopes, methods })
    }
}

/// The addresses of the parts of an `nmethod`.
struct Parts {
    code: u64,
    calls: std::ops::Range<u64>,
    scopes: u64,
    methods: u64,
}
