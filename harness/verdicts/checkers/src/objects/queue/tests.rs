use std::collections::BTreeSet;

use proptest::prelude::*;
use wrack_history::{History, Moment, Operation, Outcome, Setting, Settings, Value, Verdict};

use super::GUARANTEE;
use crate::Evidence;

const DELIVERIES: [&str; 3] = ["at-least-once", "at-most-once", "exactly-once"];

/// An operation from a word. `p1` publishes 1, `r1` receives it, `a1` receives and abandons it, `k1` acknowledges it and
/// `n1` rejects it. `r` finds nothing, and `r1,2` a batch. `?` makes an outcome unknown, and `!` a failure.
fn operation(word: &str, session: u32, [invoke, complete]: [u64; 2]) -> Operation {
    let number = |text: &str| text.parse().map_or(Value::Nil, Value::Integer);
    let message = match word[1..].trim_end_matches(['?', '!']) {
        batch if batch.contains(',') => Value::list(batch.split_terminator(',').map(number)),
        one => number(one),
    };
    let (function, argument, result) = match &word[..1] {
        "p" => ("publish", message, Value::Nil),
        "k" => ("acknowledge", message, Value::Nil),
        "n" => ("reject", message, Value::Nil),
        "a" => ("receive", "abandon".into(), message),
        _ => ("receive", Value::Nil, message),
    };
    let (outcome, result) = match word.chars().last() {
        Some('?') => (Outcome::Info, Value::Nil),
        Some('!') => (Outcome::Fail, Value::Nil),
        _ => (Outcome::Ok, result),
    };
    let (id, process, key, function) = (invoke, invoke as u32, "k".into(), function.into());
    let [invoke, complete] = [invoke, complete].map(|index| Moment { index, ns: index });
    Operation {
        id,
        process,
        session,
        key,
        function,
        argument,
        result,
        outcome,
        invoke,
        complete,
        details: None,
    }
}

fn settings(delivery: &str, order: &str, redelivery_ns: Option<u64>) -> Settings {
    let choice = |text: &str| Setting::Choice(text.into());
    let settings =
        Settings::default().with("delivery", choice(delivery)).with("order", choice(order));
    redelivery_ns
        .into_iter()
        .fold(settings, |all, ns| all.with("redelivery", Setting::Duration(ns)))
}

/// The kinds of all anomalies, or else the verdict.
fn judge(operations: &[Operation], settings: &Settings) -> String {
    let history = History { operations: operations.to_vec(), nemesis: Vec::new() };
    let judgement = GUARANTEE.judge(&Evidence::of_history(&history, "unordered-queue"), settings);
    let texts =
        Vec::from_iter(judgement.anomalies.iter().map(|one| one.to_string().to_lowercase()));
    told(texts.iter().map(|text| text.split(' ').next().unwrap()).collect(), judgement.verdict)
}

fn told(kinds: BTreeSet<&str>, verdict: Verdict) -> String {
    if kinds.is_empty() { verdict.to_string() } else { Vec::from_iter(kinds).join(" ") }
}

/// Operations of one session that follow each other, 2 ns apart.
fn in_turn(words: &str) -> Vec<Operation> {
    (0..).zip(words.split(' ')).map(|(at, word)| operation(word, 0, [2 * at, 2 * at + 1])).collect()
}

#[test]
fn each_promise_has_its_violations() {
    for (words, expected) in [
        ("p1 p2? a1 r1 r", ["valid", "valid", "valid"]),
        ("p1 r1 r1 r", ["valid", "duplicated", "duplicated"]),
        ("p1 p2 r1 r", ["lost", "valid", "lost"]),
        ("p1 p2 r1 a2 r", ["lost", "valid", "lost"]),
        ("p1 r r1 p2", ["unknown", "valid", "unknown"]),
        ("r1 p1 r", ["phantom", "phantom", "phantom"]),
        ("p1! r1", ["phantom", "phantom", "phantom"]),
        ("p1? r", ["unknown", "unknown", "unknown"]),
        // Receives with an unknown outcome.
        ("p1 p2 r1 r? r", ["unknown", "valid", "unknown"]),
        ("p1 p2 p3 r1 r? r", ["lost", "valid", "lost"]),
        // Retries.
        ("p1? r1 p1 r", ["valid", "valid", "valid"]),
        ("p1! p1 r1 r1 r", ["valid", "duplicated", "duplicated"]),
        ("p1? p1 r1 r1 r", ["valid", "unknown", "unknown"]),
        ("p1? p1 r1 r1 r1 r", ["valid", "duplicated", "duplicated"]),
        ("p1 p1? p2 r2 r", ["lost", "valid", "lost"]),
        ("p1 p1 r1 r1 r", ["valid", "valid", "valid"]),
        ("p1 p1 r1 r", ["unknown", "valid", "unknown"]),
        // Acknowledgements.
        ("p1 r1 r1 k1? k1 r", ["valid", "valid", "valid"]),
        ("p1 r1 k? r1 k", ["valid", "valid", "valid"]),
        ("p1 r1 k1? r", ["valid", "valid", "valid"]),
        ("p1 r1 k1 r1 r", ["valid", "duplicated", "duplicated"]),
        ("p1 r1 k1! r", ["unknown", "valid", "unknown"]),
        ("p1 r1 n1 r", ["lost", "valid", "lost"]),
        ("p1 r1 n r1 r", ["valid", "valid", "valid"]),
        ("p1 r1 k1 k7 r", ["unknown", "unknown", "unknown"]),
        // Batches.
        ("p1,2 r1,2 r", ["valid", "valid", "valid"]),
        ("p1,2 r1, r2, r", ["unknown", "unknown", "unknown"]),
        ("p1 p2 r1,2 k1 k2 r", ["valid", "valid", "valid"]),
        ("p1 p2 p3 r1,2 r2, r", ["lost", "duplicated", "duplicated lost"]),
        ("p1 p2 p3 r1, r? r", ["unknown", "valid", "unknown"]),
    ] {
        let judged = DELIVERIES.map(|one| judge(&in_turn(words), &settings(one, "any", None)));
        assert_eq!(judged, expected, "{words}");
    }
}

