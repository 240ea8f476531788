//! Late work, errors, assertions inside programs, and invariants that explain themselves. The system is `monitored.py`.

use std::fs;

use tempfile::TempDir;

use super::needs::{Need, lacks};
use super::time::retry_in_real_time;
use super::{program, run};

/// Part of the cause of a value that went missing on its way.
pub(super) const LAST_TRACE: &str = "last trace";

const VERBOSE: &[&str] = &["run", "./case.toml", "-v"];
const RUN: &[&str] = &["run", "./case.toml"];
const IN_REAL_TIME: &[&str] = &["run", "./case.toml", "--time", "real", "-v"];
const SWEEP: &[&str] =
    &["sweep", "./case.toml", "--seeds", "0..2", "--jobs", "1", "--out", "swept", "-v"];
const RESULT: &str = "wrack-out/case/reference/0";

/// A folder with the scenario `case.toml`, whose clients use the kind `web`.
struct Project(TempDir);

impl Project {
    /// `keys` are those of `[system]`, and `more` follows the command of the service. `None` without namespaces.
    fn new(mode: &str, keys: &str, more: &str) -> Option<Self> {
        let text = format!(
            "title = 't'\nstory = 's'\nhypothesis = 'h'\n\
             workload = {{ name = 'append-set', clients = 3, keys = 1, rate = '40/s' }}\n\
             phases = {{ faults = '1s', quiet = '1s' }}\n\
             minimum = {{ ok_operations = 10, reads = 1, overlapping_pairs = 0, open_in_fault = 1 }}\n\
             [system]\ntime = 'virtual'\npromises = ['LOST']\n{keys}\n\
             [system.client]\nto = 'web'\nurl = 'http://{{address}}:8080'\ntimeout = '2s'\n\
             read = {{ request = 'GET /{{key}}' }}\nadd = {{ request = 'POST /{{key}}', body = '{{value}}' }}\n\
             [system.kinds.web]\nnodes = 1\n{}{more}",
            command(mode)
        );
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("case.toml"), text).unwrap();
        fs::write(folder.path().join("monitored.py"), include_str!("monitored.py")).unwrap();
        (!lacks(&[Need::Namespaces])).then_some(Self(folder))
    }

    fn change(&self, from: &str, to: &str) -> &Self {
        let text = self.read("case.toml");
        assert!(text.contains(from), "{from}");
        fs::write(self.0.path().join("case.toml"), text.replace(from, to)).unwrap();
        self
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Runs a command as an ordinary user, checks its exit code and parts of its output, and returns that.
    #[track_caller]
    fn check(&self, words: &[&str], code: i32, parts: &[&str]) -> String {
        let ran = retry_in_real_time(words, code, || run(program(self.0.path(), true), words));
        let all = format!("{}{}", ran.out, ran.err);
        assert!(ran.code == code && parts.iter().all(|one| all.contains(one)), "{words:?}: {all}");
        all
    }
}

fn command(mode: &str) -> String {
    format!("command = 'python3 -S {{here}}/monitored.py {mode}'\n")
}

#[test]
fn late_work_is_awaited_and_measured() {
    let slo = "[[slo]]\nmetric = 'settling-time'\nat_most = '5s'\n";
    let Some(project) = Project::new("late", "", slo) else { return };
    project.check(RUN, 0, &["late, not lost: the last change arrived after "]);
    project.check(IN_REAL_TIME, 0, &["late, not lost"]);
    project.change("'5s'", "'2s'").check(RUN, 1, &["MISSED: ", "MISSED  settling-time at most 2s"]);
}

#[test]
fn the_load_goes_on_while_the_service_hangs() {
    let more = "[[slo]]\nmetric = 'availability'\nat_least = '99%'\n[client]\nattempts = 1\n\
                [[fault]]\nkind = 'partition'\ngroups = [['web'], [{ some = 'clients' }]]\nat = '1s'\nfor = '4s'\n";
    let Some(project) = Project::new("late", "", more) else { return };
    project.change("faults = '1s'", "faults = '5s'").change("timeout = '2s'", "timeout = '500ms'");
    project.change("keys = 1", "keys = 1, arrivals = 'even'");
    project.check(RUN, 1, &["MISSED: availability"]);
    let result: serde_json::Value =
        serde_json::from_str(&project.read(&format!("{RESULT}/result.json"))).unwrap();
    let [events, share] =
        ["events", "number"].map(|key| result["slos"][0]["measured"][key].as_u64().unwrap());
    // Six seconds at 40/s, of which four fail, less at most one timeout.
    assert!(
        (235..=240).contains(&events) && (310_000..430_000).contains(&share),
        "{}",
        result["slos"]
    );
    project.change("keys = 1", "keys = 1, sessions = 2").check(RUN, 2, &["raise `sessions`"]);
}

