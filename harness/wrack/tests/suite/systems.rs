//! Running systems: the steps of the page `docs/start/service.md`, in real time.

#![cfg(target_os = "linux")]
#![allow(clippy::disallowed_methods, reason = "time is real here")]

#[cfg(target_arch = "x86_64")]
mod applications;
#[cfg(target_arch = "x86_64")]
mod compared;
#[cfg(target_arch = "x86_64")]
mod damaged;
mod described;
#[cfg(target_arch = "x86_64")]
mod django_shop;
#[cfg(all(target_arch = "x86_64", feature = "images"))]
mod images;
#[cfg(target_arch = "x86_64")]
mod members;
#[cfg(target_arch = "x86_64")]
mod monitored;
pub(crate) mod needs;
#[cfg(target_arch = "x86_64")]
mod rate_limiter;
#[cfg(target_arch = "x86_64")]
mod refusals;
#[cfg(target_arch = "x86_64")]
mod searching;
mod sections;
pub(crate) mod time;
#[cfg(target_arch = "x86_64")]
mod virtual_time;
#[cfg(target_arch = "x86_64")]
mod watched;
#[cfg(target_arch = "x86_64")]
mod web_sessions;
mod workloads;

use std::io::ErrorKind;
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use crate::program::{Ran, ran, root, wrack};
use described::{MINIMUM, together};
use needs::{Need, lacks, refused_run};
use time::retry_unknown;

/// The user `nobody`, as an example of an ordinary one.
const ORDINARY: u32 = 65_534;
/// Long enough for a busy machine.
const PATIENCE: Duration = Duration::from_secs(30);

/// Wrack with this working folder. If the test runs as root, `is_ordinary` starts Wrack as an ordinary user.
pub(crate) fn program(folder: &Path, is_ordinary: bool) -> Command {
    let mut command = wrack();
    command.current_dir(folder);
    if is_ordinary && fs::metadata("/proc/self").unwrap().uid() == 0 {
        // An ordinary user may not be able to read the folder of the program.
        let copy = folder.join("program");
        if !copy.exists() {
            fs::copy(command.get_program(), &copy).unwrap();
            chown(folder, Some(ORDINARY), Some(ORDINARY)).unwrap();
        }
        command = Command::new(copy);
        command.current_dir(folder).env("NO_COLOR", "1").env("WRACK_PROGRAM", "wrack");
        command.uid(ORDINARY).gid(ORDINARY).env_remove("SUDO_UID").env_remove("SUDO_GID");
    }
    command
}

/// The code block after the line of the page that ends with `line`.
fn block<'a>(page: &'a str, line: &str) -> &'a str {
    let (_, rest) = page.split_once(&format!("{line}\n\n```")).expect("the page has the line");
    let (_, rest) = rest.split_once('\n').expect("the block has a language");
    rest.split_once("```").expect("the block ends").0
}

/// The commands of a block `console` without `wrack`, each with the output that the page shows.
#[cfg(target_arch = "x86_64")]
fn commands(console: &str) -> impl Iterator<Item = (&str, &str)> {
    console.split("$ wrack ").skip(1).map(|step| step.split_once('\n').unwrap())
}

/// A part of the page's output that this output lacks. Numbers depend on the versions of programs, and do not count.
#[cfg(target_arch = "x86_64")]
fn missing<'a>(shown: &'a str, output: &str) -> Option<&'a str> {
    let parts = shown.split(|c: char| matches!(c, '\n' | '…') || c.is_ascii_digit());
    parts.map(str::trim).find(|part| !output.contains(part))
}

pub(crate) fn run(mut command: Command, words: &[&str]) -> Ran {
    command.args(words);
    ran(patiently(|| command.output()))
}

/// Starts a copy of the program. A process that another test started during the copy can still have the file open.
fn patiently<T>(mut start: impl FnMut() -> std::io::Result<T>) -> T {
    loop {
        match start() {
            Err(error) if error.kind() == ErrorKind::ExecutableFileBusy => thread::yield_now(),
            started => return started.unwrap(),
        }
    }
}

/// The text of the page.
fn page() -> String {
    fs::read_to_string(root().join("docs/start/service.md")).unwrap()
}

/// Makes the scenario of the page one of a design, which the system then replaces.
const DESIGN: &str = "\n[design]\nname = \"raft\"\n";

/// Faults that the service survives.
const MORE_FAULTS: &str = r#"
[[fault]]
kind = "clock-step"
target = "n1"
offset = "+90500ms"
at = "1s"
for = "2s"

[[fault]]
kind = "disk-full"
target = "n3"
at = "1s"
for = "2s"
min_effect = 0

