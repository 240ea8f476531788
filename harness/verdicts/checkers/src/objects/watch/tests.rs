//! Examples, and a comparison with a search through all orders of the changes.

use proptest::prelude::{any, prop, prop_assert, proptest};
use wrack_history::duration::SECOND;
use wrack_history::event::Delivery::{AtLeastOnce, AtMostOnce, ExactlyOnce, Latest};
use wrack_history::event::{
    Delivery, DeliveryOrder, Event, EventKind, Notice, Reported, Subscription, WatchPromise,
};
use wrack_history::{History, Judgement, Operation, Outcome, Settings, Verdict};

use crate::support::story::history;
use crate::{Derived, Evidence};

/// A subscription that has received the changes with these ids.
fn subscription(
    history: &History,
    ids: &[usize],
    delivery: Delivery,
    is_over: bool,
) -> Subscription {
    let notice = |id: &usize| {
        let Operation { function, argument, key, .. } = &history.operations[*id];
        let change = match function.as_str() {
            "delete" => Reported::Delete(argument.as_integer()),
            _ => Reported::Value(argument.as_integer().unwrap()),
        };
        Notice {
            ns: SECOND,
            member: 0,
            resumed: 0,
            key: key.clone(),
            change,
            position: Some(*id as i64),
        }
    };
    Subscription {
        promise: WatchPromise { delivery, order: DeliveryOrder::Key, has_deletes: true },
        since_ns: Some(0),
        notices: ids.iter().map(notice).collect(),
        given_up: is_over.then_some((2 * SECOND, 0)),
        ..Subscription::default()
    }
}

fn judge(history: &History, all: impl IntoIterator<Item = Subscription>) -> Judgement {
    let event = |one| Event { ns: 0, node: 0, kind: EventKind::Subscription(one) };
    let events = Vec::from_iter(all.into_iter().map(event));
    let derived = Derived::default().with_events(&events);
    super::judge(
        &Evidence { derived, ..Evidence::of_history(history, "cas-register") },
        &Settings::default(),
    )
}

#[track_caller]
fn check(text: &str, delivery: Delivery, watchers: &[&[usize]], expected: &str) {
    let history = history(&text.replace(';', "\n"));
    let all = watchers.iter().map(|ids| subscription(&history, ids, delivery, true));
    let judgement = format!("{:?}", judge(&history, all));
    assert!(judgement.contains(expected), "{judgement}");
}

#[test]
fn a_delete_is_judged_by_the_values_around_it() {
    let register = "p1 write k 1 1..2; p1 delete k - 3..4; p1 delete k - 5..6; p1 write k 2 7..8";
    check(register, ExactlyOnce, &[&[0, 1, 3], &[0, 1, 2, 3]], "Valid");
    check(register, AtLeastOnce, &[&[0, 3]], "no event for the earlier delete");
    check(register, ExactlyOnce, &[&[0, 1, 1, 3]], "a duplicate");
    check(register, AtMostOnce, &[&[0, 3, 1]], "no client had deleted it");
    let set = "p1 add k 1 1..2; p1 add k 2 3..4; p1 delete k 1 5..6; p1 delete k 2 7..8";
    check(set, ExactlyOnce, &[&[0, 1, 2, 3]], "Valid");
    check(set, ExactlyOnce, &[&[0, 1, 3]], "never received delete(1)");
    check("p1 write k 1 1..2; p1 delete k - 3..4", Latest, &[&[0]], "never received delete");
}

#[test]
fn other_watchers_and_final_reads_show_what_acknowledgements_leave_open() {
    let concurrent = "p1 write k 1 1..4; p2 write k 2 2..3";
    check(concurrent, ExactlyOnce, &[&[0, 1], &[1, 0]], "in the opposite order");
    let read = &format!("{concurrent}; p3 read k - 8..9 1");
    check(read, Latest, &[&[0, 1]], "the final read returned 1");
    check("p1 add k 1 1..?; p2 read k - 8..9 [1]", AtLeastOnce, &[&[]], "which a final read shows");
    check(concurrent, AtMostOnce, &[&[]], "Unknown");
}

