//! Where the supervisor saves work, programs see what they would see without that.

use super::super::needs::{Need, lacks};
use super::{RUN, check, fault, log, of_python, store_in_python, with_result};

#[test]
fn a_loop_that_doubles_its_work_until_it_measures_a_microsecond_ends() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let folder = with_result(
        "from time import monotonic_ns as now\n\
         def takes(work): start = now(); sum(range(work)); return now() - start\n\
         print('measured', any(takes(1 << power) > 1000 for power in range(12)), flush=True)\n",
    );
    assert!(log(&folder).contains("measured True"), "{}", log(&folder));
}

#[test]
fn reserved_space_can_be_written_on_a_full_disk_unless_it_was_cut_off() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let python = r"
import os, threading, time
MIB = 1 << 20
kept, cut, other = (os.open(name, os.O_CREAT | os.O_WRONLY) for name in ['kept', 'cut', 'other'])
for file in kept, cut: os.posix_fallocate(file, 0, MIB)
for length in 0, MIB: os.ftruncate(cut, length)
def fits(file):
    try: return os.pwrite(file, b'x' * MIB, 0) == MIB
    except OSError: return False
def write_when_full():
    while fits(other): os.ftruncate(other, 0); time.sleep(0.2)
    print('fits', fits(kept), fits(cut), flush=True)
threading.Thread(target=write_when_full).start()
";
    let folder = of_python(&(python.to_owned() + &store_in_python()), &fault("disk-full", ""));
    check(folder.path(), &RUN, 0, "valid");
    assert!(log(&folder).contains("fits True False"), "{}", log(&folder));
}

#[test]
fn statx_of_a_package_is_the_same_as_in_the_thread() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    // The supervisor answers for an absolute path and for a descriptor, and the thread for a relative path.
    let folder = with_result(
        r#"
import ctypes, os
def statx(folder, path, flags):
    answer = ctypes.create_string_buffer(b"?" * 256)
    return ctypes.CDLL(None).statx(folder, path.encode(), flags, 0xFFF, answer), answer.raw
os.makedirs("node_modules/a")
with open("node_modules/a/index.js", "w") as file: file.write("1")
os.symlink("a/index.js", "node_modules/link")
paths = [f"node_modules/{name}" for name in ("a", "a/index.js", "link", "missing")]
same = [statx(-100, path, flags) == statx(-100, os.path.abspath(path), flags) for path in paths for flags in (0, 0x100)]
same.append(statx(-100, paths[1], 0) == statx(os.open(paths[1], os.O_RDONLY), "", 0x1000))
print("same:", all(same), same, flush=True)
"#,
    );
    assert!(super::log(&folder).contains("same: True"), "{}", super::log(&folder));
}
