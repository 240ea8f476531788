//! The released form of some events. It is hidden in the documentation, but [`Fact`] was released with a conversion from it.

use wrack_history::event::EventKind;
use wrack_history::stack::{FaultBacktrace, Passed};
use wrack_history::{Fact, SmolStr};
use wrack_plain_text::note::sentence;

use crate::facts;

/// An observation of a running system. Each variant is the [`EventKind`] of its name.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Observed {
    Results { function: SmolStr, count: u64 },
    Answer { operation: u64 },
    Level { name: SmolStr, holds: Option<bool> },
    Program { path: SmolStr, hash: SmolStr },
    Note(SmolStr),
    Stack(FaultBacktrace),
    Place(Passed),
}

impl From<Observed> for Fact {
    fn from(observed: Observed) -> Self {
        facts::fact(&match observed {
            Observed::Results { function, count } => EventKind::Results { function, count },
            Observed::Answer { operation } => EventKind::Answer { operation },
            Observed::Level { name, holds } => EventKind::Level { name, holds },
            Observed::Program { path, hash } => EventKind::Program { path, hash },
            Observed::Note(note) => EventKind::Note(note.into()),
            Observed::Stack(backtrace) => EventKind::Stack(backtrace),
            Observed::Place(passed) => EventKind::Place(passed),
        })
    }
}

impl Observed {
    /// The observation that a fact stores, if it stores one.
    pub fn of(fact: &Fact) -> Option<Self> {
        let Fact::Custom { name, value } = fact else { return None };
        Some(match facts::event_kind(name.strip_prefix(facts::PREFIX)?, value)? {
            EventKind::Results { function, count } => Self::Results { function, count },
            EventKind::Answer { operation } => Self::Answer { operation },
            EventKind::Level { name, holds } => Self::Level { name, holds },
            EventKind::Program { path, hash } => Self::Program { path, hash },
            EventKind::Note(note) => Self::Note(sentence(&note).into()),
            EventKind::Stack(backtrace) => Self::Stack(backtrace),
            EventKind::Place(passed) => Self::Place(passed),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Value;

    use super::{Fact, Observed};

    #[test]
    fn an_observation_is_the_released_fact() {
        let observed = Observed::Answer { operation: 7 };
        let fact = Fact::Custom { name: "wrack.answer".into(), value: Value::Integer(7) };
        assert_eq!(Fact::from(observed.clone()), fact);
        assert_eq!(Observed::of(&fact), Some(observed));
    }
}
