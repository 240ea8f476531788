//! Histories as JSON Lines: one event per line, read and written as a stream.
//!
//! ```text
//! {"format":"wrack-history","version":1}
//! {"event":"invoke","ns":12,"id":0,"process":3,"session":3,"key":"k1","function":"write","argument":7}
//! {"event":"ok","ns":20,"id":0}
//! {"event":"inject","ns":25,"fault":0,"occurrence":0,"name":"partition","detail":"n3 from the others"}
//! {"event":"end","operations":1}
//! ```
//! The order of the lines is the order of the history. The last line contains the number of
//! operations, so a history that was truncated between two lines is detected. The last line break
//! can be missing. An absent field is `null`; an absent `session` is 0, and an absent `key` is
//! empty. The first line of a generated history contains its `truth` (see [`Truth`]). The reader is
//! strict: an unknown, missing or misplaced field is an error with its line and column.

mod as_written;

use std::io::{self, BufRead, Write};
use std::mem::take;

use rustc_hash::FxHashMap;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::event_order::{End, in_order};
use crate::history::{History, NemesisEvent};
use crate::operation::{Details, Moment, Operation, Outcome};
use crate::shared::Shared;
use crate::text::{NOT_UTF_8, SAVE_AS_UTF_8};
use crate::truth::Truth;
use crate::value::Value;

/// The format name in the first line.
pub const FORMAT: &str = "wrack-history";
/// The version that is written, and the newest that can be read.
pub const VERSION: u32 = 1;
/// Longest accepted line.
pub(crate) const LINE_BYTES_MAX: usize = 1 << 24;

/// One event of a history.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// A client invoked an operation. Its result, outcome and completion are not known yet.
    Invoke(Operation),
    /// A client completed an operation.
    Complete(Completion),
    /// The nemesis injected or healed a fault.
    Nemesis(NemesisEvent),
}

/// How an operation was completed.
#[derive(Clone, Debug, PartialEq)]
pub struct Completion {
    /// The id of the operation.
    pub id: u64,
    /// When.
    pub at: Moment,
    /// `ok`, `fail` or `info`.
    pub outcome: Outcome,
    /// The result that the client received.
    pub result: Value,
    /// Additional information about the operation.
    pub details: Option<Box<Details>>,
}

/// Why a history could not be read.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// A line has a wrong syntax or a wrong content.
    #[error("line {line}, column {column}: {message}")]
    Malformed {
        /// From 1.
        line: u64,
        /// From 1, in bytes.
        column: usize,
        /// What is wrong, and what to write instead.
        message: String,
    },
    /// The file ends within a line.
    #[error("line {line}, column {column}: the history is truncated within a line")]
    EndsMidLine {
        /// From 1.
        line: u64,
        /// Column of the last byte plus one.
        column: usize,
    },
    /// An error of the operating system.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A history as it was read, and whether it is complete.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Recorded {
    /// The history; operations that were never completed are `info`.
    pub history: History,
    /// Number of operations without a completion: the recorder stopped before they completed.
    pub open: u64,
    /// Whether the history has its end event.
    pub finished: bool,
    /// The verdict that the generator guarantees, if the history was generated.
    pub truth: Option<Truth>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Header<'a> {
    #[serde(borrow)]
    format: std::borrow::Cow<'a, str>,
    version: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    truth: Option<Truth>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
    Inject,
    Heal,
    #[default]
    End,
}

/// One line with the fields of all kinds; see [`Line::misplaced`].
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    event: Kind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ns: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    id: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    process: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    session: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    function: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Value::is_nil")]
    argument: Value,
    #[serde(default, skip_serializing_if = "Value::is_nil")]
    result: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    details: Option<Box<Details>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fault: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    occurrence: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    name: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    detail: Option<SmolStr>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    operations: Option<u64>,
}

impl Line {
    fn new(event: Kind) -> Self {
        Self { event, ..Self::default() }
    }

