//! The extent of a violation, and the mechanism of a missed SLO.

use wrack_checkers::extent::{self, Violated};
use wrack_checkers::{Evidence, by_code};
use wrack_history::extent::Extent;
use wrack_history::{History, Moment, Operation, Outcome, Settings, Value, Verdict, codec};

use crate::program::{run_in, write, write_scenario};

const RAFT: &str = "[design]\nname = 'raft'\nnodes = 3\n";
const REGISTER: &str = "[workload]\nname = 'register'\nrate = '30/s'\nclients = 3\n";
const AVAILABLE: &str = "[[slo]]\nmetric = 'availability'\nat_least = '99%'\n";
const QUICK: &str = "[[slo]]\nmetric = 'latency'\nquantile = 'p90'\nat_most = '50ms'\n";

struct Shown {
    terminal: String,
    page: String,
    history: History,
}

fn show(variant: &str, sections: &[&str]) -> Shown {
    let folder = tempfile::tempdir().unwrap();
    let phases = "[phases]\nfaults = '8s'\nquiet = '3s'\nbeyond_model = true\n";
    write_scenario(&folder, "case.toml", &(sections.concat() + phases));
    let ran = run_in(&folder, &["run", "case.toml", "--variant", variant, "--seed", "0"]);
    let result = folder.path().join("wrack-out/case").join(variant).join("0");
    let read = |name| std::fs::read_to_string(result.join(name)).expect(&ran.err);
    let history = codec::read(read("history.jsonl").as_bytes()).unwrap().history;
    Shown { page: read("report.html"), history, terminal: ran.out }
}

fn fault(kind: &str, rest: &str) -> String {
    format!("[[fault]]\nkind = '{kind}'\nat = '2s'\nfor = '5s'\n{rest}\n")
}

#[track_caller]
fn assert_explains(sections: &[&str], words: &str) {
    let terminal = show("reference", sections).terminal;
    assert!(terminal.contains(words), "no `{words}` in\n{terminal}");
}

/// Overlapping changes and reads, whose results lag by up to three changes.
fn generated(model: &str, seed: u64, length: u64) -> History {
    let mut state = seed;
    let mut below = |bound: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % bound
    };
    let mut changes = 0;
    let mut history = History::default();
    for id in 0..length {
        let moment = |index| Moment { index, ns: index };
        let mut operation = Operation {
            id,
            process: id as u32,
            session: id as u32,
            key: "k".into(),
            function: "read".into(),
            argument: Value::Nil,
            result: Value::Nil,
            outcome: Outcome::Ok,
            invoke: moment(10 * id),
            complete: moment(10 * id + 1 + 11 * below(3)),
            details: None,
        };
        if id == 0 || below(2) == 0 {
            changes += 1;
            operation.function = if model == "register" { "write" } else { "add" }.into();
            operation.argument = Value::from(if model == "counter" { 1_i64 } else { changes });
        } else {
            let seen = (changes - below(4) as i64).max(1);
            operation.result = match model {
                "g-set" => Value::List((1..=seen).map(Value::from).collect()),
                _ => Value::from(seen),
            };
        }
        history.operations.push(operation);
    }
    history
}

/// The stale reads of one key, by their definition.
fn naive_stale_reads(model: &str, history: &History) -> Vec<u64> {
    let (reads, changes): (Vec<_>, Vec<_>) =
        history.operations.iter().partition(|operation| operation.function == "read");
    let is_stale = |read: &&&Operation| {
        let mut owed = changes.iter().filter(|change| change.precedes(read));
        match model {
            "counter" => read.result.as_integer() < Some(owed.count() as i64),
            "g-set" => owed.any(|add| !read.result.as_list().unwrap().contains(&add.argument)),
            _ => owed.any(|newer| {
                let wrote_it = changes.iter().filter(|write| write.argument == read.result);
                let read_it = reads.iter().filter(|other| other.result == read.result);
                read.result.is_nil()
                    || newer.argument != read.result
                        && wrote_it.chain(read_it).any(|older| older.precedes(newer))
            }),
        }
    };
    reads.iter().filter(|read| read.is_ok()).filter(is_stale).map(|read| read.id).collect()
}

/// `None` if the history satisfies the guarantee.
fn extent(code: &str, model: &str, history: &History) -> Option<Extent> {
    let evidence = Evidence::of_history(history, model);
    let judgement = &by_code(code).unwrap().judge(&evidence, &Settings::default());
    let violated = Violated { judgement, history, faults: &[] };
    (judgement.verdict == Verdict::Invalid)
        .then(|| extent::count(violated, &evidence, &Settings::default()))
}

#[test]
fn stale_reads_match_a_naive_count_and_the_unmarked_operations_are_linearizable() {
    for model in ["register", "g-set", "counter"] {
        for seed in 0..100 {
            let mut history = generated(model, seed, 24);
            let naive = naive_stale_reads(model, &history);
            let found = extent("LIN", model, &history).unwrap_or_default();
            let marked = Vec::from_iter(found.marks.iter().filter_map(|mark| mark.operation));
            assert_eq!(found.stale_reads, naive.len() as u64, "{model}, seed {seed}");
            assert!(naive.iter().all(|id| marked.contains(id)), "{model}, seed {seed}");
            history.operations.retain(|operation| !marked.contains(&operation.id));
            assert_eq!(extent("LIN", model, &history), None, "{model}, seed {seed}");
        }
    }
}

