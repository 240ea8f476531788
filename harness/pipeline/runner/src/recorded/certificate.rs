//! Verifies that an order proves an isolation level or linearizability of a history.
//!
//! This module shares no code with the checkers and does not search. It replays the order and
//! compares every read, session and time with the definition of the level, or with the sequential
//! model. It relies only on the history.

mod linearization;

use std::collections::BTreeMap;

use wrack_guarantees::sequential::Specification;
use wrack_history::certificate::{Certificate, FORMAT, Order};
use wrack_history::check::Recording;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, SmolStr, Value};

use crate::Own;

/// What a certificate of linearizability proves.
const LINEARIZABLE: SmolStr = SmolStr::new_static("linearizable");

/// Verifies every order of a certificate against its history.
///
/// Returns the proven levels, or `linearizable`. Errors: the first violation, as a sentence.
pub fn verify(
    certificate: &Certificate,
    recording: &Recording,
    own: &Own,
) -> Result<Vec<SmolStr>, String> {
    if certificate.format != FORMAT {
        return Err(format!("this is not a certificate in the format {FORMAT}"));
    }
    let mut shown = Vec::new();
    for order in &certificate.orders {
        let replay = Replay::new(certificate, order, recording)?;
        for level in &order.levels {
            replay.verify(level).map_err(|reason| format!("{level}: {reason}"))?;
            shown.push(level.clone());
        }
    }
    if !certificate.linearizations.is_empty() {
        let (initial, own) = (&recording.initial, own.models());
        let specification = Specification { model: &certificate.model, initial, own };
        let operations = &recording.history.operations;
        let initial = specification.settled(operations);
        let specification = Specification { initial: &initial, ..specification };
        linearization::verify(specification, &certificate.linearizations, operations)?;
        shown.push(LINEARIZABLE);
    }
    Ok(shown)
}

/// A version of a key, counted from 1; 0 is the initial version.
#[derive(Clone, Copy, Debug)]
struct KeyVersion {
    key: usize,
    version: usize,
}

struct Txn<'a> {
    operation: &'a Operation,
    /// The number of commits in its snapshot.
    snapshot: usize,
    /// Versions by other transactions that it read.
    reads: Vec<KeyVersion>,
    /// Versions that it wrote.
    writes: Vec<KeyVersion>,
    /// The previous ok transaction of its session.
    previous: Option<usize>,
}

/// A history in the order of a certificate.
struct Replay<'a> {
    txns: Vec<Txn<'a>>,
    /// For each key, the positions of the transactions that wrote it, in order.
    writers: Vec<Vec<usize>>,
    real_time: bool,
    /// The first dirty read, which only the weakest level allows.
    dirty: Option<String>,
}

type Keys<'a> = BTreeMap<&'a Value, usize>;

/// The versions of one key, in the order of the certificate.
#[derive(Default)]
struct Key<'a> {
    /// The last value of each version, or the length of the list after it.
    values: Vec<(&'a Value, usize)>,
    /// All elements of a list, in order.
    elements: Vec<&'a Value>,
    writers: Vec<usize>,
}

fn micros(operation: &Operation) -> Result<Vec<(&str, &Value, &Value)>, String> {
    let list = if operation.is_ok() { &operation.result } else { &operation.argument };
    let wrong = || format!("operation {} is not a transaction", operation.id);
    let micro = |value| match Value::as_list(value) {
        Some([Value::Text(function), key, value]) => Ok((function.as_str(), key, value)),
        _ => Err(wrong()),
    };
    list.as_list().ok_or_else(wrong)?.iter().map(micro).collect()
}

