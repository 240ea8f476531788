//! Members do not change the machine of the user, and a seed does not depend on it.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use super::{RESULT, RUN, fault, log, of_python, project, store, store_in_python};
use crate::systems::needs::{Need, lacks};
use crate::systems::{program, run};

const USUAL_PATH: &str = "/usr/local/bin:/usr/bin:/bin";

/// Each start changes the folder `OUTSIDE`, and leaves a mark beside the script.
const WRITES: &str = "import os\n\
    open('OUTSIDE/starts', 'a').write('x')\n\
    if os.path.exists('OUTSIDE/doomed'): os.unlink('OUTSIDE/doomed')\n\
    print('found', open('OUTSIDE/starts').read(), os.listdir('OUTSIDE'), flush=True)\n\
    open(__file__ + '.mark', 'w').close()\n";

#[test]
#[ignore = "slow"]
fn writes_outside_last_for_the_run_and_those_beside_the_description_are_named() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    for (time, is_ordinary) in [("virtual", true), ("virtual", false), ("real", true)] {
        let outside = tempfile::tempdir_in("/var/tmp").unwrap();
        let python = WRITES.replace("OUTSIDE", outside.path().to_str().unwrap());
        let system = store("python3 {here}/store.py");
        let folder = project(&system, &(python + &store_in_python()), &fault("crash", ""));
        let mut wrack = program(folder.path(), is_ordinary);
        wrack.env("PATH", USUAL_PATH);
        let user = folder.path().metadata().unwrap();
        let files = ["starts", "doomed"].map(|name| outside.path().join(name));
        files.iter().for_each(|file| fs::write(file, "old").unwrap());
        for path in files.iter().map(AsRef::as_ref).chain([outside.path()]) {
            chown(path, Some(user.uid()), Some(user.gid())).unwrap();
        }
        let ran = run(wrack, &[&RUN[..], &["--time", time]].concat());
        assert_eq!(files.map(|file| fs::read_to_string(file).unwrap()), ["old"; 2]);
        let read = |file: &str| fs::read_to_string(folder.path().join(RESULT).join(file)).unwrap();
        let log = read("members/n1.log");
        assert!(log.contains("found oldxx ['starts']"), "{log}{}{}", ran.out, ran.err);
        assert!(folder.path().join("store.py.mark").exists());
        for told in [ran.out, read("result.json"), read("report.html")] {
            assert!(told.contains("during the run: store.py.mark (new)"), "{told}");
        }
    }
}

/// Makes mappings that a kernel may align for huge pages. Without that, those of the file are adjacent.
const LARGE_MAPPINGS: &str = r#"
import ctypes, mmap, sys
libc = ctypes.CDLL(None)
libc.mmap.restype = libc.mremap.restype = ctypes.c_long
libc.mmap.argtypes = libc.mremap.argtypes = [ctypes.c_long] * 6
MIB = 1 << 20
with open(sys.path[0] + "/large", "rb") as file:
    private = libc.mmap(0, 4 * MIB + 4096, mmap.PROT_READ, mmap.MAP_PRIVATE, file.fileno(), 0)
    shared = libc.mmap(0, 4 * MIB + 4096, mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), 0)
    small = libc.mmap(0, 4096, mmap.PROT_READ, mmap.MAP_PRIVATE, file.fileno(), 0)
    grown = libc.mremap(small, 4096, 4 * MIB + 4096, 1, 0, 0)
anonymous = libc.mmap(0, 4 * MIB, mmap.PROT_READ, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS, -1, 0)
print("distances", private - shared, shared - grown, anonymous % (2 * MIB))
print("addresses", private, id(__import__("ssl")), sys.getallocatedblocks(), flush=True)
"#;

#[test]
#[ignore = "slow"]
fn large_mappings_have_the_same_addresses_for_every_user_and_file_system() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let logs = [false, true].map(|is_ordinary| {
        let folder = of_python(&(LARGE_MAPPINGS.to_owned() + &store_in_python()), "");
        fs::File::create(folder.path().join("large")).unwrap().set_len(8 << 20).unwrap();
        let mut wrack = program(folder.path(), is_ordinary);
        // An ordinary user has a copy of Wrack in this folder. Python lists the folder, so one more name would move its objects.
        if !folder.path().join("program").exists() {
            fs::write(folder.path().join("program"), "").unwrap();
        }
        wrack.env("PATH", USUAL_PATH);
        run(wrack, &RUN).exits(0);
        log(&folder)
    });
    assert!(logs[0].contains("distances 4198400 4198400 0"), "{}", logs[0]);
    assert_eq!(logs[0], logs[1]);
}