#[test]
fn a_count_goes_beyond_the_listed_anomalies_and_its_marks_are_bounded() {
    let mut history = generated("register", 1, 3_000);
    let mut reads = 0;
    for read in history.operations.iter_mut().filter(|operation| operation.function == "read") {
        read.result = Value::from(-1_i64);
        reads += 1;
    }
    let found = extent("PHANTOM", "register", &history).unwrap();
    assert!(found.is_complete && found.count == reads && found.marks.len() <= 502, "{found:?}");
    assert_eq!(found.marks.iter().map(|mark| mark.count).sum::<u64>(), reads);
}

#[test]
fn a_run_reports_the_stale_reads_of_every_partition_and_spares_managers_the_details() {
    let partitions = "[[fault]]\nkind = 'partition'\ntarget = { role = 'leader' }\nclients_with_target = 1\n\
        at = '1s'\nfor = '3s'\nevery = '3500ms'\ntimes = 2\n";
    let variant = "check_quorum = false\n[variants.stale_local_read]\nexpect = 'linearizable'\n";
    let workload = "keys = 1\nmix = { read = 3, write = 1 }\n[client]\nattempts = 1\n";
    let shown = show("stale_local_read", &[RAFT, variant, REGISTER, workload, partitions]);
    let count = naive_stale_reads("register", &shown.history).len();
    for text in [&shown.terminal, &shown.page] {
        let has_count = text.contains(&format!("t least {count} stale reads"));
        assert!(has_count && text.contains("both partitions"), "{count}: {}", shown.terminal);
    }
    assert_eq!(shown.page.matches("class=\"panel for-executive").count(), 1);
    let (_, summary) = shown.page.split_once("class=\"executive\"").unwrap();
    let (summary, _) = summary.split_once("</main>").unwrap();
    assert!(summary.contains("outdated data") && summary.contains("2 network partitions"));
    for internal in ["n1", "n2", "n3", "lineariz", "wrack ", "stale_local_read"] {
        assert!(!summary.contains(internal), "{internal} in {summary}");
    }
}

#[test]
fn a_failover_names_the_lease_only_if_the_standby_waited_for_it() {
    let design = "[design]\nname = 'single-writer'\nlease = '4s'\n";
    let owner = fault("crash", "target = { role = 'owner' }");
    assert_explains(&[design, REGISTER, AVAILABLE, &owner], "waited for the `lease` (4 s)");
    let store = fault("crash", "target = 'store'");
    assert_explains(&[design, REGISTER, AVAILABLE, &store], "waiting for store, which was down");
}

#[test]
fn a_lost_quorum_differs_from_stranded_clients_and_from_a_lagging_replica() {
    let crashes = fault("crash", "target = ['n1', 'n2']");
    assert_explains(
        &[RAFT, REGISTER, AVAILABLE, &crashes],
        "no quorum for 5 s: n1 and n2 were down",
    );
    let partition = fault("partition", "target = 'n1'\nclients_with_target = 1");
    assert_explains(&[RAFT, REGISTER, AVAILABLE, &partition], "could not reach the leader");
    let lag = "[[slo]]\nmetric = 'replica-lag'\nat_most = '1s'\n";
    assert_explains(&[RAFT, REGISTER, lag, &partition], "could not reach n1");
}

#[test]
fn a_fault_that_only_adds_to_a_delay_does_not_hide_the_timer_behind_it() {
    let outbox =
        "[design]\nname = 'outbox'\npoll = '3s'\n[workload]\nname = 'append-set'\nrate = '20/s'\n";
    let lag = "[[slo]]\nmetric = 'event-lag'\nat_most = '2s'\n";
    let pause = "[[fault]]\nkind = 'pause'\ntarget = 'consumer'\nat = '5s'\nfor = '2s'\n";
    assert_explains(&[outbox, lag, pause], "With `poll` at 600 ms instead of 3 s");
}

#[test]
fn one_slow_request_is_not_downtime() {
    let folder = tempfile::tempdir().unwrap();
    let rows = "process,f,argument,result,status,start_ms,end_ms\n\
        1,write,1,,ok,0,100\n1,write,2,,ok,1000,5000\n2,read,,1,ok,2000,2100\n2,read,,2,ok,3000,3100\n";
    write(&folder, "slow.csv", rows);
    run_in(&folder, &["check", "slow.csv", "--report", "page.html"]).exits(0);
    let page = std::fs::read_to_string(folder.path().join("page.html")).unwrap();
    let still_down = "still down";
    assert!(page.contains("no complete outage") && !page.contains(still_down));

    let failures =
        "1,write,3,,info,6000,10000\n2,read,,,fail,7000,7100\n2,read,,,fail,8000,10000\n";
    write(&folder, "down.csv", format!("{rows}{failures}"));
    run_in(&folder, &["check", "down.csv", "--report", "down.html"]).exits(0);
    assert!(std::fs::read_to_string(folder.path().join("down.html")).unwrap().contains(still_down));
}

#[test]
fn slow_requests_name_what_they_waited_for() {
    let disk = fault("slow-disk", "target = ['n1', 'n2', 'n3']\ndelay = '60ms'");
    assert_explains(&[RAFT, REGISTER, QUICK, &disk], "waiting for the disk at n");
    let capacity = "[[capacity]]\ntarget = 'backend'\nservice_time = '50ms'\nqueue = 3\n";
    assert_explains(
        &["[design]\nname = 'retries'\n", REGISTER, QUICK, capacity],
        "queue at backend was full",
    );
    let unreachable = QUICK.replace("50ms", "1ms");
    assert_explains(&[RAFT, REGISTER, &unreachable], "on the network between");
}
