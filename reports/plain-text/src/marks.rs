//! The marks and log lines of a picture that Wrack writes itself. Results store them only as text.

use wrack_history::duration;

/// The mark of a completed sync.
pub const SYNCED: &str = "syncs its disk";
/// The mark of a sync that returned an error.
pub const SYNC_FAILED: &str = "fails to sync its disk";

/// The mark of a sync that has this text in a trace.
pub fn of_sync(traced: &str) -> &'static str {
    if traced.contains("Err(") { SYNC_FAILED } else { SYNCED }
}

/// What a log line says, if it is a note of Wrack and not a line of a program.
pub fn note(line: &str) -> Option<&str> {
    line.strip_prefix("wrack: ")
}

/// Whether a log line is one frame of a stack.
pub fn is_frame(line: &str) -> bool {
    note(line).is_some_and(|note| note.starts_with(' '))
}

/// The length of the stall, if a log line is a note on one.
pub fn stall_ns(line: &str) -> Option<u64> {
    let (_, rest) = note(line)?.split_once(" stalls for ")?;
    duration::parse(rest.split(' ').next()?).ok()
}
