//! Holds events that are out of order until their file ends.

use wrack_history::history::{History, NemesisEvent};
use wrack_history::operation::{Moment, Operation, Outcome};

use super::{Recorder, Written};
use crate::event::{Arranged, Event, Kind, Subject, arrange};
use crate::source::Place;
use crate::{Assumption, Stop};

impl Recorder {
    /// Sorts and records events that were held.
    pub(super) fn record_held(&mut self, mut events: Vec<(Place, Event)>) -> Result<(), Stop> {
        let (value, words) = match arrange(&mut events)? {
            Arranged::AsTheyStand => ("file", ""),
            Arranged::ByIndex => ("index", "by their index"),
            Arranged::ByTime => {
                self.by_time = true;
                ("time", "by their time; equal times are concurrent")
            }
        };
        for (place, event) in events {
            let fit = self.fits(place, &event)?;
            self.record(place, event, fit);
        }
        if !words.is_empty() {
            let words = format!("the events are out of order in the file, and are sorted {words}");
            self.assumed.push(Assumption { name: "order", value: value.into(), words });
        }
        Ok(())
    }

    /// Converts the recorded operations back to events, which are held until the file ends.
    pub(super) fn hold(&mut self) {
        let History { operations, nemesis } = std::mem::take(&mut self.history);
        let has_times = self.timed > 0;
        let event = |at: Moment| Event {
            index: self.indexes.get(at.index as usize).copied(),
            time: has_times.then_some(Written::Ns(at.ns)),
            ..Event::default()
        };
        let mut events = Vec::with_capacity(2 * operations.len() + nemesis.len());
        for (at, operation) in operations.into_iter().enumerate() {
            let Operation { process, function, argument, result, outcome, .. } = operation;
            let (invoke, complete, details) =
                (operation.invoke, operation.complete, operation.details);
            let subject = match self.unnamed {
                0 => Subject::Client(process),
                _ => Subject::Unnamed,
            };
            let place = self.places[at];
            if self.completed_only.is_none() {
                let key = self.keys.get(at).cloned();
                let (subject, function) = (subject.clone(), function.clone());
                let begin = Event { subject, function, value: argument, key, ..event(invoke) };
                events.push((invoke.index, (place, begin)));
            }
            if complete != Moment::NEVER {
                let kind = match outcome {
                    Outcome::Ok => Kind::Ok,
                    Outcome::Fail => Kind::Fail,
                    Outcome::Info => Kind::Info,
                };
                let error = details.and_then(|details| details.error);
                let end =
                    Event { kind, subject, function, value: result, error, ..event(complete) };
                events.push((complete.index, (place, end)));
            }
        }
        let acts = nemesis.into_iter();
        events.extend(acts.map(|NemesisEvent { at, name, .. }| {
            (at.index, (Place::START, Event { function: name, ..event(at) }))
        }));
        events.sort_unstable_by_key(|(index, _)| *index);
        let fresh = Self {
            held: Some(events.into_iter().map(|(_, event)| event).collect()),
            names: std::mem::take(&mut self.names),
            has_numbers: self.has_numbers,
            without_function: self.without_function,
            assumed: std::mem::take(&mut self.assumed),
            initial: self.initial.take(),
            columns: std::mem::take(&mut self.columns),
            notes: std::mem::take(&mut self.notes),
            clock: self.clock,
            line: self.line,
            has_clock_jump: self.has_clock_jump,
            ..Self::with_implied(self.implied)
        };
        *self = fresh;
    }
}
