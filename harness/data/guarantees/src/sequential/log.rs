//! A log with append, and read from an offset.
//!
//! ```text
//! []  append a = 0 → [a]   append b → [a, b]   read 1 = [b]   read = [a, b]   read [0, 1] = [a]
//! ```
//! A poll may return fewer entries than a read, so this model does not have it.
//! Source: Kafka's log, and the workload `kafka` of Jepsen and Maelstrom.

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::values::{number_in, numbered};
use crate::sequential::{Effect, Model, ModelError, learned, listed};

/// `append` of one entry; `read` of all entries, from an offset on, or with `[offset, limit]`. The
/// log is initially empty, or contains the entries given to [`Model::start_at`].
///
/// Entries are identified by numbers. The *spine* is the longest prefix of the log that the
/// compiled reads returned. A state that agrees with the spine is stored as a length.
#[derive(Clone, Debug, Default)]
pub struct Log {
    numbers: FxHashMap<Value, u32>,
    /// The values of the spine.
    values: Vec<Value>,
    /// The numbers of the spine.
    spine: Vec<u32>,
    initial: usize,
}

/// The content of a log: the first `shared` entries of the spine, followed by `rest`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Entries {
    shared: usize,
    rest: Vec<u32>,
}

/// Entries that a read returned, by number.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Found {
    /// This many entries, equal to those of the spine.
    Spine(usize),
    /// Entries that differ from the spine, or that were not on it when the read was compiled.
    Other(Vec<u32>),
}

/// A read and its result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Read {
    /// The first offset.
    pub from: usize,
    /// The maximal number of entries.
    pub limit: usize,
    /// The returned entries.
    pub found: Found,
}

/// The effect of an operation on a log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It appends an entry.
    Append {
        /// The number of the entry.
        entry: u32,
        /// The offset of the entry; `None` if it is unknown.
        offset: Option<i64>,
    },
    /// It returned these entries; `None` if the result is unknown.
    Read(Option<Read>),
}

impl Model for Log {
    type State = Entries;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "log",
        doc: "Entries in order, initially none. `append` adds one at the end and returns its \
              offset, counted from 0, or nil if the system does not report it. `read` returns all \
              entries as a list; with an offset as its argument it returns those from there on, \
              and with `[offset, limit]` at most `limit` of them.",
    };

    fn initial(&self) -> Entries {
        Entries { shared: self.initial, rest: Vec::new() }
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let entries =
            initial.as_list().ok_or_else(|| ModelError::wrong_initial::<Self>(initial))?;
        assert!(self.values.is_empty(), "the initial value comes before all others");
        self.compile_found(0, entries);
        self.initial = entries.len();
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "append" => {
                let entry = self.number(&operation.argument);
                Ok(Step::Append { entry, offset: offset(operation)? })
            }
            "read" => self.compile_read(operation),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &Entries, step: &Step) -> Option<Entries> {
        match step {
            Step::Append { entry, offset } => {
                let fits = offset.is_none_or(|offset| offset == state.count() as i64);
                fits.then(|| self.appended(state, *entry))
            }
            Step::Read(None) => Some(state.clone()),
            Step::Read(Some(read)) => {
                let there = state.count().saturating_sub(read.from).min(read.limit);
                let legal = there == read.found.count() && self.agrees(state, read);
                legal.then(|| state.clone())
            }
        }
    }

    fn show(&self, state: &Entries) -> String {
        let numbers = self.spine[..state.shared].iter().chain(&state.rest);
        Value::list(numbers.map(|number| numbered(&self.numbers, *number))).to_string()
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::Read(_) => Effect::None,
            Step::Append { .. } => Effect::Any,
        }
    }

    /// A log never becomes shorter, and no entry changes.
    fn out_of_reach(&self, state: &Entries, goal: &Step) -> bool {
        match goal {
            Step::Append { offset, .. } => {
                offset.is_some_and(|offset| offset < state.count() as i64)
            }
            Step::Read(None) => false,
            Step::Read(Some(read)) => state.count() > read.count_max() || !self.agrees(state, read),
        }
    }

    /// An append helps a read unless the read is out of reach after it.
    fn helps(&self, state: &Entries, step: &Step, read: &Step) -> bool {
        self.step(state, step).is_some_and(|next| !self.out_of_reach(&next, read))
    }
}

impl Log {
    /// The spine: the longest prefix of the log that reads returned, by number.
    pub fn spine(&self) -> &[u32] {
        &self.spine
    }

    /// The number of initial entries on the spine.
    pub fn initial_count(&self) -> usize {
        self.initial
    }

    /// The number of different entries in the history.
    pub fn entries(&self) -> usize {
        self.numbers.len()
    }

    /// The entries that a read returned, by number.
    pub fn found<'a>(&'a self, read: &'a Read) -> &'a [u32] {
        match &read.found {
            Found::Spine(count) => &self.spine[read.from..read.from + count],
            Found::Other(entries) => entries,
        }
    }

    fn number(&mut self, entry: &Value) -> u32 {
        number_in(&mut self.numbers, entry)
    }

    /// Compiles an append that returns no offset.
    pub(crate) fn compile_append(&mut self, entry: &Value) -> Step {
        Step::Append { entry: self.number(entry), offset: None }
    }

