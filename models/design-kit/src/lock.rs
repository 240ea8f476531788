//! Mutual exclusion between the tasks of a node.

use std::cell::Cell;

use crate::{Node, Signal};

/// Lets one task of a node at a time do something that spans an `await`.
#[derive(Debug, Default)]
pub struct Lock {
    holders: Cell<usize>,
    pub(crate) released: Signal,
}

/// Holds a [`Lock`] until it is dropped.
pub struct Locked<'a>(&'a Lock);

impl Lock {
    /// Waits for the lock.
    pub async fn take(&self, node: &Node) -> Locked<'_> {
        self.share(node, 1).await
    }

    /// The same for a request, with load shedding: `None` if it has waited for half of the clients' timeout, and more than
    /// `backlog_max` wait behind it. A backlog would otherwise make every request late.
    pub async fn take_or_shed(&self, node: &Node, backlog_max: usize) -> Option<Locked<'_>> {
        self.share_or_shed(node, 1, backlog_max).await
    }

    /// The same with room for several holders.
    pub async fn share_or_shed(
        &self,
        node: &Node,
        holders_max: usize,
        backlog_max: usize,
    ) -> Option<Locked<'_>> {
        let asked_ns = node.now();
        let locked = self.share(node, holders_max).await;
        let is_late =
            node.now() - asked_ns > node.conditions.client_timeout_ns.unwrap_or(u64::MAX) / 2;
        (!is_late || self.released.waiting() <= backlog_max).then_some(locked)
    }

    /// Waits until there are fewer holders than this, as with a semaphore.
    pub async fn share(&self, node: &Node, holders_max: usize) -> Locked<'_> {
        self.released.until(node, || self.holders.get() < holders_max).await;
        self.holders.update(|holders| holders + 1);
        Locked(self)
    }

    pub(crate) fn is_free(&self) -> bool {
        self.holders.get() == 0
    }
}

impl Drop for Locked<'_> {
    fn drop(&mut self) {
        self.0.holders.update(|holders| holders - 1);
        self.0.released.notify_first();
    }
}
