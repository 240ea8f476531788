//! State that survives crashes: each change is appended, synced, and only then applied.

use std::cell::{Cell, Ref, RefCell};
use std::ops::Deref;
use std::rc::Rc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use wrack_sim::FlowContext;
use wrack_sim::node::Payload;

use crate::{Lock, Locked, MILLISECOND, Node};

/// The wait before another attempt to write to a disk that has failed.
const RETRY_NS: u64 = 20 * MILLISECOND;
/// The number of writers that may wait without any being shed.
const BACKLOG_MAX: usize = 32;

/// State that consists of the records in a node's log.
pub trait State {
    /// One change.
    type Record: Serialize + DeserializeOwned;
    /// What a change returns to its writer.
    type Outcome;

    /// Applies a durable record. This is the place for facts about it: a boot applies all records again, and a fact
    /// about the same position counts once.
    fn apply(&mut self, record: Self::Record, node: &Node) -> Self::Outcome;
}

/// A [`State`] on the disk of a node. A node has one log, and so at most one of these.
pub struct Durable<'a, S> {
    node: &'a Node,
    state: RefCell<S>,
    lock: Lock,
    failpoint: Option<&'static str>,
}

/// The right to change a [`Durable`]: no other task does while this exists.
pub struct Turn<'a, S> {
    durable: &'a Durable<'a, S>,
    _locked: Locked<'a>,
}

impl<'a, S: State> Durable<'a, S> {
    /// Applies the log of a node that boots to the state of a new one.
    pub fn recover(node: &'a Node, new: S) -> Self {
        Self::of(node, new, recover(node))
    }

    /// The same with records that the node has read itself.
    pub fn of(node: &'a Node, mut state: S, records: Vec<S::Record>) -> Self {
        for record in records {
            state.apply(record, node);
        }
        Self { node, state: RefCell::new(state), lock: Lock::default(), failpoint: None }
    }

    /// The same, with a failpoint at which a record is in the log and not yet synced.
    #[must_use]
    pub fn with_failpoint(self, name: &'static str) -> Self {
        Self { failpoint: Some(name), ..self }
    }

    /// The state, with durable changes only. The reference must not be kept across an `await`.
    pub fn get(&self) -> Ref<'_, S> {
        self.state.borrow()
    }

    /// Waits for other writers, so that a change can depend on the state.
    pub async fn turn(&self) -> Turn<'_, S> {
        Turn { _locked: self.lock.take(self.node).await, durable: self }
    }

    /// The same for a request. `None` if it is [shed](Lock::take_or_shed) from a long backlog.
    pub async fn turn_or_shed(&self) -> Option<Turn<'_, S>> {
        Some(Turn { _locked: self.lock.take_or_shed(self.node, BACKLOG_MAX).await?, durable: self })
    }

    /// Waits for its turn, and [writes](Turn::write) a record.
    pub async fn write(&self, record: S::Record) -> Option<S::Outcome> {
        self.turn().await.write(record).await
    }

    /// Writes a record again and again, until the disk takes it.
    pub async fn insist(&self, record: S::Record) -> S::Outcome
    where
        S::Record: Clone,
    {
        loop {
            if let Some(outcome) = self.write(record.clone()).await {
                return outcome;
            }
            self.node.sleep(RETRY_NS).await;
        }
    }

    /// Appends a record and applies it at once, ahead of those that wait. The next sync makes it durable, and a crash or
    /// a disk error before that loses it. This suits an acknowledgement, whose loss only repeats work.
    pub fn write_unsynced(&self, record: S::Record) -> S::Outcome {
        self.node.append(&record);
        self.apply_in_memory(record)
    }

    /// Applies a record at once without writing it, as a variant that loses its state in a crash does.
    pub fn apply_in_memory(&self, record: S::Record) -> S::Outcome {
        self.state.borrow_mut().apply(record, self.node)
    }

    async fn sync(&self) -> Option<()> {
        self.failpoint.inspect(|name| self.node.failpoint(name));
        self.node.sync().await.ok()
    }
}

impl<S: State> Turn<'_, S> {
    /// Makes a record durable, and applies it. `None` if the disk fails: nothing has changed then.
    ///
    /// It must not be cancelled by a timeout, because the record would be in the log and not in the state.
    pub async fn write(&self, record: S::Record) -> Option<S::Outcome> {
        let Durable { node, state, .. } = self.durable;
        node.append(&record);
        self.durable.sync().await?;
        Some(state.borrow_mut().apply(record, node))
    }
}

/// A [`Durable`] whose writers share syncs: the records that arrive during one sync all go into the next.
///
/// A writer does not know which records come before its own. So checks that depend on the state, such as that for a
/// retry, belong in [`State::apply`].
/// Source: DeWitt et al. 1984.
#[non_exhaustive]
pub struct GroupCommit<'a, S: State> {
    durable: Durable<'a, S>,
    waiting: RefCell<Vec<Waiting<S>>>,
}

/// A record that is not in the log yet, and the place for its outcome. Its writer waits until this is dropped.
struct Waiting<S: State> {
    record: S::Record,
    outcome: Rc<Cell<Option<S::Outcome>>>,
}

impl<'a, S: State> GroupCommit<'a, S> {
    /// Applies the log of a node that boots to the state of a new one.
    pub fn recover(node: &'a Node, new: S) -> Self {
        Self { durable: Durable::recover(node, new), waiting: RefCell::default() }
    }

    /// As [`Durable::with_failpoint`].
    #[must_use]
    pub fn with_failpoint(self, name: &'static str) -> Self {
        Self { durable: self.durable.with_failpoint(name), ..self }
    }

    /// As [`Turn::write`], with one sync for all records that wait. They are applied in the order of their arrival.
    pub async fn write(&self, record: S::Record) -> Option<S::Outcome> {
        let outcome = Rc::new(Cell::new(None));
        self.waiting.borrow_mut().push(Waiting { record, outcome: Rc::clone(&outcome) });
        let is_done = || Rc::strong_count(&outcome) == 1;
        self.lock.released.until(self.node, || is_done() || self.lock.is_free()).await;
        if !is_done() {
            self.write_waiting().await?;
        }
        outcome.take()
    }

    async fn write_waiting(&self) -> Option<()> {
        let _turn = self.turn().await;
        let group = self.waiting.take();
        group.iter().for_each(|waiting| self.node.append(&waiting.record));
        self.sync().await?;
        for Waiting { record, outcome } in group {
            outcome.set(Some(self.state.borrow_mut().apply(record, self.node)));
        }
        Some(())
    }
}

impl<'a, S: State> Deref for GroupCommit<'a, S> {
    type Target = Durable<'a, S>;

    fn deref(&self) -> &Self::Target {
        &self.durable
    }
}

/// The records in the log of a node that boots. The log is cut off before the first one that is torn or damaged.
pub fn recover<R: DeserializeOwned>(cx: &FlowContext<impl Payload>) -> Vec<R> {
    let log = cx.recover();
    if log.torn {
        cx.truncate(log.records.len());
    }
    log.records
}
