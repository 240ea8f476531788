//! Runs the store in virtual time, with and without its bug.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::process::Command;

fn power_failure() -> wrack_test::Test {
    wrack_test::binary(env!("CARGO_BIN_EXE_file-store"), "tests/file-store.toml")
        .scenario("tests/power-failure.toml")
        .seeds(0..1)
}

/// Your own tests can call `assert_ok` instead. Wrack's tests also run on machines without virtual time.
fn outcome(test: &wrack_test::Test) -> Option<Result<(), String>> {
    let outcome = test.outcome();
    if outcome.as_ref().is_err_and(|message| message.contains("virtual time is not available")) {
        wrack_skip::skip("this machine has no virtual time");
        return None;
    }
    Some(outcome)
}

#[test]
fn acknowledged_writes_survive_a_power_failure() {
    if let Some(Err(message)) = outcome(&power_failure()) {
        panic!("{message}");
    }
}

#[test]
fn without_its_sync_the_store_loses_writes_and_the_printed_command_repeats_that() {
    let Some(outcome) = outcome(&power_failure().set("system.environment.STORE_BUG", "yes")) else {
        return;
    };
    let message = outcome.unwrap_err();
    assert!(message.contains("journal") && message.contains("power failure"), "{message}");
    let command =
        message.lines().find_map(|line| line.trim().strip_prefix("replay")).expect(&message);
    let command = format!("{command} --out '{}/file-store'", env!("CARGO_TARGET_TMPDIR"));
    let again = Command::new("sh").args(["-c", &command]).output().unwrap();
    assert!(String::from_utf8_lossy(&again.stdout).contains("INVALID"), "{command}: {again:?}");
}

#[test]
fn a_binary_that_the_system_never_starts_does_not_pass() {
    let other = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("other/unused");
    std::fs::create_dir_all(other.parent().unwrap()).unwrap();
    std::fs::write(&other, "").unwrap();
    let command = format!("{} {{data}}", env!("CARGO_BIN_EXE_file-store"));
    let test =
        wrack_test::binary(other, "tests/file-store.toml").scenario("tests/power-failure.toml");
    let Some(outcome) = outcome(&test.seeds(0..1).set("system.command", command)) else { return };
    let message = outcome.unwrap_err();
    assert!(message.starts_with("no run executed"), "{message}");
}