#[test]
fn a_message_that_was_handed_out_is_lost_once_its_redelivery_is_overdue() {
    for words in ["p1 p2 r1 k1 r2 r r", "p1 p2 r1 r? r r", "p1 p2 r1 a2 r r"] {
        let after = |ns| judge(&in_turn(words), &settings("at-least-once", "any", Some(ns)));
        assert_eq!([after(3), after(4)], ["lost", "unknown"], "{words}");
    }
}

#[test]
fn first_deliveries_keep_the_order_unless_one_went_astray() {
    for (words, expected) in [
        ("p1 p2 p3 r1 r3 r2 r", "reordered"),
        ("p1 p2 a1 r2 r1 r", "valid"),
        ("p1? p2 r2 r1 r", "valid"),
        ("p1? p2 p1 r1 r2 r", "valid"),
        ("p1 p2 r? r2 r1 r", "valid"),
        ("p1 p2 r2 r? r1 r", "reordered"),
        ("p1 p2 p3 r? r3 r2 r1 r", "reordered"),
    ] {
        let judged = judge(&in_turn(words), &settings("at-least-once", "key", None));
        assert_eq!(judged, expected, "{words}");
    }
}

/// The definition, pair by pair, for histories without batches whose answers name their messages.
struct Naive<'a> {
    all: &'a [Operation],
    redelivery_ns: Option<u64>,
}

const VALUES: [Value; 3] = [Value::Integer(1), Value::Integer(2), Value::Integer(3)];

