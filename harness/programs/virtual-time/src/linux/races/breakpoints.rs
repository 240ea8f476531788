//! Breakpoints in machine code: `int3` in the memory of a process, until its first hit.
//!
//! [Coverage](crate::linux::coverage) can have one at the same address. It leaves that alone until this module has had its
//! hit, so a run is the same with and without it.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use iced_x86::Instruction;
use wrack_tracee::{Registers, Tid};

use super::budget::{PAGE_US, TRAP_US, Task};
use super::sites::{Class, Location, Site};
use super::stall::Point;
use super::{RARE_AFTER_NS, Reached, Visit, instructions};
use crate::linux::coverage::{INT3, block_trap_again};
use crate::linux::memory::Pointer;

const PAGE: u64 = 4_096;
/// Memory counts as the stack from so far below its pointer, up to so far above.
const RED_ZONE: u64 = 128;
const STACK_BYTES: u64 = 4 << 10;
/// The chance of a stall at the first hit of a rare site, for each unit of the weight of its class.
const RARE_PER_MILLION: u32 = 10_000;

#[derive(Clone, Copy)]
pub struct Breakpoint {
    location: Location,
    purpose: Purpose,
    /// The true time since which no thread has come here.
    since_ns: u64,
    /// Those of its process when it was set.
    calls: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// It tells that a function runs.
    Entry,
    /// It tells that a site is executed, and what it accesses.
    Probe,
    Stall,
}

impl Purpose {
    fn task(self) -> Task {
        if self == Self::Entry { Task::Functions } else { Task::Instructions }
    }
}

