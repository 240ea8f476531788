//! Converts a record to an event or to a whole operation.

use smol_str::SmolStr;
use wrack_history::value::Value;

use super::cell::{Cell, integer};
use super::outcome::{Said, is_cas, is_no_error, is_read, of_outcome, of_word};
use super::record::Record;
use crate::Stop;
use crate::clock::{self, Written};
use crate::columns::tells_failure;
use crate::event::{Event, Kind, Subject};
use crate::fields::{Field, Rank, has, words};
use crate::recorder::Recorder;

/// Adds a record to the history.
pub fn add(record: &mut Record<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    let kind = record.peek(Field::Type).and_then(|cell| Kind::by_name(&cell.word()));
    // In many files, the field `type` contains the function.
    if kind.is_none() && !record.has(Field::Function) {
        record.shift(Field::Type, Field::Function);
    }
    let mut reader = Reader { record, recorder };
    if kind.is_none() && !reader.record.has(Field::Call) {
        return Err(reader.is_neither());
    }
    let event = reader.common()?;
    let is_client = event.subject != Subject::Nemesis;
    let is_pending = kind == Some(Kind::Invoke) && reader.record.peek(Field::Return).is_none();
    let mut is_event = is_pending || !reader.record.has(Field::Call);
    if is_client {
        is_event = *reader.recorder.notes.are_events.get_or_insert(is_event);
        reader.find_outcome();
    }
    match (kind, is_event) {
        (Some(kind), true) => reader.event(Event { kind, ..event })?,
        (None, true) => {
            let reason = "this record has no type (invoke, ok, fail, info), but earlier ones have";
            return Err(Stop::missing(reader.record.place, reason));
        }
        (_, false) => reader.operation(event, kind)?,
    }
    if is_client {
        record.account(&mut recorder.columns);
    }
    Ok(())
}

/// Reads one record.
struct Reader<'r, 'a> {
    record: &'r mut Record<'a>,
    recorder: &'r mut Recorder,
}

