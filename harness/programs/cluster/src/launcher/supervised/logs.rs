//! Adds what the supervisor did to the logs of members: stalls, losses by power failures, and the stacks that faults hit.

use std::path::Path;
use std::{fs, io};

use wrack_history::event::{Event, FailedSync, LogEntry, LogLine, ShortWrite, Stall, StallPoint};
use wrack_history::rewrite::Rewrite;
use wrack_history::sort::OrderBy;
use wrack_history::stack::PlaceId;
use wrack_history::{NodeIndex, SmolStr};
use wrack_plain_text::{log, stack};
use wrack_scenario::Secrets;
use wrack_virtual_time::Report;

use super::power_failures::most_relevant;
use crate::launcher::memoized::memoized;
use crate::with_lines;

/// The number of lost changes that a log has for one power failure.
const CHANGES_MAX: usize = 100;

/// What is added to the files.
pub(super) struct Added<'a> {
    /// Of these, the stacks.
    pub events: &'a [Event],
    pub lines: &'a [LogLine],
    pub hosts: &'a [SmolStr],
}

/// The stalls, the short writes, the failed syncs and the lost changes, in order of time.
pub(super) fn of_supervisor(report: &Report, secrets: &Secrets) -> Vec<LogLine> {
    let mut lines =
        Vec::from_iter((0..report.stalls.len()).filter_map(|index| stall(report, index)));
    lines.extend(report.short_writes.iter().map(|write| short_write(report, write)));
    lines.extend(report.failed_syncs.iter().map(|sync| failed_sync(report, sync)));
    for failure in &report.power_failures {
        lines.extend(most_relevant(failure, CHANGES_MAX).map(|lost| LogLine {
            ns: failure.ns.saturating_sub(report.span_ns.0),
            node: failure.host.0,
            entry: LogEntry::LostChange(Box::new(lost.clone())),
        }));
    }
    lines.rewrite(&memoized(|text| secrets.mask(text)));
    lines.order_by(|line| line.ns);
    lines
}

fn short_write(report: &Report, write: &wrack_virtual_time::ShortWrite) -> LogLine {
    let wrack_virtual_time::ShortWrite { ns, host, file, length, written, place } = write.clone();
    let call_site = call_site(report, place);
    LogLine {
        ns: ns.saturating_sub(report.span_ns.0),
        node: host.0,
        entry: LogEntry::ShortWrite(Box::new(ShortWrite { file, length, written, call_site })),
    }
}

fn failed_sync(report: &Report, sync: &wrack_virtual_time::FailedSync) -> LogLine {
    let wrack_virtual_time::FailedSync { ns, host, file, place } = sync.clone();
    let call_site = call_site(report, place);
    LogLine {
        ns: ns.saturating_sub(report.span_ns.0),
        node: host.0,
        entry: LogEntry::FailedSync(Box::new(FailedSync { file, call_site })),
    }
}

fn call_site(report: &Report, place: Option<PlaceId>) -> Option<SmolStr> {
    let place = report.stacks.places.iter().find(|one| Some(one.id) == place)?;
    Some(stack::words(&place.stack).into())
}

/// `None` if the thread is on no host.
fn stall(report: &Report, index: usize) -> Option<LogLine> {
    let wrack_virtual_time::Stall { call, point, ns } = report.stalls[index];
    let name = |position: u16| SmolStr::from(&report.names[usize::from(position)]);
    let stack = report.stacks.stalls.get(index).filter(|stack| !stack.frames.is_empty());
    let stall = Stall {
        program: name(call.program),
        length_ns: ns,
        point: match point {
            wrack_virtual_time::StallPoint::BeforeCall { previous } => {
                StallPoint::BeforeCall { previous_call: name(previous), next_call: name(call.name) }
            }
            wrack_virtual_time::StallPoint::InMemory { is_contended } => {
                StallPoint::InMemory { is_contended }
            }
        },
        call_site: stack.map(|stack| stack::words(stack).into()),
        stack: stack.cloned(),
    };
    Some(LogLine {
        ns: call.ns - report.span_ns.0,
        node: call.host.checked_sub(1)?,
        entry: LogEntry::Stall(Box::new(stall)),
    })
}

/// Writes the files, each given by its name and its text.
pub(super) fn save(folder: &Path, files: &[(String, String)], added: &Added<'_>) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    added.to(files).iter().try_for_each(|(file, text)| fs::write(folder.join(file), text))
}

impl Added<'_> {
    /// These files with the additions.
    pub fn to(&self, files: &[(String, String)]) -> Vec<(String, String)> {
        let complete = |(file, text): &(String, String)| {
            let host = self.hosts.iter().position(|host| *file == format!("{host}.log"));
            let further = host.map(|host| self.of_host(host as NodeIndex)).unwrap_or_default();
            (file.clone(), with_lines(text, further.iter().map(|(ns, line)| (*ns, line.as_str()))))
        };
        files.iter().map(complete).collect()
    }

    /// The lines for one host, each with its time.
    fn of_host(&self, host: NodeIndex) -> Vec<(u64, String)> {
        let mut texts = Vec::new();
        for event in self.events.iter().filter(|event| event.node == host) {
            let lines = event.backtrace().into_iter().flat_map(log::backtrace);
            texts.extend(lines.map(|line| (event.ns, line)));
        }
        let lines = self.lines.iter().filter(|line| line.node == host);
        texts.extend(lines.map(|line| (line.ns, log::line(&line.entry))));
        texts
    }
}
