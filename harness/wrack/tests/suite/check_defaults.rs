//! `wrack check` without options: nothing that it drops or guesses makes a history pass, and it shows no secret.

use std::fs;

use crate::program::{run_in, write};
use crate::secrets::{CANARY_STEM, search};

wrack_cases::tests!("check_defaults.cases");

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
