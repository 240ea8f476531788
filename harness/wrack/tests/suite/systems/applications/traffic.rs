//! A test suite is judged by its traffic. The system is `traffic.py`.

use super::super::needs::{Need, lacks};
use super::{RUN, Shop, program, run};

const SERVER: &str = "[system.kinds.web]\nnodes = 1\ncommand = 'python3 -S {here}/traffic.py serve'\nready = 'tcp://web:8000'\n";
const POOL: &str = "[system.kinds.pool]\nnodes = 1\nafter = 'web'\ncommand = 'python3 -S {here}/traffic.py pool'\nready = 'tcp://pool:8000'\n";
const CRASH: &str =
    "[[fault]]\nkind = 'crash'\ntarget = 'web'\nat = '500ms'\nfor = '200ms'\nmin_effect = 0\n";
const WARNING: &str = "a failed test may hide a wrong answer";

/// `variables` are those of the whole system.
fn shop(test: &str, variables: &str) -> Option<Shop> {
    let tests = format!("[system.tests]\ncommand = 'python3 -S traffic.py {test}'\n");
    let rest =
        format!("settles_within = '6s'\nenvironment = {{ {variables} }}\n{SERVER}{tests}{CRASH}");
    let shop = Shop::new("own", &rest)?;
    shop.write("traffic.py", include_str!("traffic.py"));
    shop.edit("workload = { name = 'own', clients = 3, keys = 2, rate = '20/s' }\n", "");
    Some(shop)
}

/// The pool only holds its connections to the store, and sends no requests over them.
fn add_pool(shop: &Shop) -> &Shop {
    shop.edit("[system]", "[system]\naccept_untested = ['web']")
        .edit("[system.tests]", &format!("{POOL}[system.tests]"))
}

#[test]
fn tier_ci_a_prompt_wrong_answer_is_an_anomaly_but_a_refused_connection_is_not() {
    let Some(shop) = shop("reread", "STORE = 'web'") else { return };
    shop.edit("for = '200ms'", "for = '10ms'");
    shop.expect(RUN, 1, &["the value is gone", "no request of the tests was refused"]);
    shop.edit("reread", "write").edit("1500ms", "4s").edit("for = '10ms'", "for = '2s'");
    // The suite is not restarted while the crash lasts.
    shop.expect("run ./case.toml -v", 0, &["the tests reached web", " 1 failed)"]);
    shop.edit("'virtual'", "'real'").expect("run ./case.toml -v", 0, &["first failure: "]);
}

#[test]
fn tier_ci_lost_data_is_never_valid_even_if_tests_may_fail() {
    let Some(shop) = shop("reread", "STORE = 'web'") else { return };
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    // The 404 arrives while a second fault is active.
    let slow = "[[fault]]\nkind = 'slow-disk'\ntarget = 'web'\nat = '100ms'\nfor = '1400ms'\nmin_effect = 0\n";
    shop.edit(CRASH, &format!("{slow}{CRASH}"));
    shop.expect(
        "run ./case.toml -v",
        1,
        &["the value is gone", "failed between ", ", possibly during"],
    );
    let step = slow.replace("'slow-disk'", "'clock-step'\noffset = '1ms'");
    shop.edit(slow, &step).expect(RUN, 2, &["changed the time", "data may have been lost"]);
    shop.edit(&step, slow);
    // With a member that may be a worker, the value may only be late.
    let idle = "[system.kinds.idle]\nnodes = 1\ncommand = 'sleep 1000'\n";
    shop.edit("[system.tests]", &format!("{idle}[system.tests]"));
    shop.expect(RUN, 2, &["the value is gone", "data may have been lost"]);
}

#[test]
fn tier_ci_tests_that_pass_after_a_restart_need_no_excuse() {
    let Some(shop) = shop("reread", "STORE = 'web'") else { return };
    let idle = "[system.kinds.idle]\nnodes = 1\ncommand = 'sleep 1000'\n";
    shop.edit("[system.tests]", &format!("{idle}[system.tests]"));
    shop.edit("[system]", "[system]\naccept_untested = ['idle']");
    shop.write("traffic.py", &include_str!("traffic.py").replace("GET {key}", "PUT {key}"));
    shop.expect(RUN, 0, &["valid"]);
}