/// This test inherits the variables that Cargo also sets for `cargo wrack-systems`.
#[test]
#[ignore = "slow"]
fn members_inherit_the_library_path_of_the_user_but_not_that_of_cargo() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let prints = "import os\nprint('libraries', os.environ['LD_LIBRARY_PATH'], flush=True)\n";
    let folder = of_python(&(prints.to_owned() + &store_in_python()), "");
    let inherited = std::env::var("LD_LIBRARY_PATH").expect("Cargo runs this test");
    for (package, sees_cargo) in [("wrack", false), ("their-service", true)] {
        let mut wrack = program(folder.path(), false);
        wrack.env("PATH", USUAL_PATH).env("CARGO_PKG_NAME", package);
        wrack.env("LD_LIBRARY_PATH", format!("{inherited}:/opt/own/lib"));
        run(wrack, &RUN).exits(0);
        let log = log(&folder);
        assert!(log.contains("/opt/own/lib"), "{log}");
        assert_eq!(log.contains("/rustlib/"), sees_cargo, "{log}");
    }
}

/// A copy of a project with its own installation of a tool. Its libraries are created in this order.
fn check_out(folder: &Path, libraries: [&str; 4]) {
    let start = "sh -c 'python3 {here}/surroundings.py && exec python3 {here}/store.py'";
    // The system calls of this client program depend on the length of what it sees.
    let leader = "[system.leader]\nis = 'yes'\ncommand = \"sh -c \
                  '(env; pwd -P; id -G) | dd bs=16 >/dev/null 2>&1; echo yes'\"";
    let original = project(&(store(start) + leader), &store_in_python(), "");
    for name in ["chaos", "lib", "tools"] {
        fs::create_dir_all(folder.join(name)).unwrap();
    }
    for file in ["system.toml", "store.py", "faults.toml"] {
        fs::copy(original.path().join(file), folder.join("chaos").join(file)).unwrap();
    }
    fs::write(folder.join("chaos/surroundings.py"), include_str!("surroundings.py")).unwrap();
    libraries.iter().for_each(|name| fs::write(folder.join("lib").join(name), "").unwrap());
    fs::copy("/bin/sh", folder.join("tools/own-tool")).unwrap();
}

#[test]
#[ignore = "slow"]
fn a_seed_repeats_for_another_user_in_another_folder_with_another_session() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let (mine, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir_in("/var/tmp").unwrap());
    let deep = theirs.path().join("a/b/c/a longer name");
    check_out(mine.path(), ["a", "b", "c", "d"]);
    check_out(&deep, ["d", "b", "a", "c"]);
    let mut me = program(mine.path(), false);
    me.env_clear().env("PATH", format!("{}/tools:{USUAL_PATH}", mine.path().display()));

    let (wrack, mut colleague) = (program(theirs.path(), true), Command::new("/bin/sh"));
    let session =
        "umask 077; ulimit -Sn 512; ulimit -Ss 4096; trap '' HUP; exec \"$@\" 7</dev/null";
    colleague.args(["-c", session, "sh"]).arg(wrack.get_program()).current_dir(theirs.path());
    let (user, home) = (theirs.path().metadata().unwrap(), theirs.path().to_str().unwrap());
    let path = format!("/nowhere:{home}:{USUAL_PATH}:{}/tools", deep.display());
    let variables = [("PATH", &*path), ("HOME", home), ("LANG", "C"), ("TZ", "CET"), ("CI", "1")];
    colleague.uid(user.uid()).gid(user.gid()).env_clear().envs(variables);

    let seen = |command: Command, working: &Path, project: &Path| {
        let here = project.join("chaos").canonicalize().unwrap().display().to_string();
        fs::copy(format!("{here}/faults.toml"), working.join("faults.toml")).unwrap();
        let ran = run(command, &[&RUN[..3], &[&format!("{here}/system.toml")]].concat());
        assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
        let read = |file: &str| fs::read_to_string(working.join(RESULT).join(file)).unwrap();
        let log = read("members/n1.log");
        assert!(log.contains(&format!("the member is {here}/surroundings.py")), "{log}");
        let result: serde_json::Value = serde_json::from_str(&read("result.json")).unwrap();
        (log.replace(&here, ""), result["trace_hash"].clone(), read("history.jsonl"))
    };
    let (one, other) = (seen(me, mine.path(), mine.path()), seen(colleague, theirs.path(), &deep));
    assert_eq!(one.0, other.0);
    assert!(one == other);
}
