//! CRDT: the final value includes all updates, each of them once.
//!
//! Valid: the replica removed the first add of 7 and did not have the second, so 7 remains.
//! ```text
//! n1  add 7 ──▶ n2 │ remove 7 (at n2, which has seen the first add)
//! n1  add 7        │                                                 all read [7]
//! ```
//! Invalid, because no remove explains that 7 is missing:
//! ```text
//! n1  add 7 ──▶ n2                                                   n2 reads []
//! ```
//! The definition. An update is the change that a replica made for an operation. Its *past* is the
//! set of updates of the object that this replica had before. The value is a function of the
//! updates and their pasts:
//! * *counter:* the sum of all increments;
//! * *set:* the elements with an add that is in the past of no remove of that element. The type
//!   defines the order in which they are read (a text is a set whose elements have positions). If
//!   the type does not merge equal adds, the element may occur once for each of them;
//! * *register:* the values of the writes that are in the past of no other write, sorted;
//! * *cart:* the pair of sum and elements.
//!
//! Every final read returns that value, and every acknowledged operation has an update. An
//! operation that was sent to two replicas may have two updates, and then both count, because no
//! replica can detect this. Each update counts once, regardless of how often it was delivered.
//!
//! Source: Burckhardt, Gotsman, Yang and Zawirski, "Replicated data types: specification, verification,
//! optimality", POPL 2014 (section 3); Shapiro et al., "A comprehensive study of convergent and
//! commutative replicated data types", 2011.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_guarantees::sequential::{is_acknowledged_change, is_removal};
use wrack_history::catalogue::GuaranteeInfo;
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Settings, Value};

use crate::explanation::Wording;
use crate::phrase::{binding, request};
use crate::replication::deliveries::{Deliveries, Object};
use crate::support::anomaly::anomaly_of;
use crate::support::contrast::contrast;
use crate::support::final_reads::final_reads;
use crate::support::tally::{KeepFirst, Sizes};
use crate::support::words::{done_at, list};
use crate::{Evidence, Guarantee, Judge, doubted};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "CRDT",
        name: "correct values and merges",
        doc: "At the end every replica returns the value that follows from all updates, each of \
              them counted once.\n\n\
              A counter is the sum of all increments. A set contains an element if some add of it \
              was not yet known to any replica that accepted a remove of it: an add wins against a \
              concurrent remove. A register contains every written value that no later writer had \
              observed. Each acknowledged operation is among the updates. An operation that was \
              retried at another replica may have two updates, and both count.\n\n\
              Typical causes of a violation: an operation is delivered twice and applied twice; a \
              merge loses the updates of one side; a removed element reappears; a version does not \
              distinguish concurrent writes from later ones.\n\n\
              Source: Burckhardt et al., Replicated Data Types, POPL 2014.",
        parameters: &[],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, _: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let Some(kind) = Kind::of(evidence.model) else {
        let why = format!("the updates of the model {} do not define its value", evidence.model);
        return doubted(judgement, why);
    };
    let deliveries = Deliveries::of(evidence.facts);
    if deliveries.0.is_empty() {
        return doubted(judgement, "no replica recorded its updates");
    }
    judge_acknowledged(evidence, &deliveries, &mut judgement);
    let operations = evidence.history.operations.iter();
    let operations: FxHashMap<u64, &Operation> = operations.map(|one| (one.id, one)).collect();
    let nothing = Object::default();
    let mut siblings = Sizes::new("siblings", "values");
    for (key, reads) in final_reads(evidence) {
        if let Kind::Register = kind {
            let values = |read: &Operation| read.result.as_list().map_or(0, <[Value]>::len);
            reads.iter().for_each(|read| siblings.record(read, values(read) as u64));
        }
        let object = deliveries.0.get(key).unwrap_or(&nothing);
        judgement.examine("final reads", reads.len() as u64);
        judgement.examine("updates", object.updates.len() as u64);
        let changes = match changes(object, &operations) {
            Ok(changes) => changes,
            Err(why) => {
                judgement.doubt(format!("{why} of {key}"));
                continue;
            }
        };
        let expected = kind.value(object, &changes);
        let wrong = reads.iter().find(|read| match kind {
            Kind::Set => !holds(&read.result, &expected, object, &changes),
            _ => read.result != expected,
        });
        if let Some(read) = wrong {
            let missed = missed_update(&evidence.by_key()[key], &read.result, &expected);
            judgement.keep_first(wrong_value(read, &expected), Conflict::new(*read, missed));
        }
    }
    if judgement.examined.get("final reads").is_none_or(|reads| *reads == 0) {
        judgement.doubt("there is no final read");
    }
    siblings.tell(&mut judgement);
    judgement
}

