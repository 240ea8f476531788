//! `wrack check`: verdicts, exit codes and JSON output for histories that other programs recorded.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use crate::program::{
    DATA, Ran, check_data, check_text, ran, root, run, short_scenario, wrack, write,
};

wrack_cases::tests!("check.cases");

#[test]
fn json_has_the_documented_fields() {
    let ran = check_data("etcd-stale.log", &["--model", "cas-register", "--format", "json"]);
    let json = ran.json();
    assert_eq!(json["verdict"], "invalid");
    assert_eq!(json["anomalies"][0]["code"], "LIN");
    assert_eq!(json["anomalies"][0]["counterexample"]["state"], "196");
    assert_eq!(json["keys"], serde_json::json!([{"key": "", "verdict": "invalid"}]));
    assert_eq!(json["assumed"]["failed_cas"], "observed");
    assert!(json["algorithm"].is_string());
}

#[test]
fn the_report_is_one_file_without_requests() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("check.html");
    let words = ["--model", "cas-register", "--report", path.to_str().unwrap()];
    check_data("etcd-stale.log", &words).exits(1);
    let html = std::fs::read_to_string(path).unwrap();
    assert!(html.contains("Minimal counterexample: 3 of 66 operations"));
    let again =
        format!("<code>wrack check {DATA}/etcd-stale.log --model cas-register --explain</code>");
    assert!(html.contains(&again), "{again}");
    // The namespace of SVG is a name: nothing is fetched from it.
    let rest = html.replace("http://www.w3.org/2000/svg", "");
    assert!(!rest.contains("http://") && !rest.contains("https://"));
}

/// Runs the program with a text in its standard input.
fn piped(words: &[&str], text: &[u8]) -> Ran {
    let mut command = wrack();
    command.args(words).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(text).unwrap();
    ran(child.wait_with_output().unwrap())
}

/// A text as Windows programs save it: in UTF-16, with a byte order mark and CRLF.
fn wide(text: &str) -> Vec<u8> {
    let units = text.replace('\n', "\r\n").encode_utf16().collect::<Vec<_>>();
    [0xfeff].iter().chain(&units).flat_map(|unit| unit.to_le_bytes()).collect()
}

#[test]
fn encoding_and_line_endings_do_not_change_the_verdict() {
    let words = ["check", "-", "--model", "cas-register", "--failed-cas", "observed"];
    let text = std::fs::read_to_string(root().join(DATA).join("etcd-stale.edn")).unwrap();
    let plain = piped(&words, text.as_bytes());
    plain.exits(1);
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable_by_key(|line| line.len());
    let saved = [
        [b"\xef\xbb\xbf", text.as_bytes()].concat(),
        text.trim_end().replace('\n', "\r").into_bytes(),
        wide(&text),
        format!("[{}]", text.replace(", ", ",\n  ")).into_bytes(),
    ];
    for bytes in saved {
        let other = piped(&words, &bytes);
        assert_eq!(other.out, plain.out, "{}", other.err);
    }
    let shuffled = piped(&words, lines.join("\n").as_bytes());
    assert_eq!(shuffled.out.lines().next(), plain.out.lines().next(), "{}", shuffled.err);
    shuffled.prints("are sorted by their index");
}

#[test]
fn a_scenario_is_read_from_a_pipe_in_any_encoding() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let out = folder.path().join("out");
    let text = std::fs::read_to_string(&path).unwrap();
    for (word, bytes) in [("-", text.clone().into_bytes()), ("/dev/stdin", wide(&text))] {
        let ran = piped(&["run", word, "--seed", "1", "--out", out.to_str().unwrap()], &bytes);
        ran.exits(0);
        assert!(ran.out.starts_with("valid"), "{}", ran.out);
    }
    piped(&["run", "-"], b"title = \"caf\xe9\"").exits(65).eprints("stdin:1:13: this is not UTF-8");
}

#[test]
fn the_folder_of_a_jepsen_run_is_its_history() {
    let folder = tempfile::tempdir().unwrap();
    let run_folder = folder.path().join("etcd register/20261221T093000.000Z");
    std::fs::create_dir_all(&run_folder).unwrap();
    let history = root().join(DATA).join("etcd-stale.edn");
    std::fs::copy(history, run_folder.join("history.edn")).unwrap();
    std::fs::write(run_folder.join("test.jepsen"), b"JEPSEN\0\0\0\0").unwrap();
    let judge = |path: &Path| run(&["check", path.to_str().unwrap(), "--model", "cas-register"]);
    judge(&run_folder).exits(1).prints("history.edn: INVALID");
    // Its functions are those of a cas-register, too.
    let results = "{:configs ({:model #knossos.model.CASRegister{:value 3}}), :valid? false}";
    std::fs::write(run_folder.join("results.edn"), results).unwrap();
    run(&["check", run_folder.to_str().unwrap()])
        .exits(1)
        .prints("the model is cas-register, according to results.edn");
    judge(&run_folder.join("test.jepsen")).exits(65).eprints("use the history.edn");
    judge(folder.path()).exits(65).eprints("20261221T093000.000Z");
}

