//! The console log of a Jepsen run, with one event per line, and its `history.txt`, which contains
//! only the events.
//!
//! ```text
//! INFO  jepsen.util - 4  :invoke  :cas  [3 0]
//! 2026-05-02 10:00:00,012{GMT} INFO [jepsen worker 4] jepsen.util: 4  :info  :cas  :timed-out
//! 4  :invoke  :cas  [3 0]
//! ```
//! A line is an event if a process follows `jepsen.util`, or if it starts with a process and a
//! type. A function and a value in EDN must follow. The rest is the error: free text, which can continue
//! on the next lines. If the value of a `:fail` or `:info` is a keyword, it is the error. Other lines are
//! not used. The lines give the order of the events, and their timestamps only give durations. In these
//! logs, a failed cas observed another value.
//! Source: <https://github.com/jepsen-io/jepsen>, `jepsen.util/log-op` and `op->str`.

mod skipped;
mod timeline;

use std::borrow::Cow;
use std::sync::LazyLock;

use memchr::memmem::Finder;
use skipped::SkippedLines;
use timeline::Timeline;
use wrack_history::value::Value;

use super::clock::{self, Written};
use super::edn::Reader;
use super::event::{Event, Kind, Subject};
use super::forms::{Form, utf8};
use super::recorder::Recorder;
use super::source::{Place, Source, small};
use super::{FailedCas, Format, Read, Stop, contains, jepsen_edn};

const LOGGER: &str = "jepsen.util";

pub const FORMAT: Format = Format {
    name: "jepsen-log",
    doc: "The console log of a Jepsen run: lines with `jepsen.util`, process, type, function and value; or its \
          history.txt, which contains only the events.",
    recognises,
    read: Read::Recorded(read),
    failed_cas: Some(FailedCas::Observed),
    initial: Value::Nil,
};

/// A log can start with many lines that are not events.
fn recognises(head: &[u8]) -> bool {
    let has_name = contains(head, "jepsen.");
    head.split(|byte| *byte == b'\n').any(|line| {
        let of_jepsen = has_name && contains(line, "jepsen.") && contains(line, "INFO");
        let event = || std::str::from_utf8(line).is_ok_and(|line| event_of(line).is_some());
        of_jepsen || event()
    })
}

fn read(source: &mut Source<'_>, recorder: &mut Recorder) -> Result<(), Stop> {
    recorder.line = Some(line);
    let (mut text, mut events, mut is_blank) = (Vec::new(), 0_u64, true);
    let mut timeline = Timeline::default();
    let mut skipped = SkippedLines::default();
    let mut is_console_log = false;
    let mut is_in_error = false;
    while let Some(place) = source.line(&mut text)? {
        is_blank &= text.trim_ascii().is_empty();
        without_colours(&mut text);
        let lossy = String::from_utf8_lossy(&text);
        if is_in_error && continues_error(&lossy) {
            skipped.add_error_text(&lossy, place)?;
            continue;
        }
        let line = match &lossy {
            Cow::Owned(line) if event_of(line).is_some() => utf8(&text, place)?,
            line => line,
        };
        is_in_error = false;
        if let Some(event) = event(Form { place, text: line })? {
            events += 1;
            let (fields, is_logged) = said(line);
            is_console_log |= is_logged;
            // Jepsen writes the error as the fifth of its tab-separated fields.
            is_in_error = fields.matches('\t').count() >= 4;
            timeline.add(place, event, recorder)?;
        } else if !line.trim_ascii().is_empty() {
            skipped.add(line, place, recorder)?;
        }
    }
    timeline.finish(recorder)?;
    skipped.finish(is_console_log, recorder)?;
    match events == 0 && !is_blank {
        true => Err(Stop::at(Place::START, "this file contains no event of Jepsen")
            .suggest("write an event as a line such as 0  :invoke  :write  1")),
        false => Ok(()),
    }
}

/// Whether a line after an error is more of its text. An event is not, even a damaged one, and neither is the next log message.
fn continues_error(line: &str) -> bool {
    let has_fields = line.trim_start().contains("\t:");
    let function = event_of(line).and_then(|event| event.split_whitespace().nth(2));
    !(is_message(line) || has_fields || function.is_some_and(|function| function.starts_with(':')))
}

/// Whether a line starts like a log message.
fn is_message(line: &str) -> bool {
    const LEVELS: [&str; 4] = ["DEBUG", "INFO", "WARN", "ERROR"];
    clock::date(line).is_some() || LEVELS.iter().any(|level| line.starts_with(level))
}

