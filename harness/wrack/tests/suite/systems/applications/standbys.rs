//! Systems in which only the leader serves, and faults on one of their ports. The system is `store.py`.

use super::{RESULT, RUN, Shop};
use crate::systems::monitored::LAST_TRACE;
use crate::systems::needs::{Need, lacks};

const CLIENT: &str = "[system.client]\nurl = 'http://{address}:8080'\nrefused = [421]\n\
    read = { request = 'GET /{key}', absent = 404 }\nwrite = { request = 'PUT /{key}', body = '{value}' }\n\
    cas = { request = 'PUT /{key}', body = '{value}', headers = { If-Match = '{expected}' }, mismatch = 412 }\n";
const LEADER: &str = "[system.leader]\nrequest = 'GET http://{address}:8081/'\n";

fn store(nodes: u32, standbys: &str, rest: &str) -> Option<Shop> {
    let system = format!(
        "nodes = {nodes}\nstarts_within = '8s'\n\
         command = 'python3 -S {{here}}/store.py {{address}} {standbys} {{each:{{address}}: }}'\n{CLIENT}{rest}"
    );
    Shop::new("register", &system).inspect(|shop| shop.write("store.py", include_str!("store.py")))
}

#[test]
fn clients_and_final_reads_follow_the_leader_however_standbys_turn_them_away() {
    for (standbys, rest) in [("421", ""), ("307", ""), ("closed", LEADER)] {
        let Some(shop) = store(3, standbys, rest) else { return };
        let notes = ["n1, n2 did not serve `read` and `write`", "convergence was not checked"];
        shop.expect("run ./case.toml -v", 0, &notes);
        assert!(!shop.read(&format!("{RESULT}/result.json")).contains("\"CONV\""));
        // This includes each cas of a client that has not seen a value yet.
        let history = shop.read(&format!("{RESULT}/history.jsonl"));
        assert!(history.contains("cas") && !history.contains("\"fail\""), "{history}");
    }
}

#[test]
fn a_leader_that_forgets_its_data_is_still_found() {
    let crash = "[[fault]]\nkind = 'crash'\ntarget = 'n2'\nat = '1s'\nfor = '100ms'";
    let Some(shop) = store(2, "421", crash) else { return };
    shop.expect(RUN, 1, &["INVALID"]);
}

#[test]
fn the_final_reads_leave_out_a_member_that_the_scenario_keeps_down() {
    let crash = "[[fault]]\nkind = 'crash'\ntarget = 'n1'\nat = '500ms'";
    let Some(shop) = store(3, "421", crash) else { return };
    shop.edit("quiet = '500ms'", "quiet = '500ms', stays_down = ['n1']").expect(RUN, 0, &["valid"]);
}

#[test]
fn tier_ci_a_system_does_not_start_if_nobody_serves_or_an_answer_is_not_described() {
    let Some(shop) = store(2, "503", "") else { return };
    shop.expect(RUN, 2, &["was not ready", "add its status or error code to `refused`"]);
    shop.edit("503 {each:{address}: }", "421 nobody");
    shop.expect(RUN, 2, &["no member executed write within `starts_within`: status 421"]);
}

#[test]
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

/// The same store behind a client program that answers a mismatch with this JSON.
fn behind_program(nodes: u32, standbys: &str, mismatch: &str) -> Option<Shop> {
    let shop = store(nodes, standbys, "")?;
    let program = format!(
        "[system.client]\ncommand = '''python3 -S {{here}}/client.py '{mismatch}' '''\nfunctions = ['read', 'write', 'cas']\n"
    );
    shop.edit(CLIENT, &program).write("client.py", include_str!("client.py"));
    shop.edit("rate = '20/s'", "rate = '20/s', mix = { read = 1, write = 1, cas = 2 }");
    Some(shop)
}

#[test]
fn tier_ci_a_cas_of_a_client_program_needs_no_result_if_a_mismatch_is_told_apart() {
    let Some(shop) = behind_program(2, "421", r#"{"fail": "mismatch"}"#) else { return };
    shop.edit("[system.client]", &format!("{LEADER}[system.client]"));
    shop.expect(RUN, 0, &["valid", "n1 did not serve", "reports a mismatch of `cas` as `fail`"]);
    shop.edit(r#"{"fail": "mismatch"}"#, r#"{"ok": null}"#);
    shop.expect(RUN, 65, &["that means a success", r#"answer `{"ok": false}`"#]);
}

#[test]
fn a_member_that_is_not_listening_behind_a_client_program_is_no_standby() {
    let Some(shop) = behind_program(2, "closed", r#"{"ok": false}"#) else { return };
    shop.expect(RUN, 2, &["n1", "was not ready"]);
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
fn tier_ci_two_members_that_both_lead_and_accept_writes_are_called_a_split_brain() {
    let client = "promises = ['linearizable']\n\
                  leader = { url = 'redis://{address}', request = 'ROLE', value = '0', is = 'master' }\n\
                  [system.client]\nwrite.request = 'SET {key} {value}'\nread.request = 'GET {key}'";
    let Some(shop) = promoted_replica("register", client) else { return };
    shop.expect(RUN, 1, &["n1 still acted as leader", "(split brain)"]);
    // Without their roles, only the writes show it.
    shop.edit("leader = {", "# {").expect(RUN, 1, &["both accepted writes to", "split brain"]);
}

#[test]
fn tier_ci_a_mismatch_that_is_reported_as_a_failure_costs_no_availability() {
    let Some(shop) = behind_program(2, "421", r#"{"fail": "mismatch"}"#) else { return };
    shop.edit("20/s", "60/s").edit("1500ms", "4s");
    let slo = "[[slo]]\nmetric = 'availability'\nat_least = '90%'\n";
    shop.edit("[system.client]", &format!("{slo}{LEADER}[system.client]"));
    shop.expect(RUN, 0, &["100%", "counts these requests as served"]);
    assert!(shop.read(&format!("{RESULT}/history.jsonl")).contains("did not match: mismatch"));
    shop.edit("\"mismatch\"", "\"not the leader\"");
    shop.expect(RUN, 2, &["an SLO includes `cas`"]);
    shop.edit("at_least = '90%'", "at_least = '90%'\nfunction = 'write'").edit("'4s'", "'12s'");
    shop.expect(RUN, 0, &["100%", "recovery time exclude `cas`"]);
}
