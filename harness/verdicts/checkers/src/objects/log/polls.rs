//! The results of reads and polls, the positions of consumers, and the checks of their order.

use std::collections::BTreeMap;
use std::hash::Hash;

use rustc_hash::FxHashMap;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Value};

use super::terms::Terms;
use super::{Finding, name};
use crate::Names;
use crate::explanation::Wording;
use crate::support::words::{done_at, short};

/// A value at an offset of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry<'a> {
    pub key: &'a str,
    pub offset: i64,
    pub value: &'a Value,
}

/// An entry that a read or a poll returned.
pub(crate) struct Handed<'a> {
    pub entry: Entry<'a>,
    pub read: &'a Operation,
}

/// The entries that an ok read or poll returned, in order; empty for other operations.
pub(crate) fn entries(read: &Operation) -> Vec<Handed<'_>> {
    let list = read.result.as_list().unwrap_or_default();
    let handed = |entry| Handed { entry, read };
    match read.function.as_str() {
        "poll" => list.iter().flat_map(|item| polled(&read.key, item)).map(handed).collect(),
        "read" => {
            let from = first_asked(read);
            let entry = |(place, value): (usize, _)| {
                Some(Entry { key: &read.key, offset: from.checked_add(place as i64)?, value })
            };
            list.iter().enumerate().filter_map(entry).map(handed).collect()
        }
        _ => Vec::new(),
    }
}

/// The first offset of the range that a read requests. For polls the position of the consumer
/// decides: see [`Consumers`].
fn first_asked(read: &Operation) -> i64 {
    let from = match &read.argument {
        Value::List(range) => range.first().and_then(Value::as_integer),
        offset => offset.as_integer(),
    };
    from.unwrap_or(0)
}

/// The first offset that each consumer of each log received.
///
/// A consumer is a process since its last assignment or crash. All subscribed processes count as
/// one consumer, because a rebalance can move a log from one process to another.
pub(crate) struct Consumers<K> {
    begun: FxHashMap<u32, Begun>,
    first: FxHashMap<(Option<u32>, K), (i64, u64)>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Begun {
    /// The index of its last assignment, subscription or crash.
    pub since: u64,
    /// Whether it subscribes, so that a rebalance may precede any poll.
    pub subscribes: bool,
}

impl<K> Default for Consumers<K> {
    fn default() -> Self {
        Self { begun: FxHashMap::default(), first: FxHashMap::default() }
    }
}

impl<K: Eq + Hash> Consumers<K> {
    /// Processes a completed operation. Returns whether it changes the position of its process.
    pub fn begin(&mut self, operation: &Operation) -> bool {
        let begun = self.begun(operation.process);
        let subscribes = match operation.function.as_str() {
            "assign" => false,
            "subscribe" => true,
            "crash" => begun.subscribes,
            _ => return false,
        };
        self.begun.insert(operation.process, Begun { since: operation.invoke.index, subscribes });
        true
    }

    pub fn begun(&self, process: u32) -> Begun {
        self.begun.get(&process).copied().unwrap_or_default()
    }

    /// Records that a process received this offset. Returns its first one.
    pub fn hand(&mut self, process: u32, key: K, offset: i64) -> i64 {
        let Begun { since, subscribes } = self.begun(process);
        let (consumer, since) = if subscribes { (None, 0) } else { (Some(process), since) };
        let first = self.first.entry((consumer, key)).or_insert((offset, since));
        if first.1 != since {
            *first = (offset, since);
        }
        first.0 = offset.min(first.0);
        first.0
    }
}

/// The last returned entry by the first offset of the requested range. A later start is kept only
/// if its last entry is beyond those of all earlier starts.
pub(crate) struct Furthest<T>(BTreeMap<i64, (i64, T)>);

impl<T> Default for Furthest<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> Furthest<T> {
    /// Records that a request from offset `from` returned the entry at `offset`.
    pub fn hand(&mut self, from: i64, offset: i64, by: T) {
        if self.asked(from).is_some_and(|(last, _)| offset <= *last) {
            return;
        }
        while let Some((&later, _)) =
            self.0.range(from..).next().filter(|(_, (last, _))| *last <= offset)
        {
            self.0.remove(&later);
        }
        self.0.insert(from, (offset, by));
    }

    /// A request whose range included `offset` and that returned a later entry.
    pub fn behind(&self, offset: i64) -> Option<&T> {
        self.asked(offset).filter(|(last, _)| offset < *last).map(|(_, by)| by)
    }

