//! `wrack check`: the grounds of a verdict, and what each model and setting accepts and rejects.

use std::fmt::Write;

use crate::program::{Ran, run};

/// Checks a history with this text, in a file of this name.
fn check(name: &str, text: &str, words: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(name);
    std::fs::write(&path, text).unwrap();
    run(&[&["check", path.to_str().unwrap()], words].concat())
}

/// Asserts the exit code and a part of the output.
fn says(ran: &Ran, code: i32, words: &str) {
    assert_eq!(ran.code, code, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains(words), "{words}: {}{}", ran.out, ran.err);
}

/// Consecutive operations in EDN: process, function, argument and result.
fn edn(operations: &[(u32, &str, &str, &str)], timed: bool) -> String {
    let mut text = String::new();
    for (place, (process, function, asked, answered)) in operations.iter().enumerate() {
        for (nth, kind, value) in [(0, "invoke", asked), (1, "ok", answered)] {
            let time = format!(", :time {}", (2 * place + nth) * 1_000_000);
            let time = if timed { time.as_str() } else { "" };
            writeln!(
                text,
                "{{:type :{kind}, :process {process}, :f :{function}, :value {value}{time}}}"
            )
            .unwrap();
        }
    }
    text
}

/// A history in Wrack's own format, with these events between its first line and its end.
fn own(lines: &[&str]) -> String {
    let mut text = "{\"format\":\"wrack-history\",\"version\":1}\n".to_owned();
    lines.iter().for_each(|line| writeln!(text, "{{\"event\":{line}}}").unwrap());
    let operations = lines.iter().filter(|line| line.starts_with("\"invoke\"")).count();
    text + &format!("{{\"event\":\"end\",\"operations\":{operations}}}\n")
}

const REGISTER: [&str; 2] = ["--model", "register"];

#[test]
fn guarantees_with_a_time_bound_need_times() {
    let stale = [(0, "write", "1", "1"), (0, "write", "2", "2"), (1, "read", "nil", "1")];
    let words = ["--model", "register", "--guarantee", "DELTA:bound=10us"];
    says(&check("a.edn", &edn(&stale, true), &words), 1, "INVALID: a read is too stale");
    says(&check("a.edn", &edn(&stale, false), &words), 2, "the history has no times");
    says(&check("a.edn", &edn(&stale, false), &REGISTER), 1, "INVALID: not linearizable");
}

#[test]
fn a_history_that_cannot_contradict_the_guarantee_is_unknown() {
    let writes = edn(&[(0, "write", "1", "1"), (1, "write", "2", "2")], true);
    for guarantee in ["LIN", "PHANTOM", "SEQ", "CAUS"] {
        let words = ["--model", "register", "--guarantee", guarantee];
        says(&check("a.edn", &writes, &words), 2, "no operation returned a result");
    }
    let read = edn(&[(0, "write", "1", "1"), (1, "read", "nil", "1")], true);
    let assertions = ["--model", "register", "--guarantee", "ASSERT"];
    says(
        &check("a.edn", &read, &assertions),
        2,
        "the history contains nothing that this guarantee examines",
    );
}

/// A history with a partition from 1 s to 2 s, followed by operations on two keys.
fn healed(heal: bool, last: &str) -> String {
    let mut lines = vec![
        "\"invoke\",\"ns\":0,\"id\":0,\"process\":0,\"session\":0,\"key\":\"a\",\"function\":\"write\",\"argument\":1",
        "\"ok\",\"ns\":1000000,\"id\":0",
        "\"inject\",\"ns\":1000000000,\"fault\":0,\"occurrence\":0,\"name\":\"partition\",\"detail\":\"n1\"",
    ];
    if heal {
        lines.push("\"heal\",\"ns\":2000000000,\"fault\":0,\"occurrence\":0,\"name\":\"partition\",\"detail\":\"n1\"");
    }
    let rest = [
        "\"invoke\",\"ns\":2100000000,\"id\":1,\"process\":0,\"session\":0,\"key\":\"a\",\"function\":\"write\",\"argument\":2",
        "\"ok\",\"ns\":2200000000,\"id\":1",
        "\"invoke\",\"ns\":2300000000,\"id\":2,\"process\":1,\"session\":1,\"key\":\"b\",\"function\":\"read\"",
    ];
    lines.extend(rest);
    let last = format!("\"{last}\",\"ns\":9000000000,\"id\":2");
    lines.push(&last);
    own(&lines)
}

#[test]
fn progress_is_required_after_the_heal_events_of_the_history() {
    let words = ["--model", "register", "--guarantee", "LIVE:within=5s"];
    says(
        &check("a.jsonl", &healed(true, "ok"), &words),
        1,
        "of 1 operation of b invoked from 2.300 s on",
    );
    says(
        &check("a.jsonl", &healed(false, "ok"), &words),
        2,
        "the history contains no heal of a fault",
    );
    let soon = healed(true, "ok").replace("9000000000", "2400000000");
    let within = ["--model", "register", "--guarantee", "LIVE:within=100ms"];
    says(&check("a.jsonl", &soon, &within), 0, "valid");
}