"#;

/// Follows the steps of the page in this folder, with or without its fix of the service. The fixed service gets more
/// faults, its partition refuses connections, and it logs why it cannot reach a member.
fn run_service(path: &Path, is_mended: bool) -> Ran {
    let page = page();
    let new = run(program(path, is_mended), &["new", "shop", "--service"]);
    assert_eq!(new.code, 0, "{}", new.err);
    assert!(new.out.ends_with("wrack sweep --system shop.toml --until-found\n"));
    let description = fs::read_to_string(path.join("shop.toml")).unwrap();
    let is_date = |line: &&str| line.starts_with("date = ");
    let (dates, description): (String, String) =
        description.split_inclusive('\n').partition(is_date);
    assert_eq!(dates.lines().count(), 1);
    assert!(description.ends_with(block(&page, "which describes it:")), "{description}");
    if is_mended {
        let service = fs::read_to_string(path.join("shop.py")).unwrap();
        let change: Vec<&str> = block(&page, "Change this line of `shop.py`:").lines().collect();
        let (old, new) = (&change[0][1..], &change[1][1..]);
        assert!(service.contains(old));
        let service = service.replace("\"a member cannot be reached\"", "sys.exc_info()[1]");
        fs::write(path.join("shop.py"), service.replace(old, new)).unwrap();
    }
    let mut scenario = block(&page, "`cut-off.toml`:").to_owned();
    if is_mended {
        scenario =
            scenario.replace("kind = \"partition\"", "kind = \"partition\"\nmode = \"refuse\"");
        scenario =
            scenario.replace("[phases]", &format!("{MORE_FAULTS}[phases]\nbeyond_model = true"));
        // A disk without any data never becomes full.
        let file = "[system]\nfiles = { note = \"some data\" }";
        fs::write(path.join("shop.toml"), description.replace("[system]", file)).unwrap();
    }
    fs::write(path.join("cut-off.toml"), scenario + MINIMUM).unwrap();
    let words = ["run", "./cut-off.toml", "--system", "shop.toml", "-v"];
    retry_unknown(|| run(program(path, is_mended), &words))
}

/// Checks the logs in the report of the broken service, and that `replay` judges its stored history again.
fn check_result(folder: &Path) {
    let result = folder.join("wrack-out/cut-off/reference/0");
    let log = fs::read_to_string(result.join("members/n2.log")).unwrap();
    assert!(log.contains(" s  a member cannot be reached\n"), "{log}");
    let report = fs::read_to_string(result.join("report.html")).unwrap();
    for expected in ["<td>log</td>", "a member cannot be reached", "Answers"] {
        assert!(report.contains(expected), "{expected}");
    }
    let replay = || run(program(folder, false), &["replay", "wrack-out/cut-off/reference/0"]);
    let same = replay();
    assert_eq!(same.code, 0, "{}\n{}", same.out, same.err);
    same.prints("seed 0: invalid\n").prints("its stored history was judged again\n");
    // On a busy machine, writes overlap the read or time out, and then the anomaly has the more general name.
    assert!(
        ["\nStale ", "\nNot linearizable: "].iter().any(|name| same.out.contains(name)),
        "{same}"
    );
    let stored = fs::read_to_string(result.join("result.json")).unwrap();
    let (wrong, right) =
        ("\"verdict\": \"valid\",\n  \"doubts\"", "\"verdict\": \"invalid\",\n  \"doubts\"");
    assert!(stored.contains(right));
    fs::write(result.join("result.json"), stored.replace(right, wrong)).unwrap();
    let other = replay();
    assert_eq!(other.code, 1, "{}\n{}", other.out, other.err);
    assert!(other.out.contains("the verdict in the result is valid"), "{}", other.out);
}

#[test]
#[ignore = "slow"]
fn a_service_is_valid_without_its_bug_and_invalid_with_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    together(&[false, true], |&is_mended| {
        let folder = tempfile::tempdir().unwrap();
        let ran = run_service(folder.path(), is_mended);
        if is_mended {
            check_mended(&ran, folder.path());
        } else {
            check_found(&ran);
            check_result(folder.path());
        }
    });
}

/// Checks that the fixed service has survived each of its faults.
fn check_mended(mended: &Ran, folder: &Path) {
    assert_eq!(mended.code, 0, "{}\n{}", mended.out, mended.err);
    assert!(mended.out.starts_with("valid: 1 seed"), "{}", mended.out);
    for expected in [
        "from the others, connections refused",
        "clock-step: +90.5 s at n1",
        "milliseconds with a wrong clock",
        "disk-full: 0 bytes free at n3",
        "milliseconds without free space",
    ] {
        assert!(mended.out.contains(expected), "{expected}\n{}", mended.out);
    }
    let log = folder.join("wrack-out/cut-off/reference/0/members/n1.log");
    let log = fs::read_to_string(log).unwrap();
    assert!(log.contains("Connection refused"), "{log}");
}

