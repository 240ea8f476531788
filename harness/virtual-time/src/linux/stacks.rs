//! Where in its code a thread stands. To look changes nothing in a run.
//!
//! A [walk](walk) gives a [`Trace`] of plain numbers, which is cheap enough for each sync, write and
//! send. Only the traces that the report needs get [names](naming), when the run has ended.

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

use wrack_history::stack::MissingFrames;
use wrack_history::stack::PlaceId;
use wrack_tracee::Tid;

use super::host::node_of;
use super::machine::Machine;
use super::thread::State;
use crate::{Place, Stacks, Struck};
use hits::{FaultHit, Member};
use module::Modules;
use naming::Names;
use places::Known;
pub use places::Passing;
use reader::Reader;
use scripts::Scripts;
pub use space::Space;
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

impl Machine {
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
    pub fn note_stalled(&mut self, tid: Tid) {
        let is_member = self.net.is_member(self.threads[tid].host);
        let trace = if is_member { self.trace(tid) } else { Trace::default() };
        self.unwinder.stalls.push(trace);
    }

    /// The stacks of the run, with names.
    pub fn stacks(&self) -> Stacks {
        let Unwinder { modules, scripts, places, fault_hits, stalls, waits, .. } = &self.unwinder;
        let mut names = Names::new(modules, scripts, self.record.names());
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
