//! `wrack check`: verdicts, exit codes and JSON output for histories that other programs recorded.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use crate::program::{Ran, ran, root, run, short_scenario, wrack};

const DATA: &str = "harness/importers/tests/data";

fn check(file: &str, words: &[&str]) -> Ran {
    let path = format!("{DATA}/{file}");
    run(&[&["check", &path], words].concat())
}

#[test]
fn the_exit_code_is_the_verdict() {
    let cas = ["--model", "cas-register"];
    assert_eq!(check("etcd-fresh.log", &cas).code, 0);
    assert_eq!(check("etcd-stale.log", &cas).code, 1);
    assert_eq!(check("kv-stale.txt", &["--model", "kv"]).code, 1);
    assert_eq!(check("queue-c4-n1000-ok.jsonl.zst", &["--model", "queue"]).code, 0);
    assert_eq!(check("set20-c8-n1000-ok.jsonl", &["--model", "set"]).code, 0);
    let bounded = check("etcd-robustness", &["--model", "etcd", "--max-states", "1"]);
    assert_eq!(bounded.code, 2, "{}", bounded.out);
}

#[test]
fn a_history_that_proves_nothing_is_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.edn");
    let judge = |lines: &str, words: &[&str]| {
        std::fs::write(&path, lines).unwrap();
        run(&[&["check", path.to_str().unwrap()], words].concat())
    };
    let failed = "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :fail :f :write :value 1}\n";
    let ran = judge(failed, &["--model", "register"]);
    assert_eq!(ran.code, 2, "{}", ran.out);
    assert!(ran.out.contains("no operation ended ok"), "{}", ran.out);
    let queue = "{:process 0 :type :invoke :f :enqueue :value 1}\n{:process 0 :type :ok :f :enqueue :value 1}\n";
    let ran = judge(queue, &["--model", "queue", "--guarantee", "CONS"]);
    assert_eq!(ran.code, 2, "{}", ran.out);
    assert!(ran.out.contains("it does not apply to these functions"), "{}", ran.out);
}

#[test]
fn every_guarantee_treats_the_empty_text_like_a_missing_key() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.edn");
    let line = |kind, what: &str| format!("{{:process 0 :type :{kind} {what}}}\n");
    let written = line("invoke", ":f :write :value \"a\"") + &line("ok", ":f :write :value \"a\"");
    let read = line("invoke", ":f :read") + &line("ok", ":f :read :value \"\"");
    let judge = |text: &str, guarantee| {
        std::fs::write(&path, text).unwrap();
        run(&["check", path.to_str().unwrap(), "--model", "kv", "--guarantee", guarantee]).code
    };
    assert_eq!(judge(&read, "CAUS"), 0);
    assert_eq!(judge(&(written + &read), "LOST"), 1);
}

#[test]
fn a_contradiction_is_explained_step_by_step() {
    let ran = check("etcd-stale.log", &["--model", "cas-register", "--explain"]);
    for line in [
        "counterexample: linearizable",
        "(1) process 2 invoked write 179 and received ok",
        "the legal order (1) (2) leaves the value 196",
        "this operation cannot come next: (3) process 5 read 179",
        "of the failed cas, 4 observed another value",
    ] {
        assert!(ran.out.contains(line), "{line}: {}", ran.out);
    }
}

#[test]
fn json_has_the_documented_fields() {
    let ran = check("etcd-stale.log", &["--model", "cas-register", "--format", "json"]);
    let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(json["verdict"], "invalid");
    assert_eq!(json["anomalies"][0]["code"], "LIN");
    assert_eq!(json["anomalies"][0]["counterexample"]["state"], "196");
    assert_eq!(json["keys"], serde_json::json!([{"key": "", "verdict": "invalid"}]));
    assert_eq!(json["assumed"]["failed_cas"], "observed");
    assert!(json["algorithm"].is_string());
}

#[test]
fn every_file_is_judged_even_if_one_cannot_be_read() {
    let good = format!("{DATA}/etcd-fresh.log");
    let readme = format!("{DATA}/README.md");
    let ran = run(&["check", &readme, &good, "--model", "cas-register", "--from", "jepsen-log"]);
    assert!(ran.out.contains("etcd-fresh.log: valid"), "{}{}", ran.out, ran.err);
    let ran = run(&["check", &readme, &good, "--model", "cas-register"]);
    assert_eq!(ran.code, 65, "{}", ran.err);
    assert!(ran.err.contains("README.md:1:1"), "{}", ran.err);
    assert!(ran.out.contains("etcd-fresh.log: valid"), "{}", ran.out);
}

