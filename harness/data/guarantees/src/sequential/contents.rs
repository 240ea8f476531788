//! The common part of queues, stacks and priority queues: operations insert and remove one value at
//! a time, and each model defines the order of removal.

use wrack_history::catalogue::ModelInfo;
use wrack_history::sort::OrderBy;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError, Values, learned};

/// An object that contains values. As a [`Model`], its state is the list of these values.
pub trait Container {
    /// Name and description of the model.
    const ABOUT: &'static ModelInfo;
    /// The function that inserts its argument.
    const INSERT: &'static str;
    /// The function that removes and returns the next value, or returns nil if there is none.
    const REMOVE: &'static str;
    /// Whether the values are integers, and the list is sorted. Otherwise new values are added at its end.
    const SORTED: bool = false;

    /// The known values of the container.
    fn contents(&self) -> &Contents;
    /// The known values, to add further ones.
    fn contents_mut(&mut self) -> &mut Contents;

    /// The index of the value that is removed next; `None` if the container is empty.
    fn next(inside: &[u32]) -> Option<usize> {
        (!inside.is_empty()).then_some(0)
    }

    /// [`Model::out_of_reach`].
    fn blocks(&self, inside: &[u32], goal: Step) -> bool;
}

impl<C: Container> Model for C {
    type State = Vec<u32>;
    type Step = Step;
    const INFO: &'static ModelInfo = C::ABOUT;

    fn initial(&self) -> Vec<u32> {
        let contents = self.contents();
        let mut inside = contents.initial.clone();
        if C::SORTED {
            inside.order_by(|number| contents.value(*number).as_integer());
        }
        inside
    }

    /// The initial value is a list of values. A queue has its front first, and a stack its top last.
    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.contents_mut().start_at::<C>(initial)
    }

    fn compile(&mut self, operation: &Operation) -> Result<Step, ModelError> {
        self.contents_mut().compile::<C>(operation)
    }

    fn step(&self, inside: &Vec<u32>, step: &Step) -> Option<Vec<u32>> {
        let Step::Insert(value) = *step else {
            return without(inside, C::next(inside), *step);
        };
        let integer = |number| self.contents().value(number).as_integer();
        let place = match C::SORTED {
            true => inside.partition_point(|other| integer(*other) < integer(value)),
            false => inside.len(),
        };
        let (before, after) = inside.split_at(place);
        Some([before, &[value], after].concat())
    }

    fn show(&self, inside: &Vec<u32>) -> String {
        self.contents().show(inside)
    }

    fn effect(&self, step: &Step) -> Effect {
        if *step == Step::Empty { Effect::None } else { Effect::Any }
    }

    fn out_of_reach(&self, inside: &Vec<u32>, goal: &Step) -> bool {
        self.blocks(inside, *goal)
    }

    /// An insertion helps no read, because the value stays inside.
    fn helps(&self, _: &Vec<u32>, step: &Step, _: &Step) -> bool {
        !matches!(step, Step::Insert(_))
    }

    fn leads_to(&self, step: &Step, goal: &Step) -> bool {
        step.leads_to(*goal)
    }

    /// The order of two insertions does not matter in a sorted list.
    fn touches(&self, one: &Step, other: &Step) -> bool {
        !(C::SORTED && matches!((one, other), (Step::Insert(_), Step::Insert(_))))
    }
}

/// The effect of an operation on a container. Values are identified by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// It inserts the value.
    Insert(u32),
    /// It removes the value.
    Remove(u32),
    /// It found the container empty.
    Empty,
    /// It removes the next value, or finds the container empty: the result is unknown.
    Take,
}

impl Step {
    /// [`Model::leads_to`]: an insertion can only make the inserted value the next one.
    pub(crate) fn leads_to(self, goal: Self) -> bool {
        match (self, goal) {
            (Self::Insert(value), Self::Remove(wanted)) => value == wanted,
            (Self::Insert(_), Self::Empty) => false,
            _ => true,
        }
    }
}

/// The numbered values of a container, the initial ones, and those that the history removes.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    numbers: Values,
    values: Vec<Value>,
    initial: Vec<u32>,
    /// By number: whether an operation is known to remove the value.
    removed: Vec<bool>,
    /// Whether an operation removes an unknown value.
    takes: bool,
}

impl Contents {
    /// The initial content, in the order of the list.
    pub fn initial(&self) -> &[u32] {
        &self.initial
    }

    /// The value of a number.
    pub fn value(&self, number: u32) -> &Value {
        &self.values[number as usize]
    }

    fn number(&mut self, value: &Value) -> u32 {
        let number = self.numbers.number(value);
        if self.values.len() <= number as usize {
            // Number 0 is reserved for the initial value of a register, so no value here has it.
            self.values.resize(number as usize + 1, Value::Nil);
            self.values[number as usize] = value.clone();
        }
        number
    }

    /// The content as a list, in the order of the state.
    pub(crate) fn show(&self, inside: &[u32]) -> String {
        Value::list(inside.iter().map(|number| self.value(*number).clone())).to_string()
    }

    /// An upper bound: all numbers are smaller.
    pub fn numbers_end(&self) -> u32 {
        u32::try_from(self.numbers.count()).expect("a key has fewer than 2^32 values")
    }

    /// Whether no operation of the history can remove this value.
    pub(crate) fn is_kept(&self, number: u32) -> bool {
        !self.takes && !self.removed.get(number as usize).is_some_and(|removed| *removed)
    }

