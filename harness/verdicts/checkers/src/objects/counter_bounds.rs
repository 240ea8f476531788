//! SUM: each read of a counter lies between the smallest and the largest sum that the adds allow.
//!
//! Valid: the read overlaps the second add, and may include it or not.
//! ```text
//! p1  |- add 1 -|  |--- add 2 ---|
//! p2                 |- read 1 -|
//! ```
//! Invalid, because 1 was acknowledged before the read began:
//! ```text
//! p1  |- add 1 -|
//! p2               |- read 0 -|
//! ```
//! This is necessary for linearizability, but not sufficient, because reads are not compared with
//! each other.
//!
//! Source: Jepsen's `counter` checker, here also for negative adds. Settled reads judge counters
//! like `g-counter` and `pn-counter` of Maelstrom.

use wrack_guarantees::sequential::counter::adds;
use wrack_history::catalogue::{GuaranteeInfo, ParameterInfo};
use wrack_history::{Anomaly, Conflict, Judgement, Operation, Outcome, Settings};

use crate::explanation::{Wording, wrong_counter};
use crate::support::anomaly::anomaly_of;
use crate::support::final_reads::settled_reads;
use crate::support::tally::{KeepFirst, Sizes, Tally};
use crate::{ANOMALIES_MAX, Evidence, Guarantee, Judge, Names};

pub(crate) const GUARANTEE: Guarantee = Guarantee {
    info: &GuaranteeInfo {
        code: "SUM",
        name: "counter bounds",
        doc: "A read of a counter includes every add that was acknowledged before it, and no add \
              that was invoked after it completed.\n\n\
              Adds that overlap the read, or whose outcome is unknown, may be included or not. So \
              the value lies between the smallest and the largest possible sum. For a counter that \
              only promises to converge, set `reads = \"settled\"`: then only the last read of \
              each process counts, if it began after all changes had completed.\n\n\
              Typical causes of a violation: a lost update; a retried add that is applied twice; a \
              negative add to a counter that can only grow.",
        parameters: &[ParameterInfo::choice(
            "reads",
            &["all", "settled"],
            "all",
            "Reads to check: all of them, or only the settled ones.",
        )],
    },
    judge: Judge::Evidence(judge),
};

fn judge(evidence: &Evidence<'_>, settings: &Settings) -> Judgement {
    let mut judgement = Judgement::new(GUARANTEE.info.code);
    let reads = settings.choice("reads").expect("it has a default");
    let settled = settled_reads(evidence);
    let initial = i128::from(evidence.initial.as_integer().unwrap_or(0));
    let (mut tally, mut sizes) =
        (Tally::default(), Sizes::new("distance from what is possible", "adds"));
    let names = evidence.names();
    let mut wrong = 0;
    for (&key, operations) in evidence.by_key() {
        let settled = settled.get(key).map(Vec::as_slice).unwrap_or_default();
        let counts =
            |read: &Operation| reads == "all" || settled.iter().any(|one| one.id == read.id);
        for Bounds { read, least, most } in bounds(operations, initial) {
            if !counts(read) {
                continue;
            }
            judgement.examine("reads", 1);
            let found = if read.result.is_nil() { Some(0) } else { read.result.as_integer() };
            let Some(found) = found.map(i128::from) else {
                judgement.doubt(format!("{} did not return an integer", names.noun(read)));
                continue;
            };
            let distance = (least - found).max(found - most).max(0);
            tally.look(read, distance > 0);
            sizes.record(read, u64::try_from(distance).unwrap_or(u64::MAX));
            wrong += u64::from(distance > 0);
            if distance > 0 {
                // The search takes linear time, so it is left out once the list of anomalies is full of earlier ones.
                let is_listed = judgement
                    .anomalies
                    .get(ANOMALIES_MAX - 1)
                    .is_none_or(|last| last.at_ns > Some(read.complete.ns));
                let sum = read.result.as_integer().unwrap_or(0);
                let missed = if is_listed && found < least {
                    evidence.applied().missed_increment(operations, read, sum)
                } else {
                    None
                };
                judgement.keep_first(
                    anomaly(names, Bounds { read, least, most }, found),
                    Conflict::new(read, missed),
                );
            }
        }
    }
    if judgement.examined.is_empty() {
        judgement.doubt(format!("there are no reads to check (reads = {reads})"));
    }
    judgement.observed = Some(format!("{wrong} impossible reads"));
    sizes.tell(&mut judgement);
    tally.tell(&mut judgement);
    judgement
}

fn anomaly(names: Names<'_>, Bounds { read, least, most }: Bounds<'_>, found: i128) -> Anomaly {
    let range = match least == most {
        true => least.to_string(),
        false => format!("{least} to {most}"),
    };
    let statement = format!("{}, expected {range}", names.told(read));
    anomaly_of(read, Wording::new(wrong_counter(found, most), statement))
}

/// The smallest and the largest value that a read may return.
struct Bounds<'a> {
    read: &'a Operation,
    least: i128,
    most: i128,
}

/// Sums of negative and of positive adds.
#[derive(Clone, Copy, Default)]
struct Sums {
    negative: i128,
    positive: i128,
}

impl Sums {
    fn add(&mut self, delta: i64) {
        let sum = if delta < 0 { &mut self.negative } else { &mut self.positive };
        *sum += i128::from(delta);
    }
}

