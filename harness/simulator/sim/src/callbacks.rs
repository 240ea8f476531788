//! Watches callbacks of designs from outside: where one panicked, and whether one hangs.

use std::cell::RefCell;
use std::panic;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, Once, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use wrack_history::SmolStr;

use crate::node::{NodeId, place_in_source};

/// How often the running callbacks are inspected.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A process that uses less CPU time between two looks does nothing else.
const IDLE_CPU_TIME: Duration = Duration::from_millis(1);

static RUNS: Mutex<Vec<Weak<Shown>>> = Mutex::new(Vec::new());

/// The part of a run that other threads can read.
struct Shown {
    seed: u64,
    names: Vec<SmolStr>,
    /// A number of the callback, then 16 bits for the node (index plus 1); 0 between callbacks.
    current: AtomicU64,
}

/// The callback that a run is executing.
pub(crate) struct Current {
    shown: Arc<Shown>,
    callbacks: u64,
}

impl Current {
    /// For a run with this seed and nodes with these names.
    pub fn new(seed: u64, names: Vec<SmolStr>) -> Self {
        let shown = Arc::new(Shown { seed, names, current: AtomicU64::new(0) });
        let mut runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner);
        runs.retain(|run| run.strong_count() > 0);
        runs.push(Arc::downgrade(&shown));
        Self { shown, callbacks: 0 }
    }

    #[inline(always)]
    pub fn enter(&mut self, node: NodeId) {
        self.callbacks += 1;
        self.shown.current.store(self.callbacks << 16 | (u64::from(node.0) + 1), Relaxed);
    }

    #[inline(always)]
    pub fn leave(&self) {
        self.shown.current.store(0, Relaxed);
    }

    /// Takes the node whose callback was running, if there was one.
    pub fn take(&self) -> Option<NodeId> {
        node_of(self.shown.current.swap(0, Relaxed))
    }
}

fn node_of(current: u64) -> Option<NodeId> {
    (current as u16).checked_sub(1).map(NodeId)
}

/// Waits until a design's callback has run for this long. Returns the name of its node and the seed of its run.
///
/// `cpu_time` returns the CPU time of the process.
#[expect(clippy::disallowed_methods, reason = "it watches runs from outside, in real time")]
pub fn wait_for_stuck(limit: Duration, cpu_time: impl Fn() -> Duration) -> (SmolStr, u64) {
    let mut known = Vec::<(Weak<Shown>, u64, Duration)>::new();
    loop {
        let before = cpu_time();
        thread::sleep(LOOK_EVERY);
        let step = running_time(cpu_time().saturating_sub(before));
        let runs = RUNS.lock().unwrap_or_else(PoisonError::into_inner).clone();
        known = runs
            .into_iter()
            .filter_map(|run| {
                let current = run.upgrade()?.current.load(Relaxed);
                let same = |(other, before, _): &&(Weak<Shown>, u64, Duration)| {
                    other.ptr_eq(&run) && *before == current && current != 0
                };
                let time =
                    known.iter().find(same).map_or(Duration::ZERO, |(.., time)| *time + step);
                Some((run, current, time))
            })
            .collect();
        let stuck = known.iter().find(|(.., time)| *time >= limit);
        let found = stuck.and_then(|(run, current, _)| {
            let (run, node) = (run.upgrade()?, node_of(*current)?);
            Some((run.names.get(node.index())?.clone(), run.seed))
        });
        if let Some(found) = found {
            return found;
        }
    }
}

/// How long a callback has run between two looks, if the process has used this much CPU time.
///
/// On a busy machine, a callback mostly waits for a core, and that is not its fault. If nothing runs at all, it is blocked.
fn running_time(cpu_time: Duration) -> Duration {
    if cpu_time < IDLE_CPU_TIME { LOOK_EVERY } else { cpu_time.min(LOOK_EVERY) }
}

thread_local! {
    static LAST_PANIC: RefCell<SmolStr> = RefCell::default();
}

/// Records from now on where each thread panicked last.
pub(crate) fn watch_panics() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let place = info.location().map(place_in_source).unwrap_or_default();
            LAST_PANIC.with(|last| *last.borrow_mut() = place);
            before(info);
        }));
    });
}

/// Where this thread panicked last: `src/raft.rs:12`.
pub(crate) fn last_panic() -> SmolStr {
    LAST_PANIC.with(|last| last.borrow().clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_callback_that_does_not_return_is_found() {
        let mut busy = Current::new(1, vec!["busy".into()]);
        let mut stuck = Current::new(7, vec!["n1".into(), "n2".into()]);
        busy.enter(NodeId(0));
        busy.leave();
        stuck.enter(NodeId(1));
        assert_eq!(wait_for_stuck(LOOK_EVERY, || Duration::ZERO), ("n2".into(), 7));
        assert_eq!(stuck.take(), Some(NodeId(1)));
        assert_eq!(stuck.take(), None);
    }

    #[test]
    fn waiting_for_a_core_does_not_count_as_running() {
        let counted =
            [0, 15, 900, 4_000].map(|ms| running_time(Duration::from_millis(ms)).as_millis());
        assert_eq!(counted, [1_000, 15, 900, 1_000]);
    }
}