/// Checks that a run of the service found its bug while n2 was cut off.
fn check_found(ran: &Ran) {
    assert_eq!(ran.code, 1, "{}\n{}", ran.out, ran.err);
    for expected in ["Violates linearizable", "n2, client-2, client-5 and client-8 from the others"]
    {
        assert!(ran.out.contains(expected), "{}", ran.out);
    }
}

/// Members that a test started itself.
struct Started(Vec<Child>);

impl Drop for Started {
    fn drop(&mut self) {
        for child in &mut self.0 {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }
}

#[test]
#[ignore = "slow"]
fn proxies_cut_off_a_member_that_runs_already() {
    let (page, folder) = (page(), tempfile::tempdir().unwrap());
    let path = folder.path();
    assert_eq!(run(program(path, false), &["new", "shop", "--service"]).code, 0);
    // No other program uses the ports of this address.
    let guide = fs::read_to_string(root().join("docs/guides/real-time.md")).unwrap();
    let guide = guide.replace("127.0.0.1", "127.99.0.1");
    let start = |line: &str| {
        let mut words = line.trim_end_matches(" &").split(' ');
        let mut member = Command::new(words.next().unwrap());
        member.args(words).current_dir(path).spawn().unwrap()
    };
    let _members = Started(block(&guide, "tutorial's service:").lines().map(start).collect());
    fs::write(path.join("running.toml"), block(&guide, "`running.toml`:")).unwrap();
    fs::write(path.join("cut-off.toml"), block(&page, "`cut-off.toml`:")).unwrap();
    check_found(&run(
        program(path, false),
        &["run", "./cut-off.toml", "--system", "running.toml", "-v"],
    ));
}

#[test]
#[ignore = "slow"]
fn without_isolated_hosts_proxies_cut_off_a_member() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path();
    assert_eq!(run(program(path, false), &["new", "shop", "--service"]).code, 0);
    fs::write(path.join("cut-off.toml"), block(&page(), "`cut-off.toml`:")).unwrap();
    let words = ["run", "./cut-off.toml", "--system", "shop.toml", "--no-isolation", "-v"];
    let refused = run(program(path, false), &words);
    assert!(refused.err.contains("set `ports` in `[system]`"), "{}", refused.err);
    let system = fs::read_to_string(path.join("shop.toml")).unwrap();
    let system = system.replace("nodes = 3", "nodes = 3\nports = [8080]");
    fs::write(path.join("shop.toml"), system).unwrap();
    check_found(&retry_unknown(|| run(program(path, false), &words)));
}

