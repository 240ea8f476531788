//! Names the limit when a command runs out of memory.
//!
//! A failed allocation aborts a Rust program, and safe code cannot intercept it. Allocations fail only
//! if the memory of a process is limited, as by `ulimit -v`. In that case a second process does the
//! work, and this one waits for it.

use std::path::Path;
use std::process::Command;

use crate::exit::{Exit, Failure};

/// Is set for the process that does the work.
const SUPERVISED: &str = "WRACK_SUPERVISED";

/// The same as [`supervise`], for a command that reads results.
pub fn guard(work: &str) -> Result<(), Failure> {
    let failure = |why| Failure::new(Exit::Unknown, format!("{why}, or use a shorter run"));
    supervise(work).map(failure).map_or(Ok(()), Err)
}

/// If memory is limited, repeats the command in another process, and exits as that does. Returns what to tell if that
/// process was aborted; `None` if this one does the work.
pub fn supervise(work: &str) -> Option<String> {
    let bytes = limit().filter(|_| std::env::var_os(SUPERVISED).is_none())?;
    let mut command = Command::new(std::env::current_exe().ok()?);
    let status = command.args(std::env::args_os().skip(1)).env(SUPERVISED, "1").status().ok()?;
    if let Some(code) = status.code() {
        std::process::exit(code);
    }
    Some(format!("the {work} ended early ({status}) {}", limited(bytes)))
}

/// The error for a file that does not fit into the memory, if that is limited.
pub fn too_large(path: &Path) -> Option<Failure> {
    let message = format!("Wrack cannot read {} {}", path.display(), limited(limit()?));
    Some(Failure::new(Exit::Unknown, message))
}

fn limited(bytes: u64) -> String {
    format!("with its memory limited to {} MB: raise the limit (ulimit)", bytes / 1_000_000)
}

/// The limit of this process for its address space or data, in bytes. Only Linux has this file.
fn limit() -> Option<u64> {
    let limits = std::fs::read_to_string("/proc/self/limits").ok()?;
    let bytes = |line: &str| {
        let rest = line.strip_prefix("Max address space").or(line.strip_prefix("Max data size"))?;
        rest.split_whitespace().next()?.parse().ok()
    };
    limits.lines().filter_map(bytes).min()
}
