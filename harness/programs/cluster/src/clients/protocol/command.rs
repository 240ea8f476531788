//! Runs a program for each request. Its output is the response.

use std::io::{self, Read};
use std::process::{Child, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use super::late::LateAnswer;
use super::{ErrorCategory, Protocol, RequestError, Sending};
use crate::clients::response::{Ending, Response};
use crate::clients::values::parsed;
use crate::clients::watch::process;
use crate::clients::watch::stream::Stream;

const LOOK_EVERY: Duration = Duration::from_millis(2);
/// The longest wait for the output of a program that has ended. A child that it left behind can keep the pipe open.
const COMPLETE_WITHIN: Duration = Duration::from_millis(200);
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

#[derive(Default)]
pub(super) struct Command {
    /// The last program that has ended.
    output: Option<Output>,
}

/// What a program wrote to both of its streams.
pub(crate) struct Output {
    pub status: ExitStatus,
    pub text: String,
}

impl Protocol for Command {
    fn send(&mut self, sending: &mut Sending<'_>) -> Result<Response, RequestError> {
        let words = sending.values.words(&sending.call.request);
        sending.transcript.note("ran", || words.join(" "));
        let variable = crate::observe::assertions::variable_of_client(sending.values.context);
        let mut running = Running::start(&words, Some(variable))
            .map_err(|error| RequestError::NotSent(error.to_string()))?;
        let Ended { status, out, err, is_complete } = match running.wait(sending.until) {
            Ok(ended) => ended,
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                return Err(RequestError::timeout(LateAnswer::new(move |time| {
                    thread::sleep(time);
                    !matches!(running.child.try_wait(), Ok(None))
                })));
            }
            Err(error) => return Err(RequestError::broken(error)),
        };
        self.output = Some(Output { status, text: format!("{out}\n{err}") });
        let (code, call) = (status.code().unwrap_or(-1).to_string(), sending.call);
        if (status.success() || call.ok.iter().any(|ok| *ok == code)) && !sending.explains(&code) {
            let body = (!out.is_empty()).then(|| parsed(&out));
            let ending = match body {
                Some(_) => Ending::Closed,
                None if is_complete && err.is_empty() => Ending::Silent,
                None => Ending::Doubtful,
            };
            return Ok(Response { body, ending, has_effect: true, ..Response::default() });
        }
        // A program that complains is in trouble. One that does not gives its answer by its status.
        let class =
            if err.is_empty() { ErrorCategory::Unexplained } else { ErrorCategory::Passing };
        let said = sending.values.context.shown(if err.is_empty() { &out } else { &err });
        Err(RequestError::Code(
            code.into(),
            format!("{status} {said}").trim_end().to_owned(),
            class,
        ))
    }

    fn subscribe(&mut self, sending: &mut Sending<'_>) -> Result<Stream, String> {
        let words = sending.values.words(&sending.call.request);
        sending.transcript.note("ran", || words.join(" "));
        process::open(&words, "", sending.values.context)
    }

    fn take_output(&mut self) -> Option<Output> {
        self.output.take()
    }

    fn probe(&self) -> &'static str {
        "true"
    }
}

/// A program that has ended, with what it wrote.
pub(crate) struct Ended {
    pub status: ExitStatus,
    pub out: String,
    pub err: String,
    /// Whether its standard output was read to the end.
    is_complete: bool,
}

/// Runs a program on the host of this thread.
///
/// Errors: it cannot be started; `TimedOut` if it has not ended in time, and was killed.
pub(crate) fn run(words: &[String], until: Instant) -> io::Result<Ended> {
    Running::start(words, None)?.wait(until)
}

/// A program that is killed when it is dropped.
pub(crate) struct Running {
    child: Child,
    out: Receiver<String>,
    err: Receiver<String>,
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

impl Running {
    fn start(words: &[String], variable: Option<(String, String)>) -> io::Result<Self> {
        Self::start_with(words, |command| _ = command.envs(variable))
    }

    /// Starts a program in a process group of its own.
    pub(crate) fn start_group(words: &[String]) -> io::Result<Self> {
        Self::start_group_with(words, |_| {})
    }

    /// The same, with further settings.
    pub(crate) fn start_group_with(
        words: &[String],
        prepare: impl FnOnce(&mut std::process::Command),
    ) -> io::Result<Self> {
        Self::start_with(words, |command| {
            prepare(command);
            #[cfg(unix)]
            std::os::unix::process::CommandExt::process_group(command, 0);
        })
    }

    /// `None` while the program runs.
    pub fn exit_status(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok()?
    }

    /// Kills the process group, unless the program has ended.
    pub(crate) fn kill_group(&mut self) {
        #[cfg(unix)]
        if matches!(self.child.try_wait(), Ok(None)) {
            let group = nix::unistd::Pid::from_raw(self.child.id().cast_signed());
            let _ = nix::sys::signal::killpg(group, nix::sys::signal::Signal::SIGKILL);
        }
    }

    fn start_with(
        words: &[String],
        prepare: impl FnOnce(&mut std::process::Command),
    ) -> io::Result<Self> {
        let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut command = std::process::Command::new(program);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        prepare(&mut command);
        let named = |error: io::Error| io::Error::new(error.kind(), format!("{program}: {error}"));
        let mut child = command.spawn().map_err(named)?;
        let (out, err) = (collect(child.stdout.take()), collect(child.stderr.take()));
        Ok(Self { child, out, err })
    }

    pub fn wait(&mut self, until: Instant) -> io::Result<Ended> {
        let status = loop {
            match self.child.try_wait()? {
                Some(status) => break status,
                None if Instant::now() < until => thread::sleep(LOOK_EVERY),
                None => return Err(io::ErrorKind::TimedOut.into()),
            }
        };
        let [out, err] = [&self.out, &self.err].map(|text| text.recv_timeout(COMPLETE_WITHIN));
        let is_complete = out.is_ok();
        Ok(Ended {
            status,
            out: out.unwrap_or_default(),
            err: err.unwrap_or_default(),
            is_complete,
        })
    }
}

fn collect(pipe: Option<impl Read + Send + 'static>) -> Receiver<String> {
    let (sender, text) = channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = pipe.expect("it is piped").take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes);
        sender.send(String::from_utf8_lossy(&bytes).trim().to_owned())
    });
    text
}
