//! The frames of Java, read from the memory of HotSpot. It needs no flag: the JVM describes its own
//! structures for debuggers, and knows the size of each frame.
//!
//! Source: the layout of frames in `frame_x86.hpp` of OpenJDK, and its Serviceability Agent.

mod classes;
mod compiled;
mod methods;
mod structs;

use super::Site;
use super::module::Pointers;
use super::walk::Walk;
pub use classes::MethodCode;
pub use structs::Jvm;
use wrack_history::stack::MissingFrames;

/// Below the frame pointer, an interpreted frame has the stack pointer of its caller, its method,
/// and the address of its bytecode.
const CALLER_SP: u64 = 8;
const METHOD: u64 = 24;
const BYTECODE: u64 = 64;

/// What the code at a return address is.
#[derive(Clone)]
pub enum Blob {
    Interpreter,
    /// A frame of this many bytes. It has several sites if calls were inlined, and none in a stub.
    Compiled(u64, Vec<Site>),
    /// The JVM has called Java here.
    Entry,
}

impl Walk<'_> {
    /// Whether the process is a JVM.
    pub(crate) fn has_jvm(&mut self) -> bool {
        if self.space.jvm.get().is_none() {
            let Some(library) = self.space.library("libjvm.so", self.tid, self.modules) else {
                return false;
            };
            let image = &self.modules[library.module].image;
            self.space.jvm.get_or_init(|| Jvm::read(image, library.bias, self.reader));
        }
        true
    }

    /// `current`: the register in which the interpreter has its bytecode, if the thread has stopped in this frame.
    pub(crate) fn leave_java(&mut self, own: Pointers, current: Option<u64>) -> Option<Pointers> {
        let jvm = self.space.jvm.get().and_then(Clone::clone);
        let known = self.space.blobs.get(&own.ip).cloned();
        let blob = known.or_else(|| {
            let blob = jvm.as_ref()?.blob_at(self, own.ip)?;
            self.space.blobs.insert(own.ip, blob.clone());
            Some(blob)
        });
        let Some((jvm, blob)) = jvm.zip(blob) else {
            self.trace.missing = Some(MissingFrames::UnknownJvm);
            return None;
        };
        match blob {
            Blob::Entry => None,
            Blob::Compiled(size, sites) => {
                self.trace.sites.extend(sites);
                Pointers::returning_by(own.sp.checked_add(size)? - 8, self.reader)
            }
            Blob::Interpreter => {
                let [sp, method, bytecode] = [CALLER_SP, METHOD, BYTECODE]
                    .map(|distance| self.reader.word(own.bp.checked_sub(distance)?, 0));
                let index =
                    current.or(bytecode)?.wrapping_sub(jvm.bytecodes(self.reader, method?)?);
                let site = jvm.site(self, method?, index)?;
                self.trace.sites.push(site);
                Some(Pointers { sp: sp?, ..own.by_frame_pointer(self.reader)? })
            }
        }
    }
}
