//! Converts a history of transactions to numbers, and finds violations that need no cycle.
//!
//! The first pass numbers all keys and versions. The second pass (`reads`) finds the version of each
//! read. The first pass stores what the second one needs, so each value is fetched from memory only
//! once. Versions are looked up per key, because transactions that are close in time use the same
//! keys.
//!
//! The result contains the transactions that took effect: those that are `ok`, and the
//! indeterminate ones that another transaction read from. An indeterminate transaction that no
//! other one read from can be omitted from any order that explains the rest.

mod lists;
mod reads;

use std::cell::OnceCell;
use std::hash::BuildHasher;

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use rustc_hash::{FxBuildHasher, FxHashMap};
use wrack_history::{Operation, Outcome, Value};

use super::finding::{Breaks, Finding};
use super::graph::NONE;
use super::rows::Rows;
use super::transactions::{Access, Style, Transactions, Version, sessions};
use crate::Names;

/// A history of transactions in numbers, and its violations that need no cycle.
pub struct Observed<'a> {
    pub transactions: Transactions<'a>,
    pub findings: Vec<Finding>,
    /// Why the version of a read cannot be determined.
    pub doubt: Option<String>,
}

/// Reads the operations of a model, including failed ones. If `own_writes_count` is false, a
/// transaction can read the version before its own write.
///
/// Errors: an operation that is not a transaction of the model.
pub fn observe<'a>(
    operations: &'a [Operation],
    style: Style,
    initial: &'a Value,
    own_writes_count: bool,
    names: Names<'a>,
) -> Result<Observed<'a>, String> {
    // Reads or writes can each be as many as all micro-operations. Reserving the space avoids
    // copies, during which a vector needs twice its memory.
    let count = operations.iter().map(|one| micros(one).map_or(0, <[_]>::len)).sum();
    let mut observer = Observer {
        style,
        operations,
        names,
        initial,
        own_writes_count,
        starts_keys: false,
        key_numbers: FxHashMap::default(),
        keys: Vec::new(),
        found: Vec::with_capacity(count),
        versions: Vec::with_capacity(count),
        numbers: Vec::new(),
        failed: FxHashMap::default(),
        own: Vec::new(),
        longest: Vec::new(),
        seen: vec![false; operations.len()],
        read_count: 0,
        findings: Vec::new(),
        doubt: None,
    };
    observer.number_writes()?;
    observer.starts_keys = observer.starts_keys();
    let reads = observer.resolve_reads();
    let chains = observer.chains();
    Ok(observer.finish(reads, chains))
}

struct Observer<'a> {
    style: Style,
    operations: &'a [Operation],
    names: Names<'a>,
    initial: &'a Value,
    /// Whether a transaction must read its own last write.
    own_writes_count: bool,
    /// Whether the first transaction only writes the initial value, and ends before the others begin.
    /// It then defines the initial versions.
    starts_keys: bool,
    key_numbers: FxHashMap<&'a Value, u32>,
    keys: Vec<&'a Value>,
    /// The reads of `ok` transactions, in order.
    found: Vec<Found<'a>>,
    versions: Vec<Version<'a>>,
    /// For each key, its versions by the hash of their values. Only the numbers are stored, because a
    /// long history has many versions.
    numbers: Vec<HashTable<u32>>,
    /// For each version, the failed operation that wrote the same value to the register.
    failed: FxHashMap<u32, u32>,
    /// For each key, the operation that wrote it last, and the version.
    own: Vec<(u32, u32)>,
    /// For each key, the longest list that was read, and the operation that read it.
    longest: Vec<(u32, &'a [Value])>,
    /// For each operation, whether another one read from it.
    seen: Vec<bool>,
    read_count: u64,
    findings: Vec<Finding>,
    doubt: Option<String>,
}

/// The operation of a read, and the version that it returned.
type Resolved = (u32, Access);

fn hash(value: &Value) -> u64 {
    FxBuildHasher.hash_one(value)
}

/// A read in numbers.
#[derive(Clone, Copy)]
struct Found<'a> {
    operation: u32,
    key: u32,
    /// Number of versions that were written before it, in the order of the history.
    versions: u32,
    value: &'a Value,
}

/// A micro-operation as recorded.
struct Micro<'a> {
    function: &'a str,
    key: &'a Value,
    value: &'a Value,
}

fn micro<'a>(operation: &Operation, value: &'a Value) -> Result<Micro<'a>, String> {
    match value.as_list() {
        Some([Value::Text(function), key, value]) => Ok(Micro { function, key, value }),
        _ => Err(format!(
            "operation {}: a transaction must be a list of [function, key, value], not of {value}",
            operation.id
        )),
    }
}

/// The micro-operations with the results of reads; `None` if the results are unknown.
fn learned(operation: &Operation) -> Option<&[Value]> {
    operation.result.as_list().filter(|_| operation.is_ok())
}

/// The micro-operations with their results, or as invoked if the results are unknown.
fn micros(operation: &Operation) -> Result<&[Value], String> {
    learned(operation).or_else(|| operation.argument.as_list()).ok_or_else(|| {
        let Operation { id, argument, .. } = operation;
        format!("operation {id}: a transaction must be a list, not {argument}")
    })
}

impl<'a> Observer<'a> {
    fn key(&mut self, key: &'a Value) -> u32 {
        let next = self.keys.len() as u32;
        let number = *self.key_numbers.entry(key).or_insert(next);
        if number == next {
            self.keys.push(key);
            self.numbers.push(HashTable::new());
            self.own.push((NONE, NONE));
            self.longest.push((NONE, &[]));
        }
        number
    }

