//! The law behind `wrack check --follow` and `--stop-early`: if a prefix of a history violates a
//! guarantee whose profile `is_final`, then so does the whole history.

use std::collections::BTreeMap;

use wrack_history::{History, Moment, Operation, Outcome, Setting, Settings, Value, Verdict};

use crate::exhaustive::objects;
use crate::exhaustive::random::{Random, XorShift};
use crate::{ALL, Evidence, Guarantee, is_of_sessions, profile};

/// The history as it was known after the event with this index. Operations that were in flight
/// have an unknown outcome.
fn prefix(history: &History, index: u64) -> History {
    let known = |operation: &Operation| {
        if operation.complete.index <= index {
            return operation.clone();
        }
        Operation {
            result: Value::Nil,
            outcome: Outcome::Info,
            complete: Moment::NEVER,
            ..operation.clone()
        }
    };
    let invoked = history.operations.iter().filter(|operation| operation.invoke.index <= index);
    History { operations: invoked.map(known).collect(), nemesis: Vec::new() }
}

/// Gives each operation to the first session that has no operation in flight.
fn assign_sessions(history: &mut History) {
    let mut busy_until: Vec<u64> = Vec::new();
    for operation in &mut history.operations {
        let idle = busy_until.iter().position(|index| *index < operation.invoke.index);
        let session = idle.unwrap_or_else(|| {
            busy_until.push(0);
            busy_until.len() - 1
        });
        busy_until[session] = operation.complete.index;
        operation.session = session as u32;
    }
}

fn verdict(guarantee: &Guarantee, random: &Random, history: &History) -> Verdict {
    let evidence =
        Evidence { initial: &random.initial, ..Evidence::of_history(history, random.model) };
    let mut settings = Settings::default();
    if guarantee.info.parameters.iter().any(|parameter| parameter.name == "bound") {
        // Random histories last about a microsecond.
        settings = settings.with("bound", Setting::Duration(50));
    }
    guarantee.judge(&evidence, &settings).verdict
}

/// Whether the guarantee is violated before the last completion of the history.
fn is_violated_early(guarantee: &Guarantee, random: &Random) -> bool {
    let history = &random.history;
    let completions = history.operations.iter().map(|operation| operation.complete);
    let mut indices: Vec<u64> =
        completions.filter(|moment| *moment != Moment::NEVER).map(|moment| moment.index).collect();
    indices.sort_unstable();
    indices.pop();
    indices
        .into_iter()
        .any(|index| verdict(guarantee, random, &prefix(history, index)) == Verdict::Invalid)
}

#[test]
#[ignore = "slow"]
fn a_violation_in_a_prefix_is_a_violation_in_the_whole_history() {
    let finals = || ALL.iter().filter(|guarantee| profile(guarantee.info.code).is_final);
    let mut tested_counts = BTreeMap::from_iter(finals().map(|one| (one.info.code, 0)));
    let mut false_violations = BTreeMap::new();
    for object in &objects::ALL {
        for seed in 0..300 {
            let dice = &mut XorShift::new(seed);
            let mut random = Random::of(object, 4 + dice.below(12), dice);
            assign_sessions(&mut random.history);
            let operations = &random.history.operations;
            let functions = Vec::from_iter(operations.iter().map(|one| one.function.as_str()));
            for guarantee in finals().filter(|one| one.applies(object.model, &functions)) {
                if is_violated_early(guarantee, &random) {
                    let code = guarantee.info.code;
                    let whole = verdict(guarantee, &random, &random.history);
                    // A value that is written again later leaves the session checkers undecided.
                    let may_be_unknown = is_of_sessions(code) && !random.style.unique;
                    if whole == Verdict::Valid || whole == Verdict::Unknown && !may_be_unknown {
                        false_violations
                            .entry((code, object.model))
                            .or_insert_with(|| format!("{whole:?}, seed {seed}: {random}"));
                    }
                    *tested_counts.entry(code).or_default() += 1;
                }
            }
        }
    }
    assert!(false_violations.is_empty(), "{false_violations:#?} among {tested_counts:?}");
    assert!(tested_counts.values().all(|count| *count >= 20), "{tested_counts:?}");
}
