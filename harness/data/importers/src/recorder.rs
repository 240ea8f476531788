//! Pairs the events of a file into operations.
//!
//! Most files contain their events in order, so each event is recorded immediately. If the `index`
//! or time of an event decreases, or if the event matches no operation, the recorder holds all
//! events until the end of the file. It then sorts them by their indexes, or by their times if the
//! indexes do not define an order.

mod fit;
mod held;
mod omitted;
mod ticks;
mod whole;

use fit::Fit;
use omitted::NO_FUNCTION;
use rustc_hash::FxHashMap;
use smol_str::SmolStr;
use wrack_history::duration::MILLISECOND;
use wrack_history::history::{History, NemesisEvent};
use wrack_history::operation::{Moment, Operation, Outcome};
use wrack_history::shared::Shared;
use wrack_history::value::Value;

use super::clock::{Clock, Written};
use super::columns::Columns;
use super::event::{Event, Kind, Subject};
use super::records::Notes;
use super::source::Place;
use super::{Assumption, Layout, Stop};

/// Largest number of operations in a history.
const OPERATIONS_MAX: usize = 8_000_000;

/// Writes the invocation of an operation in a format, from process, function and value.
pub type Line = fn(u32, &str, &Value) -> String;

/// Pairs invocations with completions.
#[derive(Debug, Default)]
pub struct Recorder {
    /// The operations as recorded. The argument is the value of the invocation, and the result is
    /// the value of the `ok` completion. Errors are in their details. Nemesis events have their
    /// functions as names until [`finish`](Self::finish) pairs them.
    pub history: History,
    /// Whether a read of a register may return a list of concurrent values.
    pub has_siblings: bool,
    /// The position of each invocation.
    pub places: Vec<Place>,
    /// Keys from separate fields; empty, or one per operation.
    pub keys: Vec<Value>,
    /// Number of events with a time.
    pub timed: u64,
    pub untimed: u64,
    /// Whether only the order within each session is known: see [`super::sessions`].
    pub sessions_only: bool,
    /// The initial value that the file defines; `None`: the default of the format.
    pub initial: Option<Value>,
    /// Other assumptions that were made while reading.
    pub assumed: Vec<Assumption>,
    /// Whether the clock of a log jumps back, so that its times cannot be compared with another file's times.
    pub has_clock_jump: bool,
    /// Writes an invocation in the format of the file.
    pub line: Option<Line>,
    /// The fields of the file.
    pub columns: Columns,
    /// What the records of a user's program have shown.
    pub notes: Notes,
    /// The unit of the times.
    pub clock: Clock,
    /// The function of operations that do not name one.
    implied: Option<&'static str>,
    /// The position of the first operation without a function.
    without_function: Option<Place>,
    /// Number of operations without a process. Each becomes its own process.
    unnamed: u32,
    /// The numbers that were assigned to clients with names.
    names: FxHashMap<SmolStr, u32>,
    /// Whether some clients have numbers.
    has_numbers: bool,
    /// Events that wait until the file ends.
    held: Option<Vec<(Place, Event)>>,
    /// The recorded indexes, as long as each event has one.
    indexes: Vec<u64>,
    /// Whether the times define the order.
    by_time: bool,
    /// The position of the first operation that has only a completion.
    completed_only: Option<Place>,
    invoked: bool,
    /// Whether a client continues after an indeterminate operation.
    goes_on: bool,
    index: u64,
    ns: u64,
    /// The last operation of each client.
    last: FxHashMap<u32, usize>,
    /// Shares equal values in memory.
    shared: Shared,
}

impl Recorder {
    /// Creates a recorder that uses this function for operations without one.
    pub(crate) fn with_implied(implied: Option<&'static str>) -> Self {
        Self { implied, ..Self::default() }
    }

    /// Applies what the user states about the file.
    pub(crate) fn with_layout(self, layout: &Layout) -> Self {
        Self { columns: Columns::new(layout.clone()), clock: Clock::new(layout.unit_ns), ..self }
    }

    /// Errors: the history has no room for another operation.
    fn has_room(&self, place: Place) -> Result<(), Stop> {
        let History { operations, nemesis } = &self.history;
        let held = self.held.as_ref().map_or(0, |events| events.len() / 2);
        match operations.len() + nemesis.len() + held > OPERATIONS_MAX {
            true => Err(Stop::at(place, "the history has more than 8 million operations")
                .suggest("check each key or each part of the run by itself")),
            false => Ok(()),
        }
    }

    /// Adds the next event, which is at `place`.
    pub fn event(&mut self, place: Place, mut event: Event) -> Result<(), Stop> {
        self.has_room(place)?;
        self.number(place, &mut event.subject)?;
        if let Some(time) = event.time {
            let [ticks] = self.ticks(place, [time])?;
            event.time = Some(Written::Ns(ticks));
        }
        if self.held.is_none() {
            // Whole operations are sorted later, and so are the faults between them.
            let goes_back = !self.by_time && self.goes_back(&event);
            match self.fits(place, &event) {
                Ok(fit) if !goes_back => {
                    self.record(place, event, fit);
                    return Ok(());
                }
                // The event can match an operation after the events are sorted.
                Err(stop) if event.index.is_none() && event.time.is_none() => return Err(stop),
                _ => self.hold(),
            }
        }
        self.held.get_or_insert_default().push((place, event));
        Ok(())
    }

