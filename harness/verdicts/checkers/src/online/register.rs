//! LIN of registers with unique values: the zones of [`crate::consistency::linearizability`], updated online.
//!
//! A *version* is a value with its write and its reads. Let `first` be the first completion of a
//! version, and `last` the last invocation. Two versions contradict each other iff
//! `first(X) < last(Y)` and `first(Y) < last(X)`. [`crate::consistency::linearizability`] proves that a history
//! is linearizable iff no two versions do and each value that was read had been written before.
//!
//! # Growing zones
//! Events arrive in order. So the first completion of a version is its final `first`, and later
//! than all earlier events. A new version therefore contradicts no other one. Only `last` grows,
//! when a read completes. Let X grow from `l` to `l'`. X precedes all versions with `first` beyond
//! `l'`. It is newly compared with every Y whose `first` lies in between. Such a Y either
//! contradicts it or lies `within` it: `first(X) < first(Y) < last(X)`, and `last(Y) <= first(X)`.
//! Conversely, if Y lies within X and grows beyond `first(X)`, they contradict each other. No point
//! lies within two versions that agree, so the cost of all comparisons together is proportional to
//! the number of versions.
//!
//! # Forgotten versions
//! Let A be the first invocation of all pending operations. Each operation that completes later was
//! invoked at A or later. Of the versions with `first < A`, let Z be the one with the greatest
//! `last`. Any other Y with `first(Y) < last(Z)` is certainly before Z: a read of it that completes
//! later was invoked after `first(Z)`, and is a contradiction. So Y is forgotten, and a read of a
//! value that is not in memory is an anomaly.
//!
//! No other contradiction is missed. Say X is in memory, Y was forgotten because of Z, and X grows.
//! X and Y do not contradict each other unless `first(X) < last(Y)`. Y and Z do not contradict each
//! other either, so `last(Y) <= first(Z) < A`. If X is Z, `first(X) >= last(Y)` follows. Otherwise
//! `first(X) >= last(Z)`, because X is in memory, and `first(Y) < last(Z) <= first(X) < last(Y)`.
//! But then Y is a version with `first < A` and a greater `last` than Z.
//!
//! For the same reason a value may be written again once it is forgotten, because a later read can
//! have read it from no other write. While it is in memory, a second write makes the result for the
//! key inconclusive.
//!
//! Memory: the indeterminate versions, and those that may still be read. The latter are as many as
//! were written at the same time or during the oldest pending operation.
//!
//! # Compare-and-set
//! An ok cas counts as a read of the expected value and a write of the new one within the same
//! interval, and no other cas may replace the value that it found. That is weaker than one atomic
//! step. Some violations by a cas show only in the whole history, so the result with cas is always
//! inconclusive unless there is an anomaly.
//!
//! Source: Gibbons and Korach, "Testing shared memories", 1997, theorem 4.1; the rest is ours.

mod broken;

use rustc_hash::FxHashMap;
use wrack_history::{Anomaly, Operation, Outcome, SmolStr, Value};

use super::forgotten::{ForgottenValue, ForgottenValues};
use super::{Note, Online};
use crate::phrase;
use crate::support::register::{found, is_refused};
use crate::support::words::{noun, short};
use broken::Broken;

pub(super) struct Registers {
    initial: Value,
    keys: FxHashMap<SmolStr, Key>,
    forgotten: ForgottenValues,
    held: usize,
    doubt: Option<String>,
}

/// After all events. Events count from 2 in steps of 2; the initial value was written at 0.
const NEVER: u64 = u64::MAX;

struct Key {
    versions: FxHashMap<Value, Version>,
    /// Versions that certainly took effect, in the order of their first completions.
    zones: Vec<Zone>,
    /// Invocations of pending operations, in order.
    open: Vec<u64>,
    /// All operations that were invoked before this event have completed.
    settled: u64,
    /// Of the zones that began before `settled`: the greatest `last`, and the `first` of that zone.
    latest: (u64, u64),
    forgot: bool,
    /// Whether the check of this key has stopped without a result.
    given_up: bool,
}

struct Version {
    /// Its write; `None` for the initial value.
    write: Option<Note>,
    /// The invocation of the write.
    written: u64,
    /// The first completion; `NEVER` until it is certain that the write took effect.
    first: u64,
    /// The first operation that found it.
    seen: Option<Note>,
    /// The ok cas that replaced it.
    replaced: Option<Note>,
}

