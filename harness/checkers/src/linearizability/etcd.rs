//! etcd: a watch that contradicts itself or a result needs no search.

use wrack_history::Operation;
use wrack_sequential::etcd::broken_watch;
use wrack_sequential::{ModelError, Specification};

use super::call::{Answer, Core};
use super::search_alone;

const WATCHES: &str = "the promises of watches";

pub(super) fn decide(
    specification: Specification<'_>,
    operations: &[&Operation],
    states_max: u64,
) -> Result<(Answer, &'static str), ModelError> {
    let model = specification.any()?;
    if operations.iter().all(|operation| operation.function == "watch") {
        let reason =
            "watches are judged against the requests of all clients: name the whole report";
        return Ok((Answer::Unknown(reason.into()), WATCHES));
    }
    if let Some(broken) = broken_watch(operations) {
        let among = broken.operations.into_iter().map(|position| position as u32).collect();
        return Ok((Answer::Contradiction(Core::Among(among)), WATCHES));
    }
    Ok((search_alone(model, operations, states_max)?, "just-in-time search"))
}

#[cfg(test)]
mod tests;
