//! `wrack check` without options: nothing that it drops or guesses makes a history pass, and it shows no secret.

use std::fs;

use crate::program::{check_text, run_in, write};
use crate::secrets::{CANARY_STEM, search};

/// Operations that follow each other, each as its client, function, key and value.
fn events(start_ms: u64, operations: &[(u32, &str, &str, &str)]) -> String {
    let mut text = String::new();
    for (&(process, function, key, value), ms) in operations.iter().zip((start_ms..).step_by(10)) {
        let argument = if function == "read" { "null" } else { value };
        for (kind, value, ms) in [("invoke", argument, ms), ("ok", value, ms + 2)] {
            text += &format!(
                r#"{{"type":"{kind}","process":{process},"f":"{function}","key":"{key}","value":{value},"time_ms":{ms}}}"#
            );
            text.push('\n');
        }
    }
    text
}

#[test]
fn a_read_of_null_counts_whatever_the_initial_value_is() {
    let text =
        events(0, &[(0, "read", "a", "5"), (0, "write", "a", "6"), (1, "read", "a", "null")]);
    check_text("h.jsonl", &text, &[]).exits(1);
    check_text("h.jsonl", &text, &["--initial", "5"]).exits(1);
    check_text("h.jsonl", &text, &["--initial", "5", "--ignore-null-reads"]).exits(0);
}

#[test]
fn a_guessed_initial_value_decides_no_verdict() {
    let text = events(0, &[(0, "read", "a", "5"), (0, "write", "a", "6"), (1, "read", "a", "6")]);
    check_text("h.jsonl", &text, &[]).exits(2).prints("--initial 5").prints("--initial null");
    check_text("h.jsonl", &text, &["--initial", "5"]).exits(0);
    check_text("h.jsonl", &text, &["--initial", "null"]).exits(1);
}

#[test]
fn the_files_of_one_run_do_not_pass_one_by_one() {
    let folder = tempfile::tempdir().unwrap();
    let check = |words: &[&str]| run_in(&folder, &[&["check"], words].concat());
    let client =
        |process, key, value| [(process, "write", key, value), (process, "read", key, value)];
    // The times count from the start of the run, or from 1970, when each client may call itself 0.
    for (start_ms, other) in [(0, 2), (1_800_000_000_000, 0)] {
        write(&folder, "one", events(start_ms, &client(0, "a", "1")));
        write(&folder, "two", events(start_ms + 5, &client(other, "a", "2")));
        check(&["one", "two"]).exits(64).eprints("--parts");
        check(&["one", "two", "--parts"]).exits(1);
        check(&["one", "two", "--separate"]).exits(0);
        write(&folder, "two", events(start_ms + 5, &client(other, "b", "2")));
        check(&["one", "two"]).exits(0);
    }
    let run = events(0, &[client(0, "a", "1"), client(1, "a", "2")].concat());
    check(&[&write(&folder, "first", &run), &write(&folder, "second", &run)]).exits(0);
}

#[test]
fn a_history_of_maelstrom_is_held_to_what_maelstrom_checks() {
    let counter = "{:workload {:valid? true, :final-reads (4), :acceptable ([4 4])}}";
    let set = "{:workload {:valid? true, :stable-count 1, :lost-count 0}}";
    for (function, [empty, full], results) in [
        ("broadcast", ["[]", "[4]"], ""),
        ("add", ["[]", "[4]"], set),
        ("add", ["0", "4"], counter),
    ] {
        for (last, code) in [(full, 0), (empty, 1)] {
            let folder = tempfile::tempdir().unwrap();
            let history = [(0, function, "", "4"), (1, "read", "", empty), (1, "read", "", last)];
            write(&folder, "history.json", events(0, &history));
            write(&folder, "results.edn", results);
            run_in(&folder, &["check", "."]).exits(code).prints("--guarantee overrides this");
            run_in(&folder, &["check", ".", "--guarantee", "linearizable"]).exits(1);
        }
    }
}