    /// The first field that does not belong to this kind of line.
    fn misplaced(&self) -> Option<&'static str> {
        let invoke = self.event == Kind::Invoke;
        let completion = matches!(self.event, Kind::Ok | Kind::Fail | Kind::Info);
        let nemesis = matches!(self.event, Kind::Inject | Kind::Heal);
        [
            (self.ns.is_some(), invoke || completion || nemesis, "ns"),
            (self.id.is_some(), invoke || completion, "id"),
            (self.process.is_some(), invoke, "process"),
            (self.session.is_some(), invoke, "session"),
            (self.key.is_some(), invoke, "key"),
            (self.function.is_some(), invoke, "function"),
            (!self.argument.is_nil(), invoke, "argument"),
            (!self.result.is_nil(), self.event == Kind::Ok, "result"),
            (self.details.is_some(), invoke || completion, "details"),
            (self.fault.is_some(), nemesis, "fault"),
            (self.occurrence.is_some(), nemesis, "occurrence"),
            (self.name.is_some(), nemesis, "name"),
            (self.detail.is_some(), nemesis, "detail"),
            (self.operations.is_some(), self.event == Kind::End, "operations"),
        ]
        .into_iter()
        .find_map(|(present, belongs, name)| (present && !belongs).then_some(name))
    }
}

/// Writes a history event by event.
pub struct Writer<W: Write> {
    to: W,
    operations: u64,
    /// A line is put together here, because many small writes are slow.
    buffer: Vec<u8>,
}

impl<W: Write> Writer<W> {
    /// Starts a history whose first line contains its `truth`.
    fn new(mut to: W, truth: Option<Truth>) -> io::Result<Self> {
        line(&mut to, &Header { format: FORMAT.into(), version: VERSION, truth })?;
        Ok(Self { to, operations: 0, buffer: Vec::new() })
    }

    /// Writes that an operation was invoked.
    pub fn invoke(&mut self, operation: &Operation) -> io::Result<()> {
        self.operations += 1;
        let details = operation.details.as_ref().filter(|_| !operation.complete_is_recorded());
        self.write(Line {
            ns: Some(operation.invoke.ns),
            id: Some(operation.id),
            process: Some(operation.process),
            session: (operation.session != 0).then_some(operation.session),
            key: (!operation.key.is_empty()).then(|| operation.key.clone()),
            function: Some(operation.function.clone()),
            argument: operation.argument.clone(),
            details: details.cloned(),
            ..Line::new(Kind::Invoke)
        })
    }

    /// Writes that an operation was completed.
    pub fn complete(&mut self, operation: &Operation) -> io::Result<()> {
        let kind = match operation.outcome {
            Outcome::Ok => Kind::Ok,
            Outcome::Fail => Kind::Fail,
            Outcome::Info => Kind::Info,
        };
        self.write(Line {
            ns: Some(operation.complete.ns),
            id: Some(operation.id),
            result: operation.result.clone(),
            details: operation.details.clone(),
            ..Line::new(kind)
        })
    }

    /// Writes that the nemesis acted.
    pub fn nemesis(&mut self, event: &NemesisEvent) -> io::Result<()> {
        self.write(Line {
            ns: Some(event.at.ns),
            fault: Some(event.fault),
            occurrence: Some(event.occurrence),
            name: Some(event.name.clone()),
            detail: Some(event.detail.clone()),
            ..Line::new(if event.injected { Kind::Inject } else { Kind::Heal })
        })
    }

    /// Writes the last line and flushes.
    pub fn finish(mut self) -> io::Result<W> {
        self.write(Line { operations: Some(self.operations), ..Line::new(Kind::End) })?;
        self.to.flush()?;
        Ok(self.to)
    }

    fn write(&mut self, content: Line) -> io::Result<()> {
        self.buffer.clear();
        line(&mut self.buffer, &content)?;
        self.to.write_all(&self.buffer)
    }
}

fn line(to: &mut impl Write, content: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *to, content)?;
    to.write_all(b"\n")
}

impl Operation {
    fn complete_is_recorded(&self) -> bool {
        self.complete != Moment::NEVER
    }
}

/// Writes a whole history in the order of its events.
pub fn write(history: &History, mut to: impl Write) -> io::Result<()> {
    write_all(history, None, &mut to)
}

/// Writes a whole history, with its `truth` in the first line.
pub fn write_with_truth(history: &History, truth: Truth, mut to: impl Write) -> io::Result<()> {
    write_all(history, Some(truth), &mut to)
}

