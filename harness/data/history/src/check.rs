//! A history that was recorded elsewhere, and the result of checking it.

use crate::certificate::{Linearization, Order};
use crate::history::History;
use crate::run::Run;
use crate::value::Value;

/// What a check needs of a file. Hidden: it keeps the checks independent of the importers.
#[derive(Clone, Debug)]
pub struct Recording {
    /// The history in the form that the model expects.
    pub history: History,
    /// The initial value of all objects; `Nil`: the initial value of the model.
    pub initial: Value,
    /// All decisions that the file does not determine.
    pub assumed: Vec<Assumption>,
}

impl Recording {
    /// Whether the history has a real-time order.
    pub fn has_times(&self) -> bool {
        !self.assumed.iter().any(Assumption::excludes_real_time)
    }
}

/// A decision about a fact that the file does not contain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assumption {
    /// The subject: `format`, `model`, `initial`, `failed_cas`, `nil_reads`, `keys`, `times` (see
    /// [`SESSIONS_ONLY`]), `unit`, `other_unit`, `order`, `clocks`, `processes`, `clients`, `writes`,
    /// `nemesis`, `fields`, `errors`, `echoes`, `example`, `unused`, `doubt`.
    pub name: &'static str,
    /// The assumed value.
    pub value: Value,
    /// The assumption as a sentence.
    pub words: String,
}

/// The value of the assumption `times` if a history contains only the order within each session.
/// Its sessions become its processes. The order between operations of different processes then has
/// no meaning.
pub const SESSIONS_ONLY: &str = "sessions";

/// The name of an assumption that lists the fields, results or files that were not used.
pub const UNUSED: &str = "unused";
/// The name of the assumption that the times may have another unit. Its value is a pair: the unit
/// that was used and the other one, in nanoseconds.
pub const OTHER_UNIT: &str = "other_unit";
/// The name of the assumption that the times are too coarse. Its value is `order` if the order of
/// the operations rests on them, else `durations`.
pub const DOUBT: &str = "doubt";
/// The name of the assumption that lists the names of clients. Its value has pairs of a session and
/// a name.
pub const CLIENTS: &str = "clients";
/// The name of the assumption that a queue is that of a broker, which may deliver a message again.
pub const DELIVERIES: &str = "deliveries";

impl Assumption {
    /// Whether this says that only the order within each process is known.
    pub fn excludes_real_time(&self) -> bool {
        self.name == "times" && self.value == Value::from(SESSIONS_ONLY)
    }
}

/// A history that was read from a file, and its judgements.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The path, as given on the command line.
    pub path: String,
    /// Assumptions about facts that the file does not contain.
    pub assumed: Vec<Assumption>,
    /// For a history of transactions: isolation levels by name, from weak to strong, and whether
    /// the history satisfies each; `None` if that is unknown.
    pub levels: Vec<(&'static str, Option<bool>)>,
    /// Orders that prove the satisfied levels.
    pub orders: Vec<Order>,
    /// Linearizations of each object, if a certificate was requested.
    pub linearizations: Vec<Linearization>,
    /// Objects without a linearization, and why.
    pub uncertified: Vec<String>,
    /// The history with its judgements and verdict. Fields that only a run of Wrack has are empty.
    pub run: Run,
}

impl Check {
    /// Whether the file contains times. Otherwise times only express an order.
    pub fn has_times(&self) -> bool {
        has_times(&self.assumed)
    }
}

/// Whether a file about which this was assumed contains times.
pub fn has_times(assumed: &[Assumption]) -> bool {
    let made_up = |one: &Assumption| {
        one.name == "times" && ["none", SESSIONS_ONLY].map(Into::into).contains(&one.value)
    };
    !assumed.iter().any(made_up)
}
