//! The frames that CPython executes, read from its memory.
//!
//! A thread has released the lock of the interpreter when it makes a system call, so its state is
//! found in the list of all, by its `pthread_t`.

mod layout;
mod lines;

use wrack_history::SmolStr;
use wrack_symbols::Image;
use wrack_tracee::Watch;

use super::reader::Reader;
use super::scripts::Script;
use super::walk::{FRAMES_MAX, Walk};
use super::{Origin, Site, origin};
use layout::Layout;

/// A list of interpreters or threads is not followed further.
const STATES_MAX: usize = 10_000;
/// From 3.12, frames with this owner or a later one only mark where C has called Python.
const OWNED_BY_C: u64 = 3;
/// In all versions: the length of `bytes` and `str`, the contents of the first, the flags of the second.
const LENGTH: u64 = 16;
const BYTES: u64 = 32;
const TEXT_FLAGS: u64 = 32;
/// The type of an object, and the name of a type.
const TYPE: u64 = 8;
const TYPE_NAME: u64 = 24;
/// Before 3.11: `co_code` of a code object.
const INSTRUCTIONS: u64 = 48;

/// An interpreter of a known version.
#[derive(Clone, Copy)]
pub struct Python {
    /// The address of `_PyRuntime` in its file.
    runtime: u64,
    layout: Layout,
}

impl Python {
    pub fn of(name: &str, image: &Image) -> Option<Self> {
        let runtime = image.symbol("_PyRuntime")?;
        let exported = || image.bytes_at(image.symbol("Py_Version")?)?.get(2).copied();
        let named = || {
            let (_, rest) = name.split_once("python3.")?;
            rest.split('.').next()?.parse().ok()
        };
        let layout = Layout::of(exported().or_else(named)?, image.bytes_at(runtime))?;
        Some(Self { runtime, layout })
    }

    /// Adds the frames of the thread with this `pthread_t`.
    pub fn walk(&self, walk: &mut Walk<'_>, bias: u64, thread: u64) -> Option<()> {
        let Layout { minor, frame: fields, .. } = self.layout;
        let state = self.state_of(walk.reader, bias, thread)?;
        let mut frame = self.innermost(walk.reader, state)?;
        for _ in 0..FRAMES_MAX {
            if minor < 12 || walk.reader.number(frame, fields.owner, 1)? < OWNED_BY_C {
                let site = self.site(walk, frame)?;
                walk.trace.sites.push(site);
            }
            frame = walk.reader.pointer(frame, fields.previous)?;
        }
        walk.note_depth();
        None
    }

    /// The `PyThreadState` with this `pthread_t`. A thread that has not yet begun has the id of its creator, and no frame.
    pub(crate) fn state_of(&self, reader: &mut Reader, bias: u64, thread: u64) -> Option<u64> {
        let (fields, runtime) = (self.layout.states, self.runtime.wrapping_add(bias));
        let mut interpreter = reader.pointer(runtime, fields.interpreters)?;
        let mut next = reader.pointer(interpreter, fields.threads);
        for _ in 0..STATES_MAX {
            let Some(state) = next else {
                interpreter = reader.pointer(interpreter, fields.next_interpreter)?;
                next = reader.pointer(interpreter, fields.threads);
                continue;
            };
            if reader.word(state, fields.thread_id)? == thread
                && self.innermost(reader, state).is_some()
            {
                return Some(state);
            }
            next = reader.pointer(state, fields.next_thread);
        }
        None
    }

    fn innermost(&self, reader: &mut Reader, state: u64) -> Option<u64> {
        let holder = reader.pointer(state, self.layout.states.frame)?;
        self.layout.states.in_holder.map_or(Some(holder), |it| reader.pointer(holder, it))
    }

    /// The addresses of the pointers that lead from the state of a thread to its innermost frame.
    pub(crate) fn frame_pointers(&self, reader: &mut Reader, state: u64) -> Vec<u64> {
        let fields = self.layout.states;
        let second =
            fields.in_holder.and_then(|it| reader.pointer(state, fields.frame)?.checked_add(it));
        // The state of a thread that ends can already contain anything.
        let second = second.filter(|it| it.is_multiple_of(8) && reader.word(*it, 0).is_some());
        [state + fields.frame].into_iter().chain(second).collect()
    }

