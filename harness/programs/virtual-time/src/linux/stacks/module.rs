//! The programs and libraries that members execute, and how to find the caller of their code.

use std::ops::{Index, IndexMut};
use std::path::Path;

use framehop::x86_64::{CacheX86_64, UnwindRegsX86_64, UnwinderX86_64};
use framehop::{ExplicitModuleSectionInfo, FrameAddress};
use rustc_hash::FxHashMap;
use wrack_history::SmolStr;
use wrack_isolated_hosts::Mapping;
use wrack_sim::chance::Digest;
use wrack_symbols::{Image, Section};
use wrack_tracee::Tid;

use super::origin::{self, Origin};
use super::python::Python;
use super::reader::Reader;

/// `mov $15, %rax; syscall`, to which the handler of a signal returns.
const SIGNAL_RETURN: &[u8] = b"\x48\xc7\xc0\x0f\0\0\0\x0f\x05";
/// Functions of Go that continue on the stack of the thread, and leave the frame pointer in that of
/// the goroutine.
const GO_SWITCHES: [&str; 2] = ["runtime.asmcgocall", "runtime.systemstack"];
/// Those at which stacks begin. Only the tables of newer versions say so.
const GO_STARTS: [&str; 5] =
    ["runtime.goexit", "runtime.mstart", "runtime.mcall", "runtime.morestack", "runtime.rt0_go"];

/// The instruction, stack and frame pointers of a function in progress.
#[derive(Clone, Copy)]
pub struct Pointers {
    pub ip: u64,
    pub sp: u64,
    pub bp: u64,
}

impl Pointers {
    /// Those of the caller, if the return address is at `slot`, and its frame pointer below that.
    pub(crate) fn returning_by(slot: u64, reader: &mut Reader) -> Option<Self> {
        let (ip, bp) = (reader.word(slot, 0)?, reader.word(slot.checked_sub(8)?, 0)?);
        Some(Self { ip, sp: slot + 8, bp })
    }

    /// Those of the caller, if the function keeps a frame pointer.
    pub(crate) fn by_frame_pointer(self, reader: &mut Reader) -> Option<Self> {
        Self::returning_by(self.bp.checked_add(8)?, reader)
    }
}

pub enum Kind {
    Compiled,
    /// A shell or a tool of shell scripts. Its functions say nothing about the system.
    Tool,
    /// CPython, with its layout if that is known.
    Python(Option<Python>),
    Node,
    Jvm,
}

#[derive(Clone, Copy)]
enum Rule {
    /// That of `.eh_frame`.
    Table,
    /// The return address is this far above the stack pointer.
    Go(u64),
    FramePointer,
    Outermost,
}

pub struct Module {
    /// That of its file, without the folder.
    pub name: SmolStr,
    pub digest: u64,
    pub image: Image,
    pub kind: Kind,
    pub origin: Origin,
    rules: FxHashMap<u64, Rule>,
    /// It works with the addresses of the file, so all processes share it.
    unwinder: UnwinderX86_64<&'static [u8]>,
    cache: CacheX86_64,
}

impl Module {
    fn new(mapping: &Mapping, image: Image) -> Self {
        let name = mapping.file_name();
        let [table, index] = [".eh_frame", ".eh_frame_hdr"].map(|name| image.section(name));
        let addresses = |it: Section| it.address..it.address.saturating_add(it.bytes.len() as u64);
        let sections = ExplicitModuleSectionInfo {
            eh_frame_svma: table.map(addresses),
            eh_frame: table.map(|section| section.bytes),
            eh_frame_hdr_svma: index.map(addresses),
            eh_frame_hdr: index.map(|section| section.bytes),
            ..ExplicitModuleSectionInfo::default()
        };
        let mut unwinder = UnwinderX86_64::new();
        unwinder.add_module(framehop::Module::new(name.into(), 0..u64::MAX, 0, sections));
        let kind = kind_of(name, &image);
        let origin = match kind {
            // That folder has the extensions of Python's own library.
            Kind::Compiled if !mapping.path.contains("/lib-dynload/") => origin::of_module(name),
            _ => Origin::Runtime,
        };
        let (digest, rules, cache) = (Digest::of(&name), FxHashMap::default(), CacheX86_64::new());
        Self { name: name.into(), digest, image, kind, origin, rules, unwinder, cache }
    }

