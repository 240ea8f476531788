//! Tasks that run in parallel, and whose results leave in the order of the tasks.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::task::Poll;
use std::thread;
use std::time::{Duration, Instant};

use wrack_runner::parallel;
use wrack_scenario::Abilities;

/// Results may wait in memory for an older task: this many, or with many threads this many for each.
const RESULTS_MAX: usize = 64;
const RESULTS_MAX_PER_THREAD: usize = 4;
/// The time for which abandoned runs may go on, so that short ones remove their temporary files.
const ABANDONED_AFTER: Duration = Duration::from_millis(300);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A run, or other work for one thread. It owns its data, because it may outlive its queue.
pub type Task<Done> = Box<dyn FnOnce() -> Done + Send>;

/// What can interrupt a queue, such as Ctrl-C. `()` never does.
pub trait Interruption {
    /// Whether it has happened.
    fn has_arrived() -> bool;
}

impl Interruption for () {
    fn has_arrived() -> bool {
        false
    }
}

/// The result of a task or its panic; `None` if it did not begin, or did not end before a signal.
type Ended<Done> = Option<thread::Result<Done>>;

/// The executor. Results do not depend on the number of threads, because they leave in the order of the tasks.
pub struct Queue<Done, Stop: Interruption> {
    interruption: PhantomData<Stop>,
    to: Sender<(usize, Ended<Done>)>,
    from: Receiver<(usize, Ended<Done>)>,
    /// By the numbers of their tasks.
    ended: BTreeMap<usize, Ended<Done>>,
    /// The number of the oldest task.
    oldest: usize,
    /// The number of tasks that run, or wait for a thread.
    unfinished: usize,
    unfinished_max: usize,
    /// The limit for unfinished and ended tasks together.
    length_max: usize,
    is_closed: Arc<AtomicBool>,
}

impl<Done, Stop: Interruption> Queue<Done, Stop> {
    /// A task begins only after the result of the last one was taken.
    pub fn serial() -> Self {
        let (to, from) = channel();
        Self {
            to,
            from,
            ended: BTreeMap::new(),
            oldest: 0,
            unfinished: 0,
            unfinished_max: 1,
            length_max: 1,
            is_closed: Arc::default(),
            interruption: PhantomData,
        }
    }

    /// The queue for runs of something with these abilities.
    pub fn for_runs(abilities: &Abilities) -> Self {
        if abilities.runs_alone { Self::serial() } else { Self::parallel(abilities.is_costly) }
    }

    /// A thread that ends a short task finds the next one waiting. Costly tasks do not wait, because others would wait behind them.
    pub fn parallel(is_costly: bool) -> Self {
        let tasks_per_thread = if is_costly { 1 } else { 2 };
        let mut queue = Self::serial();
        queue.unfinished_max = tasks_per_thread * parallel::threads();
        queue.length_max = RESULTS_MAX.max(RESULTS_MAX_PER_THREAD * parallel::threads());
        queue
    }

    fn length(&self) -> usize {
        self.unfinished + self.ended.len()
    }

    fn has_room(&self) -> bool {
        self.unfinished < self.unfinished_max
            && self.length() < self.length_max
            && !self.is_closed.load(Ordering::Relaxed)
    }

    /// No further task begins.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }

    /// Starts as many of these tasks as there is room for.
    pub fn fill(&mut self, tasks: &mut impl Iterator<Item = Task<Done>>)
    where
        Done: Send + 'static,
    {
        while self.has_room()
            && let Some(task) = tasks.next()
        {
            self.push(task);
        }
    }

    /// Starts a task, even if the queue is full.
    pub fn push(&mut self, task: Task<Done>)
    where
        Done: Send + 'static,
    {
        let number = self.oldest + self.length();
        let (to, is_closed) = (self.to.clone(), Arc::clone(&self.is_closed));
        self.unfinished += 1;
        parallel::spawn(move || {
            let begins = !is_closed.load(Ordering::Relaxed);
            // The queue of an abandoned task is gone.
            let _ = to.send((number, begins.then(|| catch_unwind(AssertUnwindSafe(task)))));
        });
    }

    /// Waits for the result of the oldest task; `None` if there is no task, or if it did not begin.
    ///
    /// # Panics
    /// If the task did.
    pub fn poll(&mut self, patience: Duration) -> Poll<Option<Done>> {
        if self.length() == 0 {
            return Poll::Ready(None);
        }
        let is_ready = self.ended.contains_key(&self.oldest);
        self.receive(if is_ready { Duration::ZERO } else { patience });
        let Some(ended) = self.ended.remove(&self.oldest) else { return Poll::Pending };
        self.oldest += 1;
        Poll::Ready(ended.map(|ended| ended.unwrap_or_else(|panic| resume_unwind(panic))))
    }

    /// The results that wait for an older task.
    pub fn take_ended(&mut self) -> impl Iterator<Item = Done> + use<Done, Stop> {
        std::mem::take(&mut self.ended).into_values().flatten().flatten()
    }

    fn receive(&mut self, patience: Duration) {
        if let Ok((number, ended)) = self.from.recv_timeout(patience) {
            self.unfinished -= 1;
            // The signal may have reached the processes of a run, too. Its result then means nothing.
            self.ended.insert(number, ended.filter(|_| !Stop::has_arrived()));
        }
    }
}

impl<Done: Send + 'static> Queue<Done, ()> {
    /// Runs all tasks, and blocks for each result.
    pub(super) fn stream(
        mut self,
        mut tasks: impl Iterator<Item = Task<Done>>,
    ) -> impl Iterator<Item = Done> {
        std::iter::from_fn(move || {
            loop {
                self.fill(&mut tasks);
                parallel::help();
                if let Poll::Ready(done) = self.poll(POLL_INTERVAL) {
                    return done;
                }
            }
        })
    }
}

impl<Done, Stop: Interruption> Drop for Queue<Done, Stop> {
    #[expect(clippy::disallowed_methods, reason = "no run reads this clock")]
    fn drop(&mut self) {
        self.close();
        let began = Instant::now();
        while self.unfinished > 0 && began.elapsed() < ABANDONED_AFTER {
            self.receive(POLL_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn oldest<Done>(queue: &mut Queue<Done, ()>) -> Option<Done> {
        loop {
            if let Poll::Ready(done) = queue.poll(POLL_INTERVAL) {
                return done;
            }
        }
    }

    #[test]
    fn a_result_waits_for_those_of_older_tasks() {
        let mut queue = Queue::<_, ()>::parallel(true);
        queue.unfinished = 2;
        queue.to.send((1, Some(Ok("second")))).unwrap();
        assert_eq!(queue.poll(POLL_INTERVAL), Poll::Pending);
        queue.to.send((0, Some(Ok("first")))).unwrap();
        assert_eq!([(); 3].map(|()| oldest(&mut queue)), [Some("first"), Some("second"), None]);
    }

    #[test]
    fn no_task_begins_in_a_closed_queue() {
        let mut queue = Queue::<_, ()>::parallel(true);
        queue.close();
        queue.push(Box::new(|| "began"));
        assert_eq!(oldest(&mut queue), None);
    }

    #[test]
    #[should_panic(expected = "a bug")]
    fn the_panic_of_a_task_reaches_the_command() {
        let mut queue = Queue::<(), ()>::serial();
        queue.push(Box::new(|| panic!("a bug")));
        oldest(&mut queue);
    }
}