#[test]
fn only_the_promised_order_counts_and_only_after_the_stream_is_ready() {
    let history = history("p1@1 add k 1 1..2\n p2@2 add k 2 3..4\n p2@2 add k 3 5..6");
    let verdict = |ids: &[usize], order, since_ns| {
        let mut one = subscription(&history, ids, ExactlyOnce, true);
        (one.promise.order, one.since_ns) = (order, Some(since_ns));
        judge(&history, [one]).verdict
    };
    assert_eq!(verdict(&[1, 2, 0], DeliveryOrder::Client, 0), Verdict::Valid);
    assert_eq!(verdict(&[0, 2, 1], DeliveryOrder::Client, 0), Verdict::Invalid);
    assert_eq!(verdict(&[0, 2, 1], DeliveryOrder::None, 0), Verdict::Valid);
    assert_eq!(verdict(&[1, 1, 2], DeliveryOrder::Key, 4_000_000), Verdict::Valid);
}

/// Whether an order of the changes that begins with `done` is accepted.
fn some_order(all: &[Operation], done: &[usize], accepts: &dyn Fn(&[usize]) -> bool) -> bool {
    let open = (0..all.len()).filter(|id| !done.contains(id) && all[*id].outcome != Outcome::Fail);
    let mut next = open.clone().filter(|id| !open.clone().any(|it| all[it].precedes(&all[*id])));
    open.clone().all(|id| all[id].is_info()) && accepts(done)
        || next.any(|id| some_order(all, &[done, &[id]].concat(), accepts))
}

fn delivers(order: &[usize], ids: &[usize], delivery: Delivery, is_over: bool) -> bool {
    let counts = |at: &usize| match delivery {
        AtLeastOnce => !ids[..*at].contains(&ids[*at]),
        Latest => ids[..*at].last() != Some(&ids[*at]),
        _ => true,
    };
    let (ids, mut rest) =
        (Vec::from_iter((0..ids.len()).filter(counts).map(|at| ids[at])), order.iter());
    let is_part = ids.iter().all(|id| rest.any(|other| other == id));
    let is_complete = !is_over || order.last() == ids.last();
    match delivery {
        AtMostOnce => is_part,
        Latest => is_part && is_complete,
        _ => order.starts_with(&ids) && is_complete,
    }
}

proptest! {
    #![proptest_config(crate::cases(100_000))]

    #[test]
    fn the_rules_are_exact_for_values_and_sound_for_deletes(
        changes in prop::collection::vec((1..12u64, 1..5u64, 0..8u8, 0..4u8), 1..6),
        edits in prop::collection::vec((0..3u8, 0..60usize, 0..60usize), 0..3),
        delivery in prop::sample::select(vec![ExactlyOnce, AtLeastOnce, AtMostOnce, Latest]),
        is_over in any::<bool>(),
    ) {
        let lines = changes.iter().enumerate().map(|(nth, (begin, length, outcome, kind))| {
            let call = if *kind == 0 { "delete k -".into() } else { format!("write k {nth}") };
            match outcome {
                0 => format!("p{nth} {call} {begin}..?\n"),
                1 => format!("p{nth} {call} {begin}..{} fail\n", begin + length),
                _ => format!("p{nth} {call} {begin}..{}\n", begin + length),
            }
        });
        let history = history(&String::from_iter(lines));
        let mut ids = Vec::from_iter(0..changes.len());
        for (edit, first, second) in edits {
            match (edit, ids.len()) {
                (_, 0) => {}
                (0, count) => ids.swap(first % count, second % count),
                (1, count) => ids.insert(first % count, ids[second % count]),
                (_, count) => _ = ids.remove(first % count),
            }
        }
        let accepts = |order: &[usize]| delivers(order, &ids, delivery, is_over);
        let is_right = some_order(&history.operations, &[], &accepts);
        let found = judge(&history, [subscription(&history, &ids, delivery, is_over)]).anomalies;
        let has_deletes = changes.iter().any(|(.., kind)| *kind == 0);
        prop_assert!(is_right == found.is_empty() || has_deletes && !is_right, "{ids:?} {found:?}");
    }
}