impl<'a> Reader<'_, 'a> {
    fn rank(&self, cell: &Cell<'_>) -> Option<Rank> {
        self.recorder.columns.all[cell.column].meaning.map(|meaning| meaning.rank)
    }

    /// The process, the function and the key.
    fn common(&mut self) -> Result<Event, Stop> {
        let subject = self.record.take(Field::Process).map_or(Ok(Subject::Unnamed), subject)?;
        let function = self.record.take(Field::Function);
        let function = function.map(|cell| cell.word().trim_start_matches(':').into());
        let key = self.record.take(Field::Key).map(|cell| cell.key()).transpose()?;
        let key = key.or_else(|| self.record.has(Field::Key).then_some(Value::Nil));
        Ok(Event { subject, function: function.unwrap_or_default(), key, ..Event::default() })
    }

    /// Takes a result such as "ok" or "timeout" for the outcome.
    fn find_outcome(&mut self) {
        if let Some(cell) = self.record.peek(Field::Result)
            && self.record.peek(Field::Outcome).is_none()
            && self.rank(&cell) != Some(Rank::Given)
            && of_word(&cell.word()).is_some()
        {
            self.recorder.notes.outcome_in_result.get_or_insert((cell.place, cell.column));
            self.record.shift(Field::Result, Field::Outcome);
        }
    }

    /// A time. If its field names no unit, it has that of the other end of the operation.
    fn time(&mut self, field: Field) -> Result<Option<Written>, Stop> {
        let Some(cell) = self.record.take(field) else { return Ok(None) };
        let time = clock::of_event(&cell.word()).map_err(|reason| cell.wrong(reason))?;
        if matches!(time, Some(Written::Decimal(..))) {
            self.recorder.notes.comma(&cell);
        }
        let unit = |field| self.recorder.columns.all[self.record.column(field)?].meaning?.unit_ns;
        let other = || unit(Field::Call).or_else(|| unit(Field::Return));
        match (time, unit(field).or_else(|| other().filter(|_| field != Field::Time))) {
            (Some(time), Some(unit_ns)) => {
                self.recorder.clock.named(time, unit_ns).map(Some).map_err(|why| cell.wrong(why))
            }
            _ => Ok(time),
        }
    }

    /// The argument, and whether it is a single `value`, which can also be the result.
    fn argument(&mut self, function: &str) -> Result<(Value, bool), Stop> {
        let parts = [Field::Expected, Field::New].map(|field| self.record.peek(field).is_some());
        let has_parts = parts != [false; 2] || self.record.has(Field::Expected);
        let has_parts = has_parts && is_cas(function);
        let sources = [Field::New, Field::Argument, Field::Value];
        let mut sources = sources.into_iter().skip(usize::from(!has_parts));
        let source = sources.find(|field| self.record.peek(*field).is_some());
        let value = self.record.value(source.unwrap_or(Field::Value))?.unwrap_or_default();
        if has_parts && (parts != [false; 2] || value.as_pair().is_none()) {
            let expected = self.record.value(Field::Expected)?.unwrap_or_default();
            return Ok((Value::pair(expected, value), false));
        }
        Ok((value, source == Some(Field::Value)))
    }

    /// The result, if it has a field of its own.
    fn result(&mut self, function: &SmolStr) -> Result<Option<Value>, Stop> {
        let result = self.record.value(Field::Result)?;
        if result.is_some() && !self.recorder.notes.answered.contains(function) {
            self.recorder.notes.answered.insert(function.clone());
        }
        Ok(result)
    }

    /// Whether this is a read which says that it found no value.
    fn is_absent(&mut self, function: &str) -> Result<bool, Stop> {
        let Some(cell) = self.record.peek(Field::Found) else { return Ok(false) };
        if is_read(function) || self.rank(&cell) == Some(Rank::Given) {
            self.record.take(Field::Found);
        }
        match of_outcome(&cell.word()) {
            _ if !is_read(function) => Ok(false),
            Some(said @ (Said::Ok | Said::No)) => Ok(said == Said::No),
            _ => Err(cell.wrong(format!("{} is neither true nor false", cell.text))),
        }
    }

    fn error(&mut self) -> Option<Cell<'a>> {
        self.record.take(Field::Error).filter(|cell| !is_no_error(cell.text))
    }

    fn event(&mut self, event: Event) -> Result<(), Stop> {
        self.record.take(Field::Type);
        let index = self.record.peek(Field::Index).and_then(|cell| cell.word().parse().ok());
        index.inspect(|_| _ = self.record.take(Field::Index));
        let end = if event.kind == Kind::Invoke { Field::Call } else { Field::Return };
        let time = self.time(if self.record.has(Field::Time) { Field::Time } else { end })?;
        let error = self.error().map(|cell| cell.text.into());
        let value = match (&event.subject, event.kind) {
            // The value of a nemesis event can have any form.
            (Subject::Nemesis, _) => Value::Nil,
            (_, Kind::Invoke) => self.argument(&event.function)?.0,
            (_, kind) => self.completion(&event.function, kind)?,
        };
        self.recorder.event(self.record.place, Event { value, index, time, error, ..event })
    }

    /// The value of a completion. It can repeat the fields of its invocation.
    fn completion(&mut self, function: &SmolStr, kind: Kind) -> Result<Value, Stop> {
        for repeated in [Field::Argument, Field::Expected, Field::New, Field::Call] {
            self.record.take(repeated);
        }
        let said = self.record.peek(Field::Outcome).and_then(|cell| of_outcome(&cell.word()));
        if kind != Kind::Ok || said == Some(Said::Ok) {
            self.record.take(Field::Outcome);
        }
        let result = self.result(function)?;
        // The `value` of a read cannot repeat an argument, so it is left if there is a result, too.
        let is_second = result.is_some() && is_read(function);
        let text = |field| self.record.peek(field).map(|cell| cell.text);
        let value = match is_second && text(Field::Value) != text(Field::Result) {
            true => None,
            false => self.record.value(Field::Value)?,
        };
        let is_answered = !is_read(function) && self.recorder.notes.answered.contains(function);
        let result = result.or(value.filter(|_| !is_answered));
        Ok(if self.is_absent(function)? { Value::Nil } else { result.unwrap_or_default() })
    }

    fn operation(&mut self, invoke: Event, kind: Option<Kind>) -> Result<(), Stop> {
        let (place, function) = (self.record.place, &invoke.function);
        let Some(call) = self.time(Field::Call)? else {
            return Err(Stop::missing(place, "this operation has no call time"));
        };
        let mut complete = self.time(Field::Return)?;
        let (said, error) = self.outcome(function, kind)?;
        let is_absent = self.is_absent(function)? || said == Some(Said::Absent);
        let kind = match said {
            None | Some(Said::Ok | Said::Absent) => Kind::Ok,
            Some(Said::Fail) => Kind::Fail,
            Some(Said::No | Said::Unknown) => Kind::Info,
        };
        // A field of Go that was not set contains 0.
        complete.take_if(|time| kind == Kind::Info && time.number() == 0 && call.number() > 0);
        if complete.is_none() && said == Some(Said::Ok) {
            return Err(Stop::missing(place, "this operation ended ok, but has no return time"));
        }
        let (mut argument, is_single) = self.argument(function)?;
        let mut result = if kind == Kind::Ok { self.result(function)? } else { None };
        if result.is_none() && !is_single && !is_cas(function) {
            result = self.record.value(Field::Value)?;
        }
        self.record.take(Field::Result);
        if is_absent {
            (argument, result) = (Value::Nil, None);
        } else if is_single && result.is_none() && kind == Kind::Ok && complete.is_some() {
            self.recorder.notes.single.push(self.recorder.history.operations.len() as u32);
        }
        let (subject, value) = (invoke.subject.clone(), result.unwrap_or_default());
        let error = error.filter(|_| !is_absent).map(|cell| cell.text.into());
        let event = Event { kind, subject, value, error, time: complete, ..Event::default() };
        let invoke = Event { value: argument, time: Some(call), ..invoke };
        self.recorder.operation(place, invoke, complete.map(|_| event))
    }

    /// What the record says about the outcome of a whole operation, and its error. After an error,
    /// the effect of a write is unknown.
    fn outcome(
        &mut self,
        function: &str,
        kind: Option<Kind>,
    ) -> Result<(Option<Said>, Option<Cell<'a>>), Stop> {
        if let Some(kind) = kind {
            self.record.take(Field::Type);
            let said = match kind {
                Kind::Ok => Said::Ok,
                Kind::Fail => Said::Fail,
                Kind::Info => Said::Unknown,
                Kind::Invoke => return self.outcome(function, None),
            };
            return Ok((Some(said), self.error()));
        }
        let outcome = self.record.take(Field::Outcome);
        let stated = outcome.map(|cell| self.said(&cell)).transpose()?;
        // A `reason` explains a failure, but does not prove one.
        let is_weak = self.record.peek(Field::Error).and_then(|cell| self.rank(&cell));
        let error =
            if is_weak == Some(Rank::Weak) && stated.is_none() { None } else { self.error() };
        let absent = [outcome, error].into_iter().flatten().filter(|_| stated != Some(Said::Ok));
        let absent = { absent }.find(|cell| of_outcome(&cell.word()) == Some(Said::Absent));
        if let Some(cell) = outcome {
            self.note_ok(&cell, function, stated == Some(Said::No) && error.is_none());
        }
        let notes = &mut self.recorder.notes;
        let said = match (stated, error) {
            _ if absent.is_some() && is_read(function) => {
                notes.absent = notes.absent.take().or(absent.map(|cell| cell.text.into()));
                Some(Said::Absent)
            }
            // A cas that observed another value returned false.
            (Some(Said::No), None) if is_cas(function) => Some(Said::Fail),
            (Some(Said::Absent), _) => Some(Said::Unknown),
            // Only Wrack's own word claims that a timeout had no effect.
            (Some(Said::Fail), Some(error))
                if !tells_failure(error.text)
                    || outcome.is_some_and(|cell| cell.word().to_lowercase() != "failed") =>
            {
                stated
            }
            (None | Some(Said::No | Said::Fail), Some(error)) => {
                notes.errors.get_or_insert_with(|| (error.text.into(), 0)).1 += 1;
                Some(Said::Unknown)
            }
            _ => stated,
        };
        Ok((said, error))
    }

    /// Errors: the cell is no outcome, or a number that means success in some programs and failure in
    /// others.
    fn said(&self, cell: &Cell<'_>) -> Result<Said, Stop> {
        let (word, column) = (cell.word(), &self.recorder.columns.all[cell.column]);
        let is_flag = || words(&column.name).last().is_some_and(|last| has("ok success", last));
        if matches!(&*word, "0" | "1") && self.rank(cell) != Some(Rank::Given) && !is_flag() {
            let (outcome, error) = (column.option("outcome"), column.option("error"));
            return Err(cell
                .wrong(format!("the outcome {word} may mean success or failure"))
                .suggest(format!("use {outcome} if 1 is success, or {error} if 0 is")));
        }
        of_outcome(&word).ok_or_else(|| {
            cell.wrong(format!("unknown outcome \"{word}\""))
                .suggest("use ok, fail (no effect) or info (unknown effect)")
        })
    }

    /// Notes how a field with the name `ok` is used.
    fn note_ok(&mut self, cell: &Cell<'_>, function: &str, is_false: bool) {
        let name = &self.recorder.columns.all[cell.column].name;
        let is_ok = name.rsplit('.').next().is_some_and(|last| last.eq_ignore_ascii_case("ok"));
        if !is_ok || self.rank(cell) == Some(Rank::Given) || is_cas(function) {
            return;
        }
        let notes = &mut self.recorder.notes;
        match is_read(function) {
            true if is_false => _ = notes.read_not_ok.get_or_insert((cell.place, cell.column)),
            true => {}
            false => notes.others_ok[usize::from(!is_false)] = true,
        }
    }

    /// The error for a record that is neither an event nor an operation. It shows a correct record,
    /// with those parts of this one that are plain words.
    fn is_neither(&self) -> Stop {
        let known = |field: Field, sample: &str| {
            let word = self.record.peek(field).map(|cell| cell.word());
            let is_plain = |c: char| c.is_alphanumeric() || "-_".contains(c);
            let content = match word.filter(|word| word.len() < 40 && word.chars().all(is_plain)) {
                Some(word) => {
                    integer(&word).map_or(format!("\"{word}\""), |whole| whole.to_string())
                }
                None => sample.to_owned(),
            };
            format!("\"{}\":{content}", field.name())
        };
        let fields = [(Field::Process, "0"), (Field::Function, "\"write\""), (Field::Value, "1")];
        let fields = fields.map(|(field, sample)| known(field, sample)).join(",");
        let advice = self.recorder.columns.advice().map(|advice| format!("; {advice}"));
        let reason = "this record has neither a type (invoke, ok, fail, info) nor a call time";
        Stop::at(self.record.place, reason).suggest(format!(
            "write {{{fields},\"call\":10,\"return\":25}} with times in nanoseconds{}",
            advice.unwrap_or_default()
        ))
    }
}

/// A client by its number, or else by its name. Numbers of threads can be too large for a process.
fn subject(cell: Cell<'_>) -> Result<Subject, Stop> {
    let word = cell.word();
    match integer(&word).map(|number| (number, u32::try_from(number))) {
        Some((_, Ok(process))) => Ok(Subject::Client(process)),
        Some((..0, _)) => Err(cell.wrong(format!("the process {word} is negative"))),
        _ if word.chars().any(char::is_alphanumeric) => Ok(Subject::by_name(&word)),
        _ => Err(cell.wrong(format!("{word} is neither a number nor a name"))),
    }
}
