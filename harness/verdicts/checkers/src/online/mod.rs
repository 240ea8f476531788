//! Checks guarantees while operations arrive: reports the first anomaly at once, with memory that
//! does not grow with the history.
//!
//! An [`Online`] checker receives invocations and completions in the order of the history. After
//! each completion it knows whether the history *so far* breaks its guarantee; open operations
//! count as indeterminate.
//! * If it reports an anomaly, the history so far is invalid for the other checker, too.
//! * If it reports nothing and has no [`doubt`](Online::doubt), the history is valid.
//! * Some cases cannot be decided in bounded memory: a value that several operations may have
//!   written, a refused cas, a forgotten version. Then `doubt` returns the reason.
//!
//! | guarantee | models | memory, besides pending and indeterminate operations |
//! |---|---|---|
//! | LIN | `register`, `cas-register` (`register`) | for each key, the values that may still be read |
//! | LIN | `g-set`, `set` (`set`) | each element once |
//! | SETFULL | `g-set`, `set` (`set`) | each element once |
//! | LOG | `log` (`log`) | the last entries, up to a limit |
//! | RYW, MR, MW, WFR | `register`, `cas-register` (`sessions`) | the last versions, up to a limit |
//!
//! The keys themselves are never forgotten. `tests` compares each of these checkers with the one
//! for whole histories, event by event.

mod forgotten;
mod log;
mod register;
mod sessions;
mod set;
mod written;

#[cfg(test)]
mod tests;

use wrack_history::catalogue::defaults;
use wrack_history::{Anomaly, Operation, Settings, Value};

use crate::by_code;
use crate::support::anomaly::anomaly_of;
use crate::support::words::short;

/// A checker of one guarantee that receives operations one by one.
pub trait Online {
    /// Records the invocation of an operation, whose outcome is not known yet.
    fn invoke(&mut self, operation: &Operation);

    /// Records the outcome of an operation, which may be `info`. Returns the first anomaly when it
    /// is certain. After that, the checker must not be called again.
    fn complete(&mut self, operation: &Operation) -> Option<Anomaly>;

    /// Ends the history, and returns an anomaly that only the end proves.
    fn finish(&mut self) -> Option<Anomaly> {
        None
    }

    /// The number of operations, values, versions and entries in memory.
    fn held(&self) -> usize;

    /// Why the result is inconclusive although no anomaly was found; `None` if the guarantee holds.
    fn doubt(&self) -> Option<&str>;
}

/// The online checker of a guarantee for objects of this model; `None` if there is none.
pub fn online(
    code: &str,
    model: &str,
    initial: &Value,
    settings: &Settings,
) -> Option<Box<dyn Online + Send>> {
    let is_set = matches!(model, "g-set" | "set");
    let is_register = matches!(model, "register" | "cas-register");
    Some(match code {
        "LIN" if is_register => Box::new(register::Registers::new(initial)),
        "LIN" if is_set => Box::new(set::Sets::linearizable(initial)),
        "SETFULL" if is_set => {
            Box::new(set::Sets::found(initial, settings.flag("immediate").unwrap_or(false)))
        }
        "LOG" if model == "log" && is_default(code, settings) => Box::new(log::Logs::new(initial)),
        "RYW" | "MR" | "MW" | "WFR" if is_register && is_default(code, settings) => {
            Box::new(sessions::Sessions::new(code, initial))
        }
        _ => return None,
    })
}

/// Whether a guarantee has its default parameters; other settings need the whole history.
fn is_default(code: &str, settings: &Settings) -> bool {
    let parameters = by_code(code).map_or(&[][..], |guarantee| guarantee.info.parameters);
    let known = defaults(parameters);
    settings.0.iter().all(|(name, setting)| known.0.get(name) == Some(setting))
}

/// The facts about an operation that explanations need.
#[derive(Clone, Copy, Debug)]
struct Note {
    id: u64,
    process: u32,
    did: Did,
    /// The time of its completion, or of its invocation while it is open.
    ns: u64,
}

#[derive(Clone, Copy, Debug)]
enum Did {
    Write,
    Cas,
    Read,
}

impl Note {
    fn of(operation: &Operation) -> Self {
        let did = match operation.function.as_str() {
            "read" => Did::Read,
            "cas" => Did::Cas,
            _ => Did::Write,
        };
        let ns = operation.complete.ns;
        let ns = if ns == u64::MAX { operation.invoke.ns } else { ns };
        Self { id: operation.id, process: operation.process, did, ns }
    }

    /// `write(2) by process 1`.
    fn noun(&self, value: &Value) -> String {
        let (value, process) = (short(value), self.process);
        match self.did {
            Did::Write => format!("write({value}) by process {process}"),
            Did::Cas => format!("cas(…, {value}) by process {process}"),
            Did::Read => format!("read of {value} by process {process}"),
        }
    }
}

/// An anomaly of one key that the completion of `by` proves; operations are sorted by id.
fn anomaly(
    code: &str,
    by: &Operation,
    explanation: String,
    operations: impl IntoIterator<Item = u64>,
) -> Anomaly {
    let mut operations: Vec<u64> = operations.into_iter().chain([by.id]).collect();
    operations.sort_unstable();
    operations.dedup();
    Anomaly { code: code.into(), operations, ..anomaly_of(by, explanation) }
}
