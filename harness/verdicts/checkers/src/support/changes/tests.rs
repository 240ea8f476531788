//! Histories whose smallest bound follows from their times.

mod naive;

use wrack_history::duration::MILLISECOND;
use wrack_history::{Fact, Setting, Settings, Verdict};

use crate::by_code;
use crate::replication::deliveries::testing::delivered;
use crate::support::story::{Case, effects, facts};

fn bound(ms: u64) -> Settings {
    Settings::default().with("bound", Setting::Duration(ms * MILLISECOND))
}

fn case<'a>(code: &str, model: &'a str, history: &'a str) -> Case<'a> {
    by_code(code).unwrap().on(model, history)
}

/// The smallest bound in milliseconds; `None` if there is none.
fn smallest(case: Case<'_>) -> Option<u64> {
    let judgement = case.judge();
    assert_ne!(judgement.verdict, Verdict::Unknown, "{judgement:#?}");
    judgement.margin.map(|margin| margin.observed / MILLISECOND)
}

fn stale(model: &str, history: &str) -> Option<u64> {
    smallest(case("STALE", model, history))
}

#[test]
fn a_read_of_a_set_is_behind_from_the_first_add_that_it_lacks() {
    let history = "p1 add  k 1 0..10
                   p1 add  k 2 1000..1010
                   p2 read k - 3010..3020 [2]";
    case("STALE", "set", history).settings(bound(2_999)).rejects(
        "Stale read: process 2 read k = [2], which was 3 s behind add(1) (limit 2.999s). Proof: \
         process 2 read k = [2] at 3.020 s, which lacks add(1) by process 1, acknowledged 3 s \
         before the read began",
    );
    let observed = |history: &str| case("STALE", "set", history).judge().observed.unwrap();
    assert_eq!(observed(history), "at least 3 s, because add(1) on k by process 1 never arrives");
    assert_eq!(observed(&format!("{history}\n p2 read k - 4000..4010 [1,2]")), "3 s would hold");
}

#[test]
fn a_remove_undoes_the_adds_that_it_has_seen() {
    let history = "p1 add    k 7 0..10
                   p2 remove k 7 110..120
                   p3 read   k - 5120..5130 [7]";
    let case = || case("STALE", "set", history);
    assert_eq!(smallest(case()), Some(5_000));
    let observed = bound(0).with("removes", Setting::Choice("observed".into()));
    assert_eq!(smallest(case().settings(observed)), Some(100));
    let apart = delivered(&[(0, 5, &[(0, 0)], 0), (1, 115, &[(1, 1)], 0)]);
    assert_eq!(smallest(case().facts(apart)), Some(0));
    let seen = delivered(&[(0, 5, &[(0, 0)], 0), (1, 50, &[(0, 0)], 0), (1, 115, &[(1, 1)], 0)]);
    assert_eq!(smallest(case().facts(seen)), Some(5_000));
}

#[test]
fn single_elements_and_initial_ones_are_judged() {
    assert_eq!(stale("set", "p1 add k 7 0..10\n p2 contains k 7 510..520 false"), Some(500));
    assert_eq!(stale("set", "p1 add k 7 0..10\n p2 contains k 8 510..520 false"), Some(0));
    assert_eq!(stale("set", "p1 add k 7 0..10\n p2 contains k 8 510..520 true"), None);
    let from = |history| {
        smallest(case("STALE", "set", history).initial(crate::support::story::value("[7]")))
    };
    assert_eq!(from("p1 remove k 7 0..10\n p2 read k - 510..520 [7]"), Some(500));
    assert_eq!(from("p1 remove k 7 0..10\n p2 read k - 510..520 []"), Some(0));
    assert_eq!(from("p2 read k - 510..520 []"), None);
}

#[test]
fn a_sum_must_be_reached_exactly() {
    let read = |sum: i64| {
        let changes =
            "p1 increment k 5 0..10\n p1 increment k -2 100..110\n p1 increment k 7 200..210";
        stale("counter", &format!("{changes}\n p2 read k - 1010..1020 {sum}"))
    };
    let expected = [Some(0), Some(800), Some(900), Some(1_000), None, None];
    assert_eq!([10, 3, 12, 7, 4, 13].map(read), expected);
}

#[test]
fn an_operation_that_two_replicas_accepted_may_count_twice() {
    let history = "p1 increment k 1 0..10\n p2 read k - 20..30 2";
    assert_eq!(stale("counter", history), None);
    let twice = delivered(&[(0, 2, &[(0, 0)], 0), (1, 8, &[(0, 1)], 0)]);
    assert_eq!(smallest(case("STALE", "counter", history).facts(twice)), Some(0));
}

#[test]
fn a_concurrent_value_is_owed_unless_a_returned_write_has_seen_it() {
    let history = "p1 read  k - 0..1 []
                   p1 write k 1 2..10
                   p2 write k 2 100..110
                   p2 read  k - 2010..2020 [2]";
    assert_eq!(stale("register", history), Some(0));
    assert_eq!(stale("register", &history.replace("[2]", "[1]")), Some(1_900));
    assert_eq!(stale("register", &history.replace("[2]", "[1,2]")), Some(0));
    let apart = delivered(&[(0, 5, &[(1, 0)], 0), (1, 105, &[(2, 1)], 0)]);
    assert_eq!(smallest(case("STALE", "register", history).facts(apart)), Some(2_000));
}

#[test]
fn a_list_that_was_written_is_one_value() {
    let history = "p1 write k [1,2] 0..10\n p1 write k [3] 20..30\n p2 read k - 530..540 [1,2]";
    assert_eq!(stale("register", history), Some(500));
}