impl Visit<'_> {
    pub(super) fn arm_instruction(&mut self, location: Location) {
        if !self.process.breakpoints.contains_key(&location.address) {
            self.set_breakpoints(&[location], Purpose::Stall, self.machine.now);
        }
    }

    /// The locations are in ascending order.
    pub(super) fn set_breakpoints(&mut self, all: &[Location], purpose: Purpose, since_ns: u64) {
        let path = format!("/proc/{}/mem", self.tid.0);
        let Ok(memory) = File::options().write(true).open(path) else {
            return self.note_unsupported("code that cannot get breakpoints");
        };
        let calls = self.process.calls;
        for of_page in all.chunk_by(|one, next| one.address / PAGE == next.address / PAGE) {
            self.machine.races.work.spend(purpose.task(), PAGE_US);
            let set = self.write_page(&memory, of_page).unwrap_or_default().into_iter();
            let set = set.map(|location| Breakpoint { location, purpose, since_ns, calls });
            self.process.breakpoints.extend(set.map(|it| (it.location.address, it)));
        }
    }

    /// Returns the locations that now have a breakpoint. A failpoint keeps its own, and replaced code gets none.
    fn write_page(&mut self, memory: &File, all: &[Location]) -> Option<Vec<Location>> {
        let (pid, start) = (self.thread().pid, all.first()?.address);
        let last = all.last()?;
        let length = (last.address - start) as usize + last.original.len();
        let mut bytes = Pointer::new(self.tid, start).bytes(length).ok()?;
        let mut set = all.to_vec();
        set.retain(|&Location { address, original, .. }| {
            let present = &bytes[(address - start) as usize..];
            let is_free = present[0] != INT3
                || self.process.breakpoints.contains_key(&address)
                || self.machine.coverage.only_measures([pid, self.tid], address);
            is_free && present.iter().zip(original).all(|(now, old)| now == old || *now == INT3)
        });
        set.iter().for_each(|location| bytes[(location.address - start) as usize] = INT3);
        if memory.write_all_at(&bytes, start).is_err() {
            self.note_unsupported("code that cannot get breakpoints");
            return None;
        }
        Some(set)
    }

    pub(super) fn reach_breakpoint(&mut self) -> io::Result<Option<Reached>> {
        if self.process.breakpoints.is_empty() {
            return Ok(None);
        }
        let mut registers = self.tid.registers()?;
        registers.rip = registers.rip.wrapping_sub(1);
        let Some(breakpoint) = self.process.breakpoints.remove(&registers.rip) else {
            return Ok(None);
        };
        self.remove(breakpoint.location)?;
        self.tid.set_registers(&registers).and_then(|()| block_trap_again(self.tid))?;
        self.machine.races.work.spend(breakpoint.purpose.task(), TRAP_US);
        let stalls = self.machine.has_memory_stalls() && self.thread().lender.is_none();
        Ok(Some(if stalls { self.act(breakpoint, &registers) } else { Reached::Passes }))
    }

    /// The parent loses it, too. Otherwise each child of a server that forks would stop there.
    pub(super) fn remove(&mut self, location: Location) -> io::Result<()> {
        let pid = self.thread().pid;
        self.machine.note_entry([pid, self.tid], location.address);
        if let Some(parent) = self.machine.threads.processes.get(&pid).map(|it| it.parent)
            && let Some(process) = self.machine.races.processes.get_mut(&parent)
            && process.breakpoints.get(&location.address).is_some_and(|it| it.location == location)
            && restore(parent, location).is_ok()
        {
            process.breakpoints.remove(&location.address);
        }
        restore(self.tid, location)
    }

    fn act(&mut self, breakpoint: Breakpoint, registers: &Registers) -> Reached {
        let Breakpoint { location, purpose, since_ns, calls } = breakpoint;
        let is_rare = self.machine.now - since_ns >= RARE_AFTER_NS;
        if purpose == Purpose::Entry {
            if is_rare {
                self.probe_at_once(location.address, since_ns);
            }
            let caller = Pointer::new(self.tid, registers.rsp).word().unwrap_or(0);
            self.process.survey.enter_at(location.address, self.tid);
            self.process.survey.enter_at(caller, self.tid);
            return Reached::Passes;
        }
        let instruction = instructions::at(self.tid, location.address);
        let Some(class) = self.class_of(&instruction, registers) else { return Reached::Passes };
        self.process.sites.add(Site::Instruction(location), class, location.is_own);
        self.process.sites.note_wait(location, self.process.calls - calls);
        let per_million = RARE_PER_MILLION * class.weight(location.is_own) as u32;
        if purpose == Purpose::Stall || is_rare && self.chance().chance(per_million) {
            return self.stall(Point::File(location), registers, is_rare);
        }
        Reached::Passes
    }

    /// `None` if no other thread can change what the instruction accesses.
    fn class_of(&mut self, instruction: &Instruction, registers: &Registers) -> Option<Class> {
        let class = instructions::class(instruction)?;
        match (class, instructions::operand(instruction, registers)) {
            (Class::Call, _) if self.calls_lock(instruction, registers) == Some(true) => {
                Some(Class::Synchronising)
            }
            (Class::Call | Class::Synchronising, _) | (_, None) => Some(class),
            (_, Some(at)) if at.wrapping_sub(registers.rsp - RED_ZONE) < STACK_BYTES => None,
            (_, Some(at)) if self.process.mappings.is_shared(at) => Some(Class::Shared),
            (_, Some(at)) => (!self.process.mappings.is_constant(at)).then_some(class),
        }
    }

    fn calls_lock(&mut self, call: &Instruction, registers: &Registers) -> Option<bool> {
        let target = instructions::target(call, self.tid, registers)?;
        self.is_lock(target)
            .or_else(|| self.is_lock(instructions::linked(self.tid, target, registers)?))
    }

    /// `None` if no function with a name begins at the address.
    fn is_lock(&mut self, address: u64) -> Option<bool> {
        let file = self.machine.file_at(self.tid, address)?;
        let image = &self.machine.unwinder.module(file).image;
        Some(image.function_at(address.wrapping_sub(file.bias))?.seems_to_synchronise())
    }
}

fn restore(tid: Tid, Location { address, original, .. }: Location) -> io::Result<()> {
    let mut bytes = Pointer::new(tid, address & !7).word()?.to_ne_bytes();
    bytes[address as usize & 7] = original[0];
    tid.patch(address & !7, u64::from_ne_bytes(bytes))
}
