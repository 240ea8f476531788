//! Running systems in virtual time: the page `docs/concepts/virtual-time.md`, and what the supervisor promises.

mod budget;
mod causes;
mod debugger;
mod disks;
mod functions;
mod gate;
mod kernel;
mod operators;
mod outages;
mod power;
mod processors;
mod races;
mod regressions;
mod relay;
mod restores;
mod retries;
mod search;
mod secrets;
mod sessions;
mod shortcuts;
mod snapshots;
mod spins;
mod stacks;
mod surroundings;
mod themes;
mod verdicts;
mod wire;

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::{block, commands, missing, program, run};
use crate::program::{Ran, root};
use crate::readme;

wrack_cases::tests!("virtual_time.cases");

/// One member whose command is the argument, with the requests of the stores in `tools/benchmarks/virtual`.
fn store(command: &str) -> String {
    let client = "url = \"http://{address}:8080\"\nread = { request = \"GET /{key}\" }\nwrite = { request = \"PUT /{key}/{value}\" }";
    format!(
        "[system]\nnodes = 1\ntime = \"virtual\"\ncommand = \"{command}\"\n[system.client]\n{client}\n"
    )
}

fn store_in_python() -> String {
    fs::read_to_string(root().join("tools/benchmarks/virtual/store.py")).unwrap()
}

/// A folder with `system.toml`, a `store.py`, and `faults.toml` with these faults.
fn project(system: &str, python: &str, faults: &str) -> TempDir {
    let scenario = format!(
        "title = \"t\"\nstory = \"s\"\nhypothesis = \"h\"\n[workload]\nname = \"register\"\nclients = 3\nkeys = 8\nrate = \"40/s\"\n\
         [phases]\nfaults = \"3s\"\nquiet = \"2s\"\n[minimum]\nopen_in_fault = 0\noverlapping_pairs = 0\n{faults}"
    );
    let folder = tempfile::tempdir().unwrap();
    for (name, text) in [("system.toml", system), ("store.py", python), ("faults.toml", &scenario)]
    {
        fs::write(folder.path().join(name), text).unwrap();
    }
    folder
}

fn of_python(python: &str, faults: &str) -> TempDir {
    project(&store("python3 {here}/store.py"), python, faults)
}

fn fault(kind: &str, settings: &str) -> String {
    format!(
        "[[fault]]\nkind = \"{kind}\"\ntarget = \"n1\"\nat = \"1500ms\"\nfor = \"1s\"\n{settings}\n"
    )
}

/// Runs a command as an ordinary user, and checks its exit code and a part of its output.
#[track_caller]
fn check(folder: &Path, words: &[&str], code: i32, part: &str) -> Ran {
    let ran = run(program(folder, true), words);
    assert!(
        ran.code == code && (ran.out.contains(part) || ran.err.contains(part)),
        "{words:?}: {}\n{}{}",
        ran.code,
        ran.out,
        ran.err
    );
    ran
}

const RUN: [&str; 4] = ["run", "./faults.toml", "--system", "system.toml"];
const RESULT: &str = "wrack-out/faults/reference/0";

fn log(folder: &TempDir) -> String {
    fs::read_to_string(folder.path().join(RESULT).join("members/n1.log")).unwrap()
}

/// A project with the result of a run. Its store begins with these lines.
fn with_result(first_lines: &str) -> TempDir {
    let folder = of_python(&(first_lines.to_owned() + &store_in_python()), "");
    check(folder.path(), &RUN, 0, "valid");
    folder
}

/// The output of a command on a host of that run.
fn inside(folder: &TempDir, command: &str) -> String {
    check(folder.path(), &["replay", RESULT, "--until", "0s", "--exec", command], 0, "").out
}

#[test]
#[ignore = "slow"]
fn tier_all_the_page_leads_from_a_service_to_a_kept_regression() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (folder, page) = (tempfile::tempdir().unwrap(), super::page());
    fs::write(folder.path().join("cut-off.toml"), block(&page, "`cut-off.toml`:")).unwrap();
    let fix = "Change this line of `shop.py`:";
    let (before, after) = page.split_once(fix).unwrap();
    assert_eq!(follow_consoles(&folder, before), 6);
    let (old, new) = block(&page, fix).trim_end().split_once('\n').unwrap();
    let service = folder.path().join("shop.py");
    let fixed = fs::read_to_string(&service).unwrap().replace(&old[1..], &new[1..]);
    fs::write(service, fixed).unwrap();
    assert_eq!(follow_consoles(&folder, after), 2);
}

