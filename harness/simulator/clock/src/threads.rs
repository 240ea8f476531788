//! Lets the threads of `spawn_blocking` take turns with the thread of the run, so that only one of them runs at a time.
//!
//! Every lock, channel and condition variable of Rust waits on a futex: until a word in memory changes, or a timeout
//! expires. When the thread of the run waits, it runs each helper of the current host that can go on, until that one
//! waits again. Wake-ups are not needed, because the words show who can go on. If nobody can, the host's clock advances
//! to the next timeout.

use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::HostClock;

/// A thread of tokio sets its name a few microseconds after it has started.
const NAMING_MAX: Duration = Duration::from_secs(1);
/// A host that waits only for its helpers, and for longer than this, is left to the watchdog.
const HELPERS_WAIT_NS_MAX: u64 = 60_000_000_000;

#[derive(Default)]
pub(crate) struct Threads {
    helpers: Mutex<Vec<Helper>>,
    changed: Condvar,
    has_helpers: AtomicBool,
    pub is_blocked: AtomicBool,
}

struct Helper {
    host: usize,
    state: State,
}

#[derive(Clone, Copy)]
enum State {
    Created,
    /// It runs freely, and has not yet shown whether it belongs to tokio.
    Unnamed,
    Waiting(Wait),
    Running,
    Ended,
    /// It does not belong to tokio.
    Foreign,
}

/// What a thread waits for.
#[derive(Clone, Copy)]
pub(crate) struct Wait {
    /// A word that must differ from this value. It lives until the wait ends.
    pub word: Option<(&'static AtomicU32, u32)>,
    /// A time on the host's monotonic clock.
    pub deadline_ns: Option<u64>,
}

impl Wait {
    pub fn has_changed(self) -> bool {
        self.word.is_some_and(|(word, value)| word.load(SeqCst) != value)
    }

    fn is_over(self, clock: &HostClock) -> bool {
        self.has_changed() || self.deadline_ns.is_some_and(|ns| ns <= clock.monotonic_ns())
    }
}

type Helpers<'a> = MutexGuard<'a, Vec<Helper>>;

impl Threads {
    fn lock(&self) -> Helpers<'_> {
        self.helpers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set(&self, helper: usize, state: State) -> Helpers<'_> {
        let mut helpers = self.lock();
        helpers[helper].state = state;
        self.changed.notify_all();
        helpers
    }

    fn wait_while<'a>(
        &self,
        helpers: Helpers<'a>,
        helper: usize,
        condition: fn(State) -> bool,
    ) -> Helpers<'a> {
        let waited = self.changed.wait_while(helpers, |helpers| condition(helpers[helper].state));
        waited.unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers a thread that is about to be created, and returns its number.
    pub fn add(&self, host: usize) -> usize {
        let mut helpers = self.lock();
        helpers.push(Helper { host, state: State::Created });
        self.has_helpers.store(true, Relaxed);
        helpers.len() - 1
    }

    /// Waits until a new thread has shown whether it belongs to tokio, and returns that.
    pub fn is_of_tokio(&self, helper: usize) -> bool {
        let helpers = self.wait_while(self.lock(), helper, |state| matches!(state, State::Created));
        let is_unnamed =
            |helpers: &mut Vec<Helper>| matches!(helpers[helper].state, State::Unnamed);
        let waited = self.changed.wait_timeout_while(helpers, NAMING_MAX, is_unnamed);
        let (mut helpers, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let is_of_tokio = matches!(helpers[helper].state, State::Waiting(_));
        if !is_of_tokio {
            helpers[helper].state = State::Foreign;
        }
        is_of_tokio
    }

    pub fn begin(&self, helper: usize) {
        drop(self.set(helper, State::Unnamed));
    }

    pub fn end(&self, helper: usize) {
        drop(self.set(helper, State::Ended));
    }

    /// Makes a new thread wait for its first turn. Returns false if its creator has given up on it.
    pub fn enlist(&self, helper: usize) -> bool {
        let mut helpers = self.lock();
        if !matches!(helpers[helper].state, State::Unnamed) {
            return false;
        }
        helpers[helper].state = State::Waiting(Wait { word: None, deadline_ns: Some(0) });
        self.changed.notify_all();
        drop(self.wait_while(helpers, helper, |state| !matches!(state, State::Running)));
        true
    }

    /// Ends the turn of a helper, and waits for its next one.
    pub fn wait_as_helper(&self, helper: usize, wait: Wait) {
        let helpers = self.set(helper, State::Waiting(wait));
        drop(self.wait_while(helpers, helper, |state| !matches!(state, State::Running)));
    }

    /// Waits on the thread of the run. Returns false if only a thread outside the simulation can end the wait.
    pub fn wait_as_host(&self, host: usize, clock: &HostClock, wait: Wait) -> bool {
        let limit_ns = clock.monotonic_ns() + HELPERS_WAIT_NS_MAX;
        loop {
            let next_ns = self.run_helpers(host, clock);
            if wait.is_over(clock) {
                return true;
            }
            let next_ns = next_ns.filter(|ns| wait.deadline_ns.is_some() || *ns < limit_ns);
            match next_ns.into_iter().chain(wait.deadline_ns).min() {
                Some(ns) => clock.advance_to(ns),
                None => return false,
            }
        }
    }

    /// Runs the helpers of a host until all of them wait, and returns the end of the first sleep among them.
    fn run_helpers(&self, host: usize, clock: &HostClock) -> Option<u64> {
        if !self.has_helpers.load(Relaxed) {
            return None;
        }
        let wait_of = |helper: &Helper| match helper.state {
            State::Waiting(wait) if helper.host == host => Some(wait),
            _ => None,
        };
        let mut helpers = self.lock();
        while let Some(next) = helpers
            .iter()
            .position(|helper| wait_of(helper).is_some_and(|wait| wait.is_over(clock)))
        {
            helpers[next].state = State::Running;
            self.changed.notify_all();
            helpers = self.wait_while(helpers, next, |state| matches!(state, State::Running));
        }
        // An idle helper also has a timeout. Skipping to it would turn any contention for a global lock into a jump in time.
        let sleeps = helpers.iter().filter_map(wait_of).filter(|wait| wait.word.is_none());
        sleeps.filter_map(|wait| wait.deadline_ns).min()
    }

    pub fn has_sleeper(&self) -> bool {
        self.lock()
            .iter()
            .any(|helper| matches!(helper.state, State::Waiting(Wait { word: None, .. })))
    }
}
