//! A test that cannot run on this machine says so, in a line that `tools/summary.py` counts.
//!
//! Rust's test harness cannot skip a test that has started, and hides what a passing test prints. So the line goes
//! straight to the standard error of the process. Call these functions once, on the thread of the test, and return.

use std::io::Write;
use std::path::PathBuf;

/// Reports that this test does not run. With `CI=true`, `ci/test.sh` then fails.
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
    let test = thread.name().expect("the thread of a test has its name");
    // One write, and a line of its own, because other tests print at the same time.
    let line = format!("\n{mark}: {test}: {}\n", reason.trim().replace('\n', " "));
    std::io::stderr().write_all(line.as_bytes()).expect("the standard error is open");
}
