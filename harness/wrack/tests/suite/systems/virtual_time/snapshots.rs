//! Snapshots change only the speed: `docs/concepts/virtual-time.md`.

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::super::{patiently, program, run};
use super::stacks::build;
use super::{of_python, project, store, store_in_python};
use crate::program::{root, wrack};

const CONTINUED: &str = "continued";
const NO_SNAPSHOT: &str = "had no snapshot";
const SKIPPED: &str = "skipped";

const SWARM: &str =
    "[swarm]\nfaults = [\"crash\", \"power-failure\"]\nabsent = \"0%\"\ntimes = 1\n";

/// Sweeps seeds with this memory for snapshots. Returns the line of each run, and what the sweep has told.
fn sweep(folder: &Path, system: &str, megabytes: &str, more: &[&str]) -> (Vec<String>, String) {
    let mut command = program(folder, true);
    command.env("WRACK_SNAPSHOT_MB", megabytes);
    let out = format!("wrack-out/{megabytes}");
    let words = ["sweep", "./faults.toml", "--system", system, "--time", "virtual", "--out", &out];
    let ran = run(command, &[&words[..], more, &["-v"]].concat());
    let runs = fs::read_to_string(folder.join(out).join("runs.jsonl")).expect(&ran.err);
    (runs.lines().map(Into::into).collect(), ran.err)
}

/// Compares both ways, and expects these words about snapshots.
#[track_caller]
pub(super) fn compare(folder: &TempDir, system: &str, told: &str) {
    let seeds = ["--seeds", "0..2", "--jobs", "1"];
    let [with, without] = ["2000", "0"].map(|memory| sweep(folder.path(), system, memory, &seeds));
    assert!(with.1.contains(told) && !without.1.contains(NO_SNAPSHOT), "{}", with.1);
    assert!(!told.contains(CONTINUED) || !with.1.contains(NO_SNAPSHOT), "{}", with.1);
    assert!(!without.1.contains(CONTINUED), "{}", without.1);
    assert!(with.0.len() == 2 && with.0.iter().all(|line| line.contains("trace_hash")));
    assert_eq!(with.0, without.0, "{system}");
}

/// The smoke test and both seeds.
pub(super) const SHARED: &str = "3 runs continued from 1 snapshot";

#[test]
#[ignore = "slow"]
fn all_kinds_of_state_come_back() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let shows_state = store_in_python().replace(
        "        self.send_response_only(200)",
        "            seen = state()\n        self.send_response_only(200, seen)",
    );
    let folder = of_python(&format!("{}{shows_state}", include_str!("snapshots.py")), SWARM);
    compare(&folder, "system.toml", SHARED);
    let runs = fs::read_to_string(folder.path().join("wrack-out/0/runs.jsonl")).unwrap();
    assert_eq!(runs.matches("\"verdict\":\"valid\"").count(), 2, "{runs}");
}

#[test]
#[ignore = "slow"]
fn tier_all_the_order_of_seeds_and_the_number_of_jobs_change_nothing() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = of_python(&store_in_python(), SWARM);
    let of = |memory, seeds, jobs| {
        sweep(folder.path(), "system.toml", memory, &["--seeds", seeds, "--jobs", jobs])
    };
    let (across_groups, told) = of("2000", "14..18", "1");
    assert!(told.contains("5 runs continued from 2 snapshots"), "{told}");
    assert_eq!(of("3000", "15..18", "3").0, across_groups[1..]);
    // No snapshot fits, so none waits for a second run.
    let (alone, told) = of("1", "17..18", "1");
    assert!(alone == across_groups[3..] && told.contains("2 runs continued from 2 snap"), "{told}");
}

/// Sweeps scenarios that consist of `faults.toml` and one of these texts each, both ways. Returns what the first way told.
fn compare_endings(folder: &TempDir, endings: &[String]) -> String {
    let path = folder.path().join("faults.toml");
    let beginning = fs::read_to_string(&path).unwrap();
    fs::remove_file(&path).and_then(|()| fs::create_dir(&path)).unwrap();
    for (number, ending) in endings.iter().enumerate() {
        fs::write(path.join(format!("{number}.toml")), format!("{beginning}{ending}")).unwrap();
    }
    let words = ["--seeds", "0..1", "--jobs", "1"];
    let [with, without] = ["2000", "0"].map(|mb| sweep(folder.path(), "system.toml", mb, &words));
    assert!(with.0.len() == endings.len() && with.0.iter().all(|it| it.contains("trace_hash")));
    assert_eq!(with.0, without.0);
    with.1
}

