//! What retries and restarts cover up is told, and only a promise can be broken. The system is `verdicts.py`.

use std::fs;

use tempfile::TempDir;

use super::{Need, RUN, check, fault, lacks, project};
use crate::program::Ran;

const STILL_REFUSED: &str = "still refused";

const REQUESTS: &str = "url = 'http://{address}:8080'\nadd = { request = 'PUT /{key}/{value}' }\n\
                        read = { request = 'GET /{key}', value = 'all' }";

/// A scenario with the default minimums, whose system has this peculiarity.
struct Case(TempDir);

impl Case {
    fn new(mode: &str, faults: &str) -> Option<Self> {
        let system = format!(
            "[system]\nnodes = 1\ntime = 'virtual'\ncommand = 'python3 -S {{here}}/store.py {mode}'\n[system.client]\n{REQUESTS}"
        );
        let case = Self(project(&system, include_str!("verdicts.py"), faults));
        case.change("register", "append-set")
            .change("keys = 8", "keys = 2")
            .change("open_in_fault = 0", "");
        (!lacks(&[Need::Namespaces])).then_some(case)
    }

    fn crashed(mode: &str) -> Option<Self> {
        Self::new(mode, &fault("crash", ""))
    }

    fn change(&self, from: &str, to: &str) -> &Self {
        for file in ["system.toml", "faults.toml"].map(|name| self.0.path().join(name)) {
            fs::write(&file, fs::read_to_string(&file).unwrap().replace(from, to)).unwrap();
        }
        self
    }

    /// Adds keys to `[system]`.
    fn with(&self, keys: &str) -> &Self {
        self.change("[system]", &format!("[system]\n{keys}"))
    }

    #[track_caller]
    fn run(&self, code: i32, part: &str) -> Ran {
        check(self.0.path(), &RUN, code, part)
    }

    #[track_caller]
    fn sweep(&self, code: i32, part: &str) -> Ran {
        let _ = fs::remove_dir_all(self.0.path().join("swept"));
        let flags = ["--seeds", "0..2", "--jobs", "1", "--until-found", "--out", "swept"];
        check(self.0.path(), &[&["sweep"], &RUN[1..], &flags].concat(), code, part)
    }
}

#[test]
fn a_slow_attempt_is_counted_and_one_that_hangs_is_an_anomaly() {
    let Some(case) = Case::new("dawdles", "") else { return };
    case.run(0, "1 unanswered attempt");
    case.change("dawdles", "hangs").run(1, "n1 never answered read(k").prints("a retry succeeded");
}

#[test]
fn tier_ci_a_slow_recovery_breaks_only_a_stated_bound() {
    for mode in ["replays", "lease"] {
        let Some(case) = Case::crashed(mode) else { return };
        case.run(0, "recovered after 4");
        case.change("[phases]", "[[guarantee]]\ncode = 'liveness'\nwithin = '20s'\n[phases]");
        case.run(1, "for 20s without any fault");
    }
}

#[test]
fn a_recovery_that_may_need_the_load_to_stop_is_unknown() {
    let Some(case) = Case::crashed("overloaded") else { return };
    case.change("quiet = \"2s\"", "quiet = '7s'").run(2, "may never recover under load");
    case.change("overloaded", "lease").run(0, "recovered after 4");
}

#[test]
fn tier_ci_a_function_that_never_works_again_on_a_key_is_an_anomaly() {
    let Some(case) = Case::crashed("shard") else { return };
    case.run(1, "read on k0 kept failing");
    case.change("shard", "frozen").run(1, "add on k").prints("status 500");
    case.change("url =", "refused = [500]\nurl =").run(1, "No recovery: add on k");
}

