//! The values that operations have kept from their answers, for the own operations that need them.
//!
//! Half of the operations take the latest values, which opens races with the operation that kept them and with each other.
//! The others take those that rank highest for them (Thaler and Ravishankar's rendezvous hashing). Either choice stays the
//! same when a shrinker removes other operations.

use std::collections::VecDeque;

use wrack_history::{SmolStr, Value};
use wrack_scenario::system::own::{named, names};
use wrack_scenario::system::{Access, Procedure};
use wrack_sim::PlannedOperation;
use wrack_sim::chance::{Digest, finish};
use wrack_sim::client::Argument;

/// Older answers are forgotten, which bounds the time for a choice.
const ANSWERS_MAX: usize = 10_000;
/// A replacement operation counts its `{value}` from here, because the workload and the smoke test use smaller numbers.
const REPLACED: i64 = 200_000_000;

#[derive(Default)]
pub(crate) struct Kept(VecDeque<Values>);

/// What one operation has kept.
struct Values {
    origin: u64,
    /// Its key, if its requests have one.
    key: Option<SmolStr>,
    named: Value,
}

/// An operation that keeps or needs values.
#[derive(Clone, Copy)]
pub(crate) struct Party<'a> {
    pub client: &'a Access,
    pub function: &'a str,
    pub key: &'a str,
    /// Its session and its number there.
    pub origin: (u32, u64),
}

impl Party<'_> {
    fn key(&self) -> Option<SmolStr> {
        self.client.has_keys(self.function).then(|| self.key.into())
    }
}

impl Kept {
    pub fn add(&mut self, party: Party<'_>, named: Value) {
        if named.is_nil() || party.client.own.is_empty() {
            return;
        }
        if self.0.len() == ANSWERS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(Values { origin: Digest::of(&party.origin), key: party.key(), named });
    }

    /// The argument with those of the values that the operation needs which have been kept. They come from one answer if it
    /// has them all.
    pub fn complete(&self, party: Party<'_>, argument: &Value) -> Value {
        let (needs, key, origin) =
            (party.client.needs(party.function), party.key(), Digest::of(&party.origin));
        let mut all = Vec::from_iter(names(argument));
        for needed in &needs {
            if all.iter().any(|(name, _)| name == needed) {
                continue;
            }
            let mut fitting = self.0.iter().filter(|values| {
                (values.key.is_none() || key.is_none() || values.key == key)
                    && names(&values.named).any(|(name, _)| name == *needed)
            });
            let chosen = match finish(origin) % 2 {
                0 => fitting.next_back(),
                _ => fitting.max_by_key(|values| finish(finish(origin) ^ values.origin)),
            };
            for (name, value) in chosen.into_iter().flat_map(|values| names(&values.named)) {
                if needs.contains(&name) && all.iter().all(|(other, _)| *other != name) {
                    all.push((name, value));
                }
            }
        }
        named(all)
    }

    /// Replaces an own operation that lacks a value by the operation that keeps this value: a `cancel` before the first
    /// `order` becomes an `order`. `id` differs for each operation of the run.
    pub fn make_sendable(&self, planned: &mut PlannedOperation, client: &Access, id: u64) {
        let mut chance = id;
        // The replacement can lack a value too, and operations can need each other's values.
        for _ in 0..client.own.len() {
            let PlannedOperation { function, key, argument: Argument::Value(argument), .. } =
                &*planned
            else {
                return;
            };
            let party = Party { client, function, key, origin: (0, id) };
            let Some(provider) = provider(client, function, &self.complete(party, argument)) else {
                return;
            };
            let below = |limit: u64| {
                chance = finish(chance.wrapping_add(1));
                chance % limit
            };
            let argument = client.draw(provider, REPLACED + id.cast_signed(), below);
            planned.argument = Argument::Value(argument.unwrap_or_default());
            planned.function = provider.clone();
        }
    }
}

/// The own operation that keeps a value which this argument lacks.
fn provider<'a>(client: &'a Access, function: &str, argument: &Value) -> Option<&'a SmolStr> {
    let needed = first_missing(client, function, argument)?;
    let keeps_it = |other: &&SmolStr| {
        *other != function
            && client.procedures_of(other).flat_map(Procedure::kept).any(|name| name == needed)
    };
    let mut called = client.own.iter().filter(|(_, own)| own.weight > 0).map(|(name, _)| name);
    called.find(keeps_it)
}

fn first_missing<'a>(client: &'a Access, function: &str, argument: &Value) -> Option<&'a str> {
    let is_missing = |needed: &&str| names(argument).all(|(name, _)| name != *needed);
    client.needs(function).into_iter().find(is_missing)
}

/// Why an operation with this argument cannot be sent, if it lacks a value.
pub(crate) fn lack(client: &Access, function: &str, argument: &Value) -> Option<String> {
    let needed = first_missing(client, function, argument)?;
    Some(format!("no answer has had a value for `{needed}` yet"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{Kept, Party, Value, lack, named, names};
    use crate::tests::context;

    #[test]
    fn values_come_from_one_answer_under_the_same_key_whatever_else_was_kept() {
        let context = context(
            "order = { request = 'POST /{key}', keep = { order = 'id', total = 'total' } }\n\
             pay = { request = 'POST /{key}/{order}/{total}' }",
        );
        let client = &context.system.client;
        let party = |function, key, number| Party { client, function, key, origin: (0, number) };
        let chosen = |orders: &[u64], number| {
            let mut kept = Kept::default();
            for order in orders {
                let values = ["order", "total"].map(|name| (name, (*order as i64).into()));
                kept.add(party("order", ["k0", "k1"][*order as usize % 2], *order), named(values));
            }
            let argument = kept.complete(party("pay", "k0", number), &Value::Nil);
            let values =
                Vec::from_iter(names(&argument).filter_map(|(_, value)| value.as_integer()));
            assert_eq!(lack(client, "pay", &argument).is_some(), values.is_empty());
            values.first().inspect(|order| assert_eq!(values, [**order; 2])).map(|one| *one as u64)
        };
        assert_eq!(chosen(&[1, 3], 100), None);
        let mut all = BTreeSet::new();
        for number in 100..200 {
            let order = chosen(&[0, 1, 2, 3, 4, 5, 6], number).unwrap();
            let fewer = Vec::from_iter((0..7).filter(|other| *other != (order + 2) % 8));
            assert_eq!(chosen(&fewer, number), Some(order));
            all.insert(order);
        }
        assert_eq!(all, [0, 2, 4, 6].into());
    }
}
