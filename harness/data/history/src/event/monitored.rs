//! What Wrack sums up about a running system: late work, errors, invariants and assertions.

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;

/// A wait for work in the background. Times count from the end of the clients' last operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settling {
    /// The last look that found the work unfinished; `None` if none did.
    pub unfinished_ns: Option<u64>,
    /// The look that then found it finished; `None` if the wait ended before.
    pub finished_ns: Option<u64>,
}

/// Errors that differ only in numbers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Errors {
    /// What sort they are.
    pub class: ErrorClass,
    /// The first one, in a line.
    pub title: SmolStr,
    /// The lines that belong to the first one, such as its stack.
    pub lines: Vec<SmolStr>,
    /// How many there were.
    pub count: u64,
    /// The time of the last one.
    pub last_ns: u64,
}

/// The sorts of errors, in the order in which they are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorClass {
    /// An answer to a client with a status from 500 to 599.
    Status,
    /// A command of a client that failed.
    Command,
    /// A panic or a fatal line in a log.
    Fatal,
    /// An exception in a log.
    Exception,
    /// A line of a log with the level of errors.
    Logged,
    /// An attempt of a client that timed out, or whose connection broke.
    Unanswered,
}

impl ErrorClass {
    /// Whether such errors come from the log of a member, and not from its clients.
    pub fn is_logged(self) -> bool {
        !matches!(self, Self::Status | Self::Command | Self::Unanswered)
    }
}

/// How often an invariant was evaluated.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sampled {
    /// The name of the invariant.
    pub name: SmolStr,
    /// The samples with a result.
    pub samples: u64,
    /// The samples without one.
    pub unanswered: u64,
    /// Whether it held in the last sample.
    pub holds: bool,
    /// The wait for it, if it has a bound.
    pub settling: Option<Settling>,
}

/// What the query of an invariant has found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// The name of the invariant.
    pub invariant: SmolStr,
    /// The numbers and texts in it.
    pub values: Vec<SmolStr>,
    /// The names of its columns or fields.
    pub names: Vec<SmolStr>,
}

/// Something that the member of the event has sent or logged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mention {
    /// The name of the invariant, or of the change.
    pub subject: SmolStr,
    /// The receiver of a message; `None` for a line of a log.
    pub to: Option<NodeIndex>,
    /// The part of it that contains the value.
    pub text: SmolStr,
    /// Whether the receiver got the same request before, possibly with another idempotency key.
    pub is_repeated: bool,
    /// Whether it lacks the value, and is the error that the node logged right after its last mention.
    pub is_error: bool,
    /// Present if it is a request that may change something.
    #[serde(default)]
    pub request: Option<MentionedRequest>,
}

/// How a request relates to the other requests with the same value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MentionedRequest {
    /// Requests that ask one receiver for the same change have the same number.
    pub group: u32,
    /// Wrack looks for idempotency keys only in HTTP requests.
    pub is_http: bool,
    /// Its key, if it has one where the receiver expects it.
    pub idempotency_key: Option<SmolStr>,
    /// Whether it repeats a key to a mock, which executes each key only once.
    pub is_deduplicated: bool,
}

/// What a program has written about one of its assertions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assertion {
    /// Its message.
    pub name: SmolStr,
    /// Its file and line.
    pub place: SmolStr,
    /// Whether it describes a situation that some run should reach, and not a condition that always holds.
    pub is_situation: bool,
    /// Whether some run should reach it.
    pub is_required: bool,
    /// Whether the program has reached it; a situation, with a true condition.
    pub is_reached: bool,
}

impl Errors {
    /// The title with `#` in the place of each word that contains a digit, such as a time or an id. Errors with the same
    /// shape are alike. The title of an answer keeps its status.
    pub fn shape(class: ErrorClass, title: &str) -> String {
        let is_in_word = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
        let (mut shape, mut keeps_number) = (String::new(), class == ErrorClass::Status);
        for piece in title.split_inclusive(|c| !is_in_word(c)) {
            let word = piece.trim_end_matches(|c| !is_in_word(c));
            let is_number = word.contains(|c: char| c.is_ascii_digit());
            shape += if is_number && !std::mem::take(&mut keeps_number) { "#" } else { word };
            shape += &piece[word.len()..];
        }
        shape.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_alike_apart_from_their_numbers() {
        let logged = |title| Errors::shape(ErrorClass::Logged, title);
        assert_eq!(logged("[ 12:03] no order 7f3a-be of k1"), "[ #:#] no order # of #");
        assert_eq!(Errors::shape(ErrorClass::Status, "status 503 retry 3"), "status 503 retry #");
    }
}