impl<'a> Replay<'a> {
    fn new(
        certificate: &Certificate,
        order: &Order,
        recording: &'a Recording,
    ) -> Result<Self, String> {
        let operations = commits(order, &recording.history.operations)?;
        let serial = order.snapshots.is_empty();
        if !serial && order.snapshots.len() != operations.len() {
            return Err("the number of snapshots differs from the number of commits".into());
        }
        let is_list = certificate.model == "list-append";
        let mut numbers = Keys::new();
        let mut keys: Vec<Key<'a>> = Vec::new();
        let mut txns = Vec::with_capacity(operations.len());
        for (place, operation) in operations.iter().enumerate() {
            let mut last: BTreeMap<usize, &Value> = BTreeMap::new();
            for (function, key, value) in micros(operation)? {
                let count = numbers.len();
                let key = *numbers.entry(key).or_insert(count);
                keys.resize_with(numbers.len(), Key::default);
                if function != "r" {
                    keys[key].elements.push(value);
                    last.insert(key, value);
                }
            }
            let mut writes = Vec::new();
            for (key, value) in last {
                let length = keys[key].elements.len();
                keys[key].values.push((value, length));
                keys[key].writers.push(place);
                writes.push(KeyVersion { key, version: keys[key].values.len() });
            }
            let snapshot = if serial { place } else { order.snapshots[place] as usize };
            txns.push(Txn { operation, snapshot, reads: Vec::new(), writes, previous: None });
        }
        let mut replay =
            Self { txns, writers: Vec::new(), real_time: recording.has_times(), dirty: None };
        let failed = failed(&recording.history.operations, &operations)?;
        let reading = Reading { keys: &keys, numbers: &numbers, is_list, failed };
        replay.resolve(&reading, &recording.initial)?;
        replay.writers = keys.into_iter().map(|key| key.writers).collect();
        replay.link_sessions();
        Ok(replay)
    }

    fn resolve(&mut self, reading: &Reading<'_, 'a>, initial: &Value) -> Result<(), String> {
        let values = reading.values();
        for txn in &mut self.txns {
            let mut own: BTreeMap<usize, &Value> = BTreeMap::new();
            for (function, key, value) in micros(txn.operation)? {
                let key = reading.numbers[key];
                if function != "r" {
                    own.insert(key, value);
                } else if txn.operation.outcome == Outcome::Ok {
                    let id = txn.operation.id;
                    let read = match (own.get(&key), reading.is_list) {
                        (Some(own), false) if *own == value => continue,
                        (Some(_), false) => {
                            return Err(format!("operation {id} does not read its own write"));
                        }
                        (own, true) => reading.list(key, value, own.copied()),
                        (None, false) => reading.register(key, value, initial, &values),
                    };
                    match read.map_err(|reason| format!("operation {id} read {value}, {reason}"))? {
                        Read::Clean(Some(version)) => txn.reads.push(KeyVersion { key, version }),
                        Read::Clean(None) => (),
                        Read::Dirty => {
                            let words =
                                format!("operation {id} read {value}, which was not committed");
                            self.dirty.get_or_insert(words);
                        }
                    }
                }
            }
        }
        Ok(())
    }

    fn link_sessions(&mut self) {
        let mut order: Vec<usize> = (0..self.txns.len()).collect();
        order.order_by(|place| self.txns[*place].operation.invoke.index);
        let mut last = BTreeMap::new();
        for place in order {
            let operation = self.txns[place].operation;
            self.txns[place].previous = last.get(&operation.session).copied();
            if operation.is_ok() {
                last.insert(operation.session, place);
            }
        }
    }

