//! When something last happened in a run. In virtual time, Wrack's own threads look at a system less often while nothing
//! does, so that an idle day costs them about a hundred looks.

use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use wrack_history::duration::SECOND;

/// A run is idle after this time without an operation or a disturbance.
const IDLE_AFTER_NS: u64 = 10 * SECOND;
/// A pause is then this fraction of the time for which it has been idle.
const PAUSES_PER_IDLE_TIME: u64 = 10;
/// Elections can follow a disturbance for this long.
const CALM_AFTER_NS: u64 = 15 * SECOND;

pub(crate) struct Activity {
    began: Instant,
    state: Mutex<State>,
    changed: Condvar,
}

/// All times are those of the run.
#[derive(Clone, Copy, Default)]
pub(crate) struct State {
    backs_off: bool,
    has_had_leader: bool,
    active_ns: u64,
    disturbed_ns: Option<u64>,
}

impl State {
    /// The least pause after a look at this time; 0 unless the run was idle then, and still is.
    pub(crate) fn idle_pause_ns(self, at_ns: u64) -> u64 {
        let idle_ns = at_ns.saturating_sub(self.active_ns + IDLE_AFTER_NS);
        if self.backs_off { idle_ns / PAUSES_PER_IDLE_TIME } else { 0 }
    }

    /// Whether nothing has suggested a change of the leader since shortly before this time.
    pub fn is_calm(self, at_ns: u64) -> bool {
        self.backs_off
            && self.has_had_leader
            && self.disturbed_ns.is_none_or(|ns| ns + CALM_AFTER_NS <= at_ns)
    }
}

impl Activity {
    pub fn new(began: Instant) -> Self {
        Self { began, state: Mutex::default(), changed: Condvar::new() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }

    /// Without this, the run is never idle or calm. The start of the system is no disturbance.
    pub(crate) fn allow_backoff(&self) {
        let mut state = self.state();
        (state.backs_off, state.disturbed_ns) = (true, None);
    }

    pub(crate) fn note_leader(&self) {
        self.state().has_had_leader = true;
    }

    /// An operation begins or ends.
    pub fn note_operation(&self) {
        self.note(false);
    }

    /// A fault, a heal, an exit, a start, a change of a role, or an operation with an unknown outcome.
    pub(crate) fn note_disturbance(&self) {
        self.note(true);
    }

    fn note(&self, is_disturbance: bool) {
        let mut state = self.state();
        let now_ns = self.now_ns();
        // A notification is a system call, even if no thread waits.
        if state.idle_pause_ns(now_ns) > 0 || is_disturbance && state.is_calm(now_ns) {
            self.changed.notify_all();
        }
        state.active_ns = now_ns;
        if is_disturbance {
            state.disturbed_ns = Some(now_ns);
        }
    }

    /// The usual pause, or a longer one while the run is idle.
    pub fn pause(&self, usual: Duration) -> Duration {
        usual.max(Duration::from_nanos(self.state().idle_pause_ns(self.now_ns())))
    }

    /// Sleeps until a time of the run, which is computed again when a backoff ends, and after [`Self::wake_all`].
    pub fn sleep_until(&self, due_ns: impl Fn(State) -> u64) {
        let mut state = self.state();
        while let left_ns @ 1.. = due_ns(*state).saturating_sub(self.now_ns()) {
            let woken = self.changed.wait_timeout(state, Duration::from_nanos(left_ns));
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    pub fn wake_all(&self) {
        let _state = self.state();
        self.changed.notify_all();
    }
}

#[cfg(test)]
mod tests {
    use super::{SECOND, State};

    #[test]
    fn an_idle_day_has_few_looks_and_activity_ends_the_backoff() {
        let state = State { backs_off: true, ..State::default() };
        let next = |ns: &u64| Some(ns + state.idle_pause_ns(*ns).max(SECOND));
        let looks = std::iter::successors(Some(0), next).take_while(|ns| *ns < 86_400 * SECOND);
        assert!(looks.count() < 120);
        assert_eq!(State { active_ns: 99 * SECOND, ..state }.idle_pause_ns(90 * SECOND), 0);
        assert_eq!(State::default().idle_pause_ns(90 * SECOND), 0);
    }
}
