//! Where in its code a thread stands. To look changes nothing in a run.
//!
//! A [walk](walk) gives a [`Trace`] of plain numbers, which is cheap enough for each sync, write and
//! send. Only the traces that the report needs get [names](naming), when the run has ended.
//!
//! A process can replace code without a call that stops, so a walk that yields an unknown id is
//! repeated without the caches of its process.

mod hits;
mod jvm;
mod module;
mod naming;
mod node;
mod origin;
mod places;
mod python;
mod reader;
mod scripts;
mod space;
mod waits;
mod walk;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use wrack_history::stack::MissingFrames;
use wrack_history::stack::PlaceId;
use wrack_tracee::Tid;

use super::calls::{Fd, reached};
use super::host::node_of;
use super::machine::Machine;
use super::thread::State;
use crate::{Place, Stacks, Struck};
use hits::{FaultHit, Member};
pub use jvm::{Jvm, MethodCode};
pub use module::Kind;
use module::{Module, Modules};
use naming::{Links, Names};
pub use origin::Origin;
use places::Known;
pub use places::Passing;
pub use python::Python;
use reader::Reader;
use scripts::Scripts;
use space::Code;
pub use space::{Loaded, Space};
use waits::Waits;
use walk::Walk;

/// Unwinds the stacks of members, and keeps those of places, faults and stalls.
#[derive(Default)]
pub struct Unwinder {
    modules: Modules,
    scripts: Scripts,
    reader: Reader,
    places: BTreeMap<PlaceId, Known>,
    /// Where each member was last seen, by its host.
    members: BTreeMap<usize, Member>,
    fault_hits: Vec<FaultHit>,
    /// The stack of each stall of the scheduler.
    stalls: Vec<Trace>,
    waits: Waits,
    links: Links,
}

/// A stack without names.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Trace {
    /// The position of its program's name in the report.
    program: u16,
    /// The number of its system call.
    call: Option<u64>,
    /// The innermost one first.
    sites: Vec<Site>,
    /// Whether its thread has stalled in memory, so that the frames of libraries matter.
    is_at_site: bool,
    /// Why it lacks frames.
    missing: Option<MissingFrames>,
}

/// Where a function in progress stands.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Site {
    /// In machine code, at an address of the file with this position in [`Modules`].
    Code { module: usize, address: u64 },
    /// In code that a runtime executes, with this position in [`Scripts`].
    Script(usize),
}

impl Unwinder {
    pub fn module(&self, file: Loaded) -> &Module {
        &self.modules[file.module]
    }

    /// Reads the memory of a stopped thread as it is now.
    pub fn reader(&mut self, tid: Tid) -> &mut Reader {
        self.reader.turn_to(tid);
        &mut self.reader
    }
}

impl Machine {
    /// Notes the executable of a process that has just started `path`, unless that is a script.
    pub(crate) fn note_started(&mut self, pid: Tid, path: &Path) -> Option<()> {
        let executable = format!("/proc/{}/exe", pid.0);
        let file_name = fs::read_link(&executable).ok()?.file_name()?.to_str()?.into();
        let id = |path: &Path| fs::metadata(path).ok().map(|file| (file.dev(), file.ino()));
        if id(&reached(pid, Fd::default(), path))? == id(executable.as_ref())? {
            self.unwinder.links.insert((self.threads[pid].program, file_name));
        }
        Some(())
    }

    /// The file whose code a thread has at an address.
    pub(crate) fn file_at(&mut self, tid: Tid, address: u64) -> Option<Loaded> {
        let pid = self.threads[tid].pid;
        let space = &mut self.threads.processes.get_mut(&pid)?.space;
        match space.code_at(address, tid, &mut self.unwinder.modules)? {
            Code::File(file) => Some(file),
            Code::Generated => None,
        }
    }

    /// The structures of the JVM that a thread has loaded from this file.
    pub(crate) fn read_jvm(&mut self, tid: Tid, file: Loaded) -> Option<Jvm> {
        let Unwinder { modules, reader, .. } = &mut self.unwinder;
        reader.turn_to(tid);
        Jvm::read(&modules[file.module].image, file.bias, reader)
    }

    /// The frames of machine code of a stopped thread, each as the position of a module and an address in it.
    pub(crate) fn code_on_stack(&mut self, tid: Tid) -> Vec<(usize, u64)> {
        let code = |site| match site {
            Site::Code { module, address } => Some((module, address)),
            Site::Script(_) => None,
        };
        self.trace(tid).sites.into_iter().filter_map(code).collect()
    }

    /// The stack of a stopped thread.
    fn trace(&mut self, tid: Tid) -> Trace {
        let thread = &self.threads[tid];
        let (pid, program) = (thread.pid, thread.program);
        let is_calling = matches!(thread.state, State::Calling | State::Waiting(_));
        let registers = if is_calling { Some(thread.registers) } else { tid.registers().ok() };
        let call = is_calling.then_some(thread.registers.orig_rax);
        let mut trace = Trace { program, call, ..Trace::default() };
        if let Some((process, registers)) = self.threads.processes.get_mut(&pid).zip(registers) {
            let Unwinder { modules, scripts, reader, .. } = &mut self.unwinder;
            reader.turn_to(tid);
            let (space, trace) = (&mut process.space, &mut trace);
            Walk { tid, modules, scripts, reader, space, trace }.from(&registers);
        }
        trace
    }

    /// A thread's stack, without what earlier walks have learned about its process. That can have put
    /// other code where they found some, and no call that stops shows it.
    fn trace_afresh(&mut self, tid: Tid) -> Trace {
        let pid = self.threads[tid].pid;
        self.threads.processes.entry(pid).and_modify(|process| process.space.forget());
        self.trace(tid)
    }

    /// The scheduler holds a thread back.
    pub(crate) fn note_stalled(&mut self, tid: Tid) {
        let is_member = self.net.is_member(self.threads[tid].host);
        let trace = if is_member { self.trace(tid) } else { Trace::default() };
        self.unwinder.stalls.push(trace);
    }

    /// The stall in memory with this position begins, or goes on, where its thread now stands.
    pub(crate) fn note_stalled_at_site(&mut self, tid: Tid, position: usize) {
        let trace = Trace { is_at_site: true, ..self.trace(tid) };
        match self.unwinder.stalls.get_mut(position) {
            Some(earlier) => *earlier = trace,
            None => self.unwinder.stalls.push(trace),
        }
    }

    /// The stacks of the run, with names.
    pub fn stacks(&self) -> Stacks {
        let Unwinder { modules, scripts, places, fault_hits, stalls, waits, links, .. } =
            &self.unwinder;
        let mut names = Names::new(modules, scripts, self.record.names(), links);
        let place = |(id, Known { act, count, trace }): (&PlaceId, &Known)| Place {
            id: *id,
            act: *act,
            count: *count,
            stack: names.brief(trace),
        };
        let places = places.iter().map(place).collect();
        let struck = |fault_hit: &FaultHit| Struck {
            ns: fault_hit.ns,
            host: node_of(fault_hit.host),
            backtrace: fault_hit.backtrace(names.whole(&fault_hit.location.trace)),
        };
        let struck = fault_hits.iter().map(struck).collect();
        let stalls = stalls.iter().map(|trace| names.brief(trace)).collect();
        Stacks { places, struck, stalls, threads: waits.named(&mut names) }
    }
}
