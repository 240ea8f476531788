//! The process of a supervisor, and the snapshots that it holds.

use std::fs::{self, Metadata};
use std::io::{self, Read, Write};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::SystemTime;

use serde::Serialize;
use wrack_virtual_time::{Report, Restored, ResumeConfig};

use crate::launcher::supervised::director::Input;
#[cfg(unix)]
use crate::launcher::supervised::director::SUPERVISOR;
use crate::launcher::supervised::script::Script;

/// A file, and the time of its last change. That of a folder changes with each result in it.
pub type Version = (PathBuf, Option<SystemTime>);

pub fn version(path: PathBuf) -> Version {
    let modified =
        fs::metadata(&path).ok().filter(Metadata::is_file).and_then(|it| it.modified().ok());
    (path, modified)
}

/// Whether none of these files has changed.
pub fn is_current(files: &[Version]) -> bool {
    files.iter().all(|file| version(file.0.clone()) == *file)
}

pub(super) struct Supervisor {
    process: Child,
    /// The snapshots of the start, and then of later moments of one run. Only the last one serves runs.
    snapshots: Vec<Snapshot>,
    /// Whether one of a later moment has failed.
    has_failed: bool,
}

struct Snapshot {
    restored: Restored,
    /// The script of the run that has taken it.
    script: Script,
    /// The files of this machine on which that run depended.
    files: Vec<Version>,
}

impl Snapshot {
    fn fits(&self, script: &Script) -> bool {
        self.restored.at_ns == 0 || self.restored.at_ns < self.script.shared_ns(script)
    }
}

impl Supervisor {
    pub fn start(input: &Input) -> io::Result<Self> {
        Self::start_with(input, Stdio::piped())
    }

    pub fn start_with(input: &Input, stderr: Stdio) -> io::Result<Self> {
        let mut command = Command::new("/proc/self/exe");
        #[cfg(unix)]
        std::os::unix::process::CommandExt::arg0(&mut command, SUPERVISOR);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr);
        let mut supervisor =
            Self { process: command.spawn()?, snapshots: Vec::new(), has_failed: false };
        supervisor.send(input).and(Ok(supervisor))
    }

    pub fn is_current(&self) -> bool {
        self.snapshots.iter().all(|snapshot| is_current(&snapshot.files))
    }

    pub fn bytes(&self) -> u64 {
        self.snapshots.iter().map(|snapshot| snapshot.restored.bytes).sum()
    }

    /// Whether it can take a snapshot of a later moment, and stay within this memory.
    pub fn has_room(&self, budget: u64) -> bool {
        let last = self.snapshots.last().filter(|_| !self.has_failed);
        last.is_some_and(|last| self.bytes() + last.restored.bytes <= budget)
    }

    /// The time of the latest snapshot from which a run can continue.
    pub fn shared_ns(&self, script: &Script) -> u64 {
        self.snapshots.iter().rfind(|it| it.fits(script)).map_or(0, |it| it.restored.at_ns)
    }

    /// Ends the snapshots from which a run cannot continue.
    pub(crate) fn go_back_for(&mut self, script: &Script) -> io::Result<()> {
        self.go_back_to(self.shared_ns(script))
    }

    /// Ends those of later moments, and takes no further ones.
    pub(crate) fn keep_only_start(&mut self) -> io::Result<()> {
        self.has_failed = true;
        self.go_back_to(0)
    }

    fn go_back_to(&mut self, ns: u64) -> io::Result<()> {
        while self.snapshots.pop_if(|last| last.restored.at_ns > ns).is_some() {
            self.send(&()).and_then(|()| self.receive())?;
        }
        Ok(())
    }

    /// Notes the snapshot from which a run has continued, and returns whether that run has taken it.
    pub fn note(
        &mut self,
        restored: Restored,
        script: &Script,
        files: impl Iterator<Item = String>,
    ) -> bool {
        let is_new = self.snapshots.last().is_none_or(|last| last.restored.at_ns < restored.at_ns);
        if is_new {
            let files = files.map(|path| version(path.into())).collect();
            self.snapshots.push(Snapshot { restored, script: script.clone(), files });
        }
        is_new
    }

    pub fn run(&mut self, resume_config: &ResumeConfig) -> io::Result<Report> {
        self.send(resume_config).and_then(|()| self.receive())
    }

    /// Writes a line of JSON.
    fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let line = serde_json::to_string(message)? + "\n";
        // A supervisor that does not read its input says why.
        let _ = self.process.stdin.as_mut().expect("it is piped").write_all(line.as_bytes());
        Ok(())
    }

    fn receive(&mut self) -> io::Result<Report> {
        let (output, mut length, mut bytes) =
            (self.process.stdout.as_mut().expect("it is piped"), [0; 8], Vec::new());
        if output.read_exact(&mut length).is_ok() {
            output.take(u64::from_le_bytes(length)).read_to_end(&mut bytes)?;
        }
        postcard::from_bytes(&bytes).or_else(|_| {
            let complaint = self.process.stderr.take().map(io::read_to_string).transpose()?;
            let complaint = complaint.unwrap_or_else(|| "the supervisor has ended".into());
            Err(io::Error::other(complaint.trim()))
        })
    }
}

impl Drop for Supervisor {
    /// It ends with its input.
    fn drop(&mut self) {
        let _ = self.process.wait();
    }
}
