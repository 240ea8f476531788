//! The general search of a system, and the failpoints that it uses.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, fault, log, of_python, project, store, store_in_python};

wrack_cases::tests!("search.cases");

/// The store with other lines in the place of its sync of a write.
fn store_with(lines: &str) -> String {
    let (store, sync) = (store_in_python(), "                os.fsync(log)\n");
    assert!(store.contains(sync));
    store.replace(sync, &String::from_iter(lines.lines().map(|it| format!("{:16}{it}\n", ""))))
}

fn search(folder: &TempDir, seeds: &str, code: i32, part: &str) {
    let words = ["sweep", "--system", "system.toml", "--jobs", "1", "--until-found", "--seeds"];
    check(folder.path(), &[&words[..], &[seeds]].concat(), code, part);
}

fn result(folder: &TempDir) -> Value {
    serde_json::from_slice(&fs::read(folder.path().join(RESULT).join("result.json")).unwrap())
        .unwrap()
}

#[test]
#[ignore = "slow"]
fn a_search_finds_an_answer_before_the_sync() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let answer = "self.wfile.write(body)\n";
    let late = store_with("pass").replace(answer, &format!("{answer}        os.fsync(log)\n"));
    // The first of these seeds cuts the power at places.
    search(&of_python(&late, ""), "3..40", 1, "linearizable violated");
}

#[test]
#[ignore = "slow"]
fn tier_all_a_crash_at_each_place_finds_a_window_of_no_duration() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let hides = store_with("os.fsync(log)\nos.rename('log', 'old')\nos.rename('old', 'log')");
    // This seed is the first that crashes at places.
    search(&of_python(&hides, ""), "4..5", 1, "linearizable violated");
}

#[test]
#[ignore = "slow"]
fn a_file_in_a_folder_named_search_keeps_its_stated_minimum() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let lines = format!("ok_operations = 5000\n{}", fault("pause", ""));
    let folder = of_python(&store_in_python(), &lines);
    let folder = folder.path();
    fs::create_dir(folder.join("search")).unwrap();
    fs::rename(folder.join("faults.toml"), folder.join("search/system.toml")).unwrap();
    let words = ["run", "search/system.toml", "--system", "system.toml"];
    check(folder, &words, 2, "at least 5000 are needed");
}

#[test]
#[ignore = "slow"]
fn a_stall_holds_one_thread_and_a_known_place_is_stored_by_its_id() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let ticks = "import threading, time\n\
        def tick():\n    while not time.sleep(0.1): print('tick', flush=True)\n\
        threading.Thread(target=tick).start()\n";
    let ticks_with = |action: &str| {
        let trap = format!("point = \"known-place:1\"\naction = \"{action}\"\ndown = \"800ms\"");
        let folder =
            of_python(&format!("{ticks}{}", store_in_python()), &fault("failpoint", &trap));
        check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
        let point = result(&folder)["faults"][0]["settings"]["point"]["choice"].clone();
        let heading = format!("({})", point.as_str().unwrap());
        let log = log(&folder);
        let after = log.split_once(&heading).unwrap_or_else(|| panic!("{heading}\n{log}")).1;
        let seconds = |line: &str| line.split_whitespace().next().unwrap().parse::<f64>().unwrap();
        seconds(after.lines().find(|line| line.ends_with("tick")).unwrap())
    };
    assert!(ticks_with("stall") < 2.0 && ticks_with("pause") > 2.3);
}

#[test]
#[ignore = "slow"]
fn members_lose_their_power_along_with_the_one_at_the_failpoint() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let kind = |name| {
        format!("[system.kinds.{name}]\nnodes = 1\ncommand = \"python3 {{here}}/store.py\"\n")
    };
    let system = store("").replace("nodes = 1\n", "").replace("command = \"\"\n", "");
    let system = system + "to = \"n1\"\n" + &["n1", "n2", "n3"].map(kind).concat();
    let trap = "point = \"sent.clients\"\naction = \"power-failure\"\nalong = \"n3\"";
    let folder = project(&system, &store_in_python(), &fault("failpoint", trap));
    check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
    let result = result(&folder);
    let crashes = result["facts"].as_array().unwrap().iter();
    let crashes = crashes.filter(|record| record["fact"].to_string().contains("crashed"));
    let crashes = Vec::from_iter(crashes.map(|record| (&record["node"], &record["ns"])));
    assert_eq!(crashes, [(&0.into(), crashes[0].1), (&2.into(), crashes[0].1)]);
}

#[test]
#[ignore = "slow"]
fn a_sweep_counts_the_action_of_a_failpoint_as_a_fault_with_an_effect() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let limits = "[system.search]\nfaults = ['power-failure', 'crash', 'pause', 'failpoint']\n";
    let forgetful = store_in_python().replace("if words[2:]", "if False");
    let folder = project(&(store("python3 {here}/store.py") + limits), &forgetful, "");
    // This seed has only failpoints.
    let sweep = ["sweep", "--system", "system.toml", "--seeds", "3..4"];
    let out = check(folder.path(), &sweep, 1, "Triggered by the power failure of n1").out;
    let line = |start| out.lines().find(|line| line.starts_with(start)).unwrap();
    assert!(line("  tried: ").contains("power-failure"), "{out}");
    assert!(!line("  never reached or without effect: ").contains("power-failure"), "{out}");
}
