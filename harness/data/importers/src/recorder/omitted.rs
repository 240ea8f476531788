//! What events can omit, and what the recorder assumes instead: numbers of clients, processes,
//! functions and invocations.

use wrack_history::operation::Operation;

use super::Recorder;
use crate::Stop;
use crate::event::{Event, Kind, Subject};
use crate::source::Place;

pub(crate) const NO_FUNCTION: &str = "this operation has no function (`f`)";
const NO_PROCESS: &str = "this operation has no process";

impl Recorder {
    /// Errors: the first operation without a function, process or invocation. Only transactions can
    /// omit them.
    pub(crate) fn says_everything(&self) -> Result<(), Stop> {
        let operations = &self.history.operations;
        if let Some(place) = self.without_function {
            return Err(Stop::missing(place, NO_FUNCTION));
        }
        match (self.places.first(), operations.first()) {
            (Some(place), _) if self.unnamed > 0 => Err(Stop::missing(*place, NO_PROCESS)),
            (_, Some(first)) if let Some(place) = self.completed_only => {
                Err(self.has_no_beginning(place, first))
            }
            _ => Ok(()),
        }
    }

    /// Whether the file contains only completions.
    pub(crate) fn has_completions_only(&self) -> bool {
        self.completed_only.is_some()
    }

    /// Replaces the name of a client by a number.
    ///
    /// Errors: other clients have numbers. The name may then be a placeholder such as `n/a`.
    pub(super) fn number(&mut self, place: Place, subject: &mut Subject) -> Result<(), Stop> {
        let next = self.names.len() as u32;
        let mixed = |reason| Err(Stop::at(place, reason).suggest("use only numbers or only names"));
        match subject {
            Subject::Named(name) if !self.has_numbers => {
                *subject = Subject::Client(*self.names.entry(std::mem::take(name)).or_insert(next));
            }
            Subject::Client(_) if self.names.is_empty() => self.has_numbers = true,
            Subject::Named(name) => {
                return mixed(format!(
                    "the process \"{name}\" is a name, but other processes are numbers"
                ));
            }
            Subject::Client(_) => {
                let name = self.names.keys().next().expect("some have names");
                return mixed(format!(
                    "this process is a number, but another one is named \"{name}\""
                ));
            }
            Subject::Unnamed | Subject::Nemesis => {}
        }
        Ok(())
    }

    /// The process of an event. Without processes, operations can be paired only if they do not
    /// overlap.
    pub(super) fn process(&self, place: Place, event: &Event) -> Result<u32, Stop> {
        let is_partly_named = match event.subject {
            Subject::Unnamed => self.unnamed == 0 && !self.last.is_empty(),
            _ => self.unnamed > 0,
        };
        if is_partly_named {
            return Err(Stop::at(place, "some operations have a process, and others do not"));
        }
        match event.subject {
            Subject::Client(process) => Ok(process),
            _ if self.implied.is_none() => Err(Stop::missing(place, NO_PROCESS)),
            _ if event.kind == Kind::Invoke || !self.invoked => Ok(self.unnamed),
            _ => Ok(self.unnamed.saturating_sub(1)),
        }
    }

    /// The error for a completion without an invocation, which occurs if the start of the history
    /// is missing.
    pub(super) fn has_no_beginning(&self, place: Place, operation: &Operation) -> Stop {
        let Operation { process, function, argument, .. } = operation;
        let reason = format!("process {process} completes an operation, but has none open");
        let line = self.line.filter(|_| !function.is_empty());
        let line = line.map(|line| format!(", such as {}", line(*process, function, argument)));
        Stop::at(place, reason).suggest(format!(
            "if the beginning of the history is missing, add the invocation{}, or delete this line",
            line.unwrap_or_default()
        ))
    }
}
