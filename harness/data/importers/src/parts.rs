//! Reads a history from several files, and merges their events by time.

use std::io::BufRead;

use wrack_history::history::History;

use super::interpret::first_assumptions;
use super::merge::{self, File};
use super::recorder::Recorder;
use super::source::{Place, Source};
use super::{
    Assumption, Format, ImportError, Imported, Layout, Plain, Reading, Stop, finish, guess,
    read_source,
};

/// Reads a history that was recorded in several files, such as one per client.
///
/// Shape: `parts` are files with their paths, in any order. Their events are merged by time. `path`
/// names the whole history in errors that concern no single part.
/// Errors: those of [`read`](super::read), and a part without times.
pub fn read_parts<R: BufRead>(
    path: &str,
    parts: impl IntoIterator<Item = (String, R)>,
    reading: &Reading<'_>,
) -> Result<Imported, ImportError> {
    Recorded::of_parts(path, parts, reading)?.imported(reading)
}

/// A history as recorded. The model that interprets it can be derived from it first.
///
/// ```
/// use wrack_importers::{Reading, Recorded};
///
/// let text = "{:process 0 :type :invoke :f :write :value 1}
///             {:process 0 :type :ok     :f :write :value 1}";
/// let recorded = Recorded::of_file("history.edn", text.as_bytes(), &Reading::default()).unwrap();
/// let model = recorded.model().unwrap();
/// assert_eq!(model, "register");
/// let imported = recorded.imported(&Reading { model, ..Reading::default() }).unwrap();
/// assert_eq!(imported.history.operations.len(), 1);
/// ```
pub struct Recorded {
    path: String,
    /// The paths of the files. [`Place`] refers to them by index.
    names: Vec<String>,
    format: &'static Format,
    part: Part,
}

impl Recorded {
    /// Reads one file. `reading` does not need to name a model.
    ///
    /// Errors: as [`read`](super::read).
    pub fn of_file(
        path: &str,
        from: impl BufRead,
        reading: &Reading<'_>,
    ) -> Result<Self, ImportError> {
        Self::of_file_as(path, from, reading, &Layout::default())
    }

    /// Reads one file whose fields or unit of times the user states.
    ///
    /// Errors: as [`read`](super::read).
    pub fn of_file_as(
        path: &str,
        mut from: impl BufRead,
        reading: &Reading<'_>,
        layout: &Layout,
    ) -> Result<Self, ImportError> {
        let read = |from| read_source(&mut Source::open(from)?, reading.from, reading, layout);
        let (format, part) = read(&mut from).map_err(|stop| stop.in_file(path))?;
        Ok(Self { path: path.to_owned(), names: vec![path.to_owned()], format, part })
    }

    /// Reads several files of one history. `reading` does not need to name a model.
    ///
    /// Errors: as [`read_parts`].
    pub fn of_parts<R: BufRead>(
        path: &str,
        parts: impl IntoIterator<Item = (String, R)>,
        reading: &Reading<'_>,
    ) -> Result<Self, ImportError> {
        Self::of_parts_as(path, parts, reading, &Layout::default())
    }

    /// Reads several files whose fields or unit of times the user states.
    ///
    /// Errors: as [`read_parts`].
    pub fn of_parts_as<R: BufRead>(
        path: &str,
        parts: impl IntoIterator<Item = (String, R)>,
        reading: &Reading<'_>,
        layout: &Layout,
    ) -> Result<Self, ImportError> {
        let mut parts: Vec<(String, R)> = parts.into_iter().collect();
        parts.sort_by(|(one, _), (other, _)| one.cmp(other));
        let (mut names, mut files) = (Vec::new(), Vec::new());
        for (number, (name, mut part)) in (0..).zip(parts) {
            let file = read_part((&mut part, number), reading, layout);
            files.extend(file.map_err(|stop| stop.in_file(&name))?);
            names.push(name);
        }
        if files.is_empty() {
            let reason =
                if names.is_empty() { "the history has no files" } else { "all files are empty" };
            return Err(Stop::at(Place::START, reason).in_file(path));
        }
        let File { format, part, .. } = merge::all(files).map_err(|(number, reason)| {
            Stop::at(Place::START, reason).in_file(&names[number as usize])
        })?;
        Ok(Self { path: path.to_owned(), names, format, part })
    }

