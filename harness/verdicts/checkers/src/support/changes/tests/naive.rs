//! Naive oracles: they try every subset of the changes, in every order that the times allow.

use std::cell::Cell;
use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use wrack_history::duration::MILLISECOND;
use wrack_history::{History, Operation, Outcome, Setting, Settings, Value, Verdict};

use super::bound;
use crate::support::story;
use crate::support::words::span;
use crate::{Evidence, Names, Timing, by_code};

const MODELS: [&str; 4] = ["set", "counter", "cart", "register"];

/// Session, whether it reads, key, pause, length, and a number that selects the rest.
type Raw = Vec<(usize, bool, bool, u64, u64, u32)>;

fn raws() -> impl Strategy<Value = Raw> {
    let raw =
        (0..3_usize, any::<bool>(), prop::bool::weighted(0.2), 1..6_u64, 1..4_u64, any::<u32>());
    prop::collection::vec(raw, 4..12)
}

/// A history with at most five changes. Its reads return the value of some of the earlier lines,
/// which have not always begun.
fn history(model: &str, raws: &Raw) -> History {
    let (mut text, mut now, mut changes) = (String::new(), [0; 3], Vec::new());
    for (process, (session, reads, is_other, pause, length, choice)) in
        raws.iter().copied().enumerate()
    {
        let (key, begin) = (if is_other { "b" } else { "a" }, now[session] + pause);
        now[session] = begin + length;
        let (what, result) = if reads || changes.len() == 5 {
            let chosen = (0..)
                .zip(&changes)
                .filter(|(bit, (of, _))| *of == key && (choice | choice >> 8) >> bit & 1 == 1);
            let found = value(
                model,
                &chosen.map(|(_, (_, change))| *change).collect::<Vec<_>>(),
                choice >> 16 & 1,
            );
            (format!("read {key} -"), found.to_string().replace(' ', ""))
        } else {
            let (function, argument) = change(model, choice, changes.len());
            changes.push((key, (function, argument)));
            let outcome = ["info", "fail"].get((choice >> 8) as usize % 12).copied();
            (format!("{function} {key} {argument}"), outcome.unwrap_or_default().to_owned())
        };
        text += &format!("p{process}@{session} {what} {begin}..{} {result}\n", now[session]);
    }
    story::history(&text)
}

fn change(model: &str, choice: u32, number: usize) -> (&'static str, i64) {
    let small = i64::from(choice >> 4 & 1);
    match (model, choice % 3, choice >> 5 & 1) {
        ("counter", ..) | ("cart", _, 0) => {
            ("increment", [1, 1, -1, 2, 5, -2, 1, 1][choice as usize % 8])
        }
        ("register", 0, 0) => ("write", small),
        ("register", ..) => ("write", number as i64),
        (_, 0, _) => ("remove", small),
        _ => ("add", small),
    }
}

/// The value after changes in this order. A register keeps `siblings` values besides the last.
fn value(model: &str, changes: &[(&str, i64)], siblings: u32) -> Value {
    let (mut sum, mut elements) = (0, BTreeSet::new());
    for (place, (function, argument)) in changes.iter().copied().enumerate() {
        match function {
            "increment" => sum += argument,
            "remove" => _ = elements.remove(&argument),
            "write" if changes.len() - place > 1 + siblings as usize => (),
            _ => _ = elements.insert(argument),
        }
    }
    let elements = Value::list(elements.into_iter().map(Value::from));
    match model {
        "counter" => sum.into(),
        "cart" => Value::pair(sum.into(), elements),
        _ => elements,
    }
}

struct Oracle<'a> {
    model: &'a str,
    reads: Vec<&'a Operation>,
    changes: Vec<&'a Operation>,
}

impl<'a> Oracle<'a> {
    fn of(model: &'a str, history: &'a History) -> Self {
        let happened = history.operations.iter().filter(|one| one.outcome != Outcome::Fail);
        let (reads, changes) = happened.partition(|one| one.function == "read");
        Self { model, reads, changes }
    }

    /// The changes with a property, as bits.
    fn such(&self, has: impl Fn(&Operation) -> bool) -> u32 {
        (0..).zip(&self.changes).filter(|(_, one)| has(one)).map(|(bit, _)| 1 << bit).sum()
    }

    fn members(&self, bits: u32) -> impl Iterator<Item = (u32, &'a Operation)> + Clone {
        (0..)
            .map(|bit| 1 << bit)
            .zip(self.changes.iter().copied())
            .filter(move |(bit, _)| bits & bit != 0)
    }

