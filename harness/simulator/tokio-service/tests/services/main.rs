//! Runs small services under scenarios, and checks verdicts that follow from how they are written.
#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "services use ordinary Rust"
)]

mod clocks;
mod disks;
mod faults;
mod framing;
mod habits;
mod http;
#[cfg(target_os = "linux")]
mod kernel;
mod network;
mod processes;
mod store;
