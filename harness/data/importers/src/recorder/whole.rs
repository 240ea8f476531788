//! Completes a history: joins several files, and adds order, processes and faults that no file
//! contains.

use smol_str::SmolStr;
use wrack_history::check::CLIENTS;
use wrack_history::value::Value;

use super::Recorder;
use crate::records::Notes;
use crate::{Assumption, assume, clock, faults, merge, order, some_of};

impl Recorder {
    /// Prepares another file of the same history: a name gets the number that it has here.
    ///
    /// Errors: the files name their clients or count their times in different ways.
    pub fn align(&mut self, other: &mut Self) -> Result<(), String> {
        if self.has_clock_jump || other.has_clock_jump {
            return Err(
                "the clock jumps back in one of these logs, so they cannot be merged by time: \
                        concatenate them in their order, or check history.edn"
                    .into(),
            );
        }
        self.clock.join(other.clock)?;
        self.has_numbers |= other.has_numbers;
        if self.has_numbers && !(self.names.is_empty() && other.names.is_empty()) {
            return Err(
                "some files have numbers for processes, and others names: use one kind".into()
            );
        }
        if other.names.is_empty() {
            return Ok(());
        }
        let mut numbers = Vec::new();
        for (_, name) in other.named() {
            let next = self.names.len() as u32;
            numbers.push(*self.names.entry(name).or_insert(next));
        }
        for operation in &mut other.history.operations {
            operation.process = numbers[operation.process as usize];
            operation.session = operation.process;
        }
        Ok(())
    }

    /// Whether each operation has got a process of its own, because the file names none.
    pub(crate) fn lacks_processes(&self) -> bool {
        self.unnamed > 0
    }

    /// The clients with names, sorted by their numbers.
    pub fn named(&self) -> Vec<(u32, SmolStr)> {
        let mut named: Vec<_> = self.names.iter().map(|(name, at)| (*at, name.clone())).collect();
        named.sort_unstable();
        named
    }

    /// Adds the content of another file of the same history, which was [aligned](Self::align).
    pub fn join(&mut self, other: Self) {
        self.columns.join(other.columns);
        self.notes.join(other.notes);
        let known = self.history.operations.len();
        if !self.keys.is_empty() || !other.keys.is_empty() {
            self.keys.resize(known, Value::Nil);
            self.keys.extend(other.keys);
            self.keys.resize(known + other.history.operations.len(), Value::Nil);
        }
        merge::append(&mut self.history, other.history);
        self.places.extend(other.places);
        (self.timed, self.untimed) = (self.timed + other.timed, self.untimed + other.untimed);
        self.goes_on |= other.goes_on;
        self.unnamed += other.unnamed;
        self.completed_only = self.completed_only.or(other.completed_only);
        self.without_function = self.without_function.or(other.without_function);
        self.by_time = true;
        let new = |said: &Assumption| self.assumed.iter().all(|known| known.name != said.name);
        let new: Vec<_> = other.assumed.into_iter().filter(new).collect();
        self.assumed.extend(new);
        self.assumed.retain(|said| said.name != Notes::ERRORS);
        self.assumed.extend(self.notes.assumption(&self.columns));
    }

    /// Derives what the files do not contain: a common order, processes and faults.
    pub fn finish(&mut self) {
        if self.by_time {
            let order = order::by_time(&mut self.history, 0);
            let (places, keys) = (std::mem::take(&mut self.places), std::mem::take(&mut self.keys));
            self.places = order.iter().map(|at| places[*at]).collect();
            if !keys.is_empty() {
                self.keys =
                    order.iter().map(|at| keys.get(*at).cloned().unwrap_or_default()).collect();
            }
            let operations = self.history.operations.iter_mut();
            operations.zip(0..).for_each(|(operation, id)| operation.id = id);
        }
        self.assumed.extend(self.clock.doubt(&self.history.operations, self.by_time));
        if self.timed > 0 {
            self.assumed.extend(clock::count_from_first(&mut self.history));
        }
        if self.goes_on || self.by_time {
            self.assumed.extend(order::one_at_a_time(&mut self.history.operations));
        }
        self.assumed.extend(faults::pair(&mut self.history.nemesis));
        self.assumed.extend(clients(&self.named()));
        if self.unnamed > 0 {
            let words = "the file contains no processes: each operation gets its own process";
            self.assumed.push(assume("processes", "none", words));
        }
    }
}

/// Lists the names of clients.
fn clients(named: &[(u32, SmolStr)]) -> Option<Assumption> {
    let pair = |(session, name): &(u32, SmolStr)| {
        Value::pair(i64::from(*session).into(), Value::Text(name.clone()))
    };
    let names: Vec<&str> = named.iter().map(|(_, name)| name.as_str()).collect();
    (!named.is_empty()).then(|| Assumption {
        name: CLIENTS,
        value: Value::list(named.iter().map(pair)),
        words: format!("each name is one client: {}", some_of(&names)),
    })
}