#[test]
fn tier_ci_a_refused_request_excuses_only_its_own_test() {
    let Some(shop) = shop("pair {junit} PUT", "") else { return };
    let output = shop.expect(RUN, 0, &["valid"]);
    assert!(!output.contains(WARNING), "{output}");
    shop.edit("PUT", "GET").expect(RUN, 2, &["follows failed at", "Another test met an outage"]);
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    shop.expect(RUN, 0, &[WARNING]);
}

#[test]
fn tier_ci_a_test_that_fails_after_an_answer_is_never_excused_silently() {
    let Some(retries) = shop("retry {junit}", "") else { return };
    // The store has lost the value, and the report has no assertion that would say so.
    retries.expect(RUN, 2, &["retry failed at ", "data may have been lost"]);
    let Some(shop) = shop("prompt {junit}", "") else { return };
    shop.edit("'crash'", "'pause'").edit("for = '200ms'", "for = '700ms'");
    let parts = [
        "although every request was answered without an error",
        "not run again until the faults change",
    ];
    let verbose = shop.expect("run ./case.toml -v", 2, &[]);
    assert!(!verbose.contains("assertions: checked"), "{verbose}");
    let out = shop.expect(RUN, 2, &parts);
    assert!(!out.contains("guarantees passed"), "{out}");
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    shop.expect(RUN, 0, &[WARNING]);
}

#[test]
fn tier_ci_without_a_report_an_outage_excuses_silently_only_if_no_request_was_answered() {
    // The suite gets a wrong answer, either before or after a refused request.
    for second_crash in ["700ms", "1200ms"] {
        let Some(shop) = shop("unreported", "") else { return };
        let first = CRASH.replace("500ms", "300ms").replace("200ms", "10ms");
        shop.edit(CRASH, &(first + &CRASH.replace("500ms", second_crash)));
        shop.expect(RUN, 2, &["Without a JUnit report", "data may have been lost"]);
        // The output mentions the refused request, but not the wrong answer.
        let logs =
            "except OSError as error:\n            print(repr(error))\n            failures += 1";
        let quiet = "except OSError:\n            failures += 1";
        shop.write("traffic.py", &include_str!("traffic.py").replace(quiet, logs));
        shop.expect(RUN, 2, &["ConnectionRefusedError", "Without a JUnit report"]);
        shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
        shop.expect(RUN, 2, &["data may have been lost"]);
    }
    let Some(shop) = shop("write", "") else { return };
    shop.edit("1500ms", "4s").edit("for = '200ms'", "for = '2s'");
    let output = shop.expect("run ./case.toml -v", 0, &[" 1 failed)"]);
    assert!(!output.contains(WARNING), "{output}");
}

#[test]
fn tier_ci_a_service_that_keeps_failing_some_requests_has_not_recovered() {
    for every in [2, 4] {
        let Some(shop) = shop("write", &format!("FAILS_EVERY = '{every}'")) else { return };
        shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
        shop.expect(RUN, 1, &["it still failed intermittently"]);
    }
}

#[test]
fn tier_ci_a_pool_that_recovers_by_use_has_recovered_whatever_the_time_for_that() {
    for (connections, time) in [(5, "6s"), (13, "5m")] {
        let Some(shop) = shop("write", &format!("STALE = '{connections}'")) else { return };
        shop.edit("'6s'", &format!("'{time}'")).expect(RUN, 0, &["valid"]);
    }
    let Some(shop) = shop("write", "STALE = '1000'") else { return };
    shop.expect(RUN, 1, &["it still failed"]);
}

#[test]
fn tier_ci_a_pool_violates_nothing_while_its_broken_connections_explain_the_failures() {
    let Some(shop) = shop("write", "STORE = 'pool', POOL = '50'") else { return };
    add_pool(&shop).edit("'6s'", "'5m'");
    shop.expect(RUN, 0, &["valid"]);
    shop.edit("'5m'", "'10ms'").edit("POOL = '50'", "POOL = '24', IN_TURN = '1'");
    shop.expect(RUN, 2, &["and passed later", "broken connections", "raise `settles_within`"]);
    shop.edit("'virtual'", "'real'").expect(RUN, 2, &["broken connections"]);
    shop.edit("'real'", "'virtual'").edit("POOL = '24'", "POOL = '4', KEEPS_BROKEN = '1'");
    shop.expect(RUN, 1, &["it still failed"]);
}

#[test]
fn tier_ci_a_pool_may_wait_for_several_errors_on_each_connection() {
    let Some(shop) = shop("write", "STORE = 'pool', POOL = '12', IN_TURN = '1', ERRORS = '3'")
    else {
        return;
    };
    add_pool(&shop).edit("'6s'", "'5m'");
    shop.expect(RUN, 0, &["valid"]);
}