    fn verify(&self, level: &str) -> Result<(), String> {
        if level != "read-uncommitted"
            && let Some(dirty) = &self.dirty
        {
            return Err(dirty.clone());
        }
        match level {
            "read-uncommitted" => Ok(()),
            "read-committed" => self.reads_in_order(),
            "read-committed-axiomatic" | "read-atomic" | "causal" => {
                self.reads_in_order()?;
                self.sessions_in_order()?;
                self.visible(level)
            }
            "parallel-snapshot-isolation" => {
                self.reads_in_order()?;
                self.each(|place, read| self.newer_unseen(place, read, &|at| self.before(at, true)))
            }
            "prefix" => {
                self.snapshots()?;
                self.sessions_in_snapshots()
            }
            "snapshot-isolation" => {
                self.snapshots()?;
                self.no_conflict()
            }
            "strong-session-snapshot-isolation" => {
                self.snapshots()?;
                self.no_conflict()?;
                self.sessions_in_snapshots()
            }
            "strong-snapshot-isolation" => {
                self.verify("strong-session-snapshot-isolation")?;
                self.in_real_time(|place| self.txns[place].snapshot)
            }
            "serializable" | "repeatable-read" => self.alone(),
            "strong-session-serializable" => {
                self.alone()?;
                self.sessions_in_snapshots()
            }
            "strict-serializable" => {
                self.alone()?;
                self.sessions_in_snapshots()?;
                self.in_real_time(|place| place)
            }
            _ => Err("unknown isolation level".into()),
        }
    }

    fn id(&self, place: usize) -> u64 {
        self.txns[place].operation.id
    }

    fn writer(&self, read: KeyVersion) -> Option<usize> {
        read.version.checked_sub(1).map(|version| self.writers[read.key][version])
    }

    fn each(&self, holds: impl Fn(usize, KeyVersion) -> Result<(), String>) -> Result<(), String> {
        let all = self.txns.iter().enumerate();
        all.flat_map(|(place, txn)| txn.reads.iter().map(move |read| (place, *read)))
            .try_for_each(|(place, read)| holds(place, read))
    }

    fn reads_in_order(&self) -> Result<(), String> {
        self.each(|place, read| match self.writer(read) {
            Some(writer) if writer >= place => Err(format!(
                "{} reads from {}, which commits later",
                self.id(place),
                self.id(writer)
            )),
            _ => Ok(()),
        })
    }

    fn sessions_in_order(&self) -> Result<(), String> {
        let wrong = (0..self.txns.len())
            .find(|place| self.txns[*place].previous.is_some_and(|previous| previous >= *place));
        wrong.map_or(Ok(()), |place| {
            Err(format!("{} violates the order of its session", self.id(place)))
        })
    }

    /// Checks that every transaction reads the latest versions in its snapshot.
    fn snapshots(&self) -> Result<(), String> {
        for (place, txn) in self.txns.iter().enumerate() {
            if txn.snapshot > place {
                return Err(format!("the snapshot of {} contains its own commit", self.id(place)));
            }
        }
        self.each(|place, read| {
            let snapshot = self.txns[place].snapshot;
            let writers = &self.writers[read.key];
            let last = writers.partition_point(|writer| *writer < snapshot);
            if last == read.version {
                return Ok(());
            }
            Err(format!(
                "{} reads version {} of a key, but its snapshot contains version {last}",
                self.id(place),
                read.version
            ))
        })
    }

    fn alone(&self) -> Result<(), String> {
        let apart = (0..self.txns.len()).find(|place| self.txns[*place].snapshot != *place);
        if let Some(place) = apart {
            return Err(format!(
                "the snapshot of {} does not contain all earlier commits",
                self.id(place)
            ));
        }
        self.snapshots()
    }

    fn sessions_in_snapshots(&self) -> Result<(), String> {
        let misses = |place: &usize| {
            let txn = &self.txns[*place];
            txn.previous.is_some_and(|previous| previous >= txn.snapshot)
        };
        let wrong = (0..self.txns.len()).find(misses);
        wrong.map_or(Ok(()), |place| {
            Err(format!("{} does not see an earlier transaction of its session", self.id(place)))
        })
    }