/// The bounds of every ok read, in order of completion.
///
/// One pass over the events. Certain adds are counted when the read is invoked, possible ones when
/// it completes. A possible negative add lowers the smallest sum, whether it is certain or not.
fn bounds<'a>(operations: &[&'a Operation], initial: i128) -> Vec<Bounds<'a>> {
    let happened = operations.iter().copied().filter(|one| one.outcome != Outcome::Fail);
    let mut events: Vec<(u64, bool, usize, &Operation)> = Vec::new();
    for (number, operation) in happened.enumerate() {
        events.push((operation.invoke.index, false, number, operation));
        if operation.is_ok() {
            events.push((operation.complete.index, true, number, operation));
        }
    }
    events.sort_unstable_by_key(|(index, completes, number, _)| (*index, *completes, *number));
    let mut certain_before = vec![Sums::default(); events.len()];
    let (mut possible, mut certain) = (Sums::default(), Sums::default());
    let mut bounds = Vec::new();
    for (_, completes, number, operation) in events {
        let delta = adds(&operation.function).then(|| operation.argument.as_integer());
        match (delta.flatten(), completes) {
            (Some(delta), false) => possible.add(delta),
            (Some(delta), true) => certain.add(delta),
            (None, false) => certain_before[number] = certain,
            (None, true) if operation.function == "read" => bounds.push(Bounds {
                read: operation,
                least: initial + certain_before[number].positive + possible.negative,
                most: initial + certain_before[number].negative + possible.positive,
            }),
            (None, true) => (),
        }
    }
    bounds
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wrack_history::{Outcome, Setting, Settings};

    use super::{GUARANTEE, bounds};
    use crate::support::story::history;

    #[test]
    fn a_read_finds_what_was_acknowledged_and_may_find_what_overlaps_it() {
        let history = "p1 add  k 1  10..20
                       p2 add  k 2  30..?
                       p3 read k -  15..16 1
                       p3 read k -  25..26 1
                       p3 read k -  35..36 3
                       p4 add  k -5 40..50
                       p3 read k -  45..46 -4
                       p3 read k -  55..56 -2";
        GUARANTEE.on("counter", history).accepts();
        let started = "p1 add k 1 10..20\n p3 read k - 25..26 8";
        GUARANTEE.on("counter", started).initial(7.into()).accepts();
    }

    #[test]
    fn a_read_below_the_acknowledged_or_above_the_invoked_adds_is_an_anomaly() {
        let rejected = |read: i64, why: &str| {
            let history = format!(
                "p1 add  k 1 10..20
                 p2 add  k 2 30..?
                 p2 add  k 9 31..33 fail
                 p3 read k - 35..36 {read}"
            );
            let side = if read == 0 { "low" } else { "high" };
            let explanation =
                format!("Counter too {side}: process 3 read k = {read} at 0.036 s, {why}");
            GUARANTEE.on("counter", &history).rejects(&explanation);
        };
        rejected(0, "expected 1 to 3");
        rejected(4, "expected 1 to 3");
    }

    #[test]
    fn a_counter_that_only_converges_is_judged_when_it_has_settled() {
        let history = "p1 add  k 1 10..20
                       p2 read k - 25..26 0
                       p2 read k - 35..36 1
                       p3 read k - 35..36 1";
        let settled = Settings::default().with("reads", Setting::Choice("settled".into()));
        GUARANTEE.on("counter", history).settings(settled).accepts();
        GUARANTEE
            .on("counter", history)
            .rejects("Counter too low: process 2 read k = 0 at 0.026 s, expected 1");
    }

    proptest! {
        #![proptest_config(crate::cases(4_000))]

        /// Tries every subset of the adds that may have taken effect.
        #[test]
        fn the_sweep_finds_the_least_and_the_greatest_sum_of_all_subsets(
            adds in prop::collection::vec((-3..4i64, 0..30u64, 0..20u64, 0..3u8), 0..6),
            reads in prop::collection::vec((0..40u64, 0..20u64), 1..4),
        ) {
            let mut text = String::new();
            for (process, (delta, begin, length, outcome)) in (1..).zip(&adds) {
                let outcome = ["", "info", "fail"][usize::from(*outcome)];
                let end = begin + length + 1;
                text += &format!("p{process} add k {delta} {begin}..{end} {outcome}\n");
            }
            for (process, (begin, length)) in (20..).zip(&reads) {
                text += &format!("p{process} read k - {begin}..{} 0\n", begin + length + 1);
            }
            let history = history(&text);
            let operations: Vec<_> = history.operations.iter().collect();
            for found in bounds(&operations, 0) {
                let adds: Vec<_> = operations
                    .iter()
                    .filter(|add| add.function == "add" && add.outcome != Outcome::Fail)
                    .filter(|add| !found.read.precedes(add))
                    .collect();
                let sums = (0..1u32 << adds.len()).filter_map(|chosen| {
                    let mut sum = 0;
                    for (bit, add) in adds.iter().enumerate() {
                        let is_chosen = chosen >> bit & 1 == 1;
                        if !is_chosen && add.precedes(found.read) {
                            return None;
                        }
                        sum += i128::from(is_chosen) * i128::from(add.argument.as_integer().unwrap());
                    }
                    Some(sum)
                });
                let sums: Vec<i128> = sums.collect();
                prop_assert_eq!(Some(&found.least), sums.iter().min());
                prop_assert_eq!(Some(&found.most), sums.iter().max());
            }
        }
    }

    #[test]
    fn many_low_reads_do_not_hide_a_high_one() {
        let read = |ms| format!("p2 read k - {ms}0..{ms}1 {}", if ms == 20 { 2 } else { 0 });
        let reads = Vec::from_iter((1..30).map(read)).join("\n");
        let judgement = GUARANTEE.on("counter", &format!("p1 add k 1 1..2\n{reads}")).judge();
        assert_eq!(judgement.anomalies.iter().position(crate::explanation::is_excess), Some(9));
    }
}
