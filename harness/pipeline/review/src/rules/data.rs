//! Turns broken promises into weaknesses. A promise that breaks only as the consequence of another one is left out.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Change, DataId};
use wrack_guarantees::Code;
use wrack_history::SmolStr;
use wrack_reports::review::{Failure, Flaw, Harm, Symptom, Weakness};

use crate::observation::{JudgedPromise, Observation};
use crate::subject::Subject;

pub(super) fn symptoms(
    subject: &Subject,
    failure: &Failure,
    seen: &Observation,
) -> BTreeMap<Weakness, Symptom> {
    let broken = Vec::from_iter(seen.promises.iter().filter(|promise| promise.violations > 0));
    let mut symptoms = BTreeMap::new();
    for promise in &broken {
        let Some(weakness) = weakness_of(subject, failure, promise) else { continue };
        if broken.iter().any(|other| explains(other, promise, failure)) {
            continue;
        }
        let symptom = symptoms.entry(weakness).or_insert(Symptom {
            failure: failure.clone(),
            endpoints: BTreeMap::new(),
            data: BTreeSet::new(),
            harm: Harm::Violations(0),
        });
        symptom.endpoints.extend(promise.culprits.iter().map(|name| (name.clone(), 1_000_000)));
        let count = if promise.code == Code::Saga { promise.data.len() } else { 1 };
        symptom.data.extend(promise.data[..count].iter().cloned());
        symptom.harm = Harm::Violations(symptom.harm.size() + promise.violations);
    }
    symptoms
}

/// The weakness that it means if this promise breaks. Its place is where one change would mend all its symptoms.
pub(crate) fn weakness_of(
    subject: &Subject,
    failure: &Failure,
    promise: &JudgedPromise,
) -> Option<Weakness> {
    let data = &promise.data[0];
    let endpoint = promise.endpoints.first().unwrap_or(data);
    let queue = queue_before(subject, promise);
    let (flaw, place) = match Code::of(&promise.code) {
        // The bad event itself cannot take effect in any design.
        Code::Miss if matches!(failure, Failure::Poison { .. }) => {
            (promise.violations > 1).then_some((Flaw::Blocked, queue.unwrap_or(data)))?
        }
        _ if matches!(failure, Failure::Poison { .. }) => return None,
        Code::Lost => (Flaw::LostWrites, data),
        Code::Lupd => (Flaw::LostUpdates, data),
        Code::Dup => match (queue, failure) {
            (None, _) | (_, Failure::LostReplies { users_resubmit: true, .. }) => {
                (Flaw::Duplicates, endpoint)
            }
            (Some(queue), _) => (Flaw::DuplicateEvents, queue),
        },
        Code::Over => (Flaw::Oversold, data),
        Code::Saga | Code::Orph => (Flaw::HalfDone, endpoint),
        Code::Miss => (Flaw::MissingEffects, queue.unwrap_or(data)),
        Code::Split => (Flaw::TwoWriters, data),
        Code::Drift | Code::Conv => (Flaw::Drift, data),
        Code::Lin | Code::Ryw | Code::Mr | Code::Stale => (Flaw::StaleReads, endpoint),
        _ => (Flaw::Invariant, data),
    };
    Some(Weakness::WrongData { flaw, place: place.clone() })
}

/// The queue through which requests change a promise's data, if they do so only later.
fn queue_before<'s>(subject: &'s Subject, promise: &JudgedPromise) -> Option<&'s SmolStr> {
    let architecture = subject.architecture();
    let changes = &architecture.endpoint(promise.endpoints.first()?)?.changes;
    let is_it = |change: &&Change| architecture.data_name(change.data) == promise.data[0];
    let data: DataId = changes.iter().find(is_it).filter(|change| change.is_async)?.data;
    Some(&architecture.part(architecture.queue_before(data)?).name)
}

/// Whether one broken promise is enough to break the other in the same run.
fn explains(cause: &JudgedPromise, effect: &JudgedPromise, failure: &Failure) -> bool {
    let has_same_data = effect.data.contains(&cause.data[0]);
    let has_same_endpoint = !cause.culprits.is_disjoint(&effect.culprits);
    let is_failover = matches!(
        failure,
        Failure::PrimaryLost { .. }
            | Failure::ManualFailover { .. }
            | Failure::RegionLost { .. }
            | Failure::Split { .. }
    );
    match (Code::of(&cause.code), Code::of(&effect.code)) {
        (Code::Lupd, Code::Lost) => has_same_data && !is_failover,
        (Code::Lupd | Code::Dup, Code::Over) => has_same_data,
        (Code::Lost, Code::Lost | Code::Lupd | Code::Dup) => false,
        (Code::Lost, _) => is_failover && (has_same_data || has_same_endpoint),
        (Code::Miss, Code::Drift) => has_same_data,
        (Code::Saga, Code::Miss) => cause.data.contains(&effect.data[0]) && has_same_endpoint,
        _ => false,
    }
}