#[test]
fn tier_ci_work_is_lost_only_after_the_bound() {
    let Some(project) = Project::new("never", "", "") else { return };
    project.check(RUN, 1, &["Lost write", "after a wait of 5 min (`settles_within` is 300s)"]);
    project.change("py never", "py late").change("promises", "settles_within = '1s'\npromises");
    project.check(RUN, 1, &["Lost write", "(`settles_within` is 1s)"]);
    let invariant =
        "[[system.invariant]]\nname = 'drained'\nrequest = 'GET /waiting'\nwithin = '9s'\n";
    project.change("[system.client]", &format!("{invariant}[system.client]"));
    project.check(RUN, 0, &["late, not lost", "\"drained\" held after "]);
}

#[test]
fn the_wait_hides_no_read_that_is_not_linearizable() {
    let Some(project) = Project::new("late", "", "") else { return };
    project.change("keys = 1,", "keys = 1, mix = { add = 1, read = 0 },");
    let all =
        project.change("['LOST']", "['LIN', 'LOST']").check(VERBOSE, 1, &["Violates linearizable"]);
    let held = all.lines().find(|line| line.starts_with("  guarantees passed: "));
    assert!(held.is_some_and(|line| line.contains("no-lost-writes")), "{all}");
}

#[test]
fn a_charge_may_arrive_late_in_a_sum_that_must_only_settle() {
    let settled = "[[guarantee]]\ncode = 'SUM'\nreads = 'settled'\n";
    let Some(project) = Project::new("late", "", settled) else { return };
    project.change("'append-set'", "'payments'").change("['LOST']", "['SUM']");
    project.change("add = ", "charge = ").change("'GET /{key}", "'GET /sum/{key}");
    project.check(RUN, 0, &["late, not lost"]);
}

#[test]
fn with_a_bound_only_settled_reads_are_judged_unless_more_is_promised() {
    let Some(project) = Project::new("late", "settles_within = '9s'", "") else { return };
    let left_out = "left out: linearizable: with `settles_within`";
    project.change("promises = ['LOST']", "").check(RUN, 0, &["late, not lost", left_out]);
    project.change("'append-set'", "'payments'").change("add = ", "charge = ");
    let left_out = "left out: counter-bounds for reads before the final ones";
    project.change("'GET /{key}", "'GET /sum/{key}").check(RUN, 0, &["late, not lost", left_out]);
    project.change("settles_within = '9s'", "").check(RUN, 1, &["Counter too low"]);
}

#[test]
fn a_lost_element_shows_its_trail_and_the_error_at_its_end() {
    let Some(project) = Project::new("drops", "settles_within = '1s'", "") else { return };
    project.change("body = '{value}'", "body = '{\"item\": {value}}'");
    let cause =
        [&*format!("cause: The {LAST_TRACE} of add "), "sent to web at ", ". web logged at "];
    let trail = ["⇒ web: POST /k0 {\"item\": ", "web logged: KeyError: 'no stock'"];
    project.check(VERBOSE, 1, &[&cause[..], &trail].concat());
    assert!(project.read(&format!("{RESULT}/report.html")).contains("web logged: KeyError"));
}

#[test]
fn a_queue_may_deliver_late() {
    let Some(project) = Project::new("late", "", "[[guarantee]]\ncode = 'QUEUE'\n") else { return };
    project.change("'append-set'", "'queue'").change("['LOST']", "['QUEUE']");
    project
        .change("add = ", "publish = ")
        .change("read = { request = 'GET", "receive = { request = 'DELETE");
    project.check(RUN, 0, &["late, not lost"]);
    project.change("py late", "py never").check(RUN, 1, &["the final reads waited 5"]);
}