    fn compile_read(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let argument = &operation.argument;
        let natural = |value: &Value| value.as_integer().and_then(|n| usize::try_from(n).ok());
        let range = match argument {
            Value::Nil => Some((0, usize::MAX)),
            Value::Integer(_) => natural(argument).map(|from| (from, usize::MAX)),
            _ => argument.as_pair().and_then(|(from, limit)| natural(from).zip(natural(limit))),
        };
        let wanted = "nothing, an offset or [offset, limit]";
        let (from, limit) =
            range.ok_or_else(|| ModelError::wrong_value(operation, wanted, argument))?;
        let Some(answer) = learned(operation) else {
            return Ok(Step::Read(None));
        };
        let found = self.compile_found(from, listed(operation, answer)?);
        Ok(Step::Read(Some(Read { from, limit, found })))
    }

    /// Compares entries from an offset on with the spine, and extends it if they agree.
    fn compile_found(&mut self, from: usize, entries: &[Value]) -> Found {
        let known = self.values.get(from..).unwrap_or_default();
        let common = known.len().min(entries.len());
        if from > self.values.len() || known[..common] != entries[..common] {
            return Found::Other(entries.iter().map(|entry| self.number(entry)).collect());
        }
        for entry in &entries[common..] {
            let number = self.number(entry);
            self.spine.push(number);
            self.values.push(entry.clone());
        }
        Found::Spine(entries.len())
    }

    fn appended(&self, state: &Entries, entry: u32) -> Entries {
        let mut next = state.clone();
        if next.rest.is_empty() && self.spine.get(next.shared) == Some(&entry) {
            next.shared += 1;
        } else {
            next.rest.push(entry);
        }
        next
    }

    fn entry(&self, state: &Entries, offset: usize) -> u32 {
        match offset.checked_sub(state.shared) {
            None => self.spine[offset],
            Some(beyond) => state.rest[beyond],
        }
    }

    /// Whether the log and a read agree on the entries that both contain.
    fn agrees(&self, state: &Entries, read: &Read) -> bool {
        let end = read.from.saturating_add(read.found.count()).min(state.count());
        let start = match read.found {
            Found::Spine(_) => read.from.max(state.shared),
            Found::Other(_) => read.from,
        };
        let found = self.found(read);
        (start..end).all(|offset| self.entry(state, offset) == found[offset - read.from])
    }
}

/// The offset that an append returned.
fn offset(append: &Operation) -> Result<Option<i64>, ModelError> {
    match learned(append) {
        None | Some(Value::Nil) => Ok(None),
        Some(Value::Integer(offset)) => Ok(Some(*offset)),
        Some(other) => Err(ModelError::wrong_value(append, "an offset as its result", other)),
    }
}

impl Entries {
    pub fn count(&self) -> usize {
        self.shared + self.rest.len()
    }
}

impl Found {
    /// The number of returned entries.
    pub fn count(&self) -> usize {
        match self {
            Self::Spine(count) => *count,
            Self::Other(entries) => entries.len(),
        }
    }
}

impl Read {
    /// The minimal number of entries in the log at the time of the read.
    pub fn count_min(&self) -> usize {
        match self.found.count() {
            0 => 0,
            found => self.from.saturating_add(found),
        }
    }

    /// The maximal number of entries in the log at the time of the read.
    pub fn count_max(&self) -> usize {
        match self.found.count() {
            found if found < self.limit => self.from.saturating_add(found),
            _ => usize::MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Log;
    use crate::sequential::Model;
    use crate::sequential::testing::{check, check_from, check_refused, operation, started};

    #[test]
    fn a_log_keeps_entries_in_order() {
        let with = |last: &str, legal: bool| {
            check::<Log>(&format!("append 7 = 0; append 8; append 7 = 2; {last}"), legal);
        };
        with("read = [7, 8, 7]", true);
        with("read 1 = [8, 7]", true);
        with("read 3 = []", true);
        with("read 9 = []", true);
        with("read [1, 1] = [8]", true);
        with("read [1, 0] = []", true);
        with("read = [7, 8]", false);
        with("read 2 = []", false);
        with("read [1, 2] = [8]", false);
        with("read [1, 1] = [8, 7]", false);
        with("read = [8, 7, 7]", false);
        with("append 9 = 2", false);
        with("append 9 = 4", false);
        with("append 9 = -1", false);
    }

    #[test]
    fn equal_logs_are_equal_states_whatever_was_read() {
        let mut log = Log::default();
        let steps = ["read = [1, 2]", "read = [1, 3]", "append 1", "append 2", "append 3"];
        let [.., one, two, three] = steps.map(|step| log.compile(&operation(step)).unwrap());
        let after = |steps: &[&super::Step]| {
            steps.iter().fold(log.initial(), |state, step| log.step(&state, step).unwrap())
        };
        assert_eq!(after(&[&one, &two, &two]).count(), 3);
        assert_ne!(after(&[&one, &two]), after(&[&one, &three]));
        let read = log.clone().compile(&operation("read 0 = [1]")).unwrap();
        assert!(log.out_of_reach(&after(&[&two]), &read));
    }

    #[test]
    fn a_log_may_start_with_entries() {
        check_from::<Log>("[5, 6]", "read = [5, 6]; append 7 = 2; read 1 = [6, 7]", true);
        check_from::<Log>("[5, 6]", "read = []", false);
        assert!(started::<Log>("7").is_err());
    }

    #[test]
    fn invalid_offsets_are_refused() {
        let why = "read needs nothing, an offset or [offset, limit], not -1";
        check_refused::<Log>("read -1 = []", why);
        check_refused::<Log>("append 1 = end", "append needs an offset as its result, not \"end\"");
        check_refused::<Log>("pop = 1", "the model log has no function \"pop\"");
    }
}