/// Cuts the leader of a system that comes with Wrack off, as an ordinary user.
fn cut_leader_off(system: &str, options: &[&str]) -> Ran {
    let scenario = block(&page(), "`cut-off.toml`:")
        .replace(r#""n2""#, r#"{ role = "leader" }"#)
        .replace(r#"quiet = "1s""#, r#"quiet = "3s""#);
    let folder = tempfile::tempdir().unwrap();
    let scenario = scenario + DESIGN + MINIMUM;
    fs::write(folder.path().join("cut-off.toml"), scenario).unwrap();
    let words =
        [&["run", "./cut-off.toml", "--system", system, "--time", "real", "-v"], options].concat();
    retry_unknown(|| run(program(folder.path(), true), &words))
}

#[test]
#[ignore = "slow"]
fn redis_lacks_orders_after_a_dual_write_and_has_all_of_an_outbox() {
    if lacks(&[Need::Namespaces, Need::PostgreSql, Need::Redis]) {
        return;
    }
    let cases = [("dual-write", "INVALID", "Lost write: "), ("outbox", "valid", "valid: 1 seed")];
    together(&cases, |(system, verdict, text)| {
        let ran = cut_leader_off(system, &[]);
        assert!(ran.exits(0).prints(text).out.starts_with(verdict), "{ran}");
    });
}

fn check_etcd(options: &[&str]) {
    let ran = cut_leader_off("etcd", options);
    ran.exits(0).prints("valid: 1 seed").prints("1 of 1 fault had an effect");
}

#[test]
#[ignore = "slow"]
fn etcd_keeps_its_promise_on_isolated_hosts() {
    if !lacks(&[Need::Namespaces, Need::Etcd]) {
        check_etcd(&[]);
    }
}

#[test]
#[ignore = "slow"]
fn etcd_keeps_its_promise_behind_proxies() {
    if !lacks(&[Need::Etcd]) {
        check_etcd(&["--no-isolation"]);
    }
}

/// Whether Sentinel replaces the primary within the short partition is open, and with that the verdict.
#[test]
#[ignore = "slow"]
fn the_primary_of_redis_with_sentinel_is_found_and_cut_off() {
    if lacks(&[Need::Namespaces, Need::Redis, Need::Sentinel]) {
        return;
    }
    let ran = cut_leader_off("redis", &[]);
    assert!(matches!(ran.code, 0 | 1), "{ran}");
    assert!(ran.out.contains("1 of 1 fault had an effect"), "{}\n{}", ran.out, ran.err);
}

#[test]
#[ignore = "slow"]
fn tier_all_other_commands_run_a_system_in_the_place_of_a_design() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    const DAY: &str = r#"title = "A member goes away"
objective = "See what clients notice."
[[step]]
title = "A member is cut off"
scenario = "short.toml"
"#;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path();
    assert_eq!(run(program(path, false), &["new", "shop", "--service"]).code, 0);
    let service = fs::read_to_string(path.join("shop.py")).unwrap();
    let service = service.replace("READS_ALONE = True", "READS_ALONE = False");
    fs::write(path.join("shop.py"), service).unwrap();
    let page = fs::read_to_string(root().join("docs/start/service.md")).unwrap();
    let scenario =
        block(&page, "`cut-off.toml`:").replace("\"3s\"", "\"1s\"").replace("\"5s\"", "\"2s\"");
    let scenario = scenario.replace("100/s", "50/s");
    fs::write(path.join("short.toml"), scenario + DESIGN + MINIMUM).unwrap();
    fs::write(path.join("day.toml"), DAY).unwrap();
    let expected: [(&[&str], &[&str]); 3] = [
        (&["matrix", "./short.toml", "--seeds", "0..1"], &["raft (sim)", "shop ("]),
        (&["gate", "./short.toml", "--seeds", "0..1"], &["gate: 1 passed", "(1 run)"]),
        (&["gameday", "run", "./day.toml"], &["step 1", "short: valid in"]),
    ];
    // One after the other: members see this folder, so it must not change between the two runs of the gate.
    for (words, expected) in expected {
        let words =
            [words, &["--system", "shop.toml", "--time", time::PREFERRED, "--out", words[0]]]
                .concat();
        let ran = time::retry_in_real_time(&words, 0, || run(program(path, false), &words));
        assert!(ran.code == 0 && expected.iter().all(|text| ran.out.contains(text)), "{ran}");
    }
    let dashboard = fs::read_to_string(path.join("gameday/dashboard-1.html")).unwrap();
    assert!(dashboard.contains("Latency over time") && !dashboard.contains("partition"));
    let postmortem = ["gameday", "postmortem", "./day.toml", "--out", "gameday"];
    assert_eq!(run(program(path, false), &postmortem).code, 0);
}

/// During a read of the fixed example, a newer entry reaches only the member that reads. Later reads of other members
/// would not find it.
#[test]
#[ignore = "slow"]
fn the_example_returns_only_what_a_majority_stores() {
    const READ: &str = r#"
import sys
sys.argv = ["shop.py", "a", "b", "c"]
source = open("shop.py").read().replace("READS_ALONE = True", "READS_ALONE = False")
exec(source.rpartition("Server(")[0])
def tell(peer, key, entry):
    store[key] = [2, "a", "newer"]
    return [1, "b", "older"]
print(read("key")[2])
"#;
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(run(program(folder.path(), false), &["new", "shop", "--service"]).code, 0);
    let mut python = Command::new("python3");
    let read = python.args(["-c", READ]).current_dir(folder.path()).output().unwrap();
    let (out, err) = (String::from_utf8(read.stdout), String::from_utf8(read.stderr));
    assert_eq!(out.unwrap(), "older\n", "{}", err.unwrap());
}

#[test]
#[ignore = "slow"]
fn a_member_that_ends_at_its_start_ends_the_run() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let system = r#"[system]
command = "sh -c 'echo the disk of {host} is missing; echo $PASSWORD has ${#PASSWORD} letters; exit 3'"
environment = { PASSWORD = { secret = "rosebud-7f3a" } }
[system.client]
url = "http://{address}:8080"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}" }
"#;
    fs::write(folder.path().join("dies.toml"), system).unwrap();
    let words = ["run", "raft/leader-isolated", "--system", "dies.toml"];
    let ran = run(program(folder.path(), false), &words);
    assert_eq!(ran.code, 2, "{}\n{}", ran.out, ran.err);
    // The member gets the secret, and no output shows it.
    let password = "secret-1 has 12 letters";
    for expected in ["n1 exited unexpectedly", "3", "the disk of n1 is missing", password] {
        assert!(ran.err.contains(expected), "{}", ran.err);
    }
    let log = "wrack-out/raft/leader-isolated/reference/0/members/n1.log";
    let log = fs::read_to_string(folder.path().join(log)).unwrap();
    assert!(log.ends_with(&format!("     start  {password}\n")), "{log}");
}