    /// Checks that no other transaction commits a write of the same key between a writer's snapshot
    /// and its commit.
    fn no_conflict(&self) -> Result<(), String> {
        for (place, txn) in self.txns.iter().enumerate() {
            for KeyVersion { key, version } in &txn.writes {
                let before = version.checked_sub(2).map(|before| self.writers[*key][before]);
                if let Some(before) = before.filter(|before| *before >= txn.snapshot) {
                    let (one, other) = (self.id(place), self.id(before));
                    return Err(format!(
                        "{one} overwrites {other}, which its snapshot does not contain"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Checks that the first `seen(place)` commits contain all that completed before an invocation.
    fn in_real_time(&self, seen: impl Fn(usize) -> usize) -> Result<(), String> {
        if !self.real_time {
            return Err("the history has no real-time order between sessions".into());
        }
        let mut earliest_from = vec![(u64::MAX, 0); self.txns.len() + 1];
        for (place, txn) in self.txns.iter().enumerate().rev() {
            earliest_from[place] =
                earliest_from[place + 1].min((txn.operation.effect_by().index, place));
        }
        for (place, txn) in self.txns.iter().enumerate().rev() {
            let earliest = earliest_from[seen(place)];
            if earliest.0 < txn.operation.invoke.index {
                let (one, other) = (self.id(earliest.1), self.id(place));
                return Err(format!(
                    "{one} completed before {other} was invoked, but follows it in the order"
                ));
            }
        }
        Ok(())
    }

    /// Checks that no transaction that a reader must see has overwritten the version that it read.
    fn visible(&self, level: &str) -> Result<(), String> {
        for (place, txn) in self.txns.iter().enumerate() {
            for (nth, read) in txn.reads.iter().enumerate() {
                let seen = match level {
                    "read-committed-axiomatic" => {
                        txn.reads[..nth].iter().filter_map(|read| self.writer(*read)).collect()
                    }
                    "read-atomic" => self.sources_and_session(place),
                    _ => {
                        self.newer_unseen(place, *read, &|at| self.before(at, false))?;
                        continue;
                    }
                };
                let newer = &self.writers[read.key][read.version..];
                if let Some(newer) = newer.iter().find(|newer| seen.contains(newer)) {
                    let (one, other) = (self.id(place), self.id(*newer));
                    return Err(format!(
                        "{one} saw {other}, but read a value that {other} had overwritten"
                    ));
                }
            }
        }
        Ok(())
    }

    fn sources_and_session(&self, place: usize) -> Vec<usize> {
        let txn = &self.txns[place];
        let mut seen: Vec<usize> = txn.reads.iter().filter_map(|read| self.writer(*read)).collect();
        let mut next = txn.previous;
        while let Some(previous) = next {
            seen.push(previous);
            next = self.txns[previous].previous;
        }
        seen
    }

    /// The transactions that this one read from and its predecessor in the session; with
    /// `overwritten`, the transactions that it read from or overwrote.
    fn before(&self, place: usize, overwritten: bool) -> Vec<usize> {
        let txn = &self.txns[place];
        let mut before: Vec<usize> =
            txn.reads.iter().filter_map(|read| self.writer(*read)).collect();
        if overwritten {
            let earlier = |KeyVersion { key, version }: &KeyVersion| {
                version.checked_sub(2).map(|version| self.writers[*key][version])
            };
            before.extend(txn.writes.iter().filter_map(earlier));
        } else {
            before.extend(txn.previous);
        }
        before
    }

    /// Checks that no transaction before the reader overwrote the version that it read.
    fn newer_unseen(
        &self,
        reader: usize,
        read: KeyVersion,
        before: &dyn Fn(usize) -> Vec<usize>,
    ) -> Result<(), String> {
        let newer = &self.writers[read.key][read.version..];
        let Some(first) = newer.iter().find(|newer| **newer != reader) else {
            return Ok(());
        };
        let mut stack = before(reader);
        let mut met = std::collections::BTreeSet::new();
        while let Some(place) = stack.pop() {
            // Predecessors commit earlier, so the search can stop before the first newer version.
            if place < *first || !met.insert(place) {
                continue;
            }
            if newer.contains(&place) && place != reader {
                let (one, other) = (self.id(reader), self.id(place));
                return Err(format!(
                    "{one} follows {other}, but read a value that {other} had overwritten"
                ));
            }
            stack.extend(before(place));
        }
        Ok(())
    }
}

/// The transactions of an order. It must contain all that are ok, none that failed, and none twice.
fn commits<'a>(order: &Order, operations: &'a [Operation]) -> Result<Vec<&'a Operation>, String> {
    let mut known: BTreeMap<u64, &Operation> =
        operations.iter().map(|operation| (operation.id, operation)).collect();
    let mut commits = Vec::with_capacity(order.commits.len());
    for id in &order.commits {
        let operation = known.remove(id);
        let operation = operation
            .ok_or_else(|| format!("{id} is not a transaction of the history, or commits twice"))?;
        if operation.outcome == Outcome::Fail {
            return Err(format!("{id} failed and cannot commit"));
        }
        commits.push(operation);
    }
    let left_out = known.values().find(|operation| operation.is_ok());
    left_out.map_or(Ok(commits), |left_out| {
        Err(format!("{} is ok but missing from the order", left_out.id))
    })
}

/// Keys and values that were written by transactions outside the order.
fn failed<'a>(
    operations: &'a [Operation],
    commits: &[&Operation],
) -> Result<Vec<(&'a Value, &'a Value)>, String> {
    let kept: std::collections::BTreeSet<u64> = commits.iter().map(|one| one.id).collect();
    let mut failed = Vec::new();
    for operation in operations.iter().filter(|operation| !kept.contains(&operation.id)) {
        let writes = micros(operation)?.into_iter().filter(|(function, ..)| *function != "r");
        failed.extend(writes.map(|(_, key, value)| (key, value)));
    }
    failed.sort();
    Ok(failed)
}

enum Read {
    /// The number of a committed version; `None` for the reader's own write.
    Clean(Option<usize>),
    /// A value that was not committed.
    Dirty,
}

/// The versions that reads are compared with.
struct Reading<'r, 'a> {
    keys: &'r [Key<'a>],
    numbers: &'r Keys<'a>,
    is_list: bool,
    failed: Vec<(&'a Value, &'a Value)>,
}

impl<'a> Reading<'_, 'a> {
    /// The version of each register by key and value.
    fn values(&self) -> BTreeMap<(usize, &'a Value), usize> {
        let of = |(key, of): (usize, &Key<'a>)| {
            let versions = of.values.iter().enumerate();
            versions.map(move |(place, (value, _))| ((key, *value), place + 1)).collect::<Vec<_>>()
        };
        self.keys.iter().enumerate().flat_map(of).collect()
    }

    fn name(&self, key: usize) -> &'a Value {
        let named = self.numbers.iter().find(|(_, number)| **number == key);
        named.map(|(name, _)| *name).expect("every key has a name")
    }

