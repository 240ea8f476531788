//! A set, read as a whole or by single elements.
//!
//! ```text
//! {}  add a = true → {a}   add b → {a, b}   read = [b, a]   remove a → {b}   contains a = false
//! ```
//! Without `remove` it is the g-set of Jepsen, Maelstrom and the CRDT papers.

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::values::number_in;
use crate::sequential::{Effect, Model, ModelError, learned, listed};

/// `add`, `remove` and `contains` of one element, and `read` of all.
#[derive(Clone, Debug, Default)]
pub struct Set {
    numbers: FxHashMap<Value, u32>,
    initial: Elements,
    /// Whether an operation of the history removes an element.
    removes: bool,
    /// The result of the last compiled read, and its elements. The next result usually extends it.
    last_read: (Value, Elements),
}

/// A bit for the number of each element; the last word is never 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Elements(Vec<u64>);

/// The effect of an operation on a set. Elements are identified by their numbers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It returned these elements; `None` if the result is unknown.
    Read(Option<Elements>),
    /// It returned an element twice, which is never legal.
    Twice,
    /// The element is in the set afterwards.
    Add(u32),
    /// The element is not in the set afterwards.
    Remove(u32),
    /// It found that the element is in the set, or is not, and changes nothing.
    Found(u32, bool),
    /// It added the element (`true`) or removed it (`false`), and the set changed.
    Changed(u32, bool),
}

impl Step {
    /// The element that the step concerns; `None` if it concerns all.
    pub fn element(&self) -> Option<u32> {
        match *self {
            Self::Read(_) | Self::Twice => None,
            Self::Add(element) | Self::Remove(element) => Some(element),
            Self::Found(element, _) | Self::Changed(element, _) => Some(element),
        }
    }

    /// Whether its element is in the set afterwards; `None` if the step never changes that.
    pub fn leaves(&self) -> Option<bool> {
        match *self {
            Self::Add(_) => Some(true),
            Self::Remove(_) => Some(false),
            Self::Changed(_, present) => Some(present),
            Self::Read(_) | Self::Twice | Self::Found(..) => None,
        }
    }

    /// Whether its element must be in the set before; `None` if that does not matter.
    pub fn expects(&self) -> Option<bool> {
        match *self {
            Self::Found(_, present) => Some(present),
            Self::Changed(_, present) => Some(!present),
            Self::Read(_) | Self::Twice | Self::Add(_) | Self::Remove(_) => None,
        }
    }
}

