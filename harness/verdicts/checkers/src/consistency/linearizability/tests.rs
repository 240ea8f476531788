//! Histories that are and are not linearizable, and a comparison of all procedures.

mod caps;
mod objects;
mod register;

use proptest::prelude::*;
use wrack_guarantees::sequential::{Model, Specification};
use wrack_history::{Operation, Value, Verdict};
use wrack_sim::workloads::generated::{Kind, Shape, generate};

use super::call::Answer;
use super::search::{Hints, Stage};
use super::walk::{End, NoGuide};
use super::{GUARANTEE, decide};
use crate::exhaustive::objects::ALL;
use crate::exhaustive::random::{Random, XorShift, every_order};
use crate::support::applied::AppliedOrder;
use crate::support::story::{history, value};

#[test]
fn a_read_may_see_a_write_that_it_overlaps_or_not() {
    let history = "p1 write k 1  10..30
                   p2 read  k -  12..20 1
                   p3 read  k -  22..28 1
                   p4 read  k -  11..19";
    GUARANTEE.on("register", history).accepts();
}

#[test]
fn a_read_of_what_was_overwritten_before_it_began_is_stale() {
    let history = "p1 write k1 4  10..20
                   p1 write k1 5  11..12
                   p2 write k1 7  30..40
                   p9 write k2 7  30..40
                   p4 read  k1 -  45..50 7
                   p3 read  k1 -  51..60 4";
    GUARANTEE.on("register", history).rejects(
        "Stale read: process 3 read k1 = 4 after it had been overwritten with 7. Proof: process 3 \
         read k1 = 4 at 0.060 s, but write(7) by process 2 had overwritten 4 at 0.040 s",
    );
}

/// The cas did not overwrite the value that was read, but a later one.
#[test]
fn a_cas_that_found_a_newer_value_shows_that_a_read_is_stale() {
    let history = "p1 write k 23    10..?
                   p2 cas   k [23,35] 30..40 true
                   p3 read  k -     51..60";
    GUARANTEE.on("cas-register", history).rejects(
        "Stale read: process 3 read k = nil after it had been set to 35. Proof: process 3 read k \
         = nil at 0.060 s, but cas(23, 35) by process 2 had already replaced 23 at \
         0.040 s",
    );
}

#[test]
fn a_counterexample_shows_operations_as_their_clients_invoked_them() {
    let steps = |model, text| {
        let judgement = GUARANTEE.on(model, text).judge();
        let steps = &judgement.anomalies[0].counterexample.as_ref().unwrap().operations;
        steps.iter().map(|step| step.text.to_string()).collect::<Vec<_>>()
    };
    let stale = "p1 write k 1 10..20
                 p1 cas k [1,2] 30..40 true
                 p1 write k 3 50..60
                 p2 read k - 70..80 2";
    let cas = "process 1's cas(1, 2) on k succeeded (0.030 s to 0.040 s), of which only the new \
        value 2 matters here";
    assert_eq!(steps("cas-register", stale)[0], cas);
    let missed = "p1 add k 1 10..20
                  p1 add k 2 30..40
                  p1 add k 3 50..60
                  p2 read k - 70..80 [1,3]";
    let read = "process 2 read k = [1, 3] (0.070 s to 0.080 s), of which only [] matters here";
    assert_eq!(steps("g-set", missed)[1], read);
}

#[test]
fn only_recorded_effects_show_which_of_two_reads_is_stale() {
    let history = "p1 write k 1  10..20
                   p2 write k 2  12..22
                   p3 read  k -  30..35 1
                   p3 read  k -  40..45 2";
    let case = || GUARANTEE.on("register", history);
    case().rejects(
        "Conflicting reads: process 3 read k = 1 and then process 3 read k = 2, although write(2) had \
         completed before both. Proof: they ended at 0.035 s and 0.045 s; one of them found a stale \
         value, but the history does not show whether 1 or 2 was written last",
);
    let first_is_stale = case().facts(crate::support::story::effects("k", &[(0, 1, 1), (1, 2, 2)]));
    first_is_stale.rejects(
        "Stale read: process 3 read k = 1 after it had been overwritten with 2. Proof: process 3 read \
         k = 1 at 0.035 s, but the nodes had applied write(2) by process 2 after the write of 1, and \
         it had completed at 0.022 s",
);
    assert_eq!(first_is_stale.judge().anomalies[0].at_ns, Some(35_000_000));
    case().facts(crate::support::story::effects("k", &[(1, 2, 1), (0, 1, 2)])).rejects(
        "Stale read: process 3 read k = 2 after process 3 had already seen the newer value 1. Proof: \
         process 3 read k = 2 at 0.045 s, but the newer value was returned at 0.035 s",
);
}

