//! Gives up on a run whose host never returns to its engine. No engine can interrupt such a host.

use std::panic::resume_unwind;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use wrack_clock::Machine;

const STACK_BYTES: usize = 8 << 20;
/// Looks are counted instead of timed, so that a stop in a debugger or a suspended machine is no stall.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A host may wait this long for a lock that a thread outside the simulation holds.
const BLOCKED_LOOKS_MAX: u32 = 50;
/// A host may compute for this long in one tick.
const LOOKS_MAX: u32 = 200;

/// What the watchdog sees of a run.
#[derive(Clone, Default)]
pub struct Pulse(Arc<Signs>);

#[derive(Default)]
struct Signs {
    now_ns: AtomicU64,
    /// The index of the running host plus 1, or 0.
    host: AtomicUsize,
    machine: OnceLock<Arc<Machine>>,
}

/// A host that has stopped simulated time.
#[derive(Clone, Copy, Debug)]
pub struct Stall {
    /// The index of the host.
    pub host: usize,
    /// The time of the run.
    pub at_ns: u64,
    /// Whether its thread waits. Otherwise it still uses a processor.
    pub is_blocked: bool,
}

impl Pulse {
    pub(crate) fn observe(&self, machine: &Arc<Machine>) {
        let _ = self.0.machine.set(Arc::clone(machine));
    }

    pub(crate) fn tick(&self, now_ns: u64) {
        self.0.now_ns.store(now_ns, Relaxed);
    }

    pub(crate) fn enter(&self, host: Option<usize>) {
        self.0.host.store(host.map_or(0, |host| host + 1), Relaxed);
    }

    fn look(&self) -> Option<Stall> {
        Some(Stall {
            host: self.0.host.load(Relaxed).checked_sub(1)?,
            at_ns: self.0.now_ns.load(Relaxed),
            is_blocked: self.0.machine.get()?.is_blocked(),
        })
    }
}

impl Stall {
    /// What the host with this name did, and what to do instead.
    pub fn describe(&self, host: &str) -> String {
        if self.is_blocked {
            return format!(
                "{host} stopped simulated time by blocking its thread on something that never happens. \
                 Look for a `std::sync` lock that is held across an `await`, a blocking receive, or a `spawn_blocking` task that never ends"
            );
        }
        let seconds = (LOOK_EVERY * LOOKS_MAX).as_secs();
        format!(
            "{host} stopped simulated time: it ran for {seconds} s of real time without reaching an `await` that waits. Look for an endless loop"
        )
    }
}

/// Runs `work` on a new thread, on which a run can [start](crate::start), and waits for it.
///
/// Errors: a host has stalled. Its thread is then left behind.
///
/// # Panics
/// If `work` panics, or the system cannot create a thread.
pub fn watch<R: Send + 'static>(
    work: impl FnOnce(Pulse) -> R + Send + 'static,
) -> Result<R, Stall> {
    crate::seeds::prepare();
    let pulse = Pulse::default();
    let (sender, result) = mpsc::channel();
    let its_pulse = pulse.clone();
    let thread = std::thread::Builder::new()
        .stack_size(STACK_BYTES)
        .spawn(move || drop(sender.send(work(its_pulse))));
    let thread = thread.expect("the system can create a thread");
    let mut last_seen = None;
    let mut looks = 0;
    let mut blocked_looks = 0;
    loop {
        match result.recv_timeout(LOOK_EVERY) {
            Ok(result) => return Ok(result),
            Err(RecvTimeoutError::Disconnected) => {
                resume_unwind(thread.join().expect_err("it has sent no result"))
            }
            Err(RecvTimeoutError::Timeout) => {}
        }
        let stall = pulse.look();
        let seen = stall.map(|stall| (stall.host, stall.at_ns));
        let is_same = std::mem::replace(&mut last_seen, seen) == seen;
        let stall = stall.filter(|_| is_same);
        looks = if stall.is_some() { looks + 1 } else { 0 };
        blocked_looks =
            if stall.is_some_and(|stall| stall.is_blocked) { blocked_looks + 1 } else { 0 };
        if let Some(stall) =
            stall.filter(|_| looks >= LOOKS_MAX || blocked_looks >= BLOCKED_LOOKS_MAX)
        {
            return Err(stall);
        }
    }
}