    /// Whether the changes that are `left` have an order after those `done` that gives the value.
    fn has_order(&self, done: &[(&str, i64)], left: u32, found: &Value) -> bool {
        let is_next = |one: &Operation| self.members(left).all(|(_, other)| !other.precedes(one));
        left == 0 && value(self.model, done, 0) == *found
            || self.members(left).filter(|(_, one)| is_next(one)).any(|(bit, one)| {
                let step = (one.function.as_str(), one.argument.as_integer().unwrap());
                self.has_order(&[done, &[step]].concat(), left & !bit, found)
            })
    }

    /// Whether the writes are siblings with these values, and others that these may have seen.
    fn has_siblings(&self, writes: u32, found: &[Value]) -> bool {
        let kept = || self.members(writes).filter(|(_, one)| found.contains(&one.argument));
        found.iter().all(|value| kept().any(|(_, one)| one.argument == *value))
            && self.members(writes).all(|(_, write)| kept().any(|(_, one)| !one.precedes(write)))
    }

    fn explanations(&self, read: &Operation) -> Vec<u32> {
        let possible = self.such(|one| one.key == read.key && !read.precedes(one));
        let explains = |some: &u32| match self.model {
            "register" => self.has_siblings(*some, read.result.as_list().unwrap()),
            _ => self.has_order(&[], *some, &read.result),
        };
        (0..32).filter(|some| some & !possible == 0).filter(explains).collect()
    }

    fn proven(&self, read: &Operation) -> u32 {
        self.explanations(read).into_iter().reduce(|all, one| all & one).unwrap_or(0)
    }

    fn smallest_bound(&self, code: &str) -> Option<u64> {
        let proven: Vec<u32> = self.reads.iter().map(|read| self.proven(read)).collect();
        let since_ns = |(bit, change): (u32, &Operation)| {
            let readers = self
                .reads
                .iter()
                .zip(&proven)
                .filter(|(_, proven)| code == "DELTA" && *proven & bit != 0);
            readers.map(|(read, _)| read.complete.ns).fold(change.effect_by().ns, u64::min)
        };
        self.reads.iter().try_fold(0, |most, read| {
            let behind = |some: u32| {
                let lacked = self.members(self.such(|one| one.key == read.key) & !some);
                lacked
                    .map(|change| read.invoke.ns.saturating_sub(since_ns(change)))
                    .max()
                    .unwrap_or(0)
            };
            Some(self.explanations(read).into_iter().map(behind).min()?.max(most))
        })
    }

    /// What the session of an operation had made or read before it, or with it.
    fn learned(&self, by: &Operation, from_reads: bool) -> u32 {
        let is_earlier = |one: &Operation| one.session == by.session && one.precedes(by);
        let reads = self.reads.iter().filter(|read| is_earlier(read));
        if from_reads {
            reads.fold(0, |all, read| all | self.proven(read))
        } else {
            self.such(is_earlier)
        }
    }

    fn keeps(&self, code: &str) -> bool {
        self.reads.iter().all(|read| {
            let followed = self.members(self.learned(read, true) | self.proven(read));
            let owed = match code {
                "RYW" | "MR" => self.learned(read, code == "MR"),
                _ => followed
                    .filter(|(_, change)| code == "WFR" || change.is_ok())
                    .fold(0, |all, (_, change)| all | self.learned(change, code == "WFR")),
            };
            let owed = owed & self.such(|one| one.key == read.key);
            self.explanations(read).iter().any(|some| some & owed == owed)
        })
    }

    /// Whether the reads of each session and key have explanations that only grow.
    fn has_chains(&self) -> bool {
        self.reads.iter().all(|last| {
            let own = self
                .reads
                .iter()
                .filter(|one| (one.session, &one.key) == (last.session, &last.key));
            let chains = own.fold(vec![0], |before: Vec<u32>, read| {
                let grows = |some: &u32| before.iter().any(|earlier| some & earlier == *earlier);
                self.explanations(read).into_iter().filter(grows).collect()
            });
            !chains.is_empty()
        })
    }
}

fn lines(history: &History) -> String {
    let line = |one: &Operation| {
        format!("\n@{} {} {}", one.session, Names::Processes.sentence(one), span(one))
    };
    history.operations.iter().map(line).collect()
}

/// Calls `compare` with random histories that have a read. It returns whether the guarantee is
/// violated, and both answers must be frequent.
fn agree(model: &str, compare: impl Fn(&Oracle<'_>, &Evidence<'_>) -> Result<bool, TestCaseError>) {
    let counts = [Cell::new(0), Cell::new(0)];
    let same = TestRunner::new(crate::cases(2_000)).run(&raws(), |raws| {
        let history = history(model, &raws);
        let oracle = Oracle::of(model, &history);
        if !oracle.reads.is_empty() {
            let is_broken = compare(&oracle, &Evidence::of_history(&history, model))?;
            counts[usize::from(is_broken)].update(|count| count + 1);
        }
        Ok(())
    });
    same.unwrap_or_else(|error| panic!("{model}: {error}"));
    assert!(counts.iter().all(|count| count.get() > 15), "{model}: {counts:?}");
}

