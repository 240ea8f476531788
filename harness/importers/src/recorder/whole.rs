//! Completes a history: joins several files, and adds order, processes and faults that no file
//! contains.

use wrack_history::value::Value;

use super::{Recorder, clock};
use crate::{Assumption, faults, order};

impl Recorder {
    /// Adds the content of another file of the same history.
    pub fn join(&mut self, other: Self) {
        let known = self.history.operations.len();
        if !self.keys.is_empty() || !other.keys.is_empty() {
            self.keys.resize(known, Value::Nil);
            self.keys.extend(other.keys);
            self.keys.resize(known + other.history.operations.len(), Value::Nil);
        }
        order::join(&mut self.history, other.history);
        self.places.extend(other.places);
        (self.timed, self.untimed) = (self.timed + other.timed, self.untimed + other.untimed);
        self.goes_on |= other.goes_on;
        self.without_function = self.without_function.or(other.without_function);
        self.by_time = true;
        let new = |said: &Assumption| self.assumed.iter().all(|known| known.name != said.name);
        let new: Vec<_> = other.assumed.into_iter().filter(new).collect();
        self.assumed.extend(new);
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
        if self.timed > 0 {
            clock::count_from_first(&mut self.history);
        }
        if self.goes_on || self.by_time {
            let count = order::one_at_a_time(&mut self.history.operations);
            self.assumed.extend((count > 0).then(|| Assumption {
                name: "processes",
                value: "go-on".into(),
                words: format!(
                    "{count} operations begin while the last one of their client may still be open: each gets \
                     a new process in the same session"
                ),
            }));
        }
        self.assumed.extend(faults::pair(&mut self.history.nemesis));
        if self.unnamed > 0 {
            let words = "the file contains no processes: each operation gets its own process";
            self.assumed.push(Assumption {
                name: "processes",
                value: "none".into(),
                words: words.into(),
            });
        }
    }
}
