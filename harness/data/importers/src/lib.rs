//! Reads histories that other tools recorded, and converts them to Wrack's data types.
//!
//! Each format has its own file and one entry in [`ALL`]. A format returns the recorded events.
//! Their meaning for a model is decided in one place for all formats: the names of functions,
//! whether `[key value]` values are independent keys, the initial value of objects, and the meaning
//! of a failed cas and of a read of nil. These decisions can change a verdict, so each one is
//! returned as an [`Assumption`].
//!
//! Files can be compressed with gzip or zstd. They are read as a stream, so memory holds the text
//! of one operation and the operations read so far. This crate opens no files.

mod awdit;
mod broker;
mod canonical;
mod clock;
mod columns;
mod conventions;
mod dbcop;
mod dbcop_text;
mod drain;
mod edn;
mod etcd;
mod event;
mod example;
mod failures;
mod faults;
mod fields;
mod forms;
mod guess;
mod interpret;
mod jepsen_edn;
mod jepsen_json;
mod jepsen_log;
mod kafka;
mod layout;
mod merge;
mod order;
mod parts;
mod plume;
mod porcupine_kv;
mod recorder;
mod records;
mod sessions;
mod source;
mod spelling;
mod table;
mod transactions;
mod unfold;
mod unused;
mod vocabulary;
mod wrack;
mod zstd;

use std::fmt;
use std::io::{self, BufRead};

pub use guess::{guarantee_of_results, model_of_results};
use interpret::interpret;
pub use layout::Layout;
use parts::Part;
pub use parts::{Recorded, read_parts};
use recorder::Recorder;
pub use source::unpacked_text;
use source::{Place, Source, small};
pub use unused::assumption as unused;
use vocabulary::Vocabulary;
use wrack_history::check::Recording;
pub use wrack_history::check::{Assumption, SESSIONS_ONLY};
use wrack_history::codec::CodecError;
use wrack_history::duration;
use wrack_history::history::History;
use wrack_history::value::Value;
use wrack_history::words::{clip, short_list};
use wrack_redaction::Redactor;
pub use zstd::Frames as ZstdFrames;

/// All formats, in the order in which they are tried if the format is not given. A more specific
/// format precedes a more general one.
pub const ALL: &[&Format] = &[
    &wrack::FORMAT,
    &etcd::FORMAT,
    &jepsen_log::FORMAT,
    &plume::FORMAT,
    &dbcop::FORMAT,
    &awdit::FORMAT,
    &porcupine_kv::FORMAT,
    &jepsen_json::FORMAT,
    &records::FORMAT,
    &table::FORMAT,
    &jepsen_edn::FORMAT,
];

/// The page about recording a history in any language, in Markdown.
pub const RECORDING: &str = include_str!(concat!("../", env!("CARGO_PKG_README")));

pub fn by_name(name: &str) -> Option<&'static Format> {
    ALL.iter().find(|format| format.name == name).copied()
}

/// A format of recorded histories.
#[derive(Debug)]
pub struct Format {
    /// The name on the command line.
    pub name: &'static str,
    /// The content of such a file in one sentence.
    pub doc: &'static str,
    /// Whether a file that starts with these bytes has this format.
    recognises: fn(&[u8]) -> bool,
    read: Read,
    /// The default meaning of a failed cas; `None`: its error decides.
    failed_cas: Option<FailedCas>,
    /// The default initial value of registers and keys; `Nil`: the initial value of the model.
    initial: Value,
}

/// How the events of a format are interpreted.
#[derive(Clone, Copy, Debug)]
enum Read {
    /// The format defines the meaning of all values.
    Plain(fn(&mut Source<'_>) -> Result<Plain, Stop>),
    /// The format contains only events, and [`interpret`] decides their meaning.
    Recorded(fn(&mut Source<'_>, &mut Recorder) -> Result<(), Stop>),
}

/// A history whose format defines the meaning of all values.
#[derive(Debug, Default)]
struct Plain {
    history: History,
    /// The assumptions that were made while reading.
    assumed: Vec<Assumption>,
}

/// The meaning of a cas that ended `fail`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailedCas {
    /// The cas ran and observed another value than the expected one. If its error has another
    /// cause, such as a node that was not the leader, it only had no effect.
    Observed,
    /// The cas had no effect and observed nothing.
    Ignored,
}

impl FailedCas {
    /// The value of the option on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Observed => "observed",
            Self::Ignored => "ignored",
        }
    }
}

/// The options for reading a history.
#[derive(Clone, Debug, Default)]
pub struct Reading<'a> {
    /// The model that the history will be checked against. Functions get the names of that model.
    /// For a user-defined model, they keep their recorded names.
    pub model: &'a str,
    /// The initial value of all objects; `None`: the default of the format or the model.
    pub initial: Option<Value>,
    /// The meaning of a failed cas; `None`: the default of the format.
    pub failed_cas: Option<FailedCas>,
    /// Whether a read of nil only says that the client recorded no result, as it does for Knossos.
    pub ignores_nil_reads: bool,
    /// The format; `None`: recognized from the content.
    pub from: Option<&'static Format>,
}

