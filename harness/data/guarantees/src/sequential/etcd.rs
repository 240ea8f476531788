//! A key-value store with revisions, small transactions, leases and watches, as etcd specifies it.
//!
//! ```text
//! revision 1, nothing
//! txn [a at 0] put a 5         → revision 2, true      a = 5 (2)
//! txn [a at 0] put a 6, else range a → revision 2, false, a = 5 (2)
//! txn [] put b 7               → revision 3
//! range a..z                   → revision 3, a = 5 (2), b = 7 (3)
//! range a..z at 2              → revision 3, a = 5 (2)
//! ```
//! Every transaction that changes something creates the next revision, and the keys that it writes
//! carry this revision. A condition compares the revision of the last write of a key (0 if the key
//! does not exist), or the number of its writes since it was created. A range returns the number of
//! keys and the first ones in the order of their names, in the current state or at an older
//! revision. All keys together are one object, because they share the revision.
//!
//! Revoking a lease deletes the keys whose last put named it, all in one revision. A put with a lease
//! that does not exist changes nothing. Leases do not expire. A watch is a read of the changes
//! between two revisions.
//!
//! Source: the model of etcd's robustness tests, `tests/robustness/model`.

mod reading;
mod state;
mod watch;

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use state::NO_LEASE;
pub use state::State;
pub use watch::{BrokenWatch, broken_watch};
use watch::{Event, Watch};
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, SmolStr, Value};

use crate::sequential::{Effect, Model, ModelError, Values, learned};

/// The store; initially empty at revision 1.
#[derive(Clone, Debug, Default)]
pub struct Etcd {
    values: Values,
    numbers: FxHashMap<SmolStr, u32>,
    /// Names of keys, by number.
    names: Vec<SmolStr>,
    /// The known changes of each revision: key, and value or `None` for a deletion.
    told: FxHashMap<i64, Vec<(u32, Option<u32>)>>,
}

/// The request of an operation, and its result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Step {
    ask: Ask,
    answer: Option<Answer>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Ask {
    /// A range at this revision; 0 means the current one.
    Range(Range, i64),
    Transaction {
        conditions: Vec<Condition>,
        on_success: Vec<Small>,
        on_failure: Vec<Small>,
    },
    Grant(i64),
    Revoke(i64),
    /// It contains the responses, so its step has no answer.
    Watch(Watch),
}

/// The expected revision or version of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Condition {
    /// The number of the key.
    key: u32,
    /// The revision of its last write.
    revision: i64,
    /// The number of its writes, compared instead of the revision; 0 if only that counts.
    version: i64,
}

/// One operation of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Small {
    Put { key: u32, value: u32, lease: i64 },
    Delete(u32),
    Range(Range),
}

