//! Sends operations as lines of JSON to a client program, which can be written in any language.
//!
//! ```text
//! to the program      {"function": "write", "key": "k1", "value": 7, "address": "10.77.0.1", "host": "n1", "id": "…", "line": 4}
//! from the program    {"ok": null}, {"fail": "why it had no effect"}, or {"info": "why the outcome is unknown"}
//! ```
//! The program answers each line, in order. An answer that arrives after the timeout is discarded. Other lines of its
//! output go to its log. If an answer repeats `line`, it cannot be taken for that of another operation.

use std::io::{self, BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};
use wrack_history::Value;
use wrack_scenario::system::{DELETE, Shape, own};

use crate::clients::ask::{Answer, Ask, Gap, Question, Transcript};
use crate::clients::malformed::Malformed;
use crate::clients::padding::strip;
use crate::clients::protocol::TIMEOUT;
use crate::clients::shapes::value;
use crate::clients::values::text;
use crate::clients::watch::process;
use crate::clients::watch::stream::Stream;
use crate::cluster::log::Log;
use crate::cluster::ready::PAUSE;
use crate::context::SystemContext;
use crate::observe::server_errors::ServerError;

const OUTCOMES: [&str; 3] = ["ok", "fail", "info"];
const EXITS_WITHIN: Duration = Duration::from_secs(2);

pub(crate) struct Program {
    context: SystemContext,
    argv: Vec<String>,
    running: Option<Running>,
    has_timed_out: bool,
}

struct Running {
    child: Child,

    answers: Receiver<Json>,
    /// The number of lines that the program was sent, and that of the last one that it answered.
    sent: u64,
    answered: u64,
    log: Log,
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Program {
    pub fn new(context: SystemContext, command: &str) -> Self {
        let argv = context.argv(0, command);
        Self { context, argv, running: None, has_timed_out: false }
    }

    /// Starts the program on the host of this thread.
    fn start(&self) -> io::Result<Running> {
        let (log, mut others) = Log::open("clients", &self.context)?;
        let mut child = Command::new(&self.argv[0])
            .args(&self.argv[1..])
            .envs([crate::observe::assertions::variable_of_client(&self.context)])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(others.try_clone()?)
            .spawn()?;
        let from = BufReader::new(child.stdout.take().expect("it is piped"));
        let (sender, answers) = channel();
        thread::spawn(move || {
            for line in from.split(b'\n').map_while(Result::ok) {
                match serde_json::from_slice::<Json>(&line) {
                    Ok(json) if OUTCOMES.iter().any(|name| json.get(name).is_some()) => {
                        _ = sender.send(json)
                    }
                    _ => _ = writeln!(others, "no answer: {}", String::from_utf8_lossy(&line)),
                }
            }
        });
        Ok(Running { child, answers, sent: 0, answered: 0, log })
    }

    fn meaning(&self, json: &Json, member: usize, question: Question<'_>) -> Answer {
        let (shape, reading) = question.reading(&self.context);
        let result = match OUTCOMES.map(|name| json.get(name)) {
            [Some(result), ..] => result,
            [_, Some(why), _] => return Answer::Refused(text(why).into()),
            [.., why] => return Answer::Doubt(why.map(text).unwrap_or_default().into()),
        };
        let read = match shape {
            _ if self.context.system.client.is_own(question.function) => Some(value(result)),
            _ if question.function == DELETE => Some(value(result)),
            // The smoke test has shown that the program answers a mismatch differently.
            _ if question.function == "cas" && result.is_null() => Some(true.into()),
            // Not every program says more than that it has executed the operation.
            Shape::Success if result.is_null() => Some(Value::Nil),
            Shape::NumberIfGiven => reading.result(shape, result).or(Some(value(result))),
            _ => reading.result(shape, result),
        };
        let stripped = read.map(|result| strip(result, shape, &self.context));
        let answer =
            stripped.map(|it| it.map_or_else(Answer::Unexplained, |it| Answer::Ok(it, member)));
        answer.unwrap_or_else(|| {
            let found = self.context.shown(&result.to_string());
            let why = format!("{} must return {}, not {found}", question.function, shape.told());
            let malformed = Malformed::value(shape, result, &self.context);
            Answer::Unexplained(Gap { malformed, ..Gap::lasting(why, ADVICE) })
        })
    }
}

impl Ask for Program {
    fn close(&mut self) {
        let Some(mut running) = self.running.take() else { return };
        running.child.stdin = None;
        let until = Instant::now() + EXITS_WITHIN;
        while Instant::now() < until && matches!(running.child.try_wait(), Ok(None)) {
            thread::sleep(PAUSE);
        }
    }

    fn subscribe(
        &mut self,
        member: usize,
        question: Question<'_>,
        position: Option<&Json>,
        transcript: &mut Transcript,
    ) -> Result<Stream, String> {
        let (context, Question { function, key, id, .. }) = (&self.context, question);
        let line = json!({
            "function": function, "key": context.key(key), "value": null, "position": position,
            "address": context.addresses[member], "host": context.names[member], "id": id, "line": 1,
        });
        transcript.note("sent", || line.to_string());
        process::open(&self.argv, &format!("{line}\n"), context)
    }