#[test]
fn clock_error_extends_every_operation() {
    let text = "process,f,value,call,return\n0,write,1,0,5000000\n1,read,,7000000,8500000\n";
    let judge = |more: &[&str]| {
        piped(&[&["check", "-", "--model", "register"], more].concat(), text.as_bytes())
    };
    judge(&[]).exits(1);
    judge(&["--clock-error", "500us"]).exits(1);
    judge(&["--clock-error", "5ms"]).exits(0).prints("clocks may be wrong by 5ms");
    let ran = check_data("etcd-fresh.log", &["--model", "cas-register", "--clock-error", "5ms"]);
    assert_eq!(ran.code, 65, "it has no times: {}", ran.out);
}

#[test]
fn the_model_is_chosen_by_the_functions_in_the_history() {
    check_data("etcd-stale.edn", &[])
        .exits(1)
        .prints("the model is cas-register, according to its functions");
    let text = std::fs::read(root().join(DATA).join("etcd-stale.edn")).unwrap();
    let ran = piped(&["check", "-"], &text);
    assert_eq!(ran.code, 1, "a pipe is read once: {}{}", ran.out, ran.err);
    assert!(run(&["list", "formats"]).out.contains("jepsen-edn"));
}

#[test]
fn the_times_in_a_jepsen_log_are_used() {
    let line = |at: &str, what: &str| {
        format!("2026-12-21 10:{at}{{GMT}}\tINFO\t[jepsen worker] jepsen.util: {what}\n")
    };
    let text = line("00:00,000", "0\t:invoke\t:write\t1")
        + &line("00:00,010", "0\t:ok\t:write\t1")
        + &line("00:01,000", "0\t:invoke\t:write\t2")
        + &line("00:01,010", "0\t:ok\t:write\t2")
        + &line("01:01,000", "1\t:invoke\t:read\tnil")
        + &line("01:01,010", "1\t:ok\t:read\t1");
    let judge = |bound: &str| {
        let guarantee = format!("DELTA:bound={bound}");
        piped(&["check", "-", "--model", "register", "--guarantee", &guarantee], text.as_bytes())
            .code
    };
    assert_eq!((judge("1s"), judge("2m")), (1, 0));
}

#[test]
fn levels_without_real_time_order_need_no_invocations() {
    let text = "[{:type :ok, :value [[:append :a 1] [:r :b [1]]]}\n\
        {:type :ok, :value [[:append :a 2] [:append :b 1]]}\n {:type :ok, :value [[:r :a [1 2]]]}]";
    let words = ["check", "-", "--model", "list-append", "--consistency"];
    piped(&[&words[..], &["serializable"]].concat(), text.as_bytes()).exits(1);
    piped(&[&words[..], &["read-uncommitted"]].concat(), text.as_bytes()).exits(0);
}

#[test]
fn how_to_record_a_history_is_explained() {
    run(&["explain", "history"]).prints("class Recorder");
    assert!(run(&["explain", "jepsen-edn"]).out.contains("format of histories"));
    piped(&["check", "-", "--model", "register"], b"nothing of the kind")
        .exits(65)
        .eprints("`wrack explain history`");
}

fn line(event: &str) -> String {
    format!("{{\"event\":{event}}}\n")
}

/// A history without its end event.
fn history(last: i64) -> String {
    let mut text = "{\"format\":\"wrack-history\",\"version\":1}\n".to_owned();
    for (id, value) in [(0, 1), (1, 2)] {
        let invoke = format!(
            "\"invoke\",\"ns\":{},\"id\":{id},\"process\":0,\"key\":\"k\",\"function\":\"write\",\"argument\":{value}",
            id * 20
        );
        text += &line(&invoke);
        text += &line(&format!("\"ok\",\"ns\":{},\"id\":{id}", id * 20 + 10));
    }
    text +=
        &line("\"invoke\",\"ns\":50,\"id\":2,\"process\":1,\"key\":\"k\",\"function\":\"read\"");
    text + &line(&format!("\"ok\",\"ns\":60,\"id\":2,\"result\":{last}"))
}

#[test]
fn a_history_without_its_end_is_invalid_or_unknown() {
    let judge =
        |text: &str| check_text("history.jsonl", text, &["--follow", "--model", "register"]);
    judge(&history(2)).exits(2).prints("no end event, so it may be incomplete");
    judge(&history(1)).exits(1);
    judge(&format!("{}\n", history(2).lines().next().unwrap()))
        .exits(2)
        .prints("no operation ended ok");
}

/// Writes records, each as `process function value call`, and returns the path. Each takes 5 ms.
fn records(folder: &Path, name: &str, records: &[&str]) -> String {
    let record = |record: &&str| {
        let [process, function, value, call] = record.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{record}")
        };
        let end = call.parse::<u64>().unwrap() + 5;
        format!(
            r#"{{"process":{process},"f":"{function}","value":{value},"call_ms":{call},"return_ms":{end}}}"#
        ) + "\n"
    };
    write(folder, name, records.iter().map(record).collect::<String>())
}