/// The number of processes whose command line contains the path of this folder.
fn processes(folder: &Path) -> usize {
    let mark = folder.as_os_str().as_encoded_bytes();
    let processes = fs::read_dir("/proc").unwrap().filter_map(Result::ok);
    let lines = processes.filter_map(|process| fs::read(process.path().join("cmdline")).ok());
    lines.filter(|line| line.windows(mark.len()).any(|part| part == mark)).count()
}

/// Waits until the number of these processes is the wanted one.
fn wait_for_processes(folder: &Path, is_wanted: fn(usize) -> bool) {
    let began = Instant::now();
    while !is_wanted(processes(folder)) {
        assert!(began.elapsed() < PATIENCE, "there are {} processes", processes(folder));
        thread::sleep(Duration::from_millis(5));
    }
}

/// Interrupts a run whose member never gets ready. All namespaces and mounts of the run end with its last process.
fn interrupt(signal: &str) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path();
    let system = r#"[system]
nodes = 1
command = "sh -c 'sleep 1000; echo {data}'"
[system.client]
url = "http://{address}:8080"
read = { request = "GET /{key}" }
write = { request = "PUT /{key}" }
"#;
    fs::write(path.join("idle.toml"), system).unwrap();
    let mut command = program(path, true);
    let out = path.join("out").display().to_string();
    command.args(["run", "raft/leader-isolated", "--system", "idle.toml", "--out", &out]);
    let mut wrack = patiently(|| command.process_group(0).stderr(Stdio::piped()).spawn());
    let began = Instant::now();
    // The program, its three surrounding ones, and two on the member's host.
    while processes(path) < 6 && began.elapsed() < PATIENCE && wrack.try_wait().unwrap().is_none() {
        thread::sleep(Duration::from_millis(5));
    }
    // A terminal signals all processes of the group, and a scheduler only the first.
    let target = format!("{}{}", if signal == "-TERM" { "" } else { "-" }, wrack.id());
    crate::program::kill().args([signal, "--", &target]).status().unwrap();
    let ran = ran(wrack.wait_with_output().unwrap());
    assert!(began.elapsed() < PATIENCE, "{}", ran.err);
    if signal != "-KILL" {
        assert_eq!(
            (ran.code, ran.err.lines().last()),
            (130, Some("interrupted after 0 of 1 runs"))
        );
    }
    wait_for_processes(path, |processes| processes == 0);
    let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap();
    assert!(!mounts.contains(path.to_str().unwrap()), "{mounts}");
}

#[test]
#[ignore = "slow"]
fn nothing_is_left_of_an_interrupted_run() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    thread::scope(|scope| {
        for signal in ["-INT", "-TERM", "-KILL"] {
            scope.spawn(move || interrupt(signal));
        }
    });
}

/// Only some pauses meet the holder of the lock, so the verdict of a single run is open.
#[test]
#[ignore = "slow"]
fn tier_all_members_of_a_running_system_pause_in_place_of_a_failpoint() {
    if lacks(&[Need::Namespaces, Need::Redis]) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let words = ["run", "locks/write-after-a-pause", "--system", "redis-lock", "-v"];
    let ran = run(program(folder.path(), true), &words);
    assert!(ran.err.contains("left out: the failpoint worker.before_save"), "{}", ran.err);
    assert!(ran.out.contains("3 of 3 faults had an effect"), "{}\n{}", ran.out, ran.err);
}

#[test]
#[ignore = "slow"]
fn systems_that_come_with_wrack_are_listed() {
    let ran = run(wrack(), &["list", "systems"]);
    assert!(ran.out.contains("\netcd  "), "{}", ran.out);
    assert!(ran.out.contains("Debian package etcd-server"), "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn what_a_running_system_cannot_have_is_refused() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let ran = refused_run(false);
    assert_eq!(ran.code, 65, "{}\n{}", ran.out, ran.err);
    assert!(
        ran.err.contains("a running system does not support the fault slow-disk"),
        "{}",
        ran.err
    );
}
