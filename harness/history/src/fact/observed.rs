//! What Wrack observes of a running system from outside. Results store it as custom facts of its members.

use smol_str::SmolStr;

use super::Fact;
use crate::stack::{FaultBacktrace, Passed};
use crate::value::Value;

/// An observation of a running system.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observed {
    /// The member returned this many results of a function.
    Results {
        /// The function.
        function: SmolStr,
        /// The number of its operations that the member answered with ok.
        count: u64,
    },
    /// The member answered the operation.
    Answer {
        /// The operation's id in the history.
        operation: u64,
    },
    /// The transactions of the whole system keep an isolation level, or break it.
    Level {
        /// The name of the level.
        name: SmolStr,
        /// `None` if that is not known.
        holds: Option<bool>,
    },
    /// A run in virtual time executed this file, or its programs inherited this variable.
    Program {
        /// Its path, or `$` and its name.
        path: SmolStr,
        /// A hash of its contents.
        hash: SmolStr,
    },
    /// A sentence about the run as a whole.
    Note(SmolStr),
    /// A fault hit the member at this stack.
    Stack(FaultBacktrace),
    /// Members passed a place.
    Place(Passed),
}

impl From<Observed> for Fact {
    fn from(observed: Observed) -> Self {
        let (name, value) = match observed {
            Observed::Results { function, count } => {
                ("wrack.results", Value::pair(Value::Text(function), count.cast_signed().into()))
            }
            Observed::Answer { operation } => ("wrack.answer", operation.cast_signed().into()),
            Observed::Level { name, holds } => (
                "wrack.level",
                Value::pair(Value::Text(name), holds.map_or(Value::Nil, Value::Bool)),
            ),
            Observed::Program { path, hash } => {
                ("wrack.program", Value::pair(Value::Text(path), Value::Text(hash)))
            }
            Observed::Note(text) => ("wrack.note", Value::Text(text)),
            Observed::Stack(backtrace) => ("wrack.stack", backtrace.into_value()),
            Observed::Place(passed) => ("wrack.place", passed.into_value()),
        };
        Self::Custom { name: SmolStr::new_static(name), value }
    }
}

impl Observed {
    /// The observation that a fact stores, if it stores one.
    pub fn of(fact: &Fact) -> Option<Self> {
        let Fact::Custom { name, value } = fact else { return None };
        Some(match (name.as_str(), value, value.as_pair()) {
            ("wrack.results", _, Some((Value::Text(function), Value::Integer(count)))) => {
                Self::Results { function: function.clone(), count: count.cast_unsigned() }
            }
            ("wrack.answer", Value::Integer(id), _) => {
                Self::Answer { operation: id.cast_unsigned() }
            }
            ("wrack.level", _, Some((Value::Text(name), holds))) => Self::Level {
                name: name.clone(),
                holds: (!holds.is_nil()).then(|| *holds == true.into()),
            },
            ("wrack.program", _, Some((Value::Text(path), Value::Text(hash)))) => {
                Self::Program { path: path.clone(), hash: hash.clone() }
            }
            ("wrack.note", Value::Text(text), _) => Self::Note(text.clone()),
            ("wrack.stack", ..) => Self::Stack(FaultBacktrace::of(value)?),
            ("wrack.place", ..) => Self::Place(Passed::of(value)?),
            _ => return None,
        })
    }
}
