//! The logs of the members. Each line has the time of the run at which the member wrote it.
//! The files have no secrets; checks read the true lines from memory.
//!
//! ```text
//!      start  the log of n1 begins
//!    2.311 s  n1 lost its connection to n2
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, PipeWriter, Read, Write};
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use wrack_history::duration::{SECOND, seconds};
use wrack_history::event::{LogEntry, LogLine};
use wrack_history::sort::OrderBy;
use wrack_history::{NodeIndex, SmolStr};
use wrack_plain_text::log;

use crate::clients::output::without_colours;
use crate::cluster::log_tail::LogTail;
use crate::context::SystemContext;

/// Longer lines are split, in bytes.
const LINE_MAX: u64 = 16 * 1_024;
/// The longest wait for the last lines of a process that has ended. A child that it left behind could keep the log open.
const COMPLETE_WITHIN: Duration = Duration::from_secs(1);
/// Lines that are this close to the last one can tell why a process ended.
const RECENT_NS: u64 = SECOND;
/// In place of the time of lines that were written before the run began.
const START: &str = "start";

/// The log of a process. A thread copies the output of the process into the file.
pub(crate) struct Log {
    path: PathBuf,
    /// The length of the file before the process wrote to it.
    earlier_bytes: usize,
    /// Gets the time of the run at which the output has ended, and is then closed.
    copied: Receiver<Option<u64>>,
}

impl Log {
    /// Appends to the log with this name what is written into the returned pipe.
    pub fn open(name: &str, context: &SystemContext) -> io::Result<(Self, PipeWriter)> {
        let path = path(name, context);
        let file = File::options().create(true).append(true).open(&path)?;
        let earlier_bytes = file.metadata()?.len() as usize;
        let (output, input) = io::pipe()?;
        let (copying, copied) = channel();
        let context = context.clone();
        let name = name.to_owned();
        thread::spawn(move || {
            let _ = copy(output, file, &name, &context);
            let _ = copying.send(now_ns(&context));
        });
        Ok((Self { path, earlier_bytes, copied }, input))
    }

    /// What a process that has ended wrote, without the times.
    pub(crate) fn log_tail(&self) -> LogTail {
        self.complete();
        let bytes = fs::read(&self.path).unwrap_or_default();
        let text = String::from_utf8_lossy(bytes.get(self.earlier_bytes..).unwrap_or_default());
        let text = without_colours(&text);
        let lines = text.lines().filter_map(split).filter(|(_, text)| !text.is_empty());
        let (times_ns, lines): (Vec<_>, Vec<_>) =
            lines.map(|(ns, text)| (ns.unwrap_or(0), text.to_owned())).unzip();
        let last_ns = times_ns.last().copied().unwrap_or(0);
        LogTail { lines, recent: times_ns.iter().filter(|ns| *ns + RECENT_NS >= last_ns).count() }
    }

    /// Waits for the end of the output. The first call returns the time of the run at which it ended.
    pub fn complete(&self) -> Option<u64> {
        self.copied.recv_timeout(COMPLETE_WITHIN).ok().flatten()
    }
}

impl Drop for Log {
    fn drop(&mut self) {
        self.complete();
    }
}

fn copy(output: impl Read, mut file: File, name: &str, context: &SystemContext) -> io::Result<()> {
    let mut output = BufReader::new(output);
    let mut line = Vec::new();
    while output.by_ref().take(LINE_MAX).read_until(b'\n', &mut line)? > 0 {
        let ns = now_ns(context);
        let text = String::from_utf8_lossy(&line);
        let text = text.trim_end();
        context.logs.add(name, ns, LogEntry::Output(text.into()));
        // Without a reader, the member would stop at its next line, so this continues if the disk is full.
        let _ = file.write_all(timed(ns, &context.mask(text)).as_bytes());
        line.clear();
    }
    Ok(())
}

/// Adds a line of Wrack to the log with this name.
pub(crate) fn note(name: &str, entry: LogEntry, context: &SystemContext) {
    let ns = now_ns(context);
    let line = timed(ns, &context.mask(&log::line(&entry)));
    context.logs.add(name, ns, entry);
    let file = File::options().append(true).open(path(name, context));
    let _ = file.and_then(|mut file| file.write_all(line.as_bytes()));
}

/// Adds the output of a command that has ended to the log with this name.
pub(crate) fn append(name: &str, output: &str, context: &SystemContext) {
    let file = File::options().create(true).append(true).open(path(name, context));
    let _ = file.and_then(|file| copy(output.as_bytes(), file, name, context));
}

/// The lines of the file with this name, which have no secrets; `None` if there is no such log.
pub(crate) fn read(name: &str, context: &SystemContext) -> Option<Vec<String>> {
    let text = fs::read_to_string(path(name, context)).ok()?;
    let lines = text.lines().filter_map(split).map(|(_, text)| text.to_owned());
    Some(lines.filter(|text| !text.is_empty()).collect())
}

