//! The operations of a key that a stream may report.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::{is_declined_delete, is_removal};
use wrack_history::{Operation, Outcome, SmolStr, Value};

use crate::Evidence;
use crate::support::final_reads::final_reads;
use crate::support::register::left;

pub(super) type ByKey<'a> = BTreeMap<&'a SmolStr, Changes<'a>>;

/// All lists are in the order of invocation.
#[derive(Default)]
pub(super) struct Changes<'a> {
    /// The operations that may have stored each value.
    pub stores: FxHashMap<i64, Vec<&'a Operation>>,
    /// Those with a unique value that have taken effect.
    pub certain: Vec<&'a Operation>,
    /// The deletes that may have taken effect, by their element. Those of a register have none.
    pub deletes: BTreeMap<Option<i64>, Vec<&'a Operation>>,
    /// A final read of a register, if all agree.
    pub last_read: Option<&'a Operation>,
}

impl<'a> Changes<'a> {
    pub fn of_keys(evidence: &Evidence<'a>) -> ByKey<'a> {
        let mut reads = final_reads(evidence);
        let keys = evidence.by_key().iter();
        keys.map(|(key, all)| (*key, Self::of(all, &reads.remove(key).unwrap_or_default())))
            .collect()
    }

    fn of(operations: &[&'a Operation], reads: &[&'a Operation]) -> Self {
        let mut changes = Self::default();
        for &one in operations.iter().filter(|one| one.outcome != Outcome::Fail) {
            if let Some(value) = stored(one) {
                changes.stores.entry(value).or_default().push(one);
            } else if is_removal(one) && !is_declined_delete(one) {
                changes.deletes.entry(one.argument.as_integer()).or_default().push(one);
            }
        }
        let shown = reads.iter().map(|read| &read.result);
        let shown = shown.flat_map(|all| all.as_list().unwrap_or(std::slice::from_ref(all)));
        let shown = FxHashSet::from_iter(shown.filter_map(Value::as_integer));
        let is_certain = |one: &&Operation| {
            let value = stored(one).filter(|value| one.is_ok() || shown.contains(value));
            value.and_then(|value| changes.store(value)).is_some_and(|only| only.id == one.id)
        };
        changes.certain = operations.iter().copied().filter(is_certain).collect();
        changes.last_read = reads.first().copied().filter(|first| {
            first.result.as_list().is_none() && reads.iter().all(|one| one.result == first.result)
        });
        changes
    }

    /// The operation that has stored a value, if only one may have.
    pub fn store(&self, value: i64) -> Option<&'a Operation> {
        if let [only] = self.stores.get(&value)?[..] { Some(only) } else { None }
    }

    pub(crate) fn deletes_of(&self, element: Option<i64>) -> &[&'a Operation] {
        self.deletes.get(&element).map_or(&[], Vec::as_slice)
    }
}

fn stored(operation: &Operation) -> Option<i64> {
    match operation.function.as_str() {
        "add" | "append" | "publish" => operation.argument.as_integer(),
        _ => left(operation)?.as_integer(),
    }
}