/// Checks that each acknowledged operation has an update.
fn judge_acknowledged(evidence: &Evidence<'_>, deliveries: &Deliveries, judgement: &mut Judgement) {
    let names = deliveries.0.values().flat_map(|object| &object.updates);
    let updated: FxHashSet<u64> = names.map(|update| update.name.operation).collect();
    let acknowledged = evidence.history.operations.iter().filter(|one| is_acknowledged_change(one));
    let mut missing = Vec::new();
    for operation in acknowledged {
        judgement.examine("acknowledged updates", 1);
        if !updated.contains(&operation.id) {
            missing.push(operation);
        }
    }
    if let Some(first) = missing.first() {
        let nouns: Vec<String> = missing.iter().map(|one| evidence.names().keyed(one)).collect();
        let explanation = Wording::new(
            "Lost write",
            format!(
                "{} was acknowledged at {}, but no replica recorded it",
                request(first),
                done_at(first)
            ),
        )
        .with_proof(format!("there is no update for {}", list(&nouns)));
        let operations = missing.iter().take(20).map(|one| one.id).collect();
        judgement.keep_first(
            Anomaly { operations, ..anomaly_of(first, explanation) },
            Conflict::unmet(*first),
        );
    }
}

/// The last change of an element that only one of the two values has. A wrong sum shows no particular update.
fn missed_update<'a>(
    operations: &[&'a Operation],
    found: &Value,
    expected: &Value,
) -> Option<&'a Operation> {
    let is_missed = |change: &&Operation| {
        let is_expected = shown_elements(expected).contains(&change.argument);
        let is_found = shown_elements(found).contains(&change.argument);
        let adds = matches!(change.function.as_str(), "add" | "write");
        is_expected != is_found && if is_expected { adds } else { is_removal(change) }
    };
    operations
        .iter()
        .copied()
        .filter(is_missed)
        .max_by_key(|change| (change.is_ok(), change.invoke))
}

/// The elements of a set or a cart, or the concurrent values of a register.
fn shown_elements(value: &Value) -> &[Value] {
    match value.as_pair() {
        Some((Value::Integer(_), Value::List(elements))) => elements,
        _ => value.as_list().unwrap_or_default(),
    }
}

fn wrong_value(read: &Operation, expected: &Value) -> Anomaly {
    let [found, expected] = contrast(&read.result, expected);
    let explanation = Wording::new(
        "Wrong merge result",
        format!(
            "the final read returned {}, but merging all updates gives {expected}",
            binding(&read.key, &found)
        ),
    );
    anomaly_of(read, explanation)
}

/// The value that these updates of an object produce, for each kind of replicated type.
pub(super) fn merged_values(object: &Object, updates: &[(usize, &Operation)]) -> [Value; 4] {
    let changes = updates.iter().map(|(number, operation)| Change {
        number: *number,
        function: &operation.function,
        argument: &operation.argument,
    });
    let changes: Vec<Change<'_>> = changes.collect();
    [Kind::Cart, Kind::Counter, Kind::Register, Kind::Set].map(|kind| kind.value(object, &changes))
}

/// The change of an update, with the number of the update.
struct Change<'a> {
    number: usize,
    function: &'a str,
    argument: &'a Value,
}

