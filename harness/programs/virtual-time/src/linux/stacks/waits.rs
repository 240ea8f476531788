//! Where the threads of members stand when a traced run ends, which explains a hang.
//!
//! A stack that a thread already had before the first operation is that of an idle thread.

use wrack_history::sort::OrderBy;
use wrack_history::stack::ThreadGroup;
use wrack_tracee::Tid;

use super::Trace;
use super::naming::Names;
use crate::linux::host::node_of;
use crate::linux::machine::Machine;

#[derive(Default)]
pub struct Waits {
    idle: Vec<Group>,
    last: Vec<Group>,
}

/// A [`ThreadGroup`] whose frames have no names yet.
struct Group {
    host: usize,
    trace: Trace,
    since_ns: Vec<u64>,
}

impl Waits {
    pub fn named(&self, names: &mut Names<'_>) -> Vec<ThreadGroup> {
        let named = |Group { host, trace, since_ns }: &Group| ThreadGroup {
            node: node_of(*host).0,
            since_ns: since_ns.clone(),
            is_idle: self.idle.iter().any(|idle| idle.trace == *trace),
            stack: names.whole(trace),
        };
        self.last.iter().map(named).collect()
    }
}

impl Machine {
    pub(crate) fn note_idle_stacks(&mut self) {
        self.unwinder.waits.idle = self.thread_groups();
    }

    pub(crate) fn note_last_stacks(&mut self) {
        self.unwinder.waits.last = self.thread_groups();
    }

    fn thread_groups(&mut self) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for tid in self.traced_threads() {
            let (trace, thread) = (self.trace_afresh(tid), &self.threads[tid]);
            let (host, since_ns) = (thread.host, thread.wait.since_ns);
            match groups.iter_mut().find(|group| group.host == host && group.trace == trace) {
                Some(group) => group.since_ns.push(since_ns),
                None => groups.push(Group { host, trace, since_ns: vec![since_ns] }),
            }
        }
        groups
    }

    /// The threads of members in a traced run. The one that has been in its call longest is first.
    fn traced_threads(&self) -> Vec<Tid> {
        let is_traced = self.resume_config.is_traced;
        let mut all =
            self.threads.matching(|one| is_traced && !one.is_wrack && self.net.is_member(one.host));
        all.order_by(|tid| self.threads[*tid].wait.since_ns);
        all
    }
}
