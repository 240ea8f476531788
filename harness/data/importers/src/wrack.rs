//! Wrack's own JSON Lines: see [`codec`]. The format defines the meaning of all values.

use std::io::{BufRead, BufReader};

use wrack_history::codec::{self, CodecError, Reader, Recorded};
use wrack_history::operation::Operation;
use wrack_history::value::Value;

use super::forms::{Forms, Notation, first_object};
use super::source::{BUFFER_BYTES, Place, Source};
use super::{Format, Plain, Read, Stop, assume, contains, order};

pub const FORMAT: Format = Format {
    name: "wrack",
    doc: "Wrack's own histories: JSON Lines that start with {\"format\":\"wrack-history\"}.",
    recognises,
    read: Read::Plain(read),
    failed_cas: None,
    initial: Value::Nil,
};

fn recognises(head: &[u8]) -> bool {
    let inside = first_object(head).map(|inside| &inside[..inside.len().min(HEADER_BYTES)]);
    inside.is_some_and(|inside| contains(inside, "\"wrack-history\""))
}

/// The header fits into this size, except for a long `truth`.
const HEADER_BYTES: usize = 200;

fn read(source: &mut Source<'_>) -> Result<Plain, Stop> {
    let Events { recorded, names_sessions, is_in_order } = match is_indented(source.head()?) {
        true => indented(source)?,
        // The reader counts the lines, so the source need not do that for each one.
        false => events(BufReader::with_capacity(BUFFER_BYTES, &mut *source))?,
    };
    if !recorded.finished {
        let place = Place { column: 1, ..source.place() };
        return Err(Stop::at(place, "the last line, which counts the operations, is missing")
            .suggest("the history is truncated; to check the existing part, add the line {\"event\":\"end\",\"operations\":N}"));
    }
    let (mut history, mut assumed) = (recorded.history, Vec::new());

    if !names_sessions && !history.operations.is_sorted_by(|a, b| a.process == b.process) {
        if is_one_client(&history.operations) {
            let words = "no line has a session: the processes replace each other in one session";
            assumed.push(assume("sessions", "one", words));
        } else {
            history.operations.iter_mut().for_each(|one| one.session = one.process);
            let words = "no line has a session: each process is a session";
            assumed.push(assume("sessions", "processes", words));
        }
    }
    if !is_in_order {
        order::by_time(&mut history, 0);
        let words = "the lines are out of order, and are sorted by their time; equal times of \
                     different clients are concurrent";
        assumed.push(assume("order", "time", words));
    }
    if !is_in_order || history.operations.iter().any(Operation::is_info) {
        assumed.extend(order::one_at_a_time(&mut history.operations));
    }
    Ok(Plain { history, assumed })
}

/// The events of a file.
struct Events {
    recorded: Recorded,
    /// Whether a line has the field `session`.
    names_sessions: bool,
    /// Whether the times never decrease from one line to the next.
    is_in_order: bool,
}

/// Errors: those of the codec, and an operation that ends before it begins.
fn events(from: impl BufRead) -> Result<Events, CodecError> {
    let mut reader = Reader::new(from)?.going_on();
    let recorded = codec::read_rest(&mut reader)?;
    let (mut operations, is_in_order) = (recorded.history.operations.iter(), reader.is_in_order());
    if !is_in_order
        && let Some(Operation { id, invoke, complete, .. }) =
            operations.find(|one| one.complete.ns < one.invoke.ns)
    {
        let message = format!(
            "operation {id} ends at {} ns, before it begins at {} ns: take both times from one \
             monotonic clock",
            complete.ns, invoke.ns
        );
        return Err(CodecError::Malformed { line: complete.index + 2, column: 1, message });
    }
    Ok(Events { recorded, names_sessions: reader.names_sessions(), is_in_order })
}

/// Whether the operations follow each other, in a new process after an unknown outcome. Wrack omits
/// the session 0, so it writes the history of a single client without sessions.
fn is_one_client(operations: &[Operation]) -> bool {
    operations.is_sorted_by(|one, next| {
        let is_replaced = one.is_info() && one.process < next.process;
        (one.process == next.process || is_replaced) && one.complete.ns <= next.invoke.ns
    })
}