/// Returns the change of each update of the object.
///
/// Errors: the reason why the updates do not define the value.
fn changes<'a>(
    object: &Object,
    operations: &FxHashMap<u64, &'a Operation>,
) -> Result<Vec<Change<'a>>, &'static str> {
    let change = |(number, update): (usize, &crate::replication::deliveries::Update)| {
        let operation = operations.get(&update.name.operation);
        let operation = operation.ok_or("the history lacks the operation of an update")?;
        if update.past.is_none() {
            return Err("no record shows the state of the replica that accepted an update");
        }
        Ok(Change { number, function: &operation.function, argument: &operation.argument })
    };
    object.updates.iter().enumerate().map(change).collect()
}

#[derive(Clone, Copy)]
enum Kind {
    Cart,
    Counter,
    Register,
    Set,
}

impl Kind {
    fn of(model: &str) -> Option<Self> {
        match model {
            "cart" => Some(Self::Cart),
            "counter" => Some(Self::Counter),
            "register" | "cas-register" => Some(Self::Register),
            "set" | "g-set" => Some(Self::Set),
            _ => None,
        }
    }

    fn value(self, object: &Object, changes: &[Change<'_>]) -> Value {
        match self {
            Self::Cart => Value::pair(sum(changes), elements(object, changes)),
            Self::Counter => sum(changes),
            Self::Register => siblings(object, changes),
            Self::Set => elements(object, changes),
        }
    }
}

fn sum(changes: &[Change<'_>]) -> Value {
    let increments = changes.iter().filter(|change| change.function == "increment");
    let deltas = increments.filter_map(|change| change.argument.as_integer());
    Value::Integer(deltas.fold(0, i64::saturating_add))
}

fn elements(object: &Object, changes: &[Change<'_>]) -> Value {
    let mut elements = added(object, changes);
    elements.dedup();
    Value::list(elements.into_iter().cloned())
}

/// The arguments of all adds that are in the past of no remove, sorted.
fn added<'a>(object: &Object, changes: &[Change<'a>]) -> Vec<&'a Value> {
    let of = |function: &'static str| changes.iter().filter(move |one| one.function == function);
    let mut removes = FxHashMap::<&Value, Vec<usize>>::default();
    of("remove").for_each(|remove| removes.entry(remove.argument).or_default().push(remove.number));
    let is_there = |add: &&Change<'a>| {
        let mut removes = removes.get(add.argument).into_iter().flatten().rev();
        !removes.any(|remove| object.has_seen(*remove, add.number))
    };
    let mut elements: Vec<&Value> = of("add").filter(is_there).map(|add| add.argument).collect();
    elements.sort_unstable();
    elements
}