#[test]
fn tier_ci_a_recovery_that_needs_silence_is_unknown() {
    let Some(shop) = shop("write", "CACHES = '5'") else { return };
    let parts = ["Wrack had paused them for up to", "retried them after 1 s", "cached error"];
    shop.edit("'6s'", "'5m'").expect(RUN, 2, &parts);
    let late = "the last failure was ";
    let output = shop.edit("CACHES = '5'", "STARTS = '12'").expect(RUN, 0, &["valid", late]);
    assert!(!output.contains("under load"), "{output}");
}

#[test]
fn tier_ci_a_failure_is_retried_in_the_quiet_period_if_its_fault_ends_with_the_fault_phase() {
    let Some(shop) = shop("write", "CACHES = '3'") else { return };
    shop.edit("'6s'", "'5m'").edit("for = '200ms'\n", "").edit("quiet = '500ms'", "quiet = '5s'");
    shop.expect(RUN, 2, &["cached error"]);
}

#[test]
fn tier_ci_resets_reach_the_tests_of_a_single_member_and_expose_an_unsafe_retry() {
    let Some(shop) = shop("resend {junit} PUT", "") else { return };
    let resets = "[[fault]]\nkind = 'connection-reset'\nshare = '30%'\nat = '100ms'\nfor = '1s'\n";
    shop.edit(CRASH, resets).expect(RUN, 0, &["1 of 1 fault had an effect"]);
    shop.edit("PUT", "CREATE").expect(
        RUN,
        2,
        &["resend failed at ", "a retry that took effect twice"],
    );
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'must-pass'");
    shop.expect(RUN, 1, &["Test failed: resend", "connection reset"]);
    shop.edit("'must-pass'", "'skip'").expect(RUN, 2, &["the tests send no traffic"]);
}

#[test]
fn tests_that_skip_themselves_without_a_report_are_unknown() {
    let Some(shop) = shop("skip", "FAILS_EVERY = '1'") else { return };
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'skip'");
    shop.expect(RUN, 2, &["tests were probably skipped"]);
}

#[test]
fn tests_that_reach_no_member_are_a_setup_error_that_is_shown_at_once() {
    let Some(shop) = shop("nothing", "") else { return };
    shop.expect(RUN, 65, &["passed without reaching any member"]);
    shop.write(
        "traffic.py",
        &include_str!("traffic.py").replace("\"job\":", "\"job\":\n    1 / 0"),
    );
    shop.edit("nothing", "job").expect(RUN, 65, &["ZeroDivisionError"]);
    assert_eq!(shop.log("test-runner").matches("ZeroDivisionError").count(), 1);
}

#[test]
fn the_error_of_a_failed_test_has_no_colour_codes() {
    let Some(shop) = shop("write", "") else { return };
    shop.write("test.sh", r"printf '\033[1;31mError\033[0m: no milk\n#x1B[32m1 failed\n'; exit 1");
    let output =
        shop.edit("python3 -S traffic.py write", "sh test.sh").expect(RUN, 65, &["Error: no milk"]);
    assert!(!output.contains("[0m") && !output.contains("[32m"), "{output}");
}

#[test]
fn a_sweep_names_the_member_that_refused_the_tests() {
    let Some(shop) = shop("write", "STORE = 'web'") else { return };
    shop.write("traffic.py", &include_str!("traffic.py").replace("8000), 1)", "8080), 1)"));
    shop.expect("sweep ./case.toml --seeds 0..2", 65, &["web refused a connection"]);
}

#[test]
fn tier_ci_a_test_that_also_fails_without_faults_is_flaky() {
    let Some(shop) = shop("flaky", "RUNS = '{data}/runs'") else { return };
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'skip'");
    shop.expect(RUN, 2, &["is flaky: it also failed in 20 of 20 runs"]);
    // It now fails before the first fault, so there is no anomaly to confirm.
    shop.edit("during_faults = 'skip'", "");
    shop.expect(RUN, 2, &["is flaky: it also failed in 20 of 20 runs"]);
}

