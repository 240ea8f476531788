//! Waiting for a condition whose changes are announced, so that thousands of tasks can wait at no cost.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Poll, Waker};

use wrack_sim::flow::needs_waking;

use crate::Node;
use crate::node::unless;

/// The tasks that wait for changes of some state.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Signal {
    /// By their tickets, those that are polled only when they are woken.
    sleepers: RefCell<BTreeMap<u64, Waker>>,
    last_ticket: Cell<u64>,
    waiting: Cell<usize>,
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
        self.sleepers.borrow().values().for_each(Waker::wake_by_ref);
    }

    /// Makes tasks check their conditions in order, until one goes on waiting.
    pub fn notify_first(&self) {
        if let Some((_, waker)) = self.sleepers.borrow().first_key_value() {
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
            self.signal.sleepers.borrow_mut().remove(&self.ticket);
            self.signal.notify_first();
        }
    }
}