#[test]
fn a_read_never_goes_back() {
    let history = "p1 write k 1  10..20
                   p2 write k 2  30..?
                   p3 read  k -  31..35 2
                   p4 read  k -  36..40 1";
    GUARANTEE.on("register", history).rejects(
        "Stale read: process 4 read k = 1 after process 3 had already seen the newer value 2. \
         Proof: process 4 read k = 1 at 0.040 s, but the newer value was returned at 0.035 s",
    );
}

#[test]
fn a_read_returns_a_value_that_was_written_before() {
    GUARANTEE
        .on("register", "p1 read k - 10..20 9")
        .rejects("Unwritten value: process 1 read k = 9, but no client wrote 9 there");
    let history = "p1 write k 9 1..5 fail
                   p2 read k - 10..20 9";
    GUARANTEE
        .on("register", history)
        .rejects("Unwritten value: process 2 read k = 9, but write(9) had failed");
    let history = "p1 cas k [8,9] 1..5 false
                   p2 read k - 10..20 9";
    GUARANTEE
        .on("cas-register", history)
        .rejects("Unwritten value: process 2 read k = 9, but cas(8, 9) had been refused");
    let history = "p2 read k - 10..20 9
                   p1 write k 9 21..25";
    GUARANTEE.on("register", history).rejects(
        "Read from the future: process 2 read k = 9, but write(9) did not begin until later, at \
         0.021 s",
    );
}

#[test]
fn two_cas_from_one_value_are_a_lost_update() {
    let history = "p1 write k 1     10..20
                   p2 cas   k [1,2] 21..30 true
                   p3 cas   k [1,3] 22..31 true";
    GUARANTEE.on("cas-register", history).rejects(
        "Lost update: cas(1, 2) and cas(1, 3) on k both succeeded. Proof: both replaced 1, but \
         write(1) is the only operation that wrote it",
    );
}

#[test]
fn a_refused_cas_found_another_value() {
    let refused = "p1 write k 1     10..20
                   p3 cas   k [1,3] 22..31 false";
    GUARANTEE.on("cas-register", refused).rejects(
        "Wrongly refused: process 3's cas(1, 3) on k was refused, although the value was 1. \
         Proof: write(1) by process 1 had completed at 0.020 s, and no other write could have \
         come in between",
    );
    let doubtful = format!("{refused}\n p2 write k 5 21..?");
    GUARANTEE.on("cas-register", &doubtful).accepts();
}

#[test]
fn a_pending_write_is_absorbed_by_a_later_write_but_never_by_a_cas() {
    let history = "p1 write k 1     10..20
                   p2 write k 5     11..50
                   p3 cas   k [1,2] 21..30 true
                   p4 read  k -     51..60 2";
    GUARANTEE.on("cas-register", history).accepts();
    let history = "p1 write k 1     10..20
                   p4 read  k -     21..22 1
                   p2 write k 5     23..50
                   p3 cas   k [1,2] 24..30 true
                   p4 read  k -     51..60 2";
    GUARANTEE.on("cas-register", history).rejects(
        "Not linearizable: process 4 read k = 2, which no order of the operations can explain. \
         Proof: no order of these 4 operations is legal: process 1 wrote k = 1 (0.010 s to 0.020 \
         s); process 2 wrote k = 5 (0.023 s to 0.050 s); process 3's cas(1, 2) on k succeeded \
         (0.024 s to 0.030 s); process 4 read k = 2 (0.051 s to 0.060 s)",
    );
}

#[test]
fn a_set_read_finds_what_had_been_added() {
    let history = "p1 add  k 1 10..20
                   p2 add  k 2 15..?
                   p3 read k - 30..40 [1]
                   p3 read k - 41..42 [2,1]";
    GUARANTEE.on("set", history).accepts();
    let history = "p1 add  k 1 10..20
                   p2 add  k 2 15..16
                   p3 read k - 30..40 [1]";
    GUARANTEE.on("set", history).rejects(
        "Stale read: process 3's read of k did not find 2, although add(2) had already completed",
    );
    let history = "p1 add  k 1 10..20
                   p2 read k - 30..40 [1,1]";
    GUARANTEE.on("set", history).rejects("Duplicate element: process 2's read of k found 1 twice");
    let history = "p1 add  k 1 10..50
                   p2 add  k 2 10..50
                   p3 read k - 30..40 [1]
                   p4 read k - 30..40 [2]";
    GUARANTEE.on("set", history).rejects(
        "Conflicting reads: process 3's read of k found 1 without 2, but process 4 found 2 \
         without 1",
    );
}