/// Removes the color codes of terminals.
fn without_colours(line: &mut Vec<u8>) {
    while let Some(start) = memchr::memchr(0x1b, line) {
        let length = line[start..].iter().position(u8::is_ascii_alphabetic);
        line.drain(start..length.map_or(line.len(), |length| start + length + 1));
    }
}

/// Writes an invocation in this format.
fn line(process: u32, function: &str, value: &Value) -> String {
    format!("{process}\t:invoke\t:{function}\t{}", jepsen_edn::written(value))
}

/// The text after Jepsen's logger name, and whether the line contains that name.
fn said(line: &str) -> (&str, bool) {
    static FINDER: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new(LOGGER));
    // In history.txt, the name can only be part of a value or an error.
    let is_bare = line.split_whitespace().nth(1).is_some_and(is_type);
    let found = if is_bare { None } else { FINDER.find(line.as_bytes()) };
    let behind = found.map(|at| &line[at + LOGGER.len()..]);
    (behind.unwrap_or(line).trim_start_matches([' ', '\t', '-', ':']), behind.is_some())
}

/// The event in a line, from its process on.
fn event_of(line: &str) -> Option<&str> {
    let (text, is_logged) = said(line);
    let mut words = text.split_whitespace();
    let is_process =
        words.next().is_some_and(|word| word == "nemesis" || word.parse::<i64>().is_ok());
    (is_process && (is_logged || words.next().is_some_and(is_type))).then_some(text)
}

fn is_type(word: &str) -> bool {
    word.strip_prefix(':').and_then(Kind::by_name).is_some()
}

/// Errors: the line has a type and a function like an event, but no valid process.
fn is_no_event(line: Form<'_>) -> Result<(), Stop> {
    let (text, _) = said(line.text);
    let words: Vec<&str> = text.split_whitespace().take(3).collect();
    match words.as_slice() {
        [process, kind, function] if is_type(kind) && function.starts_with(':') => {
            let at = line.text.len() - text.len();
            let reason = format!("{process} is not a process: use a number or nemesis");
            Err(line.wrong(at, reason))
        }
        _ => Ok(()),
    }
}

