//! Waits for a child process as the first process of a pid namespace, forwards signals to it, and returns its exit code.

use std::io;

use nix::errno::Errno;
use nix::libc;
use nix::sys::signal::{SigSet, SigmaskHow, Signal, kill};
use nix::sys::signalfd::SignalFd;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

/// The signals that are forwarded. Signals that suspend a process are not among them: a terminal sends those to every
/// process of the foreground group.
pub(crate) const PASSED_ON: [Signal; 6] = [
    Signal::SIGHUP,
    Signal::SIGINT,
    Signal::SIGQUIT,
    Signal::SIGTERM,
    Signal::SIGUSR1,
    Signal::SIGUSR2,
];

/// Waits until the child exits, and returns its exit code. If a signal ended the child, the code is 128 plus the number
/// of the signal.
pub(crate) fn attend(child: u32) -> io::Result<u8> {
    let child = Pid::from_raw(child.cast_signed());
    Attendant::new(&[])?.wait(
        || ended(child, |_, _| {}),
        |signal| {
            // The child may have exited already.
            let _ = kill(child, signal);
        },
    )
}

/// Receives the signals of this process through a queue, so that they do not end the process.
pub(crate) struct Attendant {
    queue: SignalFd,
    before: SigSet,
}

impl Attendant {
    /// Begins to receive the forwarded signals and those in `more`. Create it after the child: a child that starts
    /// later inherits the blocked signals and does not receive them.
    pub fn new(more: &[Signal]) -> io::Result<Self> {
        let signals = PASSED_ON.iter().chain(more).chain([&Signal::SIGCHLD]);
        let signals: SigSet = signals.copied().collect();
        let before = signals.thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
        Ok(Self { queue: SignalFd::new(&signals)?, before })
    }

    /// Waits as [`attend`] does, until `ended` has an exit code, and passes signals to `heard`.
    pub fn wait(
        self,
        mut ended: impl FnMut() -> io::Result<Option<u8>>,
        mut heard: impl FnMut(Signal),
    ) -> io::Result<u8> {
        let code = loop {
            if let Some(code) = ended()? {
                break code;
            }
            let signal = match self.queue.read_signal() {
                Ok(Some(signal)) => signal,
                Ok(None) | Err(Errno::EINTR) => continue,
                Err(error) => return Err(error.into()),
            };
            // A terminal sends its signals to all processes in the foreground, so the child has received them already.
            let is_from_terminal = signal.ssi_code == libc::SI_KERNEL;
            match Signal::try_from(signal.ssi_signo.cast_signed()) {
                Ok(Signal::SIGCHLD) | Err(_) => {}
                Ok(signal) if !is_from_terminal => heard(signal),
                Ok(_) => {}
            }
        };
        self.before.thread_set_mask()?;
        Ok(code)
    }
}

/// Reaps all processes that have exited, also those that had lost their parent. Returns the exit code of the child if it
/// is among them, and passes those of the others to `other`.
pub(crate) fn ended(child: Pid, mut other: impl FnMut(Pid, u8)) -> io::Result<Option<u8>> {
    let mut code = None;
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::Exited(pid, status)) if pid == child => code = Some(status as u8),
            Ok(WaitStatus::Signaled(pid, signal, _)) if pid == child => {
                code = Some(128 + signal as u8);
            }
            Ok(WaitStatus::Exited(pid, status)) => other(pid, status as u8),
            Ok(WaitStatus::Signaled(pid, signal, _)) => other(pid, 128 + signal as u8),
            Ok(WaitStatus::StillAlive) | Err(Errno::ECHILD) => return Ok(code),
            Ok(_) | Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}
