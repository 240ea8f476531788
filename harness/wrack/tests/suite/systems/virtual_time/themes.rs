//! The themes about time, volume and restarts, each with a store that fails only there; and the limits of a search.

use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{check, project, store, store_in_python};

wrack_cases::tests!("themes.cases");

/// A durable store that begins with `at_start`, and runs `at_request` before each request. `limits` narrow its search.
fn planted(at_start: &str, at_request: &str, limits: &str) -> TempDir {
    let start = format!("import time\nos.fsync(os.open('.', 0))\n{at_start}\nlock = ");
    let request = String::from_iter(at_request.lines().map(|line| format!("{:12}{line}\n", "")));
    let python = (store_in_python().replacen("lock = ", &start, 1))
        .replace("with lock:\n", &format!("with lock:\n{request}"));
    let system = format!("{}[system.search]\n{limits}\n", store("python3 {here}/store.py"));
    project(&system, &python, "")
}

/// With the limits of these tests, the cycle has six seeds, and the last one has the theme in question.
#[track_caller]
fn search(folder: &TempDir, code: i32, part: &str) {
    let words = "sweep --system system.toml --jobs 1 --until-found --seeds 5..6";
    check(folder.path(), &Vec::from_iter(words.split(' ')), code, part);
}

#[test]
#[ignore = "slow"]
fn a_search_reaches_an_expiry_of_half_an_hour_unless_a_bound_prevents_it() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let expires =
        "if time.monotonic() - used[0] > 1800: values.clear()\nused[0] = time.monotonic()";
    let with = |limits| planted("used = [time.monotonic()]", expires, limits);
    search(&with("faults = ['idle-period']"), 1, "linearizable violated");
    let bounded = with("faults = ['idle-period']\nbounds = { idle-period = '10m' }");
    search(&bounded, 0, "narrowed: only idle-period; idle-period up to 600s");
}