/// Runs the commands of the blocks `console`, compares their output, and returns their number.
fn follow_consoles(folder: &TempDir, page: &str) -> usize {
    let blocks = page.split("```console\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    let mut count = 0;
    for (command, shown) in blocks.flat_map(commands) {
        let words = shlex::split(command).unwrap();
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let ran = run(program(folder.path(), true), &words);
        assert_eq!(missing(shown, &ran.out), None, "{command}:\n{}{}", ran.out, ran.err);
        count += 1;
    }
    count
}

#[test]
#[ignore = "slow"]
fn a_seed_gives_the_same_bytes_and_another_seed_gives_others() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let python = format!(
        "import os, time\nprint(os.urandom(8), time.time(), id(os), flush=True)\n{}",
        store_in_python()
    );
    let folder = of_python(
        &python,
        &(fault("loss", "share = \"20%\"").replace("target = \"n1\"\n", "") + &fault("crash", "")),
    );
    let stored = |out: &str, seed: &str| {
        check(folder.path(), &[&RUN[..], &["--out", out, "--seed", seed]].concat(), 0, "valid");
        ["history.jsonl", "members/n1.log"].map(|file| {
            fs::read(folder.path().join(out).join("faults/reference").join(seed).join(file))
                .unwrap()
        })
    };
    let (first, other) = (stored("a", "1"), stored("a", "2"));
    assert!(first == stored("somewhere/else", "1") && first[0] != other[0] && first[1] != other[1]);
    let (replay, changed) =
        (["replay", "a/faults/reference/1"], "is not what the result was made with");
    assert!(!check(folder.path(), &replay, 0, "").err.contains(changed));
    let late = [&replay[..], &["--until", "20s", "--exec", "true"]].concat();
    check(folder.path(), &late, 0, "").eprints("warning: the run ends at ");
    let visit = [&replay[..], &["--until", "1s", "--exec", "true"]].concat();
    std::os::unix::fs::symlink("/bin/true", folder.path().join("python3")).unwrap();
    let path = format!("{}:{}", folder.path().display(), std::env::var("PATH").unwrap());
    for (name, value, what) in [("PATH", &*path, "python3"), ("JAVA_HOME", "/other", "$JAVA_HOME")]
    {
        let mut command = program(folder.path(), true);
        command.env(name, value);
        let said = run(command, &visit).err;
        assert!(said.contains(&format!("{what} {changed}")), "{said}");
        assert_eq!(said.matches(changed).count(), 1, "{said}");
    }
    fs::write(folder.path().join("store.py"), python + "# changed\n").unwrap();
    let said = run(program(folder.path(), true), &replay).err;
    assert!(said.contains(&format!("store.py {changed}")), "{said}");
}

#[test]
#[ignore = "slow"]
fn a_variable_logs_the_calls_of_a_member_and_changes_nothing() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let secret = "time = \"virtual\"\nenvironment = { TOKEN = { secret = \"CANARY-7f3a\" } }";
    let system = store("python3 {here}/store.py").replace("time = \"virtual\"", secret);
    let calls = "import os, select\nos.path.exists('/' + os.environ['TOKEN'])\n\
                 select.poll().poll(25)\n";
    let folder = project(&system, &(calls.to_owned() + &store_in_python()), "");
    let read = |file: &str| fs::read_to_string(folder.path().join(RESULT).join(file));
    let run_with = |members: &str| {
        let mut command = program(folder.path(), true);
        command.env("WRACK_STRACE", members);
        run(command, &RUN)
    };
    let hash = || {
        let result: serde_json::Value =
            serde_json::from_str(&read("result.json").unwrap()).unwrap();
        result["trace_hash"].as_str().unwrap().to_owned()
    };
    assert_eq!(run_with("n1").code, 0);
    let (logged, calls) = (hash(), read("members/n1.strace").unwrap());
    let line = |part: &str| calls.lines().find(|line| line.contains(part)).expect(part);
    let seconds = |part: &str| line(part).split(' ').next().unwrap().parse::<f64>().unwrap();
    assert!(line("path=\"/secret-1\"").ends_with(" = -1 ENOENT") && !calls.contains("CANARY"));
    assert!(line("/store.py\", flags=O_RDONLY").contains(" python3] openat(folder=AT_FDCWD, "));
    assert!(line("bind(").ends_with(":8080, length=16) = 0"));
    // The kernel has written these bytes: the value and its key.
    let (count, result) =
        line("write(fd=3<").rsplit_once("count=").unwrap().1.split_once(") = ").unwrap();
    assert_eq!(count, result);
    // The timeout, and the slack that Linux adds.
    let waited = seconds("<... poll resumed> = 0") - seconds("timeout_ms=25) <unfinished ...>");
    assert!((waited - 0.025_05).abs() < 2e-6, "{waited}");

    check(folder.path(), &RUN, 0, "valid");
    assert!(hash() == logged && read("members/n1.strace").is_err());
    let refused = run_with("n1,n2");
    let why = "WRACK_STRACE names n2, which is no member; write some of n1, or all";
    refused.exits(2).says(why);
}