/// Whether a read returned the expected elements, none of them more often than it was added.
fn holds(read: &Value, expected: &Value, object: &Object, changes: &[Change<'_>]) -> bool {
    let mut found: Vec<&Value> = read.as_list().unwrap_or_default().iter().collect();
    found.sort_unstable();
    let mut different = found.clone();
    different.dedup();
    let mut left = added(object, changes).into_iter().peekable();
    let often = |element: &&Value| {
        while left.next_if(|other| other < element).is_some() {}
        left.next_if_eq(element).is_some()
    };
    different.iter().copied().eq(expected.as_list().unwrap_or_default())
        && matches!(read, Value::List(_))
        && found.iter().all(often)
}

fn siblings(object: &Object, changes: &[Change<'_>]) -> Value {
    let writes = || changes.iter().filter(|change| change.function == "write");
    // The last writes have seen most others, so the search begins with them.
    let is_there = |write: &&Change<'_>| {
        !writes().rev().any(|later| object.has_seen(later.number, write.number))
    };
    let mut siblings: Vec<&Value> = writes().filter(is_there).map(|one| one.argument).collect();
    siblings.sort_unstable();
    Value::list(siblings.into_iter().cloned())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;
    use wrack_history::{FactRecord, NodeIndex, Value, Verdict};

    use super::GUARANTEE;
    use crate::replication::deliveries::testing::{Delivery, delivered};
    use crate::support::story::Case;

    fn case<'a>(model: &'a str, history: &'a str, deliveries: &[Delivery<'_>]) -> Case<'a> {
        GUARANTEE.on(model, history).phases(50, 90, 120).facts(delivered(deliveries))
    }

    #[test]
    fn an_add_wins_against_a_concurrent_remove() {
        let history = |found: &str| {
            format!(
                "p1 add    k 7 1..2
                 p1 add    k 7 5..6
                 p2 remove k 7 7..8
                 p3 read   k - 100..110 {found}"
            )
        };
        let told: &[Delivery<'_>] = &[
            (0, 1, &[(0, 0)], 0),
            (1, 3, &[(0, 0)], 0),
            (0, 5, &[(1, 0)], 0),
            (1, 7, &[(2, 1)], 0),
        ];
        case("set", &history("[7]"), told).accepts();
        case("set", &history("[]"), told).rejects(
            "Wrong merge result: the final read returned k = [], but merging all updates gives \
             [7]",
        );
        let all: &[Delivery<'_>] = &[
            (0, 1, &[(0, 0)], 0),
            (0, 5, &[(1, 0)], 0),
            (1, 6, &[(0, 0), (1, 0)], 0),
            (1, 7, &[(2, 1)], 0),
        ];
        case("set", &history("[]"), all).accepts();
    }

    #[test]
    fn a_counter_is_the_sum_of_its_increments_each_once() {
        let history = "p1 increment k 2 1..2
                       p2 increment k -1 1..?
                       p3 read      k - 100..110 1";
        let told: &[Delivery<'_>] = &[
            (0, 1, &[(0, 0)], 0),
            (1, 1, &[(1, 1)], 0),
            (1, 9, &[(0, 0)], 0),
            (1, 10, &[(0, 0)], 0),
        ];
        case("counter", history, told).accepts();
        case("counter", &history.replace("110 1", "110 3"), told).rejects(
            "Wrong merge result: the final read returned k = 3, but merging all updates gives 1",
        );
    }

    #[test]
    fn an_acknowledged_operation_without_an_update_is_an_anomaly() {
        case(
            "counter",
            "p1 increment k 2 1..2\n p2 increment k 1 3..4\n p3 read k - 100..110 2",
            &[(0, 1, &[(0, 0)], 0)],
        )
        .rejects(
            "Lost write: increment(1) on k was acknowledged at 0.004 s, but no replica recorded \
             it. Proof: there is no update for increment(1) on k by process 2",
        );
    }

    #[test]
    fn concurrent_writes_are_both_kept() {
        let history = "p1 write k 5 1..2
                       p2 write k 4 1..2
                       p1 write k 6 5..6
                       p3 read  k - 100..110 [4,6]";
        let told: &[Delivery<'_>] = &[
            (0, 1, &[(0, 0)], 0),
            (1, 1, &[(1, 1)], 0),
            (0, 5, &[(2, 0)], 0),
            (1, 9, &[(2, 0)], 0),
        ];
        case("register", history, told).accepts();
        let judgement = case("register", history, told).judge();
        assert_eq!(judgement.distribution("siblings").unwrap().max, 2);
        case("register", &history.replace("[4,6]", "[6]"), told).rejects(
            "Wrong merge result: the final read returned k = [6], but merging all updates gives \
             [4, 6]",
        );
    }

    #[test]
    fn elements_may_be_read_in_any_order_but_not_more_often_than_they_were_added() {
        let history = "p1 add  k 5 1..2
                       p2 add  k 4 1..2
                       p3 read k - 100..110 [5,4]";
        let told: &[Delivery<'_>] = &[
            (0, 1, &[(0, 0)], 0),
            (1, 1, &[(1, 1)], 0),
            (0, 5, &[(1, 1)], 0),
            (1, 9, &[(0, 0)], 0),
        ];
        case("set", history, told).accepts();
        case("set", &history.replace("[5,4]", "[4,5,4]"), told).rejects(
            "Wrong merge result: the final read returned k = [4, 5, 4], but merging all updates \
             gives [4, 5]",
        );
    }

    #[test]
    fn runs_without_recorded_updates_are_unknown() {
        case("set", "p1 add k 1 1..2", &[]).doubts("no replica recorded its updates");
        case("queue", "p1 read k - 1..2", &[])
            .doubts("the updates of the model queue do not define its value");
        let unseen: &[Delivery<'_>] = &[(1, 1, &[(0, 0)], 0)];
        case("set", "p1 add k 1 1..2\n p2 read k - 100..110 [1]", unseen)
            .doubts("no record shows the state of the replica that accepted an update of k");
    }

    /// The definition with plain sets of updates, for each step and pair.
    fn reference(
        model: &str,
        steps: &[(usize, bool, i64, usize)],
    ) -> (String, Vec<FactRecord>, Value) {
        let (mut has, mut past) = (vec![BTreeSet::new(); 2], Vec::<BTreeSet<u64>>::new());
        let (mut text, mut commands, mut records) = (String::new(), Vec::new(), Vec::new());
        for (ms, (at, first, argument, tells)) in (1..).zip(steps) {
            let number = past.len() as u64;
            let function = match (model, first) {
                ("set", true) => "add",
                ("set", false) => "remove",
                ("counter", _) => "increment",
                _ => "write",
            };
            let argument = if model == "register" { number as i64 } else { *argument };
            text += &format!("p{number} {function} k {argument} {ms}..{}\n", ms + 1);
            commands.push((function, argument));
            past.push(has[*at].clone());
            has[*at].insert(number);
            let origin = *at as NodeIndex;
            records.extend(delivered(&[(origin, ms, &[(number, origin)], 0)]));
            if *tells == 0 {
                let (from, to) = (has[*at].clone(), 1 - at);
                for update in from.difference(&has[to].clone()) {
                    // With two replicas, only the other one can lack the update.
                    records.extend(delivered(&[(to as NodeIndex, ms, &[(*update, origin)], 0)]));
                    has[to].insert(*update);
                }
            }
        }
        let seen_by = |number: usize, function: &str| {
            let later = commands.iter().zip(&past).filter(|((f, argument), _)| {
                *f == function && (function == "write" || *argument == commands[number].1)
            });
            later.map(|(_, past)| past).any(|past| past.contains(&(number as u64)))
        };
        let value = match model {
            "counter" => Value::Integer(commands.iter().map(|(_, delta)| delta).sum()),
            "set" => {
                let there = (0..commands.len())
                    .filter(|number| commands[*number].0 == "add" && !seen_by(*number, "remove"));
                let all: BTreeSet<i64> = there.map(|number| commands[number].1).collect();
                Value::list(all.into_iter().map(Value::from))
            }
            _ => {
                let there = (0..commands.len()).filter(|number| !seen_by(*number, "write"));
                let all: BTreeSet<i64> = there.map(|number| commands[number].1).collect();
                Value::list(all.into_iter().map(Value::from))
            }
        };
        (text, records, value)
    }

    proptest! {
        #[test]
        fn the_checker_agrees_with_the_definition_on_plain_sets(
            steps in prop::collection::vec((0..2_usize, any::<bool>(), 0..3_i64, 0..3_usize), 1..8),
            kind in 0..3_usize,
            wrong in 0..3_u8,
        ) {
            let model = ["counter", "register", "set"][kind];
            let (mut text, facts, value) = reference(model, &steps);
            let told = match (wrong, &value) {
                (0, Value::Integer(sum)) => Value::Integer(sum + 1),
                (0, Value::List(_)) => Value::list([99.into()]),
                _ => value,
            };
            let told = told.to_string().replace(' ', "");
            text += &format!("p90 read k - 100..110 {told}");
            let case = GUARANTEE.on(model, &text).phases(50, 90, 120).facts(facts);
            let verdict = case.judge().verdict;
            prop_assert_eq!(verdict, if wrong == 0 { Verdict::Invalid } else { Verdict::Valid });
        }
    }
}
