//! Examples, and a comparison with the definitions, which tries every order.

use proptest::prelude::*;
use wrack_history::{Judgement, Operation, Outcome, Setting, Settings, Value, Verdict};

use super::{Age, Limits, observed};
use crate::support::story::history;
use crate::{Evidence, by_code};

const MS: u64 = 1_000_000;
const BOTH: [(&str, Age); 2] = [("STALE", Age::SinceAcknowledged), ("DELTA", Age::SinceReplaced)];

fn judge_within(code: &str, text: &str, bound_ms: u64, states_max: u64) -> Judgement {
    let history = history(text);
    let evidence = Evidence { states_max, ..Evidence::of_history(&history, "kv") };
    let settings = Settings::default().with("bound", Setting::Duration(bound_ms * MS));
    by_code(code).unwrap().judge(&evidence, &settings)
}

fn judge(code: &str, text: &str, bound_ms: u64) -> Judgement {
    judge_within(code, text, bound_ms, 1_000_000)
}

fn smallest_told(judgement: &Judgement) -> &str {
    judgement.observed.as_deref().unwrap().split(';').next().unwrap()
}

/// Compares the smallest bounds of STALE and DELTA, and the verdicts on both sides of them.
#[track_caller]
fn check(text: &str, smallest_ms: [u64; 2]) {
    for ((code, _), ms) in BOTH.into_iter().zip(smallest_ms) {
        let judgement = judge(code, text, ms);
        assert_eq!(judgement.verdict, Verdict::Valid, "{judgement:#?}");
        assert_eq!(smallest_told(&judgement), observed(Limits::exactly(ms * MS)), "{code}");
        assert!(ms == 0 || judge(code, text, ms - 1).verdict == Verdict::Invalid, "{code}");
    }
}

#[track_caller]
fn explained(text: &str, bound_ms: u64, expected: &str) {
    for (code, _) in BOTH {
        assert_eq!(judge(code, text, bound_ms).anomalies[0].to_string(), expected, "{code}");
    }
}

#[test]
fn a_read_is_matched_with_the_most_favourable_write_of_its_value() {
    let flag = "p1 write k on  0..10
                p1 write k off 100..110
                p1 write k on  200..210
                p1 write k off 300..310
                p2 read  k -   900..910 on";
    check(flag, [590, 590]);
    explained(
        flag,
        500,
        "Stale read: process 2 read k = \"on\", which was 590 ms behind write(\"off\") (limit \
         500ms). Proof: process 2 read k = \"on\" in a read that began at 0.900 s, but \
         write(\"off\") by process 1 had replaced that value by 0.310 s",
    );
    check(&format!("{flag}\n p1 write k on 905..990"), [0, 0]);
}

#[test]
fn a_delete_and_a_cas_create_versions() {
    check("p1 write k 1 0..10\n p1 delete k - 20..30\n p2 read k - 70..80 1", [40, 40]);
    check("p1 write k 1 0..10\n p1 delete k - 20..30\n p2 read k - 15..16", [5, 5]);
    check("p1 write k 1 0..10\n p1 cas k [1,2] 20..30 true\n p2 read k - 90..91 1", [60, 60]);
    check("p1 cas k [-,1] 0..4 true\n p2 delete k - 0..5\n p3 read k - 9..10 1", [0, 0]);
    check("p1 write k 1 0..10\n p1 cas k [3,2] 20..30 false\n p2 read k - 90..91 1", [0, 0]);
}

#[test]
fn only_delta_counts_from_a_version_that_was_read_but_not_acknowledged() {
    check("p1 write k 1 0..?\n p2 read k - 10..20 1\n p3 read k - 50..60", [0, 30]);
}

#[test]
fn a_write_with_unknown_outcome_takes_effect_once() {
    let text = "p1 write k on  0..10
                p2 write k on  20..?
                p1 write k off 30..40
                p3 read  k -   500..510 on";
    check(text, [0, 0]);
    check(&format!("{text}\n p1 write k off 600..610\n p3 read k - 2000..2010 on"), [460, 460]);
}

#[test]
fn a_write_with_unknown_outcome_can_restore_the_value_for_a_cas() {
    let late = "p0 write k 5 10..27\n p9 read k - 40..41 2";
    check(&format!("p2 cas k [-,2] 7..16 true\n {late}"), [13, 13]);
    for early in [
        "p1 delete k - 0..?\n p2 cas k [-,2] 7..16 true",
        "p1 write k 1 0..1\n p1 write k 1 2..?\n p2 cas k [1,2] 7..16 true",
        "p1 delete k - 0..?\n p2 cas k [-,3] 7..12 true\n p2 cas k [3,2] 13..16 true",
        "p1 delete k - 0..?\n p2 cas k [-,2] 7..16 true\n p3 write k 6 11..30",
    ] {
        let text = format!("{early}\n {late}");
        check(&text, [0, 0]);
        let history = history(&text);
        let verdicts = crate::verdicts(&Evidence::of_history(&history, "kv"));
        assert_eq!(verdicts[0].verdict, Verdict::Valid, "{text}");
    }
}

