//! Small programs print the same on the real kernel and in virtual time.

use std::fs;
use std::process::Command;

use super::super::needs::{Need, lacks};
use super::{RUN, check, inside, log, with_result};
use crate::program::ran;

/// Runs a script on both, with each of these words as its argument.
#[track_caller]
fn compare(script: &str, families: &str) {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_result("");
    let path = folder.path().join("script.py");
    fs::write(&path, script).unwrap();
    for family in families.split(' ') {
        let real = ran(Command::new("python3").arg(&path).arg(family).output().unwrap());
        let has_spoken = real.code == 0 && real.out.lines().count() > 3;
        assert!(has_spoken, "{family}: {}{}", real.out, real.err);
        assert_eq!(inside(&folder, &format!("python3 script.py {family}")), real.out, "{family}");
    }
}

#[test]
#[ignore = "slow"]
fn system_calls_behave_alike() {
    compare(include_str!("calls.py"), "clocks timers polls tcp udp files pipes children signals");
}

#[test]
#[ignore = "slow"]
fn sockets_behave_alike() {
    compare(include_str!("sockets.py"), "ports ends flags edges datagrams tables");
}

#[test]
#[ignore = "slow"]
fn processes_learn_the_same_about_each_other() {
    compare(include_str!("processes.py"), "proc futexes usage");
}

#[test]
#[ignore = "slow"]
fn calls_change_the_same_times_of_files() {
    compare(include_str!("times.py"), "all");
}

#[test]
#[ignore = "slow"]
fn all_calls_agree_on_which_files_of_the_kernel_exist() {
    const SCRIPT: &str = r#"
import os
def succeeds(call, path):
    try:
        call(path)
    except OSError as error:
        return error.errno != 2
    return True
calls = [lambda path: os.open(path, os.O_RDONLY), lambda path: os.open(path, os.O_PATH),
         os.stat, os.lstat, os.readlink, os.statvfs, os.listxattr, os.chdir]
for path in "/sys/kernel /sys/fs/cgroup /sys/devices/system/cpu /sys/devices/system/cpu/online \
             /proc/zoneinfo /proc/meminfo /proc/self/sched /proc/self/stat /proc/net/stat".split():
    folder, name = os.path.split(path)
    found = {succeeds(call, path) for call in calls} | {os.access(path, os.F_OK)}
    found.add(os.path.isdir(folder) and name in os.listdir(folder))
    print(name, *found, end=", ")
"#;
    if !lacks(&[Need::Namespaces]) {
        let folder = with_result("");
        fs::write(folder.path().join("script.py"), SCRIPT).unwrap();
        let expected = "kernel False, cgroup False, cpu True, online True, zoneinfo False, \
                        meminfo True, sched False, stat True, stat False,";
        assert_eq!(inside(&folder, "python3 script.py").trim(), expected);
    }
}

#[test]
#[ignore = "slow"]
fn what_a_host_tells_about_itself_repeats() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_result(
        "import os, socket\nprint(socket.if_nameindex(), flush=True)\n\
         os.system('sleep 9 & sleep 1; cd /proc; cat [0-9]*/stat [0-9]*/status self/maps \
         self/mountinfo stat uptime meminfo net/route net/unix; readlink self/fd/1 self/ns/pid')\n",
    );
    let texts = log(&folder);
    check(folder.path(), &RUN, 0, "valid");
    assert!(texts.contains("(sleep) S") && texts.contains("'eth0'"), "{texts}");
    assert_eq!(texts, log(&folder));
}