#[test]
fn an_element_is_present_until_a_client_removes_it() {
    let history = |contains: &str| {
        format!(
            "p1 add      k 1 10..20 true
             p2 add      k 2 10..20 true
             p3 remove   k 1 30..40 true
             p1 add      k 1 50..60 true
             p2 remove   k 1 62..80 true
             p3 contains k 2 90..99 true
             p4 contains k 1 {contains}"
        )
    };
    GUARANTEE.on("set", &history("70..85 true")).accepts();
    GUARANTEE.on("set", &history("70..85 false")).accepts();
    GUARANTEE.on("set", &history("90..95 true")).rejects(
        "Wrong set membership: process 4 found 1 in k, although remove(1) had already completed \
         and no client had added it since",
    );
    let history = "p1 add k 1 10..20 true
                   p2 add k 1 15..25 true";
    GUARANTEE.on("set", history).rejects(
        "Not linearizable: process 2's add(1) on k returned true, which no order of the \
         operations can explain. Proof: no order of these 2 operations is legal: process 1's \
         add(1) on k returned true (0.010 s to 0.020 s); process 2's add(1) on k returned true \
         (0.015 s to 0.025 s)",
    );
    GUARANTEE.on("set", "p1 remove k 1 10..20 true").rejects(
        "Wrong set membership: process 1's remove(1) on k returned true, although 1 was not there \
         initially and no client had added it since",
    );
}

#[test]
fn a_set_may_start_with_elements() {
    let judge = |history| GUARANTEE.on("set", history).initial(value("[1,2]")).judge().verdict;
    assert_eq!(judge("p1 read k - 10..20 [1,2]"), Verdict::Valid);
    assert_eq!(judge("p1 read k - 10..20 [2]"), Verdict::Invalid);
    assert_eq!(judge("p1 add k 3 10..20\n p2 read k - 10..30 [2,1,3]"), Verdict::Valid);
    assert_eq!(judge("p1 add k 3 10..20\n p2 read k - 10..30 [3]"), Verdict::Invalid);
    assert_eq!(judge("p1 contains k 1 10..20 true\n p1 add k 2 10..30 false"), Verdict::Valid);
    assert_eq!(judge("p1 add k 2 10..30 true"), Verdict::Invalid);
    assert_eq!(judge("p1 add k 2 10..30\n p1 contains k 1 10..20 false"), Verdict::Invalid);
}

#[test]
fn a_counter_loses_no_add() {
    let history = "p1 add  k 1 10..20 1
                   p2 add  k 2 15..30 3
                   p3 add  k 5 16..?
                   p4 read k - 40..50 8";
    GUARANTEE.on("counter", history).accepts();
    let history = "p1 add  k 1 10..20 1
                   p2 add  k 1 15..30 1
                   p3 add  k 5 16..?";
    GUARANTEE.on("counter", history).rejects(
        "Lost update: process 1's add(1) on k returned 1 and process 2's add(1) on k returned 1, \
         so both started from 0",
    );
    let history = "p1 add  k 1 10..20
                   p2 add  k 1 15..30
                   p3 read k - 40..50 1";
    GUARANTEE.on("counter", history).rejects(
        "Counter too low: process 3 read k = 1, but the result should have been at least 2. Proof: 2 \
         increments totalling 2 had already completed",
    );
}

#[test]
fn what_the_model_cannot_read_is_unknown() {
    GUARANTEE
        .on("register", "p1 push k 1 10..20")
        .doubts("operation 0: the model register has no function \"push\"");
    GUARANTEE
        .on("abacus", "p1 push k 1 10..20")
        .doubts("there is no model \"abacus\": see `wrack list models`");
    GUARANTEE
        .on("register", "p1 cas k [1,2] 10..20 true")
        .doubts("operation 0: the model register has no function \"cas\"");
}

