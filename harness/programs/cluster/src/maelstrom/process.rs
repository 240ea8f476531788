//! A program as a process: its lines, its faults, and its end.

#[cfg(target_os = "linux")]
mod alarm;
mod guard;
#[cfg_attr(not(target_os = "linux"), path = "process/idle_elsewhere.rs")]
mod idle;
mod log;
#[cfg(target_os = "linux")]
mod sleep;

use std::fs;
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use guard::Group;
pub(crate) use idle::Rest;
use idle::Watched;
use log::Log;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal};

use crate::maelstrom::command::Command;

/// Number of bytes that are read at once.
const CHUNK: usize = 1 << 16;
/// The longest line. A program that writes more without a line break is stopped.
const LINE_MAX: usize = 1 << 26;

/// A running program. It is killed with all its children when this is dropped.
pub(crate) struct Process {
    child: Child,
    group: Group,
    input: ChildStdin,
    output: ChildStdout,
    watched: Watched,
    unsent: Vec<u8>,
    read: Vec<u8>,
    chunk: Box<[u8]>,
    /// The beginning of the first line in `read` that was not returned yet.
    line: usize,
    /// The length of the part of this line that has no line break.
    searched: usize,
    log: Log,
    /// Outside of the program, their placeholders stand for them.
    /// Whether the last read got everything that the program had written.
    is_drained: bool,
    is_paused: bool,
    has_ended: bool,
}

impl Process {
    /// Starts a program in a folder, with a file for its standard error.
    pub fn start(command: &Command, folder: &Path, log: PathBuf) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let (log, errors) = Log::open(log, command.secrets.clone())?;
        let (group, mut child) = Group::spawn(
            std::process::Command::new(&command.words[0])
                .args(&command.words[1..])
                .envs(command.environment.iter().map(|(name, value)| (name, value)))
                .current_dir(folder)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(errors),
        )?;
        let input = child.stdin.take().expect("it is piped");
        let output = child.stdout.take().expect("it is piped");
        rustix::io::ioctl_fionbio(&input, true)?;
        rustix::io::ioctl_fionbio(&output, true)?;
        let watched = Watched::new(Pid::from_child(&child));
        let (unsent, read, chunk) = (Vec::new(), Vec::new(), vec![0; CHUNK].into());
        let (line, searched) = (0, 0);
        Ok(Self {
            child,
            group,
            input,
            output,
            watched,
            unsent,
            read,
            chunk,
            line,
            searched,
            log,
            is_drained: false,
            is_paused: false,
            has_ended: false,
        })
    }

    /// Adds a line to those that the program will read.
    pub fn tell(&mut self, line: &str) {
        self.unsent.extend_from_slice(line.as_bytes());
        self.unsent.push(b'\n');
    }

    /// Whether the program has got everything that it was told.
    pub fn is_told(&self) -> bool {
        self.unsent.is_empty()
    }

    /// Passes on as many lines as the program accepts now. A program that has ended accepts everything.
    pub fn flush(&mut self) {
        while !self.unsent.is_empty() {
            match self.input.write(&self.unsent) {
                Ok(written) => _ = self.unsent.drain(..written),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(_) => self.unsent.clear(),
            }
        }
    }

    /// The next line that the program has written, if there is a whole one.
    pub fn line(&mut self) -> Option<String> {
        loop {
            let rest = &self.read[self.line..];
            let end = rest[self.searched..].iter().position(|byte| *byte == b'\n');
            if let Some(length) = end.map(|more| self.searched + more) {
                let text = String::from_utf8_lossy(&rest[..length]).into_owned();
                (self.line, self.searched) = (self.line + length + 1, 0);
                return Some(text);
            }
            self.searched = rest.len();
            self.read.drain(..std::mem::take(&mut self.line));
            if !self.fill() {
                return None;
            }
        }
    }

    /// Reads what the program has written. Returns whether there was something.
    fn fill(&mut self) -> bool {
        self.has_ended |= self.is_endless();
        if self.has_ended || std::mem::take(&mut self.is_drained) {
            return false;
        }
        let count = loop {
            match self.output.read(&mut self.chunk) {
                Ok(0) => {
                    self.has_ended = true;
                    break 0;
                }
                Ok(count) => break count,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(_) => break 0,
            }
        };
        self.read.extend_from_slice(&self.chunk[..count]);
        self.is_drained = (1..CHUNK).contains(&count);
        count > 0
    }

    /// Whether the program writes a line that is too long.
    fn is_endless(&self) -> bool {
        self.read.len() > LINE_MAX
    }

    /// Whether the program has closed its standard output, which it only does when it ends, or must be stopped.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// How the program ended, with the last lines of its log.
    pub fn end(&mut self) -> String {
        if self.is_endless() {
            return format!("it wrote more than {} MiB without a line break", LINE_MAX >> 20);
        }
        // Standard output is closed shortly before the process ends.
        let until = Instant::now() + Duration::from_secs(1);
        let status = loop {
            match self.child.try_wait() {
                Ok(None) if Instant::now() < until => std::thread::sleep(Duration::from_millis(1)),
                Ok(Some(status)) => break status.to_string(),
                _ => break "it closed its standard output".to_owned(),
            }
        };
        format!("{status}; {}", self.log.ending())
    }

    /// The next line that the program has logged, if there is a whole one.
    pub fn logged(&mut self) -> Option<String> {
        self.log.line()
    }

    /// What the program does now.
    pub fn rest(&mut self) -> Rest {
        if self.is_told() { self.watched.look(&self.input) } else { Rest::Busy }
    }

    /// Describes a timer that [`Self::rest`] does not see. This takes too long to be asked after each message.
    pub fn alarm(&self) -> Option<&'static str> {
        self.watched.alarm()
    }

    /// Suspends or resumes the program and all its children.
    pub fn pause(&mut self, is_paused: bool) {
        if self.is_paused != is_paused {
            self.is_paused = is_paused;
            self.group.signal(if is_paused { Signal::STOP } else { Signal::CONT });
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.group.signal(Signal::KILL);
        let _ = self.child.wait();
    }
}

/// The largest number of threads that a program of this process had in virtual time. Their order is not determined.
pub fn threads_max() -> usize {
    idle::THREADS_MAX.load(Ordering::Relaxed)
}

/// Lets this thread sleep for microseconds: by default, the system wakes it 50 microseconds late.
pub(crate) fn sleep_exactly() {
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::set_current_timer_slack(std::num::NonZero::new(1_000));
}

/// Waits until one of these programs has written something or has ended, or accepts more lines that it was told.
pub(crate) fn wait<'a>(processes: impl Iterator<Item = &'a Process>, atmost: Duration) {
    let mut all = Vec::new();
    for process in processes.filter(|process| !process.has_ended) {
        all.push(PollFd::new(&process.output, PollFlags::IN));
        if !process.unsent.is_empty() {
            all.push(PollFd::new(&process.input, PollFlags::OUT));
        }
    }
    let timeout = Timespec {
        tv_sec: atmost.as_secs().cast_signed(),
        tv_nsec: i64::from(atmost.subsec_nanos()) as _,
    };
    let _ = poll(&mut all, Some(&timeout));
}
