//! Steps the wall clock of running processes, whatever their language.
//!
//! Programs read the clock through three functions that the kernel maps into every process, the vDSO. This module
//! replaces the functions in the memory of a process by system calls whose results it shifts. The offset stands behind
//! the code, so later steps only change the offset.
//!
//! Limits: x86-64 only. A wait until a time of day still ends by the real clock. A program that a process executes reads
//! the real clock until the offset is set again.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use crate::Mapping;

const SECOND_NS: i64 = 1_000_000_000;

/// `clock_gettime`: the system call, and then for a wall clock the sum of result and offset.
const CLOCK_GETTIME: [u8; 72] = [
    0x0f, 0x1f, 0x44, 0, 0, // nothing, so that the offset behind the code is aligned
    0xb8, 0xe4, 0, 0, 0, 0x0f, 0x05, // the system call 228
    0x83, 0xff, 0x0b, 0x77, 0x36, // return if the number of the clock is above 11
    0xb9, 0x21, 0x08, 0, 0, 0x0f, 0xa3, 0xf9, 0x73,
    0x2c, // and if it is not REALTIME, REALTIME_COARSE or TAI
    0x48, 0x8b, 0x0d, 0x26, 0, 0, 0, 0x48, 0x01, 0x0e, // add the seconds
    0x48, 0x8b, 0x0d, 0x24, 0, 0, 0, 0x48, 0x03, 0x4e, 0x08, // add the nanoseconds
    0x48, 0x81, 0xf9, 0x00, 0xca, 0x9a, 0x3b, 0x7c, 0x0a, // are they less than a second?
    0x48, 0x81, 0xe9, 0x00, 0xca, 0x9a, 0x3b, 0x48, 0xff, 0x06, // carry a second
    0x48, 0x89, 0x4e, 0x08, 0xc3, // store them, and return
];
/// `gettimeofday`, in the same way with microseconds.
const GETTIMEOFDAY: [u8; 64] = [
    0xb8, 0x60, 0, 0, 0, 0x0f, 0x05, // the system call 96
    0x48, 0x85, 0xff, 0x74, 0x2c, // return if only the time zone is asked for
    0x48, 0x8b, 0x0d, 0x2d, 0, 0, 0, 0x48, 0x01, 0x0f, // add the seconds
    0x48, 0x8b, 0x0d, 0x2b, 0, 0, 0, 0x48, 0x03, 0x4f, 0x08, // add the microseconds
    0x48, 0x81, 0xf9, 0x40, 0x42, 0x0f, 0x00, 0x7c, 0x0a, // are they less than a second?
    0x48, 0x81, 0xe9, 0x40, 0x42, 0x0f, 0x00, 0x48, 0xff, 0x07, // carry a second
    0x48, 0x89, 0x4f, 0x08, 0xc3, // store them, and return
    0x90, 0x90, 0x90, 0x90, 0x90, 0x90, 0x90,
];
/// `time` before and after the call of `gettimeofday`, whose distance stands between them.
const TIME: ([u8; 11], [u8; 18]) = (
    [0x57, 0x48, 0x83, 0xec, 0x10, 0x48, 0x89, 0xe7, 0x31, 0xf6, 0xe8],
    [
        0x48, 0x8b, 0x04, 0x24, 0x48, 0x83, 0xc4, 0x10, 0x5f, // take the seconds
        0x48, 0x85, 0xff, 0x74, 0x03, 0x48, 0x89, 0x07,
        0xc3, // store them if asked to, and return
    ],
);

/// A function of the vDSO, and its replacement.
struct Function {
    /// The position in the vDSO.
    start: usize,
    original: Vec<u8>,
    code: Vec<u8>,
    /// The unit of the offset below a second, in nanoseconds; `None` if the function has no offset.
    unit_ns: Option<i64>,
}

/// The clock functions of this kernel.
pub(crate) struct ClockFunctions(Vec<Function>);

/// Checks whether the wall clocks of processes can be stepped on this machine.
///
/// Errors: the reason why they cannot.
pub fn check_clocks() -> io::Result<()> {
    let functions = ClockFunctions::of_this_machine()?;
    let own = Memory::of("self")?;
    // Writing the same bytes changes nothing, but shows whether the kernel permits it.
    let write = |function: &Function| own.write(function.start, &function.original);
    functions.0.iter().try_for_each(write).map_err(|error| {
        io::Error::new(error.kind(), format!("this kernel does not permit clock steps: {error}"))
    })
}

impl ClockFunctions {
    pub(crate) fn of_this_machine() -> io::Result<Self> {
        let unsupported = |why| io::Error::new(io::ErrorKind::Unsupported, why);
        if !cfg!(target_arch = "x86_64") {
            return Err(unsupported("clock steps need an x86-64 processor"));
        }
        let own = Memory::of("self")?;
        let image = own.read(0, (own.vdso.end - own.vdso.start) as usize)?;
        let why = "this kernel has other clock functions than those that Wrack can replace";
        functions(&image).map(Self).ok_or_else(|| unsupported(why))
    }

    fn are_replaced(&self, memory: &Memory) -> io::Result<bool> {
        let is_replaced = |function: &Function| {
            Ok(memory.read(function.start, function.code.len())? == function.code)
        };
        self.0.iter().map(is_replaced).try_fold(true, |all, one: io::Result<bool>| Ok(all && one?))
    }