    /// Adds a whole operation: its invocation, and its completion if it has one, both with their
    /// times.
    pub fn operation(
        &mut self,
        place: Place,
        mut invoke: Event,
        complete: Option<Event>,
    ) -> Result<(), Stop> {
        self.has_room(place)?;
        self.number(place, &mut invoke.subject)?;
        let process = self.process(place, &invoke)?;
        if invoke.function.is_empty() && self.implied.is_none() {
            return Err(Stop::missing(place, NO_FUNCTION));
        }
        let times = [&invoke, complete.as_ref().unwrap_or(&invoke)];
        let times = times.map(|event| event.time.expect("a whole operation has times"));
        let [begin, end] = self.ticks(place, times)?.map(|ns| Moment { index: 0, ns });
        if end < begin {
            return Err(Stop::at(place, "this operation returns before it is called"));
        }
        self.timed += 1 + u64::from(complete.is_some());
        self.by_time = true;
        self.begin(place, process, begin, invoke);
        if let (Some(operation), Some(event)) = (self.history.operations.last_mut(), complete) {
            complete_with(operation, end, event);
        }
        Ok(())
    }

    /// Sorts and records the held events, decides what depends on the whole file, and converts all
    /// times to nanoseconds.
    pub(crate) fn end_file(&mut self) -> Result<(), Stop> {
        self.indexes = Vec::new();
        if let Some(events) = self.held.take() {
            self.record_held(events)?;
        }
        self.assumed.extend(self.notes.settle(&mut self.history.operations, &self.columns)?);
        let unit = self.clock.settle(&mut self.history);
        self.assumed.extend(unit.map_err(|reason| Stop::at(Place::START, reason))?);
        Ok(())
    }

    /// Records an event that matches.
    fn record(&mut self, place: Place, mut event: Event, Fit { process, open }: Fit) {
        self.shared.share(&mut event.value);
        let at = self.moment(&event);
        if event.subject == Subject::Nemesis {
            self.history.nemesis.push(NemesisEvent {
                at,
                fault: 0,
                occurrence: 0,
                name: event.function,
                injected: false,
                detail: SmolStr::default(),
            });
            return;
        }
        match (event.kind, open) {
            (Kind::Invoke, _) => {
                self.invoked = true;
                self.begin(place, process, at, event);
            }
            (_, Some(open)) => {
                if self.key_of(open).is_none()
                    && let Some(key) = event.key.take().filter(|key| !key.is_nil())
                {
                    self.keys.resize(self.keys.len().max(open + 1), Value::Nil);
                    self.keys[open] = key;
                }
                complete_with(&mut self.history.operations[open], at, event);
            }
            (_, None) => {
                self.completed_only.get_or_insert(place);
                self.begin(place, process, at, event.clone());
                // The completion gets its own index.
                let end = Moment { index: self.index, ns: at.ns };
                self.index += 1;
                complete_with(self.history.operations.last_mut().expect("it begins"), end, event);
            }
        }
    }

    fn moment(&mut self, event: &Event) -> Moment {
        if let Some(index) = event.index.filter(|_| self.indexes.len() as u64 == self.index) {
            self.indexes.push(index);
        }
        let counts = event.subject != Subject::Nemesis;
        match event.time {
            // If a clock jumps back, the order of the file is kept.
            Some(time) => {
                self.ns = self.ns.max(time.number());
                self.timed += u64::from(counts);
            }
            None => {
                self.untimed += u64::from(counts);
                if self.timed == 0 && counts {
                    self.ns += MILLISECOND;
                }
            }
        }
        self.index += 1;
        Moment { index: self.index - 1, ns: self.ns }
    }

    fn begin(&mut self, place: Place, process: u32, at: Moment, event: Event) {
        let id = self.history.operations.len();
        self.unnamed += u32::from(event.subject == Subject::Unnamed);
        if let Some(last) = self.last.insert(process, id) {
            self.goes_on |= self.history.operations[last].is_info();
        }
        if let Some(key) = event.key {
            self.keys.resize(id, Value::Nil);
            self.keys.push(key);
        }
        let function = match (event.function.is_empty(), self.implied) {
            (true, Some(implied)) => {
                self.without_function.get_or_insert(place);
                implied.into()
            }
            _ => event.function,
        };
        self.places.push(place);
        let operation = blank(process, function, event.value);
        self.history.operations.push(Operation { id: id as u64, invoke: at, ..operation });
    }
}

/// An operation without times.
pub fn blank(process: u32, function: SmolStr, argument: Value) -> Operation {
    Operation {
        process,
        session: process,
        function,
        argument,
        invoke: Moment { index: 0, ns: 0 },
        ..Operation::default()
    }
}

