//! Reads a history from several files, and merges their events by time.

use std::io::BufRead;

use super::recorder::Recorder;
use super::source::{Place, Source};
use super::{
    Assumption, Format, ImportError, Imported, Layout, Plain, Read, Reading, Stop, finish, guess,
    order, plain_imported, read_source,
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
        let (mut names, mut whole) = (Vec::<String>::new(), None::<(&'static Format, Part)>);
        for (number, (name, mut part)) in (0..).zip(parts) {
            let known = whole.as_ref().map(|(format, _)| *format);
            let read = read_part((&mut part, number), known, reading, layout);
            let read = read.and_then(|(format, mut part)| {
                has_times(&part, format)?;
                if let (Some((_, Part::Recorded(all))), Part::Recorded(more)) =
                    (&mut whole, &mut part)
                {
                    all.align(more).map_err(|reason| Stop::at(Place::START, reason))?;
                }
                Ok((format, part))
            });
            let (format, part) = read.map_err(|stop| stop.in_file(&name))?;
            whole = Some(match whole {
                None => (format, part),
                Some((first, all)) => {
                    let all = all.join(part).ok_or_else(|| {
                        let reason = format!(
                            "this file has the format {}, but the others have the format {}",
                            format.name, first.name
                        );
                        Stop::at(Place::START, reason).in_file(&name)
                    })?;
                    (first, all)
                }
            });
            names.push(name);
        }
        let nothing = || Stop::at(Place::START, "the history has no files");
        let (format, mut part) = whole.ok_or_else(|| nothing().in_file(path))?;
        if let Part::Plain(plain) = &mut part
            && names.len() > 1
        {
            order::by_time(&mut plain.history, 0);
        }
        Ok(Self { path: path.to_owned(), names, format, part })
    }

    /// Derives the model from the functions of the operations.
    ///
    /// Errors: the functions match no model.
    pub fn model(&self) -> Result<&'static str, ImportError> {
        let operations = match &self.part {
            Part::Plain(plain) => &plain.history.operations,
            Part::Recorded(recorder) => &recorder.history.operations,
        };
        let of_format = (self.format.name == super::etcd::FORMAT.name).then_some("etcd");
        of_format.or_else(|| guess::model(operations)).ok_or_else(|| {
            let reason = "cannot derive the model of this history from its functions";
            Stop::at(Place::START, reason).suggest("set it with --model").in_file(&self.path)
        })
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
                "{} files are merged by time, as if they had the same clock: --clock-error sets the largest \
                 difference between their clocks",
                names.len()
            );
            imported.assumed.push(Assumption { name: "clocks", value: "one".into(), words });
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
    /// Combines both; `None` if only one of the formats defines the meaning of its values.
    fn join(self, other: Self) -> Option<Self> {
        match (self, other) {
            (Self::Plain(mut all), Self::Plain(more)) => {
                order::join(&mut all.history, more.history);
                let mut more = more.assumed;
                more.retain(|said| all.assumed.iter().all(|known| known.name != said.name));
                all.assumed.extend(more);
                Some(Self::Plain(all))
            }
            (Self::Recorded(mut all), Self::Recorded(more)) => {
                all.join(*more);
                Some(Self::Recorded(all))
            }
            _ => None,
        }
    }

    /// Interprets the history for the model that `reading` names.
    pub fn imported(
        self,
        format: &'static Format,
        reading: &Reading<'_>,
    ) -> Result<Imported, Stop> {
        match self {
            Self::Plain(plain) => Ok(plain_imported(plain, format, reading)),
            Self::Recorded(recorder) => finish(*recorder, format, reading),
        }
    }
}

/// Reads one file of several.
fn read_part(
    (from, number): (&mut dyn BufRead, u32),
    known: Option<&'static Format>,
    reading: &Reading<'_>,
    layout: &Layout,
) -> Result<(&'static Format, Part), Stop> {
    let mut source = Source::open(from)?;
    source.number(number);
    // The file of a client without operations is empty.
    let is_empty = source.head()?.is_empty();
    let format = reading.from.or(known.filter(|_| is_empty));
    match format.filter(|format| is_empty && matches!(format.read, Read::Plain(_))) {
        Some(format) => Ok((format, Part::Plain(Plain::default()))),
        None => read_source(&mut source, format, reading, layout),
    }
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