#[test]
fn concurrent_writes_have_one_order_for_all_reads() {
    let text = "p1 write k 1 0..100\n p2 write k 2 0..100
                p3 read k - 400..410 1\n p4 read k - 700..710 2";
    check(text, [300, 300]);
    explained(
        text,
        299,
        "Stale read: in every possible order of the writes of k, some read is more than 299ms \
         behind. Proof: the closest orders fail at read of 1 by process 3 (0.400 s to 0.410 s) \
         and read of 2 by process 4 (0.700 s to 0.710 s)",
    );
}

#[test]
fn no_bound_explains_an_unwritten_value_or_a_wrong_cas() {
    let start = "Unwritten value: process 2 read k = 7 at 0.002 s, but";
    explained("p2 read k - 1..2 7", 9, &format!("{start} no write of that value took effect"));
    let later = "p2 read k - 1..2 7\n p1 write k 7 3..4";
    explained(later, 9, &format!("{start} write(7) did not begin until 0.003 s"));
    let wrong = "p1 write k 1 1..2\n p1 cas k [1,2] 3..4 false\n p2 read k - 5..6 1";
    for text in [later, wrong] {
        assert_eq!(smallest_told(&judge("STALE", text, 9)), "no bound would hold");
    }
}

#[test]
fn a_history_without_reads_or_with_appends_is_unknown() {
    let reason = |text| judge("DELTA", text, 9).reason.unwrap();
    assert_eq!(reason("p1 cas k [-,1] 1..2 true"), "no read succeeded");
    assert!(reason("p1 append k a 1..2").starts_with("operation 0 is append, but"));
}

#[test]
fn the_smallest_bound_is_not_rounded() {
    assert_eq!(observed(Limits::exactly(3_000_400_000)), "3.0004 s would hold");
}

/// Clients poll a flag from a replica that is 2 s behind, so 2,000 moved reads overlap.
#[test]
fn thousands_of_overlapping_reads_are_decided() {
    let mut text = "p8 write k 0 1..?\n p9 write k 1 2..?\n".to_owned();
    for round in 0..6 {
        let at = round * 3_000 + 10;
        text += &format!("p1 write k {} {at}..{}\n", round % 2, at + 5);
    }
    for at in (2_100..18_000).filter(|at| at % 3_000 < 2_010 || at % 100 == 0) {
        text += &format!("p2 read k - {at}..{} {}\n", at + 1, (at - 2_010) / 3_000 % 2);
    }
    for (code, _) in BOTH {
        assert_eq!(smallest_told(&judge(code, &text, 1_000)), "1.994 s would hold", "{code}");
    }
}

/// An order of operations, as the definitions describe it.
#[derive(Clone, Default)]
struct Order<'a> {
    placed: Vec<&'a Operation>,
    /// The value after each of them.
    values: Vec<Value>,
}

/// The smallest bound of one key over all legal orders; `None` if there is no such order.
///
/// For DELTA the reads are part of the order. For STALE they are matched with its versions.
fn smallest<'a>(age: Age, all: &[&'a Operation], order: &Order<'a>) -> Option<u64> {
    let is_placed = |one: &Operation| order.placed.iter().any(|other| other.id == one.id);
    let in_order = |one: &&&Operation| age == Age::SinceReplaced || one.function != "read";
    let rest: Vec<&Operation> =
        all.iter().filter(in_order).filter(|one| !is_placed(one)).copied().collect();
    let longer = rest.iter().filter_map(|next| {
        if next.function != "read" && rest.iter().any(|other| other.precedes(next)) {
            return None;
        }
        let mut longer = order.clone();
        longer.values.push(after(order.values.last().unwrap_or(&Value::Nil), next)?);
        longer.placed.push(next);
        smallest(age, all, &longer)
    });
    let is_whole = rest.iter().all(|one| !one.is_ok());
    longer.chain(is_whole.then(|| needed(age, all, order)).flatten()).min()
}

fn after(value: &Value, operation: &Operation) -> Option<Value> {
    let same = |holds: bool| holds.then(|| value.clone());
    match (operation.function.as_str(), operation.argument.as_pair()) {
        ("read", _) => same(operation.result == *value),
        ("cas", Some((expected, _))) if operation.result == false.into() => same(expected != value),
        ("cas", Some((expected, new))) => (expected == value).then(|| new.clone()),
        _ => Some(operation.argument.clone()),
    }
}