#[test]
#[ignore = "slow"]
fn tier_all_some_seeds_find_a_race_across_one_system_call() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system = store("python3 {here}/store.py").replace(
        "write = { request = \"PUT /{key}/{value}\" }",
        "increment = { request = \"PUT /{key}/{amount}\" }",
    );
    let folder = project(&system, include_str!("race.py"), "");
    let path = folder.path().join("faults.toml");
    let scenario = fs::read_to_string(&path).unwrap().replace("register", "counter");
    let scenario = scenario.replace("[phases]", "[phases]\nstalls = '0%'");
    fs::write(path, scenario.replace("keys = 8", "keys = 1")).unwrap();
    let words = ["sweep", "./faults.toml", "--system", "system.toml", "--seeds", "0..24"];
    let found = check(folder.path(), &words, 1, "linearizable");
    let (_, command) = found.out.split_once("run it: wrack ").unwrap();
    let words: Vec<_> = command.lines().next().unwrap().split_whitespace().collect();
    let ran = check(folder.path(), &words, 1, "deterministic: a rerun matched");
    assert!(ran.out.find("deterministic: a rerun matched") < ran.out.find("\n\n"), "{}", ran.out);
    let mut results = fs::read_dir(folder.path().join(RESULT).parent().unwrap()).unwrap();
    let result = results.next().unwrap().unwrap().path();
    let read = |file: &str| fs::read_to_string(result.join(file)).unwrap();
    assert!(read("members/n1.log").contains("between read and pwrite64"));
    assert!(read("picture.json").contains(r#""kind":"200 OK""#), "{}", read("picture.json"));
}

#[test]
#[ignore = "slow"]
fn signals_do_not_shorten_a_stall() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system = store("sh -c 'python3 {here}/held.py & python3 {here}/store.py'");
    let folder = project(&system, &store_in_python(), "");
    fs::write(folder.path().join("held.py"), include_str!("held.py")).unwrap();
    // Only half of the seeds have stalls, and which ones depends on the machine.
    check(folder.path(), &[&RUN[..], &["--seeds", "0..10", "--keep", "all"]].concat(), 0, "valid");
    let results = fs::read_dir(folder.path().join(RESULT).parent().unwrap()).unwrap();
    let logs = results.map(|one| fs::read_to_string(one.unwrap().path().join("members/n1.log")));
    let logs: String = logs.map(Result::unwrap).collect();
    let spans = logs.lines().filter_map(|line| line.split_once("held ")?.1.parse::<u32>().ok());
    // No stall is shorter.
    assert!(spans.min().is_some_and(|shortest| shortest >= 800), "{logs}");
}

#[test]
#[ignore = "slow"]
fn a_surge_counts_the_operations_that_it_covers() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let surge = fault("load-surge", "multiplier = 5").replace("target = \"n1\"\n", "");
    let folder = of_python(&store_in_python(), &surge);
    check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
    let result = fs::read(folder.path().join(RESULT).join("result.json")).unwrap();
    let result: serde_json::Value = serde_json::from_slice(&result).unwrap();
    // Five times 40 operations a second, for one second.
    let count = result["faults"][0]["effect"].as_u64().unwrap();
    assert!((120..280).contains(&count), "{count}");
}

#[test]
#[ignore = "slow"]
fn faults_of_a_missing_member_are_refused_in_one_line() {
    let folder = of_python(&store_in_python(), "");
    let words = ["run", "single-writer/lease-expires-in-a-pause", "--system", "system.toml"];
    let ran = check(folder.path(), &words, 65, "a fault targets owner-1");
    assert_eq!(ran.err.matches("owner-1").count(), 1, "{}", ran.err);
}

