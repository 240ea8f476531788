//! Texts that are marked secret occur in no file that Wrack writes and in no output. The tests search for a canary.

use std::path::Path;

use crate::program::{BLIND, TWO_SERVICES, run, write};

const CANARY: &str = "CANARY-7f3a";
/// How every canary begins, so that a part of one is found, too.
pub const CANARY_STEM: &str = "CANAR";

/// Writes a scenario with a lost update. All its texts are secrets that contain the canary.
fn scenario(folder: &Path) -> String {
    let mut text = String::new();
    for line in TWO_SERVICES.lines() {
        let key = line.split(" = ").next().unwrap();
        match key {
            "title" | "story" | "hypothesis" if !line.contains("\"\"\"") => {
                text += &format!("{key} = {{ secret = \"{CANARY} {key}\" }}\n");
            }
            _ => text += &format!("{line}\n"),
        }
    }
    let because = "\"a counter that forgot an update answers a wrong sum\"";
    let blind = BLIND.replacen(because, &format!("{{ secret = \"{CANARY}-because\" }}"), 1);
    let text = format!("owner = {{ secret = '''{CANARY}-owner''' }}\n{text}{blind}");
    assert!(text.matches(CANARY).count() == 5, "{text}");
    write(folder, "leaky.toml", text)
}

/// Writes a scenario with explicit operations on a secret key.
fn with_secret_key(folder: &Path) -> String {
    let operation = |at: u32, function: &str, more: &str| {
        format!(
            "{{ at = \"{at}ms\", client = \"client-1\", function = \"{function}\", key = {{ secret = \"{CANARY}-key\" }}{more} }}"
        )
    };
    let operations = [
        operation(800, "write", ", value = 7"),
        operation(900, "read", ""),
        operation(950, "read", ""),
    ];
    let text = format!(
        "operation = [\n{}\n]\ntitle = \"Keys\"\nstory = \"…\"\nhypothesis = \"…\"\n[design]\nname = \"raft\"\nnodes = 3\n[variants.reference]\nexpect = \"valid\"\n[workload]\nname = \"register\"\nclients = 1\n[minimum]\nok_operations = 1\nreads = 1\noverlapping_pairs = 0\n[phases]\nfaults = \"2s\"\nquiet = \"1s\"\n",
        operations.join(",\n")
    );
    write(folder, "keys.toml", text)
}

/// Asserts that no file below the folder contains the canary, and counts the files.
pub fn search(folder: &Path, seen: &mut usize) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            search(&path, seen);
            continue;
        }
        let bytes = std::fs::read(&path).unwrap();
        let found = bytes.windows(CANARY_STEM.len()).any(|window| window == CANARY_STEM.as_bytes());
        assert!(!found, "{} contains the canary", path.display());
        *seen += 1;
    }
}

#[test]
#[ignore = "slow"]
fn secrets_are_in_no_report_trace_history_or_output() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let place = |name: &str| out.join(name).to_str().unwrap().to_owned();
    let (two, keys) = (scenario(folder.path()), with_secret_key(folder.path()));
    let family = folder.path().file_name().unwrap().to_str().unwrap();
    let (runs, sweep, day) = (place("run"), place("sweep"), place("day"));
    let lost = format!("{runs}/{family}/leaky/blind_rmw/0");
    let read = format!("{runs}/{family}/keys/reference/0");

    let text = format!(
        "title = {{ secret = \"{CANARY} day\" }}\nobjective = \"…\"\n[[role]]\nname = \"on call\"\ntask = \"…\"\nperson = {{ secret = \"{CANARY} person\" }}\n[[step]]\nscenario = \"leaky.toml\"\nvariant = \"blind_rmw\"\n"
    );
    let playlist = write(&folder, "day.toml", text);
    let (shrunk, kept) = (place("shrunk"), place("kept"));
    let mut commands: Vec<Vec<&str>> = vec![
        vec!["run", &two, "--variant", "all", "--keep", "all", "--out", &runs, "-v"],
        vec!["run", &keys, "--keep", "all", "--out", &runs, "--format", "json"],
        vec!["sweep", &two, "--variant", "all", "--seeds", "0..3", "--out", &sweep],
        vec!["replay", &lost, "--trace"],
        vec!["replay", &read, "--trace", "--until", "10s"],
        vec!["shrink", &lost, "--max-runs", "40", "--out", &shrunk],
        vec!["keep", &lost, "--max-runs=2", "--out", &kept, "--name", "lost"],
        vec!["diff", &lost, &read],
        vec!["report", &lost],
        vec!["verify-determinism", &keys],
        vec!["gameday", "brief", &playlist, "--out", &day],
        vec!["gameday", "run", &playlist, "--out", &day],
        vec!["gameday", "postmortem", &playlist, "--out", &day],
    ];
    for kind in ["openmetrics", "otlp", "grafana", "csv"] {
        commands.extend([vec!["export", kind, &lost], vec!["export", kind, &read]]);
    }
    for words in commands {
        let ran = run(&words);
        let output = format!("{}{}", ran.out, ran.err);
        ran.exits(i32::from(words[0] == "diff"));
        assert!(!output.contains(CANARY), "{words:?} prints the canary: {output}");
    }
    let mut seen = 0;
    search(&out, &mut seen);
    assert!(seen > 20, "only {seen} files were written");
    let history = std::fs::read_to_string(format!("{read}/history.jsonl")).unwrap();
    assert!(history.contains("secret-1"), "the key is replaced: {history}");
}

#[test]
#[ignore = "slow"]
fn an_error_message_does_not_contain_a_secret_beside_the_error() {
    let folder = tempfile::tempdir().unwrap();

    for text in [
        format!("title = {{ secret = \"{CANARY}\", extra = 1 }}\n"),
        format!("title = {{ secret = \"{CANARY} }}\nstory = \"\"\n"),
        format!("title = {{ secret = \"{CANARY}\" }}\nstory = \"{CANARY}\"\n"),
        format!("[[operation]]\nkey = {{ secret = \"{CANARY}\" }}\nkez = 1\n"),
    ] {
        let ran = run(&["run", &write(&folder, "bad.toml", &text)]);
        ran.exits(65);
        assert!(!ran.err.contains(CANARY), "{}", ran.err);
    }
}