#[test]
fn tier_ci_an_exit_is_not_blamed_on_an_earlier_crash_from_which_the_member_recovered() {
    let Some(shop) = shop("write", "") else { return };
    let worker = "[system.kinds.worker]\nnodes = 1\nafter = 'web'\ncommand = 'python3 -S {here}/traffic.py follow'\n";
    shop.edit("[system.tests]", &format!("{worker}[system.tests]\nduring_faults = 'skip'"));
    shop.edit("[system]", "[system]\naccept_untested = ['worker']");
    let earlier = CRASH.replace("'web'", "'worker'").replace("500ms", "100ms");
    shop.edit(CRASH, &format!("{earlier}{CRASH}"));
    let output = shop.expect(RUN, 0, &["cause: worker exited ", " after web crashed."]);
    assert!(!output.contains("failed to recover"), "{output}");
}

#[test]
fn tier_ci_an_exit_is_not_blamed_on_a_restart_while_another_member_was_down() {
    let Some(shop) = shop("write", "STORE = 'web'") else { return };
    let worker = "[system.kinds.worker]\nnodes = 1\nafter = 'web'\ncommand = 'python3 -S {here}/traffic.py work'\n";
    shop.edit("[system.tests]", &format!("{worker}[system.tests]"));
    shop.edit("[system]", "[system]\naccept_untested = ['worker']");
    let outage = CRASH.replace("500ms", "300ms").replace("200ms", "1s");
    // This failpoint triggers at once, but stays set for longer than the other faults last.
    let failpoint = "[[fault]]\nkind = 'failpoint'\npoint = 'sent.clients'\naction = 'stall'\n\
                     down = '1ms'\nat = '0s'\nfor = '1400ms'\n";
    let restart = CRASH.replace("'web'", "'worker'");
    shop.edit(CRASH, &format!("{failpoint}{outage}{restart}"));
    let output = shop.expect(RUN, 0, &["worker exited with code 1", " during the crash of web"]);
    assert!(!output.contains("during the failpoint"), "{output}");
    // This budget leaves no time for the reruns that would show which of the two crashes matters.
    let sweep = "sweep ./case.toml --seeds 0..1 --until-found --cpu-limit 1s --jobs 1";
    let output = shop.expect(sweep, 0, &["worker restarted during the crash of web"]);
    assert!(!output.contains("failed to recover"), "{output}");
}

#[test]
fn tier_ci_programs_do_not_see_the_output_folder() {
    let Some(shop) = shop("list", "") else { return };
    shop.expect("run ./case.toml --out results", 0, &[]);
    shop.expect("sweep ./case.toml --seeds 0..1 --out more-results", 0, &[]);
}

#[test]
fn tier_ci_the_cause_names_a_silent_worker_and_no_error_of_the_smoke_test() {
    let Some(shop) = shop("job", "") else { return };
    let worker = "[system.kinds.worker]\nnodes = 1\nafter = 'web'\ncommand = 'python3 -S {here}/traffic.py work'\n";
    shop.edit("[system.tests]", &format!("{worker}[system.tests]\nduring_faults = 'skip'"));
    shop.edit("'crash'", "'power-failure'");
    let output = shop.expect(RUN, 1, &["After web lost power, worker went silent"]);
    assert!(!output.contains("logged this error"), "{output}");
    assert!(output.contains("may be waiting on a dead connection"), "{output}");
    // After a crash, the worker notices that its connection has ended, and gives up.
    let output = shop.edit("'power-failure'", "'crash'").expect(RUN, 1, &["ERROR lost the store"]);
    assert!(!output.contains("dead connection"), "{output}");
}

#[test]
fn tier_ci_the_cause_quotes_an_error_that_an_earlier_fault_began_and_blames_no_later_one() {
    let Some(shop) = shop("write", "FAILS_EVERY = '1', LOGS = 'ERROR stale lock file'") else {
        return;
    };
    let later = "[[fault]]\nkind = 'power-failure'\ntarget = 'web'\nat = '1300ms'\nfor = '10ms'\nmin_effect = 0\n";
    shop.edit(CRASH, &format!("{later}{CRASH}"));
    // Either fault is enough, but the crash came first.
    let parts = ["After web crashed, web logged this error", "Triggered by the crash of web (F"];
    let output = shop.expect(RUN, 1, &parts);
    assert!(!output.contains("After web lost power"), "{output}");
}

#[test]
fn tier_ci_the_cause_quotes_no_error_that_was_also_logged_while_the_tests_passed() {
    let variables = "EXPIRES = '30', NAGS = 'ERROR cannot send metrics'";
    let Some(shop) = shop("write", variables) else { return };
    shop.edit("1500ms", "40s").edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    let output = shop.expect(RUN, 1, &["it still failed"]);
    assert!(!output.contains("logged this error"), "{output}");
}

