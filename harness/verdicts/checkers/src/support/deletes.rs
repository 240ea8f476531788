//! What deletes mean to checkers that identify a change by its value.

use rustc_hash::{FxHashMap, FxHashSet};
use wrack_history::{Operation, Outcome, Value};

pub(crate) fn is_delete(operation: &Operation) -> bool {
    operation.function == "delete"
}

/// The first delete among the operations of a key that may have taken effect.
pub(crate) fn first_delete<'a>(operations: &[&'a Operation]) -> Option<&'a Operation> {
    operations.iter().copied().find(|one| is_delete(one) && one.outcome != Outcome::Fail)
}

/// The deletes whose elements a read of a set returns, although they were acknowledged before it, and after each add.
///
/// A `remove` of a replicated set need not have seen these adds, and is not judged.
pub(crate) fn undone<'a>(operations: &[&'a Operation], read: &Operation) -> Vec<&'a Operation> {
    if first_delete(operations).is_none() {
        return Vec::new();
    }
    let found = FxHashSet::from_iter(read.result.as_list().unwrap_or_default());
    let mut adds = FxHashMap::<&Value, Vec<&Operation>>::default();
    for add in operations.iter().filter(|one| one.function == "add" && one.outcome != Outcome::Fail)
    {
        adds.entry(&add.argument).or_default().push(add);
    }
    let is_undone = |delete: &&Operation| {
        let is_over = |add: &&Operation| add.precedes(delete) || read.precedes(add);
        is_delete(delete)
            && delete.is_ok()
            && !wrack_guarantees::sequential::is_declined_delete(delete)
            && delete.precedes(read)
            && found.contains(&delete.argument)
            && adds.get(&delete.argument).is_some_and(|adds| adds.iter().all(is_over))
    };
    operations.iter().copied().filter(is_undone).collect()
}

#[cfg(test)]
mod tests {
    use wrack_history::{Setting, Settings, Verdict};

    fn check(codes: &[&str], (model, history): (&str, &str), expected: Verdict) {
        let history = &history.replace(';', "\n");
        for code in codes {
            let settings = Settings::default().with("bound", Setting::Duration(1_000_000));
            let case = crate::by_code(code).unwrap().on(model, history).phases(50, 90, 120);
            let judgement = case.settings(settings).judge();
            assert_eq!(judgement.verdict, expected, "{history}\n{judgement:?}");
        }
    }

    #[test]
    fn a_deleted_value_stays_away_unless_an_outcome_is_unknown() {
        let history = |delete: &str, last: &str| {
            format!("p1 write k 1 1..2; p1 read k - 3..4 1; p2@2 delete k - {delete}; {last}")
        };
        let all =
            ["LIN", "LOST", "STALE", "DELTA", "SEQ", "MR", "RYW", "MW", "WFR", "CAUS", "PHANTOM"];
        for (delete, found) in [("5..6", ""), ("5..?", ""), ("5..?", "1"), ("5..6 fail", "1")] {
            let last = format!("p1 write j 2 7..8; p1 read k - 100..110 {found}");
            check(&all, ("cas-register", &history(delete, &last)), Verdict::Valid);
        }
        let back = history("5..6", "p1 read k - 7..8; p1 read k - 100..110 1");
        check(&all[..6], ("cas-register", &back), Verdict::Invalid);
        let own = "p1 write k 1 1..2; p1 delete k - 3..4; p1 read k - 5..6 1";
        check(&["SEQ", "CAUS"], ("cas-register", own), Verdict::Invalid);
    }

    #[test]
    fn so_does_a_deleted_element() {
        let history = |add: &str, delete: &str, found: &str| {
            format!(
                "p3 add k 2 1..2; p1 add k 1 {add}; p2 delete k 1 {delete}; p3 read k - 100..110 {found}"
            )
        };
        let all = ["LIN", "LOST", "SETFULL", "STALE"];
        for (add, delete, found) in [
            ("3..4", "5..6", "[2]"),
            ("3..?", "5..6", "[1,2]"),
            ("3..4", "5..?", "[1,2]"),
            ("3..4", "5..?", "[2]"),
        ] {
            check(&all, ("set", &history(add, delete, found)), Verdict::Valid);
        }
        check(&all, ("set", &history("3..4", "5..6", "[1,2]")), Verdict::Invalid);
        check(&all, ("set", &history("3..4", "5..6 fail", "[2]")), Verdict::Invalid);
    }
}
