//! Judges the promises about what requests leave behind, from the [ledgers](Ledger) of the data that they change.
//!
//! | promise | module |
//! |---|---|
//! | `no-lost-updates`, and `no-lost-writes` of a counter | `updates` |
//! | `no-oversell` | `quantities` |
//! | `all-or-nothing`, `no-orphans`, and what a failed request owes under `no-missing-effects` | `completeness` |
//! | `no-drift` | `copies` |
//! | `fencing` | the usual checker, on the changes by the holders of a lease |

mod completeness;
mod copies;
mod quantities;
mod updates;

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Architecture, DataId, PartKind};
use wrack_checkers::explanation::Wording;
use wrack_checkers::{ANOMALIES_MAX, Evidence, VIOLATIONS, phrase};
use wrack_guarantees::Code;
use wrack_history::answer::Decline;
use wrack_history::fact::ChangeKind;
use wrack_history::service_map::EndpointOutcomes;
use wrack_history::{Anomaly, Conflict, Fact, FactRecord, Judgement, Operation, Run};

use super::ledger::{Entry, Ledger, Requests};
use super::view::View;
use crate::record::Observed;

/// The judgement of one promise, while it is made.
struct Audit<'v, 'a> {
    view: &'v View<'v>,
    observed: &'v Observed<'a>,
    by_id: Requests<'a>,
    judgement: Judgement,
    violations: u64,
}

/// Judges a promise [about the outcome](View::is_about_outcome).
pub(super) fn judge(view: &View<'_>, observed: &Observed<'_>) -> Judgement {
    if view.code == Code::Split {
        return fencing(view, observed);
    }
    extend(view, observed, Judgement::new(view.code))
}

/// Adds what the ledgers show to the judgement of a promise.
pub(super) fn extend(view: &View<'_>, observed: &Observed<'_>, judgement: Judgement) -> Judgement {
    let by_id = Requests::new(observed.history);
    let mut audit = Audit { view, observed, by_id, judgement, violations: 0 };
    match Code::of(view.code) {
        Code::Lupd => updates::overwritten(&mut audit),
        Code::Lost if view.is_about_outcome() => updates::lost_additions(&mut audit),
        Code::Over => quantities::judge(&mut audit),
        Code::Saga => completeness::all_or_nothing(&mut audit),
        Code::Orph => completeness::orphans(&mut audit),
        Code::Miss => completeness::owed_by_failed_requests(&mut audit),
        Code::Dup => completeness::reverted_twice(&mut audit),
        Code::Drift => copies::judge(&mut audit),
        _ => {}
    }
    if audit.violations > 0 {
        audit.judgement.examine(VIOLATIONS, audit.violations);
    }
    audit.judgement
}

impl<'v, 'a> Audit<'v, 'a> {
    fn ledger(&self, data: DataId) -> Ledger<'a> {
        Ledger::of(self.view.architecture, data, self.observed)
    }

    /// The requests to the endpoints that make the promise.
    fn requests(&self) -> impl Iterator<Item = &'a Operation> + use<'v, 'a> {
        let view = self.view;
        self.observed.history.operations.iter().filter(move |one| view.is_promised_for(one))
    }

    /// The request that has made a change. The run of a job has none.
    fn request(&self, entry: &Entry<'_>) -> Option<&'a Operation> {
        self.by_id.get(entry.change.operation)
    }

    /// Records a violation. `requests` starts with the request that counts for it.
    fn violate(
        &mut self,
        wording: Wording,
        requests: &[&Operation],
        at_ns: u64,
        conflict: Conflict,
    ) {
        self.violations += 1;
        self.judgement.census.note_operation(requests[0].id);
        let mut operations = Vec::from_iter(requests.iter().map(|request| request.id));
        operations.sort_unstable();
        operations.dedup();
        let key = Some(requests[0].key.clone());
        let anomaly = Anomaly { operations, key, at_ns: Some(at_ns), ..wording.into() };
        let part = conflict.part.clone().or_else(|| Some(self.view.subject().name.clone()));
        self.judgement.contradict_with(anomaly, Conflict { part, ..conflict });
        self.judgement.anomalies.truncate(ANOMALIES_MAX);
    }
}

