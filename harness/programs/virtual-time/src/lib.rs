//! Runs unmodified programs one thread at a time, in virtual time, so that a seed repeats a run.
//!
//! The *supervisor* starts one program, the *director*, and traces it with all its descendants. The
//! director is Wrack itself: it starts members and runs clients and the nemesis as it does in real
//! time, and [asks](ask) the supervisor for faults.
//!
//! ```text
//!   supervisor: clock, scheduler, links, disks
//!     └─ director ── clients, nemesis ──▶ ask(Request)
//!          ├─ host n1: the member's processes
//!          └─ host n2: …
//! ```
//! A thread runs until a system call that depends on time, chance or another thread. If the call
//! would wait, the thread stays stopped and another one runs. When all wait, the clock jumps to the
//! next deadline. The kernel does all that has no timers of its own: memory, files, pipes, signals
//! and `epoll`.
//!
//! Wrack's own threads take no virtual time and draw from no stream that programs use. So a run
//! does not depend on how Wrack was compiled.

#![allow(clippy::disallowed_methods, reason = "the supervisor itself lives in real time")]

mod certificates;
mod data;
mod logs;
mod protocol;

pub use certificates::{Certificate, Validity};
pub use data::Data;
pub use logs::read_logs;
pub use protocol::{
    Call, Debugged, DiskModel, FailedSync, Input, Loop, Measured, MemoryStalls, Notice, Place,
    PowerFailure, Report, Request, Restored, ResumeConfig, Segment, Setup, ShortWrite, Stacks,
    Stall, StallPoint, Struck, Trapped,
};

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::{
    environment::claim_core, environment::detach, environment::prepare,
    processor::without_processor_chance, requests::ask, supervise,
};

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod elsewhere;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use elsewhere::{ask, claim_core, detach, prepare, supervise, without_processor_chance};

/// Why this machine has no virtual time, if that is so.
pub const UNAVAILABLE: Option<&str> = match cfg!(all(target_os = "linux", target_arch = "x86_64")) {
    true => None,
    false => {
        Some("virtual time needs Linux on an x86-64 processor, whose system calls Wrack knows")
    }
};

/// A folder in memory that exists during a run. Supervisor and director see all of it.
pub const FOLDER: &str = "/dev/shm/wrack";
/// The file in which the director finds its job after [`Request::Started`].
pub const JOB: &str = "/dev/shm/wrack/job";
/// The part of the folder that all programs must see.
pub const SHARED: &str = "/dev/shm/wrack/shared";
/// Below this, programs see the folder of their description.
pub const HERE: &str = "/dev/shm/wrack/here";
/// Below this, they see Wrack's working folder.
pub const WORKING: &str = "/dev/shm/wrack/work";
/// The first folder of `PATH`. If a program is executed through one of its links, the run ends, and
/// its [`Report`] names the program.
pub const LINKS: &str = "/dev/shm/wrack/shared/bin";
/// The variable that names the members whose system calls are logged. Programs do not inherit it.
pub const STRACE: &str = "WRACK_STRACE";
/// The variable with the memory for snapshots, in MiB. Programs do not inherit it.
pub const SNAPSHOT_MB: &str = "WRACK_SNAPSHOT_MB";
/// A variable for all programs. Without it, Python writes files beside its scripts, which the next
/// run would find.
pub const NO_CACHE: (&str, &str) = ("PYTHONDONTWRITEBYTECODE", "1");