/// Keys from `start` to before `end`. An empty `end` selects only `start`, a limit of 0 all keys.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Range {
    start: SmolStr,
    end: SmolStr,
    limit: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Answer {
    revision: i64,
    /// Whether the conditions of a transaction held.
    succeeded: bool,
    results: Vec<Found>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Found {
    /// The number of keys in the range, or of deleted keys.
    count: i64,
    keys: Vec<Told>,
}

/// Key, value and revision; the value is `None` if the client requested only keys.
type Told = (u32, Option<u32>, i64);

impl Answer {
    /// The answer to a request without conditions.
    fn of(revision: i64, results: Vec<Found>) -> Self {
        Self { revision, succeeded: true, results }
    }

    /// Whether a client that received `answer` may have recorded `self`.
    fn is_told_by(&self, answer: &Self) -> bool {
        let same = |(learned, found): (&Found, &Found)| {
            let key = |(told, other): (&Told, &Told)| {
                (told.0, told.2) == (other.0, other.2) && (told.1.is_none() || told.1 == other.1)
            };
            learned.count == found.count
                && learned.keys.len() == found.keys.len()
                && learned.keys.iter().zip(&found.keys).all(key)
        };
        (self.revision, self.succeeded) == (answer.revision, answer.succeeded)
            && self.results.len() == answer.results.len()
            && self.results.iter().zip(&answer.results).all(same)
    }
}

impl Step {
    /// The operations that a transaction executed, with their results.
    fn executed(&self) -> impl Iterator<Item = (&Small, &Found)> {
        let (all, results) = match (&self.ask, &self.answer) {
            (Ask::Transaction { on_success, on_failure, .. }, Some(answer)) => {
                (&if answer.succeeded { on_success } else { on_failure }[..], &answer.results[..])
            }
            _ => (&[][..], &[][..]),
        };
        all.iter().zip(results)
    }

    /// The changes that it certainly made. A put with a lease is not certain.
    fn made(&self) -> Vec<Event> {
        let revision = self.answer.as_ref().map_or(0, |answer| answer.revision);
        let made = self.executed().filter_map(|(small, found)| match *small {
            Small::Put { key, value, lease: NO_LEASE } => Some((key, Some(value))),
            Small::Delete(key) if found.count > 0 => Some((key, None)),
            _ => None,
        });
        made.map(|(key, value)| Event { revision, key, value }).collect()
    }

    /// The changes that its ranges or its watch returned.
    fn seen(&self) -> Vec<Event> {
        if let Ask::Watch(watch) = &self.ask {
            return watch.events().collect();
        }
        let results = self.answer.iter().flat_map(|answer| &answer.results);
        let keys = results.flat_map(|found| &found.keys).filter(|(_, value, _)| value.is_some());
        keys.map(|&(key, value, revision)| Event { revision, key, value }).collect()
    }
}

impl Model for Etcd {
    type State = State;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "etcd",
        doc: "A key-value store with revisions, as etcd's robustness tests record it; initially \
              empty at revision 1. `txn` takes `[conditions, then, else]` with conditions `[key, \
              revision]` or `[key, revision, version]` and operations `[\"put\", key, value]`, \
              `[\"delete\", key]` and `[\"range\", start, end, limit]`; it returns `[revision, \
              succeeded, results]`. `range` takes `[start, end, limit, revision]` and returns \
              `[revision, count, keys]` with keys `[key, value, revision]`.\n\n\
              `lease-grant` and `lease-revoke` take the number of a lease and return the revision. \
              `[\"put\", key, value, lease]` attaches a key to a lease, and revoking the lease \
              deletes the key. Leases do not expire.\n\n\
              `watch` takes `[key, is_prefix, first_revision]` and returns its responses: a list of \
              events `[key, value, revision]`, with nil for a deletion, or the revision of a \
              progress notification. It must receive exactly the changes of its keys up to its last \
              response: ordered, unique, reliable, atomic, resumable and bookmarkable, as etcd \
              promises.",
    };

    fn initial(&self) -> State {
        State::empty()
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let read = match operation.function.as_str() {
            "range" => self.read_range(operation),
            "txn" => self.read_transaction(operation),
            "lease-grant" => reading::read_lease(operation, Ask::Grant),
            "lease-revoke" => reading::read_lease(operation, Ask::Revoke),
            "watch" => self.read_watch(operation),
            _ => return Err(ModelError::unknown_function::<Self>(operation)),
        };
        let read = read.inspect(|step| self.learn(step));
        read.ok_or_else(|| {
            let found = match learned(operation) {
                Some(result) => Value::pair(operation.argument.clone(), result.clone()),
                None => operation.argument.clone(),
            };
            ModelError::wrong_value(operation, "what the model etcd describes", &found)
        })
    }

    fn step(&self, state: &State, step: &Step) -> Option<State> {
        let mut next = state.clone();
        let answer = match &step.ask {
            // A read of a future revision is an error and has no result.
            Ask::Range(_, revision) if *revision > state.revision => return None,
            Ask::Range(range, revision) => {
                let revision = if *revision == 0 { state.revision } else { *revision };
                Answer::of(state.revision, vec![self.range(state, range, revision)])
            }
            Ask::Watch(watch) => return self.has_sent(state, watch).then_some(next),
            Ask::Grant(lease) => {
                next.grant(*lease);
                Answer::of(next.revision, Vec::new())
            }
            Ask::Revoke(lease) => {
                next.revoke(*lease);
                Answer::of(next.revision, Vec::new())
            }
            Ask::Transaction { conditions, on_success, on_failure } => {
                let holds = |condition: &Condition| match condition.version {
                    0 => state.get(condition.key).map_or(0, |(_, at)| at) == condition.revision,
                    version => state.version(condition.key) == version,
                };
                let succeeded = conditions.iter().all(holds);
                let all = if succeeded { on_success } else { on_failure };
                let results = self.carry_out(&mut next, all);
                Answer { revision: next.revision, succeeded, results }
            }
        };
        // The step that created this revision must have made all changes that any result reports
        // for it. Otherwise one of these results could never occur.
        if next.revision > state.revision && !self.as_told(&next) {
            return None;
        }
        step.answer.as_ref().is_none_or(|learned| learned.is_told_by(&answer)).then_some(next)
    }

    fn show(&self, state: &State) -> String {
        let mut shown = BTreeMap::new();
        for change in state.changes() {
            shown.entry(&self.names[change.key as usize]).or_insert(change);
        }
        let there = shown.into_iter().filter_map(|(name, change)| {
            Some(format!("{name} = {} ({})", self.values.value(change.value?), change.revision))
        });
        let keys: Vec<String> = there.collect();
        format!("revision {}: {}", state.revision, keys.join(", "))
    }

    fn effect(&self, step: &Step) -> Effect {
        match &step.ask {
            Ask::Range(..) | Ask::Watch(_) => Effect::None,
            Ask::Grant(_) | Ask::Revoke(_) => Effect::Any,
            Ask::Transaction { on_success, on_failure, .. } => {
                let all = match step.answer.as_ref().map(|answer| answer.succeeded) {
                    Some(true) => [on_success.as_slice(), &[]],
                    Some(false) => [on_failure.as_slice(), &[]],
                    None => [on_success.as_slice(), on_failure.as_slice()],
                };
                let changes = |small: &Small| !matches!(small, Small::Range(_));
                if all.into_iter().flatten().any(changes) { Effect::Any } else { Effect::None }
            }
        }
    }

    /// The revision never decreases.
    fn out_of_reach(&self, state: &State, goal: &Step) -> bool {
        let wanted = goal.answer.as_ref().map(|answer| answer.revision);
        // A transaction that changes something returns the new revision.
        let own = i64::from(!goal.made().is_empty());
        wanted.is_some_and(|wanted| wanted < state.revision + own)
    }
}

