//! Makes ordinary Rust code repeat in a simulation, by replacing functions of the C library.
//!
//! A service that calls `Instant::now()`, creates a `HashMap` or opens a file talks to the real machine, even in a
//! simulation. On a thread that is [attached](Machine::attach) to a [`Machine`], these calls go to the simulated host
//! that currently runs. All other threads still get the C library's functions.
//!
//! | call | on an attached thread |
//! |---|---|
//! | `clock_gettime` | returns the host's clock |
//! | `getrandom` | returns bytes that follow from the seed |
//! | a sleep, or a wait with a timeout | advances the host's clock instead of waiting |
//! | `pthread_create` | the threads of `spawn_blocking` take turns with their host; any other thread is an [`Escape`] |
//! | calls that change files, open sockets or start processes | fail, and are an [`Escape`] |
//!
//! This needs Linux with glibc, on x86-64 or arm64. Other kinds of Linux get only the wall clock, and other systems get
//! nothing. Wrack links the replacements into every program that registers a service.
#![cfg_attr(
    not(all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64")
    )),
    allow(dead_code, reason = "only the replacements call most of the machine")
)]

mod machine;
mod threads;

#[cfg_attr(
    all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64")
    ),
    path = "glibc.rs"
)]
pub mod platform;

pub use machine::{
    Attached, Escape, HostClock, MONOTONIC_EPOCH_NS, Machine, Owner, Target, current_host, outside,
    set_current_host, wall_ns,
};
pub use platform::{find_counter, link};

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests;
