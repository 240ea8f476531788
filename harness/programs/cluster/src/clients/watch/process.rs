//! A stream that a program prints.

use std::io::{self, Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Instant;

use super::stream::{Piece, Stream};
use crate::clients::protocol::RequestError;
use crate::cluster::log::Log;
use crate::context::SystemContext;

struct Process {
    child: Child,
    output: Receiver<Vec<u8>>,
    log: Log,
}

/// Starts a program on the host of this thread, and writes to its input, which stays open.
pub(crate) fn open(
    words: &[String],
    input: &str,
    context: &SystemContext,
) -> Result<Stream, String> {
    let mut process = Process::start(words, input, context)
        .map_err(|error| format!("{}: {error}", words.first().map_or("", String::as_str)))?;
    Ok(Stream::new(Box::new(move |until| process.receive(until)), None))
}

impl Process {
    fn start(words: &[String], input: &str, context: &SystemContext) -> io::Result<Self> {
        let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let (log, errors) = Log::open("clients", context)?;
        let mut command = Command::new(program);
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors);
        command.envs([crate::observe::assertions::variable_of_client(context)]);
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.spawn()?;
        // If it has exited, its output ends, too.
        let _ = child.stdin.as_mut().expect("it is piped").write_all(input.as_bytes());
        let mut pipe = child.stdout.take().expect("it is piped");
        let (sender, output) = sync_channel(16);
        thread::spawn(move || {
            let mut buffer = vec![0; 1 << 16];
            while let Ok(size @ 1..) = pipe.read(&mut buffer)
                && sender.send(buffer[..size].to_vec()).is_ok()
            {}
        });
        Ok(Self { child, output, log })
    }

    fn receive(&mut self, until: Instant) -> Option<Piece> {
        match self.output.recv_timeout(until.saturating_duration_since(Instant::now())) {
            Ok(bytes) => Some(Piece::Bytes(bytes)),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => {
                let last = self.log.log_tail().lines.pop();
                let last = last.map(|line| format!("; its log ends with: {line}"));
                let why = format!("the program has exited{}", last.unwrap_or_default());
                Some(Piece::End(RequestError::Doubt(why)))
            }
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // A pipeline has several processes.
        #[cfg(unix)]
        let _ = nix::sys::signal::killpg(
            nix::unistd::Pid::from_raw(self.child.id() as i32),
            nix::sys::signal::SIGKILL,
        );
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