impl Model for Set {
    type State = Elements;
    type Step = Step;
    const INFO: &'static ModelInfo = &ModelInfo {
        name: "set",
        doc: "A set of elements, initially empty. `add` adds one and `remove` removes one, whether \
              it was present or not; a result `true` or `false` states whether the set changed. \
              `contains` returns whether an element is present. `read` returns all elements once, \
              as a list in any order. The set may start with a list of elements.",
    };

    fn initial(&self) -> Elements {
        self.initial.clone()
    }

    /// The initial value is a list of elements without duplicates.
    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        let wrong = || ModelError::wrong_initial::<Self>(initial);
        for element in initial.as_list().ok_or_else(wrong)? {
            let number = self.number(element);
            if !self.initial.insert(number) {
                return Err(wrong());
            }
        }
        Ok(())
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        match operation.function.as_str() {
            "add" => Ok(self.compile_change(operation, true)),
            "remove" | "delete" => {
                self.removes = true;
                Ok(self.compile_change(operation, false))
            }
            "contains" => self.compile_contains(operation),
            "read" => learned(operation)
                .map_or(Ok(Step::Read(None)), |list| self.compile_read(operation, list)),
            _ => Err(ModelError::unknown_function::<Self>(operation)),
        }
    }

    fn step(&self, state: &Elements, step: &Step) -> Option<Elements> {
        let as_expected = match step {
            Step::Read(found) => found.as_ref().is_none_or(|found| found == state),
            Step::Twice => false,
            step => step.expects().is_none_or(|present| Some(present) == state.of(step)),
        };
        as_expected.then(|| match (step.element(), step.leaves()) {
            (Some(element), Some(true)) => state.with(element),
            (Some(element), Some(false)) => state.without(element),
            _ => state.clone(),
        })
    }

    fn show(&self, state: &Elements) -> String {
        let mut elements: Vec<(&Value, u32)> = self.numbers.iter().map(|(v, n)| (v, *n)).collect();
        elements.retain(|(_, number)| state.has(*number));
        elements.sort_unstable_by_key(|(_, number)| *number);
        Value::list(elements.into_iter().map(|(value, _)| value.clone())).to_string()
    }

    fn effect(&self, step: &Step) -> Effect {
        if step.leaves().is_some() { Effect::Any } else { Effect::None }
    }

    /// If no operation removes elements, an added element remains.
    fn out_of_reach(&self, state: &Elements, goal: &Step) -> bool {
        match goal {
            Step::Read(Some(found)) => !self.removes && !state.is_subset(found),
            Step::Twice => true,
            goal => {
                let late = goal.expects() == Some(false) && state.of(goal) == Some(true);
                late && !self.removes
            }
        }
    }

    /// A step helps a read that requires the step's element in the new state.
    fn helps(&self, state: &Elements, step: &Step, read: &Step) -> bool {
        let (Some(element), Some(present)) = (step.element(), step.leaves()) else {
            return false;
        };
        let wanted = match read {
            Step::Read(Some(found)) => found.has(element) == present,
            read => read.element() == Some(element) && read.expects() == Some(present),
        };
        wanted && state.has(element) != present
    }

    /// Only steps on the same element change whether it is present.
    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        goal.expects().is_none() || step.element() == goal.element()
    }

    /// Only different changes of the same element touch each other.
    fn touches(&self, one: &Step, other: &Step) -> bool {
        one.element() == other.element() && one != other
    }
}

impl Set {
    /// The number of elements that the history names.
    pub fn elements(&self) -> usize {
        self.numbers.len()
    }

    fn number(&mut self, element: &Value) -> u32 {
        number_in(&mut self.numbers, element)
    }

    /// A result other than `true` or `false` gives no information about the set.
    fn compile_change(&mut self, operation: &Operation, present: bool) -> Step {
        let element = self.number(&operation.argument);
        match (learned(operation), present) {
            (Some(Value::Bool(true)), _) => Step::Changed(element, present),
            (Some(Value::Bool(false)), _) => Step::Found(element, present),
            (_, true) => Step::Add(element),
            (_, false) => Step::Remove(element),
        }
    }

    fn compile_contains(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        let element = self.number(&operation.argument);
        match learned(operation) {
            None => Ok(Step::Read(None)),
            Some(Value::Bool(present)) => Ok(Step::Found(element, *present)),
            Some(other) => {
                Err(ModelError::wrong_value(operation, "true or false as its result", other))
            }
        }
    }

    fn compile_read(&mut self, operation: &Operation, list: &Value) -> Result<Step, ModelError> {
        let elements = listed(operation, list)?;
        let (last_list, last_found) = &self.last_read;
        let mut found = Elements::default();
        let added = last_list.as_list().and_then(|last| elements.strip_prefix(last));
        if added.is_some() {
            found.clone_from(last_found);
        }
        for element in added.unwrap_or(elements) {
            if !found.insert(self.number(element)) {
                return Ok(Step::Twice);
            }
        }
        if added.is_none_or(|added| !added.is_empty()) {
            self.last_read = (list.clone(), found.clone());
        }
        Ok(Step::Read(Some(found)))
    }
}

impl Elements {
    /// Adds an element. Returns whether it was new.
    pub fn insert(&mut self, element: u32) -> bool {
        let (word, bit) = (element as usize / 64, 1 << (element % 64));
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        let new = self.0[word] & bit == 0;
        self.0[word] |= bit;
        new
    }

