//! Executes the transactions of a history in an order that explains it, if the order of versions is
//! known.
//!
//! A transaction is executed as soon as everything that must precede it has been. The result is a
//! topological order of [`super::relations`], but the search needs no graph, which is several times
//! as large as what is stored here.

use fixedbitset::FixedBitSet;
use rustc_hash::FxHashMap;

use super::graph::NONE;
use super::relations::{View, moments};
use super::transactions::{Access, Transactions};

/// An order of all transactions for a level at which they take effect at a single moment. `None` if
/// there is none, or if it depends on an open order of versions.
pub fn execute(history: &Transactions<'_>, view: View) -> Option<Vec<u32>> {
    let mut execution = Execution::new(history, view);
    for (_, is_completion, transaction) in moments(history) {
        if !is_completion {
            execution.start(transaction);
        } else if view.real_time && !execution.done.contains(transaction as usize) {
            return None;
        }
    }
    (execution.order.len() == history.len()).then_some(execution.order)
}

/// What a transaction waits for.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Event {
    /// This transaction was executed.
    Executed(u32),
    /// At most one transaction that read the version of this number is left.
    Read(u32),
}

struct Execution<'h, 'a> {
    history: &'h Transactions<'a>,
    view: View,
    order: Vec<u32>,
    done: FixedBitSet,
    /// For each number of a version, how many transactions read it and are not executed.
    unread: Vec<u32>,
    /// For each number of a version, the last transaction whose reads of it were counted.
    counted: Vec<u32>,
    waiting: FxHashMap<Event, Vec<u32>>,
}

impl<'h, 'a> Execution<'h, 'a> {
    fn new(history: &'h Transactions<'a>, view: View) -> Self {
        let versions = history.versions.len() + history.keys.len();
        let mut execution = Self {
            history,
            view,
            order: Vec::with_capacity(history.len()),
            done: FixedBitSet::with_capacity(history.len()),
            unread: vec![0; versions],
            counted: vec![NONE; versions],
            waiting: FxHashMap::default(),
        };
        for reader in 0..history.len() as u32 {
            for read in history.reads.row(reader) {
                if let Some(number) = execution.first_read(reader, *read) {
                    execution.unread[number as usize] += 1;
                }
            }
        }
        execution.counted.fill(NONE);
        execution
    }

    /// The number of the version that a transaction read; `None` if it repeats a read.
    fn first_read(&mut self, reader: u32, read: Access) -> Option<u32> {
        let number = self.history.number(read);
        let before = std::mem::replace(&mut self.counted[number as usize], reader);
        (before != reader).then_some(number)
    }

    /// Executes a transaction and all that waited for it, or lets it wait.
    fn start(&mut self, transaction: u32) {
        let mut ready = vec![transaction];
        while let Some(transaction) = ready.pop() {
            match self.awaited(transaction) {
                Some(event) => self.waiting.entry(event).or_default().push(transaction),
                None => self.execute(transaction, &mut ready),
            }
        }
    }

    /// An event that must come before the transaction.
    fn awaited(&self, transaction: u32) -> Option<Event> {
        let history = self.history;
        let reads = history.reads.row(transaction);
        let writes = history.writes.row(transaction).iter();
        let mut overwritten = writes.map(|write| overwritten(history, transaction, *write));
        let versions = reads.iter().copied().chain(overwritten.clone());
        let writers = versions.map(|access| history.writer(access.version));
        let previous = self.view.sessions.then_some(history.previous[transaction as usize]);
        let is_awaited = |one: &u32| *one != NONE && !self.done.contains(*one as usize);
        if let Some(before) = previous.into_iter().chain(writers).find(is_awaited) {
            return Some(Event::Executed(before));
        }
        let read =
            overwritten.find(|version| match self.unread[history.number(*version) as usize] {
                0 => false,
                // The last reader can be the transaction itself.
                1 => !reads.contains(version),
                _ => true,
            });
        read.map(|version| Event::Read(history.number(version)))
    }

    /// Executes a transaction, and adds those that waited for it to `ready`.
    fn execute(&mut self, transaction: u32, ready: &mut Vec<u32>) {
        self.order.push(transaction);
        self.done.insert(transaction as usize);
        let mut wake = |waiting: &mut FxHashMap<Event, Vec<u32>>, event: Event| {
            ready.extend(waiting.remove(&event).into_iter().flatten());
        };
        wake(&mut self.waiting, Event::Executed(transaction));
        for read in self.history.reads.row(transaction) {
            let Some(number) = self.first_read(transaction, *read) else { continue };
            let left = &mut self.unread[number as usize];
            *left -= 1;
            if *left <= 1 {
                wake(&mut self.waiting, Event::Read(number));
            }
        }
    }
}

/// The version that a transaction overwrote. If the order of the new version is open, it is the last
/// one whose order is known.
fn overwritten(history: &Transactions<'_>, transaction: u32, write: Access) -> Access {
    let chain = &history.chains[write.key as usize];
    let place = history.versions[write.version as usize].place;
    let before = if place == NONE { &chain[..] } else { &chain[..place as usize] };
    let of_others = before.iter().rev().find(|version| history.writer(**version) != transaction);
    Access { key: write.key, version: of_others.copied().unwrap_or(NONE) }
}