struct Zone {
    value: Value,
    first: u64,
    last: u64,
    /// The `first` of the zone that it lies within.
    within: u64,
    /// The first operation to complete, and the last to be invoked; `None` for the initial value.
    first_by: Option<Note>,
    last_by: Option<Note>,
}

impl Registers {
    pub fn new(initial: &Value) -> Self {
        let (keys, forgotten) = Default::default();
        Self { initial: initial.clone(), keys, forgotten, held: 0, doubt: None }
    }

    fn doubt(&mut self, why: impl FnOnce() -> String) {
        self.doubt.get_or_insert_with(why);
    }

    fn give_up(&mut self, operation: &Operation, why: impl FnOnce() -> String) {
        let key = self.keys.get_mut(&operation.key).expect("it was invoked");
        if !key.given_up {
            self.held -= key.held();
            *key = Key { given_up: true, ..Key::new(&self.initial) };
            self.doubt(why);
        }
    }
}

/// The position of an event.
fn place(index: u64) -> u64 {
    2 * index + 2
}

/// The value that an operation would leave.
pub(super) fn asked(operation: &Operation) -> Option<&Value> {
    match operation.function.as_str() {
        "write" => Some(&operation.argument),
        "delete" => Some(&Value::Nil),
        "cas" => operation.argument.as_pair().map(|(_, new)| new),
        _ => None,
    }
}

impl Online for Registers {
    fn invoke(&mut self, operation: &Operation) {
        if !self.keys.contains_key(&operation.key) {
            let key = Key::new(&self.initial);
            self.held += key.held();
            self.keys.insert(operation.key.clone(), key);
        }
        let key = self.keys.get_mut(&operation.key).expect("it is there");
        if key.given_up {
            return;
        }
        key.open.push(place(operation.invoke.index));
        self.held += 1;
        if operation.function == "read" {
            return;
        }
        let Some(value) = asked(operation) else {
            let why = || format!("{} is not an operation of a register", noun(operation));
            return self.give_up(operation, why);
        };
        if operation.function == "cas" {
            let why = "the values that a cas found and left are checked, but not its atomicity";
            self.doubt.get_or_insert_with(|| why.to_owned());
        }
        if key.versions.contains_key(value) {
            let why = || {
                let (value, to) = (short(value), phrase::place("to", &operation.key));
                format!("{value} was written{to} again while it could still be read")
            };
            return self.give_up(operation, why);
        }
        let version = Version {
            write: Some(Note::of(operation)),
            written: place(operation.invoke.index),
            first: NEVER,
            seen: None,
            replaced: None,
        };
        key.versions.insert(value.clone(), version);
        self.held += 1;
    }

    fn complete(&mut self, operation: &Operation) -> Option<Anomaly> {
        let key = self.keys.get_mut(&operation.key).expect("it was invoked");
        if key.given_up {
            return None;
        }
        let before = key.held();
        let found = found(operation).map_or(Ok(()), |value| key.find(value, operation));
        let wrote = found.and_then(|()| key.leave(operation));
        if let Err(broken) = wrote {
            return Some(broken.anomaly(operation, key, &self.forgotten));
        }
        key.close(place(operation.invoke.index), (&operation.key, &mut self.forgotten));
        self.held = self.held + key.held() - before;
        None
    }

    fn held(&self) -> usize {
        self.held
    }

    fn doubt(&self) -> Option<&str> {
        self.doubt.as_deref()
    }
}

impl Key {
    fn new(initial: &Value) -> Self {
        let version = Version { write: None, written: 0, first: 0, seen: None, replaced: None };
        let zone = Zone {
            value: initial.clone(),
            first: 0,
            last: 0,
            within: NEVER,
            first_by: None,
            last_by: None,
        };
        Self {
            versions: FxHashMap::from_iter([(initial.clone(), version)]),
            zones: vec![zone],
            open: Vec::new(),
            settled: 1,
            latest: (0, 0),
            forgot: false,
            given_up: false,
        }
    }

    fn held(&self) -> usize {
        self.versions.len() + self.open.len()
    }

