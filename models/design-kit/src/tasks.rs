//! The tasks of one handler. An event costs the same, however many of them wait for a timer, an answer or a lock.
//!
//! The oldest tasks are polled after each event, which is fastest while there are few. The others have a waker each.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::task::{Context, Wake, Waker};

use smallvec::SmallVec;

use crate::node::Task;

/// The number of tasks that need no waker.
const OLDEST_MAX: usize = 32;

/// Tasks, which are polled in the order of their arrival.
#[derive(Default)]
pub(crate) struct Tasks<'a> {
    oldest: SmallVec<Task<'a>, 2>,
    backlog: Option<Box<Executor<'a>>>,
}

/// Tasks that are polled only when they are woken, or if they have stored their waker nowhere.
#[derive(Default)]
pub struct Executor<'a> {
    /// A task stays in its slot, and leaves its waker to the next one.
    slots: Vec<Slot<'a>>,
    free: Vec<usize>,
    /// The slots to poll after the next event.
    awake: Vec<usize>,
    /// Empty between two polls. It only saves an allocation.
    due: Vec<usize>,
    woken: Arc<Link>,
    last_number: u64,
}

struct Slot<'a> {
    task: Option<Task<'a>>,
    /// The task's position in the order of arrival.
    number: u64,
    alarm: Arc<Alarm>,
    waker: Waker,
}

/// A link in the list of the sleeping tasks that were woken: a slot plus 1, or 0 at the end.
///
/// A waker must be `Sync`, although a node has one thread. So these atomics are only loaded and stored, which costs nothing.
#[derive(Default)]
struct Link(AtomicUsize);

#[derive(Default)]
struct Alarm {
    slot: usize,
    has_rung: AtomicBool,
    is_asleep: AtomicBool,
    first: Arc<Link>,
    next: Link,
}

impl<'a> Tasks<'a> {
    pub fn push(&mut self, task: Task<'a>) {
        if self.oldest.len() < OLDEST_MAX && !self.has_backlog() {
            self.oldest.push(task);
        } else {
            self.backlog.get_or_insert_default().push(task);
        }
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.oldest.is_empty() && !self.has_backlog()
    }

    #[inline]
    pub fn has_backlog(&self) -> bool {
        self.backlog.is_some()
    }

    /// Polls each task that may be able to go on, once.
    pub fn poll(&mut self, context: &mut Context<'_>) {
        if !self.oldest.is_empty() {
            self.oldest.retain_mut(|task| task.as_mut().poll(context).is_pending());
        }
        let Some(backlog) = &mut self.backlog else { return };
        backlog.poll();
        if backlog.free.len() == backlog.slots.len() {
            self.backlog = None;
        }
    }
}

impl<'a> Executor<'a> {
    /// Adds a task.
    pub fn push(&mut self, task: Task<'a>) {
        let position = self.free.pop().unwrap_or_else(|| {
            self.slots.push(Slot::new(self.slots.len(), &self.woken));
            self.slots.len() - 1
        });
        let slot = &mut self.slots[position];
        if slot.has_shared_waker() {
            *slot = Slot::new(position, &self.woken);
        }
        self.last_number += 1;
        slot.number = self.last_number;
        slot.task = Some(task);
        self.awake.push(position);
    }

    /// Polls the tasks that are awake, and then those that they wake.
    pub fn poll(&mut self) {
        let mut due = std::mem::replace(&mut self.awake, std::mem::take(&mut self.due));
        loop {
            let mut woken = self.woken.take();
            while let Some(position) = woken {
                due.push(position);
                woken = self.slots[position].alarm.next.take();
            }
            if due.is_empty() {
                self.due = due;
                return;
            }
            due.sort_unstable_by_key(|position| self.slots[*position].number);
            due.drain(..).for_each(|position| self.poll_one(position));
        }
    }

    fn poll_one(&mut self, position: usize) {
        let slot = &mut self.slots[position];
        slot.alarm.has_rung.store(false, Relaxed);
        let task = slot.task.as_mut().expect("only a slot with a task is due");
        if task.as_mut().poll(&mut Context::from_waker(&slot.waker)).is_ready() {
            slot.task = None;
            self.free.push(position);
        } else if slot.alarm.has_rung.load(Relaxed) || !slot.has_shared_waker() {
            // A future that stores no waker relies on being polled.
            self.awake.push(position);
        } else {
            slot.alarm.is_asleep.store(true, Relaxed);
        }
    }
}

impl Slot<'_> {
    fn new(slot: usize, first: &Arc<Link>) -> Self {
        let alarm = Arc::new(Alarm { slot, first: Arc::clone(first), ..Alarm::default() });
        Self { task: None, number: 0, waker: Arc::clone(&alarm).into(), alarm }
    }

    fn has_shared_waker(&self) -> bool {
        Arc::strong_count(&self.alarm) > 2
    }
}

impl Link {
    fn set(&self, slot: Option<usize>) {
        self.0.store(slot.map_or(0, |slot| slot + 1), Relaxed);
    }

    fn take(&self) -> Option<usize> {
        let slot = self.0.load(Relaxed).checked_sub(1);
        self.set(None);
        slot
    }
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.has_rung.store(true, Relaxed);
        if self.is_asleep.load(Relaxed) {
            self.is_asleep.store(false, Relaxed);
            self.next.set(self.first.take());
            self.first.set(Some(self.slot));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::collections::BTreeMap;
    use std::future::poll_fn;
    use std::task::Poll;

    use super::*;

    #[test]
    fn a_backlog_is_polled_in_order_where_it_is_woken_or_has_no_waker() {
        let (polled, wakers) = (&RefCell::new(Vec::new()), &RefCell::new(BTreeMap::new()));
        let mut tasks = Tasks::default();
        for number in 0..1_000 {
            tasks.push(Box::pin(poll_fn(move |task| {
                polled.borrow_mut().push(number);
                wakers.borrow_mut().extend((number != 500).then(|| (number, task.waker().clone())));
                Poll::Pending
            })));
        }
        let mut poll = || {
            tasks.poll(&mut Context::from_waker(Waker::noop()));
            polled.take()
        };
        assert_eq!(poll().len(), 1_000);
        [900, 100].iter().for_each(|number| wakers.borrow()[number].wake_by_ref());
        assert_eq!(poll()[OLDEST_MAX..], [100, 500, 900]);
        assert_eq!(poll()[OLDEST_MAX..], [500]);
    }

    #[test]
    fn the_waker_of_a_finished_task_does_not_wake_its_successor() {
        let (polls, wakers) = (&RefCell::new(0), &RefCell::new(Vec::new()));
        let mut tasks = Executor::default();
        for outcome in [Poll::Ready(()), Poll::Pending] {
            tasks.push(Box::pin(poll_fn(move |task| {
                *polls.borrow_mut() += 1;
                wakers.borrow_mut().push(task.waker().clone());
                outcome
            })));
            tasks.poll();
        }
        for (waker, expected) in [(0, 2), (1, 3)] {
            wakers.borrow()[waker].wake_by_ref();
            tasks.poll();
            assert_eq!(*polls.borrow(), expected);
        }
    }
}