#[test]
#[ignore = "slow"]
fn a_trap_stops_a_member_before_or_after_its_answer() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // One write for each answer, and a line in the log before and after it.
    let python = store_in_python()
        .replace("self.end_headers()\n        self.wfile.write(body)", "print('before', flush=True)\n        self.wfile.write(b''.join([*self._headers_buffer, b'\\r\\n', body]))\n        self._headers_buffer = []\n        print('after', flush=True)");
    // The answers that were begun, and that no client has recorded.
    let unrecorded = |point: &str| {
        let folder = of_python(&python, &fault("failpoint", &format!("point = \"{point}\"")));
        check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
        let (log, history) = (
            log(&folder),
            fs::read_to_string(folder.path().join(RESULT).join("history.jsonl")).unwrap(),
        );
        let [before, after] =
            ["before", "after"].map(|word| log.lines().filter(|it| it.ends_with(word)).count());
        assert_eq!(before - after, 1, "{point}");
        before - history.matches("\"event\":\"ok\"").count()
    };
    assert_eq!(unrecorded("sending.clients"), unrecorded("sent.clients") + 1);
    check(
        of_python(&python, &fault("failpoint", "point = \"synced\"\naction = \"pause\"")).path(),
        &RUN,
        0,
        "1 of 1 fault had an effect",
    );
}

#[test]
#[ignore = "slow"]
fn a_sleep_follows_a_drift_and_only_a_wait_for_a_time_of_day_follows_a_step() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let waits = "import ctypes, struct, threading, time\n\
                 def until(): ctypes.CDLL(None).clock_nanosleep(0, 1, struct.pack('2q', int(time.time()) + 60, 0), None); print('noon', flush=True)\n\
                 threading.Thread(target=until).start()\nthreading.Timer(4, lambda: print('slept', flush=True)).start()\n";
    let seconds = |faults: &str, word: &str| {
        let folder = of_python(&(waits.to_owned() + &store_in_python()), faults);
        check(folder.path(), &RUN, 0, "valid");
        log(&folder)
            .lines()
            .find(|line| line.ends_with(word))
            .map(|line| line.split_whitespace().next().unwrap().parse::<f64>().unwrap())
    };
    let (step, drift) = (fault("clock-step", "offset = \"+100s\""), fault("drift", "ppm = 500000"));
    let usual = seconds("", "slept").unwrap();
    assert_eq!([seconds("", "noon"), seconds(&step, "noon")], [None, Some(1.5)]);
    assert!((seconds(&step, "slept").unwrap() - usual).abs() < 0.05);
    assert!((seconds(&drift, "slept").unwrap() - (usual - 0.5)).abs() < 0.05);
}

#[test]
#[ignore = "slow"]
fn a_run_that_does_not_repeat_names_the_file_that_has_changed() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let counts = "import os, sys, time\npath = sys.path[0] + '/runs'\ntime.sleep(len(open(path).read()) / 100)\nopen(path, 'a').write('x')\n";
    let folder = of_python(
        &(counts.to_owned() + &store_in_python().replace("os.fsync(log)", "pass")),
        &fault("power-failure", "lucky = \"0%\""),
    );
    fs::write(folder.path().join("runs"), "").unwrap();
    fs::set_permissions(
        folder.path().join("runs"),
        std::os::unix::fs::PermissionsExt::from_mode(0o666),
    )
    .unwrap();
    let ran = check(folder.path(), &RUN, 1, "NOT deterministic: system call");
    assert!(ran.out.contains("/runs, which has changed"), "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn nothing_is_left_when_wrack_is_killed() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = of_python("while True: pass", "");
    let script = folder.path().join("store.py").display().to_string();
    fs::write(folder.path().join("system.toml"), store(&format!("python3 {script}"))).unwrap();
    let is_there = || {
        let commands = fs::read_dir("/proc")
            .unwrap()
            .flatten()
            .filter_map(|process| fs::read(process.path().join("cmdline")).ok());
        commands.into_iter().any(|command| String::from_utf8_lossy(&command).contains(&script))
    };
    let within = |wanted: bool| {
        (0..3_000).any(|_| {
            is_there() == wanted
                || (std::thread::sleep(std::time::Duration::from_millis(10)), false).1
        })
    };
    let mut child = super::patiently(|| program(folder.path(), true).args(RUN).spawn());
    assert!(within(true));
    child.kill().and_then(|()| child.wait()).unwrap();
    // The supervisor would give the run up after ten seconds by itself.
    let killed = std::time::Instant::now();
    assert!(within(false) && killed.elapsed().as_secs() < 8);
}

