//! The promises that compare what one request has done in several places.
//!
//! ```text
//! order 7   card charged ── api crashes                                     half done
//! order 8   db commits ── the broker refuses the event                      an effect is missing
//! order 9   db-1 commits ── search indexes 9 ── db-2 takes over without 9   an orphan
//! ```

use wrack_checkers::explanation::Wording;
use wrack_checkers::{ORPHANS, phrase};
use wrack_history::duration::seconds;
use wrack_history::fact::ChangeKind;
use wrack_history::{Conflict, Fact};
use wrack_metrics::{DUPLICATE_REVERTS, REVERTS};
use wrack_plain_text::text;

use super::{Audit, with_answer};
use crate::architecture::ledger::{Balance, Ledger};

/// `all-or-nothing`: a request has all its changes in the end, or none.
pub(super) fn all_or_nothing(audit: &mut Audit<'_, '_>) {
    let view = audit.view;
    let all = Vec::from_iter([view.data].into_iter().chain(view.related.iter().copied()));
    let ledgers = Vec::from_iter(all.iter().map(|data| audit.ledger(*data)));
    let balances = Vec::from_iter(ledgers.iter().map(Ledger::balances));
    let mut begun = 0;
    let mut finished = 0;
    for request in audit.requests() {
        let endpoint = view.architecture.endpoint(&request.function).expect("it is promised");
        let own = Vec::from_iter(balances.iter().map(|balances| balances.get(&request.id)));
        let is_overdrawn = |position: &usize| {
            let meant = endpoint.change_of(all[*position]).map_or(0, |change| change.amount);
            own[*position].is_some_and(|balance| balance.amount * meant < 0)
        };
        let (done, lacking): (Vec<_>, Vec<_>) =
            (0..all.len()).partition(|position| own[*position].is_some_and(Balance::is_done));
        let overdrawn = (0..all.len()).find(is_overdrawn);
        begun += u64::from(own.iter().any(Option::is_some));
        if overdrawn.is_none() && (done.is_empty() || lacking.is_empty()) {
            finished += u64::from(lacking.is_empty());
            continue;
        }
        let last_of = |position: usize| {
            own[position].and_then(|one| one.entries.last()).map(|one| one.record)
        };
        let shown = overdrawn.map_or_else(|| done.clone(), |position| vec![position]);
        let last = shown.into_iter().filter_map(last_of).max_by_key(|record| record.ns);
        let last = last.expect("the request has changed something");
        let names = |positions: &[usize]| {
            text::list(&Vec::from_iter(
                positions.iter().map(|one| format!("`{}`", ledgers[*one].name)),
            ))
        };
        let name = with_answer(request);
        let (wording, place) = match overdrawn {
            Some(position) => {
                let statement = format!(
                    "{name} was undone more often than it was done in {}",
                    names(&[position])
                );
                (Wording::new("Undone too often", statement), position)
            }
            None => {
                let statement =
                    format!("{name} changed {}, but not {}", names(&done), names(&lacking));
                (Wording::new("Half done", statement), lacking[0])
            }
        };
        let mut proof = format!("its last change took effect at {}", seconds(last.ns));
        for position in lacking.iter().filter(|position| own[**position].is_some()) {
            proof += &format!("; its change of {} was undone", names(&[*position]));
        }
        let part = Some(view.architecture.part(all[place].part).name.clone());
        let conflict =
            if overdrawn.is_some() { Conflict::alone(last) } else { Conflict::unmet(last) };
        audit.violate(
            wording.with_proof(proof),
            &[request],
            last.ns,
            Conflict { part, ..conflict },
        );
    }
    audit.judgement.examine("operations", begun);
    audit.judgement.observed = Some(format!("{} half done among {begun}", audit.violations));
    if finished == 0 {
        audit.judgement.doubt("no request made all of its changes");
    }
}