    fn take_server_error(&mut self) -> Option<ServerError> {
        let error = || ServerError {
            status: None,
            text: "timeout of the client program".into(),
            late: None,
        };
        std::mem::take(&mut self.has_timed_out).then(error)
    }

    fn prepare(&mut self) {
        // The first question tries again, and reports the error.
        self.running = self.start().ok();
    }

    fn ask(
        &mut self,
        member: usize,
        question: Question<'_>,
        transcript: &mut Transcript,
    ) -> Answer {
        let mut running = match self.running.take().map_or_else(|| self.start(), Ok) {
            Ok(running) => running,
            Err(error) => return gap(format!("{}: {error}", self.argv[0])),
        };
        if running.answered == running.sent && running.answers.try_recv().is_ok() {
            return gap("the client program wrote two answers to one line".into());
        }
        // A large value does not fit into the pipe of a program that is still busy.
        if self.context.workload.padding.is_some()
            && running.answered < running.sent
            && running.answer(Instant::now() + question.within) == Err(RecvTimeoutError::Timeout)
        {
            (self.running, self.has_timed_out) = (Some(running), true);
            return Answer::NotSent(TIMEOUT.into());
        }
        running.sent += 1;
        let Question { function, key, argument, id, offset, within } = question;
        let (address, host) = (&self.context.addresses[member], &self.context.names[member]);
        let mut line = json!({
            "function": function, "key": self.context.key(key), "value": argument, "address": address,
            "host": host, "id": id, "line": running.sent,
        });
        if self.context.system.client.is_own(function) {
            line["value"] =
                own::names(argument).map(|(name, value)| (name, json!(value))).collect();
        }
        if function == "poll" {
            line["offset"] = offset.into();
        }
        transcript.note("sent", || line.to_string());
        let to = running.child.stdin.as_mut().expect("it is piped");
        let written = to.write_all(format!("{line}\n").as_bytes());
        let answer = written.map_err(|_| RecvTimeoutError::Disconnected);
        match answer.and_then(|()| running.answer(Instant::now() + within)) {
            Ok(json) => {
                self.running = Some(running);
                transcript.note("received", || json.to_string());
                let answer = self.meaning(&json, member, question);
                let key = &self.context.key(key);
                self.context.mismatches().observe(Question { key, ..question }, &answer);
                answer
            }
            Err(RecvTimeoutError::Timeout) => {
                self.running = Some(running);
                self.has_timed_out = true;
                Answer::Doubt(TIMEOUT.into())
            }
            Err(RecvTimeoutError::Disconnected) => {
                let last = running.log.log_tail().lines.pop().unwrap_or_default();
                let why = format!("the client program has exited; its log ends with: {last}");
                Answer::Unexplained(Gap::passing(why, ADVICE))
            }
        }
    }
}

impl Running {
    /// Waits for the answer to the last line, and discards answers to earlier lines.
    fn answer(&mut self, until: Instant) -> Result<Json, RecvTimeoutError> {
        loop {
            let json =
                self.answers.recv_timeout(until.saturating_duration_since(Instant::now()))?;
            self.answered = json["line"].as_u64().unwrap_or(self.answered + 1);
            if self.answered == self.sent {
                return Ok(json);
            }
        }
    }
}

const ADVICE: &str = "correct the client program";

fn gap(why: String) -> Answer {
    Answer::Unexplained(Gap::lasting(why, ADVICE))
}

#[cfg(all(test, unix))]
mod tests {
    use std::time::Duration;

    use wrack_history::Value;

    use super::Program;
    use crate::clients::ask::{Answer, Ask, Question};
    use crate::tests::context_in;

    #[test]
    fn only_an_answer_to_its_line_ends_an_operation() {
        let folder = tempfile::tempdir().unwrap();
        let script = r#"echo starting; read a; echo '{"ok": "3"}'; read a; echo '{"ok": 4, "line": 1}';
            echo '{"level": "debug"}'; echo '{"fail": "no", "line": 2}'; read a; echo '{"ok": {"v": 3}}'; read a"#;
        let command = format!("sh -c {}", shlex::try_quote(script).unwrap());
        let mut program = Program::new(context_in(folder.path(), "command = \"x\"", ""), &command);
        let within = Duration::from_secs(30);
        let question = Question {
            function: "read",
            key: "k",
            argument: &Value::Nil,
            id: "",
            offset: 0,
            within,
        };
        let mut ask = || program.ask(1, question, &mut Default::default());
        assert_eq!(ask(), Answer::Ok(3.into(), 1));
        assert_eq!(ask(), Answer::Refused("no".into()));
        assert!(ask().result().unwrap_err().starts_with("read must return a value"));
        assert!(ask().result().unwrap_err().starts_with("the client program has exited"));
    }
}
