//! Makes the order of `select!` follow the seed.
//!
//! tokio seeds each runtime, and each thread, from the keys of `HashMap` and from a counter that the whole process shares.
//! The keys already follow the seed. The counter must not depend on earlier runs, or on runs in other threads.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock};

use crate::context::lock;

static COUNTER: OnceLock<Option<&'static AtomicU32>> = OnceLock::new();

/// Finds tokio's counter. This must not run on the thread of a run, where it would use up keys.
pub(crate) fn prepare() {
    COUNTER.get_or_init(|| {
        wrack_clock::find_counter(|| drop(tokio::runtime::Builder::new_current_thread()))
    });
}

/// Runs `work`, which creates runtimes, with the counter at its initial value.
pub(crate) fn pinned<R>(work: impl FnOnce() -> R) -> R {
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = wrack_clock::outside(|| lock(&TURN));
    if let Some(Some(counter)) = COUNTER.get() {
        counter.store(1, Relaxed);
    }
    work()
}
