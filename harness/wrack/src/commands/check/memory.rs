//! Reports a check that runs out of memory as unknown.
//!
//! A failed allocation aborts a Rust program, and safe code cannot intercept it. Allocations fail only
//! if the memory of a process is limited, as by `ulimit -v`. In that case a second process does the
//! check, and this one waits for it.

use std::process::Command;

use wrack_history::check::Check;
use wrack_history::{Run, Verdict};

use super::outcome::Outcome;
use crate::cli;
use crate::exit::{Exit, Failure};

/// Is set for the process that does the check.
const SUPERVISED: &str = "WRACK_SUPERVISED";

/// Repeats the command in another process if memory is limited; `None` if this one does the check.
pub fn supervise(options: &cli::Check) -> Option<Result<Exit, Failure>> {
    let bytes = limit().filter(|_| std::env::var_os(SUPERVISED).is_none())?;
    let mut command = Command::new(std::env::current_exe().ok()?);
    let status = command.args(std::env::args_os().skip(1)).env(SUPERVISED, "1").status().ok()?;
    if let Some(code) = status.code() {
        std::process::exit(code);
    }
    let doubt = format!(
        "the check ended early ({status}) with its memory limited to {} MB: raise the limit (ulimit), \
         or check a shorter history",
        bytes / 1_000_000
    );
    let paths: Vec<_> = options.histories.iter().map(|path| path.display().to_string()).collect();
    let run = Run { verdict: Verdict::Unknown, doubts: vec![doubt], ..Run::default() };
    let check = Check { path: paths.join(", "), run, ..Check::default() };
    let (options, mut outcome) =
        (cli::Check { certificate: None, ..options.clone() }, Outcome::default());
    Some(outcome.add(&check, &options).and_then(|()| outcome.tell(&options, 1)))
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
