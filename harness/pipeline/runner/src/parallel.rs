//! Parallel work whose results are collected in the order of the input.

use rayon::prelude::*;

/// Sets the number of threads; the default is one per core.
///
/// Errors: parallel work has already started, or the threads cannot be created.
pub fn limit(threads: usize) -> Result<(), String> {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(threads);
    pool.build_global().map_err(|error| error.to_string())
}

pub fn threads() -> usize {
    rayon::current_num_threads()
}

/// Maps every item, on all cores, and returns the results in the order of the items.
pub fn map<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync + Send) -> Vec<R> {
    items.par_iter().map(work).collect()
}

/// Does `other` on another core if one is free, and `own` on this thread.
pub fn beside<O: Send, R>(other: impl FnOnce() -> O + Send, own: impl FnOnce() -> R) -> (O, R) {
    let mut of_other = None;
    let of_own = rayon::in_place_scope(|scope| {
        scope.spawn(|_| of_other = Some(other()));
        own()
    });
    (of_other.expect("a scope waits for its work"), of_own)
}

/// Starts work on one of the threads, and does not wait for it.
pub fn spawn(work: impl FnOnce() + Send + 'static) {
    rayon::spawn(work);
}

/// On a worker thread, does one piece of pending work. A worker that only waited for spawned work could wait forever.
pub fn help() {
    rayon::yield_now();
}

/// The maximum number of results that wait in memory.
const CHUNK: usize = 64;

/// Runs every seed on all cores, and passes on the results in the order of the seeds.
///
/// Errors: the first one of `take`.
pub fn try_each<R: Send, E>(
    mut seeds: impl Iterator<Item = u64>,
    run: impl Fn(u64) -> R + Sync + Send,
    mut take: impl FnMut(R) -> Result<(), E>,
) -> Result<(), E> {
    loop {
        let chunk: Vec<u64> = seeds.by_ref().take(CHUNK).collect();
        if chunk.is_empty() {
            return Ok(());
        }
        map(&chunk, |seed| run(*seed)).into_iter().try_for_each(&mut take)?;
    }
}
