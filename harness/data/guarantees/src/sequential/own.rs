//! A common type for all models. It serves models outside of this crate, and code that the compiler
//! should generate only once instead of once per model.
//!
//! It numbers states and steps in the order of their first occurrence. Equal ones have the same
//! number, so a search compares and hashes numbers, and computes each step from each state only
//! once. This is also faster if steps are expensive. But the type keeps every state in memory. Code
//! that goes through a long history once, and does not return to earlier states, should use the
//! model itself ([`Specification::visit`](crate::sequential::Specification::visit)).

use std::cell::RefCell;
use std::fmt::{self, Debug};
use std::hash::Hash;

use rustc_hash::FxHashMap;
use wrack_history::catalogue::ModelInfo;
use wrack_history::{Operation, Value};

use crate::sequential::{Effect, Model, ModelError};

/// A model by its description and constructor, usually not one of [`ALL`](crate::sequential::ALL).
#[derive(Clone, Copy)]
pub struct OwnModel {
    /// Name and description.
    pub info: &'static ModelInfo,
    new: fn() -> Box<dyn Numbered>,
}

impl OwnModel {
    pub const fn of<M: Model + Default + 'static>() -> Self {
        let new = || -> Box<dyn Numbered> {
            let (states, steps, led) = Default::default();
            Box::new(Numbers { model: M::default(), states, steps, led })
        };
        Self { info: M::INFO, new }
    }

    pub(crate) fn start(&self) -> AnyModel {
        AnyModel((self.new)())
    }
}

impl Debug for OwnModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("OwnModel").field(&self.info.name).finish()
    }
}

/// Any model, with numbers for states and steps.
pub struct AnyModel(Box<dyn Numbered>);

impl Model for AnyModel {
    type State = u32;
    type Step = u32;
    /// Errors and texts come from the inner model, not from here.
    const INFO: &'static ModelInfo = &ModelInfo { name: "any", doc: "Some model." };

    fn initial(&self) -> u32 {
        self.0.initial()
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.0.start_at(initial)
    }

    fn compile(&mut self, operation: &Operation) -> Result<u32, ModelError> {
        self.0.compile(operation)
    }

    fn step(&self, state: &u32, step: &u32) -> Option<u32> {
        self.0.step(*state, *step)
    }

    fn show(&self, state: &u32) -> String {
        self.0.show(*state)
    }

    fn results(&self, state: &u32, step: &u32) -> Option<Vec<Value>> {
        self.0.results(*state, *step)
    }

    fn effect(&self, step: &u32) -> Effect {
        self.0.effect(*step)
    }

    fn out_of_reach(&self, state: &u32, goal: &u32) -> bool {
        self.0.out_of_reach(*state, *goal)
    }

    fn helps(&self, state: &u32, step: &u32, read: &u32) -> bool {
        self.0.helps(*state, *step, *read)
    }

    fn leads_to(&self, step: &u32, goal: &u32) -> bool {
        self.0.leads_to(*step, *goal)
    }

    fn touches(&self, one: &u32, other: &u32) -> bool {
        self.0.touches(*one, *other)
    }
}

/// A [`Model`] whose states and steps are numbers.
trait Numbered {
    fn initial(&self) -> u32;
    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError>;
    fn compile(&mut self, operation: &Operation) -> Result<u32, ModelError>;
    fn step(&self, state: u32, step: u32) -> Option<u32>;
    fn show(&self, state: u32) -> String;
    fn results(&self, state: u32, step: u32) -> Option<Vec<Value>>;
    fn effect(&self, step: u32) -> Effect;
    fn out_of_reach(&self, state: u32, goal: u32) -> bool;
    fn helps(&self, state: u32, step: u32, read: u32) -> bool;
    fn leads_to(&self, step: u32, goal: u32) -> bool;
    fn touches(&self, one: u32, other: u32) -> bool;
}

/// A model, and the numbers of its states and steps.
struct Numbers<M: Model> {
    model: M,
    states: RefCell<Table<M::State>>,
    steps: Table<M::Step>,
    /// The next state by state and step; `None` for an illegal step.
    led: RefCell<FxHashMap<(u32, u32), Option<u32>>>,
}

impl<M: Model> Numbers<M> {
    fn with<R>(&self, state: u32, ask: impl FnOnce(&M, &M::State) -> R) -> R {
        ask(&self.model, &self.states.borrow().values[state as usize])
    }

