//! The objects other than registers, counters and sets: histories with explanations.

use wrack_history::{Value, Verdict};

use crate::Names;
use crate::consistency::linearizability::GUARANTEE;
use crate::support::story::value;

#[test]
fn a_list_keeps_its_entries_in_their_places() {
    let history = "p1 append k 1 10..40
                   p2 append k 2 10..40
                   p3 read   k - 20..30 [2]
                   p3 read   k - 41..50 [2,1]";
    GUARANTEE.on("list", history).accepts();
    let history = "p1 append k 1 10..40
                   p2 append k 2 10..40
                   p3 read   k - 41..50 [2,1]
                   p4 read   k - 42..51 [1,2]";
    GUARANTEE.on("list", history).rejects(
        "Conflicting reads: process 3's read of k found 2 at position 0, but process 4 found 1 \
         there",
    );
    let history = "p1 append k 1 10..20
                   p2 append k 2 30..40
                   p3 read   k - 10..50 [2,1]";
    GUARANTEE.on("list", history).rejects(
        "Wrong order: process 3's read of k found 2 before 1, but append(1) had completed before \
         append(2) began",
    );
    let history = "p1 append k 1 10..20
                   p3 read   k - 21..50";
    GUARANTEE.on("list", history).rejects(
        "Stale read: process 3's read of k did not find 1, although append(1) had already \
         completed",
    );
    GUARANTEE
        .on("list", "p3 read k - 21..50 [7]")
        .rejects("Unwritten value: process 3's read of k found 7, but no client appended it");
}

/// Shrinking may remove results, but explanations describe the operations as they were.
#[test]
fn an_explanation_is_true_of_the_whole_history() {
    let explained = |model, initial: Value, text: &str| {
        let judgement = GUARANTEE.on(model, text).initial(initial).judge();
        judgement.anomalies[0].clone()
    };
    let late = "p1 append k a 1..2
                p1 append k b 3..4
                p1 read   k - 5..6 ba
                p1 append k b 7..8";
    let why = explained("kv", Value::Nil, late).to_string();
    let too_late = "did not begin";
    assert!(!why.contains(too_late), "{why}");
    let why =
        explained("register", Value::Nil, "p1 read k - 1..2 9\n p2 write k 9 3..4").to_string();
    assert!(why.contains(too_late), "{why}");
    let initial = || Value::list([1.into()]);
    let list = "p1 append k 5 1..2\n p1 read k - 3..4 [1]\n p1 append k 1 5..6";
    let why = explained("list", initial(), list).to_string();
    assert!(why.contains("did not find 5"), "{why}");
    let set = "p1 add k 5 1..2\n p1 read k - 3..4 [1]";
    let why = explained("g-set", initial(), set).to_string();
    assert!(why.contains("did not find 5"), "{why}");
    let accounts = value("[[a,0],[b,0]]");
    let bank = "p1 transfer k [b,a,2] 1..2 true\n p1 read k - 3..4 [[a,0],[b,1]]";
    let steps = explained("bank", accounts, bank).counterexample.unwrap().operations;
    let recorded = crate::support::story::history(bank).operations;
    assert!(!steps.is_empty());
    for step in steps {
        let operation = recorded.iter().find(|operation| operation.id == step.id).unwrap();
        assert!(step.text.starts_with(&Names::Processes.sentence(operation)), "{step:?}");
    }
}

#[test]
fn a_log_gives_an_offset_once() {
    let history = "p1 append k 7     10..20 1
                   p2 append k 8     10..20 0
                   p3 read   k 1     30..40 [7]
                   p3 read   k [0,1] 41..50 [8]";
    GUARANTEE.on("log", history).accepts();
    let history = "p1 append k 7 10..20 0
                   p2 append k 8 11..21 0";
    GUARANTEE.on("log", history).rejects(
        "Offset assigned twice: process 1's append(7) on k returned 0, and process 2's append(8) \
         on k returned 0",
    );
}

#[test]
fn a_text_loses_no_append() {
    let history = "p1 append k a. 10..40
                   p2 write  k w. 15..30
                   p3 read   k -  16..50 w.a.
                   p4 append k b. 51..?
                   p3 read   k -  60..70 w.a.";
    GUARANTEE.on("kv", history).accepts();
    let history = "p1 append k a. 10..20
                   p2 append k b. 21..30
                   p3 read   k -  40..50 a.";
    GUARANTEE.on("kv", history).rejects(
        "Stale read: process 3's read of k did not find \"b.\", although append(\"b.\") had \
         already completed",
    );
    let history = "p1 append k a. 10..20
                   p2 append k b. 30..40
                   p3 read   k -  41..50 b.a.";
    GUARANTEE.on("kv", history).rejects(
        "Wrong order: process 3's read of k found \"b.\" before \"a.\", but append(\"a.\") had \
         completed before append(\"b.\") began",
    );
    let history = "p1 write  k w. 10..20
                   p1 append k a. 21..30
                   p3 read   k -  40..50 w.";
    GUARANTEE.on("kv", history).rejects(
        "Stale read: process 3's read of k did not find \"a.\", although append(\"a.\") had \
         already completed",
    );
    let history = "p1 write k 1 10..20
                   p2 write k 2 21..30
                   p3 read  k - 40..50 1";
    GUARANTEE.on("kv", history).rejects(
        "Stale read: process 3 read k = 1 after it had been overwritten with 2. Proof: process 3 \
         read k = 1 at 0.050 s, but write(2) by process 2 had overwritten 1 at 0.030 s",
    );
    GUARANTEE
        .on("kv", "p1 append k a. 1..2 fail\n p3 read k - 40..50 a.")
        .rejects("Unwritten value: process 3 read k = \"a.\", but append(\"a.\") had failed");
}

