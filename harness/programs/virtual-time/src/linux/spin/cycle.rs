//! Follows a thread instruction by instruction. If its registers and all memory that it has written
//! return to the same values, it is in a *cycle*, which only another thread or a signal can end.

use std::io;

use iced_x86::{
    Decoder, DecoderOptions, Instruction, InstructionInfoFactory, Mnemonic, OpAccess, Register,
};
use rustc_hash::FxHashMap;
use syscalls::Sysno;
use wrack_tracee::{Registers, Resume, Status, Tid};

use crate::linux::calls::bit;
use crate::linux::machine::Machine;
use crate::linux::memory::Pointer;
use crate::linux::watchdog::Watchdog;

/// The calls without a stop that a cycle can contain. The kernel has no position in them that
/// advances while they return the same.
const POLLS: [Sysno; 14] = {
    use Sysno::*;
    [
        epoll_wait,
        epoll_pwait,
        pread64,
        lseek,
        ioctl,
        fcntl,
        access,
        faccessat,
        faccessat2,
        getpid,
        getppid,
        gettid,
        rt_sigpending,
        rt_sigprocmask,
    ]
};
/// The results with which the kernel is about to repeat a call.
const RESTARTS: std::ops::RangeInclusive<i64> = -516..=-512;
const INSTRUCTION_BYTES_MAX: usize = 15;
/// What is watched of a store whose length the instruction does not tell, such as that of `xsave`.
const UNKNOWN_STORE_BYTES: u64 = 1_024;
/// The flags that instructions compute with.
const STATUS_FLAGS: u64 = 0xcd5;
const TRAP: u64 = bit(libc::SIGTRAP);

/// The address of an instruction, followed by the flags and the general registers before it.
type Moment = [u64; 18];

pub enum Found {
    /// The thread has stopped as it would have without the steps.
    Stop(Status),
    Cycle {
        /// Its number of instructions.
        period: usize,
        /// How far the thread is from a point that does not depend on where the steps began.
        steps_to_start: usize,
    },
    Nothing,
}

/// An instruction that a thread has executed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Point {
    /// The stack pointer, which is greater in an outer function.
    pub stack: u64,
    pub address: u64,
}

/// A thread that is being followed.
pub struct Stepper<'a> {
    pub machine: &'a mut Machine,
    tid: Tid,
    registers: Registers,
    /// The signals that its program blocks. A step would unblock `SIGTRAP` for good and remove its
    /// handler, so it is unblocked meanwhile.
    blocked: u64,
    instructions: FxHashMap<u64, Instruction>,
    analysis: InstructionInfoFactory,
    /// The words that it may have written, by their addresses, as they were before the first step.
    originals: FxHashMap<u64, Option<u64>>,
}

impl<'a> Stepper<'a> {
    pub fn new(machine: &'a mut Machine, tid: Tid) -> io::Result<Self> {
        let (instructions, originals) = Default::default();
        let (registers, analysis) = (tid.registers()?, InstructionInfoFactory::new());
        let mut stepper =
            Self { machine, tid, registers, blocked: 0, instructions, analysis, originals };
        stepper.unblock_trap()?;
        Ok(stepper)
    }

    pub(crate) fn find_cycle(&mut self, steps: usize) -> io::Result<Found> {
        let (vectors, mut moments) = (self.tid.vector_registers()?, vec![self.moment()]);
        let watch_hits = self.machine.races.watch_hits;
        while moments.len() <= steps && self.can_step() {
            self.note_stores();
            if let Some(status) = self.step()? {
                return Ok(Found::Stop(status));
            }
            // A watch in a cycle goes after some hits, and each run must have all of them.
            if self.machine.races.watch_hits != watch_hits {
                break;
            }
            if self.moment() == moments[0]
                && self.has_original_memory()
                && self.tid.vector_registers()? == vectors
            {
                let steps_to_start = least_rotation(&moments);
                return Ok(Found::Cycle { period: moments.len(), steps_to_start });
            }
            moments.push(self.moment());
        }
        Ok(Found::Nothing)
    }

    /// Returns the stop that has kept the thread from making all of the steps.
    pub fn advance(&mut self, steps: usize) -> io::Result<Option<Status>> {
        (0..steps).find_map(|_| self.step().transpose()).transpose()
    }

    /// Advances the thread, which stays before an instruction that must not be stepped.
    pub(crate) fn leave_breakpoint(&mut self, steps: usize) -> io::Result<Option<Status>> {
        let step = |done| (done == 0 || self.can_step()).then(|| self.step().transpose());
        (0..steps).map_while(step).flatten().next().transpose()
    }

    /// Advances the thread, and adds the instructions to a path.
    pub fn follow(&mut self, steps: usize, path: &mut Vec<Point>) -> io::Result<Option<Status>> {
        let step = |_| {
            path.push(Point { stack: self.registers.rsp, address: self.registers.rip });
            self.step().transpose()
        };
        (0..steps).find_map(step).transpose()
    }

    fn moment(&self) -> Moment {
        let mut moment = [self.registers.rip; 18];
        moment[1] = self.registers.eflags & STATUS_FLAGS;
        moment[2..].copy_from_slice(&general(&self.registers));
        moment
    }

    fn instruction(&mut self) -> Instruction {
        let (tid, rip) = (self.tid, self.registers.rip);
        *self.instructions.entry(rip).or_insert_with(|| {
            self.machine.note_step(tid, rip);
            let mut bytes = [0; INSTRUCTION_BYTES_MAX];
            let length = tid.read(rip, &mut bytes).unwrap_or(0);
            Decoder::with_ip(64, &bytes[..length], rip, DecoderOptions::NONE).decode()
        })
    }

