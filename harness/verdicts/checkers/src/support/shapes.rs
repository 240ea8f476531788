//! Reads whose results do not have the shape of their model. A checker cannot place them.

use wrack_history::{Judgement, Operation, Value};

use crate::Evidence;

/// Why a read cannot be judged.
pub(crate) fn misfit(read: &Operation, evidence: &Evidence<'_>) -> String {
    format!("{} does not fit the model {}", evidence.names().keyed(read), evidence.model)
}

/// Makes a valid verdict unknown if a read has another shape than its model.
pub(crate) fn doubt_misfits(judgement: &mut Judgement, evidence: &Evidence<'_>) {
    let mut operations = evidence.history.operations.iter();
    if let Some(read) = operations.find(|one| one.is_ok() && !fits(one, evidence.model)) {
        judgement.doubt(misfit(read, evidence));
    }
}

/// Whether an ok operation is no read, or one with a result of the right shape.
fn fits(operation: &Operation, model: &str) -> bool {
    match (operation.function.as_str(), model, &operation.result) {
        ("contains", _, result) => matches!(result, Value::Bool(_)),
        (_, _, Value::Nil) => true,
        ("read", "counter", result) => result.as_integer().is_some(),
        ("read", "set" | "g-set" | "list" | "log", result) => result.as_list().is_some(),
        ("poll", "log", result) => result.as_list().is_some_and(|all| all.iter().all(is_polled)),
        _ => true,
    }
}

/// `[offset, value]`, or `[key, [[offset, value], …]]`.
fn is_polled(item: &Value) -> bool {
    let is_entry = |pair: &Value| matches!(pair.as_pair(), Some((Value::Integer(_), _)));
    match item.as_pair() {
        Some((Value::Text(_), Value::List(pairs))) => pairs.iter().all(is_entry),
        _ => is_entry(item),
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::{Settings, Verdict};

    use crate::profile::Needs;
    use crate::support::story;
    use crate::{ALL, Evidence, profile};

    /// Changes and a right read, then a read that no checker can place, as the last one.
    const CASES: [(&str, &str, &[&str]); 5] = [
        (
            "register",
            "write k 1 0..1\n p1 read k - 2..3 1",
            &["read k - 4..5 99", "read k - 4..5 [99]"],
        ),
        ("set", "add k 1 0..1\n p1 read k - 2..3 [1]", &["read k - 4..5 1", "contains k 1 4..5 7"]),
        (
            "counter",
            "add k 1 0..1\n p1 read k - 2..3 1",
            &["read k - 4..5 one", "read k - 4..5 [1]"],
        ),
        ("cart", "add k 1 0..1\n p1 read k - 2..3 [0,[1]]", &["read k - 4..5 [1]"]),
        (
            "log",
            "append k 7 0..1 0\n p1 poll k - 2..3 [[0,7]]",
            &["poll k - 4..5 [7]", "poll k - 4..5 7"],
        ),
    ];

    #[test]
    fn no_guarantee_about_reads_passes_over_a_read_that_it_cannot_place() {
        // These count answers, or judge only changes.
        let is_about_reads = |code: &str, model: &str| {
            !profile(code).is_liveness
                && profile(code).needs != Needs::Facts
                && (code, model) != ("LOST", "log")
        };
        for (model, before, reads) in CASES {
            for read in reads {
                let history = story::history(&format!("p1 {before}\n p1 {read}"));
                let functions: Vec<_> =
                    history.operations.iter().map(|one| one.function.as_str()).collect();
                let judged = ALL.iter().filter(|one| one.applies(model, &functions));
                for guarantee in judged.filter(|one| is_about_reads(one.info.code, model)) {
                    let (code, settings) = (guarantee.info.code, Settings::default());
                    let judgement =
                        guarantee.judge(&Evidence::of_history(&history, model), &settings);
                    assert_ne!(judgement.verdict, Verdict::Valid, "{code} of {model}: {read}");
                }
            }
        }
    }
}
