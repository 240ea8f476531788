//! Sorts the operations of each key into changes and reads.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::counter::adds;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Outcome, SmolStr, Value};

use super::{Change, Found, Kind, Object, Read, Sight};
use crate::Evidence;
use crate::replication::deliveries::Deliveries;
use crate::support::shapes::misfit;

/// The history and facts from which the objects are made.
pub(crate) struct Objects<'e, 'a> {
    evidence: &'e Evidence<'a>,
    kind: Kind,
    deliveries: Deliveries,
}

impl<'e, 'a> Objects<'e, 'a> {
    pub fn of(evidence: &'e Evidence<'a>, kind: Kind) -> Self {
        Self { evidence, kind, deliveries: Deliveries::of(evidence.facts) }
    }

    /// The parts of each key; they have the same reads.
    ///
    /// Errors: an operation or a value that the type does not have.
    pub fn by_key<'s>(&'s self, sight: Sight<'s>) -> Result<Vec<Vec<Object<'s>>>, String> {
        let mut effects = FxHashMap::<(&SmolStr, u64), usize>::default();
        for effect in self.evidence.lasting_effects() {
            *effects.entry((&effect.key, effect.operation)).or_default() += 1;
        }
        let parts = |(key, operations): (&&SmolStr, &'s Vec<&'a Operation>)| {
            let sight = Sight { recorded: self.deliveries.0.get(*key), ..sight };
            let part = |part: &Kind| self.object(*part, operations, sight, &effects);
            self.kind.parts().iter().map(part).collect()
        };
        self.evidence.by_key().iter().map(parts).collect()
    }

    fn object<'s>(
        &'s self,
        kind: Kind,
        operations: &[&'s Operation],
        sight: Sight<'s>,
        effects: &FxHashMap<(&SmolStr, u64), usize>,
    ) -> Result<Object<'s>, String> {
        let initial = self.found(kind, self.evidence.initial);
        let initial = initial.ok_or("the initial value does not fit the model")?;
        let mut updates = sight.updates();
        let (mut changes, mut reads) = (Vec::new(), Vec::new());
        for operation in operations.iter().copied().filter(|one| one.outcome != Outcome::Fail) {
            if matches!(operation.function.as_str(), "read" | "contains") {
                reads.extend(operation.is_ok().then(|| self.read(kind, operation)).transpose()?);
            } else if self.part_of(operation)? == kind && operation.result != Value::Bool(false) {
                let updates = updates.remove(&operation.id).unwrap_or_default();
                let effects = effects.get(&(&operation.key, operation.id)).copied().unwrap_or(1);
                let change =
                    |copy| Change { operation, is_copy: copy > 0, updates: updates.clone() };
                changes.extend((0..effects.max(updates.len())).map(change));
            }
        }
        reads.order_by(|read| read.operation.complete);
        Ok(Object { kind, changes, reads, sight, names: self.evidence.names(), initial })
    }

    /// The part that an operation changes.
    fn part_of(&self, change: &Operation) -> Result<Kind, String> {
        let is_amount = change.argument.as_integer().is_some();
        match (self.kind, change.function.as_str()) {
            (Kind::Cart | Kind::Set, "add" | "remove" | "delete") => Ok(Kind::Set),
            (Kind::Cart | Kind::Counter, function) if adds(function) && is_amount => {
                Ok(Kind::Counter)
            }
            (Kind::Siblings, "write") => Ok(Kind::Siblings),
            _ => Err(format!(
                "{} is not among {}",
                self.evidence.names().keyed(change),
                self.kind.algorithm()
            )),
        }
    }

    fn read<'s>(&self, part: Kind, operation: &'s Operation) -> Result<Read<'s>, String> {
        let found = match (self.kind, operation.function.as_str(), &operation.result) {
            (Kind::Set, "contains", Value::Bool(is_there)) => {
                Some(Found::Element(&operation.argument, *is_there))
            }
            (_, "read", value) => self.found(part, value),
            _ => None,
        };
        Ok(Read { operation, found: found.ok_or_else(|| misfit(operation, self.evidence))? })
    }

    /// The part of a value; nil is the empty object.
    fn found<'s>(&self, part: Kind, value: &'s Value) -> Option<Found<'s>> {
        let value = match (self.kind, part) {
            (Kind::Cart, Kind::Counter) if !value.is_nil() => value.as_pair()?.0,
            (Kind::Cart, _) if !value.is_nil() => value.as_pair()?.1,
            _ => value,
        };
        match (part, value) {
            (Kind::Counter, Value::Nil) => Some(Found::Sum(0)),
            (Kind::Counter, _) => value.as_integer().map(Found::Sum),
            (_, Value::Nil) => Some(Found::Values(&[])),
            (_, Value::List(values)) => Some(Found::Values(values)),
            // Some stores return a list only if there are several values.
            (Kind::Siblings, _) => Some(Found::Values(std::slice::from_ref(value))),
            _ => None,
        }
    }
}