#[test]
fn the_smallest_bound_is_that_of_trying_every_subset() {
    for model in MODELS {
        agree(model, |oracle, evidence| {
            for code in ["STALE", "DELTA"] {
                let judgement = by_code(code).unwrap().judge(evidence, &bound(2));
                let smallest = oracle.smallest_bound(code);
                prop_assert_eq!(
                    judgement.margin.map(|one| one.observed),
                    smallest,
                    "{} {}",
                    code,
                    lines(evidence.history)
                );
                let holds = smallest.is_some_and(|ns| ns <= 2 * MILLISECOND);
                prop_assert_eq!(judgement.verdict != Verdict::Invalid, holds);
                let is_uncertain = judgement.examined.contains_key(crate::UNCERTAIN_SUMS);
                prop_assert!(judgement.verdict != Verdict::Unknown || is_uncertain);
            }
            Ok(oracle.smallest_bound("STALE").is_some_and(|ns| ns > 0))
        });
    }
}

#[test]
fn session_guarantees_are_those_of_trying_every_subset() {
    let settings = Settings::default().with("order", Setting::Choice("acknowledged".into()));
    for model in MODELS {
        agree(model, |oracle, evidence| {
            let holds =
                |code| by_code(code).unwrap().judge(evidence, &settings).verdict == Verdict::Valid;
            for code in ["RYW", "MW", "WFR"] {
                prop_assert_eq!(
                    holds(code),
                    oracle.keeps(code),
                    "{} {}",
                    code,
                    lines(evidence.history)
                );
            }
            prop_assert!(!holds("MR") || oracle.keeps("MR"), "{}", lines(evidence.history));
            // The value of a counter does not depend on the order that each explanation chooses.
            if model == "counter" {
                let are_ones =
                    oracle.changes.iter().all(|one| matches!(one.argument, Value::Integer(1 | -1)));
                let may_miss = holds("MR") && !are_ones;
                prop_assert!(
                    holds("MR") == oracle.has_chains() || may_miss,
                    "{}",
                    lines(evidence.history)
                );
            }
            Ok(!holds("RYW"))
        });
    }
}

/// Every guarantee that applies, for each type and for plain registers.
#[test]
fn more_clock_error_never_turns_valid_into_invalid() {
    let mended = Cell::new(0);
    let same = TestRunner::new(crate::cases(1_500)).run(&(raws(), 0..5_usize), |(raws, kind)| {
        let model = MODELS[kind.min(3)];
        let mut history = history(model, &raws);
        for read in history.operations.iter_mut().filter(|one| kind == 4 && one.function == "read")
        {
            read.result = read.result.as_list().unwrap().last().cloned().unwrap_or_default();
        }
        let functions: Vec<&str> =
            history.operations.iter().map(|one| one.function.as_str()).collect();
        let needs_facts = |code| crate::profile(code).needs == crate::profile::Needs::Facts;
        let judged = crate::ALL
            .iter()
            .filter(|one| one.applies(model, &functions) && !needs_facts(one.info.code));
        let order =
            Setting::Choice(if raws.len() % 2 == 0 { "acknowledged" } else { "any" }.into());
        let asked: Vec<_> =
            judged.map(|one| (one, bound(2).with("order", order.clone()))).collect();
        let evidence = Evidence::of_history(&history, model);
        let errors_ms = [None, Some(0), Some(1), Some(2), Some(9)];
        let timings = errors_ms.map(|ms| Timing::of(&evidence, ms.map(|ms| ms * MILLISECOND)));
        // Session guarantees that are judged together share the blame, so their verdict is the worst.
        let of_sessions = asked.iter().filter(|(one, _)| crate::is_of_sessions(one.info.code));
        let of_sessions: Vec<_> = of_sessions.cloned().collect();
        for group in asked.chunks(1).chain([&of_sessions[..]]) {
            let worst =
                |timing: &Timing<'_, '_>| timing.judge_together(group).map(|one| one.verdict).max();
            let verdicts = timings.each_ref().map(|timing| worst(timing).unwrap());
            let mut later = verdicts.iter().skip_while(|one| **one != Verdict::Valid);
            let code = group[0].0.info.code;
            prop_assert!(
                later.all(|one| *one != Verdict::Invalid),
                "{code} {verdicts:?} {}",
                lines(&history)
            );
            mended.update(|count| {
                count + u32::from((verdicts[0], verdicts[4]) == (Verdict::Invalid, Verdict::Valid))
            });
        }
        Ok(())
    });
    same.unwrap_or_else(|error| panic!("{error}"));
    assert!(mended.get() > 30, "{mended:?}");
}
