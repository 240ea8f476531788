//! `wrack check --follow`: checks a history while it is being written.
//!
//! As long as the text is kept, the verdict is that of `wrack check` on the lines so far, which is
//! repeated as they grow. So both read the same formats and cannot disagree. Wrack's own format is
//! first checked event by event ([`stream`]), which needs no text and so allows any length.

mod input;
mod stream;

use std::path::Path;

use wrack_history::check::{Assumption, Check};
use wrack_history::codec::Event;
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
use stream::Stream;

/// The longest text that is checked as a whole.
const TEXT_BYTES_MAX: usize = 512 << 20;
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
    let is_named = options.model != cli::BY_FUNCTIONS;
    let stream = if is_named { Stream::of(designs, options)? } else { None };
    let mut input = Input::open(path)?;
    let is_own = options.from.as_deref().is_none_or(|from| from == "wrack")
        && stream::reader(input.first_line()?).is_ok();
    let mut stream = stream.filter(|_| is_own);
    if let Some(stream) = &mut stream {
        stream.run(&mut input)?;
        if !input.is_kept() {
            return stream.tell(&path.display().to_string(), options.format).map(exit);
        }
    }
    Repeated { designs, options, path, is_own, stream }.run(input)
}

/// Checks the text so far, again and again.
struct Repeated<'a> {
    designs: &'a Catalogue,
    options: &'a cli::Check,
    path: &'a Path,
    /// Whether the text is in Wrack's own format, which has an end event.
    is_own: bool,
    /// The check event by event, if the text had one.
    stream: Option<Stream>,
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
        while input.gather(cost, TEXT_BYTES_MAX)? {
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
                Err(failure) => (!input.lines().is_empty()).then_some(failure.message),
            };
            if let (Some(note), None) = (&note, &noted) {
                notice!("so far, unless later lines change it: {note}");
            }
            (noted, cost) = (note, began.elapsed());
        }
        Err(Failure::input(format!(
            "{}: --follow keeps at most {} MiB of this history: check it without --follow",
            self.path.display(),
            TEXT_BYTES_MAX >> 20
        )))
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
        let end = self.is_own.then(|| missing_end(text)).flatten();
        let text = [text, end.as_deref().unwrap_or_default().as_bytes()].concat();
        let check = check_one(self.designs, self.options, Source::of_text(self.path, text.into()))?;
        Ok(Checked { check, cut: end.map(|_| NO_END) })
    }

    /// Whether the check has an anomaly that no later line can explain.
    fn is_certain(&self, check: &Check) -> bool {
        let assumed = |name: &str| check.assumed.iter().find(|said| said.name == name);
        let is_of_events =
            |said: &Assumption| OF_EVENTS.iter().any(|name| said.value == (*name).into());
        let streamed = self.stream.as_ref().and_then(Stream::violated);
        let is_for_good =
            |code: &str| wrack_checkers::profile(code).is_final || streamed == Some(code);
        assumed("format").is_some_and(is_of_events)
            && assumed("order").is_none()
            && check.run.anomalies().any(|anomaly| is_for_good(&anomaly.code))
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

/// The end event for a text in Wrack's own format, if it is correct except that it has none.
fn missing_end(text: &[u8]) -> Option<String> {
    let (mut reader, mut operations) = (stream::reader(text).ok()?, 0_u64);
    while let Some(event) = reader.next_event().ok()? {
        operations += u64::from(matches!(event, Event::Invoke(_)));
    }
    (!reader.finished()).then(|| format!("\n{{\"event\":\"end\",\"operations\":{operations}}}\n"))
}

fn exit(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::Valid => Exit::AsExpected,
        Verdict::Unknown => Exit::Unknown,
        Verdict::Invalid => Exit::NotAsExpected,
    }
}
