//! However a command ends, a live system is healed, or the fault is named with its heal command.
#![cfg(all(target_os = "linux", feature = "systems"))]
#![expect(clippy::disallowed_methods, reason = "the tests wait for other processes")]

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{fs, thread};

use tempfile::TempDir;

use crate::program::{Ran, kill, ran, run_in, wrack, write, write_scenario};
use crate::secrets::{CANARY_STEM, search};

const PAUSE_FAULT: &str = "the fault pause";

const RUN: &str = "run ./faults.toml --system live.toml --out out";
const INJECT: &str = "touch active-$1";
const HEAL: &str = "rm active-$1";
/// Blocks a command until the test creates the file `go`.
const HOLD: &str = "touch held; for i in $(seq 600); do [ -e go ] && break; sleep 0.05; done";
const KINDS: [&str; 4] = ["block", "crash", "pause", "partition"];

/// A folder with a system that already runs. Its fault commands create and delete files.
struct Live(TempDir);

impl Live {
    fn new(members: usize, inject: &str, heal: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        thread::spawn(move || listener.incoming().flatten().for_each(answer));
        let mut system =
            format!("[system]\nsecrets.token = {{ secret = '{CANARY_STEM}Y-4711' }}\n");
        for member in 1..=members {
            system += &format!("members.n{member} = '{address}'\n");
        }
        for kind in KINDS {
            for step in ["inject", "heal"] {
                system +=
                    &format!("faults.{kind}.{step} = 'sh {step} {kind}-{{host}} {{token}}'\n");
            }
        }
        system += "[system.client]\nurl = 'http://{address}'\ngenerate = { request = 'POST /' }";
        let folder = tempfile::tempdir().unwrap();
        write(&folder, "live.toml", system);
        write(&folder, "inject", inject);
        write(&folder, "heal", heal);
        Self(folder)
    }

    fn schedule(&self, faults: &str, length: &str) {
        let sections = format!(
            "[workload]\nname = 'unique-ids'\nclients = 3\nrate = '30/s'\n\
             [phases]\nfaults = '{length}'\nquiet = '300ms'\n{faults}"
        );
        write_scenario(&self.0, "faults.toml", &sections);
    }

    /// Starts a long run in its own process group. `hangup` is `SIG_DFL`, or `SIG_IGN` as under `nohup`.
    fn start_with(&self, words: &str, hangup: &str, faults: &str) -> Child {
        self.schedule(faults, "100s");
        let launcher = format!(
            "import os, signal, sys; signal.signal(1, signal.{hangup}); os.execv(sys.argv[1], sys.argv[1:])"
        );
        let mut command = Command::new("python3");
        command.args(["-Sc", &launcher]).arg(wrack().get_program()).args(words.split(' '));
        command.current_dir(&self.0).process_group(0);
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    fn start(&self, faults: &str) -> Child {
        self.start_with(RUN, "SIG_DFL", faults)
    }

    fn run(&self, words: &str) -> Ran {
        run_in(&self.0, &Vec::from_iter(words.split(' ')))
    }

    /// Signals the whole process group, as a terminal does, once a file exists.
    fn signal_at(&self, file: &str, signal: &str, child: &Child) {
        for _ in 0..6_000 {
            if self.0.path().join(file).exists() {
                kill().args([signal, "--", &format!("-{}", child.id())]).status().unwrap();
                return;
            }
            thread::sleep(Duration::from_millis(10));
        }
        kill().args(["-KILL", &child.id().to_string()]).status().unwrap();
        panic!("{file} was never created");
    }

    fn files(&self, prefix: &str) -> Vec<String> {
        let entries = fs::read_dir(&self.0).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.starts_with(prefix)).collect()
    }

    #[track_caller]
    fn assert_healed(&self) {
        let left = [self.files("active-"), self.files("wrack-active-fault-")].concat();
        assert!(left.is_empty(), "{left:?}");
    }
}

/// Answers a request with a new number.
fn answer(mut stream: TcpStream) {
    use std::sync::atomic::{AtomicU32, Ordering};
    static NEXT: AtomicU32 = AtomicU32::new(100_000);
    thread::spawn(move || {
        let lines = BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok);
        for _ in lines.filter(String::is_empty) {
            let id = NEXT.fetch_add(1, Ordering::Relaxed);
            let response = format!("HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n{id}");
            let _ = stream.write_all(response.as_bytes());
        }
    });
}

fn fault(kind: &str, target: &str, length: &str) -> String {
    format!("[[fault]]\nkind = '{kind}'\ntarget = '{target}'\nat = '100ms'\nfor = '{length}'\n")
}

fn finish(child: Child) -> Ran {
    ran(child.wait_with_output().unwrap())
}

#[test]
#[ignore = "slow"]
fn every_signal_heals_every_kind_of_fault() {
    let faults = [
        fault("crash", "n1", "90s"),
        fault("pause", "n2", "90s"),
        fault("partition", "n3", "90s"),
        fault("block", "n1", "90s"),
        fault("block", "n4", "90s").replace("100ms", "200ms") + "background = true\n",
    ];
    let gate = RUN.replace("run", "gate");
    for (words, signal) in [(RUN, "-INT"), (&gate, "-TERM"), (RUN, "-HUP"), (RUN, "-QUIT")] {
        let live = Live::new(5, INJECT, HEAL);
        let child = live.start_with(words, "SIG_DFL", &faults.concat());
        live.signal_at("active-block-n4", signal, &child);
        let ran = finish(child);
        ran.exits(130);
        assert_eq!(ran.err.matches("healed the fault").count(), 5, "{}", ran.err);
        live.assert_healed();
    }
}

