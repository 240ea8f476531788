//! RYW, MR, MW and WFR of registers with unique written values, obligation by obligation.
//!
//! [`crate::sessions`] defines what a session knows and which operations have obligations. If the
//! order of versions was not recorded, it checks whether some order meets every obligation *not
//! newer than*. This module does the same while obligations arrive. An obligation is due when an
//! operation completes, and results from what its session knew at the invocation. The first
//! obligation that closes a cycle is the anomaly.
//!
//! [`order`] keeps the relation "not newer than" between versions, with its transitive closure. So
//! a version can be forgotten without losing what follows from it. A session that lags may read any
//! old version, so the number of versions that may still be read has no bound. If a key has more
//! versions than a limit, the oldest are forgotten, except those in an obligation of a session or a
//! pending operation. A read of a forgotten version adds no obligation, which makes the result
//! inconclusive. Some histories have obligations to very many versions, for example if a session
//! writes repeatedly and no read shows the order. Then the check stops with an inconclusive result,
//! so memory is bounded.
//!
//! A read of a write takes over what the session of the write knew at its invocation. For this
//! purpose a session keeps one step for each of its writes in memory ([`knowledge`]). MW requires
//! this only for ok writes. So reads from a pending write are kept until the write completes, and
//! checked then.
//!
//! A value may be written again only while the two writes can be distinguished. Once a key has
//! forgotten versions, a value that was written before to any key ([`super::written`]) makes the
//! result inconclusive.

#![allow(clippy::result_large_err, reason = "an anomaly comes once, and ends the judging")]

mod cycle;
mod knowledge;
mod order;

use rustc_hash::FxHashMap;
use wrack_history::{Anomaly, Operation, Outcome, SmolStr, Value};

use super::register::asked;
use super::written::Written;
use super::{Note, Online};
use crate::phrase::place;
use crate::sessions::{Knows, OwedBy, Rule, rule, unwritten};
use crate::support::register::{found, is_refused};
use crate::support::words::{noun, of, short};
use cycle::{back, cycle};
use knowledge::{Floor, Knowledge};
use order::{Due, Order};

/// The number of versions of a key at which the oldest are forgotten.
const VERSIONS_MAX: usize = 256;
/// The maximum number of versions of a key in memory; beyond it the check stops.
const HELD_MAX: usize = 2_048;

pub(super) struct Sessions {
    code: &'static str,
    knows: Knows,
    owed_by: OwedBy,
    initial: Value,
    versions_max: usize,
    keys: FxHashMap<SmolStr, u32>,
    orders: Vec<Order>,
    knowledge: FxHashMap<u32, Knowledge>,
    open: FxHashMap<u64, Open>,
    written: Written,
    given_up: bool,
    doubt: Option<String>,
}

struct Open {
    key: u32,
    session: u32,
    invoke: u64,
    /// The versions that it must not be older than: known to its session, and taken over from
    /// writes that the session has read.
    owed: Floor,
    followed: Floor,
    /// Reads of its value while it is pending.
    readers: Vec<Reader>,
}

/// A session that has read the value of a pending write, and its reads since then.
struct Reader {
    session: u32,
    since: u64,
    reads: Vec<(u32, Option<u64>, Operation)>,
}

impl Sessions {
    pub fn new(code: &str, initial: &Value) -> Self {
        let Rule { code, knows, owed_by, .. } = rule(code).expect("it is a session guarantee");
        Self {
            code,
            knows,
            owed_by,
            initial: initial.clone(),
            versions_max: VERSIONS_MAX,
            keys: FxHashMap::default(),
            orders: Vec::new(),
            knowledge: FxHashMap::default(),
            open: FxHashMap::default(),
            written: Written::default(),
            given_up: false,
            doubt: None,
        }
    }

    #[cfg(test)]
    pub fn holding(code: &str, initial: &Value, versions_max: usize) -> Self {
        Self { versions_max, ..Self::new(code, initial) }
    }