/// Not generic, so that it is optimised even if its caller is not.
fn write_all(history: &History, truth: Option<Truth>, to: &mut dyn Write) -> io::Result<()> {
    let mut writer = Writer::new(to, truth)?;
    let mut faults = Vec::from_iter(&history.nemesis);
    faults.sort_unstable_by_key(|event| event.at.index);
    let mut faults = faults.into_iter().peekable();
    for (operation, end) in in_order(&history.operations, |moment| moment.index) {
        while let Some(event) = faults.next_if(|event| event.at.index < end.moment(operation).index)
        {
            writer.nemesis(event)?;
        }
        match end {
            End::Invocation => writer.invoke(operation)?,
            End::Completion => writer.complete(operation)?,
        }
    }
    faults.try_for_each(|event| writer.nemesis(event))?;
    writer.finish()?;
    Ok(())
}

/// Reads a history event by event. It holds one line and the pending processes.
pub struct Reader<R: BufRead> {
    from: R,
    buffer: Vec<u8>,
    line: u64,
    index: u64,
    operations: u64,
    /// The process of each pending operation, by id.
    open: FxHashMap<u64, u32>,
    processes: FxHashMap<u32, ProcessState>,
    finished: bool,
    truth: Option<Truth>,
    goes_on: bool,
    names_sessions: bool,
    /// The time of the last event.
    ns: Option<u64>,
    is_in_order: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ProcessState {
    Idle,
    Open,
    Retired,
}

impl<R: BufRead> Reader<R> {
    /// Reads the first line.
    pub fn new(from: R) -> Result<Self, CodecError> {
        let mut reader = Self {
            from,
            buffer: Vec::new(),
            line: 0,
            index: 0,
            operations: 0,
            open: FxHashMap::default(),
            processes: FxHashMap::default(),
            finished: false,
            truth: None,
            goes_on: false,
            names_sessions: false,
            ns: None,
            is_in_order: true,
        };
        if !reader.next_line()? {
            reader.line = 1;
            return Err(reader.malformed(1, "the history is empty: its first line is missing"));
        }
        let header = serde_json::from_slice::<Header<'_>>(&reader.buffer)
            .map_err(|error| reader.syntax(&error))?;
        let known = header.format == FORMAT && (1..=VERSION).contains(&header.version);
        if !known {
            let message = format!(
                "format \"{}\" version {} is not known: this version reads \"{FORMAT}\" version {VERSION}",
                header.format, header.version
            );
            return Err(reader.malformed(1, message));
        }
        reader.truth = header.truth;
        Ok(reader)
    }

    /// Accepts a process that continues after an info outcome. The caller gives it a new number.
    pub fn going_on(self) -> Self {
        Self { goes_on: true, ..self }
    }

    /// Whether an event so far had the field `session`.
    pub fn names_sessions(&self) -> bool {
        self.names_sessions
    }

    /// Whether the time has never decreased from one event to the next.
    pub fn is_in_order(&self) -> bool {
        self.is_in_order
    }

    /// Number of pending operations. At the end of the input, these never completed.
    pub fn open(&self) -> u64 {
        self.open.len() as u64
    }

    /// Whether the end event has been read.
    pub fn finished(&self) -> bool {
        self.finished
    }

    /// The next event, or `None` at the end.
    #[inline]
    pub fn next_event(&mut self) -> Result<Option<Event>, CodecError> {
        if !self.next_line()? {
            return Ok(None);
        }
        if self.finished {
            return Err(self.malformed(1, "there is another event after the end event"));
        }
        // A line is large, so it is filled in place.
        let line = &mut Line::new(Kind::End);
        if as_written::read(&self.buffer, line).is_none() {
            *line = self.any_form()?;
        }
        let event = match line.event {
            Kind::Invoke => self.invoke(line).map(Event::Invoke),
            Kind::Ok => self.complete(line, Outcome::Ok).map(Event::Complete),
            Kind::Fail => self.complete(line, Outcome::Fail).map(Event::Complete),
            Kind::Info => self.complete(line, Outcome::Info).map(Event::Complete),
            Kind::Inject => self.nemesis(line, true).map(Event::Nemesis),
            Kind::Heal => self.nemesis(line, false).map(Event::Nemesis),
            Kind::End => return self.end(line).map(|()| None),
        }?;
        self.index += 1;
        self.is_in_order &= self.ns <= line.ns;
        self.ns = line.ns;
        Ok(Some(event))
    }

    /// Parses the line in the buffer, however it is written.
    fn any_form(&self) -> Result<Line, CodecError> {
        let line = serde_json::from_slice::<Line>(&self.buffer).map_err(|e| self.syntax(&e))?;
        match line.misplaced() {
            Some(field) => {
                Err(self.at_field(field, format!("`{field}` does not belong to this event")))
            }
            None => Ok(line),
        }
    }

