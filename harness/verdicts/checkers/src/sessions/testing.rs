//! Naive versions of all four guarantees, one by one and together. They check every pair of
//! operations and every order of versions that agrees with all successful cas operations and, if
//! requested, with all acknowledgements.

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use rayon::prelude::*;
use wrack_history::{History, Operation, Setting, Settings, Value, Verdict};

use crate::support::register::{found, left};
use crate::support::story::{effects_of, history};
use crate::{Evidence, Guarantee, by_code, judge_together};

const CODES: [&str; 4] = ["RYW", "MR", "MW", "WFR"];

/// Writes and cas operations of the values 1, 2 … and reads: session, whether it is a read, key,
/// begin, length, and a number that selects outcome or value.
type Raw = Vec<(u32, bool, bool, u64, u64, u8)>;

fn text(raws: &Raw) -> String {
    let mut text = String::new();
    let mut value = 0;
    for (process, (session, read, key, begin, length, choice)) in raws.iter().enumerate() {
        let (key, end) = (if *key { "a" } else { "b" }, begin + length + 1);
        let process = process + 10;
        match read {
            true => {
                let result = match choice % 5 {
                    0 => String::new(),
                    value => value.to_string(),
                };
                text += &format!("p{process}@{session} read {key} - {begin}..{end} {result}\n");
            }
            false if value < 4 => {
                value += 1;
                let what = match choice % 4 {
                    0 => format!("write {key} {value} {begin}..{end} info"),
                    1 => format!("cas {key} [{},{value}] {begin}..{end} true", choice / 4 % 4 + 1),
                    _ => format!("write {key} {value} {begin}..{end}"),
                };
                text += &format!("p{process}@{session} {what}\n");
            }
            false => (),
        }
    }
    text
}

/// The position of each value in the order of its key; 0 is the initial value.
type Places = [u64; 5];

fn place(operation: &Operation, places: &Places) -> u64 {
    left(operation).or(found(operation)).map_or(0, |value| place_of(value, places))
}

fn place_of(value: &Value, places: &Places) -> u64 {
    value.as_integer().map_or(0, |value| places[value as usize])
}

fn is_read(operation: &&Operation) -> bool {
    operation.function == "read"
}

/// Whether the value that an operation found was written to its key, and not only later.
fn is_possible(operation: &Operation, history: &History) -> bool {
    found(operation).filter(|value| !value.is_nil()).is_none_or(|value| {
        maker_of(&operation.key, value, history).is_some_and(|write| !operation.precedes(write))
    })
}

/// The lines of a history. Most histories lose those that found an unwritten value.
fn mostly_possible(raws: &Raw) -> String {
    let mut text = text(raws);
    for _ in raws.iter().filter(|_| !raws[0].5.is_multiple_of(8)) {
        let history = history(&text);
        let Some(wrong) = history.operations.iter().find(|one| !is_possible(one, &history)) else {
            break;
        };
        let others = text.lines().filter(|line| !line.starts_with(&format!("p{}@", wrong.process)));
        text = others.collect::<Vec<_>>().join("\n");
    }
    text
}

fn maker<'a>(read: &Operation, history: &'a History) -> Option<&'a Operation> {
    maker_of(&read.key, &read.result, history)
}

fn maker_of<'a>(key: &str, value: &Value, history: &'a History) -> Option<&'a Operation> {
    history.operations.iter().find(|write| write.key == key && left(write) == Some(value))
}

/// Whether the versions may have these positions: a cas is newer than the version that it found.
/// With `acknowledged`, an acknowledged write is older than a write invoked later.
fn is_order(history: &History, places: &Places, acknowledged: bool) -> bool {
    let writes = || history.operations.iter().filter(|one| !is_read(one));
    writes().all(|newer| {
        let proven = found(newer).is_none_or(|value| {
            let maker = maker_of(&newer.key, value, history);
            maker.is_none_or(|maker| {
                let is_older = place_of(value, places) < place(newer, places);
                is_older || maker.id == newer.id || newer.precedes(maker)
            })
        });
        let earlier = |older: &&Operation| older.key == newer.key && older.precedes(newer);
        let known =
            || writes().filter(earlier).all(|older| place(older, places) < place(newer, places));
        proven && (!acknowledged || known())
    })
}

/// The literal definition of the guarantee, for versions at these positions.
fn holds(code: &str, history: &History, places: &Places) -> bool {
    let operations: Vec<&Operation> = history.operations.iter().collect();
    if !operations.iter().all(|one| is_possible(one, history)) {
        return false;
    }
    let of_one = |a: &Operation, b: &Operation| a.session == b.session && a.precedes(b);
    let older =
        |a: &Operation, b: &Operation| a.key == b.key && place(a, places) < place(b, places);
    operations.iter().all(|a| {
        operations.iter().filter(|b| of_one(a, b)).all(|b| {
            let followed_well = || {
                operations
                    .iter()
                    .filter(|read| is_read(read) && maker(read, history) == Some(b))
                    .all(|read| {
                        let later = |after: &&&Operation| is_read(after) && of_one(read, after);
                        operations.iter().filter(later).all(|after| !older(after, a))
                    })
            };
            match (code, is_read(a), is_read(b)) {
                ("RYW", false, true) | ("MR", true, true) => !older(b, a),
                ("MW", false, false) => !b.is_ok() || (!older(b, a) && followed_well()),
                ("WFR", true, false) => !older(b, a) && followed_well(),
                _ => true,
            }
        })
    })
}