    fn key(&mut self, name: &SmolStr) -> u32 {
        if let Some(key) = self.keys.get(name) {
            return *key;
        }
        let key = self.orders.len() as u32;
        self.keys.insert(name.clone(), key);
        self.orders.push(Order::new(self.versions_max));
        key
    }

    fn give_up(&mut self, why: String) {
        let (code, initial) = (self.code, std::mem::take(&mut self.initial));
        let doubt = self.doubt.take().or(Some(why));
        *self = Self { given_up: true, doubt, ..Self::new(code, &initial) };
    }

    /// Adds the version of a write that is invoked.
    fn begin(&mut self, write: &Operation, value: &Value, key: u32) {
        let order = &mut self.orders[key as usize];
        let again = self.written.has(value) != Some(false);
        self.written.insert(value);
        let twice = order.find(value).is_some() || *value == self.initial;
        if twice || (order.forgot && again) {
            let (value, to) = (short(value), place("to", &write.key));
            return self.give_up(format!("{value} was written{to} again, or may have been"));
        }
        let epoch = match self.owed_by {
            OwedBy::Followers => self.knowledge.entry(write.session).or_default().write(),
            OwedBy::Reads => 0,
        };
        order.add(value, write.session, epoch, Note::of(write));
        if order.is_full() {
            self.sweep(key);
        }
        let held = self.orders[key as usize].versions().len();
        if held > HELD_MAX {
            let of = of(write);
            self.give_up(format!("more than {HELD_MAX} values{of} are still needed for the check"));
        }
    }

    /// Forgets the oldest versions of a key that no obligation needs.
    fn sweep(&mut self, key: u32) {
        let mut held = FxHashMap::<u32, Vec<u64>>::default();
        for version in self.orders.iter().flat_map(Order::versions) {
            held.entry(version.session).or_default().push(version.epoch);
        }
        let versions = self.orders[key as usize].versions().iter();
        let in_flight = versions.filter(|version| self.open.contains_key(&version.note.id));
        let mut roots: Vec<u64> = in_flight.map(|version| version.number).collect();
        for (session, knowledge) in &mut self.knowledge {
            knowledge.prune(held.remove(session).unwrap_or_default());
            knowledge.roots(key, &mut roots);
        }
        for open in self.open.values().filter(|open| open.key == key) {
            roots.extend(open.owed.iter().chain(&open.followed).map(|due| due.version));
        }
        for reader in self.open.values().flat_map(|open| &open.readers) {
            let reads = reader.reads.iter().filter(|(of, ..)| *of == key);
            roots.extend(reads.filter_map(|(_, version, _)| *version));
        }
        self.orders[key as usize].sweep(roots);
    }

    /// Adds the obligations of an operation that has found or written a version.
    fn oblige(
        &mut self,
        key: u32,
        floor: &Floor,
        version: Option<u64>,
        by: &Operation,
    ) -> Result<(), Anomaly> {
        let order = &mut self.orders[key as usize];
        for due in floor {
            let closed = match version {
                Some(version) => order.connect(*due, version, Note::of(by)),
                None => Err(Vec::new()),
            };
            if let Err(path) = closed {
                return Err(cycle(self.code, order, *due, (version, &self.initial), by, &path));
            }
        }
        Ok(())
    }

    fn owes(&self, operation: &Operation) -> bool {
        let is_read = operation.function == "read";
        match (self.owed_by, self.knows) {
            (OwedBy::Reads, _) => is_read,
            (OwedBy::Followers, Knows::Writes) => !is_read && operation.is_ok(),
            (OwedBy::Followers, Knows::Reads) => !is_read,
        }
    }