    #[inline]
    pub fn has(&self, element: u32) -> bool {
        let word = self.0.get(element as usize / 64);
        word.is_some_and(|word| word & (1 << (element % 64)) != 0)
    }

    /// Whether the set contains the element of a step.
    fn of(&self, step: &Step) -> Option<bool> {
        step.element().map(|element| self.has(element))
    }

    /// This set with one more element.
    pub fn with(&self, element: u32) -> Self {
        let mut elements = self.clone();
        elements.insert(element);
        elements
    }

    fn without(&self, element: u32) -> Self {
        let mut elements = self.clone();
        if let Some(word) = elements.0.get_mut(element as usize / 64) {
            *word &= !(1 << (element % 64));
        }
        while elements.0.last() == Some(&0) {
            elements.0.pop();
        }
        elements
    }

    pub fn count(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }

    /// The numbers of the elements that `other` does not contain.
    pub fn difference(&self, other: &Self) -> impl Iterator<Item = u32> {
        self.0.iter().enumerate().flat_map(move |(index, word)| {
            let mut rest = word & !other.0.get(index).unwrap_or(&0);
            std::iter::from_fn(move || {
                let bit = (rest != 0).then(|| rest.trailing_zeros())?;
                rest &= rest - 1;
                Some(index as u32 * 64 + bit)
            })
        })
    }

    pub fn is_subset(&self, other: &Self) -> bool {
        let mut words = self.0.iter().enumerate();
        words.all(|(index, word)| word & !other.0.get(index).unwrap_or(&0) == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::{Set, Step};
    use crate::sequential::Model;
    use crate::sequential::testing::{check, check_from, check_refused, operation, started};

    #[test]
    fn a_read_returns_what_was_added_and_not_removed_in_any_order() {
        check::<Set>("read = []; add 1; add 2; read = [2, 1]", true);
        check::<Set>("add 1; add 2; remove 1; read = [2]; remove 1; read = [2]", true);
        check::<Set>("add 1; add 1; read = [1]", true);
        check::<Set>("read = nil", true);
        check::<Set>("add 1; add 2; read = [2]", false);
        check::<Set>("add 1; read = [1, 2]", false);
    }

    #[test]
    fn no_set_holds_an_element_twice() {
        check::<Set>("add 1; read = [1, 1]", false);
    }

    #[test]
    fn equal_sets_are_equal_states_whatever_was_removed() {
        let mut set = Set::default();
        assert_eq!(set.compile(&operation("add 1")), Ok(Step::Add(0)));
        let grown = set.initial().with(200);
        assert_eq!(grown.without(200), set.initial());
        assert!(set.initial().is_subset(&grown) && !grown.is_subset(&set.initial()));
    }

    #[test]
    fn an_answer_says_whether_the_set_changed() {
        let all = "contains 1 = false; remove 1 = false; add 1 = true; add 1 = false; \
                   contains 1 = true; remove 1 = true; remove 1 = false";
        check::<Set>(all, true);
        check::<Set>("add 1 = false", false);
        check::<Set>("remove 1 = true", false);
        check::<Set>("add 1 = true; add 1 = true", false);
        check::<Set>("add 1 = true; remove 1 = false", false);
        check::<Set>("add 1 = true; contains 1 = false", false);
        check::<Set>("add 2; contains 1 = true", false);
    }

    #[test]
    fn a_set_may_start_with_a_list_of_elements() {
        check_from::<Set>("[7, 8]", "remove 7 = true; read = [8]", true);
        let error = started::<Set>("[7, 7]").unwrap_err();
        assert_eq!(error, "the model set does not accept the initial value [7, 7]");
    }

    #[test]
    fn a_read_that_is_no_list_is_refused() {
        check_refused::<Set>("read = 1", "read needs a list as its result, not 1");
        check_refused::<Set>("pop = 1", "the model set has no function \"pop\"");
        check_refused::<Set>("contains 1 = 1", "contains needs true or false as its result, not 1");
    }
}