impl Etcd {
    /// Whether the last revision contains all changes that results of the history report for it.
    fn as_told(&self, state: &State) -> bool {
        let told = self.told.get(&state.revision).map_or(&[][..], Vec::as_slice);
        told.iter().all(|(key, value)| {
            let mut last = state.changes().take_while(|one| one.revision == state.revision);
            last.any(|change| change.key == *key && change.value == *value)
        })
    }

    /// Records the changes that a result reports, by revision.
    fn learn(&mut self, step: &Step) {
        for Event { revision, key, value } in step.made().into_iter().chain(step.seen()) {
            let told = self.told.entry(revision).or_default();
            if !told.contains(&(key, value)) {
                told.push((key, value));
            }
        }
    }

    /// Executes all operations of a transaction, which share the next revision.
    fn carry_out(&self, state: &mut State, all: &[Small]) -> Vec<Found> {
        let next = state.revision + 1;
        let mut results = Vec::with_capacity(all.len());
        for small in all {
            results.push(match small {
                Small::Range(range) => self.range(state, range, i64::MAX),
                Small::Put { key, value, lease } => {
                    if state.accepts(*lease) {
                        state.put(next, (*key, Some(*value)), *lease);
                    }
                    Found::default()
                }
                Small::Delete(key) => {
                    let count = i64::from(state.get(*key).is_some());
                    if count > 0 {
                        state.put(next, (*key, None), NO_LEASE);
                    }
                    Found { count, keys: Vec::new() }
                }
            });
        }
        results
    }