impl Naive<'_> {
    fn of(&self, function: &str) -> impl Iterator<Item = &Operation> {
        self.all.iter().filter(move |one| one.function == function && one.outcome != Outcome::Fail)
    }

    fn publishes(&self, value: &Value) -> Vec<&Operation> {
        self.of("publish").filter(|one| one.argument == *value).collect()
    }

    fn confirmed(&self, value: &Value) -> usize {
        self.publishes(value).iter().filter(|one| one.is_ok()).count()
    }

    fn receives(&self, value: &Value) -> Vec<&Operation> {
        self.of("receive").filter(|one| one.result == *value).collect()
    }

    fn answered(&self, answer: &Operation) -> Option<&Operation> {
        let mut all = self.receives(&answer.argument);
        all.retain(|one| one.invoke < answer.complete);
        let is_own = |one: &Operation| one.session == answer.session && one.invoke < answer.invoke;
        all.into_iter().max_by_key(|one| (is_own(one), one.invoke))
    }

    fn acknowledgements(&self, receive: &Operation) -> Vec<&Operation> {
        self.of("acknowledge").filter(|one| self.answered(one) == Some(receive)).collect()
    }

    /// The deliveries of a value, if all acknowledgements with an unknown outcome succeeded, or none did.
    fn deliveries(&self, value: &Value, all_succeeded: bool) -> Vec<&Operation> {
        let mut all = self.receives(value);
        all.retain(|one| match self.all.iter().any(|one| one.function == "acknowledge") {
            true => self.acknowledgements(one).iter().any(|one| one.is_ok() || all_succeeded),
            false => one.argument.is_nil(),
        });
        all
    }

    /// Whether each value can be given to another receive with an unknown outcome.
    fn can_take(
        &self,
        values: &[&Value],
        used: &[u64],
        may: &dyn Fn(&Operation, &Value) -> bool,
    ) -> bool {
        let [value, rest @ ..] = values else { return true };
        let mut free = self.of("receive").filter(|one| one.is_info() && !used.contains(&one.id));
        free.any(|one| may(one, value) && self.can_take(rest, &[used, &[one.id]].concat(), may))
    }

    fn phantom(&self) -> bool {
        let is_early = |one: &Operation| {
            self.publishes(&one.result).iter().all(|publish| one.precedes(publish))
        };
        self.of("receive").any(|one| !one.result.is_nil() && is_early(one))
    }

    fn lost(&self) -> bool {
        let Some(last) = self.all.iter().rfind(|one| one.function == "receive") else {
            return false;
        };
        let moves = |one: &&Operation| match one.function.as_str() {
            "publish" => one.is_ok(),
            "receive" => !one.result.is_nil() || one.outcome == Outcome::Fail,
            _ => false,
        };
        let is_drained =
            last.is_ok() && self.all.iter().filter(moves).all(|one| one.complete < last.invoke);
        let is_recent =
            |one: &Operation| self.redelivery_ns.map(|ns| one.complete.ns + ns > last.invoke.ns);
        let is_missing = |value: &&Value| {
            let is_held = |one: &&Operation| is_recent(one).unwrap_or(one.argument.is_nil());
            self.confirmed(value) > 0
                && self.deliveries(value, true).is_empty()
                && !self.receives(value).iter().any(is_held)
        };
        let values = VALUES;
        let missing: Vec<&Value> = values.iter().filter(is_missing).collect();
        is_drained && !self.can_take(&missing, &[], &|one, _| is_recent(one).unwrap_or(true))
    }

    fn copies_needed(&self, value: &Value) -> usize {
        let deliveries = self.deliveries(value, false);
        let is_gone = |before: &Operation, delivery: &Operation| {
            self.acknowledgements(delivery).iter().any(|one| one.precedes(before))
        };
        let is_late = |one: &&Operation| deliveries.iter().all(|delivery| is_gone(one, delivery));
        deliveries.len() + usize::from(self.receives(value).iter().any(is_late))
    }

    fn reordered(&self) -> bool {
        let overtakers = |value: &Value| {
            let overtakes = |other: &&Operation| {
                let (later, own) = (self.publishes(&other.result), self.receives(value));
                let is_first = |publish: &&Operation| later.iter().all(|one| publish.precedes(one));
                !later.is_empty()
                    && !own.is_empty()
                    && self.publishes(value).iter().any(is_first)
                    && own.iter().all(|one| other.precedes(one))
            };
            self.of("receive").filter(overtakes).collect::<Vec<_>>()
        };
        let values = VALUES;
        let overtaken: Vec<&Value> =
            values.iter().filter(|one| !overtakers(one).is_empty()).collect();
        !self.can_take(&overtaken, &[], &|one, value| {
            overtakers(value).iter().all(|by| !by.precedes(one))
        })
    }

    fn judge(&self, delivery: &str) -> String {
        let (least, most) = (delivery != "at-most-once", delivery != "at-least-once");
        let exceeds = |copies: &dyn Fn(&Value) -> usize| {
            most && VALUES.iter().any(|one| self.copies_needed(one) > copies(one).max(1))
        };
        let kinds = [
            ("phantom", self.phantom()),
            ("lost", least && self.lost()),
            ("duplicated", exceeds(&|one| self.publishes(one).len())),
            ("reordered", self.reordered()),
        ];
        let is_open = exceeds(&|one| self.confirmed(one))
            || least
                && VALUES.iter().any(|one| self.deliveries(one, true).len() < self.confirmed(one))
            || self.of("acknowledge").any(|one| self.answered(one).is_none())
            || self.of("receive").all(|one| one.result.is_nil());
        let kinds = kinds.into_iter().filter_map(|(kind, is_found)| is_found.then_some(kind));
        told(kinds.collect(), if is_open { Verdict::Unknown } else { Verdict::Valid })
    }
}

/// Publishes, then all kinds of operations, then perhaps an empty receive. Some of them overlap.
fn histories() -> impl Strategy<Value = Vec<Operation>> {
    let steps = |words: &'static str, count| {
        let words: Vec<&str> = words.split(' ').collect();
        prop::collection::vec(
            (prop::sample::select(words), 0..2_u32, prop::sample::select(vec![0, 0, 0, 1, 3])),
            count,
        )
    };
    let publishes = steps("p1 p2 p3 p1 p2 p3 p1? p2!", 2..5);
    let plain = steps("r1 r2 r3 r1 r2 r3 a1 a2 r r? r? r! p1 p2?", 0..7);
    let acknowledged = steps("r1 r2 r1 r2 r3 k1 k2 k1 k2 k3 k1? k2! r? a1", 0..9);
    (publishes, prop_oneof![plain, acknowledged], steps("r", 0..3)).prop_map(
        |(first, next, last)| {
            let one = |(at, (word, session, lasts)): (u64, (&str, u32, u64))| {
                operation(word, session, [32 * at, 32 * (at + lasts) + at + 1])
            };
            (0..).zip([first, next, last].concat()).map(one).collect()
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn the_checker_agrees_with_the_definition(all in histories(), redelivery_ns in prop::option::of(0..100_u64)) {
        for delivery in DELIVERIES {
            let expected = Naive { all: &all, redelivery_ns }.judge(delivery);
            prop_assert_eq!(judge(&all, &settings(delivery, "key", redelivery_ns)), expected, "{}", delivery);
        }
    }
}
