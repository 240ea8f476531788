//! `no-orphans`: each effect in a part belongs to a request whose write is still in the endpoint's first store.
//!
//! ```text
//! order 7   db-1 commits ── search indexes 7 ── db-1 crashes ── db-2 takes over without 7
//! ```
//! The search index now has a document for an order that does not exist.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::Part;
use wrack_checkers::explanation::Wording;
use wrack_checkers::{ANOMALIES_MAX, Evidence, ORPHANS, VIOLATIONS, phrase};
use wrack_history::duration::seconds;
use wrack_history::fact::{Reported, is_exclusive};
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement};

use super::view::{View, inside};
use crate::record::Observed;

pub(super) fn judge(
    view: &View<'_>,
    observed: &Observed<'_>,
    evidence: &Evidence<'_>,
) -> Judgement {
    let mut judgement = Judgement::new(view.code);
    let part = view.subject();
    let effects = final_effects(part, observed.facts);
    let mut orphans = 0;
    for endpoint in &view.endpoints {
        let store =
            endpoint.first_store(&view.architecture.parts).expect("the reader has checked that");
        let store = view.architecture.part(store);
        let writes = final_effects(store, observed.facts);
        let requests =
            observed.history.operations.iter().filter(|one| one.function == endpoint.name);
        for (request, effect) in requests.filter_map(|one| Some((one, effects.get(&one.id)?))) {
            judgement.examine("effects", 1);
            if writes.contains_key(&request.id) {
                continue;
            }
            orphans += 1;
            if judgement.anomalies.len() == ANOMALIES_MAX {
                continue;
            }
            let statement = format!(
                "{} changed `{}`, but `{}` does not have its write",
                phrase::request(request),
                part.name,
                store.name
            );
            let explanation = Wording::new("Orphaned effect", statement)
                .with_proof(format!("the effect took place at {}", seconds(effect.ns)));
            let key = Some(request.key.clone());
            let operations = vec![request.id];
            let anomaly = Anomaly { operations, key, at_ns: Some(effect.ns), ..explanation.into() };
            let part = Some(store.name.clone());
            let conflict = Conflict { part, ..Conflict::between(effect, request) };
            judgement.contradict_with(anomaly, conflict);
        }
    }
    judgement.examine("operations", evidence.history.operations.len() as u64);
    judgement.examine(ORPHANS, orphans);
    if orphans > 0 {
        judgement.examine(VIOLATIONS, orphans);
    }
    let examined = judgement.examined.get("effects").copied().unwrap_or(0);
    if examined == 0 {
        judgement.doubt("no request had an effect");
    }
    judgement.observed = Some(format!("{orphans} orphans among {examined} effects"));
    judgement
}

/// The operations whose effect a part has at the end of the run, each with its first effect.
///
/// A primary applies a write before its replicas have it, so only the last primary's log counts. The other parts record an
/// effect when it is final.
fn final_effects(part: &Part, facts: &[FactRecord]) -> BTreeMap<u64, FactRecord> {
    let mut first = BTreeMap::new();
    let mut logs = vec![BTreeSet::new(); part.nodes.len()];
    let mut primary = 0;
    for record in facts.iter().filter_map(|record| inside(part, record)) {
        let log = &mut logs[usize::from(record.node)];
        match &record.fact {
            Fact::Effect { operation, position, .. } => {
                first.entry(*operation).or_insert_with(|| record.clone());
                log.insert((*position, *operation));
            }
            Fact::Truncated { from } => log.retain(|(position, _)| position < from),
            Fact::Role { role, .. } if is_exclusive(role) => primary = usize::from(record.node),
            Fact::Reported(Reported::Reset) => log.clear(),
            _ => {}
        }
    }
    if part.store().is_some_and(|store| store.can_undo_effects()) {
        let kept = BTreeSet::from_iter(logs[primary].iter().map(|(_, operation)| *operation));
        first.retain(|operation, _| kept.contains(operation));
    }
    first
}
