//! A program or a library, with all that is known about its code.

use std::cell::OnceCell;
use std::io;
use std::ops::Range;
use std::path::Path;

use object::{Object, ObjectSymbol};

use crate::dwarf::Dwarf;
use crate::elf::{Elf, Section, Segment};
use crate::{GoFrame, debug_file, go, names, table};

/// A program or a library.
pub struct Image {
    elf: Elf,
    debug: Option<Elf>,
    supplement: Option<Elf>,
    go: OnceCell<Option<go::Table>>,
    symbols: OnceCell<Vec<Function>>,
    dwarf: OnceCell<Option<Dwarf>>,
}

/// A function that has code of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Function {
    /// The address of its first instruction.
    pub entry: u64,
    /// Of its code, in bytes.
    pub size: u64,
    pub(crate) symbol: &'static [u8],
    pub(crate) is_go: bool,
}

/// A function in progress, perhaps an inlined one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Frame {
    /// As [`Function::name`].
    pub function: String,
    /// Where it stands.
    pub source: Option<Source>,
}

/// A line of source code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The path at the time of the build.
    pub file: String,
    /// From 1; 0 for code that belongs to no line.
    pub line: u32,
}

impl Function {
    /// With its package or namespace, without parameters or control characters:
    /// `go.etcd.io/etcd/wal.(*WAL).Save`, `store::Log::sync`.
    pub fn name(&self) -> String {
        if self.is_go { names::readable_in_go(self.symbol) } else { names::readable(self.symbol) }
    }

    /// Whether it is the rare paths of another function, which that reaches by jumps.
    pub(crate) fn is_cold_part(&self) -> bool {
        !self.is_go && self.symbol.split(|byte| *byte == b'.').skip(1).any(|part| part == b"cold")
    }
}

impl Image {
    /// Maps the file at the absolute `path`, and its debug file, until this process ends. Both are
    /// below `root`, which is `/` or `/proc/PID/root`.
    ///
    /// Errors: the file cannot be read, or is no 64-bit ELF.
    pub fn open(root: &Path, path: &Path) -> io::Result<Self> {
        let elf = Elf::open(&debug_file::below(root, path))?;
        let debug = if Dwarf::is_in(&elf) { None } else { debug_file::of(&elf, root, path) };
        let supplement = match &debug {
            Some((debug, path)) => debug_file::supplement_of(debug, root, path),
            None => debug_file::supplement_of(&elf, root, path),
        };
        let (go, symbols, dwarf) = Default::default();
        Ok(Self { elf, debug: debug.map(|(debug, _)| debug), supplement, go, symbols, dwarf })
    }

    /// The address of the byte at a position of the file.
    pub fn address_of(&self, offset: u64) -> Option<u64> {
        self.elf.address_of(offset)
    }

    /// The address of the first byte of a mapping of code, from its positions in the file. That byte
    /// can be before the segment, because a mapping begins with a page.
    pub fn address_of_code(&self, offsets: Range<u64>) -> Option<u64> {
        let is_mapped = |segment: &&Segment| {
            let end = segment.offset + segment.contents.bytes.len() as u64;
            segment.is_code && segment.offset < offsets.end && offsets.start < end
        };
        let Segment { contents, offset, .. } = self.elf.segments.iter().find(is_mapped)?;
        contents.address.checked_add(offsets.start)?.checked_sub(*offset)
    }