    /// The keys in a range, in the state at a revision.
    fn range(&self, state: &State, range: &Range, revision: i64) -> Found {
        let inside = |name: &SmolStr| match range.end.as_str() {
            "" => *name == range.start,
            end => *name >= range.start && name.as_str() < end,
        };
        let mut found = BTreeMap::new();
        for change in state.changes().filter(|change| change.revision <= revision) {
            let name = &self.names[change.key as usize];
            if inside(name) {
                found.entry(name).or_insert(change);
            }
        }
        let keys = found
            .into_values()
            .filter_map(|change| Some((change.key, Some(change.value?), change.revision)));
        let mut keys: Vec<Told> = keys.collect();
        let count = keys.len() as i64;
        if range.limit > 0 {
            keys.truncate(range.limit);
        }
        Found { count, keys }
    }
}

#[cfg(test)]
mod tests {
    use super::Etcd;
    use crate::sequential::testing::check_refused;

    /// Creates the key `a` at revision 2.
    const FIRST: &str = "txn [[[a,0]], [[put,a,5]], [[range,a,\"\",0]]] = [2,true,[[0,[]]]]";

    fn check(steps: &[&str], legal: bool) {
        crate::sequential::testing::check::<Etcd>(&steps.join("; "), legal);
    }

    /// Writes a key if it does not exist, and reads it otherwise.
    fn create(key: &str, value: i64, answer: &str) -> String {
        format!("txn [[[{key},0]], [[put,{key},{value}]], [[range,{key},\"\",0]]] = {answer}")
    }

    #[test]
    fn every_change_has_a_revision_that_conditions_compare() {
        let refused = &create("a", 6, "[2,false,[[1,[[a,5,2]]]]]");
        let second = &create("b", 7, "[3,true,[[0,[]]]]");
        let all = "range [a,z,2,0] = [3,2,[[a,5,2],[b,7,3]]]";
        check(&[FIRST, refused, second, all, "range [a,z,2,2] = [3,1,[[a,5,2]]]"], true);
        check(&[refused, FIRST], false);
        check(&[second, FIRST], false);
        check(&[FIRST, all], false);
        // A future revision.
        check(&[FIRST, "range [a,z,2,3] = [2,1,[[a,5,2]]]", second], false);
    }

    #[test]
    fn a_read_of_keys_only_has_no_values() {
        check(&[FIRST, "range [a,z,2,0] = [2,1,[[a,nil,2]]]"], true);
        check(&[FIRST, "range [a,z,2,0] = [2,1,[[a,nil,1]]]"], false);
        check(&[FIRST, "range [a,z,2,0] = [2,1,[[b,nil,2]]]"], false);
    }

    #[test]
    fn a_condition_may_be_on_how_often_a_key_was_written() {
        let put = |version, answer| format!("txn [[[a,0,{version}]],[[put,a,5]],[]] = {answer}");
        let first = &put(0, "[2,true,[[0,[]]]]");
        check(&[first, &put(1, "[3,true,[[0,[]]]]"), &put(2, "[4,true,[[0,[]]]]")], true);
        check(&[first, &put(2, "[2,false,[]]")], true);
        check(&[first, &put(2, "[3,true,[[0,[]]]]")], false);
    }

    #[test]
    fn a_delete_has_a_revision_only_if_the_key_was_there() {
        let delete = |answer| format!("txn [[],[[delete,a]],[]] = {answer}");
        check(&[&delete("[1,true,[[0,[]]]]"), FIRST, &delete("[3,true,[[1,[]]]]")], true);
        check(&[FIRST, &delete("[2,true,[[1,[]]]]")], false);
    }

    #[test]
    fn a_range_counts_all_keys_and_returns_up_to_its_limit() {
        let put = |key, revision| create(key, 1, &format!("[{revision},true,[[0,[]]]]"));
        let range = "range [a,z,2,0] = [4,3,[[a,1,4],[b,1,3]]]";
        check(&[&put("c", 2), &put("b", 3), &put("a", 4), range], true);
    }

    #[test]
    fn a_transaction_with_unknown_outcome_may_have_taken_effect() {
        check(&["txn [[[a,0]],[[put,a,5]],[]] = ?", &create("b", 1, "[3,true,[[0,[]]]]")], true);
    }

    #[test]
    fn invalid_operations_are_refused() {
        check_refused::<Etcd>("get", "the model etcd has no function \"get\"");
        check_refused::<Etcd>("txn 7 = ?", "txn needs what the model etcd describes, not 7");
    }
}