#[test]
fn a_log_that_may_have_lost_a_completion_is_not_valid() {
    let line = |event: &str| format!("INFO  jepsen.util - {}\n", event.replace(' ', "\t"));
    let events = ["0 :invoke :write 1", "0 :ok :write 1", "0 :invoke :read nil", "0 :ok :read 1"];
    let log = String::from_iter(events.map(line)) + &line("1 :invoke :read nil");
    check_text("jepsen.log", &log, &[]).exits(0);
    check_text("jepsen.log", &(log + "d\tnil\n"), &[]).exits(2).prints("missing completion");
}

/// Wherever a secret appears, no output contains it, and masking it does not change the verdict.
#[test]
fn no_output_shows_a_secret_of_the_history() {
    let url = "postgresql://app:CANARY1x@db/shop";
    let long = format!("{} {url}", "x".repeat(35));
    let places = [
        ("a", format!("\"{url}\"")),
        ("a", format!("\"{long}\"")),
        ("a", "\"mysql -uroot -pCANARY2x\"".into()),
        ("a", r#"{"user": "ada", "api_key": "CANARY3x"}"#.into()),
        ("db_password", "\"CANARY4x\"".into()),
        ("session:CANARY5x5x5x5x", "\"plain\"".into()),
    ];
    let timeout = format!(
        r#"{{"type":"invoke","process":7,"f":"read","key":"b","time_ms":90}}
           {{"type":"info","process":7,"f":"read","key":"b","time_ms":91,"error":"{long} refused CANARY1x"}}"#
    );
    for (key, value) in &places {
        // The two values differ only within their secrets.
        let newer = value.replace("CANARY", "CANARY9").replace("plain", "other");
        for (last, code) in [(&newer, 0), (value, 1)] {
            let folder = tempfile::tempdir().unwrap();
            let history = [(0, "write", value), (0, "write", &newer), (1, "read", last)];
            let history =
                history.map(|(process, function, value)| (process, function, *key, value.as_str()));
            write(&folder, "h.jsonl", events(0, &history) + &timeout);
            let mut commands = vec![
                "check h.jsonl --explain --report out/report.html --certificate out/proof.json",
                "check h.jsonl --format json",
                "check h.jsonl --follow",
            ];
            commands.extend((code == 0).then_some("verify-certificate out/proof.json h.jsonl"));
            for command in commands {
                let ran = run_in(&folder, &Vec::from_iter(command.split(' ')));
                assert!(!ran.exits(code).to_string().contains(CANARY_STEM), "{ran}");
            }
            search(&folder.path().join("out"), &mut 0);
            let report = fs::read_to_string(folder.path().join("out/report.html")).unwrap();
            assert!(code == 0 || report.contains("***"));
        }
    }
}

#[test]
fn masking_does_not_change_the_verdict_of_appends() {
    let write = (0, "write", "a", r#""password=CANARY1x""#);
    for (read, code) in [(r#""password=CANARY1xyz""#, 0), (r#""password=CANARY1xzy""#, 1)] {
        let text = events(0, &[write, (0, "append", "a", r#""yz""#), (1, "read", "a", read)]);
        let ran = check_text("h.jsonl", &text, &["--explain"]);
        assert!(!ran.exits(code).out.contains(CANARY_STEM), "{ran}");
    }
}

#[test]
fn an_error_about_a_history_shows_no_secret() {
    for text in [
        "DATABASE=postgresql://application:CANARY1x@db/shop\n".to_owned(),
        events(0, &[(0, "write", "a", "1")]).replacen("\"ok\"", "\"password=CANARY2x\"", 1),
        "process,f,value,call,return,password\n0,write,1,1,2,CANARY3x\n0,read,1,3,4,\n".to_owned(),
    ] {
        let ran = check_text("history", &text, &[]);
        assert!(!ran.exits(65).err.contains(CANARY_STEM), "{ran}");
    }
}
