use wrack_history::{Setting, Settings, Verdict};

use super::GUARANTEE;

const APPENDS: &str = "p1 append k a 1..2 0
                       p1 append k b 3..4 1
                       p1 append k c 5..6 2";

fn history(polls: &str) -> String {
    format!("{APPENDS}\n{polls}")
}

fn accepted(polls: &str) {
    GUARANTEE.on("log", &history(polls)).accepts();
}

fn rejected(polls: &str, explanation: &str) {
    GUARANTEE.on("log", &history(polls)).rejects(explanation);
}

#[test]
fn entries_that_are_handed_out_in_order_are_valid() {
    accepted(
        "p2 poll k - 10..11 [[0,a],[1,b]]
         p2 poll k - 12..13 []
         p2 poll k - 14..15 [[2,c]]
         p3 read k 1 16..17 [b,c]
         p3 read k - 16..17 [a,b]",
    );
    accepted("p2 poll - - 10..11 [[k,[[0,a],[1,b]]],[other,[]]]");
    accepted(
        "p2 poll   k - 10..11 [[0,a],[1,b]]
         p2 assign k - 12..13
         p2 poll   k - 14..15 [[0,a],[1,b],[2,c]]",
    );
    accepted(
        "p4 append k d 7..?
         p2 poll   k - 10..11 [[0,a],[1,b],[2,c],[3,d]]",
    );
}

#[test]
fn an_acknowledged_entry_that_no_read_returns_is_lost_if_a_later_one_is_returned() {
    accepted("p2 poll k - 10..11 [[0,a],[1,b]]");
    let from_the_second = history("p2 poll k - 10..11 [[1,b],[2,c]]");
    GUARANTEE.on("log", &from_the_second).accepts();
    GUARANTEE.on("log", &from_the_second).settings(choice("begin", "first")).rejects(
        "Lost entry: append(\"a\") to k was acknowledged at 0.002 s, but no read returned it. \
         Proof: process 2 read later entries at 0.011 s",
    );
    rejected(
        "p4 append k d 7..8
         p2 read k - 10..11 [a,b,c]",
        "Lost entry: append(\"d\") to k was acknowledged at 0.008 s, but no read returned it. \
         Proof: process 2 read the whole log at 0.011 s",
    );
}

#[test]
fn an_entry_that_no_read_covers_is_not_lost() {
    accepted("p2 read k 1 10..11 [b,c]");
    let polled = history(
        "p2 read k 1 10..11 [b,c]
         p2 read k 0 12..13 []
         p3 poll k - 14..15 [[1,b]]",
    );
    GUARANTEE.on("log", &polled).accepts();
    GUARANTEE.on("log", &polled).settings(choice("begin", "first")).rejects(
        "Lost entry: append(\"a\") to k was acknowledged at 0.002 s, but no read returned it. \
         Proof: process 3 read later entries at 0.015 s",
    );
}

#[test]
fn an_acknowledged_entry_beyond_all_reads_is_counted_as_unseen() {
    let unseen = |polls: &str| {
        let history = history(polls);
        let judgement = GUARANTEE.on("log", &history).judge();
        (judgement.verdict, judgement.examined["entries unseen"])
    };
    assert_eq!(unseen("p2 poll k - 10..11 [[0,a]]"), (Verdict::Valid, 2));
    assert_eq!(unseen("p2 poll k - 10..11 [[0,a]]\np2 poll k - 12..13 []"), (Verdict::Valid, 2));
    assert_eq!(unseen("p2 poll k - 10..11 [[0,a],[1,b],[2,c]]"), (Verdict::Valid, 0));
    // A lost entry is an anomaly, and not counted as unseen.
    assert_eq!(unseen("p2 poll k - 10..11 [[0,a],[2,c]]"), (Verdict::Invalid, 0));
}

#[test]
fn an_entry_at_two_offsets_is_duplicated_and_two_at_one_are_a_conflict() {
    rejected(
        "p2 poll k - 10..11 [[0,a],[1,b],[2,c],[3,a]]",
        "Duplicate entry: \"a\" was appended to k once but appears at offsets 0 and 3. Proof: \
         process 1 saw the first at 0.002 s, and process 2 the second at 0.011 s",
    );
    rejected(
        "p4 append k d 7..?
         p2 poll k - 10..11 [[0,a],[1,d],[2,c]]",
        "Conflicting entries: offset 1 of k held \"b\" for process 1 at 0.004 s, but \"d\" for \
         process 2 at 0.011 s",
    );
}

#[test]
fn an_entry_that_no_client_appended_is_a_phantom() {
    rejected(
        "p2 poll k - 10..11 [[0,a],[1,b],[2,c],[3,z]]",
        "Phantom entry: process 2 received \"z\" at offset 3 of k at 0.011 s, but no client \
         appended it",
    );
    rejected(
        "p3 append k z 6..7 fail
         p2 poll k - 10..11 [[0,a],[1,b],[2,c],[3,z]]",
        "Phantom entry: process 2 received \"z\" at offset 3 of k at 0.011 s, but its append had \
         failed",
    );
}

