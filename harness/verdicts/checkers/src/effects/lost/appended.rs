//! Transactions on lists: acknowledged appends that are missing although later appends are present.
//!
//! Isolation levels do not detect this: a reader that misses an append can precede it.
//! ```text
//! T0 append x 1 ok    T1 append x 2 ok    T2 append x 3 ok    T3 r x [1, 3]      2 is lost
//! ```
//! The definition: an acknowledged append is lost if no read returns its element, although the last
//! read of the key began after the acknowledgement and returns an element whose append was also
//! invoked after it. A last read without a later element may be old, and proves nothing.

use std::collections::BTreeMap;

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::{Anomaly, Conflict, Judgement, Operation, SmolStr, Value};

use super::{LOST_WRITES, count_of};
use crate::Evidence;
use crate::explanation::Wording;
use crate::phrase;
use crate::support::tally::KeepFirst;
use crate::support::words::{done_at, short};

/// An element of a list, and the transaction that appended it.
#[derive(Clone, Copy)]
struct Append<'a> {
    element: &'a Value,
    by: &'a Operation,
}

#[derive(Default)]
struct List<'a> {
    found: FxHashSet<&'a Value>,
    /// The read that was invoked last, and its result.
    last: Option<(&'a Operation, &'a [Value])>,
    acknowledged: u64,
    /// Acknowledged appends whose elements no read returns.
    missing: Vec<Append<'a>>,
    /// The element of the last read whose append was invoked last.
    newest: Option<Append<'a>>,
}

/// Judges all lists of a history of transactions.
pub(super) fn judge(evidence: &Evidence<'_>, judgement: &mut Judgement) {
    let operations = &evidence.history.operations;
    let mut lists = BTreeMap::<&Value, List<'_>>::new();
    for (by, function, key, value) in operations.iter().flat_map(micros) {
        let list = lists.entry(key).or_default();
        if function == "r" && by.is_ok() {
            let elements = value.as_list().unwrap_or_default();
            list.found.extend(elements);
            if list.last.is_none_or(|(last, _)| last.invoke.index < by.invoke.index) {
                list.last = Some((by, elements));
            }
        }
    }
    let appends =
        || operations.iter().flat_map(micros).filter(|(_, function, ..)| *function != "r");
    for (by, _, key, element) in appends().filter(|(by, ..)| by.is_ok()) {
        let list = lists.get_mut(key).expect("every key has its list");
        list.acknowledged += 1;
        if !list.found.contains(element) {
            list.missing.push(Append { element, by });
        }
    }
    find_newest(&mut lists, appends().map(|(by, _, key, element)| (key, Append { element, by })));
    let (mut lost, mut unread) = (0, 0);
    let mut transactions = FxHashSet::default();
    for (key, list) in &lists {
        judgement.examine("acknowledged appends", list.acknowledged);
        for append in &list.missing {
            let Some(later) = list.later(append) else {
                unread += 1;
                continue;
            };
            lost += 1;
            judgement.census.note_operation(append.by.id);
            transactions.insert(append.by.id);
            let (read, _) = list.last.expect("a missing append implies a read");
            judgement
                .keep_first(list.anomaly(key, append, later), Conflict::between(read, append.by));
        }
    }
    if lost > 0 {
        judgement.examine(LOST_WRITES, transactions.len() as u64);
    }
    judgement.observed = Some(format!("{lost} lost"));
    if unread > 0 {
        judgement.doubt(format!(
            "{} no later read that could prove the loss",
            count_of(unread, "acknowledged append has", "acknowledged appends have")
        ));
    } else if lists.values().all(|list| list.last.is_none()) {
        judgement.doubt("no list was read");
    }
}

/// The operations of a transaction, with results if it is ok: transaction, function, key and value.
fn micros(by: &Operation) -> impl Iterator<Item = (&Operation, &str, &Value, &Value)> {
    let done = if by.is_ok() { &by.result } else { &by.argument };
    let micros = done.as_list().unwrap_or_default().iter();
    micros.filter_map(move |micro| match micro.as_list() {
        Some([Value::Text(function), key, value]) => Some((by, function.as_str(), key, value)),
        _ => None,
    })
}

