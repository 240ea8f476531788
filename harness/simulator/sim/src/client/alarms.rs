//! One timer of a client, shared by all its sessions.

use std::collections::VecDeque;

use smallvec::SmallVec;

use super::ClientTimer;
use crate::node::Context;

/// At most one alarm for each session. The timer is armed for the earliest.
pub(super) struct Alarms {
    timer: ClientTimer,
    /// Times on the client's clock with their sessions, ascending. Nearly all changes are near one of the ends.
    queue: VecDeque<(u64, usize)>,
    /// The time of each session's alarm.
    due_ns: SmallVec<Option<u64>, 2>,
}

impl Alarms {
    pub fn new(timer: ClientTimer) -> Self {
        Self { timer, queue: VecDeque::new(), due_ns: SmallVec::new() }
    }

    /// Sets or moves the alarm of a session.
    pub fn set<M>(&mut self, session: usize, after_ns: u64, cx: &mut Context<'_, M, ClientTimer>) {
        let left = self.remove(session);
        let place = self.insert(session, cx.now().saturating_add(after_ns));
        if left == Some(0) || place == 0 {
            self.arm(cx);
        }
    }

    /// Removes the alarm of a session, if it has one.
    pub fn clear<M>(&mut self, session: usize, cx: &mut Context<'_, M, ClientTimer>) {
        if !self.queue.is_empty() && self.remove(session) == Some(0) {
            self.arm(cx);
        }
    }

    /// Removes the alarm for which the timer has fired, and returns its session.
    pub fn take_first<M>(&mut self, cx: &mut Context<'_, M, ClientTimer>) -> Option<usize> {
        let (_, session) = *self.queue.front()?;
        self.clear(session, cx);
        Some(session)
    }

    fn arm<M>(&self, cx: &mut Context<'_, M, ClientTimer>) {
        match self.queue.front() {
            Some((due_ns, _)) => cx.arm(self.timer, due_ns.saturating_sub(cx.now())),
            None => cx.disarm(self.timer),
        }
    }

    /// Returns its place in the queue.
    fn insert(&mut self, session: usize, due_ns: u64) -> usize {
        if self.due_ns.len() <= session {
            self.due_ns.resize(session + 1, None);
        }
        self.due_ns[session] = Some(due_ns);
        let place = self.queue.partition_point(|alarm| *alarm < (due_ns, session));
        self.queue.insert(place, (due_ns, session));
        place
    }

    /// Returns the place that it had in the queue.
    fn remove(&mut self, session: usize) -> Option<usize> {
        let due_ns = self.due_ns.get_mut(session)?.take()?;
        let place = self.queue.partition_point(|alarm| *alarm < (due_ns, session));
        self.queue.remove(place);
        // An empty queue starts again at the front of its buffer, which is still in the cache.
        if self.queue.is_empty() {
            self.queue.clear();
        }
        Some(place)
    }
}
