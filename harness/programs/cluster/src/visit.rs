//! The shell of `wrack replay --exec`. It gets input only when it waits for some, so its run does not depend on how fast a
//! person types.

use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::process::{Child, Command};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use wrack_virtual_time::{Request, ask};

const LOOK_EVERY: Duration = Duration::from_millis(1);
/// The time within which the shell must end, or ask for more input.
const COMMAND_WITHIN: Duration = Duration::from_secs(30);
/// A program that waits for input and for other things, such as an answer, has this much time for these.
const ANSWER_WITHIN: Duration = Duration::from_millis(100);

/// Runs a command on the host of this thread, and returns whether it has succeeded. `fill` completes its input, and
/// `mask` hides the secrets in its output.
///
/// Errors: it cannot be started, or takes too long.
pub(crate) fn run(
    command: &str,
    fill: impl Fn(&str) -> String,
    mask: impl Fn(&str) -> String,
) -> io::Result<bool> {
    let ((stdin, input), (output, stdout)) = (io::pipe()?, io::pipe()?);
    let child = Command::new("sh")
        .args(["-c", command])
        .stdin(stdin)
        .stderr(stdout.try_clone()?)
        .stdout(stdout)
        .spawn()?;
    let mut shell =
        Shell { child, input: Some(input), output: chunks(output), unsent: Vec::new(), mask };
    let result = shell.attend(fill);
    let _ = shell.child.kill().and_then(|()| shell.child.wait());
    thread::sleep(LOOK_EVERY);
    shell.send(|all| all.len());
    result
}

struct Shell<Mask> {
    child: Child,
    /// Its standard input until that ends.
    input: Option<PipeWriter>,
    output: Receiver<Vec<u8>>,
    unsent: Vec<u8>,
    mask: Mask,
}

impl<Mask: Fn(&str) -> String> Shell<Mask> {
    fn attend(&mut self, fill: impl Fn(&str) -> String) -> io::Result<bool> {
        let mut last_input = Instant::now();
        while last_input.elapsed() < COMMAND_WITHIN {
            thread::sleep(LOOK_EVERY);
            // A part of a line can end within a secret.
            self.send(|all| all.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
            if let Some(status) = self.child.try_wait()? {
                return Ok(status.success());
            }
            let awaited = self.input.as_ref().and_then(awaited);
            if awaited.is_some_and(|is_alone| is_alone || last_input.elapsed() >= ANSWER_WITHIN) {
                self.send(|all| all.len());
                let bytes: Vec<u8> = ask(&Request::Input);
                let bytes = str::from_utf8(&bytes).map(|text| fill(text).into()).unwrap_or(bytes);
                self.input.take_if(|input| bytes.is_empty() || input.write_all(&bytes).is_err());
                last_input = Instant::now();
            }
        }
        Err(io::Error::other(format!(
            "the command timed out after {} virtual seconds",
            COMMAND_WITHIN.as_secs()
        )))
    }

    /// Passes on as much of the new output as `length` says.
    fn send(&mut self, length: impl Fn(&[u8]) -> usize) {
        self.unsent.extend(self.output.try_iter().flatten());
        let bytes = Vec::from_iter(self.unsent.drain(..length(&self.unsent)));
        if !bytes.is_empty() {
            let text = (self.mask)(&String::from_utf8_lossy(&bytes));
            ask::<()>(&Request::Output(text.into()));
        }
    }
}

/// If a program waits for input from this pipe, returns whether that is all it waits for.
#[cfg(unix)]
fn awaited(pipe: &PipeWriter) -> Option<bool> {
    ask(&Request::Awaited(std::os::fd::AsRawFd::as_raw_fd(pipe)))
}

#[cfg(not(unix))]
fn awaited(_: &PipeWriter) -> Option<bool> {
    unreachable!("the shell runs only in virtual time, which needs Linux")
}

fn chunks(mut pipe: PipeReader) -> Receiver<Vec<u8>> {
    let (sender, chunks) = channel();
    thread::spawn(move || {
        let mut bytes = [0; 4_096];
        while let Ok(count @ 1..) = pipe.read(&mut bytes)
            && sender.send(bytes[..count].to_vec()).is_ok()
        {}
    });
    chunks
}