/// The event of a line, if it contains one.
fn event(line: Form<'_>) -> Result<Option<Event>, Stop> {
    let Some(text) = event_of(line.text) else {
        return is_no_event(line).map(|()| None);
    };
    let place = Place { column: small(line.text.len() - text.len() + 1), ..line.place };
    let text = text.trim_end_matches(['\r', '\n']);
    let mut reader = Reader::new(Form { place, text });
    let subject = jepsen_edn::read_subject(&mut reader)?;
    let kind = jepsen_edn::read_kind(&mut reader)?;
    let (function, mistake) = jepsen_edn::read_function(&mut reader)?;
    let time = clock::date(line.text).map(Written::Ns);
    let mut event = Event { subject, kind, function, time, ..Event::default() };
    if event.subject == Subject::Nemesis {
        return Ok(Some(event));
    }
    mistake.map_or(Ok(()), Err)?;
    let at = reader.next_word();
    event.value = reader.value()?;
    let error = text[at..].split_once('\t').map(|(_, error)| error.trim()).unwrap_or_default();
    let rest = text[reader.next_word()..].trim();
    // The EDN reader skips commas and comments, with which an error can start.
    if !error.is_empty() && (error == rest || error.starts_with([',', ';'])) {
        event.error = Some(error.into());
    } else if !rest.is_empty() && matches!(event.kind, Kind::Fail | Kind::Info) {
        event.error = Some(rest.into());
    } else if !reader.is_done() {
        event.error = Some(reader.skipped()?.into());
    } else if matches!(event.kind, Kind::Fail | Kind::Info) && text[at..].starts_with(':') {
        let keyword = Reader::new(Form { place, text: &text[at..] }).skipped()?;
        (event.value, event.error) = (Value::Nil, Some(keyword.into()));
    }
    Ok(Some(event))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused, unused};
    use super::super::{Reading, read};

    #[test]
    fn lines_with_a_process_are_events_and_others_are_not() {
        check(
            "cas-register",
            "INFO  jepsen.core - nemesis done\n\
             INFO  jepsen.util - 0\t:invoke\t:write\t1\n\
             INFO  jepsen.util - Run complete, writing\n\
             INFO  jepsen.util - nemesis\t:info\t:sample\tnil\n\
             INFO  jepsen.util - 4   :invoke :cas    [3 0]\n\
             INFO  jepsen.util - 0\t:info\t:write\t:timed-out\n\
             2026-01-01 [jepsen worker 4] jepsen.util: 4\t:fail\t:cas\t[3 0]\n\
             INFO  jepsen.util - 4\t:invoke\t:read\tnil\n\
             INFO  jepsen.util - 4\t:fail\t:read\t:timed-out\n\
             INFO  jepsen.util - 4\t:invoke\t:read\tnil\n\
             INFO  jepsen.util - 4\t:ok\t:read\tnil",
            &[
                "0 write(1) info nil [0, 3] :timed-out",
                "4 cas([3, 0]) ok false [2, 4]",
                "4 read(nil) fail nil [5, 6] :timed-out",
                "4 read(nil) ok nil [7, 8]",
            ],
        );
    }

    #[test]
    fn other_lines_are_named_as_unused() {
        let text = "0\t:invoke\t:write\t1\n\nWARN retrying\n0\t:ok\t:write\t1\n";
        unused("register", text, "not used: lines without an event");
    }

    #[test]
    fn a_completion_whose_start_is_overwritten_is_refused() {
        let completion = "1\t:ok\t:read\t1";
        let reading = Reading { model: "register", ..Reading::default() };
        for filler in ["#", "\0"] {
            for end in 1..=completion.len() {
                let damaged = filler.repeat(end) + &completion[end..];
                let text = format!("1\t:invoke\t:read\tnil\n{damaged}\n0\t:invoke\t:write\t1\n");
                let error = read("f", text.as_bytes(), &reading).unwrap_err().to_string();
                assert!(error.starts_with("f:2:"), "{error}");
            }
        }
    }

    #[test]
    fn an_error_does_not_hide_a_damaged_line_after_it() {
        let start =
            "1\t:invoke\t:read\tnil\n2\t:invoke\t:read\tnil\n2\t:fail\t:read\tnil\ttimeout\n";
        refused(
            "register",
            &format!("{start}\0\0\0\n"),
            "f:4:1: this line looks like a damaged event: restore the line, or delete it to check the rest",
        );
        unused(
            "register",
            &format!("{start}###ad\t1\n"),
            "not used: line 4 (may be the missing completion of line 1)",
        );
    }

    #[test]
    fn a_console_log_names_a_line_that_may_be_a_lost_completion() {
        unused(
            "register",
            "INFO  jepsen.util - 0\t:invoke\t:write\t1\nKilled\n",
            "not used: lines without an event, line 2 (may be the missing completion of line 1)",
        );
    }

    #[test]
    fn the_clock_in_front_of_a_line_is_its_time() {
        let text = "2026-05-02 10:00:00,500{GMT}\tINFO\t[main] jepsen.core: Test version 7\n\
            2026-05-02 10:00:01,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t1\n\
            2026-05-02 10:01:01,010{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:write\t1\n";
        let reading = Reading { model: "register", ..Reading::default() };
        let imported = read("f", text.as_bytes(), &reading).unwrap();
        let [write] = &imported.history.operations[..] else { panic!("one") };
        assert_eq!(write.complete.ns - write.invoke.ns, 60_010_000_000);
        assert!(imported.assumed.iter().all(|said| said.name != "times"), "{:?}", imported.assumed);
    }

    #[test]
    fn history_txt_contains_only_events() {
        check(
            "queue",
            "285\t:invoke\t:enqueue\t9063\n285\t:ok\t:enqueue\t9063\n:nemesis\t:info\t:start\tnil\n\
             286 :invoke :dequeue nil\n\x1b[32m286\x1b[0m :ok :dequeue 9063\n",
            &["285 enqueue(9063) ok nil [0, 1]", "286 dequeue(nil) ok 9063 [3, 4]"],
        );
        refused(
            "queue",
            "INFO jepsen.core nothing happened",
            "f:1:1: this file contains no event of Jepsen: write an event as a line such as 0  :invoke  :write  1",
        );
    }

    #[test]
    fn an_event_with_an_invalid_process_is_refused() {
        let text = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\nn/a\t:invoke\t:write\t2\n";
        refused("register", text, "f:3:1: n/a is not a process: use a number or nemesis");
    }

    #[test]
    fn a_truncated_event_is_refused_with_its_position() {
        let start = "INFO  jepsen.util - 0\t:invoke\t:write\t1\nINFO  jepsen.util - 0\t";
        let check =
            |line: &str, expected: &str| refused("register", &format!("{start}{line}"), expected);
        check(":o", "f:2:23: unknown :type: use :invoke, :ok, :fail or :info");
        check(":ok", "f:2:26: the text ends within a value");
        check(":ok\n", "f:2:26: the text ends within a value");
        check(":ok\t:write\t[", "f:2:35: the text ends within a value");
        check(
            ":ok\t:write\t1.5",
            "f:2:34: 1.5 does not fit into an integer of 64 bits: write it as a string",
        );
    }
}
