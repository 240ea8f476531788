//! Registers with atomic reads and writes of several at once.
//!
//! ```text
//! x = 0, y = 0   txn [["write", "x", 1], ["read", "y", nil]] → x = 1, y = 0, answers y = 0
//! ```
//! The name of the operation does not matter, only its argument.
//! Source: the multi-register of Jepsen's Knossos.

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Value};

use crate::sequential::values::{number_in, numbered};
use crate::sequential::{Effect, Model, ModelError, Values, learned};

/// Lists of reads and writes. Every register is initially nil, or has the value in the list of
/// `[register, value]` pairs given to [`Model::start_at`].
#[derive(Clone, Debug, Default)]
pub struct MultiRegister {
    numbers: FxHashMap<Value, u32>,
    values: Values,
    initial: Vec<u32>,
}

/// The access of an operation to one register. Values are identified by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Access {
    /// The number of the register.
    pub register: u32,
    /// The value before the operation, if it is known.
    pub found: Option<u32>,
    /// The value after the operation; `None` if it does not change.
    pub left: Option<u32>,
}

/// The effect of an operation on registers. Each register occurs at most once.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It makes all these accesses atomically.
    All(Vec<Access>),
    /// It contradicts itself: a read returned another value than its own earlier read or write.
    Broken,
}

impl Model for MultiRegister {
    /// The value of each register, by number, without initial ones at the end.
    type State = Vec<u32>;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "multi-register",
        doc: "Registers, initially nil. The argument of an operation is a list of `[\"read\", \
              register, nil]` and `[\"write\", register, value]`, executed atomically in this \
              order; its result is the same list with the values of the reads.",
    };

    fn initial(&self) -> Vec<u32> {
        self.initial.clone()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let wrong = || ModelError::wrong_initial::<Self>(initial);
        for pair in initial.as_list().ok_or_else(wrong)? {
            let (register, value) = pair.as_pair().ok_or_else(wrong)?;
            let register = number_in(&mut self.numbers, register);
            let value = self.values.number(value);
            put(&mut self.initial, register, value);
        }
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let known = learned(operation).filter(|result| !result.is_nil());
        let list = known.unwrap_or(&operation.argument);
        let wrong = || {
            let wanted = "a list of [\"read\" or \"write\", register, value]";
            ModelError::wrong_value(operation, wanted, list)
        };
        let mut all = Vec::<Access>::new();
        let mut broken = false;
        for entry in list.as_list().ok_or_else(wrong)? {
            let [function, register, value] = entry.as_list().ok_or_else(wrong)? else {
                return Err(wrong());
            };
            let register = number_in(&mut self.numbers, register);
            let access = access(&mut all, register);
            match function {
                Value::Text(read) if read == "read" => {
                    let value = known.map(|_| self.values.number(value));
                    broken |= !access.read(value);
                }
                Value::Text(write) if write == "write" => {
                    access.left = Some(self.values.number(value));
                }
                _ => return Err(wrong()),
            }
        }
        all.order_by(|access| access.register);
        Ok(if broken { Step::Broken } else { Step::All(all) })
    }

    fn step(&self, state: &Vec<u32>, step: &Step) -> Option<Vec<u32>> {
        let Step::All(all) = step else {
            return None;
        };
        let legal = |access: &Access| access.found.is_none_or(|value| value == get(state, access));
        if !all.iter().all(legal) {
            return None;
        }
        let mut next = state.clone();
        for access in all {
            access.left.inspect(|value| put(&mut next, access.register, *value));
        }
        Some(next)
    }

    fn show(&self, state: &Vec<u32>) -> String {
        let told = |(register, value): (usize, &u32)| {
            format!("{} {}", numbered(&self.numbers, register as u32), self.values.value(*value))
        };
        state.iter().enumerate().map(told).collect::<Vec<_>>().join(", ")
    }

    fn effect(&self, step: &Step) -> Effect {
        match step {
            Step::All(all) if all.iter().any(|access| access.left.is_some()) => Effect::Any,
            _ => Effect::None,
        }
    }

    fn out_of_reach(&self, _: &Vec<u32>, goal: &Step) -> bool {
        *goal == Step::Broken
    }

    /// A step helps a read that finds all its values, of which one is new.
    fn helps(&self, state: &Vec<u32>, step: &Step, read: &Step) -> bool {
        let mut common = meetings(step, read).filter_map(|(one, other)| {
            let (left, found) = (one.left?, other.found?);
            Some((left == found, found != get(state, one)))
        });
        let mut new = false;
        common.all(|(fits, differs)| {
            new |= differs;
            fits
        }) && new
    }

    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        let mut common = meetings(step, goal).filter_map(|(one, other)| one.left.zip(other.found));
        let mut met = false;
        common.all(|(left, found)| {
            met = true;
            left == found
        }) && met
    }

    /// Two steps touch each other if one of them writes a register that both access.
    fn touches(&self, one: &Step, other: &Step) -> bool {
        meetings(one, other).any(|(one, other)| one.left.is_some() || other.left.is_some())
    }
}