    /// Records that an operation found a value.
    fn find(&mut self, value: &Value, by: &Operation) -> Result<(), Broken> {
        let Some(version) = self.versions.get_mut(value) else {
            return Err(Broken::NotHeld { value: value.clone() });
        };
        let note = Note::of(by);
        version.seen.get_or_insert(note);
        if by.function == "cas" {
            if let Some(other) = version.replaced {
                return Err(Broken::ReplacedTwice { value: value.clone(), other });
            }
            version.replaced = Some(note);
        }
        let (invoke, complete) = (place(by.invoke.index), place(by.complete.index));
        if version.first == NEVER {
            version.first = complete;
            let written = version.written;
            let write = version.write.expect("the initial value was there from the beginning");
            let last_by = if invoke > written { note } else { write };
            let (first, last, within) = (complete, invoke.max(written), NEVER);
            let (value, first_by, last_by) = (value.clone(), Some(note), Some(last_by));
            self.zones.push(Zone { value, first, last, within, first_by, last_by });
            return Ok(());
        }
        let first = version.first;
        let place = self.zone(first);
        self.grow(place, invoke, note)
    }

    /// Records the outcome of an operation for the value that it writes.
    fn leave(&mut self, by: &Operation) -> Result<(), Broken> {
        let Some(value) = asked(by) else { return Ok(()) };
        let void = by.outcome == Outcome::Fail || is_refused(by);
        let version = self.versions.get_mut(value).expect("what is in flight is held");
        if void {
            let seen = version.seen;
            self.versions.remove(value);
            return seen.map_or(Ok(()), |seen| Err(Broken::Void { seen }));
        }
        let note = Note::of(by);
        version.write = Some(note);
        if by.is_ok() && version.first == NEVER {
            version.first = place(by.complete.index) + 1;
            let (first, last, within) = (version.first, version.written, NEVER);
            let (first_by, last_by) = (Some(note), Some(note));
            self.zones.push(Zone { value: value.clone(), first, last, within, first_by, last_by });
        }
        Ok(())
    }

    /// The zone with this first completion.
    fn zone(&self, first: u64) -> usize {
        let place = self.zones.binary_search_by_key(&first, |zone| zone.first);
        place.expect("what took effect has a zone")
    }

    /// Extends a zone to this invocation.
    fn grow(&mut self, place: usize, last: u64, by: Note) -> Result<(), Broken> {
        let Zone { first, last: before, within, .. } = self.zones[place];
        if last <= before {
            return Ok(());
        }
        if last > within {
            let other = self.zones.binary_search_by_key(&within, |zone| zone.first).ok();
            return Err(Broken::Overlap { zone: place, other });
        }
        let new = self.zones[place + 1..].partition_point(|zone| zone.first < before);
        for (other, zone) in self.zones.iter_mut().enumerate().skip(place + 1 + new) {
            if zone.first >= last {
                break;
            }
            if zone.last > first {
                return Err(Broken::Overlap { zone: place, other: Some(other) });
            }
            zone.within = first;
        }
        let zone = &mut self.zones[place];
        (zone.last, zone.last_by) = (last, Some(by));
        if first < self.settled {
            self.latest = self.latest.max((last, first));
        }
        Ok(())
    }

    /// Removes a pending operation, and forgets values that can no longer be read.
    fn close(&mut self, invoke: u64, (key, forgotten): (&SmolStr, &mut ForgottenValues)) {
        let open = self.open.binary_search(&invoke).expect("it was invoked");
        self.open.remove(open);
        let begun = self.zones.partition_point(|zone| zone.first < self.settled);
        if open == 0 {
            self.settled = self.open.first().copied().unwrap_or(NEVER);
        }
        for zone in self.zones[begun..].iter().take_while(|zone| zone.first < self.settled) {
            self.latest = self.latest.max((zone.last, zone.first));
        }
        if self.open.is_empty() {
            // Each later invocation stands after all completed operations.
            self.settled = self.zones.last().map_or(1, |zone| zone.first + 1);
        }
        let (last, first) = self.latest;
        let over = self.zones.partition_point(|zone| zone.first < last);
        let kept = self.zones[..over].iter().position(|zone| zone.first == first);
        if over == usize::from(kept.is_some()) {
            return;
        }
        self.forgot = true;
        let latest = self.zones.binary_search_by_key(&first, |zone| zone.first).ok();
        let after = latest.and_then(|place| {
            let Zone { value, first_by, last_by, .. } = &self.zones[place];
            Some((value.clone(), (*first_by)?, (*last_by)?))
        });
        let kept = kept.map(|place| self.zones.remove(place));
        for zone in self.zones.drain(..over - usize::from(kept.is_some())) {
            self.versions.remove(&zone.value);
            if let Some(after) = &after {
                let (key, after) = (key.clone(), after.clone());
                forgotten.push(ForgottenValue {
                    key,
                    value: zone.value,
                    first_by: zone.first_by,
                    after,
                });
            }
        }
        self.zones.splice(..0, kept);
    }
}
