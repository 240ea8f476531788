//! Checks keys one by one, in parallel if the history is long, and collects the results in order.
//!
//! Each key has its own budget, so its result depends neither on other keys nor on threads.

#[cfg(feature = "all")]
use rayon::prelude::*;

/// Shorter histories are checked on the calling thread. Most runs of Wrack itself are short, and
/// many of them are checked at once.
const PARALLEL_MIN: usize = 20_000;

/// Applies `work` to every item and returns the results in the order of the items. `operations` is
/// the number of operations in all items together.
pub(super) fn map<T: Sync, R: Send>(
    items: &[T],
    operations: usize,
    work: impl Fn(&T) -> R + Sync + Send,
) -> Vec<R> {
    #[cfg(feature = "all")]
    if items.len() > 1 && operations >= PARALLEL_MIN {
        return items.par_iter().map(work).collect();
    }
    let _ = operations;
    items.iter().map(work).collect()
}