    /// The bytes from an address to the end of its segment.
    pub fn bytes_at(&self, address: u64) -> Option<&'static [u8]> {
        self.elf.bytes_at(address)
    }

    /// A section of the file itself, such as `.eh_frame`.
    pub fn section(&self, name: &str) -> Option<Section> {
        self.elf.section(name)
    }

    /// The address of a variable or function, by its exact symbol. It reads all symbols.
    pub fn symbol(&self, name: &str) -> Option<u64> {
        let mut all =
            self.files().flat_map(|it| it.file.dynamic_symbols().chain(it.file.symbols()));
        let found = all.find(|it| !it.is_undefined() && it.name_bytes() == Ok(name.as_bytes()));
        found.map(|symbol| symbol.address())
    }

    /// All functions that have a name, in the order of their entries.
    pub fn functions(&self) -> Vec<Function> {
        let Some(go) = self.go() else { return self.symbols().to_vec() };
        let mut all: Vec<_> = go.records().map(|record| record.function()).collect();
        all.extend(self.symbols().iter().filter(|it| go.record_at(it.entry).is_none()));
        all.sort_by_key(|function| function.entry);
        all
    }

    /// The function whose code has an address. It needs no DWARF, so it is fast.
    pub fn function_at(&self, address: u64) -> Option<Function> {
        match self.go_record_at(address) {
            Some(record) => Some(record.function()),
            None => table::function_at(self.symbols(), address),
        }
    }

    /// The function at an address, after the calls that were inlined there: innermost first. Empty
    /// if it has no name. For a caller, pass the return address minus 1.
    pub fn frames(&self, address: u64) -> Vec<Frame> {
        if let Some(record) = self.go_record_at(address) {
            return record.frames(&self.elf, address);
        }
        let mut frames = self.dwarf().map(|dwarf| dwarf.frames(address)).unwrap_or_default();
        // DWARF has no namespace in the name of a function that only its own file sees.
        if let Some(function) = table::function_at(self.symbols(), address) {
            let source = frames.pop().and_then(|outermost| outermost.source);
            frames.push(Frame { function: function.name(), source });
        }
        frames.retain(|frame| !frame.function.is_empty());
        frames
    }

    /// Where a function begins.
    pub fn source_of(&self, function: &Function) -> Option<Source> {
        // `frames` would also demangle its name, which is slow for C++.
        let mut frames = match self.go_record_at(function.entry) {
            Some(record) => record.frames(&self.elf, function.entry),
            None => self.dwarf()?.frames(function.entry),
        };
        frames.pop()?.source
    }

    /// The frame at an address, if that is in code of Go's compiler or assembler.
    pub fn go_frame(&self, address: u64) -> Option<GoFrame> {
        self.go_record_at(address)?.frame(address)
    }

    /// An instruction at the start of a function that each call passes once.
    pub fn passed_once_in(&self, function: &Function) -> u64 {
        let record = self.go_record_at(function.entry);
        record.and_then(|record| record.after_stack_check()).unwrap_or(function.entry)
    }

    pub(crate) fn go_modules(&self) -> Vec<Vec<String>> {
        go::modules(&self.elf)
    }

    /// That of its first instruction. It is faster than [`Self::source_of`].
    pub(crate) fn go_file(&self, function: &Function) -> &'static [u8] {
        self.go_record_at(function.entry).and_then(|it| it.file(function.entry)).unwrap_or_default()
    }

    pub(crate) fn go_names(&self) -> &'static [u8] {
        self.go().map_or(&[], |table| table.names)
    }

    /// The names in DWARF, each with a zero after it.
    pub(crate) fn debug_texts(&self) -> impl Iterator<Item = &'static [u8]> {
        self.files().chain(&self.supplement).map(Dwarf::texts)
    }

    /// Whether only its exported functions have names.
    pub fn is_stripped(&self) -> bool {
        self.go().is_none() && self.files().all(|elf| elf.file.symbols().next().is_none())
    }

    fn go_record_at(&self, address: u64) -> Option<go::Record<'_>> {
        self.go()?.record_at(address)
    }

    fn files(&self) -> impl Iterator<Item = &Elf> {
        [&self.elf].into_iter().chain(&self.debug)
    }

    fn go(&self) -> Option<&go::Table> {
        self.go.get_or_init(|| go::Table::of(&self.elf)).as_ref()
    }

    pub(crate) fn symbols(&self) -> &[Function] {
        self.symbols.get_or_init(|| table::functions(self.files()))
    }

    fn dwarf(&self) -> Option<&Dwarf> {
        let file = || self.files().find(|elf| Dwarf::is_in(elf));
        self.dwarf.get_or_init(|| Dwarf::of(file()?, self.supplement.as_ref())).as_ref()
    }
}