/// A history that was read from a file, and the assumptions about it.
#[derive(Clone, Debug)]
pub struct Imported {
    /// The history in the form that the model expects.
    pub history: History,
    /// The format of the file.
    pub format: &'static Format,
    /// The initial value of all objects; `Nil`: the initial value of the model.
    pub initial: Value,
    /// All decisions that the file does not determine.
    pub assumed: Vec<Assumption>,
}

impl Imported {
    /// Whether the history has a real-time order, so that an operation that completes before
    /// another begins precedes it. Otherwise only the order within each process is known.
    pub fn has_times(&self) -> bool {
        !self.assumed.iter().any(Assumption::excludes_real_time)
    }

    /// Allows for errors of the clocks that timed the operations. Each operation may have begun up
    /// to `error_ns` earlier and ended up to `error_ns` later. Operations of one client can then
    /// overlap, too; `wrack check --clock-error` keeps their order.
    ///
    /// Errors: some events have no time.
    ///
    /// ```
    /// use wrack_importers::{Reading, read};
    ///
    /// let text = r#"{"process":0,"f":"write","value":1,"call":0,"return":5}
    ///               {"process":1,"f":"read","value":null,"call":7,"return":9}"#;
    /// let reading = Reading { model: "register", ..Reading::default() };
    /// let mut imported = read("ops.json", text.as_bytes(), &reading).unwrap();
    /// assert!(imported.history.operations[0].precedes(&imported.history.operations[1]));
    /// imported.allow_clock_error(2).unwrap();
    /// assert!(!imported.history.operations[0].precedes(&imported.history.operations[1]));
    /// ```
    pub fn allow_clock_error(&mut self, error_ns: u64) -> Result<(), String> {
        self.assume_clock_error(error_ns)?;
        order::by_time(&mut self.history, error_ns);
        Ok(())
    }

    /// States the error of the clocks, for a check that allows for it. The times stay as recorded.
    ///
    /// Errors: some events have no time.
    pub fn assume_clock_error(&mut self, error_ns: u64) -> Result<(), String> {
        if self.assumed.iter().any(|said| said.name == "times") {
            return Err("some events have no time, so a clock error cannot be applied".into());
        }
        self.assumed.retain(|said| said.name != "clocks");
        let error = duration::format(error_ns);
        let words = format!(
            "clocks may be wrong by {error}: each operation may have begun {error} earlier and ended {error} \
             later; the order within each client is certain"
        );
        self.assumed.push(Assumption { name: "clocks", value: error.as_str().into(), words });
        Ok(())
    }
}

impl From<Imported> for Recording {
    fn from(Imported { history, initial, assumed, .. }: Imported) -> Self {
        Self { history, initial, assumed }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The content of the file is invalid.
    #[error("{path}:{line}:{column}: {reason}{}", Suggested(suggestion.as_deref()))]
    Malformed {
        path: String,
        /// From 1; in a compressed file, the line of the decompressed text.
        line: u64,
        /// From 1, in bytes.
        column: u64,
        reason: String,
        /// How to correct it.
        suggestion: Option<String>,
    },
    /// An error of the operating system.
    #[error("cannot read {path}: {error}")]
    Io {
        path: String,
        #[source]
        error: io::Error,
    },
}

struct Suggested<'a>(Option<&'a str>);

impl fmt::Display for Suggested<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.map_or(Ok(()), |suggestion| write!(f, ": {suggestion}"))
    }
}

/// An [`ImportError`] without the name of the file.
#[derive(Debug)]
enum Stop {
    Malformed { place: Place, reason: String, suggestion: Option<String>, is_missing: bool },
    Io(io::Error),
}