    fn register(
        &self,
        key: usize,
        value: &Value,
        initial: &Value,
        values: &BTreeMap<(usize, &'a Value), usize>,
    ) -> Result<Read, String> {
        if let Some(version) = values.get(&(key, value)) {
            return Ok(Read::Clean(Some(*version)));
        }
        if value.is_nil() || value == initial {
            return Ok(Read::Clean(Some(0)));
        }
        let overwritten = self.keys[key].elements.contains(&value);
        if overwritten
            || self.failed.iter().any(|(of, one)| *one == value && **of == *self.name(key))
        {
            return Ok(Read::Dirty);
        }
        Err("which no transaction wrote".into())
    }

    /// Resolves a read of a list, which must be a prefix of all elements in commit order.
    fn list(&self, key: usize, value: &Value, own: Option<&Value>) -> Result<Read, String> {
        let list = value.as_list().unwrap_or(&[]);
        let name = (!self.failed.is_empty()).then(|| self.name(key));
        let is_uncommitted = |element: &&Value| {
            name.is_some_and(|name| self.failed.binary_search(&(name, *element)).is_ok())
        };
        let kept: Vec<&Value> = list.iter().filter(|element| !is_uncommitted(element)).collect();
        let key = &self.keys[key];
        if kept.len() > key.elements.len() || kept != key.elements[..kept.len()] {
            return Err("which is not a prefix of the elements in commit order".into());
        }
        if own.is_some_and(|own| kept.last() != Some(&own)) {
            return Err("but its own last append is not at the end".into());
        }
        if kept.len() != list.len() {
            return Ok(Read::Dirty);
        }
        if own.is_some() {
            return Ok(Read::Clean(None));
        }
        if kept.is_empty() {
            return Ok(Read::Clean(Some(0)));
        }
        let ends = key.values.binary_search_by_key(&kept.len(), |(_, length)| *length);
        Ok(ends.map_or(Read::Dirty, |place| Read::Clean(Some(place + 1))))
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::certificate::{Certificate, FORMAT, Order};
    use wrack_history::check::Recording;
    use wrack_importers::{Reading, read};

    use super::verify;
    use crate::Own;

    fn recording(text: &str) -> Recording {
        let reading = Reading { model: "rw-register", ..Reading::default() };
        read("history", text.as_bytes(), &reading).unwrap().into()
    }

    fn check(
        text: &str,
        level: &str,
        commits: &[u64],
        snapshots: &[u64],
        expected: Result<(), &str>,
    ) {
        let order = Order {
            levels: vec![level.into()],
            commits: commits.to_vec(),
            snapshots: snapshots.to_vec(),
        };
        let certificate = Certificate {
            format: FORMAT.into(),
            model: "rw-register".into(),
            orders: vec![order],
            linearizations: Vec::new(),
        };
        match (verify(&certificate, &recording(text), &Own::default()), expected) {
            (Ok(_), Ok(())) => (),
            (Err(reason), Err(part)) => assert!(reason.contains(part), "{reason}"),
            (found, expected) => panic!("{found:?}, not {expected:?}"),
        }
    }

    const SKEW: &str = r#"
{"process":0,"call":0,"return":2,"f":"txn","value":[["r",1,null],["r",2,null],["w",1,7]]}
{"process":1,"call":1,"return":3,"f":"txn","value":[["r",1,null],["r",2,null],["w",2,8]]}
"#;

    #[test]
    fn write_skew_is_certified_as_snapshot_isolation_and_not_as_serializable() {
        check(SKEW, "snapshot-isolation", &[0, 1], &[0, 0], Ok(()));
        check(SKEW, "snapshot-isolation", &[0, 1], &[0, 1], Err("its snapshot contains version 1"));
        check(SKEW, "serializable", &[0, 1], &[], Err("its snapshot contains version 1"));
        check(SKEW, "serializable", &[0, 1], &[0, 0], Err("does not contain all earlier commits"));
        check(SKEW, "causal", &[1, 0], &[], Ok(()));
    }

    #[test]
    fn an_order_that_does_not_match_the_history_is_rejected() {
        check(SKEW, "causal", &[0], &[], Err("1 is ok but missing"));
        check(SKEW, "causal", &[0, 1, 1], &[], Err("commits twice"));
        check(SKEW, "causal", &[0, 2], &[], Err("not a transaction of the history"));
        check(SKEW, "sequential", &[0, 1], &[], Err("unknown isolation level"));
    }

    #[test]
    fn the_order_must_respect_real_time_and_sessions() {
        let stale = r#"
{"process":0,"call":0,"return":1,"f":"txn","value":[["w",1,7]]}
{"process":1,"call":2,"return":3,"f":"txn","value":[["r",1,null]]}
"#;
        check(stale, "strong-session-serializable", &[1, 0], &[], Ok(()));
        check(stale, "strict-serializable", &[1, 0], &[], Err("completed before"));
        let own = stale.replace(r#""process":1"#, r#""process":0"#);
        check(
            &own,
            "strong-session-serializable",
            &[1, 0],
            &[],
            Err("does not see an earlier transaction"),
        );
        check(&own, "serializable", &[1, 0], &[], Ok(()));
        check(&own, "read-atomic", &[0, 1], &[], Err("but read a value that"));
    }
}