#[test]
fn invalid_options_exit_64() {
    let refused = |words: &[&str], says: &str| {
        let ran = check("etcd-fresh.log", words);
        assert_eq!(ran.code, 64, "{words:?}: {}", ran.err);
        assert!(ran.err.contains(says), "{words:?}: {}", ran.err);
    };
    refused(&["--model", "abacus"], "there is no model \"abacus\"");
    refused(&["--model", "queue", "--initial", "0"], "does not accept the initial value 0");
    refused(&["--model", "register", "--guarantee", "NONE"], "unknown guarantee \"NONE\"");
    refused(&["--model", "register", "--from", "yaml"], "unknown format \"yaml\"");
}

#[test]
fn the_report_is_one_file_without_requests() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("check.html");
    let words = ["--model", "cas-register", "--report", path.to_str().unwrap()];
    assert_eq!(check("etcd-stale.log", &words).code, 1);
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
    assert_eq!(plain.code, 1, "{}{}", plain.out, plain.err);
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
    assert!(shuffled.out.contains("are sorted by their index"), "{}", shuffled.out);
}

#[test]
fn a_scenario_is_read_from_a_pipe_in_any_encoding() {
    let folder = tempfile::tempdir().unwrap();
    let path = short_scenario(folder.path(), "short", &[]);
    let out = folder.path().join("out");
    let text = std::fs::read_to_string(&path).unwrap();
    for (word, bytes) in [("-", text.clone().into_bytes()), ("/dev/stdin", wide(&text))] {
        let ran = piped(&["run", word, "--seed", "1", "--out", out.to_str().unwrap()], &bytes);
        assert_eq!(ran.code, 0, "{word}: {}{}", ran.out, ran.err);
        assert!(ran.out.starts_with("valid"), "{}", ran.out);
    }
    let ran = piped(&["run", "-"], b"title = \"caf\xe9\"");
    assert_eq!(ran.code, 65, "{}", ran.err);
    assert!(ran.err.contains("stdin:1:13: this is not UTF-8"), "{}", ran.err);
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
    let ran = judge(&run_folder);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("history.edn: INVALID"), "{}", ran.out);
    // Its functions are those of a cas-register, too.
    let results = "{:configs ({:model #knossos.model.CASRegister{:value 3}}), :valid? false}";
    std::fs::write(run_folder.join("results.edn"), results).unwrap();
    let ran = run(&["check", run_folder.to_str().unwrap()]);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("the model is cas-register, according to results.edn"), "{}", ran.out);
    let ran = judge(&run_folder.join("test.jepsen"));
    assert_eq!(ran.code, 65);
    assert!(ran.err.contains("use the history.edn"), "{}", ran.err);
    let ran = judge(folder.path());
    assert_eq!(ran.code, 65);
    assert!(ran.err.contains("20261221T093000.000Z"), "{}", ran.err);
}

#[test]
fn files_of_several_clients_are_merged_by_time() {
    let folder = tempfile::tempdir().unwrap();
    let event = |kind, f, value, time| {
        format!(
            "{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},\"time\":{time}}}\n"
        )
    };
    let operation = |f, value, from: u64| {
        event("invoke", f, value, from) + &event("ok", f, value, from + 1_000_000)
    };
    let files = [
        ("one.jsonl", operation("write", 1, 1_000_000) + &operation("read", 1, 9_000_000)),
        ("two.jsonl", operation("write", 2, 5_000_000)),
    ];
    let paths = files.map(|(name, text)| {
        std::fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).to_str().unwrap().to_owned()
    });
    let words = ["check", "--parts", &paths[0], &paths[1], "--model", "register", "--explain"];
    let ran = run(&words);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("2 files are merged by time"), "{}", ran.out);
}

