//! Verifies orders of operations as proofs that a history is linearizable.

use std::collections::BTreeMap;

use wrack_guarantees::sequential::{Model, ModelError, Specification, Visitor};
use wrack_history::certificate::Linearization;
use wrack_history::{Moment, Operation, Outcome, SmolStr};

/// Verifies that every object of the history has one order, which is legal and respects real time.
pub fn verify(
    specification: Specification<'_>,
    linearizations: &[Linearization],
    operations: &[Operation],
) -> Result<(), String> {
    let mut objects = BTreeMap::<&SmolStr, BTreeMap<u64, &Operation>>::new();
    for operation in operations {
        objects.entry(&operation.key).or_default().insert(operation.id, operation);
    }
    for linearization in linearizations {
        let key = &linearization.key;
        let object = objects.remove(key);
        let object = object
            .ok_or_else(|| format!("{key:?} is not an object of the history, or has two orders"))?;
        follow(specification, linearization, object)
            .map_err(|reason| format!("{key:?}: {reason}"))?;
    }
    match objects.into_keys().next() {
        Some(key) => Err(format!("{key:?} has no order")),
        None => Ok(()),
    }
}

fn follow(
    specification: Specification<'_>,
    linearization: &Linearization,
    mut object: BTreeMap<u64, &Operation>,
) -> Result<(), String> {
    let mut order = Vec::with_capacity(linearization.operations.len());
    for id in &linearization.operations {
        let operation = object.remove(id).filter(|operation| operation.outcome != Outcome::Fail);
        order.push(operation.ok_or_else(|| {
            format!("{id} is not an operation that can have taken effect on it, or appears twice")
        })?);
    }
    if let Some(left_out) = object.values().find(|operation| operation.is_ok()) {
        return Err(format!("{} is ok but missing from the order", left_out.id));
    }
    keep_time(&order)?;
    let legal = specification.visit(Replay { specification, order: &order }).flatten();
    legal
        .map_err(|error| error.to_string())?
        .map_err(|id| format!("{id} is not legal at its position"))
}

/// Checks that no operation follows one that was invoked after its completion.
fn keep_time(order: &[&Operation]) -> Result<(), String> {
    let mut latest: Option<(Moment, u64)> = None;
    for operation in order {
        if let Some((invoke, id)) = latest
            && operation.effect_by().index < invoke.index
        {
            return Err(format!(
                "{} completed before {id} was invoked, but follows it in the order",
                operation.id
            ));
        }
        latest = latest.max(Some((operation.invoke, operation.id)));
    }
    Ok(())
}

struct Replay<'a> {
    specification: Specification<'a>,
    order: &'a [&'a Operation],
}

impl Visitor for Replay<'_> {
    /// The first operation that is not legal.
    type Output = Result<Result<(), u64>, ModelError>;

    fn visit<M: Model>(self, new: impl Fn() -> M) -> Self::Output {
        let mut model = self.specification.started(new())?;
        let mut state = model.initial();
        for operation in self.order {
            let step = model.compile(operation)?;
            match model.step(&state, &step) {
                Some(next) => state = next,
                None => return Ok(Err(operation.id)),
            }
        }
        Ok(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use wrack_guarantees::sequential::Specification;
    use wrack_history::certificate::Linearization;
    use wrack_history::{Moment, Operation, Outcome, Value};

    use super::verify;

    /// Writes 1, then 2 while a read returns 1 or 2, then a write with an unknown outcome.
    fn history(read: i64) -> Vec<Operation> {
        let operation = |id, function: &str, argument: Value, result: Value, from, to| Operation {
            id,
            process: id as u32,
            session: id as u32,
            key: "x".into(),
            function: function.into(),
            argument,
            result,
            outcome: if to == u64::MAX { Outcome::Info } else { Outcome::Ok },
            invoke: Moment { index: from, ns: from },
            complete: if to == u64::MAX { Moment::NEVER } else { Moment { index: to, ns: to } },
            details: None,
        };
        vec![
            operation(0, "write", 1.into(), Value::Nil, 0, 1),
            operation(1, "write", 2.into(), Value::Nil, 2, 5),
            operation(2, "read", Value::Nil, read.into(), 3, 4),
            operation(3, "write", 3.into(), Value::Nil, 6, u64::MAX),
        ]
    }

    fn verified(read: i64, order: &[u64]) -> Result<(), String> {
        let linearization = Linearization { key: "x".into(), operations: order.to_vec() };
        verify(Specification::of("register"), &[linearization], &history(read))
    }

    #[test]
    fn a_valid_order_is_accepted() {
        assert_eq!(verified(1, &[0, 2, 1]), Ok(()));
        assert_eq!(
            verified(2, &[0, 1, 2, 3]),
            Ok(()),
            "an indeterminate write may have taken effect"
        );
    }

    #[test]
    fn an_invalid_order_is_rejected() {
        let refused = |read, order: &[u64], part: &str| {
            let reason = verified(read, order).expect_err("the order is invalid");
            assert!(reason.contains(part), "{reason}");
        };
        refused(2, &[0, 2, 1], "2 is not legal");
        refused(1, &[1, 0, 2], "0 completed before 1");
        refused(1, &[0, 2], "1 is ok but missing");
        refused(1, &[0, 2, 1, 1], "twice");
        refused(1, &[0, 2, 1, 7], "not an operation");
        let none = verify(Specification::of("register"), &[], &history(1));
        assert_eq!(none, Err("\"x\" has no order".into()));
    }
}
