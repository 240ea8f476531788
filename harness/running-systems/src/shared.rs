//! The state that the threads of a run share: the clock, the recorder, and the tally of answers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use wrack_sim::Recorder;

use crate::tally::Tally;

pub(crate) struct Shared {
    pub began: Instant,
    recorder: Mutex<Recorder>,
    tally: Mutex<Tally>,
    is_quiet: AtomicBool,
    is_over: AtomicBool,
}

impl Shared {
    /// Starts the clock of the run.
    pub fn new(recorder: Recorder) -> Self {
        let (tally, is_quiet, is_over) = Default::default();
        Self { began: Instant::now(), recorder: Mutex::new(recorder), tally, is_quiet, is_over }
    }

    /// Nanoseconds since the run began.
    pub fn now_ns(&self) -> u64 {
        self.began.elapsed().as_nanos() as u64
    }

    /// Calls `record` with the current time. The recorder is locked before the clock is read, so events are recorded in
    /// the order of their times.
    pub fn record<T>(&self, record: impl FnOnce(&mut Recorder, u64) -> T) -> T {
        let mut recorder = self.lock();
        let now_ns = self.now_ns();
        record(&mut recorder, now_ns)
    }

    pub fn lock(&self) -> MutexGuard<'_, Recorder> {
        self.recorder.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn tally(&self) -> MutexGuard<'_, Tally> {
        self.tally.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Signals that all faults are healed and all clients have stopped.
    pub fn quieten(&self) {
        self.is_quiet.store(true, Ordering::Relaxed);
    }

    pub fn is_quiet(&self) -> bool {
        self.is_quiet.load(Ordering::Relaxed)
    }

    /// Signals all threads of the run to stop.
    pub fn end(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    pub fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }
}
