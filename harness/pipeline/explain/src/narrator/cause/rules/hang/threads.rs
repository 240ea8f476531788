//! Separates the threads that can be stuck from those that only wait for work.

use std::collections::BTreeMap;

use wrack_history::stack::{Frame, ThreadGroup};
use wrack_plain_text::stack;

/// Memory allocators have background threads, which sleep in different places from time to time.
const ALLOCATORS: [&str; 3] = ["libjemalloc", "libmimalloc", "libtcmalloc"];
/// The main function of jemalloc's background threads, for programs that link it statically.
const JEMALLOC_THREAD: &str = "background_thread_entry";

/// The threads in the program's own code that are not idle. Groups whose stacks are shown alike are one.
pub fn busy(threads: &[ThreadGroup]) -> Vec<ThreadGroup> {
    let mut groups: BTreeMap<_, ThreadGroup> = BTreeMap::new();
    for group in threads.iter().filter(|group| !group.is_idle && runs_own_code(group)) {
        let shown = (group.node, group.stack.call.clone(), stack::excerpt(&group.stack));
        let empty = || ThreadGroup { since_ns: Vec::new(), ..group.clone() };
        let since_ns = &mut groups.entry(shown).or_insert_with(empty).since_ns;
        since_ns.extend(&group.since_ns);
        since_ns.sort_unstable();
    }
    groups.into_values().collect()
}

fn runs_own_code(group: &ThreadGroup) -> bool {
    let is_allocator = |frame: &Frame| ALLOCATORS.iter().any(|name| frame.code.starts_with(name));
    let frames = &group.stack.frames;
    frames.iter().any(|frame| frame.is_own && !is_allocator(frame))
        && frames.iter().all(|frame| frame.function != JEMALLOC_THREAD)
}

/// Whether the threads wait in the system call in which event loops wait for work.
pub(crate) fn awaits_events(group: &ThreadGroup) -> bool {
    group.stack.call.starts_with("epoll_")
}
