//! What Wrack sums up about a running system: late work, errors, invariants and assertions. Results store it as custom
//! facts, whose values are lists of the fields.

use wrack_history::{Fact, FactRecord, NodeIndex, SmolStr, Value};

const SETTLING: &str = "wrack.settling";
const ERRORS: &str = "wrack.errors";
const SAMPLED: &str = "wrack.sampled";
const ROW: &str = "wrack.row";
const MENTION: &str = "wrack.mention";
const ASSERTION: &str = "wrack.assertion";

/// A finding that is no event of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Monitored {
    /// How long the final reads waited for acknowledged changes.
    Settling(Settling),
    /// Errors of a member that are alike. The fact has the time of the first one.
    Errors(Errors),
    /// The samples of an invariant.
    Sampled(Sampled),
    /// The first row that contradicts an invariant.
    Row(Row),
    /// A message or a line of a log that contains a value of such a row, or that of a lost change.
    Mention(Mention),
    /// A program has declared or evaluated an assertion.
    Assertion(Assertion),
}

/// A wait for work in the background. Times count from the end of the clients' last operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settling {
    /// The last look that found the work unfinished; `None` if none did.
    pub unfinished_ns: Option<u64>,
    /// The look that then found it finished; `None` if the wait ended before.
    pub finished_ns: Option<u64>,
}

/// Errors that differ only in numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ErrorClass {
    /// An answer to a client with a status from 500 to 599.
    Status,
    /// A panic or a fatal line in a log.
    Fatal,
    /// An exception in a log.
    Exception,
    /// A line of a log with the level of errors.
    Logged,
}

/// How often an invariant was evaluated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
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
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row {
    /// The name of the invariant.
    pub invariant: SmolStr,
    /// The numbers and texts in it.
    pub values: Vec<SmolStr>,
    /// The names of its columns or fields.
    pub names: Vec<SmolStr>,
}

/// Something that the node of the fact has sent or logged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mention {
    /// The name of the invariant, or of the change.
    pub subject: SmolStr,
    /// The receiver of a message; `None` for a line of a log.
    pub to: Option<NodeIndex>,
    /// The part of it that contains the value.
    pub text: SmolStr,
    /// Whether the node has sent the same request to that receiver before.
    pub is_repeated: bool,
    /// Whether it lacks the value, and is the error that the node logged right after its last mention.
    pub is_error: bool,
}

/// What a program has written about one of its assertions.
#[derive(Clone, Debug, PartialEq, Eq)]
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

impl Monitored {
    /// The finding that a fact stores, if it stores one.
    pub fn of(fact: &Fact) -> Option<Self> {
        let Fact::Custom { name, value } = fact else { return None };
        Some(match (name.as_str(), value.as_list()?) {
            (SETTLING, _) => Self::Settling(Field::read(value)?),
            (ERRORS, [class, title, lines, count, last_ns]) => Self::Errors(Errors {
                class: Field::read(class)?,
                title: Field::read(title)?,
                lines: Field::read(lines)?,
                count: Field::read(count)?,
                last_ns: Field::read(last_ns)?,
            }),
            (SAMPLED, [name, samples, unanswered, holds, settling]) => Self::Sampled(Sampled {
                name: Field::read(name)?,
                samples: Field::read(samples)?,
                unanswered: Field::read(unanswered)?,
                holds: Field::read(holds)?,
                settling: Field::read(settling)?,
            }),
            (ROW, [invariant, values, names]) => Self::Row(Row {
                invariant: Field::read(invariant)?,
                values: Field::read(values)?,
                names: Field::read(names)?,
            }),
            (MENTION, [subject, to, text, is_repeated, is_error]) => Self::Mention(Mention {
                subject: Field::read(subject)?,
                to: Option::<u64>::read(to)?.map(|node| node as NodeIndex),
                text: Field::read(text)?,
                is_repeated: Field::read(is_repeated)?,
                is_error: Field::read(is_error)?,
            }),
            (ASSERTION, [name, place, is_situation, is_required, is_reached]) => {
                Self::Assertion(Assertion {
                    name: Field::read(name)?,
                    place: Field::read(place)?,
                    is_situation: Field::read(is_situation)?,
                    is_required: Field::read(is_required)?,
                    is_reached: Field::read(is_reached)?,
                })
            }
            _ => return None,
        })
    }

    /// The findings among these facts, each with its record.
    pub fn all(facts: &[FactRecord]) -> impl Iterator<Item = (&FactRecord, Self)> {
        facts.iter().filter_map(|record| Some((record, Self::of(&record.fact)?)))
    }
}