#[test]
fn polls_move_forward_and_skip_nothing() {
    rejected(
        "p2 poll k - 10..11 [[0,a],[1,b]]
         p2 poll k - 12..13 [[1,b],[2,c]]",
        "Reordered entries: process 2 received offset 1 of k at 0.013 s, after offset 1 at 0.011 \
         s",
    );
    rejected(
        "p2 poll k - 10..11 [[0,a],[2,c]]
         p3 poll k - 12..13 [[0,a],[1,b]]",
        "Skipped entry: process 2 skipped \"b\" at offset 1 of k. Proof: process 2 received \
         offset 2 of k at 0.011 s, after offset 0 at 0.011 s",
    );
    accepted(
        "p2 poll k - 10..11 [[0,a],[1,b]]
         p2 poll k - 12..13 [[2,c]]
         p4 append k d 14..15 7
         p2 poll k - 16..17 [[7,d]]",
    );
}

#[test]
fn a_history_without_entries_is_unknown() {
    GUARANTEE
        .on("log", "p1 append k a 1..2\n p2 poll k - 3..4 []")
        .doubts("no read returned an entry, and no append returned an offset");
    let strange = "p1 append k a 1..2 x\n p2 poll k 7 3..4 [7,[1],[k,[3]],[9223372036854775807,a]]";
    let judgement = GUARANTEE.on("log", strange).judge();
    assert!(judgement.anomalies.is_empty());
    let far = "p1 append k a 1..2\n p2 read k 9223372036854775807 3..4 [a,a]";
    GUARANTEE.on("log", far).accepts();
}

#[test]
fn an_entry_read_before_its_append_is_a_phantom() {
    GUARANTEE.on("log", "p1 read k - 1..2 [7]\n p1 append k 7 3..4 0").rejects(
        "Phantom entry: process 1 received 7 at offset 0 of k at 0.002 s, before any client \
         appended it",
    );
}

#[test]
fn an_initial_entry_may_be_appended_again() {
    let initial = wrack_history::Value::list([1.into(), 2.into()]);
    GUARANTEE.on("log", "p1 read k - 1..2 [1,2]\n p1 append k 2 3..4 2").initial(initial).accepts();
}

fn choice(name: &'static str, value: &'static str) -> Settings {
    Settings::default().with(name, Setting::Choice(value.into()))
}

#[test]
fn appends_that_return_offsets_are_judged_without_a_poll() {
    let sends = "p1 append k a 1..2 537\n p2 append k b 1..3 538";
    GUARANTEE.on("log", sends).accepts();
    GUARANTEE.on("log", &sends.replace("538", "537")).rejects(
        "Conflicting entries: offset 537 of k held \"a\" for process 1 at 0.002 s, but \"b\" for \
         process 2 at 0.003 s",
    );
}

#[test]
fn a_subscriber_may_continue_at_any_offset_after_a_rebalance() {
    let moved = "p2 subscribe - - 7..8
                 p3 subscribe - - 7..8
                 p2 poll k - 10..11 [[0,a]]
                 p3 poll k - 12..13 [[1,b]]
                 p2 poll k - 14..15 [[2,c]]
                 p3 poll k - 16..17 [[1,b]]";
    accepted(moved);
    rejected(
        &moved.replace("subscribe", "assign"),
        "Skipped entry: process 2 skipped \"b\" at offset 1 of k. Proof: process 2 received \
         offset 2 of k at 0.015 s, after offset 0 at 0.011 s",
    );
    // An entry that all subscribers skipped is lost.
    rejected(
        "p2 subscribe - - 7..8
         p3 subscribe - - 7..8
         p2 poll k - 10..11 [[0,a]]
         p3 poll k - 12..13 [[2,c]]",
        "Lost entry: append(\"b\") to k was acknowledged at 0.004 s, but no read returned it. \
         Proof: process 3 read later entries at 0.013 s",
    );
    rejected(
        "p2 subscribe - - 7..8
         p2 poll k - 10..11 [[1,b],[0,a]]",
        "Reordered entries: process 2 received offset 0 of k at 0.011 s, after offset 1 at 0.011 \
         s",
    );
}

#[test]
fn retention_compaction_and_redelivery_are_settings() {
    let flag = |name: &'static str| Settings::default().with(name, Setting::Flag(true));
    let skips = history("p2 poll k - 10..11 [[0,a]]\n p2 poll k - 12..13 [[2,c]]");
    let skipped = GUARANTEE.on("log", &skips).judge();
    assert_eq!(skipped.verdict, Verdict::Invalid);
    GUARANTEE.on("log", &skips).settings(flag("compaction")).accepts();
    GUARANTEE.on("log", &skips).settings(flag("retention")).accepts();
    // A later read that returns an older entry proves that the log had not dropped it.
    let kept = format!("{skips}\n p3 read k 0 20..21 [a]");
    let kept = GUARANTEE.on("log", &kept).settings(flag("retention")).judge();
    assert_eq!(kept.verdict, Verdict::Invalid);
    let again = history(
        "p2 poll k - 10..11 [[0,a],[1,b],[2,c],[3,a]]
         p2 poll k - 12..13 [[2,c],[3,a]]",
    );
    assert_eq!(GUARANTEE.on("log", &again).judge().verdict, Verdict::Invalid);
    let at_least_once = choice("delivery", "at-least-once");
    GUARANTEE.on("log", &again).settings(at_least_once).accepts();
}
