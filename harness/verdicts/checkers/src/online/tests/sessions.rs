//! Session guarantees.

use proptest::prelude::*;
use wrack_history::{History, Operation, Outcome, Value};

use super::Reference;
use crate::online::sessions::Sessions;
use crate::support::register::{found, left};
use crate::support::story;

/// Writes and reads, each as (session, read, key, begin, length, value or outcome).
type Raw = Vec<(u8, bool, bool, u64, u64, u8)>;

fn raws() -> impl Strategy<Value = Raw> {
    let raw = (0..3u8, prop::bool::weighted(0.65), any::<bool>(), 0..90u64, 0..12u64, any::<u8>());
    prop::collection::vec(raw, 6..26)
}

fn sessions(raws: &Raw) -> History {
    let (mut text, mut value) = (String::new(), 0);
    let written = |key: &bool| {
        let writes = raws.iter().filter(|(_, read, ..)| !read);
        let of_key = (1..).zip(writes).filter(|(_, (_, _, of, ..))| of == key);
        of_key.map(|(value, _)| value).collect::<Vec<u8>>()
    };
    for (process, (session, read, key, begin, length, choice)) in raws.iter().enumerate() {
        let values = written(key);
        let (key, end) = (if *key { "a" } else { "b" }, begin + length + 1);
        let process = process + 10;
        if *read {
            let found = match usize::from(*choice) % (values.len() + 2) {
                0 => String::new(),
                1 => "99".to_owned(),
                place => values[place - 2].to_string(),
            };
            text += &format!("p{process}@{session} read {key} - {begin}..{end} {found}\n");
        } else {
            value += 1;
            let outcome = ["", "", "", "", "", "info", "", "fail"][*choice as usize % 8];
            let function = match choice / 8 % 8 {
                0 => format!("cas {key} [9,{value}] {begin}..{end} true"),
                1 => format!("cas {key} [{},{value}] {begin}..{end} true", choice / 64 + 1),
                _ => format!("write {key} {value} {begin}..{end} {outcome}"),
            };
            text += &format!("p{process}@{session} {function}\n");
        }
    }
    let mut history = story::history(&text);
    // In most histories, an operation fails instead of finding an unwritten value.
    for place in (0..history.operations.len()).filter(|_| !raws[0].5.is_multiple_of(8)) {
        let one = &history.operations[place];
        let writes = |write: &Operation| {
            write.key == one.key
                && left(write) == found(one)
                && write.outcome != Outcome::Fail
                && !one.precedes(write)
        };
        if found(one).is_some_and(|value| !value.is_nil()) && !history.operations.iter().any(writes)
        {
            history.operations[place].outcome = Outcome::Fail;
        }
    }
    history
}

#[test]
fn all_four_are_judged_alike() {
    for code in ["RYW", "MR", "MW", "WFR"] {
        let seen = Reference::new(code, "cas-register").agrees_on(5_000, &raws(), sessions);
        assert!(seen.valid > 300 && seen.invalid > 20, "{code}: {seen:?}");
        assert!(seen.doubted < seen.valid, "{code}: {seen:?}");
    }
}

#[test]
fn a_checker_that_forgets_versions_early_reports_no_false_anomaly() {
    for code in ["RYW", "MR", "MW", "WFR"] {
        let forgetful = || Box::new(Sessions::holding(code, &Value::Nil, 2)) as _;
        let seen =
            Reference::new(code, "cas-register").agrees_with(forgetful, 4_000, &raws(), sessions);
        assert!(seen.invalid > 10 && seen.doubted > 50, "{code}: {seen:?}");
    }
}
