//! Sends an operation to a member, as requests or through a client program.

use std::time::Duration;

use serde_json::Value as Json;
use wrack_history::{SmolStr, Value};
use wrack_scenario::system::{ACKNOWLEDGE, Carrier, DELETE, Shape};

use crate::clients::malformed::Malformed;
use crate::clients::program::Program;
use crate::clients::protocol::command::Output;
use crate::clients::requests::Requests;
use crate::clients::shapes::Reading;
use crate::clients::watch::stream::Stream;
use crate::context::SystemContext;
use crate::observe::server_errors::ServerError;

/// An operation to send to a member.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Question<'a> {
    pub function: &'a str,
    pub key: &'a str,
    pub argument: &'a Value,
    /// The same in each attempt at one operation, and in no other.
    pub id: &'a str,
    /// The offset of the first entry that a poll asks for.
    pub offset: i64,
    /// How long the client waits.
    pub within: Duration,
}

impl<'a> Question<'a> {
    /// The shape that the answer must have, and how it is read.
    pub fn reading(&self, context: &SystemContext) -> (Shape, Reading<'a>) {
        let (argument, offset, has_texts) =
            (self.argument, self.offset, context.workload.has_texts);
        let shape = match context.system.client.is_own(self.function) {
            true => Shape::Success,
            false => Shape::of(self.function, &context.workload.model),
        };
        (shape, Reading { argument, offset, has_texts })
    }
}

/// The outcome of an operation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Answer {
    /// The operation was executed and returned this value. The number is the member that answered.
    Ok(Value, usize),
    /// The member guarantees that the operation had no effect and will have none.
    Refused(SmolStr),
    /// The operation was not sent, so it had no effect.
    NotSent(SmolStr),
    /// The outcome is unknown.
    Doubt(SmolStr),
    /// The description does not say what this answer means, so the outcome is unknown.
    Unexplained(Gap),
}

/// An answer that the description does not explain.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Gap {
    pub why: SmolStr,
    /// What to change in the description.
    pub advice: String,
    /// The function that got the answer, if it only accompanies that of the operation.
    pub function: Option<&'static str>,
    /// Whether a system that is still starting may answer like this.
    pub may_pass: bool,
    /// The answer, if it may be damaged data.
    pub malformed: Option<Malformed>,
}

impl Gap {
    /// An answer that no waiting will change.
    pub fn lasting(why: impl Into<SmolStr>, advice: impl Into<String>) -> Self {
        Self {
            why: why.into(),
            advice: advice.into(),
            function: None,
            may_pass: false,
            malformed: None,
        }
    }

    /// An answer that a system may give while it starts.
    pub fn passing(why: impl Into<SmolStr>, advice: impl Into<String>) -> Self {
        Self { may_pass: true, ..Self::lasting(why, advice) }
    }
}

impl Answer {
    /// The result, or why there is none.
    pub fn result(self) -> Result<Value, SmolStr> {
        match self {
            Self::Ok(value, _) => Ok(value),
            Self::Refused(why) | Self::NotSent(why) | Self::Doubt(why) => Err(why),
            Self::Unexplained(gap) => Err(gap.why),
        }
    }

    /// Why there is no result; empty if there is one.
    pub fn reason(self) -> SmolStr {
        self.result().err().unwrap_or_default()
    }

    /// The answer, if it may be damaged data.
    pub fn malformed(&self) -> Option<&Malformed> {
        if let Self::Unexplained(gap) = self { gap.malformed.as_ref() } else { None }
    }

    /// Whether the operation may have had an effect that the client does not know of.
    pub fn is_unknown(&self) -> bool {
        matches!(self, Self::Doubt(_) | Self::Unexplained(_))
    }
}

