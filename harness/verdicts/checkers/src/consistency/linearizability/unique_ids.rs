//! Unique identifiers: no result occurs twice.
//!
//! Every order is legal if the results differ, so only the results decide. An operation with an
//! unknown result may have received any identifier.

use rustc_hash::FxHashMap;
use wrack_guarantees::sequential::ModelError;
use wrack_guarantees::sequential::unique_ids::UniqueIds;

use super::call::{Answer, Decision, Task};

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let (_, calls) = task.compile::<UniqueIds>()?;
    let mut given = FxHashMap::default();
    let twice = calls.iter().find_map(|call| {
        let before = given.insert(call.step.0?, call.operation)?;
        Some(vec![before, call.operation])
    });
    Ok((twice.map_or(Answer::Linearizable, Answer::among), "distinct answers"))
}
