//! What the functions of a user's workload do, as the model of that user declares it.

use std::collections::BTreeMap;

use wrack_guarantees::sequential::{Effect, Model, Specification};
use wrack_history::function::{Access, Functions};
use wrack_history::{History, Operation, Outcome, SmolStr, Value};

use crate::request::RunRequest;

/// The functions of a run. Only an architecture or a model of a user adds to Wrack's own declarations.
pub(crate) fn declared(request: &RunRequest<'_>, history: &History) -> Functions {
    if let Some(architecture) = &request.scenario.architecture {
        return crate::architecture::functions(architecture);
    }
    let (workload, own) = (request.workload(), request.design.own.models());
    if own.iter().all(|model| model.info.name != workload.info.model) {
        return Functions::default();
    }
    let initial = (workload.initial)(&request.scenario.workload.settings);
    let specification = Specification { model: workload.info.model, initial: &initial, own };
    specification.any().map(|model| from_effects(model, history)).unwrap_or_default()
}

/// A function only reads if the model gives each of its operations [`Effect::None`], whatever their results. It writes if
/// one has [`Effect::Overwrite`]. [`Effect::Any`] is the default of models, and declares nothing.
fn from_effects(mut model: impl Model, history: &History) -> Functions {
    let mut effects = BTreeMap::<&SmolStr, Effect>::new();
    for operation in &history.operations {
        // A change that was refused has no effect either, so the model gets no result.
        let unanswered =
            Operation { outcome: Outcome::Info, result: Value::Nil, ..operation.clone() };
        let effect = model.compile(&unanswered).map_or(Effect::Any, |step| model.effect(&step));
        let known = effects.entry(&operation.function).or_insert(effect);
        if *known != Effect::Overwrite && effect != Effect::None {
            *known = effect;
        }
    }
    let differing = |(function, effect): (&SmolStr, Effect)| {
        let access = match (effect, Access::of(function).only_reads()) {
            (Effect::None, false) => Access::Inspect,
            (Effect::Overwrite, true) => Access::Write,
            _ => return None,
        };
        Some((function.clone(), access))
    };
    Functions { own: effects.into_iter().filter_map(differing).collect() }
}

#[cfg(test)]
mod tests;