/// For lists with missing elements, finds the newest element of the last read.
fn find_newest<'a>(
    lists: &mut BTreeMap<&Value, List<'a>>,
    appends: impl Iterator<Item = (&'a Value, Append<'a>)>,
) {
    let with_gaps = lists.iter().filter(|(_, list)| !list.missing.is_empty());
    let last = with_gaps.filter_map(|(key, list)| Some((*key, list.last?.1.iter().collect())));
    let last: FxHashMap<&Value, FxHashSet<&Value>> = last.collect();
    for (key, append) in appends {
        if last.get(key).is_some_and(|elements| elements.contains(append.element)) {
            let list = lists.get_mut(key).expect("every key has its list");
            let reader = list.last.map(|(read, _)| read.id);
            let is_newer = |known: Append<'_>| known.by.invoke.index < append.by.invoke.index;
            if reader != Some(append.by.id) && list.newest.is_none_or(is_newer) {
                list.newest = Some(append);
            }
        }
    }
}

impl<'a> List<'a> {
    /// An element of the last read whose append was invoked after this append was acknowledged.
    fn later(&self, append: &Append<'_>) -> Option<&Append<'a>> {
        let is_late = self.last.is_some_and(|(read, _)| append.by.precedes(read));
        self.newest.as_ref().filter(|newest| is_late && append.by.precedes(newest.by))
    }

    fn anomaly(&self, key: &Value, append: &Append<'_>, later: &Append<'_>) -> Anomaly {
        let (read, found) = self.last.expect("a missing append implies a read");
        let name = match key {
            Value::Text(text) => text.clone(),
            key => SmolStr::from(key.to_string()),
        };
        let mut operations = vec![append.by.id, later.by.id, read.id];
        operations.sort_unstable();
        let explanation = Wording::new(
            "Lost write",
            format!(
                "T{} appended {} to {} and committed, but no read returned that element",
                append.by.id,
                append.element,
                phrase::key(&name)
            ),
        )
        .with_proof(format!(
            "it was acknowledged at {}, and T{} read {} at {} with the later append of {}",
            done_at(append.by),
            read.id,
            short(&Value::list(found.iter().cloned())),
            done_at(read),
            later.element
        ));
        Anomaly { operations, key: Some(name), at_ns: Some(read.complete.ns), ..explanation.into() }
    }
}

#[cfg(test)]
mod tests {
    use crate::effects::lost::GUARANTEE;

    const APPENDS: &str = "p1 txn - [[append,x,1]] 1..2 [[append,x,1]]
                           p2 txn - [[append,x,2]] 3..4 [[append,x,2]]
                           p3 txn - [[append,x,3]] 5..6 [[append,x,3]]";

    fn case(read: &str) -> String {
        format!("{APPENDS}\n p4 txn - [[r,x,-]] {read}")
    }

    #[test]
    fn an_acknowledged_append_that_is_missing_before_a_later_one_is_lost() {
        GUARANTEE.on("list-append", &case("7..8 [[r,x,[1,2,3]]]")).accepts();
        GUARANTEE.on("list-append", &case("7..8 [[r,x,[1,3]]]")).rejects(
            "Lost write: T1 appended 2 to x and committed, but no read returned that element. \
             Proof: it was acknowledged at 0.004 s, and T3 read [1, 3] at 0.008 s with the later \
             append of 3",
        );
    }

    #[test]
    fn a_read_that_may_use_an_old_snapshot_proves_nothing() {
        GUARANTEE
            .on("list-append", &case("7..8 [[r,x,[1]]]"))
            .doubts("2 acknowledged appends have no later read that could prove the loss");
        GUARANTEE
            .on("list-append", APPENDS)
            .doubts("3 acknowledged appends have no later read that could prove the loss");
    }
}