#[test]
fn an_anomaly_names_the_fault_during_which_it_occurred() {
    let lost = healed(true, "ok").replace("\"key\":\"b\"", "\"key\":\"a\"");
    let under = lost.replace("\"ns\":2000000000", "\"ns\":2500000000");
    let ran = check("a.jsonl", &under, &REGISTER);
    says(&ran, 1, "under F1 partition (n1), 1.000 s to 2.500 s");
    says(&ran, 1, "2 operations open, 0 of them not ok; 1 anomaly");
    let json = check("a.jsonl", &under, &["--model", "register", "--format", "json"]);
    let json: serde_json::Value = serde_json::from_str(&json.out).unwrap();
    assert_eq!(json["faults"][0]["anomalies"], serde_json::json!([0]));
    assert_eq!(json["faults"][0]["name"], "partition");
    let folder = tempfile::tempdir().unwrap();
    let report = folder.path().join("report.html");
    let words = ["--model", "register", "--report", report.to_str().unwrap()];
    assert_eq!(check("a.jsonl", &under, &words).code, 1);
    let page = std::fs::read_to_string(&report).unwrap();
    assert!(page.contains("F1 partition (n1), 1.000 s to 2.500 s"), "the report names the fault");
}

#[test]
fn the_default_guarantee_follows_from_the_model() {
    let sends = edn(&[(3, "send", "[[:send 7 1]]", "[[:send 7 [537 1]]]")], true);
    says(&check("a.edn", &sends, &["--model", "log"]), 0, "append-only-log examined 1 append");
    let again = [
        (3, "send", "[[:send 7 1]]", "[[:send 7 [5 1]]]"),
        (4, "send", "[[:send 7 2]]", "[[:send 7 [5 2]]]"),
    ];
    says(&check("a.edn", &edn(&again, true), &["--model", "log"]), 1, "conflict");
}

#[test]
fn guarantees_that_are_checked_together_share_one_order_of_versions() {
    let operations = [(0, "write", "1", "1"), (0, "write", "2", "2"), (0, "read", "nil", "1")];
    let ask = |codes: &[&'static str]| {
        let asked = codes.iter().flat_map(|code| ["--guarantee", code]);
        let words: Vec<&str> = REGISTER.into_iter().chain(asked).collect();
        check("a.edn", &edn(&operations, true), &words)
    };
    assert_eq!((ask(&["RYW"]).code, ask(&["MW"]).code), (0, 0));
    says(&ask(&["RYW", "MW"]), 1, "RYW and MW together");
    let acknowledged = ["--model", "register", "--guarantee", "RYW", "--order", "acknowledged"];
    let ran = check("a.edn", &edn(&operations, true), &acknowledged);
    says(&ran, 1, "has the older version");
    let needless = ["--model", "register", "--order", "acknowledged"];
    assert_eq!(check("a.edn", &edn(&operations, true), &needless).code, 64);
}

#[test]
fn locks_can_expire_be_reentrant_and_have_tokens() {
    let twice = edn(&[(0, "acquire", "nil", "7"), (1, "acquire", "nil", "9")], true);
    says(&check("a.edn", &twice, &["--model", "lock:ttl=1ms"]), 0, "valid");
    says(&check("a.edn", &twice, &["--model", "lock:ttl=1h"]), 1, "INVALID: not linearizable");
    says(
        &check("a.edn", &twice.replace('9', "6"), &["--model", "lock:ttl=1ms"]),
        1,
        "INVALID: not linearizable",
    );
    let untimed = edn(&[(0, "acquire", "nil", "nil"), (1, "acquire", "nil", "nil")], false);
    says(&check("a.edn", &untimed, &["--model", "lock:ttl=1ms"]), 2, "the history has no times");
    let again = edn(&[(0, "acquire", "nil", "nil"), (0, "acquire", "nil", "nil")], false);
    says(&check("a.edn", &again, &["--model", "lock:reentrant=2"]), 0, "valid");
    says(&check("a.edn", &again, &["--model", "lock"]), 1, "INVALID: not linearizable");
    says(&check("a.edn", &again, &["--model", "semaphore:permits=2"]), 0, "valid");
    says(&check("a.edn", &again, &["--model", "semaphore"]), 1, "INVALID: not linearizable");
    assert_eq!(check("a.edn", &again, &["--model", "lock:permits=2"]).code, 64);
}