/// Whether the user was told that the request has done what it asked for.
pub(super) fn has_succeeded(request: &Operation) -> bool {
    request.is_ok() && Decline::of(&request.result).is_none()
}

/// `order(7) on k3`, with what its user was told unless that was a success.
fn with_answer(request: &Operation) -> String {
    let name = phrase::request(request);
    match Decline::of(&request.result) {
        Some(decline) => format!("{name}, which was answered with \"{}\",", decline.code()),
        None if request.is_ok() => name,
        None => format!("{name}, which failed,"),
    }
}

fn fencing(view: &View<'_>, observed: &Observed<'_>) -> Judgement {
    let ledger = Ledger::of(view.architecture, view.data, observed);
    let replicas = &view.architecture.part(view.leased.expect("the promise has a service")).nodes;
    let accepted = |Entry { change, record }: &Entry<'_>| {
        let (writer, epoch) = change.holder.filter(|(node, _)| replicas.contains(node))?;
        let fact = Fact::Accepted { resource: ledger.name.clone(), epoch, writer };
        (change.kind != ChangeKind::Superseded).then_some(FactRecord { fact, ..**record })
    };
    let facts = Vec::from_iter(ledger.entries.iter().filter_map(accepted));
    let evidence = Evidence {
        facts: &facts,
        nodes: observed.names,
        ..Evidence::of_history(observed.history, "register")
    };
    let guarantee = wrack_checkers::by_code(view.code).expect("promises are built-in guarantees");
    let mut judgement = guarantee.judge(&evidence, &view.settings);
    for anomaly in &mut judgement.anomalies {
        anomaly.conflict.get_or_insert_default().part = Some(view.subject().name.clone());
    }
    judgement
}

/// How the requests to each public endpoint ended.
pub(super) fn of_endpoints(architecture: &Architecture, run: &Run) -> Vec<EndpointOutcomes> {
    let observed = Observed::of_run(run, &run.facts);
    let readers = observed.final_sessions();
    let requests = || run.history.operations.iter().filter(|one| !readers.contains(&one.session));
    // A request that certainly failed has changed nothing.
    let unsure =
        BTreeSet::from_iter(requests().filter(|one| one.is_info()).map(|one| &one.function));
    let endpoints = architecture.endpoints.iter().filter(|one| unsure.contains(&one.name));
    let changed = BTreeSet::from_iter(endpoints.flat_map(|one| &one.changes).map(|one| one.data));
    let mut with_effect = BTreeSet::new();
    for data in changed {
        if matches!(
            architecture.part(data.part).kind,
            PartKind::Store(_) | PartKind::External { .. }
        ) {
            let ledger = Ledger::of(architecture, data, &observed);
            let balances = ledger.balances().into_iter();
            with_effect
                .extend(balances.filter(|(_, balance)| balance.amount != 0).map(|(id, _)| id));
        }
    }
    let mut all = BTreeMap::<_, EndpointOutcomes>::new();
    let retried = run.call_graph.as_ref().map(|graph| &graph.retried_conflicts);
    for request in requests() {
        let outcomes = all.entry(&request.function).or_default();
        match Decline::of(&request.result) {
            Some(decline) => *outcomes.declined.entry(decline).or_default() += 1,
            None if request.is_ok() => outcomes.succeeded += 1,
            None => {
                outcomes.failed += 1;
                outcomes.failed_with_effect += u64::from(with_effect.contains(&request.id));
            }
        }
        outcomes.retried_conflicts +=
            u64::from(retried.is_some_and(|all| all.contains(&request.id)));
    }
    let named = |(name, outcomes): (&wrack_history::SmolStr, _)| EndpointOutcomes {
        endpoint: name.clone(),
        ..outcomes
    };
    all.into_iter().map(named).collect()
}
