//! Where the versions of CPython keep their frames on x86-64.
//!
//! Source: `offsetof` with the headers of each version. From 3.13, `_PyRuntime` begins with a table of
//! such offsets, and only the positions in that table are fixed.
//!
//! A new CPython version needs a row here. `WRACK_PYTHONS` (like `WRACK_JAVAS`) gives the stack
//! tests more interpreters, whose own tracebacks they compare with ours.

use crate::linux::memory::word;

#[derive(Clone, Copy)]
pub struct Layout {
    /// 11 for Python 3.11.
    pub minor: u8,
    pub states: States,
    pub frame: Frame,
    pub code: Code,
}

/// In `_PyRuntimeState`, `PyInterpreterState` and `PyThreadState`.
#[derive(Clone, Copy)]
pub struct States {
    pub interpreters: u64,
    pub next_interpreter: u64,
    pub threads: u64,
    pub next_thread: u64,
    pub thread_id: u64,
    pub frame: u64,
    /// If `frame` points to a `_PyCFrame`: where that has the frame.
    pub in_holder: Option<u64>,
}

/// In `PyFrameObject`, and from 3.11 in `_PyInterpreterFrame`.
#[derive(Clone, Copy)]
pub struct Frame {
    pub previous: u64,
    pub code: u64,
    pub instruction: u64,
    pub owner: u64,
}

/// In `PyCodeObject`.
#[derive(Clone, Copy)]
pub struct Code {
    pub file: u64,
    pub name: u64,
    pub lines: u64,
    pub first_line: u64,
    /// Of its instructions, from 3.11.
    pub start: u64,
}

impl Layout {
    /// `runtime`: the bytes with which the file fills `_PyRuntime`.
    pub fn of(minor: u8, runtime: Option<&[u8]>) -> Option<Self> {
        let (states, frame, code) = match minor {
            8 | 9 => ([32, 0, 8, 8, 176, 24], [24, 32, 104, 0], [104, 112, 120, 40, 0]),
            10 => ([32, 0, 8, 8, 176, 24], [24, 32, 96, 0], [104, 112, 120, 40, 0]),
            11 => ([40, 0, 16, 8, 152, 56], [48, 32, 56, 0], [112, 128, 136, 72, 184]),
            12 => ([40, 0, 72, 8, 136, 56], [8, 0, 56, 70], [112, 128, 136, 68, 192]),
            13 => ([5, 8, 9, 21, 24, 23], [29, 30, 31, 33], [35, 37, 38, 39, 43]),
            14 => ([5, 8, 9, 24, 27, 26], [32, 33, 34, 36], [40, 42, 43, 44, 48]),
            _ => return None,
        };
        let table = if minor < 13 { None } else { Some(table_in(runtime?)?) };
        let offset = |number: u64| table.map_or(number, |it| word(&it[8 * number as usize..]));
        let [interpreters, next_interpreter, threads, next_thread, thread_id, top] =
            states.map(offset);
        let [previous, executed, instruction, owner] = frame.map(offset);
        let [file, name, lines, first_line, start] = code.map(offset);
        let in_holder = [(11, 8), (12, 0)].into_iter().find(|it| it.0 == minor).map(|it| it.1);
        Some(Self {
            minor,
            states: States {
                interpreters,
                next_interpreter,
                threads,
                next_thread,
                thread_id,
                frame: top,
                in_holder,
            },
            frame: Frame { previous, code: executed, instruction, owner },
            code: Code { file, name, lines, first_line, start },
        })
    }
}

/// `_Py_DebugOffsets`, unless the build is one without the lock, whose objects are different.
fn table_in(runtime: &[u8]) -> Option<&[u8]> {
    runtime.get(..512).filter(|table| table.starts_with(b"xdebugpy") && word(&table[16..]) == 0)
}
