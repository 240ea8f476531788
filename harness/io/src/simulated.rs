//! The disk of a simulated host, as its simulation drives it. [`connections`] is the same for TCP.
//!
//! turmoil's own files make a sync durable at its start and follow open files by their path, so a crash could not
//! interrupt a sync, and a renamed log would lose its later writes.

pub mod connections;
#[cfg(feature = "hyper")]
pub(crate) mod connector;
mod durability;
pub(crate) mod file;
pub(crate) mod paths;
#[cfg(feature = "signal")]
pub(crate) mod signal;
pub(crate) mod tcp;
mod tree;

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::{Context, Poll, Waker};

use wrack_history::event::{LostChange, SyncOutcome};

pub use durability::Tail;
use tree::{Node, Tree};

/// The first changes of a burst each take until the next tick, so that a crash can fall between them.
const PACED_CHANGES: u64 = 8;
/// After those, this many changes fit into a tick, as they do with `tokio::fs`.
const CHANGES_PER_TICK: u64 = 20;

thread_local! {
    static CURRENT: RefCell<Option<Disk>> = const { RefCell::new(None) };
}

/// The files of one host. A clone is the same disk.
#[derive(Clone, Default)]
pub struct Disk(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    tree: Tree,
    backup: Tree,
    tick: u64,
    last_change_tick: u64,
    changes_in_burst: u64,
    waiting: Vec<Waker>,
    new_syncs: Vec<Sync>,
}

/// A sync that has begun.
pub struct Sync {
    node: Node,
    /// It covers the changes with lower numbers.
    before: u64,
    outcome: Arc<OnceLock<SyncOutcome>>,
}

/// Says whose files this thread uses from now on.
pub fn set_current(disk: Option<Disk>) {
    CURRENT.set(disk);
}

impl Disk {
    /// Makes it a new, empty disk without faults.
    pub fn erase(&self) {
        *self.lock() = State::default();
    }

    /// Lets a tick pass. `now_ns` is the time of the run, and `wall_ns` what the host's clock shows.
    pub fn tick(&self, now_ns: u64, wall_ns: u64) {
        let mut state = self.lock();
        state.tick += 1;
        state.tree.now_ns = now_ns;
        state.tree.wall_ns = wall_ns;
        let waiting = std::mem::take(&mut state.waiting);
        drop(state);
        waiting.into_iter().for_each(Waker::wake);
    }

    /// The syncs that have begun since the last call.
    pub fn take_syncs(&self) -> Vec<Sync> {
        std::mem::take(&mut self.lock().new_syncs)
    }

    /// Ends a sync. Its caller goes on after the next [`Self::tick`].
    pub fn finish(&self, sync: Sync, outcome: SyncOutcome) {
        self.lock().tree.finish_sync(&sync.node, sync.before, outcome);
        let _ = sync.outcome.set(outcome);
    }

    /// The number of changes that are not durable.
    pub fn unsynced(&self) -> usize {
        self.lock().tree.unsynced()
    }

    /// Takes back the changes that are not durable, except for a tail. Returns how many, and adds them to [`Self::losses`].
    pub fn lose_power(&self, tail: Tail) -> usize {
        self.lock().tree.lose_power(tail)
    }

    /// What power failures have taken back, by file, and whether the host has read those files since.
    pub fn losses(&self) -> Vec<LostChange> {
        self.lock().tree.losses.iter().map(|loss| loss.change.clone()).collect()
    }

    /// Limits how much the files can still grow.
    pub fn set_spare_bytes(&self, bytes: Option<usize>) {
        self.lock().tree.spare_bytes = bytes;
    }

    /// The number of writes that a full disk has refused since the last call.
    pub fn take_refusals(&self) -> u64 {
        std::mem::take(&mut self.lock().tree.refusals)
    }

    /// Copies what is durable, in place of an earlier backup.
    pub fn back_up(&self) {
        let mut state = self.lock();
        state.backup.root = state.tree.root.durable_copy();
    }

    /// Replaces all files by the backup, or by nothing. Returns the number of files that the disk had.
    pub fn replace(&self, from_backup: bool) -> usize {
        let mut state = self.lock();
        let root = if from_backup { state.backup.root.durable_copy() } else { Node::default() };
        state.tree.replace(root)
    }

    /// Whether a host has ever changed this disk.
    pub fn was_used(&self) -> bool {
        self.lock().tree.next_number > 0
    }

    /// Whether it has a file or a folder with this path. It never waits, because the C library may be the caller.
    pub fn has(&self, path: &Path) -> bool {
        let Ok(state) = self.0.try_lock() else { return false };
        state.tree.find(path).is_ok_and(|node| node != state.tree.root)
    }

    fn current() -> Self {
        let disk = CURRENT.with_borrow(Clone::clone);
        disk.expect("with its feature `turmoil`, the files of wrack_io work only on the hosts of a service under Wrack")
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes a change, and returns its result with the tick in which it is complete.
    fn change<R>(&self, change: impl FnOnce(&mut Tree) -> io::Result<R>) -> io::Result<(R, u64)> {
        let mut state = self.lock();
        let number = state.tree.next_number;
        let result = change(&mut state.tree)?;
        if state.tree.next_number == number {
            return Ok((result, 0));
        }
        if state.tick > state.last_change_tick + 1 {
            state.changes_in_burst = 0;
        }
        state.last_change_tick = state.tick;
        state.changes_in_burst += 1;
        let takes_a_tick = state.changes_in_burst <= PACED_CHANGES
            || state.changes_in_burst.is_multiple_of(CHANGES_PER_TICK);
        Ok((result, state.tick + u64::from(takes_a_tick)))
    }

    /// Makes a change, and waits until it is complete.
    async fn complete<R>(&self, change: impl FnOnce(&mut Tree) -> io::Result<R>) -> io::Result<R> {
        let (result, tick) = self.change(change)?;
        poll_fn(|cx| self.poll_tick(tick, cx)).await;
        Ok(result)
    }

    fn poll_tick(&self, tick: u64, cx: &Context<'_>) -> Poll<()> {
        let mut state = self.lock();
        if state.tick >= tick {
            return Poll::Ready(());
        }
        state.waiting.push(cx.waker().clone());
        Poll::Pending
    }

    async fn sync(&self, node: &Node) -> io::Result<()> {
        let outcome = Arc::new(OnceLock::new());
        {
            let mut state = self.lock();
            let before = state.tree.begin_sync(node);
            state.new_syncs.push(Sync {
                node: node.clone(),
                before,
                outcome: Arc::clone(&outcome),
            });
        }
        let ended = poll_fn(|cx| match outcome.get() {
            Some(outcome) => Poll::Ready(*outcome),
            None => self.poll_tick(u64::MAX, cx).map(|()| SyncOutcome::Failing),
        });
        match ended.await {
            SyncOutcome::Honest | SyncOutcome::Lying => Ok(()),
            SyncOutcome::Failing => Err(io::Error::other("input/output error")),
        }
    }
}

#[cfg(test)]
mod tests;
