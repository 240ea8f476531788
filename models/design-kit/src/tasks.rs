//! The tasks of one handler. An event costs the same, however many of them wait for a timer, an answer or a lock.
//!
//! The oldest tasks are polled after each event, which is fastest while there are few. The others have a waker each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Wake, Waker};

use smallvec::SmallVec;

use crate::node::Task;

/// The number of tasks that need no waker.
const OLDEST_MAX: usize = 32;

/// Tasks, which are polled in the order of their arrival.
#[derive(Default)]
pub(crate) struct Tasks<'a> {
    oldest: SmallVec<[Task<'a>; 2]>,
    backlog: Option<Box<Backlog<'a>>>,
}

#[derive(Default)]
struct Backlog<'a> {
    tasks: BTreeMap<u64, (Task<'a>, Arc<Alarm>)>,
    woken: Woken,
    last_number: u64,
}

/// The numbers of the tasks to poll. A waker must be `Sync`, although a node has one thread.
#[derive(Clone, Default)]
struct Woken(Arc<Mutex<BTreeSet<u64>>>);

struct Alarm {
    number: u64,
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

    pub fn has_backlog(&self) -> bool {
        self.backlog.is_some()
    }

    /// Polls each task that may be able to go on, once.
    #[inline]
    pub fn poll(&mut self, context: &mut Context<'_>) {
        if !self.oldest.is_empty() {
            self.oldest.retain_mut(|task| task.as_mut().poll(context).is_pending());
        }
        self.backlog.take_if(|backlog| {
            backlog.poll();
            backlog.tasks.is_empty()
        });
    }
}

impl<'a> Backlog<'a> {
    fn push(&mut self, task: Task<'a>) {
        self.last_number += 1;
        let alarm = Arc::new(Alarm { number: self.last_number, woken: self.woken.clone() });
        alarm.wake_by_ref();
        self.tasks.insert(self.last_number, (task, alarm));
    }

    fn poll(&mut self) {
        let mut from = 0;
        while let Some(number) = self.woken.take_next(from) {
            from = number + 1;
            let Some((task, alarm)) = self.tasks.get_mut(&number) else { continue };
            let polled =
                task.as_mut().poll(&mut Context::from_waker(&Waker::from(Arc::clone(alarm))));
            if polled.is_ready() {
                self.tasks.remove(&number);
            } else if Arc::strong_count(alarm) == 1 {
                // Nothing has kept the waker: a future of the design relies on being polled.
                alarm.wake_by_ref();
            }
        }
    }
}

impl Woken {
    fn numbers(&self) -> MutexGuard<'_, BTreeSet<u64>> {
        self.0.lock().expect("no task runs under this lock")
    }

    fn take_next(&self, from: u64) -> Option<u64> {
        self.numbers().extract_if(from.., |_| true).next()
    }
}

impl Wake for Alarm {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.woken.numbers().insert(self.number);
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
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
