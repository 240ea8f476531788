//! Containers, compared with the general search. The tests of all models compare them with every order.

use proptest::prelude::*;
use wrack_guarantees::sequential::Specification;
use wrack_guarantees::sequential::priority_queue::PriorityQueue;
use wrack_guarantees::sequential::queue::Queue;
use wrack_guarantees::sequential::stack::Stack;
use wrack_history::{Operation, Verdict};

use super::super::GUARANTEE;
use super::super::call::{Answer, Core, Task};
use super::super::explain::explain;
use super::super::search::{SEARCH, by_search as search};
use super::super::shrink::shrink;
use super::super::tests::is_shown;
use super::{Order, decide};
use crate::exhaustive::objects::ALL;
use crate::exhaustive::random::{Random, XorShift};
use crate::support::applied::AppliedOrder;

const STATES_MAX: u64 = 100_000;

/// Compares the decision with the expected one, if that is known, and checks that the shrunk
/// history is still broken. Returns the answer and the name of the procedure.
fn compare<O: Order + Default>(
    random: &Random,
    expect: fn(Specification<'_>, &[Operation]) -> Option<bool>,
) -> Result<(bool, &'static str), TestCaseError> {
    let (specification, operations) = (random.specification(), &random.history.operations);
    let expected = expect(specification, operations);
    let all: Vec<&Operation> = operations.iter().collect();
    let (answer, algorithm) =
        decide::<O>(Task { specification, operations: &all, states_max: STATES_MAX }).unwrap();
    let context = || format!("{algorithm}: {answer:?} of {random:#?}");
    // If stays decide that a history is valid, they also provide an order. Only the search for the
    // other histories can reach its bound.
    let legal = answer == Answer::Linearizable;
    let by_stays = legal && algorithm == O::ALGORITHM;
    let may_be_cut_short = !by_stays && operations.len() >= 10;
    let walked_max = if may_be_cut_short { STATES_MAX / 10 } else { STATES_MAX };
    let shown = is_shown(specification, &all, walked_max);
    let agrees = shown.map_or(may_be_cut_short, |shown| shown == legal);
    prop_assert!(agrees || matches!(answer, Answer::Unknown(_)), "an order of {}", context());
    if let Some(expected) = expected {
        let right = match answer {
            Answer::Linearizable => expected,
            Answer::Contradiction(_) => !expected,
            Answer::Unknown(_) => false,
        };
        prop_assert!(right, "{}", context());
    }
    if let Answer::Contradiction(core) = &answer {
        let small = shrink(specification, &all, core);
        let (anomaly, conflict) =
            explain(crate::Names::Processes, &all, &small, &AppliedOrder::of(&[]));
        let is_listed = |exhibit: &wrack_history::Exhibit| matches!(exhibit, wrack_history::Exhibit::Operation(id) if anomaly.operations.contains(id));
        prop_assert!(conflict.offending.as_ref().is_some_and(is_listed), "{:?}", anomaly);
        let small = small.operations;
        prop_assert!(expect(specification, &small) != Some(true), "{small:#?} of {}", context());
        let whole = Core::Among((0..small.len() as u32).collect());
        let again = shrink(specification, &small.iter().collect::<Vec<_>>(), &whole);
        prop_assert_eq!(&again.operations, &small, "it can be smaller still");
    }
    Ok((legal, algorithm))
}

/// A history of `count` operations on the container of this model.
fn random<O: Order>(count: u64, dice: &mut XorShift) -> Random {
    let object = ALL.iter().find(|object| object.model == O::ABOUT.name);
    Random::of(object.expect("every model has one"), count, dice)
}

fn by_search<O: Order + Default>(dice: &mut XorShift) -> Result<(bool, &str), TestCaseError> {
    let count = 10 + dice.below(30);
    compare::<O>(&random::<O>(count, dice), |specification, operations| {
        let all: Vec<&Operation> = operations.iter().collect();
        let task = Task { specification, operations: &all, states_max: STATES_MAX };
        let (model, calls) = task.compile::<O>().unwrap();
        match search(&model, &calls, STATES_MAX).0 {
            Answer::Linearizable => Some(true),
            Answer::Contradiction(_) => Some(false),
            Answer::Unknown(_) => None,
        }
    })
}

/// Unique values, and results from an object; at most one operation in 16 is indeterminate.
fn by_stays<O: Order + Default>(dice: &mut XorShift) -> Result<(bool, &str), TestCaseError> {
    let count = 100 + dice.below(150);
    let mut drawn = (0..).map(|_| random::<O>(count, dice));
    let mut random = drawn.find(|one| one.is_true && one.style.unique).expect("there is one");
    let mut left = count / 16;
    random.history.operations.retain(|one| {
        let kept = !one.is_info() || left > 0;
        left -= u64::from(kept && one.is_info());
        kept
    });
    compare::<O>(&random, |_, _| None)
}

proptest! {
    #![proptest_config(crate::cases(300))]

    #[test]
    fn larger_containers_are_judged_as_by_the_search(seed in any::<u64>()) {
        let mut dice = XorShift::new(seed);
        by_search::<Queue>(&mut dice)?;
        by_search::<Stack>(&mut dice)?;
        by_search::<PriorityQueue>(&mut dice)?;
    }

    #[test]
    fn a_long_history_that_is_decided_by_stays_has_an_order(seed in any::<u64>()) {
        let mut dice = XorShift::new(seed);
        by_stays::<Queue>(&mut dice)?;
        by_stays::<Stack>(&mut dice)?;
        by_stays::<PriorityQueue>(&mut dice)?;
    }
}

#[test]
fn the_random_histories_are_valid_and_invalid_and_decided_in_every_way() {
    for judge in [by_search::<Queue>, by_search::<Stack>, by_search::<PriorityQueue>] {
        let mut dice = XorShift::new(0);
        let (mut valid, mut searched) = (0, 0);
        for _ in 0..12 {
            let (legal, algorithm) = judge(&mut dice).unwrap();
            valid += u32::from(legal);
            searched += u32::from(algorithm == SEARCH);
        }
        assert!((1..12).contains(&valid), "{valid} of 12 are valid");
        assert!((1..12).contains(&searched), "{searched} of 12 need the search");
    }
}

fn check_story(model: &str, history: &str, story: &str) {
    GUARANTEE.on(model, history).rejects(story);
}

#[test]
fn what_comes_out_went_in_once_and_before() {
    check_story(
        "queue",
        "p1 enqueue q 1 10..20
         p2 dequeue q - 30..40 7",
        "Unexpected element: process 2's dequeue(q) returned 7, but no client inserted 7",
    );
    check_story(
        "stack",
        "p1 pop  s - 10..20 7
         p2 push s 7 30..40",
        "Unexpected element: process 1's pop(s) returned 7, but push(7) did not begin until \
         later, at 0.030 s",
    );
    check_story(
        "priority-queue",
        "p1 insert     h 7 10..15 fail
         p2 delete-min h - 30..40 7",
        "Unexpected element: process 2's delete-min(h) returned 7, but insert(7) had failed",
    );
    check_story(
        "queue",
        "p1 enqueue q 7 10..20
         p2 dequeue q - 30..40 7
         p3 dequeue q - 30..41 7",
        "Duplicate delivery: 7 in q was returned to process 2 and again to process 3. Proof: \
         enqueue(7) is its only insertion",
    );
}

#[test]
fn nothing_is_found_only_where_nothing_is_inside() {
    let overlapping = "p1 enqueue q 1 10..20
                       p2 enqueue q 2 30..40
                       p3 dequeue q - 45..60 1
                       p4 dequeue q - 70..80 2";
    let found_nothing = |from, to| format!("{overlapping}\n p5 dequeue q - {from}..{to}");
    GUARANTEE.on("queue", &found_nothing(15, 50)).accepts();
    GUARANTEE.on("queue", &found_nothing(25, 44)).rejects(
        "Skipped element: process 5's dequeue(q) returned nothing, but enqueue(1) had already \
         completed, and dequeue did not begin until later, at 0.045 s",
    );
    GUARANTEE.on("queue", &found_nothing(25, 65)).rejects(
        "Skipped element: process 5's dequeue(q) returned nothing, but something was present the \
         whole time. Proof: 1 from 0.020 s to 0.045 s and 2 from 0.040 s to 0.070 s",
    );
    check_story(
        "stack",
        "p1 push s 1 10..20
         p2 pop  s - 30..40",
        "Skipped element: process 2's pop(s) returned nothing, but push(1) had already completed, \
         and no client had removed 1",
    );
}

#[test]
fn a_queue_keeps_turns() {
    let enqueued = "p1 enqueue q 1 10..20
                    p2 enqueue q 2 21..30";
    let both = |first, second| format!("{enqueued}\n{first}\n{second}");
    let (early, late) = ("p3 dequeue q - 40..50 2", "p4 dequeue q - 51..60 1");
    GUARANTEE.on("queue", &both(early, "p4 dequeue q - 49..60 1")).accepts();
    GUARANTEE.on("queue", &both(early, late)).rejects(
        "Wrong order: process 3's dequeue(q) returned 2 while 1 was still ahead of it in the \
         queue. Proof: enqueue(1) had completed before enqueue(2) began, but 2 was removed before \
         dequeue began",
    );
    GUARANTEE.on("queue", &both(early, "")).rejects(
        "Wrong order: process 3's dequeue(q) returned 2 while 1 was still ahead of it in the \
         queue. Proof: enqueue(1) had completed before enqueue(2) began, but 2 was removed and no \
         client removed 1",
    );
    GUARANTEE.on("queue", &both(early, "p4 dequeue q - 35..?")).accepts();
    let too_late = GUARANTEE.on("queue", &both(early, "p4 dequeue q - 55..?")).judge();
    assert_eq!(too_late.verdict, Verdict::Invalid);
}

#[test]
fn a_stack_gives_what_lies_on_top() {
    let pushed = "p1 push s 1 10..20
                  p2 push s 2 21..30
                  p3 pop  s - 31..40 1";
    check_story(
        "stack",
        pushed,
        "Wrong order: process 3's pop(s) returned 1 while 2 was on top of the stack. Proof: \
         push(2) had already completed, after push(1), and no client had removed 2",
    );
    let popped = format!("{pushed}\n p4 pop s - 35..45 2");
    GUARANTEE.on("stack", &popped).accepts();
}

/// ```text
/// 1  |-push-|         |-------pop-------|
/// 2           |-push-|            |---------pop---------|
/// 3                      |-push-|                  |-pop-|
/// ```
#[test]
fn a_stack_without_a_gap_has_one_bottom() {
    let three = |first: &str| {
        format!(
            "p1 push s 1 10..20
             p2 push s 2 {first}..25
             p3 push s 3 28..40
             p4 pop  s - 30..50 1
             p5 pop  s - 45..65 2
             p6 pop  s - 60..70 3"
        )
    };
    GUARANTEE.on("stack", &three("15")).accepts();
    check_story(
        "stack",
        &three("22"),
        "Wrong order: elements left the stack in an order that is not last in, first out. Proof: \
         the stack was never empty: 1 from 0.020 s to 0.030 s, 2 from 0.025 s to 0.045 s and 3 \
         from 0.040 s to 0.060 s; but none of these was pushed before and popped after all \
         others, so none of them can have been at the bottom",
    );
}

#[test]
fn a_priority_queue_gives_the_smallest() {
    check_story(
        "priority-queue",
        "p1 insert     h 2 10..20
         p2 insert     h 5 10..20
         p3 delete-min h - 30..40 5
         p3 delete-min h - 41..50 2",
        "Skipped element: process 3's delete-min(h) returned 5, but insert(2) had already \
         completed, and delete-min did not begin until later, at 0.041 s",
    );
}
