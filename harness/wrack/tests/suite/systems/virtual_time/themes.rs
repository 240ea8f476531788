//! The themes about time, volume and restarts, each with a store that fails only there; and the limits of a search.

use tempfile::TempDir;

use super::super::needs::{Need, lacks};
use super::{RUN, check, log, of_python, project, store, store_in_python};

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
fn an_idle_period_advances_all_clocks_by_its_length_and_wakes_sleepers() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let sleeper = "import threading, time\n\
        def sleep(hours):\n    began = time.time(), time.monotonic()\n    time.sleep(hours * 3600)\n    \
        print(hours, 'took', round((time.time() - began[0]) / 3600), round((time.monotonic() - began[1]) / 3600), flush=True)\n\
        for hours in (47, 49): threading.Thread(target=sleep, args=[hours]).start()\n";
    let idle = "[[fault]]\nkind = 'idle-period'\nat = '1s'\nfor = '500ms'\nlength = '48h'\n";
    let folder = of_python(&format!("{sleeper}{}", store_in_python()), idle);
    check(folder.path(), &RUN, 0, "1 of 1 fault had an effect");
    let log = log(&folder);
    assert!(log.contains("47 took 48 48") && !log.contains("49 took"), "{log}");
}

#[test]
fn tier_ci_a_search_reaches_an_expiry_of_half_an_hour_unless_a_bound_prevents_it() {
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

#[test]
fn tier_ci_a_burst_and_the_last_restart_show_damage_in_a_long_log() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let limits = "faults = ['load-surge', 'graceful-stop']\nwithout = ['failpoint']";
    search(
        &planted("if len(lines) > 1000: values.clear()", "", limits),
        1,
        "linearizable violated",
    );
}

#[test]
fn mistakes_in_the_limits_of_a_search_get_a_suggestion() {
    for (limits, part) in [
        ("without = ['crsh']", "`crash`"),
        ("faults = ['crash']\nwithout = ['crash']", "or from `without`"),
        ("spare = ['n2']", "`n1`"),
        ("faults = ['bit-rot']", "add `tolerates = [\"bit-rot\"]`"),
        ("bounds = { pause = '0s' }", "write `without = [\"pause\"]`"),
        ("bounds = { livenes = '3s' }", "`liveness`"),
    ] {
        search(&planted("", "", limits), 65, part);
    }
}
