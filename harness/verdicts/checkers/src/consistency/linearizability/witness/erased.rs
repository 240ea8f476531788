//! Hides a model's types from the search for a witness, so that the search is not compiled again for every model.
//!
//! `AnyModel` would do that too, but it never frees a state, and the states of a long list history would fill the memory.

use std::any::Any;
use std::fmt::Debug;
use std::hash::{BuildHasher, Hash, Hasher};
use std::rc::Rc;

use rustc_hash::FxBuildHasher;
use wrack_guarantees::sequential::{Effect, Model, ModelError};
use wrack_history::Operation;
use wrack_history::catalogue::ModelInfo;

/// Any model. It passes on only the hint that the search uses, `effect`.
pub struct ErasedModel(Box<dyn DynModel>);

impl ErasedModel {
    pub fn new(model: impl Model + 'static) -> Self {
        Self(Box::new(model))
    }
}

impl Model for ErasedModel {
    type State = Erased;
    type Step = Erased;
    /// Errors name the inner model instead.
    const INFO: &'static ModelInfo = &ModelInfo { name: "erased", doc: "Some model." };

    fn initial(&self) -> Erased {
        self.0.dyn_initial()
    }

    fn compile(&mut self, operation: &Operation) -> Result<Erased, ModelError> {
        self.0.dyn_compile(operation)
    }

    fn step(&self, state: &Erased, step: &Erased) -> Option<Erased> {
        self.0.dyn_step(state, step)
    }

    fn effect(&self, step: &Erased) -> Effect {
        self.0.dyn_effect(step)
    }
}

trait DynModel {
    fn dyn_initial(&self) -> Erased;
    fn dyn_compile(&mut self, operation: &Operation) -> Result<Erased, ModelError>;
    fn dyn_step(&self, state: &Erased, step: &Erased) -> Option<Erased>;
    fn dyn_effect(&self, step: &Erased) -> Effect;
}

impl<M: Model + 'static> DynModel for M {
    fn dyn_initial(&self) -> Erased {
        Erased::new(self.initial())
    }

    fn dyn_compile(&mut self, operation: &Operation) -> Result<Erased, ModelError> {
        self.compile(operation).map(Erased::new)
    }

    fn dyn_step(&self, state: &Erased, step: &Erased) -> Option<Erased> {
        self.step(state.get(), step.get()).map(Erased::new)
    }

    fn dyn_effect(&self, step: &Erased) -> Effect {
        self.effect(step.get())
    }
}

/// A state or a step of any model.
#[derive(Clone, Debug)]
pub struct Erased(Rc<dyn DynValue>);

impl Erased {
    fn new(value: impl DynValue) -> Self {
        Self(Rc::new(value))
    }

    fn get<T: Any>(&self) -> &T {
        let value: &dyn Any = &*self.0;
        value.downcast_ref().expect("the same model created this value")
    }
}

impl PartialEq for Erased {
    fn eq(&self, other: &Self) -> bool {
        self.0.dyn_eq(other)
    }
}

impl Eq for Erased {}

impl Hash for Erased {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.0.dyn_hash());
    }
}

trait DynValue: Any + Debug {
    fn dyn_eq(&self, other: &Erased) -> bool;
    fn dyn_hash(&self) -> u64;
}

impl<T: Any + Debug + Eq + Hash> DynValue for T {
    fn dyn_eq(&self, other: &Erased) -> bool {
        self == other.get::<T>()
    }

    fn dyn_hash(&self) -> u64 {
        FxBuildHasher.hash_one(self)
    }
}
