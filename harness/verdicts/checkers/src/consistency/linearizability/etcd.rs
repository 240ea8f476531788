//! etcd: a watch that contradicts itself or a result needs no search.

use wrack_guarantees::sequential::ModelError;
use wrack_guarantees::sequential::etcd::broken_watch;

use super::call::{Answer, Decision, Task};
use super::search_alone;

const WATCHES: &str = "the promises of watches";

pub(super) fn decide(task: Task<'_>) -> Result<Decision, ModelError> {
    let Task { specification, operations, states_max } = task;
    let model = specification.any()?;
    if operations.iter().all(|operation| operation.function == "watch") {
        let reason =
            "watches are judged against the requests of all clients: name the whole report";
        return Ok((Answer::Unknown(reason.into()), WATCHES));
    }
    if let Some(broken) = broken_watch(operations) {
        let among = broken.operations.into_iter().map(|position| position as u32).collect();
        return Ok((Answer::among(among), WATCHES));
    }
    search_alone(model, operations, states_max)
}

#[cfg(test)]
mod tests;
