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
#[doc(hidden)]
pub mod platform;

use std::sync::OnceLock;

#[doc(hidden)]
pub use machine::{
    Attached, Escape, HostClock, MONOTONIC_EPOCH_NS, Machine, Owner, Target, current_host, outside,
    set_current_host, wall_ns,
};
#[doc(hidden)]
pub use platform::{find_counter, link};

/// The wall clock of the host that runs on the current thread, in nanoseconds since 1970; `None`
/// selects the machine's clock. The function must not read the system time itself.
pub type WallClock = fn() -> Option<u64>;

static INSTALLED: OnceLock<WallClock> = OnceLock::new();

/// Installs `clock` for all threads that belong to no simulation. Only the first call has an effect.
///
/// A service under Wrack does not need this call.
#[inline]
pub fn install(clock: WallClock) {
    link();
    let _ = INSTALLED.set(clock);
}

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests;