#[test]
fn tier_ci_errors_are_reported_and_change_the_verdict_only_if_they_are_forbidden() {
    let pause =
        "[[fault]]\nkind = 'latency'\ndelay = '1ms'\nat = '100ms'\nfor = '800ms'\nmin_effect = 0\n";
    let Some(project) = Project::new("raises", "#", pause) else { return };
    let told = [
        "error responses from web, first at 0.",
        " during the latency fault (",
        "status 500",
        "KeyError: 'customer 9'",
    ];
    project.check(RUN, 0, &[&told[..], &["| Traceback", "raise KeyError"]].concat());
    let report = project.read(&format!("{RESULT}/report.html"));
    assert!(
        report.contains("Traceback") && report.contains("sorry") && !report.contains("<b>sorry")
    );
    project.check(SWEEP, 0, &[" in 2 runs: KeyError", " in 2 runs: status 500"]);
    assert!(project.read("swept/report.html").contains(" in 2 runs: KeyError"));
    project.change("#", "forbidden = ['IndexError']").check(RUN, 0, &["passed: assertions"]);
    project.change("IndexError", "KeyError");
    project.check(IN_REAL_TIME, 1, &["\"KeyError never occurs\" was false on web at"]);
    project.check(&["replay", RESULT], 0, &["KeyError never occurs"]);
    project.change("'KeyError'", "'*'").check(RUN, 1, &["\"no error occurs\" was false"]);
}

#[test]
fn a_run_without_faults_and_with_mostly_errors_is_not_valid() {
    let Some(project) = Project::new("fails", "", "") else { return };
    project.check(RUN, 2, &["unknown: without any fault, ", "attempts at add ended in an error"]);
}

#[test]
fn programs_assert_in_the_format_of_the_sdks() {
    let Some(project) = Project::new("asserts", "", "#") else { return };
    project.check(RUN, 0, &["passed: assertions", "not reached  a set is huge (shop.py:12)"]);
    let swept = ["reached in 2 seeds: a set grows", "reached in 0 seeds: a set is huge"];
    project.change("#", "#\n[swarm]\nfaults = ['latency']\n");
    project.check(&[SWEEP, &["--guided"]].concat(), 0, &swept);
    assert!(project.read("swept/runs.jsonl").contains("\"states\":[["));
    project.change("[swarm]\nfaults = ['latency']", "");
    let failed = ["\"a set is small\" was false on web at ", "shop.py:12, with {\"size\":10}"];
    project.change("#", "environment.FAIL = 'yes'").check(IN_REAL_TIME, 1, &failed);
    project.check(RUN, 1, &[&failed[..], &["deterministic: a rerun matched"]].concat());
    project.check(&["keep", RESULT, "--out", "kept", "--max-runs", "0"], 0, &[]);
    project.check(&["gate", "kept/001-case.toml"], 1, &["(ASSERT)"]);
}

#[test]
fn a_promise_of_assertions_needs_one_and_commands_can_make_it() {
    let Some(project) = Project::new("plain", "", "#") else { return };
    project.change("['LOST']", "['ASSERT']").check(RUN, 2, &["no program evaluated an assertion"]);
    let script =
        format!("[[system.invariant]]\nname = 'script'\nwithin = '1s'\n{}", command("script"));
    project.change("#", &script).check(
        RUN,
        1,
        &["is confused\" was false on client", "`unreachable`"],
    );
}

#[test]
fn a_broken_invariant_shows_the_requests_with_its_values() {
    let provider = format!(
        "[system.kinds.provider]\nnodes = 1\nready = 'http://{{address}}:8080/twice'\n{}\
         [[system.invariant]]\nname = 'no order is charged twice'\n\
         url = 'http://{{provider}}:8080'\nrequest = 'GET /twice'\n",
        command("provider")
    );
    let Some(project) = Project::new("charges", "", &provider) else { return };
    let request = "POST /charges {\"order\": 7, \"amount\": 7}";
    let both = [format!("web ⇒ provider: {request}"), format!("web ⇒ provider, again: {request}")];
    for words in [&[RUN, &["-v"]].concat()[..], IN_REAL_TIME] {
        let cause = "cause: provider received the same request 2 times: ";
        project.check(words, 1, &[&both[0], &both[1], cause]);
        assert!(project.read(&format!("{RESULT}/report.html")).contains("provider, again"));
    }
    project.change("py charges", "py plain").check(RUN, 0, &["charged twice\" held in "]);
}
