//! Sends operations as lines of JSON to a client program, which can be written in any language.
//!
//! ```text
//! to the program      {"function": "write", "key": "k1", "value": 7, "address": "10.77.0.1", "host": "n1"}
//! from the program    {"ok": null}, {"fail": "why it had no effect"}, or {"info": "why the outcome is unknown"}
//! ```
//! The program answers each line, in order. An answer that arrives after the timeout is discarded.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use crate::answer::value;
use crate::ask::{Answer, Ask, Question};
use crate::members::Places;

pub(crate) struct Program {
    places: Places,
    argv: Vec<String>,
    running: Option<Running>,
}

struct Running {
    child: Child,
    to: ChildStdin,
    answers: Receiver<String>,
    /// The number of answers that are still to come, including answers to requests that timed out.
    late: usize,
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Program {
    pub fn new(places: Places, command: &str) -> Self {
        let argv = places.argv(0, command);
        Self { places, argv, running: None }
    }

    /// Starts the program on the host of this thread.
    fn start(&self) -> std::io::Result<Running> {
        let mut child = Command::new(&self.argv[0])
            .args(&self.argv[1..])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(self.places.client_log()?)
            .spawn()?;
        let to = child.stdin.take().expect("it is piped");
        let from = BufReader::new(child.stdout.take().expect("it is piped"));
        let (lines, answers) = channel();
        thread::spawn(move || {
            from.lines().map_while(Result::ok).try_for_each(|line| lines.send(line))
        });
        Ok(Running { child, to, answers, late: 0 })
    }
}

impl Ask for Program {
    fn ask(&mut self, member: usize, question: Question<'_>, within: Duration) -> Answer {
        let mut running = match self.running.take().map_or_else(|| self.start(), Ok) {
            Ok(running) => running,
            Err(error) => return Answer::NotSent(format!("{}: {error}", self.argv[0]).into()),
        };
        let Question { function, key, argument } = question;
        let (address, host) = (&self.places.addresses[member], &self.places.names[member]);
        let line = json!({
            "function": function, "key": self.places.key(key), "value": argument, "address": address,
            "host": host,
        });
        if let Err(error) = writeln!(running.to, "{line}").and_then(|()| running.to.flush()) {
            return Answer::Doubt(error.to_string().into());
        }
        let answer = running.answer(within);
        if answer != Err(RecvTimeoutError::Disconnected) {
            self.running = Some(running);
        }
        match answer {
            Ok(line) => meaning(&line),
            Err(RecvTimeoutError::Timeout) => Answer::Doubt("timeout".into()),
            Err(RecvTimeoutError::Disconnected) => {
                Answer::Doubt("the client program has exited".into())
            }
        }
    }
}

impl Running {
    /// Waits for the answer to the last line, and discards answers to earlier lines.
    fn answer(&mut self, within: Duration) -> Result<String, RecvTimeoutError> {
        let until = Instant::now() + within;
        self.late += 1;
        loop {
            let line =
                self.answers.recv_timeout(until.saturating_duration_since(Instant::now()))?;
            self.late -= 1;
            if self.late == 0 {
                return Ok(line);
            }
        }
    }
}

fn meaning(line: &str) -> Answer {
    let text = |json: &Json| json.as_str().map_or_else(|| json.to_string(), str::to_owned).into();
    let Ok(json) = serde_json::from_str::<Json>(line) else {
        return Answer::Doubt(format!("the client program wrote invalid JSON: {line}").into());
    };
    match (json.get("ok"), json.get("fail"), json.get("info")) {
        (Some(result), ..) => Answer::Ok(value(result)),
        (_, Some(why), _) => Answer::Refused(text(why)),
        (.., Some(why)) => Answer::Doubt(text(why)),
        _ => Answer::Doubt(
            format!("the client program returned neither ok, fail nor info: {line}").into(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::meaning;
    use crate::ask::Answer;

    #[test]
    fn a_line_says_what_came_of_an_operation() {
        assert_eq!(meaning(r#"{"ok": 3}"#), Answer::Ok(3.into()));
        assert_eq!(meaning(r#"{"ok": null}"#), Answer::Ok(Default::default()));
        assert_eq!(meaning(r#"{"fail": "refused"}"#), Answer::Refused("refused".into()));
        assert_eq!(meaning(r#"{"info": "timeout"}"#), Answer::Doubt("timeout".into()));
        assert!(matches!(meaning("hello"), Answer::Doubt(_)));
    }
}