    /// Errors: the operation found a value that no operation has written so far.
    fn place(&mut self, operation: &Operation, key: u32) -> Result<(), Anomaly> {
        let order = &self.orders[key as usize];
        let is_unknown = |value: &&Value| **value != self.initial && order.find(value).is_none();
        let Some(value) = found(operation).filter(is_unknown) else { return Ok(()) };
        if value.as_list().is_some() {
            self.give_up(format!("{} may have found concurrent values", noun(operation)));
        } else if order.forgot && self.written.has(value) != Some(false) {
            let why = || format!("{} may have found a version that was forgotten", noun(operation));
            self.doubt.get_or_insert_with(why);
        } else {
            return Err(Anomaly { code: self.code.into(), ..unwritten(operation, None) });
        }
        Ok(())
    }

    /// The version that a completed operation found or wrote; `None` if it has none.
    fn access(&mut self, operation: &Operation, key: u32) -> Option<Option<u64>> {
        let order = &mut self.orders[key as usize];
        if operation.function == "read" {
            if !operation.is_ok() {
                return None;
            }
            let version = order.find(&operation.result);
            if version.is_none() && operation.result != self.initial {
                return None;
            }
            order.see(version);
            return Some(version);
        }
        let version = order.find(asked(operation)?)?;
        if operation.outcome != Outcome::Fail && !is_refused(operation) {
            return Some(Some(version));
        }
        if order.remove(version) {
            self.give_up(format!("{} had no effect, but was read", noun(operation)));
        }
        None
    }

    /// Records that a successful cas found an older version than it left.
    fn succeed(&mut self, cas: &Operation, key: u32, version: u64) -> Result<(), Anomaly> {
        let expected = cas.argument.as_pair().map(|(expected, _)| expected);
        let expected = expected.filter(|_| cas.function == "cas" && cas.is_ok());
        let Some(expected) = expected.filter(|expected| **expected != self.initial) else {
            return Ok(());
        };
        let order = &mut self.orders[key as usize];
        let Some(found) = order.find(expected) else { return Ok(()) };
        order.see(Some(found));
        let due = Due { version: found, taught: Note::of(cas), followed: None };
        match order.connect(due, version, Note::of(cas)) {
            Ok(()) => Ok(()),
            Err(path) => Err(back(self.code, order, due, cas, &path)),
        }
    }

    fn settle(&mut self, operation: &Operation, open: Open) -> Result<(), Anomaly> {
        let Open { key, session, owed, followed, readers, .. } = open;
        self.place(operation, key)?;
        if self.given_up {
            return Ok(());
        }
        let Some(version) = self.access(operation, key) else {
            return Ok(());
        };
        let is_read = operation.function == "read";
        if let Some(version) = version {
            self.succeed(operation, key, version)?;
        }
        if self.owes(operation) {
            self.oblige(key, &owed, version, operation)?;
        }
        if is_read {
            self.oblige(key, &followed, version, operation)?;
        }
        if operation.is_ok()
            && is_read == (self.knows == Knows::Reads)
            && let Some(version) = version
        {
            let due = Due { version, taught: Note::of(operation), followed: None };
            let order = &self.orders[key as usize];
            self.knowledge.entry(session).or_default().learn(key, due, order);
        }
        if self.owed_by == OwedBy::Followers {
            if is_read {
                self.read_from(operation, key, version);
            } else if self.owes(operation) {
                self.followed(operation, readers)?;
            }
        }
        Ok(())
    }

    /// Takes over what the session of a write knew, for a session that has read the write.
    fn read_from(&mut self, read: &Operation, key: u32, version: Option<u64>) {
        let (session, complete) = (read.session, read.complete.index);
        if self.knows == Knows::Writes {
            for open in self.open.values_mut() {
                let since = open
                    .readers
                    .iter_mut()
                    .filter(|reader| reader.session == session && reader.since < read.invoke.index);
                since.for_each(|reader| reader.reads.push((key, version, read.clone())));
            }
        }
        let order = &self.orders[key as usize];
        let Some(maker) = version.and_then(|version| order.version(version)) else {
            return;
        };
        match self.open.get_mut(&maker.note.id).filter(|_| self.knows == Knows::Writes) {
            Some(open) => {
                open.readers.push(Reader { session, since: complete, reads: Vec::new() });
            }
            None if self.knows == Knows::Reads || maker.ok => {
                let (writer, epoch) = (maker.session, maker.epoch);
                self.follow(session, (writer, epoch), Note::of(read));
            }
            None => (),
        }
    }