    /// The code object of that frame.
    pub(crate) fn current_code(&self, reader: &mut Reader, state: u64) -> Option<u64> {
        let frame = self.innermost(reader, state)?;
        let Layout { minor, frame: fields, .. } = self.layout;
        (minor < 12 || reader.number(frame, fields.owner, 1)? < OWNED_BY_C).then_some(())?;
        let code = reader.word(frame, fields.code)? & !7;
        // The interpreter can link a frame before it fills it.
        let kind = reader.pointer(code, TYPE)?;
        let name = reader.pointer(kind, TYPE_NAME)?;
        (reader.bytes(name, 5)? == b"code\0").then_some(code)
    }

    /// Who has written a code object, and watches for all parts of its instructions. From 3.11, most of these have
    /// caches of several bytes.
    pub(crate) fn bytecode(&self, reader: &mut Reader, code: u64) -> Option<(Origin, Vec<Watch>)> {
        let Layout { minor, code: fields, .. } = self.layout;
        let origin = origin::of_python(&self.text(reader, code, fields.file)?);
        let (start, size, length) = if minor < 11 {
            let bytes = reader.pointer(code, INSTRUCTIONS)?;
            (bytes + BYTES, reader.number(bytes, LENGTH, 2)?, 2)
        } else {
            (code + fields.start, 2 * reader.number(code, LENGTH, 2)?, 8)
        };
        let parts = (start & !7..start + size).step_by(length.into());
        Some((origin, parts.map(|address| Watch::Access { address, length }).collect()))
    }

    fn site(&self, walk: &mut Walk<'_>, frame: u64) -> Option<Site> {
        let Layout { minor, frame: fields, code: in_code, .. } = self.layout;
        // From 3.14, the lowest bits say how the reference is counted.
        let code = walk.reader.word(frame, fields.code)? & !7;
        let offset = match minor {
            ..=9 => walk.reader.number(frame, fields.instruction, 4)?,
            10 => 2 * walk.reader.number(frame, fields.instruction, 4)?,
            _ => walk.reader.word(frame, fields.instruction)?.wrapping_sub(code + in_code.start),
        };
        if let Some(site) = walk.space.sites.get(&(code, offset)) {
            return Some(*site);
        }
        let site = walk.scripts.site(self.script(walk.reader, code, offset)?);
        walk.space.sites.insert((code, offset), site);
        Some(site)
    }

    /// The instruction that is so many bytes into the code of a code object.
    fn script(&self, reader: &mut Reader, code: u64, offset: u64) -> Option<Script> {
        let Layout { minor, code: fields, .. } = self.layout;
        let table = reader.pointer(code, fields.lines)?;
        let length = reader.word(table, LENGTH)?;
        let table = reader.bytes(table + BYTES, length as usize)?;
        let first = reader.number(code, fields.first_line, 4)? as i64;
        let line = lines::distance(minor, &table, offset).map_or(0, |distance| first + distance);
        let [function, file] =
            [fields.name, fields.file].map(|field| self.text(reader, code, field));
        let (function, file) = (function?, file?);
        let origin = origin::of_python(&file);
        Some(Script { function, file, line: line.try_into().unwrap_or(0), origin })
    }

    /// The `str` to which a field points. Its characters have 1, 2 or 4 bytes.
    fn text(&self, reader: &mut Reader, code: u64, field: u64) -> Option<SmolStr> {
        let text = reader.pointer(code, field)?;
        let (length, flags) = (reader.word(text, LENGTH)?, reader.number(text, TEXT_FLAGS, 1)?);
        let (width, is_ascii) = ((flags >> 2 & 7).clamp(1, 4) as usize, flags & 1 << 6 != 0);
        let [ascii, other] = if self.layout.minor < 12 { [48, 72] } else { [40, 56] };
        let start = text + if is_ascii { ascii } else { other };
        let bytes = reader.bytes(start, (length as usize).checked_mul(width)?)?;
        let letter = |bytes| char::from_u32(crate::linux::memory::word(bytes) as u32);
        Some(bytes.chunks(width).map(|bytes| letter(bytes).unwrap_or('\u{fffd}')).collect())
    }
}
