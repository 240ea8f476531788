//! Plants a secret in each place where one can enter a run, and searches all that commands write.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::{Need, Ran, lacks, program, run};
use crate::program::files_below;
use crate::secrets::{CANARY_STEM, search};

const SYSTEM: &str = r#"
[system]
time = "virtual"
promises = ["no-lost-writes"]
settles_within = "1s"
secrets.word = { env = "WORD" }
environment = ["shop.env", { MARKED = { secret = "CANARY10" }, NAMED = "{word}", DB_PASSWORD = "CANARY11" }]
kinds.store = { nodes = 1, command = "python3 {here}/shop.py store --password CANARY12 -pCANARY16x" }
kinds.web = { nodes = 1, command = "python3 {here}/shop.py web --password CANARY12" }

[system.client]
to = "web"
url = "http://ada:CANARY13@{address}:8080"
headers = { X-Api-Key = "CANARY14", X-Partner = "CANARY17" }
login = { request = "POST /login", body = '{"word": {word}}', keep = { grant = "grant" } }
add = { request = "POST /orders/{grant}", body = '{"order": {value}, "key": {key}}' }
read = { request = "POST /list?access_token=CANARY15", body = '{"key": {key}}', value = "all" }
"#;
const VARIABLES: &str = "MYSQL_PWD=CANARY30
Jwt__ClientSecret=CANARY31
SHOP=Host=db;Password=CANARY32;Username=a
JDBC=jdbc:postgresql://db/a?user=a&password=CANARY33
PQ=\"host=db password='CANARY 34' user=a\"
PARTNER=CANARY35-has-no-telling-name
HOOK=https://hooks.example/CANARY36/in-a-path
PART_PASSWORD=Order
OTHER_PASSWORD=rderLost
THIRD_PASSWORD=Refused
";
const SCENARIO: &str = r#"title = "t"
story = "s"
hypothesis = "h"
workload = { name = "append-set", clients = 1, keys = 1, rate = "15/s" }
phases = { faults = "500ms", quiet = "500ms" }
"#;
const RUN: &str = "run ./calm.toml --system system.toml --out out/run";
const RESULT: &str = "out/run/calm/reference/0";

fn project(system: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in [
        ("system.toml", system),
        ("calm.toml", SCENARIO),
        ("shop.env", VARIABLES),
        ("node.py", include_str!("secrets_node.py")),
        ("shop.py", include_str!("secrets.py")),
    ] {
        fs::write(folder.path().join(name), text).unwrap();
    }
    folder
}

/// Runs a command, which must print this part and no secret, and leave none in a file.
#[track_caller]
fn check(folder: &Path, line: &str, part: &str) -> Ran {
    let mut command = program(folder, false);
    command.env("WORD", "CANARY \"40\" & ä");
    if line == RUN {
        command.env("WRACK_STRACE", "web");
    }
    let ran = run(command, &Vec::from_iter(line.replace("RESULT", RESULT).split(' ')));
    let output = format!("{}{}", ran.out, ran.err);
    assert!(output.contains(part) && !output.contains(CANARY_STEM), "{line}: {output}");
    search(&folder.join("out"), &mut 0);
    ran
}

#[test]
#[ignore = "slow"]
fn no_command_shows_a_secret_and_the_run_still_repeats() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = project(SYSTEM);
    let check = |line: &str, part: &str| check(folder.path(), line, part);
    check(RUN, r#""key": "k0", "token": 34"#).exits(1);
    check(&format!("{RUN} --rehearse"), "access_token=***").exits(0);
    check("replay RESULT --trace", "api_key=***");
    check("report RESULT", "").exits(0);
    check("diff RESULT RESULT", "").exits(0);
    for kind in ["perfetto", "otlp", "openmetrics", "grafana", "csv"] {
        check(&format!("export {kind} RESULT --out out/{kind}"), "").exits(0);
    }
}

#[test]
#[ignore = "slow"]
fn tier_all_a_search_and_its_shrunk_scenario_show_no_secret() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = project("");
    fs::write(folder.path().join("calm.toml"), [SCENARIO, SYSTEM].concat()).unwrap();
    let check = |line: &str, part: &str| check(folder.path(), line, part);
    check("sweep ./calm.toml --seeds 0..1 --jobs 1 --out out/sweep", "no-lost-writes").exits(1);
    check("run ./calm.toml --format json --out out/run", "anomalies").exits(1);
    check("keep RESULT --out out/kept --name lost --max-runs 1", "lost.toml").exits(0);
    check("gate out/kept --seeds 0..1 --jobs 1 --out out/gate", "no-lost-writes");
    check("shrink RESULT --max-runs 2 --jobs 1 --out out/shrunk", "");
    check("run out/shrunk --out out/again", "no-lost-writes");
    check("run ./calm.toml --time real --out out/run", "no-lost-writes").exits(1);
    check("replay RESULT", "Lost write");
}

#[test]
#[ignore = "slow"]
fn a_secret_does_not_hide_a_forbidden_text() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let forbidden = "[system]\nforbidden = ['OrderLostError', 'OrderRefused', '{word}', '***']";
    let folder = project(&SYSTEM.replace("[system]", forbidden));
    let ran = check(folder.path(), &format!("{RUN} --format json"), "{word} never occurs");
    for part in ["Error never occurs", "$THIRD_PASSWORD never occurs"] {
        assert!(ran.out.contains(part), "{}", ran.out);
    }
    assert!(!ran.out.contains("*** never occurs"), "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn a_start_that_fails_shows_no_secret() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = project(&SYSTEM.replace("--password", "--refused-password"));
    check(folder.path(), RUN, "Host=db;Password=$SHOP;Username=a");
}

#[test]
#[ignore = "slow"]
fn a_gate_in_real_time_replaces_the_last_one_only_if_its_system_starts() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    const GATE: &str = "gate ./calm.toml --system system.toml --time real --seeds 0..1 --out out";
    let folder = project(SYSTEM);
    for _ in 0..2 {
        check(folder.path(), GATE, "no-lost-writes").exits(1);
    }
    let before = files_below(&folder.path().join("out"));
    let refused = SYSTEM.replace("--password", "--refused-password");
    fs::write(folder.path().join("system.toml"), refused).unwrap();
    check(folder.path(), GATE, "cannot connect").exits(2);
    assert!(files_below(&folder.path().join("out")) == before);
}

#[test]
#[ignore = "slow"]
fn a_program_for_maelstrom_shows_no_secret() {
    const NODE: &str = r#"[system]
protocol = "maelstrom"
nodes = 1
command = "python3 {here}/node.py"
environment.WORD = { secret = "CANARY1" }
"#;
    let folder = project("");
    fs::write(folder.path().join("calm.toml"), SCENARIO.replace("append-set", "echo") + NODE)
        .unwrap();
    check(folder.path(), "run ./calm.toml --out out/run", r#""echo": "secret-1""#).exits(1);
    check(folder.path(), "replay RESULT --trace", "has secret-1 and password=***");

    let system = NODE.replace("node.py", "node.py --password CANARY2x");
    fs::write(folder.path().join("system.toml"), system + "requests = 'echo'\n").unwrap();
    fs::write(folder.path().join("calm.toml"), SCENARIO.replace("append-set", "echo")).unwrap();
    check(folder.path(), "run ./calm.toml --system system.toml --out out/run", "INVALID").exits(1);
    check(folder.path(), "replay RESULT --trace", "has secret-1 and password=***");
}