/// A scenario with a Redis inside that keeps nothing on its disk, and whose adds watch their key.
fn with_redis(time: &str, faults: &str) -> TempDir {
    let system = format!(
        "[system]\nnodes = 1\n{time}\ncommand = \"redis-server --bind {{address}} --protected-mode no --save ''\"\n\
         [system.client]\nurl = 'redis://{{address}}'\nread.request = 'SMEMBERS {{key}}'\n\
         add.steps = [{{ request = 'WATCH {{key}}' }}, {{ request = 'MULTI' }}, {{ request = 'SADD {{key}} {{value}}' }}, {{ request = 'EXEC' }}]\n"
    );
    let folder = project("", "", &(system + faults));
    let path = folder.path().join("faults.toml");
    let scenario = fs::read_to_string(&path).unwrap().replace("register", "append-set");
    fs::write(path, scenario.replace("keys = 8", "keys = 1").replace("40/s", "100/s")).unwrap();
    folder
}

#[test]
#[ignore = "slow"]
fn an_aborted_transaction_of_redis_has_failed() {
    if lacks(&[Need::Namespaces, Need::Redis]) {
        return;
    }
    let folder = with_redis("time = 'virtual'", "[network]\nclient_latency = '3ms..9ms'");
    let ran =
        check(folder.path(), &["run", "./faults.toml"], 0, " failed, 0 with unknown outcome)");
    let (before, _) = ran.out.split_once(" failed, ").expect(&ran.out);
    assert!(!before.ends_with(" 0"), "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn the_command_line_sets_the_time_of_a_system_inside_a_scenario() {
    if lacks(&[Need::Namespaces, Need::Redis]) {
        return;
    }
    let cut = fault("power-failure", "");
    let folder = with_redis("", &cut);
    check(folder.path(), &["run", "./faults.toml"], 65, "needs virtual time");
    let ran = check(folder.path(), &["run", "./faults.toml", "--time", "virtual"], 1, "INVALID");
    let (_, command) = ran.out.split_once("replay  wrack ").unwrap();
    let words: Vec<_> = command.lines().next().unwrap().split(' ').collect();
    assert_eq!(check(folder.path(), &words, 1, "").out, ran.out);
    check(
        folder.path(),
        &["replay", RESULT, "--until", "1s", "--exec", "echo inside"],
        0,
        "inside",
    );
    let folder = with_redis("time = 'virtual'", &cut);
    check(folder.path(), &["run", "./faults.toml", "--time", "real"], 65, "needs virtual time");
}

/// Nearly every seed shows the bug. Which ones do depends on the programs of the machine.
#[test]
#[ignore = "slow"]
fn tier_all_mariadb_takes_back_what_was_read_unless_it_has_a_binary_log() {
    if lacks(&[Need::Namespaces, Need::MariaDb]) {
        return;
    }
    super::described::together(&["mariadb-without-binlog", "mariadb-read-committed"], |system| {
        let folder = tempfile::tempdir().unwrap();
        let words = ["run", "systems/slow-syncs", "--system", system, "--time", "virtual"];
        let text = if system.ends_with("binlog") { "Incompatible order" } else { "valid: 1 seed" };
        for seed in ["0", "1", "2", "3"] {
            let ran = run(program(folder.path(), true), &[&words[..], &["--seed", seed]].concat());
            if ran.code == 0 && ran.out.contains(text) {
                return;
            }
            assert!(system.ends_with("binlog") || ran.code == 2, "{ran}");
            wrack_skip::retry(&format!("seed {seed} of {system} does not show `{text}`"));
        }
        panic!("no seed of {system} shows `{text}`");
    });
}

#[test]
#[ignore = "slow"]
fn etcd_survives_power_failures() {
    if lacks(&[Need::Etcd, Need::Namespaces]) {
        return;
    }
    let all = fault("power-failure", "").replace("\"n1\"", "{ some = \"all\" }");
    let folder = project("", "", &all);
    let words = ["run", "./faults.toml", "--system", "etcd", "--time", "virtual"];
    let path = folder.path().join("faults.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("quiet = \"2s", "quiet = \"4s"))
        .unwrap();
    check(folder.path(), &words, 0, "valid");
}

#[test]
#[ignore = "slow"]
fn redis_fails_as_the_readme_shows() {
    if lacks(&[Need::Redis, Need::Sentinel, Need::Namespaces]) {
        return;
    }
    let words = Vec::from_iter(readme::REAL_FAILURE.split(' ').skip(2));
    let ran = check(tempfile::tempdir().unwrap().path(), &words, 0, "INVALID");
    // The rest depends on the version of Redis.
    for shown in ["Violates linearizable", "cause: ", "deterministic: a rerun matched all"] {
        assert!(ran.out.contains(shown) && readme::page("README.md").contains(shown), "{ran}");
    }
}