#[test]
fn tier_ci_the_cause_does_not_call_a_graceful_stop_a_crash() {
    let Some(shop) = shop("write", "FAILS_EVERY = '1', LOGS = 'ERROR stale lock'") else { return };
    shop.edit("'crash'", "'graceful-stop'");
    shop.expect(RUN, 1, &["After web was stopped, web logged this error"]);
}

#[test]
fn tier_ci_no_fault_is_blamed_for_a_test_that_fails_in_time_anyway() {
    let Some(shop) = shop("write", "EXPIRES = '30', LOGS = 'ERROR token expired'") else { return };
    shop.edit("1500ms", "40s").edit("'crash'", "'pause'");
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    let output =
        shop.expect(RUN, 1, &["cause: web logged this error", "also happens without faults"]);
    assert!(!output.contains("Triggered by"), "{output}");
}

#[test]
fn tier_ci_a_fault_that_only_moved_the_test_runs_is_no_trigger() {
    let mut found = 0;
    for crash_ms in (7_000..8_500).step_by(300) {
        let Some(shop) = shop("reread", "STORE = 'web'") else { return };
        let first = CRASH.replace("500ms", "1100ms").replace("200ms", "2300ms");
        let second = CRASH.replace("500ms", &format!("{crash_ms}ms")).replace("200ms", "10ms");
        shop.edit("1500ms", "16s").edit(CRASH, &(first + &second));
        let output = run(program(shop.0.path(), true), &Vec::from_iter(RUN.split(' '))).out;
        assert!(!output.contains("(F1) and the crash"), "{output}");
        found += usize::from(output.contains("by the crash of web (F2)"));
    }
    assert!(found > 0);
}

#[test]
fn tier_ci_the_cause_quotes_no_error_that_stopped_while_the_test_kept_failing() {
    let variables = "FAILS_EVERY = '1', WARMS_UP = '3', LOGS = 'ERROR connection already closed'";
    let Some(shop) = shop("write", variables) else { return };
    shop.expect(RUN, 1, &["while the test failed: ERROR connection already closed"]);
    shop.edit("ERROR connection already closed", "");
    let output = shop.expect(RUN, 1, &["it still failed"]);
    assert!(!output.contains("logged this error"), "{output}");
}

#[test]
fn tier_ci_a_partition_cuts_the_tests_off_from_a_single_member() {
    let Some(shop) = shop("write", "") else { return };
    shop.edit("'crash'", "'partition'").edit("for = '200ms'\nmin_effect = 0", "for = '2s'");
    shop.edit("1500ms", "3s").expect("run ./case.toml -v", 0, &["during the partition"]);
}

#[test]
fn tier_ci_a_folder_of_reports_names_the_failed_test() {
    let Some(shop) = shop("report {junit}", "FAILS_EVERY = '1'") else { return };
    shop.expect(RUN, 1, &["Test failed: Shop::pays", "the suite skips 1 test even without faults"]);
}

#[test]
fn tests_get_the_variables_of_the_system_and_of_their_own_file() {
    let Some(shop) = shop("write", "STORE = 'nowhere'") else { return };
    let rehearse = format!("{RUN} --rehearse");
    shop.expect(&rehearse, 65, &["the tests sent nothing to a member"]);
    shop.write("test.env", "STORE=web\n");
    shop.edit("STORE = 'nowhere'", "")
        .edit("[system.tests]", "[system.tests]\nenvironment = 'test.env'");
    shop.edit("'virtual'", "'real'").expect(&rehearse, 0, &["reached   web"]);
}

#[test]
fn tier_ci_a_rehearsal_describes_the_search_and_a_touched_file_does_not_end_it() {
    let Some(shop) = shop("write", "") else { return };
    let server = SERVER.replace(
        "{here}/traffic.py serve'",
        "-m traffic serve'\nenvironment.PYTHONPATH = '{here}'",
    );
    let tests =
        "[system.tests]\ncommand = 'sh -c \"touch traffic.py; python3 -S -m traffic write\"'\n";
    shop.write("system.toml", &format!("{server}{tests}"));
    shop.expect(
        "run --system system.toml --time virtual --rehearse",
        0,
        &[
            "disk-full, disk-loss: list them in a service's `tolerates`",
            "on one core buy roughly",
            "seeds try every theme",
        ],
    );
    shop.expect("sweep --system system.toml --seeds 1..2", 0, &["valid in 1 of 1"]);
    shop.expect(
        "sweep --system system.toml --seeds 2..3 --out resets",
        0,
        &["the faults connection-reset"],
    );
    let report = std::fs::read_to_string(shop.0.path().join("resets/report.html")).unwrap();
    assert!(report.contains("too few seeds") && report.contains("Faults never injected"));
}

