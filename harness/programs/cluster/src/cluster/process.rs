//! A member's process, on an isolated host or on this machine.

use std::io::{self, PipeWriter};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};

#[cfg(unix)]
use nix::sys::signal::Signal;
use wrack_sim::NodeId;

use crate::cluster::log::Log;
use crate::cluster::members::Contained;

/// A program that is to be started on a host.
pub(crate) struct Launch {
    pub host: NodeId,
    pub argv: Vec<String>,
    pub environment: Vec<(String, String)>,
    /// Its home.
    pub folder: PathBuf,
    /// Its working folder, if that is another one.
    pub working: Option<PathBuf>,
    /// Its `/etc/hosts` on an isolated host.
    pub names: Option<PathBuf>,
    /// The value of `{here}`, which it must be able to read.
    pub here: PathBuf,
    /// The folder into which it writes its assertions.
    pub assertions: PathBuf,
    /// A further folder that it sees at its own path, and files of that in the place of others.
    pub replaced: Vec<wrack_isolated_hosts::Shown>,
    pub output: PipeWriter,
    /// If it has an image, this takes the place of its words and its folders.
    pub contained: Option<Contained>,
}

/// The process of a member, or of the command `setup`, with its log.
pub(crate) struct Process {
    // Dropped first: the log is complete when the process has ended.
    pub running: Running,
    pub log: Log,
}

pub(crate) enum Running {
    /// On an isolated host.
    Isolated(wrack_isolated_hosts::Process),
    /// On this machine, in its own process group.
    Plain(Plain),
}

/// The shell replaces itself with the program. A background process reads the shell's standard input, which closes when
/// Wrack exits for any reason. It then kills the process group.
const BECOME: &str = r#"exec 3<&0
(cat <&3 >/dev/null; kill -9 0) >/dev/null 2>&1 &
exec "$@" </dev/null 3<&-"#;

/// On systems without Unix signals, a process can be killed, but not paused.
#[cfg(not(unix))]
#[expect(clippy::upper_case_acronyms, reason = "the names are those of Unix")]
enum Signal {
    SIGKILL,
    SIGTERM,
    SIGSTOP,
    SIGCONT,
}

pub(crate) struct Plain {
    child: Child,
    /// When this pipe closes, the program is killed.
    _input: Option<ChildStdin>,
}

impl Plain {
    /// Starts a program. Of Wrack's variables, it inherits only those that isolated programs inherit.
    pub fn start(launch: Launch) -> io::Result<Self> {
        let Launch { argv, environment, folder, working, output, contained: None, .. } = launch
        else {
            return Err(io::Error::other("an image needs an isolated host"));
        };
        let mut command = Command::new("sh");
        command
            .args(["-c", BECOME, "sh"])
            .args(argv)
            .env_clear()
            .envs(wrack_isolated_hosts::inherited())
            .env("HOME", &folder)
            .envs(environment)
            .current_dir(working.unwrap_or(folder));
        command.stdin(Stdio::piped()).stdout(output.try_clone()?).stderr(output);
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.spawn()?;
        Ok(Self { _input: child.stdin.take(), child })
    }

    #[cfg(unix)]
    fn signal(&self, signal: Signal) -> io::Result<()> {
        let group = nix::unistd::Pid::from_raw(self.child.id().cast_signed());
        Ok(nix::sys::signal::killpg(group, signal)?)
    }

    #[cfg(not(unix))]
    fn signal(&self, _: Signal) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl Drop for Plain {
    fn drop(&mut self) {
        // Errors are ignored because the process may have exited already.
        let _ = self.signal(Signal::SIGKILL);
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Process {
    pub fn pause(&mut self, is_paused: bool) -> io::Result<()> {
        match &mut self.running {
            Running::Isolated(process) if is_paused => process.pause(),
            Running::Isolated(process) => process.resume(),
            Running::Plain(plain) => {
                plain.signal(if is_paused { Signal::SIGSTOP } else { Signal::SIGCONT })
            }
        }
    }

    pub fn shift_clock(&mut self, offset_ns: i64) -> io::Result<()> {
        match &mut self.running {
            Running::Isolated(process) => process.shift_clock(offset_ns),
            // The scenario was refused before the run.
            Running::Plain(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    pub fn exit_status(&mut self) -> io::Result<Option<ExitStatus>> {
        match &mut self.running {
            Running::Isolated(process) => process.exit_status(),
            Running::Plain(plain) => plain.child.try_wait(),
        }
    }

    /// Asks the program to end.
    pub fn terminate(&mut self) -> io::Result<()> {
        match &mut self.running {
            Running::Isolated(process) => process.signal(Signal::SIGTERM as i32),
            Running::Plain(plain) => plain.signal(Signal::SIGTERM),
        }
    }
}