impl From<Monitored> for Fact {
    fn from(monitored: Monitored) -> Self {
        macro_rules! fields {
            ($($field:expr),*) => { Value::list([$($field.write()),*]) };
        }
        let (name, value) = match monitored {
            Monitored::Settling(settling) => (SETTLING, settling.write()),
            Monitored::Errors(Errors { class, title, lines, count, last_ns }) => {
                (ERRORS, fields![class, title, lines, count, last_ns])
            }
            Monitored::Sampled(Sampled { name, samples, unanswered, holds, settling }) => {
                (SAMPLED, fields![name, samples, unanswered, holds, settling])
            }
            Monitored::Row(Row { invariant, values, names }) => {
                (ROW, fields![invariant, values, names])
            }
            Monitored::Mention(Mention { subject, to, text, is_repeated, is_error }) => {
                (MENTION, fields![subject, to.map(u64::from), text, is_repeated, is_error])
            }
            Monitored::Assertion(one) => {
                let Assertion { name, place, is_situation, is_required, is_reached } = one;
                (ASSERTION, fields![name, place, is_situation, is_required, is_reached])
            }
        };
        Self::Custom { name: SmolStr::new_static(name), value }
    }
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

/// A field of a finding, as a value of a fact.
trait Field: Sized {
    fn write(self) -> Value;
    fn read(value: &Value) -> Option<Self>;
}

impl Field for u64 {
    fn write(self) -> Value {
        self.cast_signed().into()
    }

    fn read(value: &Value) -> Option<Self> {
        value.as_integer()?.try_into().ok()
    }
}

impl Field for bool {
    fn write(self) -> Value {
        self.into()
    }

    fn read(value: &Value) -> Option<Self> {
        if let Value::Bool(truth) = value { Some(*truth) } else { None }
    }
}

impl Field for SmolStr {
    fn write(self) -> Value {
        Value::Text(self)
    }

    fn read(value: &Value) -> Option<Self> {
        if let Value::Text(text) = value { Some(text.clone()) } else { None }
    }
}

impl<T: Field> Field for Option<T> {
    fn write(self) -> Value {
        self.map_or(Value::Nil, T::write)
    }

    fn read(value: &Value) -> Option<Self> {
        if value.is_nil() { Some(None) } else { T::read(value).map(Some) }
    }
}

impl<T: Field> Field for Vec<T> {
    fn write(self) -> Value {
        Value::list(self.into_iter().map(T::write))
    }

    fn read(value: &Value) -> Option<Self> {
        value.as_list()?.iter().map(T::read).collect()
    }
}

impl Field for Settling {
    fn write(self) -> Value {
        Value::pair(self.unfinished_ns.write(), self.finished_ns.write())
    }

    fn read(value: &Value) -> Option<Self> {
        let (unfinished, finished) = value.as_pair()?;
        Some(Self { unfinished_ns: Field::read(unfinished)?, finished_ns: Field::read(finished)? })
    }
}

impl Field for ErrorClass {
    fn write(self) -> Value {
        match self {
            Self::Status => "status",
            Self::Fatal => "fatal",
            Self::Exception => "exception",
            Self::Logged => "logged",
        }
        .into()
    }

    fn read(value: &Value) -> Option<Self> {
        let all = [Self::Status, Self::Fatal, Self::Exception, Self::Logged];
        all.into_iter().find(|class| class.write() == *value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_is_read_from_its_fact() {
        let settling = Settling { unfinished_ns: Some(3), finished_ns: None };
        let (name, lines) = (SmolStr::from("a"), vec![SmolStr::from("b")]);
        let (class, title, invariant) = (ErrorClass::Exception, name.clone(), name.clone());
        let (is_situation, is_required, is_reached) = (true, false, true);
        for finding in [
            Monitored::Settling(settling),
            Monitored::Errors(Errors { class, title, lines: lines.clone(), count: 2, last_ns: 9 }),
            Monitored::Sampled(Sampled { settling: Some(settling), ..Sampled::default() }),
            Monitored::Row(Row { values: lines, ..Row::default() }),
            Monitored::Mention(Mention {
                subject: invariant,
                is_error: false,
                to: Some(2),
                text: "c".into(),
                is_repeated: true,
            }),
            Monitored::Assertion(Assertion {
                name,
                place: "d".into(),
                is_situation,
                is_required,
                is_reached,
            }),
        ] {
            assert_eq!(Monitored::of(&finding.clone().into()), Some(finding));
        }
    }

    #[test]
    fn errors_are_alike_apart_from_their_numbers() {
        let logged = |title| Errors::shape(ErrorClass::Logged, title);
        assert_eq!(logged("[ 12:03] no order 7f3a-be of k1"), "[ #:#] no order # of #");
        assert_eq!(Errors::shape(ErrorClass::Status, "status 503 retry 3"), "status 503 retry #");
    }
}
