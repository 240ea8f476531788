//! The words with which programs record how an operation ended.

use crate::fields::{has, letters};

/// What a word says about an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Said {
    Ok,
    /// The key does not exist.
    Absent,
    /// It had no effect.
    Fail,
    /// Only that it did not succeed: `false`.
    No,
    /// It may have taken effect.
    Unknown,
}

/// Words, and what they say.
const WORDS: [(Said, &str); 4] = [
    (Said::Ok, "ok success succeeded done committed"),
    (
        Said::Absent,
        "notfound keynotfound errnotfound errnokey nokey nosuchkey redisnil sqlnorowsinresultset",
    ),
    (Said::Fail, "fail failed aborted rejected"),
    (Said::Unknown, "info unknown timeout timedout error err indeterminate pending"),
];

/// What a word says that is hardly a value.
pub fn of_word(text: &str) -> Option<Said> {
    const BYTES_MAX: usize = 40;
    if text.len() > BYTES_MAX || !text.starts_with(|first: char| first.is_alphabetic()) {
        return None;
    }
    let word = letters(text);
    WORDS.iter().find(|(_, words)| has(words, &word)).map(|(said, _)| *said)
}

/// What the content of a field for outcomes says. Numbers with three digits are those of HTTP.
pub(crate) fn of_outcome(text: &str) -> Option<Said> {
    match text {
        "ok" | "true" | "True" | "TRUE" | "1" | "200" | "201" | "204" | "value" => Some(Said::Ok),
        "false" | "False" | "FALSE" | "0" => Some(Said::No),
        "404" => Some(Said::Absent),
        "408" | "500" | "502" | "503" | "504" => Some(Said::Unknown),
        _ => of_word(text),
    }
}

/// Whether the content of a field for errors says that there was none. `{}` is an error: Go and
/// JavaScript write every error like this into JSON.
pub fn is_no_error(text: &str) -> bool {
    const NONE: [&str; 17] = [
        "",
        "null",
        "nil",
        "<nil>",
        "none",
        "undefined",
        "nan",
        "false",
        "0",
        "0.0",
        "no",
        "ok",
        "success",
        "-",
        "n/a",
        "[]",
        "no error",
    ];
    let text = text.trim_matches('"').trim();
    NONE.iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Whether a text only confirms that an operation succeeded.
pub fn is_success(text: &str) -> bool {
    of_word(text) == Some(Said::Ok)
}

pub fn is_read(function: &str) -> bool {
    ["read", "get", "r"].iter().any(|name| function.eq_ignore_ascii_case(name))
}

pub fn is_cas(function: &str) -> bool {
    function.starts_with(['c', 'C']) && has("cas compareandset compareandswap", &letters(function))
}