    /// Whether the next instruction does the same in a step, and all that it does is known.
    fn can_step(&mut self) -> bool {
        let Registers { rax, orig_rax, rip, .. } = self.registers;
        let (instruction, is_after_call) = (self.instruction(), orig_rax.cast_signed() >= 0);
        match instruction.mnemonic() {
            _ if is_after_call && RESTARTS.contains(&rax.cast_signed()) => false,
            _ if !self.machine.loops_at(self.tid, rip).is_empty() => false,
            Mnemonic::Syscall => POLLS.iter().any(|call| *call as u64 == rax),
            Mnemonic::INVALID | Mnemonic::Int | Mnemonic::Int1 | Mnemonic::Int3 => false,
            Mnemonic::Pushf | Mnemonic::Pushfq | Mnemonic::Popf | Mnemonic::Popfq => false,
            _ => !instruction.is_vsib(),
        }
    }

    fn note_stores(&mut self) {
        let (instruction, tid, registers) = (self.instruction(), self.tid, &self.registers);
        for used in self.analysis.info(&instruction).used_memory() {
            if matches!(used.access(), OpAccess::Read | OpAccess::CondRead | OpAccess::NoMemAccess)
            {
                continue;
            }
            let start =
                used.virtual_address(0, |register, _, _| Some(register_value(registers, register)));
            let (start, size) = (start.unwrap_or(0), used.memory_size().size() as u64);
            let end = start.saturating_add(if size == 0 { UNKNOWN_STORE_BYTES } else { size });
            for address in (start & !7..end).step_by(8) {
                let original = || Pointer::new(tid, address).word().ok();
                self.originals.entry(address).or_insert_with(original);
            }
        }
    }

    fn has_original_memory(&self) -> bool {
        let word = |address: u64| Pointer::new(self.tid, address).word().ok();
        self.originals.iter().all(|(address, original)| word(*address) == *original)
    }

    /// Executes one instruction. Returns the stop that came instead, if one did.
    fn step(&mut self) -> io::Result<Option<Status>> {
        // A step would hide its trap.
        if self.instruction().mnemonic() == Mnemonic::Int3 {
            return Ok(Some(Status::Signal(libc::SIGSTOP)));
        }
        let stop = if self.instruction().mnemonic() == Mnemonic::Syscall {
            // A step would leave its flag in `r11`.
            self.restore_blocked()?;
            let stop = match self.run(Resume::ToEdgeOfCall, Status::EdgeOfCall)? {
                None => self.run(Resume::ToEdgeOfCall, Status::EdgeOfCall)?,
                stop => stop,
            };
            if stop.is_none() {
                self.unblock_trap()?;
            }
            stop
        } else {
            self.run(Resume::OneInstruction, Status::Signal(libc::SIGTRAP))?
        };
        if stop.is_none() {
            self.registers = self.tid.registers()?;
        }
        Ok(stop)
    }

    /// Returns the stop unless it is the expected one.
    fn run(&mut self, how: Resume, expected: Status) -> io::Result<Option<Status>> {
        let status = self.machine.run_to_stop(self.tid, how, &mut Watchdog::default())?;
        Ok((status != expected).then_some(status))
    }

    fn unblock_trap(&mut self) -> io::Result<()> {
        self.blocked = self.tid.blocked_signals()?;
        if self.blocked & TRAP == 0 { Ok(()) } else { self.tid.block_signals(self.blocked & !TRAP) }
    }

    fn restore_blocked(&mut self) -> io::Result<()> {
        let blocked = std::mem::take(&mut self.blocked);
        if blocked & TRAP == 0 { Ok(()) } else { self.tid.block_signals(blocked) }
    }
}

impl Drop for Stepper<'_> {
    fn drop(&mut self) {
        // This fails if the thread has ended.
        let _ = self.restore_blocked();
    }
}

/// In the order of their numbers in instructions.
fn general(registers: &Registers) -> [u64; 16] {
    let Registers { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, .. } = *registers;
    let Registers { r8, r9, r10, r11, r12, r13, r14, r15, .. } = *registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

/// What a register adds to an address.
pub fn register_value(registers: &Registers, register: Register) -> u64 {
    match register {
        Register::FS => registers.fs_base,
        Register::GS => registers.gs_base,
        _ if register.is_gpr() => general(registers)[register.full_register().number()],
        _ => 0,
    }
}

/// The position from which a cycle is the least of its rotations. Addresses of instructions decide
/// first, because registers can contain what differs between machines.
fn least_rotation(cycle: &[Moment]) -> usize {
    let from = |start: usize| cycle[start..].iter().chain(&cycle[..start]);
    let addresses = |start: usize| from(start).map(|moment| moment[0]);
    let order = |one: &usize, other: &usize| {
        addresses(*one).cmp(addresses(*other)).then_with(|| from(*one).cmp(from(*other)))
    };
    let lowest = addresses(0).min();
    (0..cycle.len()).filter(|start| Some(cycle[*start][0]) == lowest).min_by(order).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Moment, least_rotation};

    proptest! {
        #[test]
        fn the_start_of_a_cycle_does_not_depend_on_where_it_was_entered(
            steps in prop::collection::vec((0..3_u64, 0..2_u64), 1..12),
            entry in 0..12_usize,
        ) {
            let moment = |&(address, flags)| std::array::from_fn(|at| [address, flags][at.min(1)]);
            let [one, other] = [0, entry % steps.len()].map(|entry| {
                let mut cycle: Vec<Moment> = steps.iter().map(moment).collect();
                cycle.rotate_left(entry);
                let start = least_rotation(&cycle);
                cycle.rotate_left(start);
                cycle
            });
            prop_assert_eq!(one, other);
        }
    }
}