/// A store with a file for each key, which it never syncs. It works so hard that a further snapshot pays.
fn careless_store(faults: &str) -> TempDir {
    let write = "sum(range(2_000_000)); open(key, 'a').write(f' {value}')";
    let read = "(os.path.exists(key) and open(key).read().split() or ['null'])[-1]";
    let python = store_in_python()
        .replace("os.write(log, f\"\\n{key} {value} ;\".encode())", write)
        .replace("                os.fsync(log)\n", "")
        .replace("values.get(key, \"null\")", read);
    let system = store("python3 {here}/store.py");
    project(&system.replace("nodes", "promises = [\"liveness\"]\nnodes"), &python, faults)
}

fn fault_at(kind: &str, ms: u64) -> String {
    format!("[[fault]]\nkind = \"{kind}\"\ntarget = \"n1\"\nat = \"{ms}ms\"\nfor = \"100ms\"\n")
}

#[test]
#[ignore = "slow"]
fn runs_with_other_faults_continue_from_their_shared_beginning() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = careless_store(&fault_at("power-failure", 200));
    let late = |ms| fault_at("power-failure", ms);
    let twice = |ms| late(1_500) + &fault_at("crash", ms);
    // The third one takes a snapshot before 1.5 s, the sixth one a further one, and the last one fits neither.
    let endings = [late(1_600), late(1_550), twice(2_800), late(1_700), twice(2_850), twice(2_900)];
    let told = compare_endings(&folder, &[&endings[..], &[twice(2_950), late(600)]].concat());
    assert!(told.contains(&format!("runs {SKIPPED} a shared beginning")), "{told}");
}

#[test]
#[ignore = "slow"]
fn tier_all_runs_continue_from_the_start_if_their_shared_beginning_cannot_be_saved() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = careless_store(&fault_at("pause", 200));
    let path = folder.path().join("store.py");
    let python = fs::read_to_string(&path).unwrap();
    let with_several_keys = "len(os.listdir()) > 4 and os.openpty(); sum(range(";
    fs::write(path, python.replace("sum(range(", with_several_keys)).unwrap();
    let endings = [1_600, 1_550, 1_700, 1_650].map(|ms| fault_at("power-failure", ms));
    let told = compare_endings(&folder, &endings);
    let why = format!("a shared beginning {NO_SNAPSHOT}: python3 has /dev/pts/ptmx open");
    assert!(told.contains(&why) && told.contains(&format!("runs {CONTINUED} from")), "{told}");
    assert!(!told.contains(SKIPPED) && !told.contains(&format!("runs {NO_SNAPSHOT}")), "{told}");
}

#[test]
#[ignore = "slow"]
fn tier_all_runs_with_other_operations_continue_from_their_shared_beginning() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = careless_store("");
    let path = folder.path().join("faults.toml");
    let text = fs::read_to_string(&path).unwrap().replace("keys = 8\nrate = \"40/s\"\n", "");
    fs::write(path, text).unwrap();
    let operation = |number: u64| {
        let (ms, client) = (40 * number, 1 + number % 3);
        let function = format!("\"write\"\nvalue = {number}");
        let function = if number % 4 == 3 { "\"read\"" } else { &function };
        format!(
            "[[operation]]\nat = \"{ms}ms\"\nclient = \"client-{client}\"\nkey = \"k0\"\nfunction = {function}\n"
        )
    };
    let without = |gap: Range<u64>| (0..70).filter(|it| !gap.contains(it)).map(operation).collect();
    let told =
        compare_endings(&folder, &[50..53, 60..70, 52..60, 50..70, 0..0, 51..52].map(without));
    assert!(told.contains(&format!("runs {SKIPPED} a shared beginning")), "{told}");
}

#[test]
#[ignore = "slow"]
fn what_cannot_be_saved_or_restored_is_named_and_changes_nothing() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let late_session =
        "import os, time\nif os.fork() == 0: os.fork() and os.setsid(); time.sleep(99)";
    for (first_line, told) in [
        ("import os; os.openpty()", "3 runs had no snapshot: python3 has /dev/pts/ptmx open"),
        (
            "import os; os.fork() or os._exit(0)",
            "python3 has exited, but its parent has not waited",
        ),
        (late_session, "3 runs had no snapshot: python3: its parent called setsid after"),
    ] {
        compare(
            &of_python(&format!("{first_line}\n{}", store_in_python()), ""),
            "system.toml",
            told,
        );
    }
}

