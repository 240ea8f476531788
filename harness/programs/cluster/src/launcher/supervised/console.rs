//! Runs in which a person takes part, through the [notices](Notice) of their supervisor.

use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::process::Stdio;
use std::thread;

use wrack_history::duration::seconds;
use wrack_virtual_time::{Notice, Report, ResumeConfig};

use super::director::Input;
use super::supervisors;

/// The connection to the supervisor.
#[cfg(unix)]
pub(super) type Socket = std::os::unix::net::UnixStream;
/// Never created, because this platform has no supervisor.
#[cfg(not(unix))]
pub(super) type Socket = std::net::TcpStream;

/// Returns our end of a new connection, and the supervisor's end.
#[cfg(unix)]
fn connect() -> io::Result<(Socket, Stdio)> {
    let (ours, theirs) = Socket::pair()?;
    Ok((ours, std::os::fd::OwnedFd::from(theirs).into()))
}

#[cfg(not(unix))]
fn connect() -> io::Result<(Socket, Stdio)> {
    Err(io::Error::other(wrack_virtual_time::UNAVAILABLE.unwrap_or_default()))
}

/// Executes a run, and answers each of its notices.
pub(super) fn supervise(
    input: &Input,
    resume_config: ResumeConfig,
    mut answer: impl FnMut(Notice, &Socket) -> io::Result<()>,
) -> io::Result<Report> {
    let (console, theirs) = connect()?;
    thread::scope(|scope| {
        let run = scope.spawn(|| supervisors::supervise_with(input, resume_config, theirs));
        // After an error, the supervisor must not wait for it.
        let console = console;
        while let Some(notice) = receive(&console)? {
            answer(notice, &console)?;
        }
        run.join().expect("it does not panic")
    })
}

/// Errors: the supervisor has written a complaint instead.
fn receive(mut console: &Socket) -> io::Result<Option<Notice>> {
    let (mut head, mut bytes) = ([0; 5], Vec::new());
    if console.read_exact(&mut head).is_err() {
        return Ok(None);
    }
    let [0, length @ ..] = head else {
        return Err(io::Error::other(io::read_to_string(head.chain(console))?.trim()));
    };
    console.take(u32::from_le_bytes(length).into()).read_to_end(&mut bytes)?;
    postcard::from_bytes(&bytes).map(Some).map_err(io::Error::other)
}

/// Connects a shell to the standard input and output of this process. A run can take several attempts: a later one gets the
/// same input again, and shows only the output that is new.
#[derive(Default)]
pub(super) struct Terminal {
    lines: Vec<Vec<u8>>,
    /// The number of bytes that were shown since the last of them.
    shown: usize,
    is_within_line: bool,
}

impl Terminal {
    pub fn attempt(&mut self, input: &Input, resume_config: ResumeConfig) -> io::Result<Report> {
        let (mut taken, mut written) = (0, 0);
        supervise(input, resume_config, |notice, mut console| match notice {
            Notice::Output(bytes) if taken == self.lines.len() => {
                let text = input.layout.recognisable(&String::from_utf8_lossy(&bytes));
                let new = text.as_bytes().get(self.shown - written..).unwrap_or_default();
                written += text.len();
                self.show(new)
            }
            Notice::AwaitsInput(ns) => {
                if taken == self.lines.len() {
                    self.read_line(ns)?;
                }
                let line = &self.lines[taken];
                (taken, written) = (taken + 1, 0);
                console.write_all(&[&(line.len() as u16).to_le_bytes()[..], line].concat())
            }
            _ => Ok(()),
        })
    }

    fn show(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.shown += bytes.len();
        self.is_within_line = bytes.last().map_or(self.is_within_line, |last| *last != b'\n');
        match io::stdout().write_all(bytes).and_then(|()| io::stdout().flush()) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            result => result,
        }
    }

    fn read_line(&mut self, ns: u64) -> io::Result<()> {
        if io::stdin().is_terminal() && !std::mem::take(&mut self.is_within_line) {
            write!(io::stderr(), "{}> ", seconds(ns))?;
        }
        let mut line = Vec::new();
        io::stdin().lock().take(Notice::BYTES_MAX).read_until(b'\n', &mut line)?;
        self.lines.push(line);
        self.shown = 0;
        Ok(())
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if self.is_within_line {
            let _ = self.show(b"\n");
        }
    }
}