    #[inline]
    fn invoke(&mut self, line: &mut Line) -> Result<Operation, CodecError> {
        let id = self.required(line.id, "id")?;
        let process = self.required(line.process, "process")?;
        match self.processes.insert(process, ProcessState::Open) {
            None | Some(ProcessState::Idle) => {}
            Some(ProcessState::Open) => {
                let message = format!(
                    "process {process} invokes an operation, but its last one is still open"
                );
                return Err(self.at_field("process", message));
            }
            Some(ProcessState::Retired) => {
                let message =
                    format!("process {process} invokes an operation after an info outcome");
                return Err(self.at_field("process", message));
            }
        }
        if self.open.insert(id, process).is_some() {
            return Err(self.at_field("id", format!("operation {id} is open already")));
        }
        self.operations += 1;
        self.names_sessions |= line.session.is_some();
        Ok(Operation {
            id,
            process,
            session: line.session.unwrap_or(0),
            key: line.key.take().unwrap_or_default(),
            function: self.required(line.function.take(), "function")?,
            argument: take(&mut line.argument),
            result: Value::Nil,
            outcome: Outcome::Info,
            invoke: self.moment(line.ns)?,
            complete: Moment::NEVER,
            details: line.details.take(),
        })
    }

    #[inline]
    fn complete(&mut self, line: &mut Line, outcome: Outcome) -> Result<Completion, CodecError> {
        let id = self.required(line.id, "id")?;
        let Some(process) = self.open.remove(&id) else {
            let message = format!("operation {id} is completed, but it is not open");
            return Err(self.at_field("id", message));
        };
        let retired = outcome == Outcome::Info && !self.goes_on;
        let state = if retired { ProcessState::Retired } else { ProcessState::Idle };
        self.processes.insert(process, state);
        let (result, details) = (take(&mut line.result), line.details.take());
        Ok(Completion { id, at: self.moment(line.ns)?, outcome, result, details })
    }

    fn nemesis(&mut self, line: &mut Line, injected: bool) -> Result<NemesisEvent, CodecError> {
        Ok(NemesisEvent {
            at: self.moment(line.ns)?,
            fault: self.required(line.fault, "fault")?,
            occurrence: self.required(line.occurrence, "occurrence")?,
            name: self.required(line.name.take(), "name")?,
            injected,
            detail: line.detail.take().unwrap_or_default(),
        })
    }

    fn end(&mut self, line: &Line) -> Result<(), CodecError> {
        let operations = self.required(line.operations, "operations")?;
        if operations != self.operations {
            let message = format!(
                "the end event counts {operations} operations, but {} were invoked",
                self.operations
            );
            return Err(self.at_field("operations", message));
        }
        self.finished = true;
        Ok(())
    }

    fn moment(&self, ns: Option<u64>) -> Result<Moment, CodecError> {
        Ok(Moment { index: self.index, ns: self.required(ns, "ns")? })
    }

    fn required<T>(&self, field: Option<T>, name: &str) -> Result<T, CodecError> {
        field.ok_or_else(|| self.malformed(1, format!("this event needs `{name}`")))
    }

