//! A test that cannot run on this machine, or that repeats a run, says so in a line that `tools/summary.py` counts.
//!
//! Rust's test harness cannot skip a test that has started, and hides what a passing test prints. So the line goes
//! straight to the standard error of the process. Call these functions on a thread with the name of the test.

use std::io::Write;
use std::path::PathBuf;

/// A file of a package, such as `bin/etcd`: in the folder `WRACK_TEST_PROGRAMS`, into which `ci/test.sh` unpacks packages,
/// or in `/usr`. Other folders of `PATH` do not count, because some tests run as another user.
pub fn packaged(file: &str) -> Option<PathBuf> {
    let unpacked = std::env::var_os("WRACK_TEST_PROGRAMS").map(PathBuf::from);
    let folders = unpacked.into_iter().chain([PathBuf::from("/usr")]);
    folders.map(|folder| folder.join(file)).find(|path| path.exists())
}

/// The folder with the server programs of PostgreSQL, which Debian keeps out of `PATH`.
pub fn postgresql() -> Option<PathBuf> {
    let versions = packaged("lib/postgresql")?.read_dir().ok()?.flatten();
    versions.map(|one| one.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max()
}

/// Reports that this test repeats a run. `ci/test.sh` lists it at its end.
pub fn retry(reason: &str) {
    report("retried", reason);
}

/// Reports that this test does not run; call it once, and return. With `CI=true`, `ci/test.sh` then fails.
pub fn skip(reason: &str) {
    report("not run", reason);
}

/// The folder with the labelled histories of other projects. They are not part of the repository, so a test without them
/// is listed, but never fails.
pub fn conformance_data() -> Option<PathBuf> {
    let folder = std::env::var_os("WRACK_CONFORMANCE_DATA");
    if folder.is_none() {
        report("not run (optional)", "WRACK_CONFORMANCE_DATA names no folder of histories");
    }
    folder.map(PathBuf::from)
}

fn report(mark: &str, reason: &str) {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    // One write, and a line of its own, because other tests print at the same time.
    let line = format!("\n{mark}: {test}: {}\n", reason.trim().replace('\n', " "));
    std::io::stderr().write_all(line.as_bytes()).expect("the standard error is open");
}
