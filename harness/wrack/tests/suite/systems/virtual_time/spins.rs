//! Threads that spin in virtual time.

use std::fs;
use std::process::Command;

use super::super::needs::{Need, lacks};
use super::{RUN, check, inside, log, of_python, store_in_python, with_result};

#[test]
fn threads_that_spin_are_preempted_at_times_that_repeat() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_result(
        "import threading\nflag = []\nthreading.Timer(0.02, flag.append, [1]).start()\n\
         while not flag: pass\n",
    );
    fs::write(folder.path().join("spins.c"), include_str!("spins.c")).unwrap();
    let mut compile = Command::new("cc");
    compile.current_dir(folder.path()).args(["-O1", "-pthread", "-o", "spins", "spins.c"]);
    assert!(compile.status().unwrap().success());
    let lines = inside(&folder, "./spins");
    let (names, times): (Vec<_>, Vec<_>) =
        lines.lines().filter_map(|it| it.split_once(' ')).unzip();
    assert_eq!(names.join(" "), "flag spinlock mutex back-off rdtsc clock access signal sum");
    let seconds: Vec<f64> = times.iter().map(|time| time.parse().unwrap()).collect();
    assert!(seconds[8] - seconds[7] < 0.000_1, "{lines}");
    assert_eq!(inside(&folder, "./spins"), lines);
}

#[test]
fn a_thread_that_cannot_be_preempted_is_named_and_the_logs_are_kept() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let counts = "import ctypes, sys, threading, time\ndef count():\n    time.sleep(2)\n    \
                  print('last words', flush=True)\n    ctypes.CDLL(sys.path[0] + '/count.so').count()\n\
                  threading.Thread(target=count).start()\n";
    let folder = of_python(&(counts.to_owned() + &store_in_python()), "");
    let source = "void count(void) { for (volatile unsigned long n = 0;; n++); }";
    fs::write(folder.path().join("count.c"), source).unwrap();
    let mut compile = Command::new("cc");
    compile.current_dir(folder.path()).args(["-shared", "-fPIC", "-o", "count.so", "count.c"]);
    assert!(compile.status().unwrap().success());
    let ran = check(folder.path(), &RUN, 2, "the run was given up");
    let said = ran.out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains("of python3 on n1 spins in count (count.so+0x"), "{said}");
    assert!(log(&folder).contains("last words"));
}
