//! `wrack check --follow`: checks a history while it is being written.
//!
//! The verdict is that of `wrack check` on the lines so far, which is repeated as they grow. So both
//! read the same formats and cannot disagree. An anomaly ends the check early only if no later line
//! can explain it.

mod input;

use std::io::{BufRead, BufReader};
use std::path::Path;

use wrack_history::check::{Assumption, Check};
use wrack_history::codec::{CodecError, Event, Reader};
use wrack_history::text::Plain;
use wrack_history::{Moment, Verdict};
use wrack_plain_text::summary;
use wrack_runner::Catalogue;

use super::check::document::document;
use super::check::{self, check_one};
use super::now;
use super::parts::Source;
use crate::cli::{self, Format};
use crate::exit::{Exit, Failure};
use crate::output::print;
use input::Input;

/// Formats in which each operation has a line before it begins. In others, a read can stand before
/// the write that it returned.
const OF_EVENTS: [&str; 4] = ["jepsen-edn", "jepsen-json", "jepsen-log", "wrack"];

const NO_END: &str = "the history has no end event, so it may be incomplete";
const CUT_LINE: &str = "the last line is incomplete, and is not judged";
const GOES_ON: &str = "the input goes on, and its later lines are not judged";

/// Checks one history until an anomaly is certain or the history ends.
pub fn follow(designs: &Catalogue, options: &cli::Check) -> Result<Exit, Failure> {
    let [path] = options.histories.as_slice() else {
        return Err(Failure::usage(
            "--follow reads one history: name one history, or omit --follow",
        ));
    };
    // A mistake in the flags must not wait for the input.
    options.from.as_deref().map(check::format).transpose()?;
    if options.model != cli::BY_FUNCTIONS {
        check::asked(designs, options)?;
    }
    let mut input = Input::open(path)?;
    let is_own = options.from.as_deref().is_none_or(|from| from == "wrack")
        && reader(input.first_line()?).is_ok();
    Repeated { designs, options, path, is_own }.run(input)
}

/// Checks the text so far, again and again.
struct Repeated<'a> {
    designs: &'a Catalogue,
    options: &'a cli::Check,
    path: &'a Path,
    /// Whether the text is in Wrack's own format, which has an end event.
    is_own: bool,
}

/// The check of a text.
struct Checked {
    check: Check,
    /// Why the text may be only a part of the history.
    cut: Option<&'static str>,
}

impl Repeated<'_> {
    fn run(&self, mut input: Input) -> Result<Exit, Failure> {
        let (mut noted, mut cost) = (None, Default::default());
        loop {
            input.gather(cost)?;
            if input.has_ended() {
                return self.tell(self.at_end(&input)?);
            }
            let began = now();
            let note = match self.check(input.lines()) {
                Ok(checked) if self.is_own && checked.cut.is_none() => return self.tell(checked),
                Ok(Checked { check, .. }) if self.is_certain(&check) => {
                    return self.tell(Checked { check, cut: Some(GOES_ON) });
                }
                Ok(Checked { check, .. }) => {
                    summary::first_anomaly(&check.run).map(summary::finding)
                }
                Err(failure) if failure.exit == Exit::Usage => return Err(failure),
                // No later line can repair a line of Wrack's own format.
                Err(failure) if self.is_own && missing_end(input.lines()).is_err() => {
                    return Err(failure);
                }
                Err(failure) => (!input.lines().is_empty()).then_some(failure.message),
            };
            if let (Some(note), None) = (&note, &noted) {
                notice!("so far, unless later lines change it: {note}");
            }
            (noted, cost) = (note, began.elapsed());
        }
    }

    /// Checks the whole input. Its writer may be in the middle of the last line.
    fn at_end(&self, input: &Input) -> Result<Checked, Failure> {
        self.check(input.text()).or_else(|failure| {
            let is_cut = !input.text()[input.lines().len()..].trim_ascii().is_empty();
            let checked = is_cut.then(|| self.check(input.lines()).ok()).flatten();
            checked.map(|checked| Checked { cut: Some(CUT_LINE), ..checked }).ok_or(failure)
        })
    }

    fn check(&self, text: &[u8]) -> Result<Checked, Failure> {
        let end = if self.is_own { missing_end(text).unwrap_or_default() } else { None };
        let text = [text, end.as_deref().unwrap_or_default().as_bytes()].concat();
        let check = check_one(self.designs, self.options, Source::of_text(self.path, text))?;
        Ok(Checked { check, cut: end.map(|_| NO_END) })
    }

    /// Whether the check has an anomaly that no later line can explain.
    fn is_certain(&self, check: &Check) -> bool {
        let assumed = |name: &str| check.assumed.iter().find(|said| said.name == name);
        let is_of_events =
            |said: &Assumption| OF_EVENTS.iter().any(|name| said.value == (*name).into());
        assumed("format").is_some_and(is_of_events)
            && assumed("order").is_none()
            && check.run.anomalies().any(|anomaly| wrack_checkers::profile(&anomaly.code).is_final)
    }

    fn tell(&self, Checked { mut check, cut }: Checked) -> Result<Exit, Failure> {
        if let Some(why) = cut {
            let judgements = check.run.judgements.iter_mut();
            judgements.filter(|one| one.verdict == Verdict::Valid).for_each(|one| one.doubt(why));
            check.run.verdict = check.run.verdict.max(Verdict::Unknown);
            check.assumed.push(Assumption { name: "end", value: "none".into(), words: why.into() });
        }
        if self.options.format == Format::Json {
            let history = &check.run.history;
            let operations = history.operations.len();
            let ended = history.operations.iter().filter(|one| one.complete != Moment::NEVER);
            let mut document = document(&check);
            document["events"] = (operations + ended.count() + history.nemesis.len()).into();
            document["held_max"] = operations.into();
            document["finished"] = cut.is_none().into();
            print(format!("{document:#}\n"))?;
        } else {
            crate::output::show(wrack_reports::check_human(&check, false))?;
        }
        Ok(exit(check.run.verdict))
    }
}

/// Starts to read Wrack's own format as a check of the whole history does.
fn reader(text: &[u8]) -> Result<Reader<impl BufRead>, CodecError> {
    Reader::new(BufReader::new(Plain::new(text))).map(Reader::going_on)
}

/// The end event for a text in Wrack's own format; `None` if the text has one.
fn missing_end(text: &[u8]) -> Result<Option<String>, CodecError> {
    let mut reader = reader(text)?;
    let mut operations = 0_u64;
    while let Some(event) = reader.next_event()? {
        operations += u64::from(matches!(event, Event::Invoke(_)));
    }
    let end = || format!("\n{{\"event\":\"end\",\"operations\":{operations}}}\n");
    Ok((!reader.finished()).then(end))
}

fn exit(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::Valid => Exit::AsExpected,
        Verdict::Unknown => Exit::Unknown,
        Verdict::Invalid => Exit::NotAsExpected,
    }
}
