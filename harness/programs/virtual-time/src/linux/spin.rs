//! Preempts threads that spin.
//!
//! A thread that does not reach a system call is interrupted, and [followed](cycle) step by step.
//! When that happens differs from run to run, so it leaves no trace unless the thread is in a
//! cycle. It would then stay there for ever, so every run finds that cycle. The seed picks a point
//! of it, and there the thread rests while others run. A loop without a cycle takes a second
//! attempt at the run ([`loops`]).
//!
//! The cycle's least rotation gives a start that does not depend on the moment of the interruption.
//! The distance from that start varies, because the loop may hold a lock at some of its points.

mod cycle;
mod loops;

use std::{fs, io};

use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};
use wrack_tracee::{BREAKPOINTS, Registers, Resume, Status, Tid};

use super::machine::Machine;
use super::watchdog::{SPINS_AFTER, Watchdog};
pub use cycle::register_value;
use cycle::{Found, Stepper};
use loops::Breakpoint;
pub use loops::Known;

/// The most instructions that one look follows, which is the longest cycle that is found.
const STEPS_MAX: usize = 20_000;
const STEPS_MIN: usize = 32;
/// A look follows one instruction for this much real time that the thread has computed. That adds
/// about a twentieth to a long computation.
const COMPUTED_NS_PER_STEP: u64 = 400 * MICROSECOND;
/// A thread computes for this long before its first look. Runtimes often compute for a few milliseconds while they start, and a
/// look would take about as long again. So looks come early only after a thread of the run was found in a cycle.
const FIRST_LOOK_NS: u64 = 40 * MILLISECOND;
const EARLY_FIRST_LOOK_NS: u64 = MILLISECOND;
/// A thread rests as long as it has spun before, within these bounds.
const REST_NS_MIN: u64 = 10 * MICROSECOND;
const REST_NS_MAX: u64 = 4 * MILLISECOND;
/// The upper bound is higher for a long cycle, whose steps take real time after each rest.
const REST_NS_PER_STEP: u64 = 40 * MICROSECOND;
/// A thread rests after this many emulated instructions without a system call.
const EMULATED_MAX: u64 = 1_000;
/// A thread that has made this many system calls without a wait rests after each turn.
const BUSY_CALLS_MAX: u64 = 50_000;
const BUSY_REST_NS: u64 = MILLISECOND;

/// How a thread has kept its processor busy.
#[derive(Default)]
pub struct Spin {
    /// The virtual time for which it has rested since its last system call.
    rested_ns: u64,
    /// The instructions that were emulated since that call, or since its last rest.
    emulated: u64,
    /// The number of instructions in its last cycle.
    period: usize,
    /// Whether it rests in that cycle.
    is_in_cycle: bool,
    /// Its system calls since it last waited.
    busy_calls: u64,
    /// One for each known loop.
    breakpoints: [Breakpoint; BREAKPOINTS],
}

impl Spin {
    pub(crate) fn note_wait(&mut self) {
        self.busy_calls = 0;
    }

    /// Whether the thread was preempted since its last system call.
    pub(crate) fn is_preempted(&self) -> bool {
        self.rested_ns > 0
    }
}

impl Machine {
    /// A thread has got to a system call.
    pub(super) fn end_spin(&mut self, tid: Tid) {
        self.note_call_in_loops(tid);
        let spin = &mut self.threads[tid].spin;
        (spin.rested_ns, spin.emulated, spin.is_in_cycle) = (0, 0, false);
        spin.busy_calls += 1;
        spin.breakpoints.iter_mut().for_each(|breakpoint| breakpoint.rounds = 0);
    }