/// The bound that a whole order needs.
fn needed(age: Age, all: &[&Operation], order: &Order<'_>) -> Option<u64> {
    let Order { placed, values } = order;
    let behind = |read: &Operation, later: &[&Operation]| {
        let counts = |one: &&&Operation| age == Age::SinceReplaced || one.result != false.into();
        let ages = later
            .iter()
            .filter(counts)
            .map(|one| read.invoke.ns.saturating_sub(one.effect_by().ns));
        ages.max().unwrap_or(0)
    };
    let mut reads = all.iter().filter(|one| one.function == "read");
    reads.try_fold(0, |most, read| {
        let fits = |count: &usize| match age {
            Age::SinceReplaced => placed[..*count].last().is_some_and(|last| last.id == read.id),
            Age::SinceAcknowledged => {
                *values[..*count].last().unwrap_or(&Value::Nil) == read.result
                    && !placed[..*count].iter().any(|change| read.precedes(change))
            }
        };
        let places = (0..=placed.len()).filter(fits);
        Some(places.map(|count| behind(read, &placed[count..])).min()?.max(most))
    })
}

fn smallest_of_all_keys(age: Age, text: &str) -> u64 {
    let history = history(text);
    let of_key = history.by_key().into_iter().map(|(_, mut all)| {
        all.retain(|one| one.is_ok() || one.outcome == Outcome::Info && one.function != "read");
        smallest(age, &all, &Order::default()).unwrap_or(Limits::NO_BOUND)
    });
    of_key.max().unwrap()
}

/// Histories of two keys. Writes are early and reads are late, so that many are stale. Reads and
/// cas use values that some write has, so that most histories have a bound.
fn histories() -> impl Strategy<Value = String> {
    let change = (0..10u8, 0..30u64, 1..14u64, 0..8u8, 0..8usize);
    let read = (0..50u64, 1..8u64, 0..8usize);
    let parts = (prop::collection::vec(change, 1..6), prop::collection::vec(read, 1..5), 2..7usize);
    parts.prop_map(|(changes, reads, values)| {
        let mut lines = Vec::new();
        let mut written = vec![("a", "-".to_owned(), 0)];
        for (number, (kind, begin, length, outcome, pick)) in changes.into_iter().enumerate() {
            let (_, found, _) = &written[pick % written.len()];
            let (key, value) = (if pick == 7 { "b" } else { "a" }, (number % values).to_string());
            let (what, left, result) = match kind {
                0 => (format!("delete {key} -"), "-".to_owned(), ""),
                1 | 2 => (format!("cas {key} [{found},{value}]"), value, "true"),
                3 => (format!("cas {key} [{found},{value}]"), "-".to_owned(), "false"),
                _ => (format!("write {key} {value}"), value, ""),
            };
            let result = ["info", "info", "fail"].get(usize::from(outcome)).unwrap_or(&result);
            lines.push(format!("p{number} {what} {begin}..{} {result}", begin + length));
            written.extend((*result != "fail").then_some((key, left, begin)));
        }
        for (begin, length, pick) in reads {
            let (key, value, since) = &written[pick % written.len()];
            let begin = begin.max(since.saturating_sub(2));
            lines.push(format!("p9 read {key} - {begin}..{} {value}", begin + length));
        }
        lines.join("\n")
    })
}

proptest! {
    #![proptest_config(crate::cases(6_000))]

    #[test]
    fn the_smallest_bound_is_that_of_trying_all_orders(text in histories(), bound_ms in 0..25u64) {
        for (code, age) in BOTH {
            let smallest = smallest_of_all_keys(age, &text);
            let expected = if smallest > bound_ms * MS { Verdict::Invalid } else { Verdict::Valid };
            let judgement = judge(code, &text, bound_ms);
            prop_assert_eq!(smallest_told(&judgement), observed(Limits::exactly(smallest)), "{}", code);
            prop_assert_eq!(judgement.verdict, expected, "{}", code);
            // With too small a budget, the limits enclose the bound.
            let brief = judge_within(code, &text, bound_ms, 3);
            prop_assert!([expected, Verdict::Unknown].contains(&brief.verdict), "{}", code);
            let words = Vec::from_iter(smallest_told(&brief).split([' ', ',', ':']));
            let limits = Vec::from_iter(words.windows(2).filter_map(|pair| wrack_history::duration::parse(&pair.concat()).ok()));
            prop_assert!(limits.first().is_none_or(|lower| *lower <= smallest), "{:?}", brief);
            prop_assert!(limits.get(1).is_none_or(|upper| *upper >= smallest), "{:?}", brief);
        }
    }
}