    /// Reads the next line that is not blank into the buffer; `false` at the end of the input.
    fn next_line(&mut self) -> Result<bool, CodecError> {
        while self.any_line()? {
            if !self.buffer.trim_ascii().is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn any_line(&mut self) -> Result<bool, CodecError> {
        self.buffer.clear();
        match self.from.fill_buf() {
            Ok([]) => return Ok(false),
            // Nearly all lines, several times as fast as `read_until`.
            Ok(chunk) if let Some(end @ ..=LINE_BYTES_MAX) = memchr::memchr(b'\n', chunk) => {
                self.buffer.extend_from_slice(&chunk[..end]);
                self.from.consume(end + 1);
                self.line += 1;
                return Ok(true);
            }
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error.into()),
            _ => {}
        }
        let limit = LINE_BYTES_MAX as u64 + 1;
        let count = io::Read::take(&mut self.from, limit).read_until(b'\n', &mut self.buffer)?;
        if count == 0 {
            return Ok(false);
        }
        self.line += 1;
        if self.buffer.last() == Some(&b'\n') {
            self.buffer.pop();
            return Ok(true);
        }
        let column = self.buffer.len() + 1;
        if count > LINE_BYTES_MAX {
            return Err(self.malformed(column, "the line is longer than 16 MiB"));
        }
        // Many editors omit the last line break. The line is complete if it is valid JSON.
        match serde_json::from_slice::<IgnoredAny>(&self.buffer) {
            _ if self.buffer.trim_ascii().is_empty() => Ok(true),
            Ok(_) => Ok(true),
            Err(_) => Err(CodecError::EndsMidLine { line: self.line, column }),
        }
    }

    fn malformed(&self, column: usize, message: impl Into<String>) -> CodecError {
        CodecError::Malformed { line: self.line, column, message: message.into() }
    }

    /// An error at the position of `field` in the line.
    fn at_field(&self, field: &str, message: String) -> CodecError {
        let name = format!("\"{field}\"");
        let place = self.buffer.windows(name.len()).position(|part| part == name.as_bytes());
        self.malformed(place.map_or(1, |place| place + 1), message)
    }

    fn syntax(&self, error: &serde_json::Error) -> CodecError {
        if self.line > 1 && serde_json::from_slice::<Header<'_>>(&self.buffer).is_ok() {
            let message = "another history starts here: put each into its own file, and pass the files with --parts";
            return self.malformed(1, message);
        }
        if let Err(error) = std::str::from_utf8(&self.buffer) {
            return self
                .malformed(error.valid_up_to() + 1, format!("{NOT_UTF_8}: {SAVE_AS_UTF_8}"));
        }
        let text = error.to_string();
        let message = text.split(" at line ").next().unwrap_or(&text);
        self.malformed(error.column().max(1), message)
    }
}

/// Reads a whole history.
pub fn read(from: impl BufRead) -> Result<Recorded, CodecError> {
    read_rest(&mut Reader::new(from)?)
}

/// Reads all events of a reader that has returned none yet.
pub fn read_rest(reader: &mut Reader<impl BufRead>) -> Result<Recorded, CodecError> {
    let mut history = History::default();
    let mut places = FxHashMap::<u64, usize>::default();
    let mut shared = Shared::default();
    while let Some(event) = reader.next_event()? {
        match event {
            Event::Invoke(mut operation) => {
                shared.share(&mut operation.argument);
                places.insert(operation.id, history.operations.len());
                history.operations.push(operation);
            }
            Event::Complete(mut completion) => {
                shared.share(&mut completion.result);
                let place = places.remove(&completion.id).expect("the reader knows it as open");
                let operation = &mut history.operations[place];
                operation.outcome = completion.outcome;
                operation.complete = completion.at;
                operation.result = completion.result;
                operation.details = completion.details.or(operation.details.take());
            }
            Event::Nemesis(event) => history.nemesis.push(event),
        }
    }
    let (open, finished) = (reader.open(), reader.finished());
    Ok(Recorded { history, open, finished, truth: reader.truth.take() })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const START: &str = "{\"format\":\"wrack-history\",\"version\":1}\n";
    const INVOKE: &str =
        "{\"event\":\"invoke\",\"ns\":1,\"id\":0,\"process\":0,\"function\":\"read\"}\n";

    fn check(lines: &str, expected: &str) {
        let error = read(format!("{START}{lines}").as_bytes()).unwrap_err();
        assert_eq!(error.to_string(), expected);
    }

    fn written(history: &History) -> Vec<u8> {
        let mut bytes = Vec::new();
        write(history, &mut bytes).unwrap();
        bytes
    }

    /// A history of processes that each invoke operations until one ends `info`.
    fn arbitrary_history() -> impl Strategy<Value = History> {
        let step = (0..4u32, 0..4u8, -3..3i64, any::<bool>());
        proptest::collection::vec(step, 0..60).prop_map(|steps| {
            let mut history = History::default();
            let mut open = [None::<usize>; 4];
            let mut process = [0, 1, 2, 3u32];
            for (index, (client, how, value, detailed)) in steps.into_iter().enumerate() {
                let at = Moment { index: index as u64, ns: index as u64 * 10 };
                let slot = client as usize;
                let Some(place) = open[slot].take() else {
                    open[slot] = Some(history.operations.len());
                    history.operations.push(Operation {
                        id: history.operations.len() as u64,
                        process: process[slot],
                        session: client,
                        key: "k".into(),
                        function: "cas".into(),
                        argument: Value::pair(value.into(), Value::Nil),
                        invoke: at,
                        ..Operation::default()
                    });
                    continue;
                };
                let operation = &mut history.operations[place];
                operation.complete = at;
                operation.outcome = [Outcome::Ok, Outcome::Fail, Outcome::Info][how as usize % 3];
                if operation.is_ok() {
                    operation.result = value.into();
                }
                if operation.is_info() {
                    process[slot] += 4;
                }
                if detailed {
                    operation.details_mut().epoch = Some(7);
                }
            }
            history
        })
    }

    proptest! {
        #[test]
        fn a_history_reads_back_as_it_was_written(history in arbitrary_history()) {
            let recorded = read(written(&history).as_slice()).unwrap();
            prop_assert_eq!(&recorded.history, &history);
            prop_assert!(recorded.finished);
        }

        #[test]
        fn a_history_that_is_cut_anywhere_is_noticed(
            history in arbitrary_history(),
            cut in any::<prop::sample::Index>(),
        ) {
            let bytes = written(&history);
            let cut = cut.index(bytes.len());
            match read(&bytes[..cut]) {
                Err(_) => {}
                // Only the last line break can be missing.
                Ok(recorded) => prop_assert!(!recorded.finished || cut == bytes.len() - 1),
            }
        }

        #[test]
        fn mutated_bytes_never_panic(
            history in arbitrary_history(),
            at in any::<prop::sample::Index>(),
            byte in any::<u8>(),
        ) {
            let mut bytes = written(&history);
            let at = at.index(bytes.len());
            bytes[at] = byte;
            let _ = read(bytes.as_slice());
        }
    }

    #[test]
    fn an_operation_that_was_never_completed_is_counted_as_open() {
        let recorded = read(format!("{START}{INVOKE}").as_bytes()).unwrap();
        assert_eq!((recorded.open, recorded.finished), (1, false));
        assert!(recorded.history.operations[0].is_info());
    }

    #[test]
    fn a_malformed_line_is_an_error_with_its_line_and_column() {
        check("{\"event\":\"invoke\",\"ns\":x}\n", "line 2, column 24: expected value");
        check(
            "{\"event\":\"ok\",\"ns\":1,\"id\":7}\n",
            "line 2, column 22: operation 7 is completed, but it is not open",
        );
        check(
            &format!("{INVOKE}{INVOKE}"),
            "line 3, column 33: process 0 invokes an operation, but its last one is still open",
        );
        check(
            "{\"event\":\"heal\",\"ns\":1,\"id\":7}\n",
            "line 2, column 24: `id` does not belong to this event",
        );
        check(
            "{\"event\":\"invoke\",\"ns\":1,\"id\":0,\"process\":0}\n",
            "line 2, column 1: this event needs `function`",
        );
        check(
            &format!("{INVOKE}{{\"event\":\"end\",\"operations\":2}}\n"),
            "line 3, column 16: the end event counts 2 operations, but 1 were invoked",
        );
        check("{\"event\":\"ok\",", "line 2, column 15: the history is truncated within a line");
    }

    #[test]
    fn the_last_line_break_may_be_missing() {
        let end = "{\"event\":\"end\",\"operations\":1}";
        assert!(read(format!("{START}{INVOKE}{end}").as_bytes()).unwrap().finished);
        check(
            &format!("{INVOKE}{}", &end[..end.len() - 1]),
            "line 3, column 30: the history is truncated within a line",
        );
    }

    #[test]
    fn a_second_history_in_the_same_file_is_named() {
        check(
            &format!("{INVOKE}{START}"),
            "line 3, column 1: another history starts here: put each into its own file, and pass the files with --parts",
        );
    }

    #[test]
    fn a_process_is_never_reused_after_info() {
        let info = "{\"event\":\"info\",\"ns\":2,\"id\":0}\n";
        let again = INVOKE.replace("\"id\":0", "\"id\":1");
        check(
            &format!("{INVOKE}{info}{again}"),
            "line 4, column 33: process 0 invokes an operation after an info outcome",
        );
    }

    #[test]
    fn another_format_or_version_is_refused() {
        let error = read("{\"format\":\"wrack-history\",\"version\":9}\n".as_bytes()).unwrap_err();
        assert!(error.to_string().contains("version 9 is not known"));
        let error = read("".as_bytes()).unwrap_err();
        assert_eq!(
            error.to_string(),
            "line 1, column 1: the history is empty: its first line is missing"
        );
    }
}
