//! Tests hosts as root and as an ordinary user. This program is the tester, the inner program, and the program that
//! runs on hosts.

#![allow(clippy::disallowed_methods, reason = "time, threads and the environment are real here")]

#[cfg(target_os = "linux")]
mod cases;
#[cfg(target_os = "linux")]
mod outside;
#[cfg(target_os = "linux")]
mod roles;

#[cfg(not(target_os = "linux"))]
fn main() {
    assert!(wrack_isolated_hosts::contain().is_err());
}

#[cfg(target_os = "linux")]
fn main() -> std::process::ExitCode {
    wrack_isolated_hosts::begin();
    let words: Vec<String> = std::env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["case", name] => cases::run(name),
        ["role", name] => roles::play(name),
        _ => outside::test(words.iter().find(|word| !word.starts_with('-')).map(String::as_str)),
    }
}
