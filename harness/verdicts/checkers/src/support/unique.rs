//! Registers with unique written values, so that each read identifies the write that it returned.

use rustc_hash::FxHashMap;
use wrack_history::{Operation, Outcome, Value};

use crate::Evidence;
use crate::support::changes::{Kind, SIBLINGS};
use crate::support::deletes::{first_delete, is_delete};
use crate::support::register::{found, is_plain, left};
use crate::support::versions::twice;

/// A read or a write of a register.
#[derive(Clone, Copy)]
pub(crate) struct Access<'a> {
    pub operation: &'a Operation,
    pub key: u32,
    pub is_read: bool,
    pub source: Source,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The write of the version, by position among the accesses.
    Write(u32),
    Initial,
    /// The read returned a value that was never written.
    Nowhere,
}

/// The reads and writes of a history, in order of their invocation. A successful cas is a read
/// followed by a write, a refused one is omitted, and one with unknown outcome is a write.
pub(crate) struct Unique<'a> {
    pub keys: usize,
    pub accesses: Vec<Access<'a>>,
}

impl<'a> Unique<'a> {
    /// Errors: a value with several possible writes, or an operation that no register has.
    pub fn of(evidence: &Evidence<'a>) -> Result<Self, String> {
        Self::new(evidence, false)
    }

    /// The same, with each delete as a write. A read of nothing that a delete can explain has no certain source, and is omitted.
    pub(crate) fn with_deletes(evidence: &Evidence<'a>) -> Result<Self, String> {
        Self::new(evidence, evidence.model == "cas-register")
    }

    fn new(evidence: &Evidence<'a>, takes_deletes: bool) -> Result<Self, String> {
        if Kind::of(evidence) == Some(Kind::Siblings) {
            return Err(SIBLINGS.to_owned());
        }
        let by_key = evidence.by_key();
        let keys = by_key.len();
        let mut accesses = Vec::new();
        let mut number_of_key = FxHashMap::default();
        for (number, key) in (0u32..).zip(by_key.keys()) {
            number_of_key.insert(*key, number);
        }
        let deletes = Vec::from_iter(by_key.values().map(|all| first_delete(all)));
        let mut writes = FxHashMap::<(u32, &Value), u32>::default();
        let happened =
            evidence.history.operations.iter().filter(|one| one.outcome != Outcome::Fail);
        for operation in happened {
            if !(is_plain(operation) || takes_deletes && is_delete(operation)) {
                return Err(format!("{} is not an operation of a register", operation.function));
            }
            let key = number_of_key[&operation.key];
            let may_be_deleted = deletes[key as usize]
                .is_some_and(|it| !evidence.real_time || !operation.precedes(it));
            if found(operation).is_some_and(|value| !value.is_nil() || !may_be_deleted) {
                let source = Source::Nowhere;
                accesses.push(Access { operation, key, is_read: true, source });
            }
            let Some(value) = left(operation) else {
                continue;
            };
            let number = accesses.len() as u32;
            if !is_delete(operation)
                && (writes.insert((key, value), number).is_some() || value == evidence.initial)
            {
                return Err(twice(&operation.key, value));
            }
            let source = Source::Write(number);
            accesses.push(Access { operation, key, is_read: false, source });
        }
        for access in accesses.iter_mut().filter(|access| access.is_read) {
            let value = found(access.operation).expect("it is a read");
            access.source = match writes.get(&(access.key, value)) {
                Some(write) => Source::Write(*write),
                None if value == evidence.initial => Source::Initial,
                None => Source::Nowhere,
            };
        }
        Ok(Self { keys, accesses })
    }

    /// For each write, whether some read returned its value.
    pub fn is_read(&self) -> Vec<bool> {
        let mut is_read = vec![false; self.accesses.len()];
        for access in self.accesses.iter().filter(|access| access.is_read) {
            if let Source::Write(write) = access.source {
                is_read[write as usize] = true;
            }
        }
        is_read
    }
}