    /// Sets the initial content to a list of values.
    pub(crate) fn start_at<C: Container>(&mut self, initial: &Value) -> Result<(), ModelError> {
        let values = initial.as_list().filter(|values| values.iter().all(admits::<C>));
        let values = values.ok_or_else(|| ModelError::wrong_initial::<C>(initial))?;
        self.initial = values.iter().map(|value| self.number(value)).collect();
        Ok(())
    }

    pub(crate) fn compile<C: Container>(
        &mut self,
        operation: &Operation,
    ) -> Result<Step, ModelError> {
        let wanted = if C::SORTED { "an integer" } else { "a value" };
        let check = |value: &Value| match admits::<C>(value) {
            true => Ok(()),
            false => Err(ModelError::wrong_value(operation, wanted, value)),
        };
        match (operation.function.as_str(), learned(operation)) {
            (function, _) if function == C::INSERT => {
                check(&operation.argument)?;
                Ok(Step::Insert(self.number(&operation.argument)))
            }
            (function, _) if function != C::REMOVE => {
                Err(ModelError::unknown_function::<C>(operation))
            }
            (_, None) => {
                self.takes = true;
                Ok(Step::Take)
            }
            (_, Some(Value::Nil)) => Ok(Step::Empty),
            (_, Some(value)) => {
                check(value)?;
                let number = self.number(value);
                self.removed.resize(self.values.len(), false);
                self.removed[number as usize] = true;
                Ok(Step::Remove(number))
            }
        }
    }
}

/// Nil is the result of an empty container, so no container accepts it.
fn admits<C: Container>(value: &Value) -> bool {
    if C::SORTED { value.as_integer().is_some() } else { !value.is_nil() }
}

/// The content after the value at this place has been removed, if the step allows that value.
fn without(inside: &[u32], place: Option<usize>, step: Step) -> Option<Vec<u32>> {
    let next = place.map(|place| inside[place]);
    let allowed = match step {
        Step::Remove(value) => next == Some(value),
        Step::Empty => next.is_none(),
        Step::Take | Step::Insert(_) => true,
    };
    allowed.then(|| {
        let mut rest = inside.to_vec();
        place.map(|place| rest.remove(place));
        rest
    })
}

#[cfg(test)]
mod tests {
    use crate::sequential::priority_queue::PriorityQueue;
    use crate::sequential::queue::Queue;
    use crate::sequential::stack::Stack;
    use crate::sequential::testing::{check_refused, operation, started};
    use crate::sequential::unordered_queue::UnorderedQueue;
    use crate::sequential::{Model, replay};

    /// `+1` inserts 1, `1` removes it, `nil` finds nothing, and the outcome of `?` is unknown.
    fn is_legal<M: Model + Default>(functions: (&str, &str), initial: &[i64], steps: &str) -> bool {
        let (insert, remove) = functions;
        let operations = steps.split(' ').map(|step| match step.strip_prefix('+') {
            Some(value) => operation(&format!("{insert} {value}")),
            None => operation(&format!("{remove} = {step}")),
        });
        replay(started::<M>(&format!("{initial:?}")).unwrap(), &Vec::from_iter(operations)).unwrap()
    }

    #[test]
    fn each_container_removes_values_in_its_own_order() {
        // The containers in which the steps are legal: queue, stack, priority queue, unordered queue.
        let cases: &[(&[i64], &str, &str)] = &[
            (&[], "nil +1 +2 1 2 nil", "qpu"),
            (&[], "nil +1 +2 2 1 nil", "su"),
            (&[], "+5 +-2 -2 5", "spu"),
            (&[], "+1 1 nil", "qspu"),
            (&[], "+1 +1 1 1 nil", "qspu"),
            (&[], "+1 1 1", ""),
            (&[], "+1 nil", ""),
            (&[], "1", ""),
            // An unknown removal took the next value, or found nothing.
            (&[], "? +1 +2 ? 2", "qpu"),
            (&[], "? +1 +2 ? 1", "su"),
            (&[], "+1 ? nil", "qspu"),
            (&[], "+1 +2 ? nil", ""),
            (&[8, 7], "8 +9 7 9 nil", "qu"),
            (&[8, 7], "7 8 nil", "spu"),
        ];
        for (initial, steps, legal) in cases {
            let queue = ("enqueue", "dequeue");
            let found = [
                ('q', is_legal::<Queue>(queue, initial, steps)),
                ('s', is_legal::<Stack>(("push", "pop"), initial, steps)),
                ('p', is_legal::<PriorityQueue>(("insert", "delete-min"), initial, steps)),
                ('u', is_legal::<UnorderedQueue>(queue, initial, steps)),
            ];
            let found: String = found.iter().filter(|one| one.1).map(|one| one.0).collect();
            assert_eq!(found, *legal, "{initial:?} {steps}");
        }
    }

    #[test]
    fn containers_refuse_nil_and_foreign_functions_and_a_priority_queue_all_but_integers() {
        let has_no = |model| format!("the model {model} has no function \"peek\"");
        check_refused::<Queue>("peek", &has_no("queue"));
        check_refused::<Stack>("peek", &has_no("stack"));
        check_refused::<UnorderedQueue>("peek", &has_no("unordered-queue"));
        check_refused::<Stack>("push nil", "push needs a value, not nil");
        check_refused::<PriorityQueue>("insert a", "insert needs an integer, not \"a\"");
        let why = "delete-min needs an integer, not true";
        check_refused::<PriorityQueue>("delete-min = true", why);
        let why = "the model queue does not accept the initial value 7";
        assert_eq!(started::<Queue>("7").unwrap_err(), why);
        let why = "the model priority-queue does not accept the initial value [\"a\"]";
        assert_eq!(started::<PriorityQueue>("[a]").unwrap_err(), why);
    }
}