#[test]
fn clock_error_extends_every_operation() {
    let text = "process,f,value,call,return\n0,write,1,0,5000000\n1,read,,7000000,8500000\n";
    let judge = |more: &[&str]| {
        piped(&[&["check", "-", "--model", "register"], more].concat(), text.as_bytes())
    };
    assert_eq!(judge(&[]).code, 1);
    assert_eq!(judge(&["--clock-error", "500us"]).code, 1);
    let ran = judge(&["--clock-error", "5ms"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("clocks may be wrong by 5ms"), "{}", ran.out);
    let ran = check("etcd-fresh.log", &["--model", "cas-register", "--clock-error", "5ms"]);
    assert_eq!(ran.code, 65, "it has no times: {}", ran.out);
}

#[test]
fn the_model_is_chosen_by_the_functions_in_the_history() {
    let ran = check("etcd-stale.edn", &[]);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    assert!(
        ran.out.contains("the model is cas-register, according to its functions"),
        "{}",
        ran.out
    );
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
    let ran = piped(&[&words[..], &["serializable"]].concat(), text.as_bytes());
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    let ran = piped(&[&words[..], &["read-uncommitted"]].concat(), text.as_bytes());
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
}

#[test]
fn how_to_record_a_history_is_explained() {
    let ran = run(&["explain", "history"]);
    assert!(ran.out.contains("class Recorder"), "{}", ran.out);
    assert!(run(&["explain", "jepsen-edn"]).out.contains("format of histories"));
    let ran = piped(&["check", "-", "--model", "register"], b"nothing of the kind");
    assert_eq!(ran.code, 65);
    assert!(ran.err.contains("`wrack explain history`"), "{}", ran.err);
}

fn line(event: &str) -> String {
    format!("{{\"event\":{event}}}\n")
}

const END: &str = "\"end\",\"operations\":3";

/// Runs `wrack check --follow` on a history whose last read returns this value.
fn follow(last: i64, words: &[&str]) -> Ran {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.jsonl");
    std::fs::write(&path, history(last) + &line(END)).unwrap();
    follow_file(&path, words)
}

fn follow_file(path: &Path, words: &[&str]) -> Ran {
    run(&[&["check", path.to_str().unwrap(), "--follow"], words].concat())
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
fn a_history_is_followed_to_its_first_anomaly() {
    let register = ["--model", "register"];
    let ran = follow(2, &register);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    let ran = follow(1, &register);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    let why = "INVALID: not linearizable: process 1 read 1 of k at";
    assert!(ran.out.contains(why), "{}", ran.out);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("whole.jsonl");
    std::fs::write(&path, history(1) + &line(END)).unwrap();
    let whole = run(&["check", path.to_str().unwrap(), "--model", "register"]);
    assert_eq!(whole.code, 1, "{}{}", whole.out, whole.err);
    let json = ["--model", "register", "--guarantee", "RYW", "--format", "json"];
    let ran = follow(1, &json);
    assert_eq!(ran.code, 0, "{}", ran.out);
    let json: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(
        (&json["verdict"], &json["judgements"][0]["code"]),
        (&"valid".into(), &"RYW".into())
    );
}

#[test]
fn a_history_without_its_end_is_invalid_or_unknown() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.jsonl");
    let judge = |text: &str| {
        std::fs::write(&path, text).unwrap();
        follow_file(&path, &["--model", "register"])
    };
    let cut = judge(&history(2));
    assert_eq!(cut.code, 2, "{}", cut.out);
    assert!(cut.out.contains("no end event, so it may be incomplete"), "{}", cut.out);
    assert_eq!(judge(&history(1)).code, 1);
    let empty = judge(&format!("{}\n", history(2).lines().next().unwrap()));
    assert_eq!(empty.code, 2, "{}", empty.out);
    assert!(empty.out.contains("no operation ended ok"), "{}", empty.out);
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
    let path = folder.join(name);
    std::fs::write(&path, records.iter().map(record).collect::<String>()).unwrap();
    path.display().to_string()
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
        (again, once, 1, "duplicated: 1"),
        (again, "--guarantee LIN", 1, "not linearizable"),
        (swapped, "--model queue", 1, "reordered: 1"),
        (swapped, "--model queue --guarantee QUEUE", 0, "valid"),
        ("enqueue 1, dequeue 1, dequeue 1", "", 1, "not linearizable"),
        ("enqueue 1, dequeue 1, dequeue 1", queue, 0, "valid"),
        ("enqueue 1, dequeue 1, nack 1, dequeue 1, ack 1", once, 0, "valid"),
        ("send 1, send 2, receive 1, receive false", queue, 1, "lost: the publish of 2"),
        ("push 1, push 2, pop 1", queue, 2, "was not drained"),
        (r#"publish 1, receive "1""#, "", 2, "in one form"),
        (held, "", 2, "may still hold it"),
        (held, "--guarantee QUEUE:redelivery=5ms", 1, "lost: the publish of 2"),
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
        assert!(
            ran.code == 1 && has(0, "valid") && has(1, "INVALID") && has(2, "valid"),
            "{}{}",
            ran.out,
            ran.err
        );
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
            assert_eq!(ran.code, code, "{parts:?} {order:?}\n{}{}", ran.out, ran.err);
            ran.out
        });
        assert!(outputs.iter().all(|one| *one == outputs[0]), "{outputs:#?}");
    }
}
