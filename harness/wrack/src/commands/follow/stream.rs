//! Checks Wrack's own format event by event, in memory that does not grow with the history.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Read};

use serde_json::json;
use wrack_checkers::blind_writes::is_blind_write;
use wrack_checkers::online::{Online, online};
use wrack_history::codec::{CodecError, Completion, Event, Reader};
use wrack_history::history::Counts;
use wrack_history::text::Plain;
use wrack_history::{Anomaly, Operation, Settings, SmolStr, Value, Verdict};
use wrack_plain_text::document::Line;
use wrack_plain_text::headline::Headline;
use wrack_plain_text::summary;
use wrack_recorded_history::Asked;
use wrack_recorded_history::secrets::Masker;
use wrack_runner::Catalogue;
use wrack_sequential::Specification;

use super::NO_END;
use super::input::Input;
use wrack_plain_text::text::{name_of, names_of};

use crate::cli::{self, Format};
use crate::commands::check::{asked, model};
use crate::exit::Failure;
use crate::output::{print, show};

/// Number of events between two measurements of the operations that the checkers hold.
const LOOK_EVERY: u64 = 1_024;

/// Starts to read Wrack's own format as a check of the whole history does.
pub fn reader(from: impl Read) -> Result<Reader<impl BufRead>, CodecError> {
    Reader::new(BufReader::new(Plain::new(from))).map(Reader::going_on)
}

struct Judge {
    code: &'static str,
    checker: Box<dyn Online + Send>,
}

/// The state of the check after the events read so far.
#[derive(Default)]
pub struct Stream {
    judges: Vec<Judge>,
    model: String,
    masker: Masker,
    /// The masked operations in flight, each with its true key.
    open: BTreeMap<u64, (SmolStr, Operation)>,
    counts: Counts,
    events: u64,
    held_max: usize,
    anomaly: Option<Anomaly>,
    finished: bool,
    has_results: bool,
    last_ns: u64,
    /// The process of the first operation, and those that ended `info` if LOG is judged.
    first_process: Option<u32>,
    retired: BTreeSet<u32>,
    /// Why the events cannot be judged as they stand.
    obstacle: Option<String>,
}

impl Stream {
    /// One online checker per requested guarantee; `None` if they need the whole history. The
    /// default is LOG for the model `log`, else LIN.
    pub fn of(designs: &Catalogue, options: &cli::Check) -> Result<Option<Self>, Failure> {
        let (initial, mut asked) = asked(designs, options)?;
        let model = model(options)?.0;
        let mut initial = initial.unwrap_or_default();
        let mut masker = Masker::default();
        masker.value("", &mut initial);
        if asked.is_empty() {
            let code = if model == "log" { "LOG" } else { "LIN" };
            let guarantee = wrack_checkers::by_code(code).expect("it is in the catalogue");
            asked.push((guarantee, Settings::default()));
        }
        let judge = |(guarantee, settings): &Asked| {
            let code = guarantee.info.code;
            Some(Judge { code, checker: online(code, model, &initial, settings)? })
        };
        let judges: Option<Vec<Judge>> = asked.iter().map(judge).collect();
        let stream = judges.map(|judges| Self {
            judges,
            model: model.to_owned(),
            masker,
            ..Self::default()
        });
        // Several session guarantees need one order of versions, and each checker has its own.
        Ok(stream.filter(|stream| stream.of_sessions() < 2))
    }

    /// The code of the guarantee that an event violated.
    pub fn violated(&self) -> Option<&str> {
        self.anomaly.as_ref().map(|anomaly| anomaly.code.as_str())
    }

    /// The number of session guarantees.
    fn of_sessions(&self) -> usize {
        self.judges.iter().filter(|judge| wrack_checkers::is_of_sessions(judge.code)).count()
    }

    /// Reads events until the end, an obstacle, or shortly after the first anomaly.
    ///
    /// Errors: a mistake in the text before the first anomaly.
    pub fn run(&mut self, input: &mut Input) -> Result<(), Failure> {
        match self.all(&RefCell::new(&mut *input)) {
            Err(CodecError::Io(error)) => Err(Failure::file(input.name(), error)),
            Err(_) if self.anomaly.is_some() => Ok(()),
            Err(CodecError::EndsMidLine { .. }) => Ok(()),
            Err(error) => Err(Failure::input(format!("{}: {error}", input.name()))),
            Ok(()) => Ok(()),
        }
    }

    fn all(&mut self, input: &RefCell<&mut Input>) -> Result<(), CodecError> {
        let mut reader = reader(Shared(input))?;
        while let Some(event) = reader.next_event()? {
            self.obstacle = self.obstacle_in(&event, reader.names_sessions());
            if self.obstacle.is_some() {
                self.anomaly = None;
                return Ok(());
            }
            // After an anomaly, an earlier time can still show that the lines are out of order.
            if self.anomaly.is_none() {
                self.take(event);
                if self.anomaly.is_some() {
                    input.borrow_mut().hurry();
                }
            }
        }
        self.finished = reader.finished();
        if self.anomaly.is_none() {
            self.look();
            self.anomaly = self.judges.iter_mut().find_map(|judge| judge.checker.finish());
        }
        Ok(())
    }

    /// What a check of the whole history would rearrange because of this event.
    fn obstacle_in(&mut self, event: &Event, names_sessions: bool) -> Option<String> {
        let at = match event {
            Event::Invoke(operation) => operation.invoke,
            Event::Complete(completion) => completion.at,
            Event::Nemesis(event) => event.at,
        };
        if at.ns < std::mem::replace(&mut self.last_ns, at.ns) {
            return Some(format!("the time goes back at event {}", at.index + 1));
        }
        let Event::Invoke(Operation { process, .. }) = event else { return None };
        let is_another = *self.first_process.get_or_insert(*process) != *process;
        if is_another && !names_sessions && self.of_sessions() > 0 {
            return Some("the operations have no `session`".to_owned());
        }
        let goes_on = self.retired.contains(process);
        goes_on.then(|| format!("process {process} continues after an info outcome"))
    }