/// Whether the first event extends over several lines, or all events are in an array.
fn is_indented(head: &[u8]) -> bool {
    let first = head.trim_ascii_start().split(|byte| *byte == b'\n').next().unwrap_or_default();
    !first.trim_ascii_end().ends_with(b"}")
}

/// Reads events that `jq` or an editor has indented. Each event becomes one line again.
fn indented(source: &mut Source<'_>) -> Result<Events, Stop> {
    let (mut lines, mut places) = (Vec::new(), Vec::new());
    let mut forms = Forms::new(source, Notation::Json);
    while let Some(form) = forms.next_form()? {
        // JSON strings contain no line breaks.
        lines.extend(form.text.bytes().map(|byte| if byte == b'\n' { b' ' } else { byte }));
        lines.push(b'\n');
        places.push(form.place);
    }
    events(lines.as_slice()).map_err(|error| match error {
        CodecError::Malformed { line, message, .. } => {
            let place = places.get(line as usize - 1).or(places.last());
            Stop::at(place.copied().unwrap_or(Place::START), message)
        }
        error => error.into(),
    })
}

#[cfg(test)]
mod tests {
    use super::super::tests::{check, refused};

    const START: &str = "{\"format\":\"wrack-history\",\"version\":1}\n\
        {\"event\":\"invoke\",\"ns\":1,\"id\":0,\"process\":0,\"key\":\"k\",\"function\":\"cas\",\"argument\":[1,2]}\n";

    #[test]
    fn a_history_in_the_native_format_is_not_changed() {
        let end = "{\"event\":\"ok\",\"ns\":2,\"id\":0,\"result\":false}\n{\"event\":\"end\",\"operations\":1}\n";
        check("cas-register", &format!("{START}{end}"), &["0 k.cas([1, 2]) ok false [0, 1]"]);
    }

    #[test]
    fn a_truncated_history_is_refused() {
        refused(
            "cas-register",
            START,
            "f:3:1: the last line, which counts the operations, is missing: the history is truncated; to \
             check the existing part, add the line {\"event\":\"end\",\"operations\":N}",
        );
        refused(
            "cas-register",
            &START[..START.len() - 2],
            "f:2:88: the history is truncated within a line",
        );
    }

    #[test]
    fn a_history_can_be_indented_and_end_without_a_line_break() {
        let end = "{\"event\":\"ok\",\"ns\":2,\"id\":0,\"result\":false}\n{\"event\":\"end\",\"operations\":1}";
        let expected = ["0 k.cas([1, 2]) ok false [0, 1]"];
        let text = format!("{START}{end}");
        check("cas-register", &text, &expected);
        let indented = text.replace('{', "{\n  ").replace(',', ",\n  ").replace('}', "\n}");
        check("cas-register", &indented, &expected);
        check("cas-register", &format!("[{}]", indented.replace("}\n{", "},{")), &expected);
        refused(
            "cas-register",
            &indented.replace("\"id\":0,\n  \"result\"", "\"id\":7,\n  \"result\""),
            "f:15:1: operation 7 is completed, but it is not open",
        );
    }

    #[test]
    fn an_operation_that_ends_before_it_begins_is_refused() {
        let end = "{\"event\":\"ok\",\"ns\":0,\"id\":0}\n{\"event\":\"end\",\"operations\":1}\n";
        refused(
            "cas-register",
            &format!("{START}{end}"),
            "f:3:1: operation 0 ends at 0 ns, before it begins at 1 ns: take both times from one \
             monotonic clock",
        );
    }

    #[test]
    fn lines_out_of_order_are_sorted_by_time() {
        let late = START.replace("\"ns\":1", "\"ns\":9");
        let text = late
            + "{\"event\":\"ok\",\"ns\":12,\"id\":0,\"result\":false}\n\
               {\"event\":\"invoke\",\"ns\":1,\"id\":1,\"process\":1,\"key\":\"k\",\"function\":\"read\"}\n\
               {\"event\":\"ok\",\"ns\":2,\"id\":1}\n{\"event\":\"end\",\"operations\":2}\n";
        let expected = ["1 k.read(nil) ok nil [0, 1]", "0 k.cas([1, 2]) ok false [2, 3]"];
        check("cas-register", &text, &expected);
    }
}