#[test]
fn tier_ci_a_search_whose_budget_ends_before_any_outage_is_unknown() {
    let Some(shop) = shop("write", "") else { return };
    let idle = "[system.kinds.idle]\nnodes = 1\ncommand = 'sleep 1000'\n";
    let tests = "[system.tests]\ncommand = 'python3 -S traffic.py write'\n";
    shop.write(
        "system.toml",
        &format!("[system]\naccept_untested = ['idle']\n{SERVER}{idle}{tests}"),
    );
    // A sweep runs its first seed whatever the limit.
    let sweep = "sweep --system system.toml --jobs 1 --cpu-limit 1ms";
    shop.expect(sweep, 2, &["before it had tested any of its planned outages"]);
}

/// The second run never ends by itself, and the budget is CPU time, so the load of the machine decides nothing.
/// The budget must cover the first run, which takes five seconds on a slow machine.
#[test]
fn tier_ci_a_sweep_abandons_a_run_that_exceeds_the_budget() {
    let Some(shop) = shop("hog", "") else { return };
    let sweep = ["sweep", "./case.toml", "--seeds", "0..2", "--jobs", "1", "--cpu-limit", "12s"];
    let ran = run(program(shop.0.path(), true), &sweep);
    ran.eprints("abandoned the runs in progress")
        .prints("CPU limit reached")
        .prints(" 1 of 1 seed");
}

#[test]
fn in_real_time_tests_on_localhost_are_told_to_use_virtual_time() {
    let Some(shop) = shop("write", "") else { return };
    shop.edit("'virtual'", "'real'");
    shop.expect(RUN, 65, &["`localhost` reaches members only with --time virtual"]);
}

#[test]
fn tier_ci_ready_made_services_keep_their_data_in_a_power_failure() {
    let Some(shop) = shop("", "").filter(|_| !lacks(&[Need::PostgreSql, Need::Redis])) else {
        return;
    };
    let services = "[system.kinds]\ncache.service = 'redis'\ndb.service = 'postgresql'\n";
    shop.write(
        "test.sh",
        "set -e\npsql -h localhost -U postgres -c 'create table if not exists t (k text)' -c \"insert into t values ('$$')\"\n\
         redis-cli -e set $$ milk\nsleep 4\nredis-cli get $$ | grep milk\npsql -h db -U postgres -Atc 'select k from t' | grep -x $$\n",
    );
    shop.edit(SERVER, services).edit("python3 -S traffic.py ", "sh test.sh");
    shop.edit("'crash'\ntarget = 'web'", "'power-failure'\nlucky = '0%'\ntarget = ['cache', 'db']");
    shop.edit("for = '200ms'", "for = '10ms'");
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'must-pass'");
    shop.expect(RUN, 0, &["valid"]);
    shop.edit("'redis'", "'redis'\ncache.nodes = 2").expect(RUN, 65, &["one ready-made server"]);
}

#[test]
fn tier_ci_the_ready_made_redis_starts_after_a_torn_write() {
    let rest = "[system.kinds]\ncache.service = 'redis'\n\
        [system.client]\nurl = 'redis://{address}'\n\
        read.request = 'GET {key}'\nwrite.request = 'SET {key} {value}'\n\
        [[fault]]\nkind = 'slow-disk'\ntarget = 'cache'\nat = '100ms'\nfor = '1300ms'\n\
        [[fault]]\nkind = 'power-failure'\ntarget = 'cache'\nlucky = '100%'\ntorn = '100%'\n\
        at = '300ms'\nfor = '20ms'\nevery = '250ms'\ntimes = 4\nmin_effect = 0\n";
    let Some(shop) = Shop::new("register", rest).filter(|_| !lacks(&[Need::Redis])) else { return };
    shop.edit("rate = '20/s'", "rate = '100/s'");
    let repaired = (0..4).filter(|seed| {
        shop.expect(&format!("{RUN} --seed {seed}"), 0, &["valid"]);
        let log = shop.read(&format!("wrack-out/case/reference/{seed}/members/cache.log"));
        log.contains("Successfully truncated")
    });
    assert!(repaired.count() > 0);
}
