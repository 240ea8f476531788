//! `--set` reaches a system in a file of its own, and a sweep compares its settings.

use std::fs;

use super::needs::{Need, lacks};
use crate::program::{read_json, run_in, write, write_scenario};

/// A register that waits for `DELAY_MS` before each answer.
const SYSTEM: &str = r#"
[system]
nodes = 1
time = "virtual"
command = "python3 {here}/store.py {address}"
environment = { DELAY_MS = "0" }
[system.client]
url = "http://{address}:8080"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}/{value}" }
"#;

const STORE: &str = r#"
import os, socket, sys, time
server, values = socket.create_server((sys.argv[1], 8080)), {}
while True:
    with server.accept()[0] as client:
        if words := client.recv(4096).split():
            _, key, *value = words[1].split(b"/")
            values.update(zip([key], value))
            time.sleep(int(os.environ["DELAY_MS"]) / 1000)
            client.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + values.get(key, b"null"))
"#;

const SCENARIO: &str = "workload = { name = 'register', rate = '10/s', clients = 1 }
phases = { faults = '10s', quiet = '2s' }
minimum = { overlapping_pairs = 0 }
slo = [{ metric = 'latency', quantile = 'p50', at_most = '40ms' }]
alternatives.slow.system.environment.DELAY_MS = '50'
";

#[test]
#[ignore = "slow"]
fn a_sweep_compares_the_settings_of_a_system_and_a_result_keeps_them() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    write(&folder, "store.toml", SYSTEM);
    write(&folder, "store.py", STORE);
    write_scenario(&folder, "case.toml", SCENARIO);
    let run = |command: &str| run_in(&folder, &Vec::from_iter(command.split(' ')));
    let secret = "--set system.environment.DB_PASSWORD=hunter2-of-today";
    let sweep = run(&format!("sweep case.toml --system store.toml --seeds 0..2 {secret}"));
    sweep.exits(0).prints("Only base meets every SLO.");
    let points =
        read_json(folder.path().join("wrack-sweep/summary.json"))["comparison"]["points"].take();
    let [base, slow] = [0, 1].map(|point| {
        points[point]["metrics"][0]["distribution"]["median"]["number"].as_u64().unwrap()
    });
    assert!((slow - base).abs_diff(50_000_000) < 2_000_000, "{base} and {slow}");
    for seed in 0..4 {
        let ran = run(&format!("run case.toml --system store.toml --seed {seed} -v"));
        assert!(!ran.out.contains("stalled threads"), "{}", ran.out);
    }
    // An SLO about speed also rules out stalls.
    let latency = "'latency', quantile = 'p50', at_most = '40ms'";
    let alone = SCENARIO
        .replace("alternatives.", "# ")
        .replace(latency, "'availability', at_least = '90%'");
    write_scenario(&folder, "alone.toml", &alone);
    let mut runs =
        (0..8).map(|seed| run(&format!("run alone.toml --system store.toml --seed {seed} -v")));
    assert!(runs.any(|ran| ran.out.contains("Wrack stalled threads in this seed")));
    for file in ["sweep.json", "summary.json", "figures.csv", "report.html"] {
        let text = fs::read_to_string(folder.path().join("wrack-sweep").join(file)).unwrap();
        assert!(!text.contains("hunter2") && !sweep.out.contains("hunter2"), "{file}");
    }
    run("run case.toml --system store.toml --set system.environment.DELAY_MS=60").exits(1);
    run("replay wrack-out/case/reference/0").exits(0).prints("DELAY_MS=60");
    run("run case.toml --system store.toml --set design.nodes=5")
        .exits(65)
        .eprints("has no effect");
}

/// A set whose elements become visible after a second.
const LATE_SET: &str = r#"
import json, socket, time
server, added = socket.create_server(("", 8080)), []
while True:
    with server.accept()[0] as client:
        if words := client.recv(4096).split():
            _, key, *values = words[1].split(b"/")
            added += [(time.time() + 1, key, int(value)) for value in values]
            visible = [value for due, own, value in added if due <= time.time() and own == key]
            client.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(visible).encode())
"#;

#[test]
#[ignore = "slow"]
fn tier_all_an_alternative_names_a_system_whose_event_lag_comes_from_its_history() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let system =
        SYSTEM.replace("write =", "add =").replace("time = \"virtual\"", "settles_within = '5s'");
    write(&folder, "store.toml", &system);
    write(&folder, "store.py", LATE_SET);
    let scenario = "design.name = 'outbox'
        workload = { name = 'append-set', keys = 1, rate = '60/s', mix = { add = 1, read = 1 } }
        phases = { faults = '4s', quiet = '2s' }
        minimum = { overlapping_pairs = 0, reads = 0 }
        slo = [{ metric = 'event-lag', quantile = 'p50', at_most = '800ms' }]
        alternatives.real.system = 'store.toml'";
    write_scenario(&folder, "case.toml", scenario);
    let run = |command: &str| run_in(&folder, &Vec::from_iter(command.split(' ')));
    run("run case.toml").exits(0);
    run("sweep case.toml --seeds 0..1")
        .exits(1)
        .prints("FAIL Only base meets every SLO.")
        .prints("only the model passes, and the real system does not")
        .prints("event lag and backlog are upper bounds");
    run("sweep case.toml --seeds 0..1 --set slo.0.at_most=800ms,2s --out both").exits(0);
    let real = "run case.toml --set alternative=real";
    run(real).exits(1).prints("event-lag was 1.0");
    run("replay wrack-out/case/reference/0").exits(0);
    run(&format!("{real} --set slo.0.at_most=2s")).exits(0);
    run(&format!("{real} --set slo.0.at_most=1001ms --set workload.mix.add=19"))
        .exits(2)
        .prints("reads were too rare");
}