#[test]
fn tier_ci_an_exit_after_a_fault_is_a_finding_that_a_description_can_accept_or_forbid() {
    let Some(case) = Case::crashed("stumbles") else { return };
    let finding = "finding";
    case.run(0, &format!("{finding}: n1 exited with code 1"))
        .prints("cause: n1 failed to recover after it crashed");
    // The sweep stops before its second seed, so it is inconclusive.
    case.sweep(2, &format!("{finding} 1: a member exits with code 1, KeyError"))
        .prints("| KeyError: 'half an entry'")
        .prints(&format!("stopped at a {finding}"))
        .eprints("cause: n1 failed to recover after it crashed");
    let unlimited = [&["sweep"], &RUN[1..], &["--jobs", "1", "--until-found"]].concat();
    let ran =
        check(case.0.path(), &unlimited, 2, "stopped at an exit before it had used its budget");
    assert!(!ran.out.contains("PASS"), "{}", ran.out);
    ran.prints("valid in 1 of 1 seed; a member exited in 1 seed");
    assert!(
        !case.with("exits = 'accepted'").sweep(0, "valid in 2 of 2 seeds").out.contains(finding)
    );
    case.change("accepted", "forbidden").run(1, "which its `exits` setting forbids");
}

#[test]
fn a_member_whose_exits_are_accepted_may_exit_regularly() {
    let Some(case) = Case::new("recycles", "") else { return };
    case.with("exits = 'accepted'").run(0, "n1 exited with code 0");
}

#[test]
fn a_member_may_keep_exiting_until_its_lease_has_expired() {
    let Some(case) = Case::crashed("impatient") else { return };
    case.run(0, "recovered after 2");
}

#[test]
fn a_message_in_any_language_is_no_data() {
    let Some(case) = Case::new("sheds", "") else { return };
    case.run(0, "the system file does not explain");
    case.change("sheds", "rations").run(0, "no-lost-writes");
}

#[test]
fn the_smoke_test_fails_if_a_function_never_succeeds() {
    let Some(case) = Case::new("broken", "") else { return };
    case.change("{key}", "all").change("keys = 2", "keys = 1").run(65, "it never succeeds");
}

#[test]
fn tier_ci_pages_are_noticed_and_can_be_followed() {
    let Some(case) = Case::new("pages 7", "") else { return };
    case.run(65, "no read returns more than 7 of");
    case.sweep(65, "follow them with `next_page`");
    case.change("'all'", "'all', next_page = { offset = 'skip' }").sweep(65, "correct `next_page`");
    let ways = [
        "offset = 'skip'",
        "offset = 'from'",
        "link = 'link'",
        "cursor = 'cursor', parameter = 'from'",
    ];
    for pair in ways.windows(2) {
        case.change(pair[0], pair[1]).run(0, "linearizable");
    }
}

#[test]
fn tier_ci_client_programs_outlive_the_load_and_read_their_replicas() {
    let Some(case) = Case::new("plain", "") else { return };
    case.change(
        REQUESTS,
        "command = 'python3 -S {here}/store.py client merges'\nfunctions = ['add', 'read']",
    );
    case.change("rate =", "pace = 'closed'\nrate =")
        .with("promises = ['no-lost-writes']\nsettles_within = '60s'");
    case.run(0, "late, not lost");
    case.change("no-lost-writes", "convergence").run(0, "passed: convergence");
    case.change("merges", "deaf").run(1, "Replicas diverged");
}

#[test]
fn data_that_wrack_has_removed_from_tmp_is_not_lost() {
    let Some(case) = Case::crashed("temporary") else { return };
    case.run(2, "n1 synced /tmp/log, but starts again with an empty /tmp");
}

#[test]
fn a_cas_that_a_client_program_fails_is_no_outage() {
    let Some(case) = Case::new("plain", "") else { return };
    let program = "import json, sys\nfor one in map(json.loads, sys.stdin):\n    \
               fails = one['function'] == 'cas' and one['key'] == 'k0'\n    \
               result = one['key'] == 'k1' or one['line'] < 3 if one['function'] == 'cas' else 1\n    \
               print(json.dumps({'fail': 'mismatch'} if fails else {'ok': result}), flush=True)";
    fs::write(case.0.path().join("client.py"), program).unwrap();
    case.change(REQUESTS, "command = 'python3 -S {here}/client.py'")
        .with("promises = ['liveness']");
    case.change("append-set", "register")
        .change("rate =", "mix = { read = 1, write = 1, cas = 1 }\nrate =");
    let ran = case.run(0, "liveness");
    let (before, _) = ran.out.split_once(" failed, ").expect(&ran.out);
    assert!(!before.ends_with(" 0") && !ran.out.contains(STILL_REFUSED), "{}", ran.out);
}
