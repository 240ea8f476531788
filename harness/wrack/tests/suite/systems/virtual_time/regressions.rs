//! Kept regressions of a program that changes.

use std::fs;

use tempfile::TempDir;
use wrack_history::duration::{self, MILLISECOND};

use super::super::needs::{Need, lacks};
use super::stacks::build;
use super::{RESULT, RUN, check, fault, project, store};
use crate::program::root;

const KEPT: &str = "scenarios/regressions/001-faults.toml";
const GATE: [&str; 4] = ["gate", KEPT, "--jobs", "1"];
const BUILD: &str = "cc -g -pthread store.c -o store";
/// Without an argument, it gives up its data for good if a crash has interrupted a write.
const STORE: &str = r#"#include "server.h"
static int is_damaged;
static long lookup(struct request *request) {
    pthread_mutex_lock(&lock);
    long value = is_damaged ? ABSENT : load(request->key, ABSENT);
    pthread_mutex_unlock(&lock);
    return value;
}
static void save(struct request *request) { replace(request->key, request->number); }
static long update(struct request *request) {
    pthread_mutex_lock(&lock);
    symlink("yes", "busy");
    save(request);
    unlink("busy");
    pthread_mutex_unlock(&lock);
    return 0;
}
int main(int count, char **words) {
    is_damaged = count == 1 && !unlink("busy");
    return serve(lookup, update);
}
"#;

fn edit(folder: &TempDir, file: &str, from: &str, to: &str) {
    let path = folder.path().join(file);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains(from), "{from}: {text}");
    fs::write(&path, text.replace(from, to)).unwrap();
}

/// A project with a regression that crashes the store at this point.
fn kept(point: &str) -> TempDir {
    let folder = failing(point, "");
    check(folder.path(), &["keep", RESULT], 0, " of 20 variations; if the exact run passes");
    folder
}

/// A project with the result of such a crash, and of these further faults.
fn failing(point: &str, faults: &str) -> TempDir {
    let crash = fault("failpoint", &format!("point = '{point}'\ndown = '10ms'"));
    let folder = project(&store("{here}/store"), "", &(crash.replace("1500ms", "900ms") + faults));
    edit(&folder, "faults.toml", "keys = 8", "keys = 1");
    edit(&folder, "system.toml", "GET /{key}\"", "GET /{key}\", absent = 404");
    edit(&folder, "faults.toml", "\"3s\"\nquiet = \"2s\"", "'2s'\nquiet = '1s'");
    // Without keys, the write of the smoke test enters the history.
    edit(&folder, "system.toml", "{key}", "only");
    fs::copy(root().join("bugs/mutations/c/server.h"), folder.path().join("server.h")).unwrap();
    fs::write(folder.path().join("store.c"), STORE).unwrap();
    build(&folder, BUILD);
    check(folder.path(), &RUN, 1, "INVALID");
    folder
}

#[test]
#[ignore = "slow"]
fn a_kept_run_has_the_planned_times_of_power_failures_and_nothing_of_the_smoke_test() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (folder, file) = kept_with_power_failures("");
    assert!((1..=4).all(|n| file.contains(&format!("\nat = \"{n}00ms\""))), "{file}");
    assert!(!file.contains("at = \"0s\""), "{file}");
    check(folder.path(), &["run", "--system", "system.toml", "--rehearse"], 0, "GET ");
}

#[test]
#[ignore = "slow"]
fn a_kept_power_failure_stays_within_its_jitter() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (_, file) = kept_with_power_failures("jitter = '1ms'\n");
    let kept: toml::Table = file.parse().unwrap();
    let failures = kept["fault"].as_array().unwrap().iter();
    let failures = failures.filter(|fault| fault["kind"].as_str() == Some("power-failure"));
    let times = failures.map(|fault| duration::parse(fault["at"].as_str().unwrap()).unwrap());
    let rounded = times.map(|ns| (ns + MILLISECOND) / (2 * MILLISECOND) * 2);
    assert!(rounded.eq([100, 200, 300, 400]), "{file}");
}