#[test]
#[ignore = "slow"]
fn a_hangup_stays_ignored_under_nohup() {
    let live = Live::new(1, INJECT, HEAL);
    let faults = fault("block", "n1", "90s") + &fault("pause", "n1", "90s").replace("100ms", "1s");
    let child = live.start_with(RUN, "SIG_IGN", &faults);
    live.signal_at("active-block-n1", "-HUP", &child);
    live.signal_at("active-pause-n1", "-TERM", &child);
    finish(child).exits(130);
    live.assert_healed();
}

#[test]
#[ignore = "slow"]
fn a_signal_during_inject_heals_after_the_command_has_ended() {
    for background in [false, true] {
        let inject = format!("{INJECT}; {HOLD}; sleep 0.3; {INJECT}");
        let live = Live::new(1, &inject, HEAL);
        let child =
            live.start(&format!("{}background = {background}", fault("block", "n1", "90s")));
        live.signal_at("held", "-INT", &child);
        write(&live.0, "go", "");
        finish(child).exits(130).eprints("healed the fault block at n1");
        thread::sleep(Duration::from_millis(400));
        live.assert_healed();
    }
}

#[test]
#[ignore = "slow"]
fn a_second_ctrl_c_does_not_stop_the_heal() {
    let live = Live::new(1, INJECT, &format!("mkdir once || exit 1; {HOLD}; {HEAL}"));
    let child = live.start(&fault("block", "n1", "90s"));
    live.signal_at("active-block-n1", "-INT", &child);
    live.signal_at("held", "-INT", &child);
    write(&live.0, "go", "");
    finish(child).exits(130);
    live.assert_healed();
}

#[test]
#[ignore = "slow"]
fn after_sigkill_the_next_command_names_the_fault_without_secrets() {
    let live = Live::new(1, INJECT, HEAL);
    let child = live.start(&fault("block", "n1", "90s"));
    live.signal_at("active-block-n1", "-0", &child);
    let meanwhile = live.run("list formats");
    live.signal_at("active-block-n1", "-KILL", &child);
    finish(child);
    assert_eq!(meanwhile.err, "");
    live.run("list formats")
        .eprints("the fault block at n1 (system live) may still be active")
        .eprints("sh heal block-n1 '{token}'");
    fs::remove_file(live.0.path().join("live.toml")).unwrap();
    search(live.0.path(), &mut 0);
    fs::remove_file(live.0.path().join(&live.files("wrack-active-fault-")[0])).unwrap();
    assert_eq!(live.run("list formats").err, "");
}

#[test]
#[ignore = "slow"]
fn a_failing_heal_is_named_and_stops_further_faults_and_runs() {
    let live = Live::new(3, INJECT, "echo denied for $2 >&2; false");
    let later = fault("crash", "n2", "200ms").replace("100ms", "2500ms");
    live.schedule(&(fault("pause", "n1", "50ms") + &later), "3s");
    let ran = live.run(&format!("{RUN} --repeat 2"));
    ran.exits(2).eprints(&format!("{PAUSE_FAULT} at n1 (system live) may still be active"));
    ran.eprints("denied for").says("no further run was started");
    assert!(!ran.err.contains(CANARY_STEM), "{}", ran.err);
    assert_eq!(live.files("active-"), ["active-pause-n1"]);
    assert_eq!(live.files("wrack-active-fault-").len(), 1);
}

#[test]
#[ignore = "slow"]
fn the_end_of_a_run_heals_what_the_schedule_left_and_retries() {
    let live = Live::new(3, INJECT, &format!("mkdir once && exit 1; {HEAL}"));
    let crash = "stays_down = ['n3']\n[[fault]]\nkind = 'crash'\ntarget = 'n3'\nat = '100ms'";
    live.schedule(crash, "2s");
    live.run(RUN).eprints("healed the fault crash at n3");
    live.assert_healed();
}

#[test]
#[ignore = "slow"]
fn a_pause_is_healed_before_its_member_crashes() {
    let live = Live::new(3, INJECT, HEAL);
    let child = live.start(&(fault("pause", "n1", "90s") + &fault("crash", "n1", "90s")));
    live.signal_at("active-crash-n1", "-INT", &child);
    assert!(!finish(child).exits(130).err.contains(PAUSE_FAULT));
    live.assert_healed();
}

#[test]
#[ignore = "slow"]
fn only_a_successful_inject_has_an_effect() {
    let faults = KINDS.map(|kind| fault(kind, "n1", "1s")).concat() + &fault("block", "n2", "1s");
    let live = Live::new(3, &format!("{INJECT}; [ $1 = block-n2 ]"), HEAL);
    live.schedule(&faults, "3s");
    live.run(RUN).exits(2).prints("1 of 5 faults had an effect");
    live.assert_healed();
}
