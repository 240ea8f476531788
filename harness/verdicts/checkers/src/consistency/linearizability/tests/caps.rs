//! Every kind of search respects its limit. Between two checks of its budget it calls the model at
//! most once per pair of open calls. At most 1,024 calls may be open, so with a model that takes 50
//! ns a step that is less than 100 ms. The tests count calls and use no clock.

use std::cell::Cell;

use wrack_guarantees::sequential::{AnyModel, Effect, Model, ModelError, Specification};
use wrack_history::Operation;
use wrack_sim::workloads::generated::{Kind, Shape, generate};

use super::super::call::calls;
use super::super::search::{Hints, Stage, spent};
use super::super::walk::{End, NoGuide};

/// A model that counts its calls.
struct Counting {
    model: AnyModel,
    steps: Cell<u64>,
}

impl Model for Counting {
    type State = u32;
    type Step = u32;
    const INFO: &'static wrack_history::catalogue::ModelInfo = AnyModel::INFO;

    fn initial(&self) -> u32 {
        self.model.initial()
    }

    fn compile(&mut self, operation: &Operation) -> Result<u32, ModelError> {
        self.model.compile(operation)
    }

    fn step(&self, state: &u32, step: &u32) -> Option<u32> {
        self.steps.set(self.steps.get() + 1);
        self.model.step(state, step)
    }

    fn effect(&self, step: &u32) -> Effect {
        self.model.effect(step)
    }

    fn out_of_reach(&self, state: &u32, goal: &u32) -> bool {
        self.model.out_of_reach(state, goal)
    }

    fn helps(&self, state: &u32, step: &u32, read: &u32) -> bool {
        self.model.helps(state, step, read)
    }

    fn leads_to(&self, step: &u32, goal: &u32) -> bool {
        self.model.leads_to(step, goal)
    }

    fn touches(&self, one: &u32, other: &u32) -> bool {
        self.model.touches(one, other)
    }
}

/// `open_max` is the largest number of calls that can be open at once, indeterminate ones included.
fn every_walk_is_capped(name: &str, operations: &[&Operation], open_max: u64, states_max: u64) {
    for stage in [Stage::Deep, Stage::Quick, Stage::Reusing, Stage::Wide] {
        let model = Specification::of(name).any().unwrap();
        let mut model = Counting { model, steps: Cell::new(0) };
        let calls = calls(&mut model, operations).unwrap();
        let hints = Hints { guide: &NoGuide, few_states: true };
        let (end, states) = spent(&model, &calls, &hints, stage, states_max);
        let steps = model.steps.get();
        assert_eq!(end, End::Exhausted, "{name} {stage:?}");
        // The last extension may have as many successors as there are open calls.
        let most = states_max + 1 + open_max;
        assert!(states <= most, "{name} {stage:?}: {states} states, not {most}");
        // Each state tries every open call and serves every open read. A few configurations pass
        // each event without being counted.
        let most = states * 2 * (1 + open_max) + 8 * 2 * calls.len() as u64;
        assert!(steps <= most, "{name} {stage:?}: {steps} steps for {states} states");
    }
}

#[test]
fn no_walk_does_much_once_its_cap_is_spent() {
    let kinds = [
        Kind::Register,
        Kind::CasRegister,
        Kind::List,
        Kind::Queue,
        Kind::Stack,
        Kind::Set,
        Kind::RwRegister,
    ];
    for kind in kinds {
        for states_max in [100, 3_000] {
            let (clients, doubtful) = (200, 40);
            let shape =
                Shape { clients, values: 6, doubtful, seed: 5, ..Shape::plain(kind, 8_000) };
            let history = generate(&shape).unwrap().history;
            let operations: Vec<&Operation> = history.operations.iter().collect();
            let open_max = u64::from(clients + doubtful);
            every_walk_is_capped(kind.model(), &operations, open_max, states_max);
        }
    }
}