/// A project with a regression that has four power failures with these further settings, and the text of its file.
fn kept_with_power_failures(settings: &str) -> (TempDir, String) {
    let power = "\n[[fault]]\nkind = 'power-failure'\ntarget = 'n1'\nat = '100ms'\nfor = '60ms'\nevery = '100ms'\ntimes = 4\n";
    let folder = failing("function:save", &format!("{power}{settings}"));
    check(folder.path(), &["keep", RESULT, "--max-runs", "1", "--jobs", "1"], 0, "wrote ");
    let file = fs::read_to_string(folder.path().join(KEPT)).unwrap();
    (folder, file)
}

#[test]
#[ignore = "slow"]
fn tier_all_a_regression_fails_after_an_edit_and_passes_after_a_fix_of_the_configuration() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = kept("function:save");
    edit(&folder, "store.c", "save(", "persist(");
    build(&folder, BUILD);
    check(folder.path(), &GATE, 1, "does, and runs in its place");
    // The variation has its failpoint at a call site.
    check(folder.path(), &["keep", KEPT, "--out", "again"], 0, "wrote again/001-");
    let (again, gate) = ("again/001-faults.toml", ["gate", "again", "--jobs", "1"]);
    assert!(fs::read_to_string(folder.path().join(again)).unwrap().contains("\"update\""));
    edit(&folder, "store.c", "symlink(", "audit(request);\nsymlink(");
    build(&folder, BUILD);
    check(folder.path(), &gate, 1, "does, and runs in its place");
    edit(&folder, "system.toml", "{here}/store", "{here}/store careful");
    check(folder.path(), &gate, 0, "variations when it was kept, in 0 of ");
    fs::remove_file(folder.path().join("system.toml")).unwrap();
    check(folder.path(), &gate, 74, "again/001-faults.toml: `system`: ");
}

/// It reports an assertion only if that fails.
const TILL: &str = r#"import json, os, socket
server = socket.create_server(("", 8080))
def fail(name: str) -> None:
    line = {"message": name, "assert_type": "always", "must_hit": True, "hit": True, "condition": False}
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as file:
        print(json.dumps({"antithesis_assert": line}), file=file)
while True:
    with server.accept()[0] as client:
        request, status = client.recv(2000), 200
        if b"/100 " in request:
            fail("no debt")
        if request:
            client.sendall(b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: 0\r\n\r\n" % status)
"#;
const OF_TILL: &str = "title = 't'\nstory = 's'\nhypothesis = 'h'\nseed = 0\nsystem = 'system.toml'
operation = [{ at = '10ms', client = 'client-1', function = 'pay', key = 'k0', value = [['sum', 100]] }]
regression = { anomaly = 'ASSERT', assertion = 'paid once', failed = 20, variations = 20 }
workload = { name = 'own', clients = 1 }
phases = { faults = '100ms', quiet = '1s', follow_recovery = true }
minimum = { ok_operations = 0, reads = 0, overlapping_pairs = 0, open_in_fault = 0 }";

#[test]
#[ignore = "slow"]
fn a_silent_assertion_is_no_fix_if_another_fails_or_the_kept_request_gets_an_error() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system = "[system]\nnodes = 1\ntime = 'virtual'\ncommand = 'python3 -S {here}/store.py'\nready = 'tcp://{address}:8080'\n\
                  [system.client]\nurl = 'http://{address}:8080'\npay = { request = 'POST /{sum}', draw = { sum = '1..9' } }";
    let (folder, gate) = (project(system, TILL, ""), ["gate", "kept.toml", "--jobs", "1"]);
    fs::write(folder.path().join("kept.toml"), OF_TILL).unwrap();
    check(folder.path(), &gate, 1, "\"no debt\" may be its new name");
    edit(&folder, "store.py", "fail(\"no debt\")", "status = 500");
    check(folder.path(), &gate, 2, "no kept pay ended ok");
}
