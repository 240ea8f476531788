//! Tells harmless lines without an event from the remains of an event.
//!
//! An operation that loses its completion has an unknown outcome, which can hide an anomaly.

use wrack_history::operation::Moment;

use super::is_message;
use crate::recorder::Recorder;
use crate::source::Place;
use crate::{Stop, assume};

const REPAIR: &str = "restore the line, or delete it to check the rest";
/// A type and the start of a function, as only events have them.
const EVENT_FRAGMENTS: [&str; 4] = [":invoke\t:", ":ok\t:", ":fail\t:", ":info\t:"];

/// The lines that are neither events nor log messages.
#[derive(Default)]
pub struct SkippedLines {
    unexplained: Vec<Place>,
    /// Lines that seem to continue an error message.
    error_text: Vec<Place>,
}

impl SkippedLines {
    pub fn add(&mut self, line: &str, place: Place, recorder: &mut Recorder) -> Result<(), Stop> {
        if !is_message(line) {
            refuse_if_damaged(line, place)?;
            self.unexplained.push(place);
        }
        recorder.columns.omit("lines without an event", place)
    }

    pub(crate) fn add_error_text(&mut self, line: &str, place: Place) -> Result<(), Stop> {
        if !line.trim_ascii().is_empty() {
            self.error_text.push(place);
        }
        refuse_if_damaged(line, place)
    }

    /// Reports a skipped line that follows an operation without a completion. In a console log or
    /// after an error, the line can be part of a stack trace, so the file is read, but cannot be valid.
    pub fn finish(self, is_console_log: bool, recorder: &mut Recorder) -> Result<(), Stop> {
        let mut operations = recorder.history.operations.iter().zip(&recorder.places);
        let Some((_, open)) = operations.find(|(one, _)| one.complete == Moment::NEVER) else {
            return Ok(());
        };
        let first_after = |places: Vec<Place>| places.into_iter().find(|one| one.line > open.line);
        let unexplained = first_after(self.unexplained);
        let Some(place) = unexplained.or_else(|| first_after(self.error_text)) else {
            return Ok(());
        };
        let doubt = format!("may be the missing completion of line {}", open.line);
        if is_console_log || unexplained.is_none() {
            let words = format!(
                "line {} {doubt}: restore or delete that line, or check history.edn instead",
                place.line
            );
            recorder.assumed.push(assume("damage", "completion", words));
            return recorder.columns.omit(&format!("line {} ({doubt})", place.line), place);
        }
        Err(Stop::at(place, format!("this line is not an event, but {doubt}")).suggest(REPAIR))
    }
}

fn refuse_if_damaged(line: &str, place: Place) -> Result<(), Stop> {
    if line.contains('\0') || EVENT_FRAGMENTS.iter().any(|part| line.contains(part)) {
        return Err(Stop::at(place, "this line looks like a damaged event").suggest(REPAIR));
    }
    Ok(())
}
