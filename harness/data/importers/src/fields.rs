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
    /// The value that a cas compares with.
    Expected,
    /// The value that a cas writes.
    New,
    /// Whether a read found a value.
    Found,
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
pub const COUNT: usize = 16;

/// How certain the meaning of a name is. Of two names with one meaning, the higher one has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// The name has other meanings, too.
    Weak,
    Common,
    /// Jepsen uses the name.
    Jepsen,
    /// `--field` gives the meaning.
    Given,
}

/// What a name says about its field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Meaning {
    pub field: Field,
    pub rank: Rank,
    /// The unit of a time, in nanoseconds.
    pub unit_ns: Option<u64>,
}

/// The common and the weak names of each field, in the order of [`Field`]. The first one is the name
/// that Wrack writes.
const NAMES: [(Field, &str, &str); COUNT] = [
    (Field::Type, "type", "event kind phase"),
    (
        Field::Process,
        "process client clientid processid proc thread threadid worker workerid goroutine",
        "user pid tid",
    ),
    (Field::Function, "f op operation function func optype", "method action command cmd"),
    (Field::Key, "key k", "object register variable item"),
    (Field::Value, "value val", "v"),
    (Field::Argument, "argument arg args input", "in request"),
    (Field::Result, "result output response answer reply", "out"),
    (Field::Expected, "expected expect expectedvalue", "old oldvalue"),
    (Field::New, "new newvalue", ""),
    (Field::Found, "found exists", ""),
    (Field::Call, "call start invoke invoked begin begun started", ""),
    (Field::Return, "return end complete completed finish finished ended stop", "ret returned"),
    (Field::Time, "time timestamp", "ts at clock"),
    (Field::Index, "index idx", "seq sequence"),
    (Field::Outcome, "outcome status ok success", "state"),
    (Field::Error, "error err exception errormessage errmsg timedout", "reason"),
];

const OF_JEPSEN: [&str; 7] = ["type", "process", "f", "key", "value", "index", "time"];

/// Words that can follow the name of a time: `started_at`.
const OF_TIMES: [&str; 5] = ["", "time", "timestamp", "ts", "at"];

const UNITS: [(&str, u64); 14] = [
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
    ("secs", SECOND),
    ("sec", SECOND),
    ("s", SECOND),
];

impl Field {
    pub fn all() -> impl Iterator<Item = Self> {
        NAMES.iter().map(|(field, ..)| *field)
    }

    /// The name that Wrack writes.
    pub fn name(self) -> &'static str {
        NAMES[self as usize].1.split(' ').next().expect("a field has a name")
    }

    fn is_time(self) -> bool {
        matches!(self, Self::Call | Self::Return | Self::Time)
    }
}

impl Meaning {
    /// The meaning of a name, if it is a common one.
    pub fn of(name: &str) -> Option<Self> {
        let plain = letters(name);
        let find = |name: &str, unit_ns| {
            NAMES.iter().find_map(|(field, common, weak)| {
                let rank = match () {
                    () if has(common, name) && OF_JEPSEN.contains(&plain.as_str()) => Rank::Jepsen,
                    () if has(common, name) => Rank::Common,
                    () => has(weak, name).then_some(Rank::Weak)?,
                };
                Some(Self { field: *field, rank, unit_ns })
            })
        };
        let time = |name: &str, unit_ns| {
            let mut found =
                OF_TIMES.iter().filter_map(|end| find(name.strip_suffix(end)?, unit_ns));
            found.find(|meaning| meaning.field.is_time())
        };
        let with_unit =
            || UNITS.iter().find_map(|(unit, ns)| time(plain.strip_suffix(unit)?, Some(*ns)));
        find(&plain, None).or_else(|| time(&plain, None)).or_else(with_unit)
    }

    /// The meaning that the user gives to a name.
    pub fn given(field: Field, name: &str) -> Self {
        let unit_ns = words(name).last().and_then(|word| unit(word));
        Self { field, rank: Rank::Given, unit_ns }
    }
}

/// The nanoseconds of the unit with this name.
pub fn unit(word: &str) -> Option<u64> {
    UNITS.iter().find(|(unit, _)| *unit == word).map(|(_, ns)| *ns)
}

/// Whether a list of words, separated by white space, contains this one.
pub fn has(list: &str, word: &str) -> bool {
    list.split_ascii_whitespace().any(|one| one == word)
}

/// The letters and digits of a text in lower case.
pub fn letters(text: &str) -> String {
    text.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The words of a name in lower case: `traceID`, `trace_id` and `Trace ID` have the same two.
pub fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut last) = (String::new(), ' ');
    for letter in name.chars() {
        if last.is_lowercase() && letter.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(if letter.is_alphanumeric() { letter } else { ' ' });
        last = letter;
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_field_is_recognised_by_many_names() {
        let check = |name, expected| {
            assert_eq!(Meaning::of(name).map(|one| (one.field, one.unit_ns)), expected, "{name}");
        };
        check("process", Some((Field::Process, None)));
        check(" Client ID ", Some((Field::Process, None)));
        check("start_time_ms", Some((Field::Call, Some(MILLISECOND))));
        check("finishedAt", Some((Field::Return, None)));
        check("endTs", Some((Field::Return, None)));
        check("Return (µs)", Some((Field::Return, Some(MICROSECOND))));
        check("args", Some((Field::Argument, None)));
        for unknown in ["keys", "colour", "response_time", ""] {
            check(unknown, None);
        }
    }

    #[test]
    fn names_are_in_the_order_of_fields_and_each_name_is_unique() {
        let lists = NAMES.iter().flat_map(|(_, common, weak)| [common, weak]);
        let mut names: Vec<&str> = lists.flat_map(|list| list.split_whitespace()).collect();
        assert!(Field::all().enumerate().all(|(at, field)| field as usize == at));
        names.sort_unstable();
        assert!(names.windows(2).all(|pair| pair[0] != pair[1]), "{names:?}");
    }
}
