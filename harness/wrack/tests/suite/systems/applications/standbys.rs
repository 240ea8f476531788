//! Systems in which only the leader serves, and faults on one of their ports. The system is `store.py`.

use super::{RESULT, RUN, Shop};
use crate::systems::monitored::LAST_TRACE;
use crate::systems::needs::{Need, lacks};

wrack_cases::tests!("standbys.cases");

const CLIENT: &str = "[system.client]\nurl = 'http://{address}:8080'\nrefused = [421]\n\
    read = { request = 'GET /{key}', absent = 404 }\nwrite = { request = 'PUT /{key}', body = '{value}' }\n\
    cas = { request = 'PUT /{key}', body = '{value}', headers = { If-Match = '{expected}' }, mismatch = 412 }\n";

fn store(nodes: u32, standbys: &str, rest: &str) -> Option<Shop> {
    let system = format!(
        "nodes = {nodes}\nstarts_within = '8s'\n\
         command = 'python3 -S {{here}}/store.py {{address}} {standbys} {{each:{{address}}: }}'\n{CLIENT}{rest}"
    );
    Shop::new("register", &system).inspect(|shop| shop.write("store.py", include_str!("store.py")))
}

#[test]
#[ignore = "slow"]
fn a_fault_on_one_port_leaves_the_other_ports_alone() {
    // The check of the other port is a client's operation, so that it crosses the same links.
    let fault = "[system.client.health]\nurl = 'http://{address}:8081'\nrequest = 'GET /'\n\
                 [[fault]]\nkind = 'latency'\ntarget = 'n1'\nport = 8080\ndelay = '100ms'\nat = '0s'\nfor = '1500ms'";
    let Some(shop) = store(1, "421", fault) else { return };
    for command in ["run ./case.toml -v", "run ./case.toml -v --time real"] {
        shop.expect(command, 0, &["of port 8080"]);
        let text = shop.read(&format!("{RESULT}/history.jsonl"));
        let history = wrack_history::codec::read(text.as_bytes()).unwrap().history;
        let fastest_ms = |function: &str| {
            let early = history
                .operations
                .iter()
                .filter(|one| one.is_ok() && one.invoke.ns < 1_000_000_000);
            let calls = early.filter(|one| one.function == function && one.invoke.ns > 100_000_000);
            calls.map(|one| (one.complete.ns - one.invoke.ns) / 1_000_000).min().unwrap()
        };
        assert!(fastest_ms("read") >= 200 && fastest_ms("health") < 100, "{command}: {text}");
    }
    shop.edit("kind = 'latency'", "kind = 'partition'")
        .edit("delay = '100ms'\n", "")
        .edit("port = 8080", "port = 9");
    shop.expect(RUN, 2, &["only on port 9", "had too little effect"]);
    shop.expect("run ./case.toml --time real --no-isolation", 65, &["`port` of partition needs"]);
}

#[test]
#[ignore = "slow"]
fn a_fault_has_an_effect_on_requests_that_are_rare_and_quick() {
    let fault = "[[fault]]\nkind = 'latency'\ntarget = 'n1'\ndelay = '100us'\nat = '0s'\nfor = '1500ms'\n\
                 [[fault]]\nkind = 'clock-step'\ntarget = 'n1'\noffset = '5s'\nat = '200ms'\nfor = '1s'";
    let Some(shop) = store(1, "421", fault) else { return };
    shop.expect("run ./case.toml -v --set workload.rate=10/s", 0, &["messages delayed"]);
    let result: serde_json::Value =
        serde_json::from_str(&shop.read(&format!("{RESULT}/result.json"))).unwrap();
    let count = |key: &str| result["faults"][0][key].as_u64().unwrap();
    // Each request needs at least one packet in each direction.
    assert!(count("operations_open") >= 5, "{}", result["faults"]);
    assert!(count("effect") >= 2 * count("operations_open"), "{}", result["faults"]);
    let wrong_clock_ms = result["faults"][1]["effect"].as_u64().unwrap();
    assert!((995..=1_005).contains(&wrong_clock_ms), "{wrong_clock_ms}");
}

/// A primary and its replica, which the fault `promote` turns into a second primary.
fn promoted_replica(workload: &str, rest: &str) -> Option<Shop> {
    let system = format!(
        "nodes = 2\ncommand = 'sh {{here}}/redis.sh {{host}}'\nsettles_within = '1s'\n\
         faults.promote.inject = 'redis-cli replicaof no one'\n{rest}\n\
         url = 'redis://{{address}}'\nrefused = ['READONLY', 'LOADING']\n\
         [[fault]]\nkind = 'promote'\ntarget = 'n2'\nat = '300ms'"
    );
    let script = "[ $1 = n1 ] || replica='--replicaof n1 6379'\n\
                  exec redis-server --protected-mode no --repl-diskless-sync-delay 0 $replica";
    let shop = Shop::new(workload, &system).filter(|_| !lacks(&[Need::Redis]))?;
    shop.edit("faults = '1500ms'", "faults = '3s'").write("redis.sh", script);
    Some(shop)
}

#[test]
#[ignore = "slow"]
fn an_element_that_a_promoted_replica_still_has_is_explained_by_two_writers() {
    let client = "promises = ['convergence', 'no-lost-writes']\n[system.client]\n\
                  add.request = 'SADD {key} {value}'\nread.request = 'SMEMBERS {key}'";
    let Some(shop) = promoted_replica("append-set", client) else { return };
    let parts = ["and still had it at", "both accepted writes to", "Triggered by promote F1"];
    let output = shop.expect(RUN, 1, &parts);
    let timing = "timing";
    assert!(wrack_plain_text::cause::ONLY_TIMING.contains(timing));
    assert!(!output.contains(LAST_TRACE) && !output.contains(timing), "{output}");
}

#[test]
#[ignore = "slow"]
fn two_members_that_both_lead_and_accept_writes_are_called_a_split_brain() {
    let client = "promises = ['linearizable']\n\
                  leader = { url = 'redis://{address}', request = 'ROLE', value = '0', is = 'master' }\n\
                  [system.client]\nwrite.request = 'SET {key} {value}'\nread.request = 'GET {key}'";
    let Some(shop) = promoted_replica("register", client) else { return };
    shop.expect(RUN, 1, &["n1 still acted as leader", "(split brain)"]);
    // Without their roles, only the writes show it.
    shop.edit("leader = {", "# {").expect(RUN, 1, &["both accepted writes to", "split brain"]);
}
