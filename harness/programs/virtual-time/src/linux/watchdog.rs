//! Notices a thread that does not stop. It goes by the real processor time of the thread, so a busy
//! machine alone does not alarm it.

use std::{fs, io};

use wrack_history::duration::SECOND;
use wrack_tracee::{ProcessorTime, TICK, Tid};

use super::calls::name_of;
use super::machine::Machine;

/// A run is given up if a thread computes for this many seconds, and cannot be preempted.
pub(crate) const SPINS_AFTER: u64 = 10;
/// A run is given up if a thread waits in the kernel for this many seconds.
const STUCK_AFTER: u64 = 20;
const TICKS_PER_SECOND: u64 = SECOND / TICK.as_nanos() as u64;

/// Watches one thread from the time at which it is resumed.
#[derive(Default)]
pub struct Watchdog {
    /// The processor time at the first tick.
    first: Option<ProcessorTime>,
    /// What has been added to that.
    computed_ns: u64,
    /// When that reaches this, the thread is interrupted.
    interrupts_at_ns: Option<u64>,
    /// Whether the thread has been interrupted, and has not stopped for that yet.
    pub has_interrupted: bool,
    ticks: u64,
    seconds_asleep: u64,
}

impl Watchdog {
    /// One that interrupts the thread after this processor time, and then each time that it has doubled.
    pub(crate) fn interrupting_after(ns: u64) -> Self {
        Self { interrupts_at_ns: Some(ns), ..Self::default() }
    }

    pub(crate) fn computed_ns(&self) -> u64 {
        self.computed_ns
    }

    /// Errors: the run must be given up.
    pub fn tick(&mut self, machine: &mut Machine, tid: Tid) -> io::Result<()> {
        let time = machine.threads[tid].pid.processor_time();
        let first = *self.first.get_or_insert(time);
        self.computed_ns = time.total_ns.saturating_sub(first.total_ns);
        // A signal could cut short the call before which it was resumed.
        let has_left_kernel = time.user_ns > first.user_ns;
        match self.interrupts_at_ns {
            Some(at_ns) if has_left_kernel && self.computed_ns >= at_ns => {
                self.interrupts_at_ns = Some((2 * self.computed_ns).min(SPINS_AFTER * SECOND));
                self.has_interrupted = true;
                tid.interrupt()?;
            }
            _ if self.computed_ns >= SPINS_AFTER * SECOND => {
                let thread = machine.name_thread(tid);
                let why = format!("{thread} has computed for {SPINS_AFTER} s without a stop");
                return Err(io::Error::other(why));
            }
            _ => {}
        }
        self.ticks += 1;
        if self.ticks.is_multiple_of(TICKS_PER_SECOND) {
            self.check_sleep(machine, tid)
        } else {
            Ok(())
        }
    }

    fn check_sleep(&mut self, machine: &mut Machine, tid: Tid) -> io::Result<()> {
        let read = |name: &str| fs::read_to_string(format!("/proc/{0}/task/{0}/{name}", tid.0));
        let [status, call] = ["stat", "syscall"].map(|name| read(name).unwrap_or_default());
        let state = status.rsplit(')').next().unwrap_or_default().split_whitespace().next();
        self.seconds_asleep += u64::from(!matches!(state, Some("R" | "D")));
        if self.seconds_asleep < STUCK_AFTER {
            return Ok(());
        }
        let number = call.split(' ').next().and_then(|number| number.parse().ok());
        let (thread, call) =
            (machine.name_thread(tid), number.map_or("an unknown call".into(), name_of));
        Err(io::Error::other(format!("{thread} waits in {call}, which has no model for that")))
    }
}
