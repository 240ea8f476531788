//! Both ends of a connection see the same with and without the relay of HTTP faults.

use std::{fs, thread};

use super::super::needs::{Need, lacks};
use super::super::{program, run};
use super::{RESULT, RUN, project, store_in_python};

const SYSTEM: &str = "[system.kinds.target]
nodes = 1
command = 'python3 {here}/store.py target'
ready = 'http://{address}:8080/up'
[system.kinds.caller]
nodes = 1
command = 'python3 {here}/store.py TIME'
after = 'target'
[system.client]
to = 'caller'
url = 'http://{address}:8080'
read = { request = 'GET /{key}' }
write = { request = 'PUT /{key}/{value}' }
";
const DELAY: &str = "action = 'delay'\ndelay = '1ms'\nshare = '100%'\n";

fn fault(kind: &str, [at_ms, for_ms]: [u64; 2]) -> String {
    format!("[[fault]]\nkind = '{kind}'\ntarget = 'target'\nat = '{at_ms}ms'\nfor = '{for_ms}ms'\n")
}

/// The logs of both members.
fn logs(time: &str, faults: &str, ends_ms: u64) -> String {
    let python = format!("{}{}", include_str!("relay.py"), store_in_python());
    let folder = project(&SYSTEM.replace("TIME", time), &python, faults);
    let path = folder.path().join("faults.toml");
    let text = fs::read_to_string(&path).unwrap().replace("40/s", "5/s").replace("\"2s", "\"100ms");
    fs::write(path, text.replace("\"3s", &format!("\"{ends_ms}ms"))).unwrap();
    let ran = run(program(folder.path(), true), &[&RUN[..], &["--time", time]].concat());
    let members = folder.path().join(RESULT).join("members");
    ["caller.log", "target.log"]
        .map(|log| fs::read_to_string(members.join(log)).expect(&ran.err))
        .concat()
}

/// Cuts the target off, and then lets it crash. Returns the logs of the run with the relay.
fn compare(time: &str, cut_ms: u64) -> String {
    let faults = fault("partition", [cut_ms, 2_400]) + &fault("crash", [cut_ms + 2_500, 600]);
    let relayed = faults.clone() + &fault("http-failure", [0, cut_ms]) + DELAY;
    let [without, with] = thread::scope(|scope| {
        let runs =
            [&faults, &relayed].map(|it| scope.spawn(move || logs(time, it, cut_ms + 3_100)));
        runs.map(|run| run.join().unwrap())
    });
    let seen = |logs: &str| {
        let mut lines = Vec::from_iter(logs.lines().filter_map(|line| line.split("probe ").nth(1)));
        lines.sort_unstable();
        lines.join("\n")
    };
    assert_eq!(seen(&with), seen(&without));
    for part in ["addresses: [True]", "cut: ['E", "crash: [b'']", "down: ['ECONNREFUSED']"] {
        assert!(with.contains(part), "{part}\n{with}");
    }
    with
}

#[test]
#[ignore = "slow"]
fn probes_see_the_same_in_virtual_time_before_and_during_a_delay() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let logs = compare("virtual", 2_000);
    assert!(logs.contains("wrack: HEAD /") && logs.contains("wrack: PUT /"), "{logs}");
}

#[test]
#[ignore = "slow"]
fn probes_see_the_same_in_real_time() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    compare("real", 300);
}
