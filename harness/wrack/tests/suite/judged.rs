//! `wrack check`: the grounds of a verdict, and what each model and setting accepts and rejects.

use std::fmt::Write;

use wrack_sim::workloads::generated::{Kind, Shape};

use crate::program::{check_text, generated_history, run};

wrack_cases::tests!("judged.cases");

/// A history in Wrack's own format, with these events between its first line and its end.
fn own(lines: &[&str]) -> String {
    let mut text = "{\"format\":\"wrack-history\",\"version\":1}\n".to_owned();
    lines.iter().for_each(|line| writeln!(text, "{{\"event\":{line}}}").unwrap());
    let operations = lines.iter().filter(|line| line.starts_with("\"invoke\"")).count();
    text + &format!("{{\"event\":\"end\",\"operations\":{operations}}}\n")
}

const REGISTER: [&str; 2] = ["--model", "register"];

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
