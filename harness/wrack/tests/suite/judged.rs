//! `wrack check`: the grounds of a verdict, and what each model and setting accepts and rejects.

use std::fmt::Write;

use wrack_sim::workloads::generated::{Kind, Shape};

use crate::program::{check_text, generated_history, run};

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
    check_text("a.edn", &edn(&stale, true), &words).exits(1).prints("INVALID: Stale read");
    check_text("a.edn", &edn(&stale, false), &words).exits(2).prints("the history has no times");
    check_text("a.edn", &edn(&stale, false), &REGISTER).exits(1).prints("INVALID: Stale read");
}

#[test]
fn a_history_that_cannot_contradict_the_guarantee_is_unknown() {
    let writes = edn(&[(0, "write", "1", "1"), (1, "write", "2", "2")], true);
    for guarantee in ["LIN", "PHANTOM", "SEQ", "CAUS"] {
        let words = ["--model", "register", "--guarantee", guarantee];
        check_text("a.edn", &writes, &words).exits(2).prints("no operation returned a result");
    }
    let read = edn(&[(0, "write", "1", "1"), (1, "read", "nil", "1")], true);
    let assertions = ["--model", "register", "--guarantee", "ASSERT"];
    check_text("a.edn", &read, &assertions)
        .exits(2)
        .prints("the history contains nothing that this guarantee examines");
}

#[test]
fn a_history_with_only_writes_is_unknown_by_default() {
    for (model, function, asked, answered) in [
        ("register", "write", "1", "1"),
        ("register", "write", "1", "\"OK\""),
        ("counter", "add", "1", "1"),
        ("g-set", "add", "1", "1"),
        ("queue", "enqueue", "1", "1"),
        ("list-append", "txn", "[[:append 0 1]]", "[[:append 0 1]]"),
        ("rw-register", "txn", "[[:w 0 1]]", "[[:w 0 1]]"),
    ] {
        let history = edn(&[(0, function, asked, answered)], true);
        check_text("a.edn", &history, &["--model", model]).exits(2).prints("successful read");
    }
}

