//! The lines of the logs of members. Those of Wrack begin with its name, so that readers can tell them from a program's.

use wrack_history::duration::format;
use wrack_history::event::{HttpAction, HttpFault, LogEntry, Stall, StallPoint};
use wrack_history::stack::FaultBacktrace;

use crate::{disk, stack};

/// A line of a log.
pub fn line(entry: &LogEntry) -> String {
    let note = match entry {
        LogEntry::Output(text) | LogEntry::Stored(text) => return text.to_string(),
        LogEntry::Stall(one) => stall(one),
        LogEntry::LostChange(lost) => {
            format!("the power failure loses {}", disk::lost_change(lost))
        }
        LogEntry::ShortWrite(write) => format!("the full disk {}", disk::short_write(write)),
        LogEntry::FailedSync(sync) => format!("a {}", disk::failed_sync(sync)),
        LogEntry::HttpFault(fault) => http_fault(fault),
    };
    format!("wrack: {note}")
}

/// The lines that say where a member stood when a fault hit it.
pub fn backtrace(backtrace: &FaultBacktrace) -> Vec<String> {
    let heading = format!("wrack: {}", stack::heading(backtrace));
    let frames =
        stack::lines(&backtrace.stack).into_iter().map(|line| format!("wrack:     {line}"));
    [heading].into_iter().chain(frames).collect()
}

fn stall(Stall { program, length_ns, point, call_site, .. }: &Stall) -> String {
    let length = format(*length_ns);
    let place = call_site.as_ref().map(|name| format!(", {name}")).unwrap_or_default();
    let point = match point {
        StallPoint::BeforeCall { previous_call, next_call } => {
            &format!("between {previous_call} and {next_call}")
        }
        StallPoint::InMemory { is_contended: false } => "in memory",
        StallPoint::InMemory { is_contended: true } => "in contended memory",
    };
    format!("{program} stalls for {length} {point}{place}")
}

fn http_fault(HttpFault { method, path, action }: &HttpFault) -> String {
    let action = match action {
        HttpAction::Status(status) => format!("is not executed, and gets {status}"),
        HttpAction::Lose => "loses its answer".into(),
        HttpAction::Delay { ns } => format!("gets its answer {} late", format(*ns)),
        HttpAction::Duplicate => "is delivered twice".into(),
    };
    format!("{method} {path} {action}")
}
