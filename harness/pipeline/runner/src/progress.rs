//! How far the long runs of this process have got, for a line of progress. No run reads it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::request::{RunRequest, phases};

/// A run with fewer operations is over before anybody looks.
const OPERATIONS_MIN: u64 = 20_000;

static LAST_NUMBER: AtomicU64 = AtomicU64::new(0);
/// The simulated share of each run that is under way, by its number.
static SHARES: Mutex<BTreeMap<u64, f64>> = Mutex::new(BTreeMap::new());

fn shares() -> MutexGuard<'static, BTreeMap<u64, f64>> {
    SHARES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A run that is under way.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RunProgress {
    /// It differs from the number of every other run.
    pub number: u64,
    /// The part of its load that has been simulated, from 0 to 1.
    pub share: f64,
}

/// The long run that has been under way for the longest time.
pub fn oldest() -> Option<RunProgress> {
    shares().first_key_value().map(|(number, share)| RunProgress { number: *number, share: *share })
}

/// Lists a run until it is dropped.
pub(crate) struct Reporter {
    number: u64,
    length_ns: u64,
}

impl Reporter {
    /// `None` for a short run.
    pub fn new(request: &RunRequest<'_>) -> Option<Self> {
        let length_ns =
            phases(request.scenario).quiet_end_ns.min(request.until_ns.unwrap_or(u64::MAX));
        let is_long = request.scenario.operations_expected() >= OPERATIONS_MIN;
        is_long.then(|| Self { number: LAST_NUMBER.fetch_add(1, Relaxed), length_ns })
    }

    pub fn report(&self, now_ns: u64) {
        shares().insert(self.number, (now_ns as f64 / self.length_ns.max(1) as f64).min(1.0));
    }
}

impl Drop for Reporter {
    fn drop(&mut self) {
        shares().remove(&self.number);
    }
}
