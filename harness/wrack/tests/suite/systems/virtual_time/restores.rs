//! No verdict rests on a restore: `docs/concepts/virtual-time.md`.

use super::super::needs::{Need, lacks};
use super::{RESULT, RUN, check, of_python, store_in_python};

/// Sweeps a store that runs `start` first, and `later` at its 40th request. If that fails, so does the run.
#[track_caller]
fn is_valid_and_tells(start: &str, later: &str, told: &str) {
    let hook = format!(
        "import ctypes, fcntl, itertools, os, signal, socket, sys\n{start}\ncount = itertools.count()\n\
         def hook():\n    try:\n        if next(count) == 40: {later}\n    except Exception: values.clear()\n"
    );
    let store = store_in_python().replace("with lock:\n", "with lock:\n            hook()\n");
    let folder = of_python(&(hook + &store), "");
    let words = [
        "sweep",
        "-v",
        "./faults.toml",
        "--system",
        "system.toml",
        "--seeds",
        "0..2",
        "--jobs",
        "1",
    ];
    let ran = check(folder.path(), &words, 0, told);
    assert_eq!(ran.err.contains("bug in Wrack"), told.contains("bug in Wrack"), "{}", ran.err);
}

#[test]
fn tier_ci_a_finding_that_needs_a_restore_is_a_bug_of_wrack() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // The supervisor makes a restored pair of sockets.
    let start =
        "pair = socket.socketpair()\nmaker = lambda: pair[0].getsockopt(1, socket.SO_PEERCRED)";
    let told =
        "seed 0 had a finding only after a restore, which does not count: this is a bug in Wrack";
    is_valid_and_tells(start, "assert maker() == os.getpid()", told);
    is_valid_and_tells(start, "maker() == os.getpid() or os.abort()", told);
}

#[test]
fn a_snapshot_that_has_seen_other_files_is_replaced_and_is_no_bug_of_wrack() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // Only the very first start misses the folder.
    let start = "folder = sys.path[0] + '/package'\nis_installed = os.path.isdir(folder)\nos.makedirs(folder, exist_ok=True)";
    let told = "seed 0 ran differently after Wrack took a new snapshot";
    is_valid_and_tells(start, "assert is_installed", told);
}

#[test]
fn tier_ci_a_change_that_no_restore_takes_back_ends_the_snapshot() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    is_valid_and_tells(
        "file, folder = os.open('.', os.O_TMPFILE | os.O_RDWR), os.open('.', 0)",
        "os.link(f'/proc/self/fd/{file}', 'a', dst_dir_fd=folder); os.remove('a')",
        "1 run had no snapshot: a run has given a name to a file",
    );
    is_valid_and_tells(
        "file = os.memfd_create('a', os.MFD_ALLOW_SEALING)",
        "fcntl.fcntl(file, fcntl.F_ADD_SEALS, fcntl.F_SEAL_SEAL)",
        "1 run had no snapshot: a run has sealed a file",
    );
    is_valid_and_tells(
        "file = open(sys.path[0] + '/notes', 'ab+', 0); file.truncate(0)",
        "file.write(b'x'); assert file.tell() == 1",
        "1 run had no snapshot: a run has changed a file of the machine",
    );
}

#[test]
fn attributes_named_semaphores_and_signals_of_files_come_back() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // File systems in memory have attributes of users since Linux 6.6.
    let start = "libc = ctypes.CDLL(None); libc.sem_open.restype = ctypes.c_void_p
semaphore = ctypes.c_void_p(libc.sem_open(b'/s', os.O_CREAT, 0o600, 0))
open('a', 'w').close(); paths = [path for path in (b'.', b'a') if not libc.setxattr(path, b'user.a', b'1', 1, 0)]
nameless = os.open('.', os.O_TMPFILE | os.O_RDWR, 0o600)
near, far = socket.socketpair(type=socket.SOCK_DGRAM); far.send(b''); far.send(b'x')
reader, writer = os.pipe(); signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
fcntl.fcntl(reader, fcntl.F_SETOWN, os.getpid()); fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
def change():
    libc.sem_post(semaphore); assert open('/dev/shm/sem.s', 'rb').read(1) == b'\\1'
    for path in paths: os.removexattr(path, 'user.a'); os.setxattr(path, 'user.b', b'', os.XATTR_CREATE)
    assert os.stat(nameless).st_mode & 0o777 == 0o600; os.chmod(nameless, 0o644)
    assert near.recv(1, socket.MSG_DONTWAIT) == b''
    os.write(writer, b'x'); assert signal.sigpending()";
    is_valid_and_tells(start, "change()", "3 runs continued from 1 snapshot");
}

#[test]
fn tier_all_the_result_of_shrink_fails_from_a_cold_start() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // Clients read a wrong value after 2 s, but after a restore at once.
    let start = "import socket, time\npair, began = socket.socketpair(), time.time()\n";
    let wrong = "b'77777' if key == 'k0' and time.time() - began > \
        (2 if pair[0].getsockopt(1, socket.SO_PEERCRED) == os.getpid() else 0.6) else values.get(";
    let folder =
        of_python(&(start.to_owned() + &store_in_python().replace("values.get(", wrong)), "");
    check(folder.path(), &RUN, 1, "77777");
    check(folder.path(), &["shrink", RESULT, "--out", "small"], 0, "bug in Wrack");
    check(folder.path(), &["run", "./small"], 1, "77777");
}