#[test]
fn a_mutex_is_held_once_at_a_time() {
    let quiet = "p1 acquire k - 1..2
                 p1 release k - 3..4";
    GUARANTEE.on("mutex", quiet).accepts();
    GUARANTEE
        .on(
            "mutex",
            &format!(
                "{quiet}
             p1 acquire k - 10..20
             p2 acquire k - 11..30
             p1 release k - 31..40"
            ),
        )
        .rejects(
            "Two lock holders: one acquire of k succeeded while the mutex was already held. \
             Proof: from 0.010 s on, when the mutex of k was free, 2 acquires had completed by \
             0.030 s, but only 0 releases had been invoked",
        );
}

#[test]
fn an_identifier_is_given_once() {
    GUARANTEE.on("unique-ids", "p1 generate k - 1..2 7\n p2 generate k - 1..3 8").accepts();
    GUARANTEE
        .on("unique-ids", "p1 generate k - 1..2 7\n p2 generate k - 1..3 7")
        .rejects("Duplicate ID: process 1 and process 2 both received 7");
}

#[test]
fn transfers_keep_the_total_of_all_accounts() {
    let judge = |found: &str| {
        let history = format!("p1 read k - 1..2 {found}");
        let judgement = GUARANTEE.on("bank", &history).initial(value("[[a,100],[b,0]]")).judge();
        judgement.anomalies.first().map(ToString::to_string).unwrap_or_default()
    };
    assert_eq!(judge("[[a,100],[b,0]]"), "");
    assert_eq!(
        judge("[[a,100],[b,1]]"),
        "Total too high: process 1's read of k found 101 across all accounts instead of 100"
    );
    assert_eq!(
        judge("[[a,101],[b,-1]]"),
        "Overdrawn account: process 1's read of k found -1 in account \"b\", but no transfer may \
         overdraw an account"
    );
}

#[test]
fn bare_balances_are_explained_by_their_positions() {
    let case = GUARANTEE.on("bank", "p1 read k - 1..2 [100,1]");
    let judgement = case.initial(Value::list([100.into(), 0.into()])).judge();
    let why = judgement.anomalies[0].to_string();
    assert!(why.contains("found 101 across all accounts instead of 100"), "{why}");
}

#[test]
fn a_lost_transfer_is_explained_from_the_last_read_before_it() {
    let history = "p1 transfer k [a,b,10] 1..2
                   p2 read     k -        3..4 [[a,90],[b,10]]
                   p1 transfer k [a,b,20] 5..6
                   p3 transfer k [a,b,5]  5..20
                   p2 read     k -        7..8 [[a,85],[b,15]]";
    let judgement = GUARANTEE.on("bank", history).initial(value("[[a,100],[b,0]]")).judge();
    assert_eq!(
        judgement.anomalies[0].to_string(),
        "Wrong balance: process 2's read of k found 85 in account \"a\", but the transfers leave \
         65 to 70. Proof: starting from the balances that process 2's read of k found at 0.004 s, \
         whether or not 1 other transfer took effect, no order of these 2 operations is legal: \
         process 1's transfer(20 from \"a\" to \"b\") on k succeeded (0.005 s to 0.006 s); \
         process 2 read k = [[\"a\", 85], [\"b\", 15]] (0.007 s to 0.008 s); it also found 15 in \
         account \"b\", but the transfers leave 30 to 35"
    );
    assert_eq!(judgement.anomalies[0].operations, [1, 2, 4]);
}

#[test]
fn a_lock_is_held_by_one_client_until_it_runs_out() {
    let acquired = "p1@1 acquire k - 1..2\n p2@2 acquire k - 60..61";
    let judge = |settings: Value| GUARANTEE.on("lock", acquired).initial(settings).judge();
    let ttl = |text: &str| Value::list([Value::pair("ttl".into(), text.into())]);
    assert_eq!(judge(ttl("30ms")).verdict, Verdict::Valid);
    let broken = judge(ttl("90ms"));
    assert_eq!(broken.verdict, Verdict::Invalid);
    assert_eq!(
        broken.anomalies[0].to_string(),
        "Two lock holders: process 2 acquired the lock of k at 0.061 s while process 1 still held \
         it. Proof: the holder had acquired it at 0.002 s, and it did not expire before 0.091 s"
    );
    assert_eq!(judge(Value::Nil).verdict, Verdict::Invalid);
}

#[test]
fn timestamps_never_go_back() {
    GUARANTEE.on("timestamps", "p1 generate - - 1..5 7\n p2 generate - - 2..3 5").accepts();
    GUARANTEE
        .on("timestamps", "p1 generate - - 1..2 5\n p2 generate - - 3..4 3")
        .rejects("Timestamp went backwards: process 2 received 3 after process 1 had received 5");
}
