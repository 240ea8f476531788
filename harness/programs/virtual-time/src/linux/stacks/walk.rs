//! Follows a stack from the innermost function outwards, through machine code and runtimes.

use framehop::FrameAddress;
use wrack_history::stack::MissingFrames;
use wrack_tracee::{Registers, Tid};

use super::module::{Kind, Modules, Pointers};
use super::reader::Reader;
use super::scripts::Scripts;
use super::space::{Code, Loaded, Space};
use super::{Site, Trace};

/// A walk ends after this many frames.
pub(crate) const FRAMES_MAX: usize = 128;

/// A walk of the stack of one thread.
pub struct Walk<'a> {
    pub tid: Tid,
    pub modules: &'a mut Modules,
    pub scripts: &'a mut Scripts,
    pub reader: &'a mut Reader,
    pub space: &'a mut Space,
    /// The result.
    pub trace: &'a mut Trace,
}

impl Walk<'_> {
    pub fn from(mut self, registers: &Registers) {
        let mut own = Pointers { ip: registers.rip, sp: registers.rsp, bp: registers.rbp };
        // The thread can stand at the entry of a function. All other addresses follow a call.
        let mut follows_call = self.trace.call.is_some();
        for _ in 0..FRAMES_MAX {
            let caller = match self.space.code_at(own.ip, self.tid, self.modules) {
                Some(Code::File(file)) if self.enters_python(file, registers.fs_base) => None,
                Some(Code::File(file)) => self.leave_file(file, own, follows_call),
                Some(Code::Generated) => {
                    self.leave_generated(own, (!follows_call).then_some(registers.r13))
                }
                None => None,
            };
            let Some(caller) = caller.filter(|caller| caller.ip != 0) else { return };
            (own, follows_call) = (caller, true);
        }
        self.note_depth();
    }

    pub fn note_depth(&mut self) {
        self.trace.missing.get_or_insert(MissingFrames::TooDeep);
    }

    fn leave_file(&mut self, file: Loaded, own: Pointers, follows_call: bool) -> Option<Pointers> {
        let address = own.ip.wrapping_sub(file.bias);
        let at = match follows_call {
            true => FrameAddress::from_return_address(address)?,
            false => FrameAddress::from_instruction_pointer(address),
        };
        let is_inner = !self.has_scripts();
        let module = &mut self.modules[file.module];
        // Between the frames of a runtime, its own functions are only noise.
        if is_inner || matches!(module.kind, Kind::Compiled) {
            let address = at.address_for_lookup();
            self.trace.sites.push(Site::Code { module: file.module, address });
        }
        module.caller(at, own, self.reader)
    }

    /// At the first frame of CPython: adds those that it executes, if there are any.
    fn enters_python(&mut self, file: Loaded, thread: u64) -> bool {
        let Kind::Python(python) = self.modules[file.module].kind else { return false };
        let is_in_it =
            |site: &Site| matches!(site, Site::Code { module, .. } if *module == file.module);
        match python {
            Some(_) if self.trace.sites.iter().any(is_in_it) => {}
            Some(python) => _ = python.walk(self, file.bias, thread),
            None => self.trace.missing = Some(MissingFrames::UnknownPython),
        }
        self.has_scripts()
    }

    fn leave_generated(&mut self, own: Pointers, bytecode: Option<u64>) -> Option<Pointers> {
        if self.is_in_node() {
            return self.leave_javascript(own);
        }
        if self.has_jvm() {
            return self.leave_java(own, bytecode);
        }
        self.trace.missing = Some(MissingFrames::GeneratedCode);
        None
    }

    fn has_scripts(&self) -> bool {
        self.trace.sites.iter().any(|site| matches!(site, Site::Script(_)))
    }

    fn is_in_node(&self) -> bool {
        self.trace.is_in_node(self.modules)
    }
}