/// Compares every decision on a history with the reference.
fn decide_like_the_reference(random: &Random) -> Result<(), TestCaseError> {
    let (specification, operations) = (random.specification(), &random.history.operations);
    let (model, expected) = (random.model, random.compare());
    let all: Vec<&Operation> = operations.iter().collect();
    let (answer, algorithm) = decide(specification, &all, 1_000_000).unwrap();
    let context = || format!("{algorithm}: {answer:?} of {operations:#?}");
    match &answer {
        Answer::Linearizable => prop_assert!(expected, "{}", context()),
        Answer::Unknown(_) => prop_assert!(false, "{}", context()),
        Answer::Contradiction(core) => {
            prop_assert!(!expected, "{}", context());
            let small = super::shrink::shrink(specification, &all, core);
            prop_assert!(!every_order(small.specification, &small.operations), "{small:#?}");
            let (anomaly, conflict) = super::explain::explain(
                crate::Names::Processes,
                &all,
                &small,
                &AppliedOrder::of(&[]),
            );
            let is_listed = |exhibit: &wrack_history::Exhibit| matches!(exhibit, wrack_history::Exhibit::Operation(id) if anomaly.operations.contains(id));
            prop_assert!(conflict.offending.as_ref().is_some_and(is_listed), "{:?}", anomaly);
            if let Some(paper) = anomaly.counterexample {
                prop_assert!(!paper.blocked.is_empty(), "{paper:#?}");
            }
        }
    }
    prop_assert_eq!(
        is_shown(specification, &all, 1_000_000),
        Some(expected),
        "an order of {:#?}",
        operations
    );
    for (stage, end) in every_walk(specification, &all) {
        // If the order changes the state, few indeterminate operations cause many configurations.
        if (stage, end) == (Stage::Quick, End::Exhausted) && !FEW_STATES.contains(&model) {
            continue;
        }
        check_walk(stage, end, expected).map_err(|error| {
            TestCaseError::fail(format!("{stage:?} {error} of {operations:#?}"))
        })?;
    }
    if ["register", "cas-register"].contains(&model) && random.initial.is_nil() {
        for (stage, end) in super::register::every_walk(&all).unwrap_or_default() {
            check_walk(stage, end, expected).map_err(|error| {
                TestCaseError::fail(format!("reduced: {stage:?} {error} of {operations:#?}"))
            })?;
        }
    }
    Ok(())
}

/// Whether the search for an order succeeds and the order is legal; `None` if it reached its bound.
pub(super) fn is_shown(
    specification: Specification<'_>,
    operations: &[&Operation],
    states_max: u64,
) -> Option<bool> {
    match super::witness::witness_of(specification, operations, states_max) {
        Ok(order) => Some(is_legal(specification, operations, order)),
        Err(why) => (!why.contains("within")).then_some(false),
    }
}

/// Whether an order, given by the ids of operations, proves the history linearizable.
fn is_legal(specification: Specification<'_>, operations: &[&Operation], order: Vec<u64>) -> bool {
    let mut model = specification.any().unwrap();
    let calls = super::call::calls(&mut model, operations).unwrap();
    let mut left: Vec<u32> = (0..calls.len() as u32).collect();
    let (mut state, mut latest) = (model.initial(), 0);
    for id in order {
        let is_of = |call: &u32| operations[calls[*call as usize].operation as usize].id == id;
        let place = left.iter().position(is_of).expect("each operation stands there once");
        let call = &calls[left.remove(place) as usize];
        assert!(latest < call.complete, "{call:?} comes too late");
        latest = latest.max(call.invoke);
        state = model.step(&state, &call.step).expect("a legal step");
    }
    assert!(left.iter().all(|call| !calls[*call as usize].required), "{left:?} are left out");
    true
}

/// Models with few states, even if operations take effect more than once.
const FEW_STATES: [&str; 6] =
    ["cas-register", "g-set", "multi-register", "mutex", "register", "set"];

/// Runs every kind of search without additional knowledge about the model.
fn every_walk(specification: Specification<'_>, operations: &[&Operation]) -> Vec<(Stage, End)> {
    let mut model = specification.any().unwrap();
    let calls = super::call::calls(&mut model, operations).unwrap();
    let few_states = FEW_STATES.contains(&specification.model);
    let hints = Hints { guide: &NoGuide, few_states };
    super::search::ends(&model, &calls, &hints)
}

/// Checks the result of a search. Only the reusing one may reach the end of an invalid history.
fn check_walk(stage: Stage, end: End, expected: bool) -> Result<(), String> {
    let right = match (stage, end) {
        (Stage::Quick | Stage::Wide, End::Exhausted) => false,
        (_, End::Exhausted) => true,
        (Stage::Reusing, End::Reached) => true,
        (_, End::Reached) => expected,
        (_, End::Stuck(_)) => !expected,
    };
    if right { Ok(()) } else { Err(format!("ends with {end:?}")) }
}

