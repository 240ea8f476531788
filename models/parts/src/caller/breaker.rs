//! A circuit breaker.
//!
//! Source: Nygard, Release It!, 2007; the count-based sliding window is that of Resilience4j.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use wrack_architecture::Breaker;

use crate::process::Process;

/// The state of a circuit breaker. One without settings never opens.
pub struct BreakerState {
    settings: Option<Breaker>,
    /// Whether each of the latest attempts has failed, the oldest first.
    latest: RefCell<VecDeque<bool>>,
    failures: Cell<u32>,
    /// While it is open: when it lets the next trial through.
    next_trial_ns: Cell<Option<u64>>,
}

/// The permission for one attempt.
#[derive(Clone, Copy)]
pub struct Pass {
    /// Whether the attempt decides if an open breaker closes.
    pub is_trial: bool,
}

impl BreakerState {
    pub fn new(settings: Option<Breaker>) -> Self {
        Self {
            settings,
            latest: RefCell::default(),
            failures: Cell::new(0),
            next_trial_ns: Cell::new(None),
        }
    }

    /// Whether it would admit an attempt now.
    pub(crate) fn would_admit(&self, process: &Process<'_>) -> bool {
        self.next_trial_ns.get().is_none_or(|trial_ns| process.now() >= trial_ns)
    }

    pub(crate) fn is_open(&self) -> bool {
        self.next_trial_ns.get().is_some()
    }

    /// Admits an attempt, unless the breaker is open and no trial is due.
    pub fn admit(&self, process: &Process<'_>) -> Option<Pass> {
        if !self.would_admit(process) {
            return None;
        }
        if self.settings.is_some_and(|settings| !settings.has_trial) {
            self.next_trial_ns.set(None);
        }
        let is_trial = self.next_trial_ns.get().is_some();
        if is_trial {
            self.open(process);
        }
        Some(Pass { is_trial })
    }

    /// Records the outcome of an attempt. Returns whether that has opened the breaker, which `may_open` can prevent.
    pub fn record(
        &self,
        process: &Process<'_>,
        pass: Pass,
        is_ok: bool,
        may_open: impl FnOnce() -> bool,
    ) -> bool {
        let Some(settings) = self.settings else { return false };
        if self.next_trial_ns.get().is_some() {
            // Attempts from before it opened say nothing new.
            match (pass.is_trial, is_ok) {
                (true, true) => self.next_trial_ns.set(None),
                (true, false) => self.open(process),
                (false, _) => {}
            }
            return false;
        }
        let mut latest = self.latest.borrow_mut();
        latest.push_back(!is_ok);
        let is_full = latest.len() > settings.window as usize;
        let forgets_failure = is_full && latest.pop_front() == Some(true);
        self.failures.update(|failures| failures + u32::from(!is_ok) - u32::from(forgets_failure));
        let [failures, calls] = [u64::from(self.failures.get()), latest.len() as u64];
        let has_enough = failures >= settings.failures.into() && calls >= settings.calls_min.into();
        if !has_enough
            || failures * 1_000_000 < calls * u64::from(settings.share_per_million)
            || !may_open()
        {
            return false;
        }
        latest.clear();
        self.failures.set(0);
        self.open(process);
        true
    }

    fn open(&self, process: &Process<'_>) {
        let open_ns = self.settings.map_or(0, |settings| settings.open_ns);
        self.next_trial_ns.set(Some(process.now().saturating_add(open_ns)));
    }
}
