//! What the faults of disks meet, and what a run says about the rest.

use std::fs;

use super::super::needs::{Need, lacks};
use super::{RUN, check, fault, of_python, store_in_python};

const SYNC: &str = "                os.fsync(log)\n";

fn without_luck() -> String {
    fault("power-failure", "lucky = \"0%\"\ntorn = \"0%\"")
}

#[test]
fn unsynced_data_outside_the_disk_make_a_run_unknown_if_the_member_reads_them() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let outside = "import os\nos.chdir(os.path.dirname(__file__))\n";
    let store = outside.to_owned() + &store_in_python().replace(SYNC, "");
    let folder = of_python(&store, &without_luck());
    let read = format!("n1 then read: {}/log; keep data in `{{data}}`", folder.path().display());
    check(folder.path(), &RUN, 2, &read);
}

#[test]
fn logs_scratch_files_and_synced_files_outside_the_disk_leave_a_run_valid() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let program = "import os, threading\nhere = os.path.dirname(__file__)\n\
        names = ['/tmp/scratch', '/dev/shm/scratch', here + '/server.pid', here + '/synced']\n\
        for name in filter(os.path.exists, names): open(name).read()\n\
        os.path.exists(here + '/messages'), os.listdir(here)\n\
        def write():\n for name in names: file = open(name, 'ab', 0); file.write(b'1')\n \
        os.fsync(file); open(here + '/messages', 'a+').write('started')\n\
        threading.Timer(0.8, write).start()\n";
    let folder = of_python(&(program.to_owned() + &store_in_python()), &without_luck());
    check(folder.path(), &RUN, 0, "valid");
    assert!(fs::read_to_string(folder.path().join("messages")).unwrap().starts_with("started"));
}

#[test]
fn the_losses_that_a_member_came_upon_are_named_before_later_ones() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let program = "import os, threading\n\
        for name in 'abc': open(name, 'w').close(); open(name).read()\n\
        os.makedirs('spool', exist_ok=True); os.path.exists('spool/mark')\n\
        def write():\n for name in ['spool/mark', *'abcdef']: open(name, 'w').write('1')\n\
        threading.Timer(1, write).start()\n";
    let store = program.to_owned() + &store_in_python().replace(SYNC, "");
    let written_to = |file: &str| format!("written to {file} ");
    let ran = check(of_python(&store, &without_luck()).path(), &RUN, 1, &written_to("log"));
    assert!(ran.out.contains("lost the creation of spool/mark"), "{}", ran.out);
    assert!(!ran.out.contains(&written_to("c")), "{}", ran.out);
}

#[test]
fn a_shortened_write_is_an_effect_although_its_space_is_free_again_at_once() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    for (bytes, code, part) in [(90_000, 0, "1 of 1 fault had an effect"), (9, 2, "no effect")] {
        let program = format!(
            "import os, threading\nfile = os.open('export', os.O_WRONLY | os.O_CREAT)\n\
             threading.Timer(2.2, lambda: (os.write(file, bytes({bytes})), os.ftruncate(file, 0))).start()\n"
        );
        let full = fault("disk-full", "spare = 20000");
        check(of_python(&(program + &store_in_python()), &full).path(), &RUN, code, part);
    }
}

#[test]
fn a_full_disk_that_fails_no_call_has_no_effect() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let overwriting =
        store_in_python().replace("os.write(log, ", "os.lseek(log, 0, 0), os.write(log, ");
    let store = overwriting.replace(" | os.O_APPEND", "");
    check(of_python(&store, &fault("disk-full", "")).path(), &RUN, 2, "0 calls failed");
}
