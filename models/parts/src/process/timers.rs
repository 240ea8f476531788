//! The timers of a process. An overloaded node has thousands, so they share a few timers of the engine.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::task::{Poll, Waker};

use wrack_sim::FlowContext;
use wrack_sim::flow::Timer;

use crate::message::Message;

/// A deadline, and a number that tells equal deadlines apart.
type TimerId = (u64, u64);

/// The tasks that sleep, by their deadlines on the node's monotonic clock.
#[derive(Default)]
pub struct Timers {
    sleepers: RefCell<BTreeMap<TimerId, Waker>>,
    /// All deadlines up to this time have passed.
    passed_ns: Cell<u64>,
    last_number: Cell<u64>,
}

/// Removes a timer if its wait is cancelled.
struct Sleeping<'a>(&'a Timers, TimerId);

impl Drop for Sleeping<'_> {
    fn drop(&mut self) {
        let Self(timers, id @ (deadline_ns, _)) = *self;
        if timers.passed_ns.get() < deadline_ns {
            timers.sleepers.borrow_mut().remove(&id);
        }
    }
}

impl Timers {
    /// Waits until a time in the future.
    pub fn until(&self, deadline_ns: u64) -> impl Future<Output = ()> {
        let mut sleeping = None;
        poll_fn(move |task| {
            if self.passed_ns.get() >= deadline_ns {
                return Poll::Ready(());
            }
            sleeping.get_or_insert_with(|| {
                self.last_number.update(|number| number + 1);
                let id = (deadline_ns, self.last_number.get());
                self.sleepers.borrow_mut().insert(id, task.waker().clone());
                Sleeping(self, id)
            });
            Poll::Pending
        })
    }
}

/// The timers of the engine that a process has set, the latest deadline first.
pub struct Alarms<'a> {
    cx: &'a FlowContext<Message>,
    set: Vec<(u64, Timer<'a, Message>)>,
}

impl<'a> Alarms<'a> {
    pub fn new(cx: &'a FlowContext<Message>) -> Self {
        Self { cx, set: Vec::new() }
    }

    /// Wakes the tasks whose deadlines have passed, if an alarm has gone off.
    pub fn wake_due(&mut self, timers: &Timers) {
        let count = self.set.len();
        while self.set.pop_if(|(_, alarm)| alarm.has_fired()).is_some() {}
        if self.set.len() == count {
            return;
        }
        timers.passed_ns.set(self.cx.now());
        let mut sleepers = timers.sleepers.borrow_mut();
        while let Some(first) = sleepers.first_entry()
            && first.key().0 <= timers.passed_ns.get()
        {
            first.remove().wake();
        }
    }

    /// Makes sure that an alarm goes off by the earliest deadline.
    pub(crate) fn set_next(&mut self, timers: &Timers) {
        let Some((&(deadline_ns, _), _)) = timers.sleepers.borrow().first_key_value() else {
            return;
        };
        if self.set.last().is_some_and(|(alarm_ns, _)| *alarm_ns <= deadline_ns) {
            return;
        }
        self.set.push((deadline_ns, self.cx.timer(deadline_ns.saturating_sub(self.cx.now()))));
    }
}
