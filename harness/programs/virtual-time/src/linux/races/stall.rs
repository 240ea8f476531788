//! The beginning and the end of a stall.
//!
//! As on a multi-core machine, another thread can run between the load and the store of an `add`
//! without a `lock` prefix. In CPython, other threads wait until the GIL is next released. With
//! `GOMAXPROCS=1`, they wait until Go preempts the goroutine.

use std::io;

use wrack_history::duration::{MICROSECOND, MILLISECOND};
use wrack_tracee::{Registers, Resume, Tid};

use super::sites::{Class, Location, Site};
use super::{Reached, Visit, instructions};
use crate::linux::calls::bit;
use crate::linux::machine::Machine;
use crate::linux::memory::Pointer;
use crate::linux::thread::Thread;
use crate::linux::watchdog::Watchdog;
use crate::{Call, Stall, StallPoint};

/// A thread of CPython that waits so soon after its stall has handed over the GIL.
const HANDS_OVER_NS: u64 = 3 * MICROSECOND;
/// Where memory is known to be shared, it pays to wait for the next operation of a calm system.
const SHARED_LENGTHS: (u64, u64) = (8 * MILLISECOND, 3);

#[derive(Clone, Copy)]
pub enum Point {
    File(Location),
    Python,
    InterpretedJava,
    CompiledJava,
}

impl Point {
    /// The shortest stall, and how often it may be doubled.
    fn lengths(self) -> (u64, u64) {
        match self {
            // Go looks every 10 ms for a goroutine that has run for 10 ms.
            Self::File(Location { is_go: true, .. }) => (12 * MILLISECOND, 1),
            // A thread asks for the GIL when it has waited for 5 ms.
            Self::Python => (8 * MILLISECOND, 1),
            _ => (2 * MILLISECOND, 4),
        }
    }
}

/// The last stall of a thread.
pub struct Stalled {
    point: Point,
    /// Among the stalls of the report.
    position: usize,
    operand: Option<Operand>,
    /// The digest of what its host had sent, and the part of the stall that does not count if that changes.
    sent: Option<(u16, u64)>,
    /// The processor time of the thread when it continued.
    resumed_ns: Option<u64>,
}

/// The memory that the next instruction accesses.
struct Operand {
    pointer: Pointer,
    /// Its contents when the stall began.
    before: Vec<u8>,
    class: Class,
}

impl Operand {
    fn of(tid: Tid, registers: &Registers) -> Option<Self> {
        let instruction = instructions::at(tid, registers.rip);
        let pointer = Pointer::new(tid, instructions::operand(&instruction, registers)?);
        let before = pointer.bytes(instruction.memory_size().size()).ok()?;
        Some(Self { pointer, before, class: instructions::class(&instruction)? })
    }

    fn has_changed(&self) -> bool {
        self.pointer.bytes(self.before.len()).is_ok_and(|now| now != self.before)
    }
}

impl Visit<'_> {
    pub(super) fn stall(&mut self, point: Point, registers: &Registers, is_rare: bool) -> Reached {
        let (now, tid) = (self.machine.now, self.tid);
        if !self.allowance().permits(now, is_rare) {
            return Reached::Passes;
        }
        let is_before = matches!(point, Point::File(_) | Point::CompiledJava);
        let operand = is_before.then(|| Operand::of(tid, registers)).flatten();
        let is_shared =
            operand.as_ref().is_some_and(|it| self.process.mappings.is_shared(it.pointer.address));
        let (shortest_ns, doublings) = if is_shared { SHARED_LENGTHS } else { point.lengths() };
        let ns = shortest_ns << self.chance().between(0, doublings);
        self.hold(ns);
        let Thread { host, program, last_call, .. } = *self.thread();
        let call = Call { ns: now, host: host as u16, program, name: last_call, sent: 0 };
        let position = self.machine.record.stalls().len();
        let in_memory = StallPoint::InMemory { is_contended: false };
        self.machine.record.note_stall(Stall { call, point: in_memory, ns });
        self.machine.note_stalled_at_site(tid, position);
        let sent =
            Some((self.machine.net.digest(host), if is_shared { ns / 4 * 3 } else { ns / 2 }));
        self.thread().races.stalled =
            Some(Stalled { point, position, operand, sent, resumed_ns: None });
        Reached::Stalls
    }

    fn hold(&mut self, ns: u64) {
        let (now, share) = (self.machine.now, self.machine.resume_config.memory_stalls.per_million);
        self.allowance().spend(now..now + ns, share);
        self.thread().stall_end_ns = now + ns;
    }

    /// The thread continues, perhaps after a stall.
    pub(super) fn end_stall(&mut self) -> io::Result<()> {
        let Thread { races, usage, .. } = self.thread();
        let Some(stalled) = &mut races.stalled else { return Ok(()) };
        stalled.resumed_ns.get_or_insert(usage.thread_ns);
        let Stalled { point, position, .. } = *stalled;
        let (operand, sent) = (stalled.operand.take(), stalled.sent.take());
        sent.into_iter().for_each(|sent| self.refund(sent));
        let Some(operand) = operand.filter(Operand::has_changed) else { return Ok(()) };
        if let Point::File(location) = point
            && operand.class != Class::Synchronising
        {
            self.machine.record.stalls()[position].point =
                StallPoint::InMemory { is_contended: true };
            self.process.sites.add(Site::Instruction(location), Class::Contended, true);
        }
        if operand.class == Class::Update { self.finish_update(&operand, point) } else { Ok(()) }
    }

    /// A stall counts less if its host has gone on sending.
    fn refund(&mut self, (sent, ns): (u16, u64)) {
        let (host, share) =
            (self.thread().host, self.machine.resume_config.memory_stalls.per_million);
        if self.machine.net.digest(host) != sent {
            self.allowance().refund(ns, share);
        }
    }

    /// On several cores, `add [memory], x` without `lock` is a load and a store. Its load came before the stall, so it
    /// gets the old contents, which neither a thread nor the handler of a signal sees again.
    fn finish_update(&mut self, operand: &Operand, point: Point) -> io::Result<()> {
        if let Point::File(location) = point
            && self.process.breakpoints.remove(&location.address).is_some()
        {
            self.remove(location)?;
        }
        if operand.pointer.put(&operand.before).is_err() {
            return Ok(());
        }
        let (tid, blocked) = (self.tid, self.tid.blocked_signals()?);
        tid.block_signals(!bit(libc::SIGTRAP))?;
        self.machine.run_to_stop(tid, Resume::OneInstruction, &mut Watchdog::default())?;
        tid.block_signals(blocked)
    }
}

impl Machine {
    /// A thread has begun to wait. If it has stalled with the GIL, only now can others run Python, so it stalls as long again.
    pub(crate) fn prolong_stall(&mut self, tid: Tid) {
        let thread = &mut self.threads[tid];
        if let Some(Stalled {
            point: Point::Python, position, resumed_ns: Some(resumed_ns), ..
        }) = thread.races.stalled.take()
            && thread.registers.orig_rax == syscalls::Sysno::futex as u64
            && thread.usage.thread_ns - resumed_ns <= HANDS_OVER_NS
        {
            let stall = &mut self.record.stalls()[position];
            let ns = stall.ns;
            stall.ns *= 2;
            self.visit(tid, |visit| visit.hold(ns));
            self.note_stalled_at_site(tid, position);
        }
    }
}
