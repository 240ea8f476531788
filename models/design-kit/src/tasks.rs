//! The tasks of one handler. An event costs the same, however many of them wait for a timer, an answer or a lock.
//!
//! The oldest tasks are polled after each event, which is fastest while there are few. The others have a waker each.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::task::{Context, Wake, Waker};

use rustc_hash::FxHashMap;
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
    awake: Vec<Entry<'a>>,
    asleep: FxHashMap<u64, Entry<'a>>,
    /// Empty between two polls. It only saves an allocation.
    due: Vec<Entry<'a>>,
    woken: Woken,
    last_number: u64,
}

struct Entry<'a> {
    task: Task<'a>,
    alarm: Arc<Alarm>,
    waker: Waker,
}

/// The numbers of sleeping tasks that were woken. A waker must be `Sync`, although a node has one thread.
type Woken = Arc<Mutex<Vec<u64>>>;

struct Alarm {
    number: u64,
    has_rung: AtomicBool,
    is_asleep: AtomicBool,
    woken: Woken,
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
        if backlog.awake.is_empty() && backlog.asleep.is_empty() {
            self.backlog = None;
        }
    }
}

impl<'a> Executor<'a> {
    /// Adds a task.
    pub fn push(&mut self, task: Task<'a>) {
        self.last_number += 1;
        let (has_rung, is_asleep) = Default::default();
        let alarm = Arc::new(Alarm {
            number: self.last_number,
            has_rung,
            is_asleep,
            woken: Arc::clone(&self.woken),
        });
        self.awake.push(Entry { task, waker: Arc::clone(&alarm).into(), alarm });
    }

    /// Polls the tasks that are awake, and then those that they wake.
    pub fn poll(&mut self) {
        let mut due = std::mem::replace(&mut self.awake, std::mem::take(&mut self.due));
        loop {
            let mut woken = self.woken.lock().expect("no task runs under this lock");
            due.extend(woken.drain(..).filter_map(|number| self.asleep.remove(&number)));
            drop(woken);
            if due.is_empty() {
                self.due = due;
                return;
            }
            due.sort_unstable_by_key(|entry| entry.alarm.number);
            due.drain(..).for_each(|entry| self.poll_one(entry));
        }
    }

    fn poll_one(&mut self, mut entry: Entry<'a>) {
        entry.alarm.has_rung.store(false, Relaxed);
        if entry.task.as_mut().poll(&mut Context::from_waker(&entry.waker)).is_ready() {
            return;
        }
        // If only the entry has the waker, a future of the design relies on being polled.
        if entry.alarm.has_rung.load(Relaxed) || Arc::strong_count(&entry.alarm) == 2 {
            self.awake.push(entry);
        } else {
            entry.alarm.is_asleep.store(true, Relaxed);
            self.asleep.insert(entry.alarm.number, entry);
        }
    }
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.has_rung.store(true, Relaxed);
        if self.is_asleep.swap(false, Relaxed) {
            self.woken.lock().expect("no task runs under this lock").push(self.number);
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
}