#[test]
fn for_delta_a_change_counts_from_the_first_read_of_it() {
    let history = "p1 add k 1 0..?\n p2 read k - 10..20 [1]\n p3 read k - 720..730 []";
    assert_eq!(stale("set", history), Some(0));
    assert_eq!(smallest(case("DELTA", "set", history)), Some(700));
}

#[test]
fn a_value_of_another_shape_is_not_left_out() {
    let cases = [("set", "add", "7"), ("counter", "add", "[7]"), ("cart", "increment", "7")];
    for (model, change, found) in cases {
        let history = format!("p1 {change} k 7 0..10\n p1 read k - 20..30 {found}");
        for code in ["STALE", "DELTA", "RYW", "MR", "MW", "WFR"] {
            let reason = case(code, model, &history).judge().reason.unwrap();
            assert!(reason.ends_with(&format!("does not fit the model {model}")), "{reason}");
        }
    }
}

#[test]
fn a_consumer_lacks_a_change_until_its_effect() {
    let case = |arrives_ms: Option<u64>, bound_ms| {
        let mut recorded = facts([(0, 5, Fact::Queued { queue: "outbox".into(), operation: 0 })]);
        let effect = effects("k", &[(0, 7, 1)]).remove(0).fact;
        recorded.extend(facts(arrives_ms.map(|ms| (2, ms, effect))));
        let history = "p1 add k 7 0..10\n p1 read k - 20..30 [7]";
        case("STALE", "set", history)
            .facts(recorded)
            .phases(0, 0, 9_010)
            .settings(bound(bound_ms))
            .judge()
    };
    let observed = "4 s would hold (consumer 4 s, reads 0 s)";
    assert_eq!(case(Some(4_010), 4_000).observed.as_deref(), Some(observed));
    assert_eq!(
        case(Some(4_010), 4_000).distribution("time to visibility").unwrap().max,
        4_000 * MILLISECOND
    );
    assert_eq!(
        case(Some(4_010), 3_000).anomalies[0].to_string(),
        "Consumer lag: add(7) on k was acknowledged at 0.010 s, but n3 did not process it until 4 \
         s later (limit 3s)"
    );
    assert!(case(None, 3_000).observed.unwrap().starts_with("at least 9 s, because add(7)"));
    assert_eq!(
        [3_000, 9_000].map(|ms| case(None, ms).verdict),
        [Verdict::Invalid, Verdict::Unknown]
    );
}

/// The session guarantees that a history violates.
fn broken(model: &str, history: &str) -> Vec<&'static str> {
    let is_broken = |code: &&str| {
        let judgement = case(code, model, history).judge();
        assert_ne!(judgement.verdict, Verdict::Unknown, "{judgement:#?}");
        judgement.verdict == Verdict::Invalid
    };
    ["RYW", "MR", "MW", "WFR"].into_iter().filter(is_broken).collect()
}

#[test]
fn each_session_guarantee_has_its_own_anomaly_for_each_type() {
    let types = [
        ("set", "add", ["[]", "[1]", "[2]"]),
        ("counter", "increment", ["0", "1", "2"]),
        ("cart", "add", ["[0,[]]", "[0,[1]]", "[0,[2]]"]),
        ("register", "write", ["[]", "[1]", "[2]"]),
    ];
    for (model, change, [none, one, two]) in types {
        let first = format!("p1@1 {change} a 1 0..1");
        let follower = format!("p3@3 read b - 6..7 {two}\n p3@3 read a - 8..9 {none}");
        let cases = [
            ("RYW", format!("p1@1 read a - 2..3 {none}")),
            ("MR", format!("p2@2 read a - 2..3 {one}\n p2@2 read a - 4..5 {none}")),
            ("MW", format!("p1@1 {change} b 2 2..3\n {follower}")),
            ("WFR", format!("p2@2 read a - 2..3 {one}\n p2@2 {change} b 2 4..5\n {follower}")),
        ];
        for (code, rest) in cases {
            let history = format!("{first}\n {rest}");
            assert_eq!(broken(model, &history), [code], "{history}");
            let mended = history.replace(&format!(" {none}"), &format!(" {one}"));
            assert_eq!(broken(model, &mended), [""; 0], "{mended}");
        }
    }
}

#[test]
fn an_element_comes_back_only_by_another_add() {
    let history = "p1@1 add    k 7 0..1
                   p3@3 remove k 7 2..3
                   p2@2 read   k - 4..5 [7]
                   p2@2 read   k - 6..7 []
                   p2@2 read   k - 8..9 [7]";
    assert_eq!(broken("set", history), ["MR"]);
    assert_eq!(broken("set", &format!("{history}\n p4@4 add k 7 0..1")), [""; 0]);
}

#[test]
fn a_remove_has_seen_what_its_session_made_or_read() {
    let ending = "p2@2 remove k 7 4..5\n p2@2 read k - 6..7 [7]";
    assert_eq!(broken("set", &format!("p1@1 add k 7 0..1\n {ending}")), [""; 0]);
    assert_eq!(broken("set", &format!("p2@2 add k 7 0..1\n {ending}")), ["RYW"]);
    assert_eq!(
        broken("set", &format!("p1@1 add k 7 0..1\n p2@2 read k - 2..3 [7]\n {ending}")),
        ["RYW"]
    );
}

#[test]
fn a_value_that_no_client_wrote_violates_every_session_guarantee() {
    let types = [
        ("register", "write", "99"),
        ("register", "write", "[99]"),
        ("set", "add", "[99]"),
        ("counter", "add", "99"),
    ];
    for (model, change, found) in types {
        for write in ["1 0..1", "99 0..1 fail", "99 8..9"] {
            let history = format!("p1@1 {change} k {write}\n p2@2 read k - 4..5 {found}");
            assert_eq!(broken(model, &history).len(), 4, "{history}");
        }
    }
}
