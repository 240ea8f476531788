//! What retries and restarts cover up is told, and only a promise can be broken. The system is `verdicts.py`.

use std::fs;

use tempfile::TempDir;

use super::{Need, RUN, check, fault, lacks, project};
use crate::program::Ran;

wrack_cases::tests!("verdicts.cases");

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
#[ignore = "slow"]
fn an_exit_after_a_fault_is_a_finding_that_a_description_can_accept_or_forbid() {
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
#[ignore = "slow"]
fn pages_are_noticed_and_can_be_followed() {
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
#[ignore = "slow"]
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
