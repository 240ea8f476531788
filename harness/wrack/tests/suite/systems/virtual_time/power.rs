//! Power failures in virtual time: the page `docs/concepts/disk-model.md`.

use std::fs;

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, fault, log, of_python, store_in_python};

const POSIX: &str = "[disk]\nmodel = \"posix\"\n";
const APPEND: &str =
    "os.write(log, f\"\\n{key} {value} ;\".encode())\n                os.fsync(log)";

fn without_luck() -> String {
    fault("power-failure", "lucky = \"0%\"\ntorn = \"0%\"")
}

/// The store of the benchmarks, which makes the bytes `line` durable with these statements.
fn store_with(statements: &str) -> String {
    let store = store_in_python();
    assert!(store.contains(APPEND));
    store.replace(APPEND, &format!("line = f\"\\n{{key}} {{value}} ;\".encode(); {statements}"))
}

#[test]
#[ignore = "slow"]
fn each_kind_of_change_is_taken_back_unless_a_sync_covers_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let left = "left: dsynced=new,old emptied=old,old empty=there msynced=old,new pointer=stored \
                punched=old,old ranged=old,old removed=old,old replaced=old,old sent=old,old \
                stored=old,old synced=new truncated=old,old\n";
    let program = [include_str!("changes.py"), &store_in_python()].concat();
    for (model, left) in [("", left.into()), (POSIX, left.replace(" synced=new", ""))] {
        let folder = of_python(&program, &(without_luck() + model));
        let ran = check(folder.path(), &RUN, 0, "valid");
        let log = log(&folder);
        assert!(log.contains(&left), "{log}");
        // A valid run lists its losses only in the log.
        let loss = "never synced";
        assert!(log.contains(loss) && !ran.out.contains(loss), "{log}{ran}");
    }
}

#[test]
fn an_anomaly_names_the_model_and_what_was_taken_back() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // Only the last rename can be lost, because the sync of a new file commits the journal.
    let replace = "new = os.open('new', os.O_WRONLY | os.O_CREAT | os.O_TRUNC); \
                   os.write(new, Path('log').read_bytes() + line); os.fsync(new); os.close(new); \
                   os.rename('new', 'log')";
    let cut = without_luck() + POSIX;
    let folder = of_python(&store_with(replace), &cut);
    let ran = check(folder.path(), &RUN, 1, "the disk model is posix");
    let stored = |file: &str| fs::read_to_string(folder.path().join(RESULT).join(file)).unwrap();
    for text in [ran.out, stored("result.json"), stored("report.html"), log(&folder)] {
        let text = text.replace("loses", "lost");
        assert!(text.contains("lost the rename of new to log at 1."), "{text}");
        assert!(text.contains(" s: its folder was never synced"), "{text}");
    }
    let mended = format!("{replace}; os.fsync(os.open('.', os.O_RDONLY))");
    check(of_python(&store_with(&mended), &cut).path(), &RUN, 0, "valid");
}

#[test]
#[ignore = "slow"]
fn a_failed_sync_is_reported_through_each_descriptor_and_its_pages_are_not_written() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let program = "import os, threading, time\n\
        def sync(file):\n try: os.fsync(file)\n except OSError: return 'fails'\n\
        def probe():\n one, other = (os.open('file', os.O_RDWR | os.O_CREAT) for _ in 'ab')\n \
        time.sleep(0.8); os.write(one, b'new'); first = sync(one); time.sleep(0.5)\n \
        syncs = [first, sync(one), sync(other), sync(other)]\n \
        os.posix_fadvise(one, 0, 0, os.POSIX_FADV_DONTNEED)\n \
        print(*syncs, list(os.pread(one, 3, 0)), flush=True)\n\
        os.path.exists('file') or threading.Thread(target=probe).start()\n";
    let errors = "[[fault]]\nkind = \"disk-error\"\ntarget = \"n1\"\nshare = \"100%\"\n\
                  at = \"100ms\"\nfor = \"900ms\"\n";
    let store = store_with("os.write(log, line); os.sync()");
    let folder = of_python(&(program.to_owned() + &store), &(without_luck() + errors));
    check(folder.path(), &RUN, 0, "valid");
    assert!(log(&folder).contains("fails None fails None [0, 0, 0]"), "{}", log(&folder));
}