pub(crate) fn path(name: &str, context: &SystemContext) -> PathBuf {
    context.folder.join(format!("{name}.log"))
}

/// The time of the run, if it has begun.
fn now_ns(context: &SystemContext) -> Option<u64> {
    context.began.get().map(|began| began.elapsed().as_nanos() as u64)
}

fn timed(ns: Option<u64>, text: &str) -> String {
    format!("{:>10}  {text}\n", ns.map_or(START.to_owned(), seconds))
}

/// A log with further lines, each at its time of the run.
pub fn with_lines<'a>(log: &str, further: impl Iterator<Item = (u64, &'a str)>) -> String {
    let further: String = further.map(|(ns, text)| timed(Some(ns), text)).collect();
    let mut lines: Vec<_> =
        log.split_inclusive('\n').chain(further.split_inclusive('\n')).collect();
    lines.sort_by_cached_key(|line| split(line)?.0);
    lines.concat()
}

/// The time of a line, and its text; `None` if it is not from [`Log`].
fn split(line: &str) -> Option<(Option<u64>, &str)> {
    let (time, text) = line.trim_start().split_once("  ")?;
    if time == START {
        return Some((None, text));
    }
    let time: f64 = time.strip_suffix(" s")?.parse().ok()?;
    Some((Some((time * SECOND as f64) as u64), text))
}

/// The lines of one log, each with its time of the run if that had begun.
type Entries = Vec<(Option<u64>, LogEntry)>;

/// The true lines of each log, by its name.
#[derive(Default)]
pub(crate) struct UnmaskedLogs(Mutex<BTreeMap<String, Entries>>);

impl UnmaskedLogs {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Entries>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, name: &str, ns: Option<u64>, entry: LogEntry) {
        self.lock().entry(name.into()).or_default().push((ns, entry));
    }

    /// The number of lines in the log with this name.
    pub fn length(&self, name: &str) -> usize {
        self.lock().get(name).map_or(0, Vec::len)
    }

    /// The lines of a log that follow so many others, without their times.
    pub(crate) fn lines_after(&self, name: &str, length: usize) -> Vec<LogLine> {
        let logs = self.lock();
        let entries = logs.get(name).into_iter().flatten().skip(length);
        entries.map(|(_, entry)| LogLine { ns: 0, node: 0, entry: entry.clone() }).collect()
    }

    /// The lines that the members with these names logged during the run, in their order.
    pub fn lines(&self, names: &[SmolStr]) -> Vec<LogLine> {
        let logs = self.lock();
        let mut lines = Vec::new();
        for (node, name) in (0..=NodeIndex::MAX).zip(names) {
            let entries = logs.get(name.as_str()).into_iter().flatten();
            lines.extend(entries.filter_map(|(ns, entry)| {
                Some(LogLine { ns: (*ns)?, node, entry: entry.clone() })
            }));
        }
        lines.order_by(|line| line.ns);
        lines
    }
}

/// Masks the files again if clients have received secrets: a member can log one before it sends it.
pub(crate) fn mask_received_secrets(context: &SystemContext) {
    if *context.redactor() == *context.system.secrets.redactor() {
        return;
    }
    for (name, entries) in context.logs.lock().iter() {
        let masked = entries.iter().map(|(ns, entry)| timed(*ns, &context.mask(&log::line(entry))));
        let _ = fs::write(path(name, context), String::from_iter(masked));
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::duration::MILLISECOND;

    use super::{LogEntry, UnmaskedLogs, split, with_lines};

    #[test]
    fn a_line_has_its_time() {
        assert_eq!(split("     start  etcd 3.4"), Some((None, "etcd 3.4")));
        assert_eq!(split("   2.311 s  a  b"), Some((Some(2_311 * MILLISECOND), "a  b")));
        assert_eq!(split("hello"), None);
    }

    #[test]
    fn further_lines_stand_at_their_times() {
        let log = "     start  up\n   2.000 s  b\n   2.000 s  a\n  10.000 s  d\n";
        let merged = with_lines(log, [(3_000 * MILLISECOND, "c")].into_iter());
        assert_eq!(merged, log.replace("a\n", "a\n   3.000 s  c\n"));
    }

    #[test]
    fn the_lines_of_all_members_are_merged_by_time() {
        let logs = UnmaskedLogs::default();
        let written = [
            ("n1", None, "up"),
            ("n1", Some(500), "early"),
            ("n1", Some(3_000), "third"),
            ("n2", Some(1_000), "first"),
            ("n2", Some(2_000), "second"),
        ];
        for (name, ns, text) in written {
            logs.add(name, ns, LogEntry::Output(text.into()));
        }
        let lines = logs.lines(&["n1".into(), "n2".into(), "n3".into()]);
        let lines: Vec<_> =
            lines.iter().map(|line| (line.node, line.output().unwrap().as_str())).collect();
        assert_eq!(lines, [(0, "early"), (1, "first"), (1, "second"), (0, "third")]);
    }
}