    /// Derives the model from the functions of the operations.
    ///
    /// Errors: the functions match no model.
    pub fn model(&self) -> Result<&'static str, ImportError> {
        let of_format = (self.format.name == super::etcd::FORMAT.name).then_some("etcd");
        of_format.or_else(|| guess::model(&self.part.history().operations)).ok_or_else(|| {
            let reason = "cannot derive the model of this history from its functions";
            Stop::at(Place::START, reason).suggest("set it with --model").in_file(&self.path)
        })
    }

    /// Whether a built-in model has all functions of the history.
    pub fn fits(&self, model: &str) -> bool {
        guess::fits(model, &self.part.history().operations)
    }

    /// Whether an operation has a function of this name.
    pub fn has_function(&self, name: &str) -> bool {
        self.part.history().operations.iter().any(|operation| operation.function == name)
    }

    /// Accepts reads of registers that return lists of concurrent values.
    pub fn allow_siblings(&mut self) {
        if let Part::Recorded(recorder) = &mut self.part {
            recorder.has_siblings = true;
        }
    }

    /// Interprets the history for the model that `reading` names.
    ///
    /// Errors: as [`read`](super::read).
    pub fn imported(self, reading: &Reading<'_>) -> Result<Imported, ImportError> {
        let Self { path, names, format, part } = self;
        let mut imported = part.imported(format, reading).map_err(|stop| match &stop {
            Stop::Malformed { place, .. } => {
                let name = names.get(place.file as usize).unwrap_or(&path).to_owned();
                stop.in_file(&name)
            }
            Stop::Io(_) => stop.in_file(&path),
        })?;
        if names.len() > 1 {
            let words = format!(
                "{} files are merged by time, as if they had the same clock: --clock-error sets how far \
                 each clock may be wrong",
                names.len()
            );
            imported.assumed.push(Assumption { name: "clocks", value: "one".into(), words });
            let words =
                "if the files differ in format or time unit, only one of each is shown here";
            imported.assumed.push(super::assume("parts", "merged", words));
        }
        Ok(imported)
    }
}

/// The content of one file, which can be one of several.
pub(super) enum Part {
    Plain(Plain),
    Recorded(Box<Recorder>),
}

impl Part {
    pub fn history(&self) -> &History {
        match self {
            Self::Plain(plain) => &plain.history,
            Self::Recorded(recorder) => &recorder.history,
        }
    }

    /// Interprets the history for the model that `reading` names.
    pub fn imported(
        self,
        format: &'static Format,
        reading: &Reading<'_>,
    ) -> Result<Imported, Stop> {
        match self {
            Self::Plain(Plain { history, assumed: more }) => {
                let initial = reading.initial.clone().unwrap_or_default();
                let mut assumed = first_assumptions(format, reading.model, &initial);
                assumed.extend(more);
                Ok(Imported { history, format, initial, assumed })
            }
            Self::Recorded(recorder) => finish(*recorder, format, reading),
        }
    }
}

/// Reads one file of several; `None` if it is empty, as that of a client without operations is.
fn read_part(
    (from, number): (&mut dyn BufRead, u32),
    reading: &Reading<'_>,
    layout: &Layout,
) -> Result<Option<File>, Stop> {
    let mut source = Source::open(from)?;
    source.number(number);
    if source.head()?.trim_ascii().is_empty() {
        return Ok(None);
    }
    let (format, part) = read_source(&mut source, reading.from, reading, layout)?;
    has_times(&part, format)?;
    Ok(Some(File { number, format, part }))
}

/// Errors: the file has no times, so its events cannot be merged with those of other files.
fn has_times(part: &Part, format: &Format) -> Result<(), Stop> {
    let Part::Recorded(recorder) = part else { return Ok(()) };
    if recorder.sessions_only {
        let reason = format!("a history in the format {} must be a single file", format.name);
        return Err(Stop::at(Place::START, reason).suggest("check the files one by one"));
    }
    if recorder.untimed > 0 {
        let reason = "files are merged by time, but this file has events without a time";
        return Err(Stop::at(Place::START, reason)
            .suggest("give each event a time, or record a single file"));
    }
    Ok(())
}
