use wrack_guarantees::sequential::{Effect, Model, ModelError, Specification};
use wrack_history::catalogue::ModelInfo;
use wrack_history::function::Access;
use wrack_history::{History, Moment, Operation, Outcome, Value};

use super::from_effects;

fn operation(function: &str, argument: Value, result: Value) -> Operation {
    Operation {
        key: "k".into(),
        function: function.into(),
        argument,
        result,
        outcome: Outcome::Ok,
        invoke: Moment { index: 0, ns: 0 },
        complete: Moment { index: 1, ns: 1 },
        ..Operation::default()
    }
}

/// A model whose names mislead. Its step is the effect that it declares.
struct Shop;

impl Model for Shop {
    type State = ();
    type Step = u8;
    const INFO: &'static ModelInfo = &ModelInfo { name: "shop", doc: "A shop." };

    fn initial(&self) {}

    fn compile(&mut self, operation: &Operation) -> Result<u8, ModelError> {
        Ok(match operation.function.as_str() {
            "stock" => 0,
            "take" if operation.result == false.into() => 0,
            "poll" => 1,
            _ => 2,
        })
    }

    fn step(&self, (): &(), _: &u8) -> Option<()> {
        Some(())
    }

    fn effect(&self, step: &u8) -> Effect {
        [Effect::None, Effect::Overwrite, Effect::Any][usize::from(*step)]
    }
}

#[test]
fn the_model_decides_what_a_function_does_and_not_its_name() {
    let names = ["stock", "take", "poll", "ready", "read"];
    let operations = names.map(|name| operation(name, Value::Nil, false.into())).into();
    let functions = from_effects(Shop, &History { operations, nemesis: Vec::new() });
    let only_reads = names.map(|name| functions.access(name).only_reads());
    assert_eq!(only_reads, [true, false, false, false, true]);
}

#[test]
fn each_function_of_a_workload_is_declared_as_its_model_treats_it() {
    let mut compared = 0;
    for workload in wrack_sim::workloads::ALL {
        let settings = wrack_history::catalogue::defaults(workload.info.parameters);
        let initial = (workload.initial)(&settings);
        let specification =
            Specification { initial: &initial, ..Specification::of(workload.info.model) };
        for function in workload.info.functions {
            let access = Access::declared(function).unwrap_or_else(|| panic!("declare {function}"));
            let Ok(mut model) = specification.any() else { continue };
            let arguments = [Value::Nil, 1.into(), Value::pair(1.into(), 2.into())];
            let unanswered = |argument| Operation {
                outcome: Outcome::Info,
                ..operation(function, argument, Value::Nil)
            };
            let step = arguments
                .into_iter()
                .find_map(|argument| model.compile(&unanswered(argument)).ok());
            if let Some(step) =
                step.filter(|_| access != Access::Transaction && *function != "echo")
            {
                assert_eq!(model.effect(&step) == Effect::None, access.only_reads(), "{function}");
                compared += 1;
            }
        }
    }
    assert!(compared >= 25, "only {compared}");
}
