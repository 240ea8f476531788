//! The order of versions, as recorded by the authority.
//!
//! A version is the position at which an operation took effect in the authority's order of its key.
//! The checker finds it by the value, which must be unique, and never by a number that a design
//! returned, which may be wrong. Reads of the initial value have the version 0, before all others.
//!
//! If an operation took effect twice (a violation of DUP), readers of its value have the later
//! position, and the write itself counts with the earlier one. So no such read becomes an anomaly.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::is_acknowledged_change;
use wrack_history::{Operation, SmolStr, Value};

use crate::support::changes::{Kind, SIBLINGS};
use crate::support::effects::{Effect, by_key};
use crate::support::register::{found, is_ok_read};
use crate::{Evidence, Names};

/// A position in the order of versions; 0 is the initial value.
pub(crate) type Version = u64;

pub(crate) struct Versioned<'a> {
    pub operations: Vec<&'a Operation>,
    /// The version that a read of each value returned.
    of_value: FxHashMap<Value, Version>,
    /// The first and the last version that each operation created.
    of_operation: FxHashMap<u64, (Version, Version)>,
    /// The operation that created each version, from 1.
    makers: Vec<u64>,
}

/// The versions of all keys, in the order of the keys, or the reason why they are no order for all reads.
pub(crate) fn versions<'a>(evidence: &Evidence<'a>) -> Result<Vec<Versioned<'a>>, String> {
    let initial = match Kind::of(evidence) {
        Some(Kind::Set | Kind::Cart) => return Err("a set has elements, not versions".to_owned()),
        Some(Kind::Siblings) => return Err(SIBLINGS.to_owned()),
        Some(Kind::Counter) if evidence.initial.is_nil() => &[Value::Nil, Value::Integer(0)],
        _ => std::slice::from_ref(evidence.initial),
    };
    if evidence.is_black_box() || evidence.lasting_effects().next().is_none() {
        return Err(
            "the design recorded no effects, so the order of versions is unknown".to_owned()
        );
    }
    let mut by_key = by_key(evidence.lasting_effects());
    let keys = evidence.by_key().iter();
    keys.map(|(key, operations)| {
        let effects = by_key.remove(key).unwrap_or_default();
        Versioned::new((key, operations.clone()), &effects, initial)?
            .with_all_reads(evidence.names())
    })
    .collect()
}

impl<'a> Versioned<'a> {
    fn new(
        (key, operations): (&'a SmolStr, Vec<&'a Operation>),
        effects: &[&Effect],
        initial: &[Value],
    ) -> Result<Self, String> {
        let mut makers_of = FxHashMap::<&Value, u64>::default();
        let mut of_value = FxHashMap::default();
        let mut of_operation = FxHashMap::<u64, (Version, Version)>::default();
        for (place, effect) in (1..).zip(effects) {
            let maker = *makers_of.entry(&effect.value).or_insert(effect.operation);
            if maker != effect.operation || initial.contains(&effect.value) {
                return Err(twice(key, &effect.value));
            }
            of_value.insert(effect.value.clone(), place);
            of_operation.entry(effect.operation).or_insert((place, place)).1 = place;
        }
        of_value.extend(initial.iter().map(|value| (value.clone(), 0)));
        let makers = effects.iter().map(|effect| effect.operation).collect();
        Ok(Self { operations, of_value, of_operation, makers })
    }

    /// Errors: a read or cas found a value that is no version, or whose change began only later.
    fn with_all_reads(self, names: Names<'_>) -> Result<Self, String> {
        let by_id: FxHashMap<u64, &Operation> =
            self.operations.iter().map(|one| (one.id, *one)).collect();
        let is_placed = |read: &Operation| {
            let Some(value) = found(read) else { return true };
            let maker = self.of_value.get(value).map(|version| self.maker(*version));
            maker.is_some_and(|id| {
                id.and_then(|id| by_id.get(&id)).is_none_or(|maker| !read.precedes(maker))
            })
        };
        match self.operations.iter().find(|one| !is_placed(one)) {
            Some(read) => {
                Err(format!("{}, which is not in the recorded order of versions", names.told(read)))
            }
            None => Ok(self),
        }
    }

    /// Whether every acknowledged change has a version.
    pub(crate) fn has_all_changes(&self) -> bool {
        self.operations.iter().all(|one| !is_acknowledged_change(one) || self.made(one).is_some())
    }

    /// The version that an ok read returned.
    pub(crate) fn read_version(&self, operation: &Operation) -> Option<Version> {
        is_ok_read(operation).then(|| self.of_value.get(&operation.result).copied())?
    }

    /// The first and the last version that an ok or indeterminate operation created.
    pub fn made(&self, operation: &Operation) -> Option<(Version, Version)> {
        self.of_operation.get(&operation.id).copied()
    }

    /// The operation that created a version; `None` for the initial value.
    pub fn maker(&self, version: Version) -> Option<u64> {
        self.makers.get(version.checked_sub(1)? as usize).copied()
    }

    /// The ok reads with the version that each returned.
    pub fn reads(&self) -> impl Iterator<Item = (&'a Operation, Version)> {
        let reads = self.operations.iter().copied();
        reads.filter_map(|read| Some((read, self.read_version(read)?)))
    }

    /// The ok operations that created a version, each with its first version.
    pub fn writes(&self) -> impl Iterator<Item = (&'a Operation, Version)> {
        let ok = self.operations.iter().copied().filter(|operation| operation.is_ok());
        ok.filter_map(|write| Some((write, self.made(write)?.0)))
    }
}

/// The reason why a key has no versions.
pub(crate) fn twice(key: &str, value: &Value) -> String {
    let key = if key.is_empty() { "the object" } else { key };
    format!("the value {value} of {key} is not unique, so its versions cannot be told apart")
}