    /// A write is ok: sessions that read it while pending take over what its session knew.
    fn followed(&mut self, write: &Operation, readers: Vec<Reader>) -> Result<(), Anomaly> {
        let key = self.keys[&write.key];
        let order = &mut self.orders[key as usize];
        let Some(version) = asked(write).and_then(|value| order.find(value)) else {
            return Ok(());
        };
        order.is_ok(version);
        let epoch = order.version(version).expect("it is held").epoch;
        for Reader { session, since, reads } in readers {
            let by = Note::of(write);
            for (key, version, read) in reads {
                let floor = self.knowledge[&write.session].at(key, epoch);
                self.oblige(key, &floor, version, &read)?;
            }
            for open in self.open.values_mut() {
                if open.session == session && open.invoke > since {
                    let order = &self.orders[open.key as usize];
                    for due in self.knowledge[&write.session].at(open.key, epoch) {
                        knowledge::join(&mut open.followed, due, order);
                    }
                }
            }
            self.follow(session, (write.session, epoch), by);
        }
        Ok(())
    }

    fn follow(&mut self, reader: u32, (writer, epoch): (u32, u64), by: Note) {
        let mut knowledge = self.knowledge.remove(&reader).unwrap_or_default();
        let writes = match writer == reader {
            true => None,
            false => self.knowledge.get(&writer),
        };
        match writes {
            Some(writes) => knowledge.follow(writes, (writer, epoch), by, &self.orders),
            None => knowledge.follow_itself((writer, epoch), by, &self.orders),
        }
        self.knowledge.insert(reader, knowledge);
    }
}

impl Online for Sessions {
    fn invoke(&mut self, operation: &Operation) {
        if self.given_up {
            return;
        }
        let key = self.key(&operation.key);
        let is_read = operation.function == "read";
        let (session, invoke) = (operation.session, operation.invoke.index);
        let knowledge = self.knowledge.entry(session).or_default();
        let owed = knowledge.floor(key);
        let followed = if is_read { knowledge.followed(key) } else { Floor::default() };
        let readers = Vec::new();
        self.open.insert(operation.id, Open { key, session, invoke, owed, followed, readers });
        if is_read {
            return;
        }
        let Some(value) = asked(operation) else {
            return self.give_up(format!("{} is not an operation of a register", noun(operation)));
        };
        self.begin(operation, value, key);
        // Indeterminate operations have the same obligations.
        if self.knows == Knows::Reads && self.owed_by == OwedBy::Followers && !self.given_up {
            let version = self.orders[key as usize].find(value);
            let floor = self.open[&operation.id].owed.clone();
            let new = self.oblige(key, &floor, version, operation);
            assert!(new.is_ok(), "nothing is newer than a version that no operation has seen");
        }
    }

    fn complete(&mut self, operation: &Operation) -> Option<Anomaly> {
        if self.given_up {
            return None;
        }
        let open = self.open.remove(&operation.id).expect("it was invoked");
        self.settle(operation, open).err()
    }

    fn held(&self) -> usize {
        let orders: usize = self.orders.iter().map(Order::held).sum();
        let knowledge: usize = self.knowledge.values().map(Knowledge::held).sum();
        let open = self.open.values().map(|open| {
            1 + open.readers.iter().map(|reader| 1 + reader.reads.len()).sum::<usize>()
        });
        orders + knowledge + open.sum::<usize>() + self.written.held()
    }

    fn doubt(&self) -> Option<&str> {
        self.doubt.as_deref()
    }
}
