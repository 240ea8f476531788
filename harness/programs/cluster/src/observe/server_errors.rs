//! Counts the attempts of clients that end in an error of the server, in a failed command, or without an answer.

use std::collections::BTreeMap;

use wrack_history::SmolStr;
use wrack_history::event::{ErrorClass, Errors, Event, EventKind};
use wrack_sim::driver::Doubt;

use crate::clients::ask::Answer;
use crate::clients::protocol::RequestError;
use crate::clients::protocol::late::LateAnswer;

/// The number of groups beyond which errors are told apart only by their status.
const GROUPS_MAX: usize = 30;
/// A system that sheds most of a high load is tested if it serves this many attempts at a function.
const SERVED_ENOUGH: u64 = 20;

#[derive(Default)]
pub(crate) struct ServerErrors {
    /// The errors by member and shape, with the time of the first one.
    groups: BTreeMap<(usize, String), (u64, Errors)>,
    functions: BTreeMap<SmolStr, Share>,
}

/// The attempts at a function, and those that ended in an error.
#[derive(Default)]
struct Share {
    attempts: u64,
    errors: u64,
    first: SmolStr,
}

/// An attempt of a client that has ended.
pub(crate) struct Attempted<'a> {
    pub ns: u64,
    pub member: usize,
    pub function: &'a str,
    pub answer: &'a Answer,
    pub server_error: Option<ServerError>,
}

/// An answer with a status from 500 to 599, or the lack of any answer.
pub(crate) struct ServerError {
    /// `None` without an answer.
    pub status: Option<SmolStr>,
    /// The status with the beginning of the body, or why there is no answer.
    pub text: String,
    /// The answer, if it can still come.
    pub late: Option<LateAnswer>,
}

impl ServerError {
    /// The error of a request, if it is of these sorts. Exit codes are smaller than statuses, and SQLSTATEs longer.
    pub(crate) fn take_from(error: &mut RequestError) -> Option<Self> {
        match error {
            RequestError::Code(code, why, _)
                if code.len() == 3 && matches!(code.parse(), Ok(500..=599)) =>
            {
                Some(Self { status: Some(code.clone()), text: why.clone(), late: None })
            }
            RequestError::Unanswered { why, late, .. } => {
                Some(Self { status: None, text: why.clone(), late: late.take() })
            }
            _ => None,
        }
    }
}

impl ServerErrors {
    pub fn add(&mut self, Attempted { ns, member, function, answer, server_error }: Attempted<'_>) {
        let share = self.functions.entry(function.into()).or_default();
        share.attempts += 1;
        // A description can give a status another meaning, such as `absent`.
        let Err(why) = answer.clone().result() else { return };
        if server_error.is_some() || !matches!(answer, Answer::Refused(_)) {
            share.errors += 1;
            if share.errors == 1 {
                share.first = why;
            }
        }
        if let Some(error) = server_error {
            self.count(ns, (member, function), error);
        }
    }

    /// Adds an error to its group.
    pub fn count(
        &mut self,
        ns: u64,
        (member, function): (usize, &str),
        ServerError { status, text, .. }: ServerError,
    ) {
        let class = if status.is_some() { ErrorClass::Status } else { ErrorClass::Unanswered };
        let sort = status.map_or("no answer".into(), |status| format!("status {status}"));
        self.add_to_group(ns, (member, function), (class, &sort), &text, Vec::new());
    }

    /// Adds a failed command, with the end of its output.
    pub(crate) fn count_command(
        &mut self,
        ns: u64,
        call: (usize, &str),
        text: &str,
        lines: Vec<SmolStr>,
    ) {
        self.add_to_group(ns, call, (ErrorClass::Command, "a command failed"), text, lines);
    }

    /// `sort` replaces the text if there are too many groups.
    fn add_to_group(
        &mut self,
        ns: u64,
        (member, function): (usize, &str),
        (class, sort): (ErrorClass, &str),
        text: &str,
        lines: Vec<SmolStr>,
    ) {
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        let mut title = format!("{text} (to {function})");
        let key = |title: &str| (member, Errors::shape(class, title));
        if self.groups.len() >= GROUPS_MAX && !self.groups.contains_key(&key(&title)) {
            title = format!("{sort} (various others)");
        }
        let first = Errors { class, title: (&title).into(), lines, count: 0, last_ns: ns };
        let (_, group) = self.groups.entry(key(&title)).or_insert((ns, first));
        (group.count, group.last_ns) = (group.count + 1, ns);
    }

    pub fn events(&self) -> impl Iterator<Item = Event> {
        self.groups.iter().map(|((member, _), (ns, group))| Event {
            ns: *ns,
            node: *member as u16,
            kind: EventKind::Errors(group.clone()),
        })
    }

    /// Names the functions that mostly ended in errors. In a run without faults, little of them was tested.
    pub fn doubts(&self) -> impl Iterator<Item = Doubt> {
        let failing = self
            .functions
            .iter()
            .filter(|(_, one)| one.attempts - one.errors < one.errors.min(SERVED_ENOUGH));
        failing.map(|(function, Share { attempts, errors, first })| {
            Doubt::Untested(format!(
                "without any fault, {errors} of {attempts} attempts at {function} ended in an error; the first: {first}"
            ))
        })
    }
}