/// All orders of four values.
fn orders() -> Vec<Places> {
    let mut orders = Vec::new();
    for code in 0..256u64 {
        let places: Vec<u64> = (0..4).map(|digit| code / 4u64.pow(digit) % 4 + 1).collect();
        let mut sorted = places.clone();
        sorted.sort_unstable();
        if sorted == [1, 2, 3, 4] {
            orders.push([0, places[0], places[1], places[2], places[3]]);
        }
    }
    orders
}

/// Compares each guarantee with its definition, with and without a recorded order of versions.
#[test]
fn the_sweep_agrees_with_a_check_of_all_pairs() {
    CODES.par_iter().for_each(|code| agrees_with_all_pairs(by_code(code).unwrap()));
}

fn agrees_with_all_pairs(guarantee: &Guarantee) {
    let raw = (0..3u32, prop::bool::weighted(0.7), any::<bool>(), 0..90u64, 0..3u64, any::<u8>());
    let raws = prop::collection::vec(raw, 6..24);
    let orders = orders();
    let invalid = std::cell::Cell::new([0; 2]);
    let mut runner = TestRunner::new(crate::cases(25_000));
    let same = runner.run(&(raws, 0..24usize), |(raws, order)| {
        let text = mostly_possible(&raws);
        let history = history(&text);
        let code = guarantee.info.code;
        let places = &orders[order];
        let mut recorded: Vec<(u64, &str, i64, u64)> = Vec::new();
        for write in history.operations.iter().filter(|one| !is_read(one)) {
            let value = left(write).and_then(Value::as_integer).unwrap();
            recorded.push((write.id, write.key.as_str(), value, places[value as usize]));
        }
        if recorded.is_empty() {
            return Ok(());
        }
        // A history without a read is unknown.
        let is_seen = history.operations.iter().any(|one| is_read(&one));
        let verdict = |holds| match holds {
            true if is_seen => Verdict::Valid,
            true => Verdict::Unknown,
            false => Verdict::Invalid,
        };
        let expected = holds(code, &history, places);
        let known = guarantee.on("register", &text).facts(effects_of(&recorded)).judge();
        prop_assert_eq!(known.verdict, verdict(expected), "{}\n{:?}", text, places);
        let of_any = |acknowledged| {
            let mut orders = orders.iter().filter(|one| is_order(&history, one, acknowledged));
            orders.any(|places| holds(code, &history, places))
        };
        let expected_of_any = of_any(false);
        let some = guarantee.on("register", &text).initial(Value::Nil).judge();
        prop_assert_eq!(some.verdict, verdict(expected_of_any), "{}", text);
        let acknowledged = guarantee.on("register", &text).settings(acknowledged()).judge();
        prop_assert_eq!(acknowledged.verdict, verdict(of_any(true)), "acknowledged: {}", text);
        let [known, some] = invalid.get();
        if history.operations.iter().all(|one| is_possible(one, &history)) {
            invalid.set([known + u32::from(!expected), some + u32::from(!expected_of_any)]);
        }
        Ok(())
    });
    same.unwrap_or_else(|error| panic!("{error}"));
    assert!(invalid.get().iter().all(|count| *count > 10), "{:?}", invalid.get());
}

fn acknowledged() -> Settings {
    Settings::default().with("order", Setting::Choice("acknowledged".into()))
}

/// All four guarantees need one common order of versions.
#[test]
fn guarantees_that_are_checked_together_need_a_common_order() {
    let raw = (0..3u32, prop::bool::weighted(0.7), any::<bool>(), 0..90u64, 0..3u64, any::<u8>());
    let raws = prop::collection::vec(raw, 6..18);
    let orders = orders();
    let only_together = std::cell::Cell::new(0);
    let same = TestRunner::new(crate::cases(20_000)).run(&raws, |raws| {
        let text = mostly_possible(&raws);
        let history = history(&text);
        let keeps = |codes: &[&str]| {
            let mut orders = orders.iter().filter(|places| is_order(&history, places, false));
            orders.any(|places| codes.iter().all(|code| holds(code, &history, places)))
        };
        let evidence = Evidence::of_history(&history, "register");
        let asked = CODES.map(|code| (by_code(code).unwrap(), Settings::default()));
        let judgements: Vec<_> = judge_together(&evidence, &asked).collect();
        let broken: Vec<&str> = judgements
            .iter()
            .filter(|one| one.verdict == Verdict::Invalid)
            .map(|one| one.code.as_str())
            .collect();
        prop_assert_eq!(broken.is_empty(), keeps(&CODES), "{}\n{:#?}", text, judgements);
        let alone = CODES.iter().all(|code| keeps(&[code]));
        if alone && !broken.is_empty() {
            only_together.set(only_together.get() + 1);
            prop_assert!(!keeps(&broken), "{}: {:?}", text, broken);
        }
        Ok(())
    });
    same.unwrap_or_else(|error| panic!("{error}"));
    assert!(only_together.get() > 5, "{}", only_together.get());
}
