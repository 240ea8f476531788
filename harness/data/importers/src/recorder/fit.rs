//! Decides whether an event can follow the recorded ones, and finds its operation.

use wrack_history::operation::Moment;
use wrack_history::value::Value;

use super::omitted::NO_FUNCTION;
use super::{Recorder, blank};
use crate::Stop;
use crate::event::{Event, Kind, Subject};
use crate::source::Place;

/// The operation that an event belongs to.
pub struct Fit {
    pub process: u32,
    /// The position of the open operation of the process.
    pub open: Option<usize>,
}

impl Recorder {
    /// Whether the index or time of this event is lower than that of the previous one.
    pub(super) fn goes_back(&self, event: &Event) -> bool {
        match (event.index, self.indexes.last()) {
            (Some(index), Some(last)) => index <= *last,
            _ => event.time.is_some_and(|time| time.number() < self.ns),
        }
    }

    /// The open operation of a process.
    pub(super) fn open_of(&self, process: u32) -> Option<usize> {
        let is_open = |last: &usize| self.history.operations[*last].complete == Moment::NEVER;
        self.last.get(&process).copied().filter(is_open)
    }

    /// The key of the operation at this position, if it has one in a separate field.
    pub(super) fn key_of(&self, at: usize) -> Option<&Value> {
        self.keys.get(at).filter(|key| !key.is_nil())
    }

    /// Checks whether an event can follow the recorded ones, and finds its operation.
    pub(super) fn fits(&self, place: Place, event: &Event) -> Result<Fit, Stop> {
        if event.subject == Subject::Nemesis {
            return Ok(Fit { process: 0, open: None });
        }
        let process = self.process(place, event)?;
        let open = self.open_of(process);
        let fits = match (event.kind, open.map(|open| &self.history.operations[open])) {
            (Kind::Invoke, _) if let Some(place) = self.completed_only => {
                let first = &self.history.operations[0];
                Err(self.has_no_beginning(place, first))
            }
            (Kind::Invoke, Some(_)) => {
                let reason = format!(
                    "process {process} invokes an operation, but its last one is still open"
                );
                Err(Stop::at(place, reason).suggest(
                    "record the outcome of that one, `info` if it is unknown, or give each client its own \
                     process",
                ))
            }
            (Kind::Invoke, None) => {
                let before = process.checked_sub(1).filter(|_| event.subject == Subject::Unnamed);
                if before.and_then(|before| self.open_of(before)).is_some() {
                    let reason =
                        "operations have no process, and this one begins before the last one ends";
                    return Err(
                        Stop::at(place, reason).suggest("add the process of each operation")
                    );
                }
                match event.function.is_empty() && self.implied.is_none() {
                    true => Err(Stop::missing(place, NO_FUNCTION)),
                    false => Ok(()),
                }
            }
            (_, Some(open))
                if !event.function.is_empty()
                    && !event.function.eq_ignore_ascii_case(&open.function) =>
            {
                let reason = format!(
                    "process {process} completes \"{}\", but its open operation is \"{}\"",
                    event.function, open.function
                );
                Err(Stop::at(place, reason))
            }
            (_, Some(_)) => match (&event.key, open.and_then(|open| self.key_of(open))) {
                (Some(key), Some(known)) if key != known && !key.is_nil() => {
                    let reason = format!(
                        "process {process} completes an operation on {key}, but its open one is on {known}"
                    );
                    Err(Stop::at(place, reason))
                }
                _ => Ok(()),
            },
            // Some isolation levels do not depend on time, so they need no invocations.
            (_, None) if self.implied.is_some() && !self.invoked => Ok(()),
            (_, None) => {
                let (function, argument) = (event.function.clone(), event.value.clone());
                Err(self.has_no_beginning(place, &blank(process, function, argument)))
            }
        };
        fits.map(|()| Fit { process, open })
    }
}
