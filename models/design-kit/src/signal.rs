//! Waiting for a condition whose changes are announced, so that thousands of tasks can wait at no cost.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Poll, Waker};

use wrack_sim::flow::needs_waking;

use crate::Node;
use crate::node::unless;

/// The tasks that wait for changes of some state.
#[derive(Debug, Default)]
pub struct Signal {
    sleepers: RefCell<Sleepers>,
    last_ticket: Cell<u64>,
    waiting: Cell<usize>,
}

/// The tasks that are polled only when they are woken, in the order of their tickets.
///
/// Tasks join near the back and mostly leave near the front. A task that leaves elsewhere leaves a gap, so that nothing moves.
#[derive(Debug, Default)]
struct Sleepers {
    /// The first entry is never a gap.
    entries: VecDeque<(u64, Option<Waker>)>,
    gaps: usize,
}

impl Sleepers {
    fn insert(&mut self, ticket: u64, waker: Waker) {
        if self.entries.back().is_none_or(|(last, _)| *last < ticket) {
            return self.entries.push_back((ticket, Some(waker)));
        }
        self.entries.insert(self.position(ticket), (ticket, Some(waker)));
    }

    fn remove(&mut self, ticket: u64) {
        let position = self.position(ticket);
        self.entries[position].1 = None;
        self.gaps += 1;
        while self.entries.pop_front_if(|(_, waker)| waker.is_none()).is_some() {
            self.gaps -= 1;
        }
        if 2 * self.gaps > self.entries.len() {
            self.entries.retain(|(_, waker)| waker.is_some());
            self.gaps = 0;
        }
    }

    fn position(&self, ticket: u64) -> usize {
        self.entries.partition_point(|(other, _)| *other < ticket)
    }

    fn wakers(&self) -> impl Iterator<Item = &Waker> {
        self.entries.iter().filter_map(|(_, waker)| waker.as_ref())
    }
}

/// The place of a task among those that wait.
struct Place<'a> {
    signal: &'a Signal,
    ticket: u64,
    /// Whether it is among the sleepers.
    is_asleep: bool,
}

impl Signal {
    /// As [`Node::until`]. The task that makes the condition true must [notify](Self::notify_all).
    pub async fn until(&self, node: &Node, condition: impl Fn() -> bool) {
        self.wait_for(|has_waited| node.poll_condition(condition(), has_waited)).await;
    }

    /// The same for a task of an [`Executor`](crate::Executor), which needs no node.
    pub async fn wait(&self, condition: impl Fn() -> bool) {
        self.wait_for(|_| if condition() { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    fn wait_for(&self, check: impl Fn(bool) -> Poll<()>) -> impl Future<Output = ()> {
        let mut place = None;
        poll_fn(move |task| {
            let polled = check(place.is_some());
            if polled.is_pending() {
                let place = place.get_or_insert_with(|| self.enter());
                // A task keeps its waker for life.
                if !place.is_asleep && needs_waking(task.waker()) {
                    place.is_asleep = true;
                    self.sleepers.borrow_mut().insert(place.ticket, task.waker().clone());
                }
            }
            polled
        })
    }

    /// As [`Node::during`]. The task that makes the condition false must notify.
    pub async fn during<T>(
        &self,
        node: &Node,
        condition: impl Fn() -> bool,
        future: Pin<&mut impl Future<Output = T>>,
    ) -> Option<T> {
        unless(pin!(self.until(node, || !condition())), future).await
    }

    /// Makes all tasks check their conditions.
    pub fn notify_all(&self) {
        self.sleepers.borrow().wakers().for_each(Waker::wake_by_ref);
    }

    /// Makes tasks check their conditions in order, until one goes on waiting.
    pub fn notify_first(&self) {
        if let Some(waker) = self.sleepers.borrow().wakers().next() {
            waker.wake_by_ref();
        }
    }

    /// The number of tasks that wait.
    pub fn waiting(&self) -> usize {
        self.waiting.get()
    }

    fn enter(&self) -> Place<'_> {
        self.waiting.update(|count| count + 1);
        self.last_ticket.update(|ticket| ticket + 1);
        Place { signal: self, ticket: self.last_ticket.get(), is_asleep: false }
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.signal.waiting.update(|count| count - 1);
        if self.is_asleep {
            self.signal.sleepers.borrow_mut().remove(self.ticket);
            self.signal.notify_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn sleepers_are_a_sorted_set(toggled in prop::collection::vec(0..24_u64, 0..200)) {
            let mut sleepers = Sleepers::default();
            let mut expected = BTreeSet::new();
            let mut gone = BTreeSet::new();
            for ticket in toggled {
                if expected.remove(&ticket) {
                    sleepers.remove(ticket);
                    gone.insert(ticket);
                } else if !gone.contains(&ticket) {
                    sleepers.insert(ticket, Waker::noop().clone());
                    expected.insert(ticket);
                }
                let asleep = sleepers.entries.iter().filter(|(_, waker)| waker.is_some());
                prop_assert!(asleep.map(|(ticket, _)| ticket).eq(&expected));
                prop_assert!(sleepers.entries.len() <= 2 * expected.len());
            }
        }
    }
}