#[test]
#[ignore = "slow"]
fn descriptors_that_wrack_inherits_are_left_alone() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = of_python(&store_in_python(), "");
    let script = r#"mkfifo fifo && echo unread | { "$@" 7<&0 8<>fifo 9>>file </dev/null; cat; }"#;
    let mut shell = Command::new("sh");
    shell.args(["-c", script, "sh"]).arg(wrack().get_program()).current_dir(folder.path());
    let words = ["sweep", "./faults.toml", "--system", "system.toml", "--seeds", "0..1", "-v"];
    run(shell, &words).eprints("continued from 1 snapshot").prints("unread");
}

#[test]
#[ignore = "slow"]
fn a_budget_that_is_no_number_is_refused() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = of_python(&store_in_python(), "");
    let mut command = program(folder.path(), true);
    command.env("WRACK_SNAPSHOT_MB", "2G");
    run(command, &super::RUN).exits(65).eprints("WRACK_SNAPSHOT_MB is \"2G\"; write a number");
}

#[test]
#[ignore = "slow"]
fn node_comes_back() {
    if lacks(&[Need::Namespaces, Need::Node]) {
        return;
    }
    let node = project(&store("node {here}/store.js"), "", SWARM);
    fs::copy(root().join("tools/benchmarks/virtual/store.js"), node.path().join("store.js"))
        .unwrap();
    compare(&node, "system.toml", SHARED);
}

#[test]
#[ignore = "slow"]
fn tier_all_java_and_databases_come_back() {
    use Need::{Etcd, Java, MariaDb, Namespaces, PostgreSql, Redis, Sentinel};
    if lacks(&[Namespaces, Java, Redis, Sentinel, Etcd, PostgreSql, MariaDb]) {
        return;
    }
    let source = |name| root().join("tools/benchmarks/virtual").join(name);
    let java = project(&store("java -cp {here} Store"), "", SWARM);
    build(&java, &format!("javac -J-XX:-UsePerfData -d . {}", source("Store.java").display()));
    compare(&java, "system.toml", SHARED);
    // An anomaly adds the runs for its cause.
    let shared = "runs continued from";
    for system in ["redis", "etcd", "postgresql"] {
        compare(&project("", "", SWARM), system, shared);
    }
    let mariadb = project("", "", SWARM);
    let scenario = mariadb.path().join("faults.toml");
    let text = fs::read_to_string(&scenario).unwrap();
    fs::write(
        scenario,
        text.replace("\"register\"", "\"transactions-lists\"").replace("keys = 8\n", ""),
    )
    .unwrap();
    compare(&mariadb, "mariadb-serializable", shared);
}

#[test]
#[ignore = "slow"]
fn no_snapshot_is_left_when_wrack_is_killed() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = of_python(&store_in_python(), SWARM);
    // All processes of a sweep work in this folder, apart from the director and the members, which end with them.
    let count = || {
        let all = fs::read_dir("/proc").unwrap().flatten();
        all.filter(|it| fs::read_link(it.path().join("cwd")).is_ok_and(|cwd| cwd == folder.path()))
            .count()
    };
    let soon = |is_so: &dyn Fn() -> bool| {
        (0..6_000).any(|_| is_so() || (std::thread::sleep(Duration::from_millis(10)), false).1)
    };
    // After the seed 16, the snapshot of the first group waits.
    let words =
        ["sweep", "./faults.toml", "--system", "system.toml", "--seeds", "15..999", "--jobs", "1"];
    let mut child =
        patiently(|| program(folder.path(), true).args(words).args(["--out", "wrack-out"]).spawn());
    let runs =
        || fs::read_to_string(folder.path().join("wrack-out/runs.jsonl")).unwrap_or_default();
    assert!(soon(&|| runs().lines().count() >= 2) && count() > 6);
    child.kill().and_then(|()| child.wait()).unwrap();
    assert!(soon(&|| count() == 0));
}

#[test]
#[ignore = "slow"]
fn tier_all_a_guided_sweep_branches_and_a_branch_runs_by_itself() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = of_python(&store_in_python(), SWARM);
    let scenario = folder.path().join("faults.toml");
    fs::write(&scenario, fs::read_to_string(&scenario).unwrap().replace("40/s", "10/s")).unwrap();
    let (runs, _) = sweep(folder.path(), "system.toml", "2000", &["--guided", "--seeds", "0..37"]);
    let runs = runs.iter().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let branch = runs.into_iter().find(|run| run["seed"].is_string()).unwrap();
    let words =
        [&super::RUN[..], &["--format", "json", "--seed", branch["seed"].as_str().unwrap()]];
    let alone = run(program(folder.path(), true), &words.concat());
    assert!(
        alone.out.contains(branch["trace_hash"].as_str().unwrap()),
        "{}{}",
        alone.out,
        alone.err
    );
}