fn complete_with(operation: &mut Operation, at: Moment, event: Event) {
    operation.complete = at;
    operation.outcome = match event.kind {
        Kind::Ok => Outcome::Ok,
        Kind::Fail => Outcome::Fail,
        Kind::Invoke | Kind::Info => Outcome::Info,
    };
    if event.kind == Kind::Ok {
        operation.result = event.value;
    }
    if let Some(error) = event.error {
        operation.details_mut().error = Some(error);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(kind: Kind, process: u32, function: &str, value: i64) -> Event {
        Event {
            kind,
            subject: Subject::Client(process),
            function: function.into(),
            value: value.into(),
            ..Event::default()
        }
    }

    fn record(events: Vec<Event>) -> Result<Recorder, String> {
        let mut recorder = Recorder::default();
        for (index, event) in events.into_iter().enumerate() {
            let place = Place { line: index as u64 + 1, ..Place::START };
            recorder.event(place, event).map_err(|stop| stop.in_file("f").to_string())?;
        }
        Ok(recorder)
    }

    #[test]
    fn events_are_paired_by_process() {
        let recorder = record(vec![
            event(Kind::Invoke, 0, "write", 1),
            event(Kind::Invoke, 7, "read", 0),
            event(Kind::Ok, 7, "read", 1),
            event(Kind::Info, 0, "", 0),
            event(Kind::Invoke, 7, "read", 0),
        ])
        .unwrap();
        let [write, read, open] = &recorder.history.operations[..] else { panic!("three") };
        assert!(write.is_info() && write.complete.index == 3 && write.argument == 1.into());
        assert!(read.is_ok() && read.complete.index == 2 && read.result == 1.into());
        assert!(open.is_info() && open.complete == Moment::NEVER);
    }

    #[test]
    fn impossible_sequences_of_events_are_refused() {
        let check = |events, expected: &str| assert_eq!(record(events).unwrap_err(), expected);
        let invoke = || event(Kind::Invoke, 3, "read", 0);
        check(
            vec![invoke(), invoke()],
            "f:2:1: process 3 invokes an operation, but its last one is still open: record the outcome of that \
             one, `info` if it is unknown, or give each client its own process",
        );
        check(
            vec![event(Kind::Ok, 3, "read", 0)],
            "f:1:1: process 3 completes an operation, but has none open: if the beginning of the history is \
             missing, add the invocation, or delete this line",
        );
        check(
            vec![invoke(), event(Kind::Ok, 3, "write", 0)],
            "f:2:1: process 3 completes \"write\", but its open operation is \"read\"",
        );
        check(vec![event(Kind::Invoke, 3, "", 0)], "f:1:1: this operation has no function (`f`)");
    }

    #[test]
    fn after_an_indeterminate_operation_a_client_is_another_process_in_its_session() {
        let mut recorder = record(vec![
            event(Kind::Invoke, 0, "write", 1),
            event(Kind::Info, 0, "write", 1),
            event(Kind::Invoke, 4, "read", 0),
            event(Kind::Invoke, 0, "read", 0),
            event(Kind::Ok, 0, "read", 1),
        ])
        .unwrap();
        recorder.finish();
        let operations = recorder.history.operations.iter();
        let numbers: Vec<_> = operations.map(|one| (one.process, one.session)).collect();
        assert_eq!(numbers, [(0, 0), (4, 4), (5, 0)]);
        assert!(recorder.assumed.iter().any(|said| said.name == "processes"));
    }

    #[test]
    fn operations_that_touch_are_concurrent_unless_they_belong_to_one_client() {
        let whole = |process, from, until| {
            let time = |ns| Some(Written::Ns(ns));
            let complete = Event { kind: Kind::Ok, time: time(until), ..Event::default() };
            (Event { time: time(from), ..event(Kind::Invoke, process, "write", 1) }, complete)
        };
        let order = |all: Vec<(Event, Event)>| {
            let mut recorder = Recorder::default();
            for (invoke, complete) in all {
                recorder.operation(Place::START, invoke, Some(complete)).unwrap();
            }
            recorder.finish();
            let operations = recorder.history.operations;
            let precedes = |one: &Operation, other: &Operation| one.precedes(other);
            let pairs =
                operations.iter().flat_map(|one| operations.iter().map(move |other| (one, other)));
            let pairs = pairs.filter(|(one, other)| precedes(one, other));
            pairs.map(|(one, other)| (one.process, other.process)).collect::<Vec<_>>()
        };
        assert_eq!(order(vec![whole(1, 5, 9), whole(0, 0, 5)]), []);
        assert_eq!(order(vec![whole(1, 6, 9), whole(0, 0, 5)]), [(0, 1)]);
        assert_eq!(order(vec![whole(0, 0, 5), whole(0, 5, 9), whole(1, 3, 5)]), [(0, 0)]);
        // No order of intervals keeps the order of both clients and makes all other operations
        // concurrent.
        let both = vec![whole(0, 0, 5), whole(0, 5, 9), whole(1, 0, 5), whole(1, 5, 9)];
        assert_eq!(order(both), []);
    }
}
