//! Work that a node starts without waiting for it, such as handling a late answer.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;

use crate::node::Task;

/// A bounded set of background tasks. Dropping it cancels them.
///
/// Every event polls every task, the newest first, so the limit should be small.
pub struct Background<'a> {
    tasks: RefCell<VecDeque<Task<'a>>>,
    tasks_max: usize,
}

impl<'a> Background<'a> {
    /// An empty set. If more than `tasks_max` tasks are waiting, the oldest are cancelled.
    pub fn new(tasks_max: usize) -> Self {
        Self { tasks: RefCell::default(), tasks_max }
    }

    /// Starts a task. It makes progress only during [`run_beside`](Self::run_beside).
    pub fn spawn(&self, task: impl Future<Output = ()> + 'a) {
        self.tasks.borrow_mut().push_front(Box::pin(task));
    }

    /// Runs `main`, and the tasks that it spawns, until `main` ends.
    pub async fn run_beside<T>(&self, main: impl Future<Output = T>) -> T {
        let mut main = pin!(main);
        poll_fn(|context| {
            let polled = main.as_mut().poll(context);
            let mut tasks = self.tasks.borrow_mut();
            if !tasks.is_empty() {
                tasks.retain_mut(|task| task.as_mut().poll(context).is_pending());
                tasks.truncate(self.tasks_max);
            }
            polled
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::task::{Context, Poll, Waker};

    use super::*;

    #[test]
    fn tasks_start_at_once_and_the_oldest_is_cancelled_at_the_limit() {
        let polled = &RefCell::new(Vec::new());
        let background = Background::new(2);
        let mut running = pin!(background.run_beside(async {
            for number in 1..=3 {
                background.spawn(poll_fn(move |_| {
                    polled.borrow_mut().push(number);
                    Poll::Pending
                }));
            }
            // A task that has finished does not count towards the limit.
            background.spawn(async {});
            pending::<()>().await;
        }));
        for expected in [&[3, 2, 1][..], &[3, 2]] {
            assert!(running.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
            assert_eq!(polled.take(), expected);
        }
    }
}
