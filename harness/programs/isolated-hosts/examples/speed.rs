//! Measures the overhead of the switch: `cargo run -p wrack-isolated-hosts --example speed`.

#![allow(clippy::disallowed_methods, reason = "time, threads and the environment are real here")]

#[cfg(target_os = "linux")]
#[path = "speed/measure.rs"]
mod measure;

#[cfg(target_os = "linux")]
fn main() -> std::process::ExitCode {
    wrack_isolated_hosts::begin();
    match wrack_isolated_hosts::contain() {
        Ok(Some(code)) => code.into(),
        Ok(None) => measure::all(),
        Err(error) => {
            eprintln!("{error}");
            std::process::ExitCode::FAILURE
        }
    }
}

#[cfg(not(target_os = "linux"))]
fn main() {
    println!("Linux only");
}