    /// The pointers of the caller of the function at an address of this file.
    pub fn caller(
        &mut self,
        at: FrameAddress,
        own: Pointers,
        reader: &mut Reader,
    ) -> Option<Pointers> {
        let address = at.address_for_lookup();
        match *self.rules.entry(address).or_insert_with(|| rule_at(&self.image, address)) {
            Rule::Outermost => None,
            Rule::FramePointer => own.by_frame_pointer(reader),
            Rule::Go(size) => {
                let caller = Pointers::returning_by(own.sp.checked_add(size)?, reader)?;
                Some(Pointers { bp: if size == 0 { own.bp } else { caller.bp }, ..caller })
            }
            Rule::Table => {
                let mut registers = UnwindRegsX86_64::new(own.ip, own.sp, own.bp);
                let mut read = |address| reader.word(address, 0).ok_or(());
                let ip = self.unwinder.unwind_frame(at, &mut registers, &mut self.cache, &mut read);
                Some(Pointers { ip: ip.ok()??.address(), sp: registers.sp(), bp: registers.bp() })
            }
        }
    }
}

fn rule_at(image: &Image, address: u64) -> Rule {
    let Some(frame) = image.go_frame(address) else {
        // What a signal has interrupted is chance, and no caller of its handler.
        let next = image.bytes_at(address + 1).unwrap_or_default();
        return if next.starts_with(SIGNAL_RETURN) { Rule::Outermost } else { Rule::Table };
    };
    let name = image.function_at(address).map(|function| function.name()).unwrap_or_default();
    if GO_SWITCHES.contains(&&*name) {
        Rule::FramePointer
    } else if frame.is_outermost || frame.switches_stacks || GO_STARTS.contains(&&*name) {
        Rule::Outermost
    } else {
        Rule::Go(frame.size)
    }
}

fn kind_of(name: &str, image: &Image) -> Kind {
    // The search in the bytes spares most programs that in their symbols.
    let exported = image.section(".dynstr").unwrap_or_default().bytes;
    let symbol = |symbol: &str| {
        memchr::memmem::find(exported, symbol.as_bytes()).and_then(|_| image.symbol(symbol))
    };
    match name {
        "libjvm.so" => Kind::Jvm,
        _ if origin::is_tool(name) => Kind::Tool,
        _ if symbol("PyEval_EvalCode").is_some() => Kind::Python(Python::of(name, image)),
        _ if symbol("node_module_register").is_some() => Kind::Node,
        _ => Kind::Compiled,
    }
}

/// Each file once, for all processes.
#[derive(Default)]
pub struct Modules {
    all: Vec<Module>,
    /// By inode and path; `None` for a file that cannot be read.
    positions: FxHashMap<(u64, String), Option<usize>>,
}

impl Modules {
    /// The position of the file that a thread has mapped.
    pub fn open(&mut self, tid: Tid, mapping: &Mapping) -> Option<usize> {
        *self.positions.entry((mapping.inode, mapping.path.clone())).or_insert_with(|| {
            let root = format!("/proc/{}/root", tid.0);
            let image = Image::open(root.as_ref(), Path::new(&mapping.path)).ok()?;
            self.all.push(Module::new(mapping, image));
            Some(self.all.len() - 1)
        })
    }
}

impl Index<usize> for Modules {
    type Output = Module;

    fn index(&self, position: usize) -> &Module {
        &self.all[position]
    }
}

impl IndexMut<usize> for Modules {
    fn index_mut(&mut self, position: usize) -> &mut Module {
        &mut self.all[position]
    }
}