    fn named(&self, step: u32) -> &M::Step {
        &self.steps.values[step as usize]
    }
}

impl<M: Model> Numbered for Numbers<M> {
    fn initial(&self) -> u32 {
        self.states.borrow_mut().number(self.model.initial())
    }

    fn start_at(&mut self, initial: &Value) -> Result<(), ModelError> {
        self.model.start_at(initial)
    }

    fn compile(&mut self, operation: &Operation) -> Result<u32, ModelError> {
        let step = self.model.compile(operation)?;
        Ok(self.steps.number(step))
    }

    fn step(&self, state: u32, step: u32) -> Option<u32> {
        if let Some(led) = self.led.borrow().get(&(state, step)) {
            return *led;
        }
        let next = self.with(state, |model, state| model.step(state, self.named(step)));
        let next = next.map(|next| self.states.borrow_mut().number(next));
        self.led.borrow_mut().insert((state, step), next);
        next
    }

    fn show(&self, state: u32) -> String {
        self.with(state, M::show)
    }

    fn results(&self, state: u32, step: u32) -> Option<Vec<Value>> {
        self.with(state, |model, state| model.results(state, self.named(step)))
    }

    fn effect(&self, step: u32) -> Effect {
        self.model.effect(self.named(step))
    }

    fn out_of_reach(&self, state: u32, goal: u32) -> bool {
        self.with(state, |model, state| model.out_of_reach(state, self.named(goal)))
    }

    fn helps(&self, state: u32, step: u32, read: u32) -> bool {
        let (step, read) = (self.named(step), self.named(read));
        self.with(state, |model, state| model.helps(state, step, read))
    }

    fn leads_to(&self, step: u32, goal: u32) -> bool {
        self.model.leads_to(self.named(step), self.named(goal))
    }

    fn touches(&self, one: u32, other: u32) -> bool {
        self.model.touches(self.named(one), self.named(other))
    }
}

/// Values with numbers, in the order of their first occurrence.
struct Table<V> {
    values: Vec<V>,
    numbers: FxHashMap<V, u32>,
}

impl<V> Default for Table<V> {
    fn default() -> Self {
        Self { values: Vec::new(), numbers: FxHashMap::default() }
    }
}

impl<V: Clone + Eq + Hash> Table<V> {
    fn number(&mut self, value: V) -> u32 {
        if let Some(number) = self.numbers.get(&value) {
            return *number;
        }
        let number = u32::try_from(self.values.len()).expect("a search is bounded far below this");
        self.values.push(value.clone());
        self.numbers.insert(value, number);
        number
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::OwnModel;
    use crate::sequential::cas_register::CasRegister;
    use crate::sequential::testing;
    use crate::sequential::{Model, Specification, Visitor, replay};

    /// Returns whether the operations are legal one after the other, and the text of each state.
    struct Walk<'a>(&'a [wrack_history::Operation]);

    impl Visitor for Walk<'_> {
        type Output = (bool, Vec<String>);

        fn visit<M: Model>(self, new: impl Fn() -> M) -> Self::Output {
            let legal = replay(new(), self.0).unwrap();
            let mut model = new();
            let mut states = vec![model.initial()];
            for operation in self.0 {
                let step = model.compile(operation).unwrap();
                states.extend(model.step(states.last().unwrap(), &step));
            }
            (legal, states.iter().map(|state| model.show(state)).collect())
        }
    }

    fn operation((function, a, b): (u8, i64, i64)) -> wrack_history::Operation {
        testing::operation(&match function {
            0 => format!("read = {a}"),
            1 => format!("write {a}"),
            _ => format!("cas [{a}, {b}] = true"),
        })
    }

    proptest! {
        #[test]
        fn a_model_gives_the_same_results_as_an_own_model(
            drawn in prop::collection::vec((0u8..3, 0i64..3, 0i64..3), 0..12)
        ) {
            let operations: Vec<_> = drawn.into_iter().map(operation).collect();
            let own = [OwnModel::of::<CasRegister>()];
            let known = Specification::of("cas-register").visit(Walk(&operations)).unwrap();
            let specification = Specification { own: &own, ..Specification::of("cas-register") };
            prop_assert_eq!(specification.visit(Walk(&operations)).unwrap(), known);
        }
    }

    #[test]
    fn an_unknown_model_is_an_error() {
        let error = Specification::of("abacus").visit(Walk(&[])).unwrap_err();
        assert!(error.to_string().contains("there is no model \"abacus\""));
    }
}