#[test]
fn timestamps_must_increase_and_queues_can_be_unordered() {
    let generated = [(0, "generate", "nil", "5"), (1, "generate", "nil", "3")];
    says(&check("a.edn", &edn(&generated, true), &["--model", "unique-ids"]), 0, "valid");
    says(
        &check("a.edn", &edn(&generated, true), &["--model", "timestamps"]),
        1,
        "had already received 5",
    );
    let queue = [
        (0, "enqueue", "1", "1"),
        (0, "enqueue", "2", "2"),
        (1, "dequeue", "nil", "2"),
        (1, "dequeue", "nil", "1"),
    ];
    says(
        &check("a.edn", &edn(&queue, true), &["--model", "queue"]),
        1,
        "INVALID: not linearizable",
    );
    says(&check("a.edn", &edn(&queue, true), &["--model", "unordered-queue"]), 0, "valid");
    let twice = [&queue[..], &queue[3..]].concat();
    says(
        &check("a.edn", &edn(&twice, true), &["--model", "unordered-queue"]),
        1,
        "INVALID: not linearizable",
    );
}

#[test]
fn lost_writes_count_in_addition_to_levels_unless_they_are_ignored() {
    let txn = |process, micros: &'static str, found| (process, "txn", micros, found);
    let appends = [
        txn(0, "[[:append 1 1]]", "[[:append 1 1]]"),
        txn(1, "[[:append 1 2]]", "[[:append 1 2]]"),
        txn(2, "[[:append 1 3]]", "[[:append 1 3]]"),
    ];
    let read = |found| [&appends[..], &[txn(3, "[[:r 1 nil]]", found)]].concat();
    let level = ["--model", "list-append", "--consistency", "snapshot-isolation"];
    says(&check("a.edn", &edn(&read("[[:r 1 [1 2 3]]]"), true), &level), 0, "valid");
    let lost = edn(&read("[[:r 1 [1 3]]]"), true);
    says(&check("a.edn", &lost, &level), 1, "INVALID: a lost write: T1 appended 2 to 1");
    let ignored = [&level[..], &["--ignore", "LOST"]].concat();
    says(&check("a.edn", &lost, &ignored), 0, "ignored anomalies: LOST");
    let past = [
        txn(0, "[[:append 1 1] [:r 1 nil]]", "[[:append 1 1] [:r 1 nil]]"),
        txn(0, "[[:r 1 nil]]", "[[:r 1 [1]]]"),
    ];
    says(&check("a.edn", &edn(&past, true), &level), 1, "internal");
    let ignored = [&level[..], &["--ignore", "internal"]].concat();
    says(&check("a.edn", &edn(&past, true), &ignored), 0, "valid");
    let unknown = [&level[..], &["--ignore", "bad-luck"]].concat();
    assert_eq!(check("a.edn", &edn(&past, true), &unknown).code, 64);
}

#[test]
fn equal_anomalies_are_printed_once_and_close_times_stay_distinct() {
    let aborted = "{:type :invoke, :process 2, :f :txn, :value [[:append 5 1]], :time 1010}
                   {:type :fail, :process 2, :f :txn, :value [[:append 5 1]], :time 1020}
                   {:type :invoke, :process 7, :f :txn, :value [[:r 5 nil] [:r 5 nil]], :time 1030}
                   {:type :ok, :process 7, :f :txn, :value [[:r 5 [1]] [:r 5 [1]]], :time 1040}";
    let ran = check("a.edn", aborted, &["--model", "list-append", "--explain"]);
    says(&ran, 1, "0.000001030 s to 0.000001040 s");
    assert_eq!(ran.out.matches("read 1 of 5 of T0, which failed").count(), 1, "{}", ran.out);
    says(&ran, 1, "examined 2 reads on 1 key");
}

#[test]
fn a_check_that_reaches_its_time_limit_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("h.jsonl");
    let path = path.to_str().unwrap();
    let made = run(&["generate-history", "rw-register", "--operations", "20000", "--out", path]);
    assert_eq!(made.code, 0, "{}", made.err);
    let ran = run(&["check", path, "--model", "rw-register", "--time-limit", "1ms"]);
    says(&ran, 2, "the time limit of 1ms expired while reading");
    let json = ["--time-limit", "1ms", "--format", "json"];
    let ran = run(&[&["check", path, "--model", "rw-register"][..], &json].concat());
    let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!((ran.code, &json["verdict"]), (2, &"unknown".into()));
}

/// Generated histories are valid, and with `--mutate` invalid.
#[test]
fn generated_histories_get_their_known_verdict() {
    for kind in ["g-set", "counter", "log", "mutex", "queue", "cas-register"] {
        for (wrong, code) in [(&[][..], 0), (&["--mutate"][..], 1)] {
            let made = ["generate-history", kind, "--operations", "400", "--keys", "2"];
            let made = run(&[&made[..], wrong].concat());
            let ran = check("a.jsonl", &made.out, &["--model", kind]);
            assert_eq!(ran.code, code, "{kind} {wrong:?}: {}{}", ran.out, ran.err);
        }
    }
}
