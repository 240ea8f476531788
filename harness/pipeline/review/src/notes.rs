//! What follows from the structure alone. It may well be intended, so it is never a finding.

use std::collections::BTreeSet;

use wrack_architecture::PartKind;
use wrack_history::SmolStr;
use wrack_reports::review::Note;

use crate::plan;
use crate::routes::{Hop, Route};
use crate::subject::Subject;

pub(crate) fn of(subject: &Subject) -> Vec<Note> {
    let routes = || subject.endpoint_rates().map(|(name, _)| (name, &subject.routes[name]));
    // A service with one replica is a finding, and the node of a balancer, a queue or a dependency stands for a whole product.
    let single = subject.parts().filter(|part| {
        let is_essential = match part.kind {
            PartKind::Store(_) => true,
            PartKind::Cache(_) => routes().any(|(_, route)| route.needs(&part.name)),
            _ => false,
        };
        is_essential && plan::replicas(part) == 1
    });
    let parts = Vec::from_iter(single.map(|part| part.name.clone()));
    let mut notes = Vec::from_iter((!parts.is_empty()).then_some(Note::SingleNodes { parts }));
    let hops = routes().flat_map(|(_, route)| &route.hops);
    let unbounded = hops.filter(|hop| hop.call.policy.timeout_ns().is_none());
    let calls = BTreeSet::from_iter(unbounded.map(|hop| [hop.caller.clone(), hop.callee.clone()]));
    notes.extend((!calls.is_empty()).then_some(Note::NoTimeout { calls }));
    let mut services = BTreeSet::new();
    for (endpoint, route) in routes() {
        notes.extend(error_after_change(endpoint, route));
        notes.extend(optional_changes(subject, endpoint, route));
        let changes = route.hops.iter().filter(|hop| is_change(subject, hop));
        let outlasting =
            changes.filter_map(|hop| Some((&hop.caller, outlasting_call(subject, route, hop)?)));
        notes.extend(
            outlasting.filter(|(service, _)| services.insert(*service)).map(|(_, note)| note),
        );
    }
    notes
}

fn is_change(subject: &Subject, hop: &Hop) -> bool {
    hop.call.has_effects && subject.part(&hop.callee).service().is_none()
}

/// The parts that a request still needs after its last change.
fn error_after_change(endpoint: &SmolStr, route: &Route) -> Option<Note> {
    let last = route.hops.iter().rposition(|hop| hop.call.has_effects)?;
    let later = route.hops[last + 1..].iter().filter(|hop| hop.is_needed);
    let parts = Vec::from_iter(BTreeSet::from_iter(later.map(|hop| hop.callee.clone())));
    (!parts.is_empty()).then(|| Note::ErrorAfterChange { endpoint: endpoint.clone(), parts })
}

/// A cache is meant to do without a change.
fn optional_changes(subject: &Subject, endpoint: &SmolStr, route: &Route) -> Option<Note> {
    let is_cache = |hop: &Hop| matches!(subject.part(&hop.callee).kind, PartKind::Cache(_));
    let changes = route
        .hops
        .iter()
        .filter(|hop| is_change(subject, hop) && hop.is_optional && !is_cache(hop));
    let parts = Vec::from_iter(BTreeSet::from_iter(changes.map(|hop| hop.callee.clone())));
    (!parts.is_empty()).then(|| Note::OptionalChange { endpoint: endpoint.clone(), parts })
}

/// Whether the call that makes a change can still wait when an earlier caller has given up.
fn outlasting_call(subject: &Subject, route: &Route, change: &Hop) -> Option<Note> {
    let earlier = route.chain(change).skip(1).filter(|hop| !hop.call.policy.passes_deadline);
    let patiences =
        earlier.filter_map(|hop| Some((hop.call.policy.timeout_ns()?, Some(&hop.caller))));
    let (patience_ns, caller) =
        patiences.chain([(subject.scenario.client.timeout_ns, None)]).min()?;
    let timeout_ns = change.call.policy.timeout_ns();
    timeout_ns.is_none_or(|ns| ns > patience_ns).then(|| Note::OutlastingCall {
        caller: caller.cloned(),
        patience_ns,
        service: change.caller.clone(),
        callee: change.callee.clone(),
        timeout_ns,
    })
}
