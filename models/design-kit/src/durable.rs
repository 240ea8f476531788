//! State that survives crashes: each change is appended, synced, and only then applied.

use std::cell::{Ref, RefCell};

use serde::Serialize;
use serde::de::DeserializeOwned;
use wrack_sim::FlowContext;
use wrack_sim::node::Payload;

use crate::{Lock, Locked, Node};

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
        records.into_iter().for_each(|record| drop(state.apply(record, node)));
        Self { node, state: RefCell::new(state), lock: Lock::default() }
    }

    /// The state, with durable changes only. The reference must not be kept across an `await`.
    pub fn get(&self) -> Ref<'_, S> {
        self.state.borrow()
    }

    /// Waits for other writers, so that a change can depend on the state.
    pub async fn turn(&self) -> Turn<'_, S> {
        Turn { _locked: self.lock.take(self.node).await, durable: self }
    }

    /// Waits for its turn, and [writes](Turn::write) a record.
    pub async fn write(&self, record: S::Record) -> Option<S::Outcome> {
        self.turn().await.write(record).await
    }
}

impl<S: State> Turn<'_, S> {
    /// Makes a record durable, and applies it. `None` if the disk fails: nothing has changed then.
    ///
    /// It must not be cancelled by a timeout, because the record would be in the log and not in the state.
    pub async fn write(&self, record: S::Record) -> Option<S::Outcome> {
        let Durable { node, state, .. } = self.durable;
        node.append(&record);
        node.sync().await.ok()?;
        Some(state.borrow_mut().apply(record, node))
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