/// `no-orphans`: each effect belongs to a request whose write is still in the endpoint's first store.
pub(super) fn orphans(audit: &mut Audit<'_, '_>) {
    let view = audit.view;
    let ledger = audit.ledger(view.data);
    let effects = ledger.balances();
    let mut examined = 0;
    for endpoint in &view.endpoints {
        let store =
            endpoint.first_store(&view.architecture.parts).expect("the reader has checked that");
        let source = audit.ledger(store);
        let writes = source.balances();
        for request in audit.requests().filter(|one| one.function == endpoint.name) {
            let Some(effect) = effects.get(&request.id).filter(|one| one.is_done()) else {
                continue;
            };
            examined += 1;
            if writes.get(&request.id).is_some_and(Balance::is_done) {
                continue;
            }
            let effect = effect.entries[0].record;
            let statement = format!(
                "{} changed `{}`, but `{}` does not have its write",
                phrase::request(request),
                ledger.name,
                source.name
            );
            let wording = Wording::new("Orphaned effect", statement)
                .with_proof(format!("the effect took place at {}", seconds(effect.ns)));
            let part = Some(view.architecture.part(store.part).name.clone());
            let conflict = Conflict { part, ..Conflict::between(effect, request) };
            audit.violate(wording, &[request], effect.ns, conflict);
        }
    }
    audit.judgement.examine("effects", examined);
    audit.judgement.examine("operations", audit.requests().count() as u64);
    audit.judgement.examine(ORPHANS, audit.violations);
    if examined == 0 {
        audit.judgement.doubt("no request had an effect");
    }
    audit.judgement.observed =
        Some(format!("{} orphans among {examined} effects", audit.violations));
}

/// Under `no-missing-effects`, a request whose write is in the first store owes its other effects, even if it has failed.
pub(super) fn owed_by_failed_requests(audit: &mut Audit<'_, '_>) {
    let view = audit.view;
    let failed = Vec::from_iter(audit.requests().filter(|request| request.is_info()));
    if failed.is_empty() {
        return;
    }
    let ledger = audit.ledger(view.data);
    let effects = ledger.balances();
    for endpoint in &view.endpoints {
        let first =
            endpoint.first_store(&view.architecture.parts).filter(|data| *data != view.data);
        let Some(source) = first.map(|data| audit.ledger(data)) else { continue };
        let writes = source.balances();
        for request in failed.iter().filter(|one| one.function == endpoint.name) {
            let Some(write) = writes.get(&request.id).filter(|one| one.is_done()) else { continue };
            if effects.contains_key(&request.id) {
                continue;
            }
            let write = write.entries[0].record;
            let statement = format!(
                "{} is in `{}`, but never reached `{}`",
                with_answer(request),
                source.name,
                ledger.name
            );
            let wording = Wording::new("Missing effect", statement)
                .with_proof(format!("its write took effect at {}", seconds(write.ns)));
            audit.violate(wording, &[request], write.ns, Conflict::unmet(write));
        }
    }
    if audit.violations > 0 {
        let observed = audit.judgement.observed.take().map(|text| text + " acknowledged, and ");
        let own = format!("{} missing of requests that failed", audit.violations);
        audit.judgement.observed = Some(observed.unwrap_or_default() + &own);
    }
}

/// Under `no-duplicate-effects`, a refund is an effect like any other.
pub(super) fn reverted_twice(audit: &mut Audit<'_, '_>) {
    let view = audit.view;
    let is_revert = |kind| kind == ChangeKind::Reverted;
    let has_reverts = audit
        .observed
        .facts
        .iter()
        .any(|record| matches!(&record.fact, Fact::Changed(change) if is_revert(change.kind)));
    if !has_reverts {
        return;
    }
    let ledger = audit.ledger(view.data);
    let name = &ledger.name;
    let mut surplus = 0;
    for balance in ledger.balances().into_values() {
        let request = audit.request(balance.entries[0]).filter(|one| view.is_promised_for(one));
        let Some(request) = request else { continue };
        let reverts =
            Vec::from_iter(balance.entries.iter().filter(|one| is_revert(one.change.kind)));
        if !reverts.is_empty() {
            audit.judgement.examine(REVERTS, reverts.len() as u64);
        }
        let [.., earlier, last] = &reverts[..] else { continue };
        let changes = balance.entries.len() - reverts.len();
        if reverts.len() <= changes {
            continue;
        }
        surplus += (reverts.len() - changes.max(1)) as u64;
        let statement = format!(
            "{} was reverted {} times at `{name}`",
            phrase::request(request),
            reverts.len()
        );
        let proof = format!(
            "the last two were at {} and {}",
            seconds(earlier.record.ns),
            seconds(last.record.ns)
        );
        let wording = Wording::new("Duplicate effect", statement).with_proof(proof);
        let conflict = Conflict::between(last.record, earlier.record);
        audit.violate(wording, &[request], last.record.ns, conflict);
    }
    if surplus > 0 {
        audit.judgement.examine(DUPLICATE_REVERTS, surplus);
        let observed = audit.judgement.observed.get_or_insert_default();
        *observed += &format!(", and {}", text::counted(surplus, DUPLICATE_REVERTS));
    }
}
