//! A team's own tests as the workload and the oracle. The system is `suite.py`.

use super::{RESULT, RUN, Shop};

const SERVER: &str =
    "[system.kinds.web]\nnodes = 1\ncommand = 'python3 -S {here}/suite.py serve'\n";
const TESTS: &str = "[system.tests]\ncommand = 'python3 -S suite.py test {junit}'\nenvironment = { SERVER = 'web' }\n";
const CRASH: &str = "[[fault]]\nkind = 'crash'\ntarget = 'web'\nat = '500ms'\nfor = '400ms'\n";

fn shop() -> Option<Shop> {
    let shop = Shop::new("own", &format!("settles_within = '3s'\n{SERVER}{TESTS}{CRASH}"))?;
    shop.write("suite.py", include_str!("suite.py"));
    shop.edit("workload = { name = 'own', clients = 3, keys = 2, rate = '20/s' }\n", "");
    Some(shop)
}

#[test]
fn tests_may_fail_while_their_service_is_down_unless_they_must_pass() {
    let Some(shop) = shop() else { return };
    let during_faults = "fault phase (";
    shop.expect(
        "run ./case.toml -v",
        0,
        &["first failure: shop::visits failed at", during_faults, "after the faults (32 passed)"],
    );
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'must-pass'");
    shop.expect(RUN, 1, &["Test failed: shop::visits at 0.", "Connection refused"]);
    shop.edit("must-pass", "skip");
    assert!(
        !shop
            .expect("run ./case.toml -v", 0, &["32 runs after the faults"])
            .contains(during_faults)
    );
}

#[test]
fn tier_ci_a_test_that_never_passes_again_is_shown_shrunk_kept_and_gated() {
    let Some(shop) = shop() else { return };
    shop.edit("serve'", "serve'\nenvironment.LOCK = ''");
    shop.edit(
        "[[fault]]",
        "[[fault]]\nkind = 'pause'\ntarget = 'web'\nat = '100ms'\nfor = '50ms'\n[[fault]]",
    );
    shop.expect(
        RUN,
        1,
        &["Test failed: shop::visits", "the server said locked", "| at line 7 <b>", "After web crashed, web logged this error while the test failed: ERROR the lock is taken"],
    );
    let report = shop.read(&format!("{RESULT}/report.html"));
    assert!(report.contains("at line 7") && !report.contains("at line 7 <b>"));
    assert!(shop.log("test-runner").contains("AssertionError: locked"));
    shop.expect(
        &format!("shrink {RESULT} --max-runs 6"),
        0,
        &["wrote wrack-shrunk/", "clients            0 → 0"],
    );
    let shrunk = shop.read("wrack-shrunk/case-reference.toml");
    assert!(shrunk.contains("\"crash\"") && !shrunk.contains("\"pause\""), "{shrunk}");
    shop.expect("gate wrack-shrunk/case-reference.toml --seeds 0..1", 1, &["shop::visits"]);
}

#[test]
fn tier_ci_a_suite_that_may_have_broken_itself_accuses_nobody_unless_it_is_told_to() {
    let Some(shop) = shop() else { return };
    shop.edit("SERVER = 'web'", "SERVER = 'web', LEFTOVER = '{data}/leftover'");
    shop.expect(RUN, 2, &["shop::visits keeps failing", "ran no tests during the faults"]);
    shop.edit("[system.tests]", "[system.tests]\nduring_faults = 'may-fail'");
    shop.expect(RUN, 1, &["Test failed: shop::visits"]);
}

#[test]
fn tier_ci_a_control_run_without_tests_suffers_the_failpoints_that_the_tests_had_triggered() {
    for action in ["crash", "power-failure"] {
        let Some(shop) = shop() else { return };
        let failpoint =
            format!("kind = 'failpoint'\npoint = 'sending.clients'\naction = '{action}'");
        shop.edit("kind = 'crash'", &failpoint);
        shop.edit("serve'", "serve'\nenvironment.LOCK = ''");
        shop.expect(RUN, 1, &["Test failed: shop::visits", "the server said locked"]);
        shop.edit("\nenvironment.LOCK = ''", "");
        shop.edit("SERVER = 'web'", "SERVER = 'web', LEFTOVER = '{data}/leftover'");
        shop.expect(RUN, 2, &["ran no tests during the faults"]);
    }
}

#[test]
fn tier_ci_a_folder_of_reports_is_not_also_the_file_that_test_tools_get() {
    let Some(shop) = shop() else { return };
    shop.edit("python3 -S suite.py test", "sh test.sh");
    // Like pytest, it refuses a folder as the file for its report.
    let start = "mkdir $1; file=${PYTEST_ADDOPTS##*=}; [ ! -d $file ] || exit 4";
    for report in ["$1/TEST-shop.xml", "$file"] {
        shop.write("test.sh", &format!("{start}\npython3 -S suite.py test {report}\n"));
        shop.expect("run ./case.toml -v", 0, &["first failure: shop::visits failed at"]);
    }
}

#[test]
fn without_a_junit_report_the_exit_code_decides() {
    let Some(shop) = shop() else { return };
    shop.edit("serve'", "serve'\nenvironment.LOCK = ''").edit(" {junit}", "");
    shop.expect(
        RUN,
        1,
        &["Test failed: the test command", "AssertionError: locked (exit status: 1)"],
    );
}

#[test]
fn tests_that_fail_without_a_fault_are_a_setup_error() {
    let Some(shop) = shop() else { return };
    shop.edit("SERVER = 'web'", "SERVER = 'web', EXPECTED = 'hello'");
    shop.expect(
        RUN,
        65,
        &["shop::visits failed without any fault: the server said visit", "| at line 7"],
    );
    shop.edit("hello", "visit 1");
    shop.expect(RUN, 65, &["in the second run", "fresh names"]);
    for (old, new, part) in [
        ("python3 -S suite.py", "true && false", "`&&` needs a shell"),
        ("true && false", "sh -c \"true && true\"", "wrote no complete JUnit report"),
        ("sh -c", "./nothing", "./nothing"),
    ] {
        shop.edit(old, new).expect(RUN, 65, &[part]);
    }
}

#[test]
fn the_output_of_a_failed_command_is_shown_and_can_be_forbidden() {
    let client =
        "[system.client.visit]\ncommand = 'env SERVER=web python3 -S {here}/suite.py test'\n";
    let Some(shop) = Shop::new("own", &format!("forbidden = ['*']\n{SERVER}{client}{CRASH}"))
    else {
        return;
    };
    shop.write("suite.py", include_str!("suite.py"));
    shop.edit("20/s", "8/s");
    shop.expect(
        "run ./case.toml -v",
        0,
        &["failed command", "| AssertionError: [Errno 111] Connection refused"],
    );
    shop.edit("['*']", "['AssertionError']");
    shop.expect(RUN, 1, &["`visit` printed: AssertionError"]);
}
