//! Recognises operations that observe nothing. A history of such operations is legal in every
//! order, so it proves nothing about the system.

use wrack_guarantees::sequential::{Model, Specification, observes};
use wrack_history::{Operation, Value};

use crate::{learns_nothing, phrase};

/// Number of operations that are replayed on a user's model.
const SAMPLE: usize = 100;

/// Whether all operations that ended `ok` are blind writes.
pub(crate) fn has_only_blind_writes(
    operations: &[Operation],
    specification: Specification<'_>,
) -> bool {
    let completed = || operations.iter().filter(|one| one.is_ok());
    // A user's functions can have any names.
    let is_silent =
        |one: &Operation| is_own(specification) && one.result.is_nil() && !observes(&one.function);
    completed().all(|one| is_silent(one) || is_blind_write(one, specification))
        && !own_model_can_refuse(&Vec::from_iter(completed().take(SAMPLE)), specification)
}

/// Whether an operation changes objects without observing them. A result that the model ignores,
/// such as the `"OK"` of a write, is not an observation.
fn is_blind_write(operation: &Operation, specification: Specification<'_>) -> bool {
    if phrase::is_transaction(operation) {
        return operation.argument.as_list().unwrap_or_default().iter().all(is_write_step);
    }
    if operation.result.is_nil() {
        return learns_nothing(operation);
    }
    let unanswered = Operation { result: Value::Nil, ..operation.clone() };
    learns_nothing(&unanswered) && !uses_result(operation, specification)
}

fn is_write_step(step: &Value) -> bool {
    let Some([Value::Text(function), ..]) = step.as_list() else { return false };
    matches!(function.as_str(), "w" | "write" | "append")
}

/// Whether the result makes a difference to the model, or the model cannot interpret it.
pub fn uses_result(operation: &Operation, specification: Specification<'_>) -> bool {
    let Ok(mut model) = specification.any() else { return true };
    let unanswered = Operation { result: Value::Nil, ..operation.clone() };
    match (model.compile(operation), model.compile(&unanswered)) {
        (Ok(step), Ok(without)) => step != without,
        _ => true,
    }
}

fn is_own(specification: Specification<'_>) -> bool {
    specification.own.iter().any(|own| own.info.name == specification.model)
}

/// Whether a user's model rejects these operations if they are repeated in reverse order. In such a
/// model, for example a table with unique rows, the mere success of an `insert` is an observation.
fn own_model_can_refuse(operations: &[&Operation], specification: Specification<'_>) -> bool {
    if !is_own(specification) {
        return false;
    }
    let Ok(mut model) = specification.any() else { return false };
    let steps = Vec::from_iter(operations.iter().filter_map(|one| model.compile(one).ok()));
    let mut replay = steps.iter().chain(steps.iter().rev());
    replay.try_fold(model.initial(), |state, step| model.step(&state, step)).is_none()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use wrack_guarantees::sequential::{ModelError, OwnModel};
    use wrack_history::catalogue::ModelInfo;

    use super::*;
    use crate::support::story;

    #[derive(Default)]
    struct Table<const IS_UNIQUE: bool>;

    impl<const IS_UNIQUE: bool> Model for Table<IS_UNIQUE> {
        type State = BTreeSet<i64>;
        type Step = i64;
        const INFO: &'static ModelInfo = &ModelInfo { name: "table", doc: "Numbered rows." };

        fn initial(&self) -> Self::State {
            BTreeSet::new()
        }

        fn compile(&mut self, operation: &Operation) -> Result<i64, ModelError> {
            Ok(operation.argument.as_integer().unwrap())
        }

        fn step(&self, rows: &Self::State, row: &i64) -> Option<Self::State> {
            let mut rows = rows.clone();
            (rows.insert(*row) || !IS_UNIQUE).then_some(rows)
        }
    }

    #[test]
    fn a_write_that_a_users_model_can_refuse_is_not_blind() {
        let history = story::history("p1@1 insert t 1 10..11\n p1@1 insert t 2 12..13");
        let is_blind = |model: OwnModel| {
            let specification =
                Specification { model: "table", initial: &Value::Nil, own: &[model] };
            has_only_blind_writes(&history.operations, specification)
        };
        assert!(is_blind(OwnModel::of::<Table<false>>()));
        assert!(!is_blind(OwnModel::of::<Table<true>>()));
    }
}