    fn number_writes(&mut self) -> Result<(), String> {
        for (place, operation) in self.operations.iter().enumerate() {
            if operation.function != "txn" {
                let (id, function) = (operation.id, &operation.function);
                return Err(format!(
                    "operation {id}: the function of a transaction must be txn, not {function}"
                ));
            }
            for value in micros(operation)? {
                let Micro { function, key, value } = micro(operation, value)?;
                let (key, place) = (self.key(key), place as u32);
                match function {
                    "r" if learned(operation).is_some() => self.found.push(Found {
                        operation: place,
                        key,
                        versions: self.versions.len() as u32,
                        value,
                    }),
                    "r" => (),
                    function if function == self.style.writes() => self.write(place, key, value),
                    function => {
                        let (id, writes) = (operation.id, self.style.writes());
                        return Err(format!(
                            "operation {id}: a transaction of this model supports r and {writes}, not \
                             {function}"
                        ));
                    }
                }
            }
        }
        self.own.fill((NONE, NONE));
        Ok(())
    }

    fn write(&mut self, operation: u32, key: u32, value: &'a Value) {
        let number = self.versions.len() as u32;
        let (writer, before) = self.own[key as usize];
        let before = if writer == operation { before } else { NONE };
        if before != NONE {
            self.versions[before as usize].last = false;
        }
        self.own[key as usize] = (operation, number);
        let twice = self.add_number(key, value, (operation, number));
        self.versions.push(Version {
            key,
            operation,
            writer: NONE,
            value,
            place: NONE,
            last: true,
            before,
            twice,
        });
    }

    /// Stores the version of a value. Returns whether another version has the same value.
    ///
    /// If a failed and another transaction wrote the same value to a register, the value refers to
    /// the version of the other one. A read of it may then have an explanation.
    fn add_number(&mut self, key: u32, value: &Value, (operation, number): (u32, u32)) -> bool {
        let of = |number: &u32| self.versions[*number as usize].value;
        let entry = self.numbers[key as usize].entry(
            hash(value),
            |number| of(number) == value,
            |number| hash(of(number)),
        );
        let known = match entry {
            Entry::Vacant(entry) => {
                entry.insert(number);
                return false;
            }
            Entry::Occupied(entry) => entry.into_mut(),
        };
        let other = *known;
        let writer = self.versions[other as usize].operation;
        let has_failed = |operation: u32| {
            self.style == Style::Register
                && self.operations[operation as usize].outcome == Outcome::Fail
        };
        if has_failed(operation) && !has_failed(writer) {
            self.failed.insert(other, operation);
            return false;
        }
        *known = number;
        if has_failed(writer) {
            self.failed.insert(number, writer);
            return false;
        }
        self.versions[other as usize].twice = true;
        true
    }

    fn finish(mut self, reads: Vec<Resolved>, chains: Vec<Vec<u32>>) -> Observed<'a> {
        self.numbers = Vec::new();
        let mut numbers = vec![NONE; self.operations.len()];
        let mut members = Vec::with_capacity(self.operations.len());
        for (place, operation) in self.operations.iter().enumerate() {
            let counts = match operation.outcome {
                Outcome::Ok => true,
                Outcome::Info => self.seen[place],
                Outcome::Fail => false,
            };
            if counts {
                numbers[place] = members.len() as u32;
                members.push(place as u32);
            }
        }
        let mut loose = vec![Vec::new(); self.keys.len()];
        let mut writes = Vec::with_capacity(self.versions.len());
        for (number, version) in self.versions.iter_mut().enumerate() {
            version.writer = numbers[version.operation as usize];
            if version.writer == NONE || !version.last {
                continue;
            }
            writes.push((version.writer, Access { key: version.key, version: number as u32 }));
            if version.place == NONE {
                loose[version.key as usize].push(number as u32);
            }
        }
        let reads = reads.into_iter().map(|(reader, read)| (numbers[reader as usize], read));
        let count = members.len();
        let (previous, lanes, lane_count) = sessions(self.operations, &members);
        Observed {
            transactions: Transactions {
                style: self.style,
                operations: self.operations,
                names: self.names,
                keys: self.keys,
                versions: self.versions,
                reads: Rows::new(count, reads.collect()),
                read_count: self.read_count,
                writes: Rows::new(count, writes),
                chains,
                loose,
                previous,
                lanes,
                lane_count,
                members,
                spans: Vec::new(),
                real_time: true,
                by_time: OnceCell::new(),
            },
            findings: self.findings,
            doubt: self.doubt,
        }
    }

    fn named(&self, key: u32, value: &Value) -> String {
        super::words::version(self.style, self.keys[key as usize], value)
    }

    fn of_a_failure(&self, key: u32, value: &Value, writer: u32) -> String {
        let writer = super::words::name(&self.operations[writer as usize]);
        format!("read {} from {writer}, which failed", self.named(key, value))
    }

    fn doubt(&mut self, key: u32, value: &Value, why: &str) {
        if self.doubt.is_none() {
            self.doubt = Some(format!("{} {why}", self.named(key, value)));
        }
    }

    fn find(
        &mut self,
        kind: &'static str,
        breaks: Breaks,
        operations: &[u32],
        key: u32,
        words: String,
    ) {
        let reader = *operations.last().expect("a finding has an operation");
        let finding = Finding {
            kind: kind.into(),
            breaks,
            operations: operations.to_vec(),
            key: Some(super::words::key(self.keys[key as usize])),
            words: super::words::observed(
                self.names,
                &self.operations[reader as usize],
                kind,
                &words,
            ),
            steps: Vec::new(),
        };
        self.findings.push(finding);
    }
}