impl Stop {
    fn at(place: Place, reason: impl Into<String>) -> Self {
        Self::Malformed { place, reason: reason.into(), suggestion: None, is_missing: false }
    }

    /// An operation lacks something, which a field without a meaning may contain.
    fn missing(place: Place, reason: impl Into<String>) -> Self {
        Self::Malformed { place, reason: reason.into(), suggestion: None, is_missing: true }
    }

    fn suggest(self, what: impl Into<String>) -> Self {
        match self {
            Self::Malformed { place, reason, is_missing, .. } => {
                Self::Malformed { place, reason, suggestion: Some(what.into()), is_missing }
            }
            io => io,
        }
    }

    fn in_file(self, path: &str) -> ImportError {
        let path = path.to_owned();
        match self {
            Self::Malformed { place: Place { line, column, .. }, reason, suggestion, .. } => {
                let (column, reason) = (column.into(), plain(&reason));
                let suggestion = suggestion.as_deref().map(plain);
                ImportError::Malformed { path, line, column, reason, suggestion }
            }
            Self::Io(error) => ImportError::Io { path, error },
        }
    }
}

/// Masks secrets. Replaces control characters, which could change the state of a terminal. A long text quotes a long
/// part of the file, and loses its middle.
fn plain(text: &str) -> String {
    const KEPT: usize = 200;
    let text = &Redactor::default().mask(text);
    let steers = |c: char| c.is_control() && c != '\t';
    let start = text.char_indices().nth(KEPT).map_or(text.len(), |(at, _)| at);
    let end = text.char_indices().nth_back(KEPT).map_or(0, |(at, _)| at);
    let text = if start < end { &format!("{}…{}", &text[..start], &text[end..]) } else { text };
    text.replace(steers, "\u{fffd}")
}

/// The start of a text that a sentence quotes, without its secrets.
fn cut(text: &str) -> String {
    const CHARS_MAX: usize = 60;
    clip(&Redactor::default().mask(text), CHARS_MAX)
}

/// The first of many names, for a sentence.
fn some_of(names: &[impl AsRef<str>]) -> String {
    const NAMES_MAX: usize = 12;
    short_list(names.iter().map(|name| cut(name.as_ref())), NAMES_MAX)
}

/// An assumption whose value is one word.
fn assume(name: &'static str, value: &str, words: impl Into<String>) -> Assumption {
    Assumption { name, value: value.into(), words: words.into() }
}

impl From<CodecError> for Stop {
    fn from(error: CodecError) -> Self {
        match error {
            CodecError::Malformed { line, column, message } => {
                Self::at(Place { line, column: small(column), ..Place::START }, message)
            }
            CodecError::EndsMidLine { line, column } => Self::at(
                Place { line, column: small(column), ..Place::START },
                "the history is truncated within a line",
            ),
            CodecError::Io(error) => Self::Io(error),
        }
    }
}

/// Reads a recorded history.
///
/// Shape: `path` is used only in errors. Compression and format are recognized from the content.
/// Operations are in the order of their invocation; an operation without a completion is `info`.
/// Bounds: the text of an operation has at most 16 MiB and 128 nested brackets. A file has at most
/// 1,000 different fields, 8 million operations and 4 GiB of text.
/// Errors: [`ImportError::Malformed`] with the position of the first mistake.
///
/// ```
/// use wrack_importers::{Reading, read};
///
/// let text = "{:process 0 :type :invoke :f :write :value 1}
///             {:process 0 :type :ok     :f :write :value 1}";
/// let reading = Reading { model: "register", ..Reading::default() };
/// let imported = read("history.edn", text.as_bytes(), &reading).unwrap();
/// assert_eq!(imported.format.name, "jepsen-edn");
/// assert_eq!(imported.history.operations[0].function, "write");
/// ```
pub fn read(
    path: &str,
    from: impl BufRead,
    reading: &Reading<'_>,
) -> Result<Imported, ImportError> {
    Recorded::of_file(path, from, reading)?.imported(reading)
}

/// Reads one value in JSON or EDN, such as the argument of `--initial`. `name` is the source of the
/// text in errors. Maps become lists of pairs sorted by key.
///
/// ```
/// use wrack_importers::value;
///
/// assert_eq!(value("--initial", "{:y 0 :x 1}").unwrap().to_string(), r#"[["x", 1], ["y", 0]]"#);
/// assert_eq!(value("--initial", r#"{"x": 1}"#).unwrap().to_string(), r#"[["x", 1]]"#);
/// assert!(value("--initial", "1.5").is_err());
/// ```
pub fn value(name: &str, text: &str) -> Result<Value, ImportError> {
    parse_value(text).map_err(|stop| stop.in_file(name))
}