    /// Replaces the functions of a process whose threads were stopped. Changes nothing if one of them is inside such a
    /// function or has not stopped yet.
    ///
    /// Errors: the process has other functions, because it is a 32-bit program.
    pub fn replace(&self, process: &str) -> io::Result<()> {
        // A process has no vDSO after its end, and for a moment while it executes a program.
        let Ok(memory) = Memory::of(process) else { return Ok(()) };
        if self.are_replaced(&memory).unwrap_or(true) {
            return Ok(());
        }
        for function in &self.0 {
            if memory.read(function.start, function.original.len())? != function.original {
                return Err(io::Error::other("the clock of a 32-bit program cannot be stepped"));
            }
        }
        let begin = |function: &Function| memory.vdso.start + function.start as u64;
        let is_inside = |place: u64| {
            self.0.iter().any(|function| {
                (begin(function)..begin(function) + function.original.len() as u64).contains(&place)
            })
        };
        if !places(process)?.into_iter().all(|place| place.is_some_and(|place| !is_inside(place))) {
            return Ok(());
        }
        for function in &self.0 {
            let offset = if function.unit_ns.is_some() { &[0; 16][..] } else { &[] };
            memory.write(function.start, &[&function.code, offset].concat())?;
        }
        Ok(())
    }

    /// Sets how far the clock of a process is ahead of the real time. Returns `false`, and changes nothing, if
    /// [`replace`](Self::replace) must come first.
    pub fn shift(&self, process: &str, offset_ns: i64) -> io::Result<bool> {
        // The open file stays with this memory, so the offset cannot land in a program that the process executes meanwhile.
        let memory = Memory::of(process)?;
        if !self.are_replaced(&memory)? {
            return Ok(false);
        }
        for function in &self.0 {
            let Some(unit_ns) = function.unit_ns else { continue };
            let (seconds, rest) =
                (offset_ns.div_euclid(SECOND_NS), offset_ns.rem_euclid(SECOND_NS));
            let offset = [seconds.to_le_bytes(), (rest / unit_ns).to_le_bytes()].concat();
            memory.write(function.start + function.code.len(), &offset)?;
        }
        Ok(true)
    }
}

/// The functions in the image of a vDSO with their replacements; `None` if one is missing or too small.
fn functions(image: &[u8]) -> Option<Vec<Function>> {
    let symbols = symbols(image)?;
    let gettimeofday = symbols.get("__vdso_gettimeofday")?.start;
    let time = symbols.get("__vdso_time")?.start;
    let after_call = time + TIME.0.len() + 4;
    let distance = (gettimeofday as i32 - after_call as i32).to_le_bytes();
    let code = [
        ("__vdso_clock_gettime", CLOCK_GETTIME.to_vec(), Some(1)),
        ("__vdso_gettimeofday", GETTIMEOFDAY.to_vec(), Some(1_000)),
        ("__vdso_time", [&TIME.0[..], &distance, &TIME.1].concat(), None),
    ];
    let function = |(name, code, unit_ns): (&str, Vec<u8>, Option<i64>)| {
        let place = symbols.get(name)?.clone();
        let length = code.len() + if unit_ns.is_some() { 16 } else { 0 };
        let original = image.get(place.clone())?.to_vec();
        (length <= place.len()).then_some(Function { start: place.start, original, code, unit_ns })
    };
    code.into_iter().map(function).collect()
}

/// The positions of all functions in an ELF image, by name.
fn symbols(image: &[u8]) -> Option<BTreeMap<&str, Range<usize>>> {
    const DYNAMIC_SYMBOLS: u64 = 11;
    let number = |at: usize, bytes: usize| {
        let mut number = [0; 8];
        number[..bytes].copy_from_slice(image.get(at..at + bytes)?);
        Some(u64::from_le_bytes(number))
    };
    let (table, size, count) = (number(40, 8)? as usize, number(58, 2)? as usize, number(60, 2)?);
    let section = |index: u64| table + index as usize * size;
    let is_symbols = |section: &usize| number(section + 4, 4) == Some(DYNAMIC_SYMBOLS);
    let section_of_symbols = (0..count).map(section).find(is_symbols)?;
    let place = |section: usize| {
        Some((number(section + 24, 8)? as usize, number(section + 32, 8)? as usize))
    };
    let (begin, length) = place(section_of_symbols)?;
    let (names, _) = place(section(number(section_of_symbols + 40, 4)?))?;
    let symbol = |at: usize| {
        let name = image.get(names + number(at, 4)? as usize..)?.split(|byte| *byte == 0).next()?;
        let start = number(at + 8, 8)? as usize;
        Some((std::str::from_utf8(name).ok()?, start..start + number(at + 16, 8)? as usize))
    };
    (begin..begin + length).step_by(24).map(symbol).collect()
}

/// The address of the next instruction of each thread; `None` if it is running.
fn places(process: &str) -> io::Result<Vec<Option<u64>>> {
    let place = |thread: io::Result<fs::DirEntry>| {
        let state = fs::read_to_string(thread?.path().join("syscall"))?;
        let word = state.split_whitespace().last().and_then(|word| word.strip_prefix("0x"));
        Ok(word.and_then(|word| u64::from_str_radix(word, 16).ok()))
    };
    fs::read_dir(format!("/proc/{process}/task"))?.map(place).collect()
}

/// The memory of a process, from the beginning of its vDSO.
struct Memory {
    file: File,
    vdso: Range<u64>,
}

impl Memory {
    fn of(process: &str) -> io::Result<Self> {
        let vdso = Mapping::all_of(process)?.into_iter().find(|mapping| mapping.path == "[vdso]");
        let vdso = vdso.ok_or_else(|| io::Error::other("the process has no vDSO"))?.addresses;
        let file = File::options().read(true).write(true).open(format!("/proc/{process}/mem"))?;
        Ok(Self { file, vdso })
    }

    fn read(&self, at: usize, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.file.read_exact_at(&mut bytes, self.vdso.start + at as u64)?;
        Ok(bytes)
    }

    fn write(&self, at: usize, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, self.vdso.start + at as u64)
    }
}