    /// Lets a thread of a program run to its next stop. If it spins, it stops with `SIGSTOP` and
    /// has a stall.
    ///
    /// Errors: it does neither.
    pub(super) fn run_or_preempt(&mut self, tid: Tid, mut signal: i32) -> io::Result<Status> {
        self.set_breakpoints(tid)?;
        let first_look_ns = if self.has_found_cycle { EARLY_FIRST_LOOK_NS } else { FIRST_LOOK_NS };
        let mut watchdog = Watchdog::interrupting_after(first_look_ns);
        // After a rest, it is probably still in its cycle.
        let mut looks = std::mem::take(&mut self.threads[tid].spin.is_in_cycle);
        loop {
            if looks && let Some(status) = self.look(tid, watchdog.computed_ns())? {
                return Ok(status);
            }
            let how = Resume::With(std::mem::take(&mut signal));
            match self.run_to_stop(tid, how, &mut watchdog)? {
                Status::Signal(libc::SIGTRAP) => match self.count_round(tid)? {
                    Some(status) => return Ok(status),
                    None => looks = false,
                },
                status if !watchdog.has_interrupted => return Ok(status),
                Status::Signal(libc::SIGSTOP) => (looks, watchdog.has_interrupted) = (true, false),
                // The pending signal would disturb the call, so the thread takes that first.
                Status::Call => {
                    let own = tid.registers()?;
                    let (rip, rax) = (own.rip - 2, own.orig_rax);
                    tid.set_registers(&Registers { rip, rax, orig_rax: u64::MAX, ..own })?;
                    looks = false;
                }
                status => return Ok(status),
            }
        }
    }

    /// Follows a thread for some instructions, and returns its stop if it has one.
    fn look(&mut self, tid: Tid, computed_ns: u64) -> io::Result<Option<Status>> {
        let earned = (computed_ns / COMPUTED_NS_PER_STEP) as usize;
        let steps = earned.max(self.threads[tid].spin.period).clamp(STEPS_MIN, STEPS_MAX);
        let mut stepper = Stepper::new(self, tid)?;
        match stepper.find_cycle(steps)? {
            Found::Stop(status) => Ok(Some(status)),
            Found::Cycle { period, steps_to_start } => {
                // A fixed point could be one at which it has the lock that another thread needs.
                let host = stepper.machine.threads[tid].host;
                let point = stepper.machine.hosts[host].chance.below(period as u64) as usize;
                let stop = stepper.advance((steps_to_start + point) % period)?;
                drop(stepper);
                self.has_found_cycle = true;
                let spin = &mut self.threads[tid].spin;
                (spin.period, spin.is_in_cycle) = (period, stop.is_none());
                self.let_spinner_rest(tid, REST_NS_MAX.max(period as u64 * REST_NS_PER_STEP));
                Ok(stop.or(Some(Status::Signal(libc::SIGSTOP))))
            }
            Found::Nothing if computed_ns < SPINS_AFTER * SECOND => Ok(None),
            Found::Nothing => {
                drop(stepper);
                self.find_loop(tid).map(Some)
            }
        }
    }

    /// Counts an instruction that was emulated, so that a loop around `rdtsc` lets others run.
    pub(super) fn note_emulated(&mut self, tid: Tid) {
        let thread = &mut self.threads[tid];
        thread.spin.emulated += u64::from(!thread.is_wrack);
        if thread.spin.emulated >= EMULATED_MAX {
            self.let_spinner_rest(tid, REST_NS_MAX);
        }
    }

    /// After a full turn: lets time pass for a thread that polls with system calls.
    pub(super) fn slow_down_if_busy(&mut self, tid: Tid) {
        if self.threads[tid].spin.busy_calls > BUSY_CALLS_MAX {
            self.keep_busy(tid, BUSY_REST_NS);
        }
    }

    fn let_spinner_rest(&mut self, tid: Tid, rest_ns_max: u64) {
        let spin = &mut self.threads[tid].spin;
        let ns = spin.rested_ns.clamp(REST_NS_MIN, rest_ns_max);
        (spin.rested_ns, spin.emulated) = (spin.rested_ns + ns, 0);
        self.keep_busy(tid, ns);
    }

    /// The thread gets no turn for a time, which counts as its processor time.
    fn keep_busy(&mut self, tid: Tid, ns: u64) {
        self.threads[tid].stall_end_ns = self.now + ns;
        self.threads.charge(tid, ns);
    }

    /// `thread 12 (writer) of mongod on n1`.
    pub(super) fn name_thread(&mut self, tid: Tid) -> String {
        let name = fs::read_to_string(format!("/proc/{}/comm", tid.0)).unwrap_or_default();
        let (id, thread) = (self.threads[tid].own_id(), &self.threads[tid]);
        let member = thread.host.checked_sub(1).and_then(|index| self.setup.members.get(index));
        let host = member.map_or("the host of a client", |name| name);
        format!("thread {id} ({}) of {} on {host}", name.trim(), self.record.program_of(thread))
    }
}
