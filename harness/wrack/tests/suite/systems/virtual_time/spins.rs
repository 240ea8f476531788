//! Threads that spin in virtual time.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::snapshots::{SHARED, compare};
use super::{RUN, check, inside, of_python, store_in_python, with_result};

fn compile(folder: &TempDir, arguments: &str) {
    let status = Command::new("cc").current_dir(folder).args(arguments.split(' ')).status();
    assert!(status.unwrap().success());
}

#[test]
#[ignore = "slow"]
fn threads_that_spin_are_preempted_at_times_that_repeat() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_result(
        "import threading\nflag = []\nthreading.Timer(0.02, flag.append, [1]).start()\n\
         while not flag: pass\n",
    );
    fs::write(folder.path().join("spins.c"), include_str!("spins.c")).unwrap();
    compile(&folder, "-O1 -pthread -o spins spins.c");
    let lines = inside(&folder, "./spins");
    let (names, times): (Vec<_>, Vec<_>) =
        lines.lines().filter_map(|it| it.split_once(' ')).unzip();
    assert_eq!(names.join(" "), "flag spinlock mutex back-off rdtsc clock access signal sum");
    let seconds: Vec<f64> = times.iter().map(|time| time.parse().unwrap()).collect();
    assert!(seconds[8] - seconds[7] < 0.000_1, "{lines}");
    assert_eq!(inside(&folder, "./spins"), lines);
}

#[test]
#[ignore = "slow"]
fn a_snapshot_saves_a_thread_that_never_stops_spinning() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let start = "import ctypes, sys, threading\nlibrary = ctypes.CDLL(sys.path[0] + '/spin.so')\n\
                 threading.Thread(target=library.spin).start()\n";
    let store =
        store_in_python().replace("with lock:\n", "with lock:\n            library.ask()\n");
    let folder = of_python(&(start.to_owned() + &store), "");
    let source = "#include <unistd.h>\nvolatile int asked;\n\
                  void ask(void) { asked = 1; while (asked) usleep(1); }\n\
                  void spin(void) { for (;;) if (asked) asked = 0; }";
    fs::write(folder.path().join("spin.c"), source).unwrap();
    compile(&folder, "-O1 -shared -fPIC -o spin.so spin.c");
    compare(&folder, "system.toml", SHARED);
}

/// It takes 10 s to find a loop, so one sweep shows all: one thread gets through a loop that counts during the start,
/// and another thread after the restore, with only one further attempt. Then comes a loop that is too long.
#[test]
#[ignore = "slow"]
fn tier_all_a_loop_that_counts_is_preempted_and_one_that_is_too_long_is_named() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let counts = "import ctypes, sys, threading, time\nloops = ctypes.CDLL(sys.path[0] + '/count.so')\n\
                  def wait(flag):\n    threading.Timer(0.1, loops.set, [flag]).start()\n    \
                  assert loops.count(flag) > 99\n\
                  def count():\n    time.sleep(1); wait(1); time.sleep(1); loops.climb()\n\
                  wait(0); threading.Thread(target=count).start()\n";
    let folder = of_python(&(counts.to_owned() + &store_in_python()), "");
    let source = "volatile int flags[2];\nvoid set(int flag) { flags[flag] = 1; }\n\
                  int count(int flag) { volatile int n = 0; while (!flags[flag]) n++; return n; }\n\
                  void climb(void) { for (;;) asm(\".rept 30000; inc %rax; .endr\"); }";
    fs::write(folder.path().join("count.c"), source).unwrap();
    compile(&folder, "-shared -fPIC -o count.so count.c");
    let sweep = [&["sweep"], &RUN[1..], &["--seeds", "0..1", "--jobs", "1", "-v"]].concat();
    let ran = check(folder.path(), &sweep, 2, "the run was given up");
    assert!(ran.err.contains("continued from 1 snapshot"), "{}", ran.err);
    let said = ran.out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains("of python3 on n1 spins in climb (count.so+0x"), "{said}");
}