/// What was sent and received, each with a word for its direction. The default one keeps nothing.
#[derive(Debug, Default)]
pub(crate) struct Transcript(pub Option<Vec<(&'static str, String)>>);

impl Transcript {
    pub fn note(&mut self, what: &'static str, text: impl FnOnce() -> String) {
        if let Some(lines) = &mut self.0 {
            lines.push((what, text()));
        }
    }
}

/// Sends the operations of one client, from the host of that client.
pub(crate) trait Ask: Send {
    /// Begins what would make the first question slow.
    fn prepare(&mut self) {}

    /// Lets a client program see the end of its input, and gives it a moment to exit.
    fn close(&mut self) {}

    /// Sends an operation to a member once.
    fn ask(&mut self, member: usize, question: Question<'_>, transcript: &mut Transcript)
    -> Answer;

    /// Opens a stream of changes, which continues after a position if there is one.
    fn subscribe(
        &mut self,
        member: usize,
        question: Question<'_>,
        position: Option<&Json>,
        transcript: &mut Transcript,
    ) -> Result<Stream, String>;

    /// What the last operation, which had this function, has kept: placeholders with their values.
    fn kept(&self, _function: &str) -> Value {
        Value::Nil
    }

    /// The output of each command that the last attempt ran, in order.
    fn take_outputs(&mut self) -> Vec<Output> {
        Vec::new()
    }

    /// The error of the last attempt, if it had a status from 500 to 599, or no answer.
    fn take_server_error(&mut self) -> Option<ServerError> {
        None
    }
}

/// The connection of a client to the system.
pub(crate) struct Line {
    ask: Box<dyn Ask>,
    pub context: SystemContext,
    pub transcript: Transcript,
}

impl Line {
    /// It connects when it is first used, from the host that the calling thread has entered.
    pub fn new(context: SystemContext) -> Self {
        let ask: Box<dyn Ask> = match &context.system.client.by {
            Carrier::Requests { .. } => Box::new(Requests::new(context.clone())),
            Carrier::Command { command, .. } => Box::new(Program::new(context.clone(), command)),
            Carrier::Messages => unreachable!("programs on a simulated network have clients there"),
        };
        Self { ask, context, transcript: Transcript::default() }
    }

    /// See [`Ask::prepare`].
    pub fn prepare(&mut self) {
        self.ask.prepare();
    }

    /// See [`Ask::close`].
    pub fn close(mut self) {
        self.ask.close();
    }

    /// See [`Ask::subscribe`].
    pub fn subscribe(
        &mut self,
        member: usize,
        question: Question<'_>,
        position: Option<&Json>,
    ) -> Result<Stream, String> {
        self.ask.subscribe(member, question, position, &mut self.transcript)
    }

    /// See [`Ask::take_outputs`].
    pub fn take_outputs(&mut self) -> Vec<Output> {
        self.ask.take_outputs()
    }

    /// See [`Ask::kept`].
    pub fn kept(&self, function: &str) -> Value {
        self.ask.kept(function)
    }

    /// Sends an operation to a member once. A message that it receives is acknowledged, unless its argument says not to.
    pub fn ask(&mut self, member: usize, question: Question<'_>) -> Answer {
        self.attempt(member, question).0
    }

    /// The same, with the [error of the server](Ask::take_server_error).
    pub fn attempt(
        &mut self,
        member: usize,
        question: Question<'_>,
    ) -> (Answer, Option<ServerError>) {
        (self.ask_and_acknowledge(member, question), self.ask.take_server_error())
    }

    fn send(&mut self, member: usize, question: Question<'_>) -> Answer {
        let Self { ask, context, transcript } = self;
        if context.system.client.is_own(question.function) {
            return ask.ask(member, question, transcript);
        }
        let padded =
            context.workload.padding.map(|it| it.pad(question.function, question.argument));
        let argument = padded.as_ref().unwrap_or(question.argument);
        match ask.ask(member, Question { argument, ..question }, transcript) {
            // The success of a delete does not say that there was something to delete.
            Answer::Ok(result, by) if question.function == DELETE => {
                Answer::Ok(if result == false.into() { result } else { Value::Nil }, by)
            }
            answer => answer,
        }
    }

    fn ask_and_acknowledge(&mut self, member: usize, question: Question<'_>) -> Answer {
        let answer = self.send(member, question);
        if let ("receive", Value::Nil, Answer::Ok(message, _)) =
            (question.function, question.argument, &answer)
            && !message.is_nil()
            && self.context.system.has(ACKNOWLEDGE)
        {
            let question = Question { function: ACKNOWLEDGE, argument: message, ..question };
            // The client has the message, whatever comes of this. Only a smoke test looks at it.
            let acknowledged = self.send(member, question);
            if let Answer::Unexplained(gap) = acknowledged
                && self.transcript.0.is_some()
            {
                return Answer::Unexplained(Gap {
                    function: gap.function.or(Some(ACKNOWLEDGE)),
                    ..gap
                });
            }
        }
        answer
    }
}