    fn take(&mut self, event: Event) {
        self.events += 1;
        match event {
            Event::Invoke(mut operation) => {
                let key = operation.key.clone();
                self.masker.operation(&mut operation);
                self.judges.iter_mut().for_each(|judge| judge.checker.invoke(&operation));
                self.open.insert(operation.id, (key, operation));
            }
            Event::Complete(completion) => self.complete(completion),
            Event::Nemesis(_) => (),
        }
        if self.events.is_multiple_of(LOOK_EVERY) || self.anomaly.is_some() {
            self.look();
        }
    }

    fn complete(&mut self, completion: Completion) {
        let Completion { id, at, outcome, mut result, mut details } = completion;
        let (key, open) = self.open.remove(&id).expect("the reader knows it as open");
        self.masker.value(&key, &mut result);
        self.masker.details(&mut details);
        let details = details.or(open.details);
        let operation = Operation { outcome, result, complete: at, details, ..open };
        self.counts.add(outcome);
        if !self.has_results && operation.is_ok() {
            let specification =
                Specification { model: &self.model, initial: &Value::Nil, own: &[] };
            self.has_results = !is_blind_write(&operation, specification);
        }
        // Only LOG depends on processes: a new one may start anywhere in the log.
        if operation.is_info() && self.judges.iter().any(|judge| judge.code == "LOG") {
            self.retired.insert(operation.process);
        }
        self.anomaly = self.judges.iter_mut().find_map(|judge| judge.checker.complete(&operation));
    }

    fn look(&mut self) {
        let held: usize = self.judges.iter().map(|judge| judge.checker.held()).sum();
        self.held_max = self.held_max.max(held + self.open.len());
    }

    /// Prints the result, and returns its verdict.
    pub fn tell(&mut self, name: &str, format: Format) -> Result<Verdict, Failure> {
        self.counts.info += self.open.len() as u64;
        let doubts: Vec<(&str, &str)> = self
            .judges
            .iter()
            .filter_map(|judge| Some((judge.code, judge.checker.doubt()?)))
            .collect();
        let vacuous = match self.counts.ok {
            0 => Some("no operation ended ok"),
            _ if !self.has_results => Some("no operation returned a result"),
            _ => None,
        };
        let obstacle = self.obstacle.as_ref().map(|obstacle| {
            format!("{obstacle}, so only the whole history can be judged: omit --follow")
        });
        let cut = match self.anomaly {
            Some(_) => Some("the events after the first anomaly are not judged"),
            None => obstacle.as_deref().or((!self.finished).then_some(NO_END)),
        };
        let verdict = match &self.anomaly {
            Some(_) => Verdict::Invalid,
            None if doubts.is_empty() && vacuous.or(cut).is_none() => Verdict::Valid,
            None => Verdict::Unknown,
        };
        let Self { judges, counts, events, held_max, anomaly, finished, .. } = &*self;
        if format == Format::Json {
            let judgement = |judge: &Judge| {
                let verdict = match anomaly {
                    Some(anomaly) if anomaly.code == judge.code => Verdict::Invalid,
                    Some(_) => Verdict::Unknown,
                    None if judge.checker.doubt().is_some() => Verdict::Unknown,
                    None => verdict,
                };
                let reason = judge.checker.doubt().or(vacuous).or(cut);
                let reason = reason.filter(|_| verdict == Verdict::Unknown);
                json!({"code": judge.code, "verdict": verdict, "reason": reason})
            };
            let document = json!({
                "history": name,
                "verdict": verdict,
                "anomalies": anomaly.iter().collect::<Vec<_>>(),
                "operations": counts,
                "events": events,
                "held_max": held_max,
                "finished": finished,
                "judgements": judges.iter().map(judgement).collect::<Vec<_>>(),
            });
            print(format!("{document:#}\n"))?;
        } else {
            let doubt = cut.or(vacuous).or(doubts.first().map(|(_, doubt)| *doubt));
            let why = anomaly.as_ref().map(summary::finding).or(doubt.map(ToString::to_string));
            let why = why.map(|why| format!(": {why}")).unwrap_or_default();
            let first = Line::default().verbatim(name).text(": ").join(Headline::from(verdict));
            show(first.text(why).hang_at(4))?;
            if let Some(proof) = anomaly.as_ref().and_then(summary::proof) {
                show(Line::from("  proof: ").hang().text(proof))?;
            }
            let mut text = String::new();
            for (code, doubt) in doubts.iter().filter(|_| anomaly.is_none()) {
                let name = name_of(code);
                text += &format!("  {name}: {doubt}; a check of the whole history may decide it\n");
            }
            let Counts { ok, fail, info } = counts;
            let codes: Vec<_> = judges.iter().map(|judge| judge.code).collect();
            text += &format!(
                "  {events} events of {} operations ({ok} ok, {fail} failed, {info} with unknown outcome); {} checked, at \
                 most {held_max} items held in memory\n",
                counts.total(),
                names_of(&codes),
            );
            if let Some(why) = cut.filter(|_| anomaly.is_some()) {
                text += &format!("  {why}\n");
            }
            show(text)?;
        }
        Ok(verdict)
    }
}

/// The input, for a reader that holds it while the check hurries it.
struct Shared<'a, 'i>(&'a RefCell<&'i mut Input>);

impl Read for Shared<'_, '_> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        self.0.borrow_mut().read(to)
    }
}