    fn asked(&self, offset: i64) -> Option<&(i64, T)> {
        self.0.range(..=offset).next_back().map(|(_, handed)| handed)
    }
}

/// `[offset, value]`, or `[key, [[offset, value], …]]`.
fn polled<'a>(key: &'a str, item: &'a Value) -> Vec<Entry<'a>> {
    let entry = |key, pair: &'a Value| {
        let (offset, value) = pair.as_pair()?;
        Some(Entry { key, offset: offset.as_integer()?, value })
    };
    match item.as_pair() {
        Some((Value::Text(key), Value::List(pairs))) => {
            pairs.iter().filter_map(|pair| entry(key.as_str(), pair)).collect()
        }
        _ => entry(key, item).into_iter().collect(),
    }
}

pub(super) struct Followed<'a> {
    /// Polls that do not move forward, or that skip a known entry.
    pub findings: Vec<Finding<'a>>,
    /// How far reads got in each log.
    pub furthest: FxHashMap<&'a str, Furthest<&'a Operation>>,
}

/// Follows the consumers of a history; `known` returns the value at an offset.
pub(super) fn follow<'a>(
    names: Names<'_>,
    operations: &'a [Operation],
    terms: &Terms,
    known: impl Fn(&'a str, i64) -> Option<&'a Value>,
) -> Followed<'a> {
    let mut reads: Vec<&Operation> = operations.iter().collect();
    reads.order_by(|operation| operation.complete.index);
    let mut last = FxHashMap::<(u32, &str), (i64, &Operation)>::default();
    let mut consumers = Consumers::default();
    let mut followed = Followed { findings: Vec::new(), furthest: FxHashMap::default() };
    for read in reads {
        if consumers.begin(read) || !read.is_ok() {
            continue;
        }
        for Handed { entry, .. } in entries(read) {
            let Entry { key, offset, .. } = entry;
            let is_poll = read.function == "poll";
            let from = match is_poll {
                false => first_asked(read),
                true if terms.from_the_first => 0,
                true => consumers.hand(read.process, key, offset),
            };
            followed.furthest.entry(key).or_default().hand(from, offset, read);
            if !is_poll {
                continue;
            }
            let Begun { since, subscribes } = consumers.begun(read.process);
            let before = last.insert((read.process, key), (offset, read));
            // After a rebalance a process may continue at any offset, but the entries of one poll
            // must still be in order.
            let is_bound = |before: &Operation| {
                before.id == read.id || !subscribes && before.invoke.index >= since
            };
            if let Some(before) = before.filter(|(_, before)| is_bound(before)) {
                followed.findings.extend(step(names, before, (offset, read), key, terms, &known));
            }
        }
    }
    followed
}

/// The violation in the step from one received entry to the next, if there is one.
fn step<'a>(
    names: Names<'_>,
    (reached, before): (i64, &'a Operation),
    (offset, poll): (i64, &'a Operation),
    key: &'a str,
    terms: &Terms,
    known: impl Fn(&'a str, i64) -> Option<&'a Value>,
) -> Option<Finding<'a>> {
    let client = names.client(poll);
    let at = done_at(poll);
    let name = name(key);
    let handed = format!(
        "{client} received offset {offset} of {name} at {at}, after offset {reached} at {}",
        done_at(before)
    );
    let finding = |kind, explanation| {
        Some(Finding { kind, key, operations: vec![before, poll], explanation })
    };
    if offset <= reached {
        let again = terms.at_least_once && before.id != poll.id;
        return if again {
            None
        } else {
            finding("reordered", Wording::new("Reordered entries", handed))
        };
    }
    let (passed, value) = passed(reached, offset, |at| known(key, at))?;
    if terms.may_be_gone(key, passed, poll) {
        return None;
    }
    let value = short(value);
    finding(
        "skipped",
        Wording::new(
            "Skipped entry",
            format!("{client} skipped {value} at offset {passed} of {name}"),
        )
        .with_proof(handed),
    )
}

/// The first known entry between two offsets.
///
/// Bounds: looks at most at `LOOKED_AT_MAX` offsets, so that extreme offsets cost no time.
fn passed<'a>(
    from: i64,
    to: i64,
    known: impl Fn(i64) -> Option<&'a Value>,
) -> Option<(i64, &'a Value)> {
    const LOOKED_AT_MAX: usize = 1_000;
    let between = from.checked_add(1)?..to;
    between.take(LOOKED_AT_MAX).find_map(|offset| Some((offset, known(offset)?)))
}
