//! The search of a system with a dependency: planned outages, their matrix, and resets during a response.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, project, store_in_python};

wrack_cases::tests!("outages.cases");

const SYSTEM: &str = "[system]
time = 'virtual'
[system.kinds.web]
nodes = 1
after = 'db'
command = 'python3 {here}/front.py MODE'
[system.kinds.db]
nodes = 1
command = 'python3 {here}/store.py'
ready = 'tcp://{address}:8080'
[system.client]
to = 'web'
url = 'http://{address}:8080'
read = { request = 'GET /{key}' }
write = { request = 'PUT /{key}/{value}' }
";
const RESETS: &str = "[[fault]]\nkind = 'connection-reset'\ntarget = 'db'\nat = '1s'\nfor = '1s'\n";

/// `front.py` in this mode, in front of a durable store.
fn stack(mode: &str, more_of_system: &str, faults: &str) -> TempDir {
    let store = store_in_python().replacen("lock = ", "os.fsync(os.open('.', 0))\nlock = ", 1);
    let folder = project(&(SYSTEM.replace("MODE", mode) + more_of_system), &store, faults);
    fs::write(folder.path().join("front.py"), include_str!("outages/front.py")).unwrap();
    folder
}

#[track_caller]
fn wrack(folder: &TempDir, words: &str, code: i32, part: &str) -> crate::program::Ran {
    check(folder.path(), &Vec::from_iter(words.split(' ')), code, part)
}

fn read(folder: &TempDir, file: &str) -> String {
    fs::read_to_string(folder.path().join(file)).unwrap()
}

fn read_json(folder: &TempDir, file: &str) -> Value {
    serde_json::from_str(&read(folder, file)).unwrap()
}

#[test]
#[ignore = "slow"]
fn the_first_planned_outage_outlasts_a_callers_patience_and_fills_two_cells() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let limits = "[system.search]\nbounds = { pause = '2s', liveness = '5s' }\n";
    let folder = stack("gives-up", limits, "");
    wrack(
        &folder,
        "sweep --system system.toml --seeds 2..3 --skip liveness",
        1,
        "liveness violated",
    )
    .prints("outages: 2 of 12 tested; not tested: db silent (short)");
    let summary = read_json(&folder, "wrack-sweep/summary.json");
    let cells = summary["groups"][0]["outages"].as_array().unwrap();
    let tested = cells.iter().filter(|cell| cell["seeds"] == 1);
    let tested = Value::from_iter(tested.map(|cell| json!([cell["service"], cell["outage"]])));
    assert_eq!(tested, json!([["db", { "short": "refusing" }], ["db", { "long": "refusing" }]]));
    assert_eq!(read(&folder, "wrack-sweep/report.html").matches("not tried</span>").count(), 10);
    wrack(&folder, "merge wrack-sweep --out merged", 1, "outages: 2 of 12 tested")
        .prints("narrowed: pause up to 2s")
        .prints("too few seeds");
}

#[test]
#[ignore = "slow"]
fn a_reset_loses_the_response_and_the_next_one_waits_for_a_reconnect() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let resets = |mode: &str| {
        let folder = stack(mode, "", &format!("{RESETS}share = '100%'\n"));
        check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
        let log = read(&folder, &format!("{RESULT}/members/web.log"));
        let seen = log.matches("Connection reset by peer").count();
        assert_eq!(
            read_json(&folder, &format!("{RESULT}/result.json"))["faults"][0]["effect"],
            seen
        );
        seen
    };
    assert_eq!(resets("fixed-pool"), 1);
    assert!(resets("no-pool") > 10);
}