#[test]
fn a_queue_is_judged_under_the_names_of_its_clients() {
    let folder = tempfile::tempdir().unwrap();
    let judge = |functions: &str, options: &str| {
        let words: Vec<_> =
            functions.split(", ").zip(1..).map(|(one, at)| format!("0 {one} {at}0")).collect();
        let path =
            records(folder.path(), "q.jsonl", &Vec::from_iter(words.iter().map(String::as_str)));
        let ran = run(&[vec!["check", &path], options.split_whitespace().collect()].concat());
        (ran.code, ran.out + &ran.err)
    };
    let (queue, once) = ("--guarantee QUEUE", "--guarantee QUEUE:delivery=exactly-once");
    let (again, swapped) =
        ("publish 1, receive 1, receive 1", "publish 1, publish 2, receive 2, receive 1");
    let held = "produce 1, produce 2, consume 1, ack 1, consume 2, consume null";
    for (functions, options, code, text) in [
        (again, "", 0, "queue-delivery"),
        (again, "--model unordered-queue", 0, "at-least-once"),
        (again, once, 1, "Duplicated message: 1"),
        (again, "--guarantee LIN", 1, "Duplicate delivery"),
        (swapped, "--model queue", 1, "Reordered messages: 1"),
        (swapped, "--model queue --guarantee QUEUE", 0, "valid"),
        ("enqueue 1, dequeue 1, dequeue 1", "", 1, "Duplicate delivery"),
        ("enqueue 1, dequeue 1, dequeue 1", queue, 0, "valid"),
        ("enqueue 1, dequeue 1, nack 1, dequeue 1, ack 1", once, 0, "valid"),
        ("send 1, send 2, receive 1, receive false", queue, 1, "Lost message: the publish of 2"),
        ("push 1, push 2, pop 1", queue, 2, "was not drained"),
        (r#"publish 1, receive "1""#, "", 2, "in one form"),
        (held, "", 2, "may still hold it"),
        (held, "--guarantee QUEUE:redelivery=5ms", 1, "Lost message: the publish of 2"),
        (held, "--guarantee QUEUE:redelivery=6ms", 2, "may still hold it"),
    ] {
        let (exit, said) = judge(functions, options);
        assert!(exit == code && said.contains(text), "{functions} {options}: {exit}\n{said}");
    }
}

/// All orders of three things.
const ORDERS: [[usize; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];

#[test]
fn each_of_several_histories_has_its_own_model() {
    let folder = tempfile::tempdir().unwrap();
    let paths = [
        records(folder.path(), "a", &["0 write 1 0", "0 read 1 10"]),
        records(folder.path(), "b", &["0 write 1 0", "0 cas [1,2] 10", "0 read 1 20"]),
        records(folder.path(), "c", &["0 enqueue 1 0", "0 dequeue 1 10"]),
    ];
    for [one, two, three] in ORDERS.map(|order| order.map(|at| paths[at].as_str())) {
        let ran = run(&["check", one, two, three]);
        let has = |at: usize, verdict| ran.out.contains(&format!("{}: {verdict}", paths[at]));
        assert!(ran.code == 1 && has(0, "valid") && has(1, "INVALID") && has(2, "valid"), "{ran}");
    }
}

#[test]
fn neither_the_order_nor_the_names_of_parts_matter() {
    let cases: [([&[&str]; 3], i32); 4] = [
        // One client, whose log was rotated twice, misses its own write.
        ([&["0 write 1 0"], &["0 write 2 10"], &["0 read null 20"]], 1),
        // Each of three clients calls itself 0.
        (
            [
                &["0 write 1 0", "0 read 1 20"],
                &["0 read null 10", "0 read 1 30"],
                &["0 read null 40"],
            ],
            0,
        ),
        // The new number of a second client 0 is not that of another client.
        (
            [
                &["0 read null 0", "0 read null 20"],
                &["0 write 1 10"],
                &["1 read null 30", "2 write 2 40", "2 read 2 50"],
            ],
            0,
        ),
        ([&[], &[r#""a" write 1 0"#, r#""b" read 1 5"#], &[r#""a" read null 5"#]], 1),
    ];
    let folder = tempfile::tempdir().unwrap();
    for (parts, code) in cases {
        let outputs = ORDERS.map(|order| {
            let paths =
                [0, 1, 2].map(|at| records(folder.path(), &at.to_string(), parts[order[at]]));
            let [one, two, three] = order.map(|at| paths[at].as_str());
            let ran = run(&["check", "--parts", one, two, three, "--guarantee", "RYW"]);
            ran.exits(code);
            ran.out
        });
        assert!(outputs.iter().all(|one| *one == outputs[0]), "{outputs:#?}");
    }
}
