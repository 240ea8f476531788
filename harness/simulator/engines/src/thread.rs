//! One new thread for each run.

use std::panic::resume_unwind;

/// Stack size. Runs need no more, but checkers that run on the same thread may be recursive.
const STACK_BYTES: usize = 8 << 20;

/// Runs `work` on a new thread, and waits for it.
///
/// The runtimes keep state in thread-locals: tokio's random seed, madsim's hash keys, and the
/// current simulation. On a new thread a run cannot see the state of an earlier one. The caller
/// waits meanwhile, so the thread adds no concurrency.
///
/// # Panics
/// If `work` panics, or the system cannot create a thread.
pub fn alone<R: Send>(work: impl FnOnce() -> R + Send) -> R {
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
        let thread = thread.spawn_scoped(scope, work).expect("the system can create a thread");
        match thread.join() {
            Ok(result) => result,
            Err(panic) => resume_unwind(panic),
        }
    })
}