proptest! {
    #![proptest_config(crate::cases(12_000))]

    #[test]
    fn every_decision_is_that_of_a_search_that_tries_every_order(
        object in 0..ALL.len(),
        seed in any::<u64>(),
    ) {
        decide_like_the_reference(&Random::new(&ALL[object], &mut XorShift::new(seed)))?;
    }
}

proptest! {
    #![proptest_config(crate::cases(3_000))]

    #[test]
    fn a_busy_element_is_judged_as_by_the_search(
        operations in 6..24u32,
        doubtful in 0..4u32,
        damage in any::<u8>(),
        seed in 0..1u64 << 40,
    ) {
        let shape = Shape { values: 1, doubtful, seed, ..Shape::plain(Kind::Set, operations) };
        let mut operations = generate(&shape).unwrap().history.operations;
        let place = usize::from(damage) % (2 * operations.len());
        if let Some(Value::Bool(answer)) = operations.get_mut(place).map(|one| &mut one.result) {
            *answer = !*answer;
        }
        let all: Vec<&Operation> = operations.iter().collect();
        let mut model = wrack_guarantees::sequential::set::Set::default();
        let calls = super::call::calls(&mut model, &all).unwrap();
        let expected = super::search::search(&model, &calls, &Hints::NONE, 1_000_000);
        let (answer, _) = decide(Specification::of("set"), &all, 1_000_000).unwrap();
        let legal = |answer: &Answer| *answer == Answer::Linearizable;
        prop_assert_eq!(legal(&answer), legal(&expected), "{:?} of {:#?}", answer, operations);
    }
}

#[test]
fn many_keys_are_judged_one_by_one() {
    let text =
        "p1 write a 1 10..20\n p2 write b 1 10..20\n p3 read b - 30..40\n p4 read a - 30..40 1";
    let judgement = crate::support::story::linearizability(history(text).operations, "register");
    assert_eq!(judgement.verdict, Verdict::Invalid);
    assert_eq!(judgement.anomalies.len(), 1);
    assert_eq!(judgement.anomalies[0].key.as_deref(), Some("b"));
    assert_eq!(judgement.anomalies[0].operations, [1, 2]);
    assert_eq!((judgement.examined["keys"], judgement.examined["reads"]), (2, 2));
    assert_eq!(judgement.algorithm.as_deref(), Some("zones"));
}

#[test]
fn what_comes_out_of_a_queue_counts_as_read() {
    let text = "p1 enqueue q 1 10..20\n p2 enqueue q 2 10..30\n p1 dequeue q - 40..50 1";
    let judgement = crate::support::story::linearizability(history(text).operations, "queue");
    assert_eq!(judgement.verdict, Verdict::Valid);
    assert_eq!(judgement.examined["reads"], 1);
}

#[test]
fn an_object_may_start_anywhere() {
    let judge = |initial, read: &str| {
        GUARANTEE
            .on("register", &format!("p1 read k - 1..2 {read}"))
            .initial(initial)
            .judge()
            .verdict
    };
    assert_eq!(judge(0.into(), "0"), Verdict::Valid);
    assert_eq!(judge(0.into(), "-"), Verdict::Invalid);
    assert_eq!(judge(Value::Nil, "0"), Verdict::Invalid);
}

#[test]
fn a_counterexample_shows_the_longest_legal_order_and_what_stops_it() {
    let history = "p1 write k 1 1..2
                   p2 write k 2 3..4
                   p3 read  k - 3..9 2
                   p4 read  k - 10..11 1";
    let judgement = GUARANTEE.on("register", history).judge();
    let found = judgement.anomalies[0].counterexample.as_ref().expect("it is small");
    let texts: Vec<&str> = found.operations.iter().map(|step| step.text.as_str()).collect();
    assert_eq!(
        texts,
        [
            "process 1 wrote k = 1 (0.001 s to 0.002 s)",
            "process 2 wrote k = 2 (0.003 s to 0.004 s)",
            "process 4 read k = 1 (0.010 s to 0.011 s)",
        ]
    );
    assert_eq!(
        (&found.legal[..], found.state.as_str(), &found.blocked[..]),
        (&[0, 1][..], "2", &[3][..])
    );
}