#[test]
fn only_an_observation_makes_a_history_valid_with_or_without_follow() {
    for (model, function, argument, result, code) in [
        ("register", "write", "1", "null", 2),
        ("register", "write", "1", "\"OK\"", 2),
        ("register", "read", "null", "null", 0),
        ("cas-register", "cas", "[null,1]", "true", 0),
        ("set", "add", "1", "null", 2),
        ("log", "append", "1", "null", 2),
    ] {
        let invoke = format!(
            r#""invoke","ns":0,"id":0,"process":0,"key":"a","function":"{function}","argument":{argument}"#
        );
        let history = own(&[&invoke, &format!(r#""ok","ns":1000000,"id":0,"result":{result}"#)]);
        check_text("a.jsonl", &history, &["--model", model]).exits(code);
        check_text("a.jsonl", &history, &["--model", model, "--follow"]).exits(code);
    }
}

#[test]
fn too_few_operations_for_a_violation_are_unknown() {
    for (operation, words, reason) in [
        ((0, "read", "nil", "nil"), "--model register --guarantee LOST", "none could be lost"),
        ((0, "generate", "nil", "7"), "--model unique-ids", "none could repeat"),
        ((0, "acquire", "nil", "nil"), "--model mutex", "two holders"),
    ] {
        let words = Vec::from_iter(words.split(' '));
        check_text("a.edn", &edn(&[operation], true), &words).exits(2).prints(reason);
    }
}

#[test]
fn an_empty_result_is_not_reported_as_ignored() {
    for (model, empty) in [("g-set", "[]"), ("set", "[]"), ("counter", "0")] {
        let history = edn(&[(0, "add", "1", "1"), (1, "read", "nil", empty)], true);
        let ran = check_text("a.edn", &history, &["--model", model, "--format", "json"]);
        assert_eq!(ran.exits(1).json()["unused"], serde_json::json!([]), "{ran}");
    }
}

#[test]
fn a_shifted_clock_and_an_unterminated_last_row_are_assumptions() {
    let table = "process,f,call_ms,return_ms,value\n0,write,1777720000100,1777720000110,12\n\
                 1,read,1777720000120,1777720000130,1";
    let line_break = "line break";
    check_text("a.csv", table, &REGISTER)
        .prints("recorded at 1777720000.1 s")
        .prints(&format!("the last line has no {line_break}"));
    assert!(!check_text("a.csv", &format!("{table}2\n"), &REGISTER).out.contains(line_break));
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
    check_text("a.jsonl", &healed(true, "ok"), &words)
        .exits(1)
        .prints("No progress: no request for b ");
    check_text("a.jsonl", &healed(false, "ok"), &words)
        .exits(2)
        .prints("the history does not show when the faults ended");
    let soon = healed(true, "ok").replace("9000000000", "2400000000");
    let within = ["--model", "register", "--guarantee", "LIVE:within=100ms"];
    check_text("a.jsonl", &soon, &within).exits(0).prints("valid");
}

#[test]
fn an_anomaly_names_the_fault_during_which_it_occurred() {
    let lost = healed(true, "ok").replace("\"key\":\"b\"", "\"key\":\"a\"");
    let under = lost.replace("\"ns\":2000000000", "\"ns\":2500000000");
    check_text("a.jsonl", &under, &REGISTER)
        .exits(1)
        .prints("during F1 partition (n1), 1.000 s to 2.500 s")
        .prints("overlapped 2 operations, 0 of them unsuccessful; at least 1 violation");
    let json = check_text("a.jsonl", &under, &["--model", "register", "--format", "json"]).json();
    assert_eq!(json["faults"][0]["anomalies"], serde_json::json!([0]));
    assert_eq!(json["faults"][0]["name"], "partition");
    let folder = tempfile::tempdir().unwrap();
    let report = folder.path().join("report.html");
    let words = ["--model", "register", "--report", report.to_str().unwrap()];
    check_text("a.jsonl", &under, &words).exits(1);
    let page = std::fs::read_to_string(&report).unwrap();
    assert!(page.contains("F1 partition (n1), 1.000 s to 2.500 s"), "the report names the fault");
}

#[test]
fn the_default_guarantee_follows_from_the_model() {
    let sends = edn(&[(3, "send", "[[:send 7 1]]", "[[:send 7 [537 1]]]")], true);
    check_text("a.edn", &sends, &["--model", "log"])
        .exits(0)
        .prints("append-only-log checked 1 append");
    let again = [
        (3, "send", "[[:send 7 1]]", "[[:send 7 [5 1]]]"),
        (4, "send", "[[:send 7 2]]", "[[:send 7 [5 2]]]"),
    ];
    check_text("a.edn", &edn(&again, true), &["--model", "log"])
        .exits(1)
        .prints("Conflicting entries");
}

#[test]
fn guarantees_that_are_checked_together_share_one_order_of_versions() {
    let operations = [(0, "write", "1", "1"), (0, "write", "2", "2"), (0, "read", "nil", "1")];
    let ask = |codes: &[&'static str]| {
        let asked = codes.iter().flat_map(|code| ["--guarantee", code]);
        let words: Vec<&str> = REGISTER.into_iter().chain(asked).collect();
        check_text("a.edn", &edn(&operations, true), &words)
    };
    assert_eq!((ask(&["RYW"]).code, ask(&["MW"]).code), (0, 0));
    ask(&["RYW", "MW"]).exits(1).prints("read-your-writes and monotonic-writes together");
    let acknowledged = ["--model", "register", "--guarantee", "RYW", "--order", "acknowledged"];
    check_text("a.edn", &edn(&operations, true), &acknowledged)
        .exits(1)
        .prints("has the older version");
    let needless = ["--model", "register", "--order", "acknowledged"];
    check_text("a.edn", &edn(&operations, true), &needless).exits(64);
}

#[test]
fn locks_can_expire_be_reentrant_and_have_tokens() {
    let twice = edn(&[(0, "acquire", "nil", "7"), (1, "acquire", "nil", "9")], true);
    check_text("a.edn", &twice, &["--model", "lock:ttl=1ms"]).exits(0).prints("valid");
    check_text("a.edn", &twice, &["--model", "lock:ttl=1h"])
        .exits(1)
        .prints("INVALID: Two lock holders");
    check_text("a.edn", &twice.replace('9', "6"), &["--model", "lock:ttl=1ms"])
        .exits(1)
        .prints("INVALID: Fencing token went backwards");
    let untimed = edn(&[(0, "acquire", "nil", "nil"), (1, "acquire", "nil", "nil")], false);
    check_text("a.edn", &untimed, &["--model", "lock:ttl=1ms"])
        .exits(2)
        .prints("the history has no times");
    let again = edn(&[(0, "acquire", "nil", "nil"), (0, "acquire", "nil", "nil")], false);
    check_text("a.edn", &again, &["--model", "lock:reentrant=2"]).exits(0).prints("valid");
    check_text("a.edn", &again, &["--model", "lock"]).exits(1).prints("INVALID: Not linearizable");
    check_text("a.edn", &again, &["--model", "semaphore:permits=2"]).exits(0).prints("valid");
    check_text("a.edn", &again, &["--model", "semaphore"])
        .exits(1)
        .prints("INVALID: Not linearizable");
    check_text("a.edn", &again, &["--model", "lock:permits=2"]).exits(64);
}

#[test]
fn timestamps_must_increase_and_queues_can_be_unordered() {
    let generated = [(0, "generate", "nil", "5"), (1, "generate", "nil", "3")];
    check_text("a.edn", &edn(&generated, true), &["--model", "unique-ids"])
        .exits(0)
        .prints("valid");
    check_text("a.edn", &edn(&generated, true), &["--model", "timestamps"])
        .exits(1)
        .prints("had received 5");
    let queue = [
        (0, "enqueue", "1", "1"),
        (0, "enqueue", "2", "2"),
        (1, "dequeue", "nil", "2"),
        (1, "dequeue", "nil", "1"),
    ];
    check_text("a.edn", &edn(&queue, true), &["--model", "queue"])
        .exits(1)
        .prints("INVALID: Wrong order");
    check_text("a.edn", &edn(&queue, true), &["--model", "unordered-queue"])
        .exits(0)
        .prints("valid");
    let twice = [&queue[..], &queue[3..]].concat();
    check_text("a.edn", &edn(&twice, true), &["--model", "unordered-queue"])
        .exits(1)
        .prints("INVALID: Duplicate delivery");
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
    check_text("a.edn", &edn(&read("[[:r 1 [1 2 3]]]"), true), &level).exits(0).prints("valid");
    let lost = edn(&read("[[:r 1 [1 3]]]"), true);
    check_text("a.edn", &lost, &level)
        .exits(1)
        .prints("INVALID: Lost write: T1 appended 2 to key 1");
    let ignored = [&level[..], &["--ignore", "LOST"]].concat();
    check_text("a.edn", &lost, &ignored).exits(0).prints("ignored anomalies: LOST");
    let past = [
        txn(0, "[[:append 1 1] [:r 1 nil]]", "[[:append 1 1] [:r 1 nil]]"),
        txn(0, "[[:r 1 nil]]", "[[:r 1 [1]]]"),
    ];
    check_text("a.edn", &edn(&past, true), &level).exits(1).prints("internal");
    let ignored = [&level[..], &["--ignore", "internal"]].concat();
    check_text("a.edn", &edn(&past, true), &ignored).exits(0).prints("valid");
    let unknown = [&level[..], &["--ignore", "bad-luck"]].concat();
    check_text("a.edn", &edn(&past, true), &unknown).exits(64);
}

#[test]
fn equal_anomalies_are_printed_once_and_close_times_stay_distinct() {
    let aborted = "{:type :invoke, :process 2, :f :txn, :value [[:append 5 1]], :time 1010}
                   {:type :fail, :process 2, :f :txn, :value [[:append 5 1]], :time 1020}
                   {:type :invoke, :process 7, :f :txn, :value [[:r 5 nil] [:r 5 nil]], :time 1030}
                   {:type :ok, :process 7, :f :txn, :value [[:r 5 [1]] [:r 5 [1]]], :time 1040}";
    let ran = check_text("a.edn", aborted, &["--model", "list-append", "--explain"]);
    ran.exits(1).prints("0.000001030 s to 0.000001040 s");
    assert_eq!(ran.out.matches("read 1 in key 5 from T0, which failed").count(), 1, "{}", ran.out);
    ran.exits(1).prints("checked 2 reads on 1 key");
}

#[test]
fn a_check_that_reaches_its_time_limit_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("h.jsonl");
    let path = path.to_str().unwrap();
    std::fs::write(path, generated_history(Shape::plain(Kind::RwRegister, 20_000))).unwrap();
    run(&["check", path, "--model", "rw-register", "--time-limit", "1ms"])
        .exits(2)
        .prints("the time limit of 1ms expired while reading");
    let json = ["--time-limit", "1ms", "--format", "json"];
    let ran = run(&[&["check", path, "--model", "rw-register"][..], &json].concat());
    let json = ran.json();
    assert_eq!((ran.code, &json["verdict"]), (2, &"unknown".into()));
}

/// Generated histories are valid, and mutated ones invalid.
#[test]
fn generated_histories_get_their_known_verdict() {
    let kinds =
        [Kind::GrowingSet, Kind::Counter, Kind::Log, Kind::Mutex, Kind::Queue, Kind::CasRegister];
    for kind in kinds {
        for (mutated, code) in [(false, 0), (true, 1)] {
            let shape = Shape { keys: 2, mutated, seed: 0, ..Shape::plain(kind, 400) };
            let history = generated_history(shape);
            check_text("a.jsonl", &history, &["--model", kind.model()]).exits(code);
        }
    }
}