/// Reads one value. Errors do not contain the source yet.
fn parse_value(text: &str) -> Result<Value, Stop> {
    if let Ok(jepsen_json::Foreign(value)) = serde_json::from_str(text) {
        return Ok(value);
    }
    let form = forms::Form { place: Place::START, text };
    let mut reader = edn::Reader::new(form);
    let value = reader.value()?;
    match reader.is_done() {
        true => Ok(value),
        false => Err(form.wrong(reader.next_word(), "there is more text after the value")),
    }
}

/// Reads a file in the known format, or in the format that its content matches.
fn read_source(
    source: &mut Source<'_>,
    known: Option<&'static Format>,
    reading: &Reading<'_>,
    layout: &Layout,
) -> Result<(&'static Format, Part), Stop> {
    let read = |source: &mut Source<'_>| {
        let format = match known.map_or_else(|| recognise(source), Ok) {
            Err(_) if table::has_header(source.head()?, layout) => &table::FORMAT,
            format => format?,
        };
        let part = match format.read {
            Read::Plain(_) if *layout != Layout::default() => {
                let reason = format!("the format {} defines its fields and its unit", format.name);
                return Err(Stop::at(Place::START, reason).suggest("omit --field and --time-unit"));
            }
            Read::Plain(read) => Part::Plain(read(source)?),
            Read::Recorded(read) => {
                let mut recorder =
                    Recorder::with_implied(implied(reading.model)).with_layout(layout);
                read(source, &mut recorder).map_err(|stop| recorder.columns.explain(stop))?;
                recorder.end_file()?;
                Part::Recorded(recorder.into())
            }
        };
        Ok((format, part))
    };
    // Any format can find damaged compressed data. It is a mistake in the file.
    read(source).map_err(|stop| match stop {
        Stop::Io(error) => source.damage(error),
        stop => source.check_rest().err().unwrap_or(stop),
    })
}

/// The function of an operation that does not name one. If the model is not known yet, it is a
/// transaction.
fn implied(model: &str) -> Option<&'static str> {
    match model {
        "" => Some("txn"),
        model => Vocabulary::of(model).and_then(Vocabulary::implied),
    }
}

/// Interprets the recorded events for the model.
fn finish(
    mut recorder: Recorder,
    format: &'static Format,
    reading: &Reading<'_>,
) -> Result<Imported, Stop> {
    if implied(reading.model).is_none() {
        recorder.says_everything().map_err(|stop| recorder.columns.explain(stop))?;
    }
    recorder.finish();
    match reading.model {
        "log" => kafka::unfold(&mut recorder)?,
        model if model.contains("queue") => drain::unfold(&mut recorder)?,
        _ => {}
    }
    interpret(recorder, format, reading)
}

fn recognise(source: &mut Source<'_>) -> Result<&'static Format, Stop> {
    source.check_packed()?;
    let head = source.head()?;
    let found = ALL.iter().find(|format| (format.recognises)(head)).copied();
    found.ok_or_else(|| {
        let names = ALL.iter().map(|format| format.name).collect::<Vec<_>>().join(", ");
        let name = format!("set it with --from: {names}");
        let line = head.split(|byte| *byte == b'\n').find(|line| !line.trim_ascii().is_empty());
        let Some(line) = line else {
            let reason = "the file is empty, so its format cannot be recognised";
            return Stop::at(Place::START, reason).suggest(name);
        };
        let line = Redactor::default().mask(String::from_utf8_lossy(line).trim());
        let line: String = line.chars().take(SHOWN_MAX).collect();
        let reason = format!("unknown file format: the file starts with \"{line}\"");
        let is_row = line.contains([',', ';', '\t']);
        let or = if is_row { "; --field MEANING=NAME names the columns of a table" } else { "" };
        Stop::at(Place::START, reason)
            .suggest(format!("{name}{or}; `wrack explain history` describes how to write one"))
    })
}

/// Largest number of characters of a line in an error.
const SHOWN_MAX: usize = 40;

fn contains(head: &[u8], part: &str) -> bool {
    memchr::memmem::find(head, part.as_bytes()).is_some()
}

#[cfg(test)]
mod notation_tests;
#[cfg(test)]
mod tests;