impl Access {
    /// Adds a read. Returns whether it agrees with the operation's earlier accesses.
    fn read(&mut self, value: Option<u32>) -> bool {
        match (self.left.or(self.found), value) {
            (_, None) => true,
            (None, value) => {
                self.found = value;
                true
            }
            (own, value) => own == value,
        }
    }
}

/// The access to a register; a new, empty one if the operation has not accessed it yet.
fn access(all: &mut Vec<Access>, register: u32) -> &mut Access {
    let known = all.iter().position(|access| access.register == register);
    let place = known.unwrap_or_else(|| {
        all.push(Access { register, found: None, left: None });
        all.len() - 1
    });
    &mut all[place]
}

/// The accesses of two steps to the registers that both use.
fn meetings<'a>(one: &'a Step, other: &'a Step) -> impl Iterator<Item = (&'a Access, &'a Access)> {
    let of = |step: &'a Step| match step {
        Step::All(all) => all.as_slice(),
        Step::Broken => &[],
    };
    let others = of(other);
    of(one).iter().filter_map(move |one| {
        let place = others.binary_search_by_key(&one.register, |other| other.register).ok()?;
        Some((one, &others[place]))
    })
}

fn get(state: &[u32], access: &Access) -> u32 {
    state.get(access.register as usize).copied().unwrap_or(crate::sequential::INITIAL)
}

fn put(state: &mut Vec<u32>, register: u32, value: u32) {
    let place = register as usize;
    if state.len() <= place {
        state.resize(place + 1, crate::sequential::INITIAL);
    }
    state[place] = value;
    while state.last() == Some(&crate::sequential::INITIAL) {
        state.pop();
    }
}

#[cfg(test)]
mod tests {
    use super::MultiRegister;
    use crate::sequential::testing::{check, check_from, check_refused, started, txn};

    #[test]
    fn all_is_read_and_written_at_once() {
        let write = txn("[[write, x, 1], [write, y, 2]]");
        let both = |x: i64, y: i64| txn(&format!("[[read, x, {x}], [read, y, {y}]]"));
        check::<MultiRegister>(&txn("[[read, x, nil]]"), true);
        check::<MultiRegister>(&format!("{write}; {}", both(1, 2)), true);
        check::<MultiRegister>(&format!("{write}; {}", both(1, 1)), false);
        let swap = txn("[[read, x, 1], [write, x, 3]]");
        check::<MultiRegister>(&format!("{write}; {swap}; {}", both(3, 2)), true);
        check::<MultiRegister>(&format!("{write}; {swap}; {swap}"), false);
        check_from::<MultiRegister>("[[x, 0], [y, 0]]", &both(0, 0), true);
    }

    #[test]
    fn an_operation_reads_its_own_writes() {
        check::<MultiRegister>(&txn("[[write, x, 1], [read, x, 1]]"), true);
        check::<MultiRegister>(&txn("[[write, x, 1], [read, x, 2]]"), false);
        check::<MultiRegister>(&txn("[[read, x, nil], [read, x, 1]]"), false);
    }

    #[test]
    fn the_reads_of_an_operation_with_unknown_outcome_are_not_checked() {
        let (write, read) = (txn("[[write, x, 7]]"), txn("[[read, y, 1]]"));
        let doubtful = "txn [[read, x, nil], [write, y, 1]] = ?";
        check::<MultiRegister>(&format!("{write}; {doubtful}; {read}"), true);
    }

    #[test]
    fn invalid_lists_are_refused() {
        let needs = "txn needs a list of [\"read\" or \"write\", register, value]";
        check_refused::<MultiRegister>("txn 7", &format!("{needs}, not 7"));
        let why = format!("{needs}, not [[\"append\", \"x\", 1]]");
        check_refused::<MultiRegister>("txn [[append, x, 1]]", &why);
        assert!(started::<MultiRegister>("7").is_err());
    }
}
