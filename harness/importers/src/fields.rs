//! Recognizes the fields of a record by many common names.
//!
//! Names are compared without case, white space and punctuation: `Start Time` and `start_time` are
//! equal. The name of a time field can end with its unit: `call_us`, `Return (ms)`.

use wrack_history::duration::{MICROSECOND, MILLISECOND, SECOND};

/// The meaning of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Field {
    /// `invoke`, `ok`, `fail` or `info`: the record is one event.
    Type,
    Process,
    Function,
    Key,
    /// The argument or the result.
    Value,
    Argument,
    Result,
    /// The time of the invocation. A record with this field is a whole operation.
    Call,
    Return,
    /// The time of an event.
    Time,
    Index,
    /// The outcome of the operation.
    Outcome,
    Error,
}

/// Number of fields.
pub const COUNT: usize = 13;

/// The names of each field, in the order of [`Field`]. The first one is the name that Wrack writes.
const NAMES: [(Field, &[&str]); COUNT] = [
    (Field::Type, &["type", "event", "kind", "phase"]),
    (
        Field::Process,
        &[
            "process",
            "client",
            "clientid",
            "processid",
            "proc",
            "thread",
            "threadid",
            "worker",
            "workerid",
            "user",
        ],
    ),
    (
        Field::Function,
        &["f", "op", "operation", "function", "func", "method", "action", "command", "cmd"],
    ),
    (Field::Key, &["key", "k", "object", "register", "variable", "item"]),
    (Field::Value, &["value", "v", "val"]),
    (Field::Argument, &["argument", "arg", "args", "input", "in", "request"]),
    (Field::Result, &["result", "output", "out", "response", "answer", "reply"]),
    (
        Field::Call,
        &[
            "call",
            "start",
            "invoke",
            "invoked",
            "begin",
            "begun",
            "started",
            "calltime",
            "starttime",
            "invoketime",
            "callts",
            "startts",
        ],
    ),
    (
        Field::Return,
        &[
            "return",
            "end",
            "ret",
            "returned",
            "complete",
            "completed",
            "finish",
            "finished",
            "ended",
            "returntime",
            "endtime",
            "completetime",
            "returnts",
            "endts",
            "stop",
        ],
    ),
    (Field::Time, &["time", "timestamp", "ts", "at", "clock"]),
    (Field::Index, &["index", "idx", "seq", "sequence"]),
    (Field::Outcome, &["outcome", "status", "ok", "success", "state"]),
    (Field::Error, &["error", "err", "exception", "reason"]),
];

const UNITS: [(&str, u64); 13] = [
    ("nanoseconds", 1),
    ("nanos", 1),
    ("ns", 1),
    ("microseconds", MICROSECOND),
    ("micros", MICROSECOND),
    ("us", MICROSECOND),
    ("µs", MICROSECOND),
    ("milliseconds", MILLISECOND),
    ("millis", MILLISECOND),
    ("ms", MILLISECOND),
    ("seconds", SECOND),
    ("sec", SECOND),
    ("s", SECOND),
];

impl Field {
    /// The name that Wrack writes.
    pub fn name(self) -> &'static str {
        NAMES[self as usize].1[0]
    }

    /// The field with this name, and the unit that the name contains, in nanoseconds.
    pub fn by_name(name: &str) -> Option<(Self, Option<u64>)> {
        let plain: String =
            name.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect();
        let find = |name: &str| {
            NAMES.iter().find(|(_, names)| names.contains(&name)).map(|(field, _)| *field)
        };
        if let Some(field) = find(&plain) {
            return Some((field, None));
        }
        UNITS.iter().find_map(|(unit, ns)| {
            let field = find(plain.strip_suffix(unit)?)?;
            matches!(field, Self::Call | Self::Return | Self::Time).then_some((field, Some(*ns)))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_recognised_by_many_names() {
        let check = |name, expected| assert_eq!(Field::by_name(name), expected, "{name}");
        check("process", Some((Field::Process, None)));
        check(" Client ID ", Some((Field::Process, None)));
        check("start_time_ms", Some((Field::Call, Some(MILLISECOND))));
        check("Return (µs)", Some((Field::Return, Some(MICROSECOND))));
        check("args", Some((Field::Argument, None)));
        check("keys", None);
        check("colour", None);
    }

    #[test]
    fn names_are_in_the_order_of_fields_and_each_name_is_unique() {
        let mut names: Vec<&str> = NAMES.iter().flat_map(|(_, names)| *names).copied().collect();
        assert!(NAMES.iter().enumerate().all(|(at, (field, _))| *field as usize == at));
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
    }
}
