//! The changes that could mend wrong data: keys, conditions, outboxes and compensation.

use std::collections::BTreeSet;

use toml::Value;
use wrack_history::SmolStr;
use wrack_reports::review::Flaw;

use super::candidates::Menu;
use crate::keys::{self, Setting, WrittenStep};
use crate::plan;
use crate::subject::section;

const CONFLICT_RETRIES: i64 = 3;

pub(super) fn candidates(menu: &Menu<'_>, flaw: Flaw, place: &SmolStr) -> Vec<Vec<Setting>> {
    let steps = menu.steps();
    let data = menu.finding.data();
    let part_of = |name: &str| menu.subject.owner_of(name);
    let is_changed = |step: &&WrittenStep<'_>| {
        // A step can name the only table of a store by the name of that store.
        let is_it = |name: &&SmolStr| step.target == *name || step.target == part_of(name).name;
        step.verb != "read" && data.iter().any(is_it)
    };
    let changes = Vec::from_iter(steps.iter().filter(is_changed));
    let writes = || changes.iter().filter(|step| step.verb != "revert");
    let on_writes =
        |key: &str, value: Value| Vec::from_iter(writes().map(|step| step.set(key, value.clone())));
    let of_place =
        |key: &str, value: Value| vec![Setting::at(&section(part_of(place)), key, value)];
    match flaw {
        Flaw::Duplicates | Flaw::DuplicateEvents => {
            let link = |step: &WrittenStep<'_>| [step.service().into(), step.part().into()];
            let mut links = BTreeSet::from_iter(changes.iter().map(|step| link(step)));
            let keys = menu.set(&links, "idempotency_key", true);
            // A consumer's key is that of its event, so a request that is repeated must not publish a second one.
            let finding = menu.finding.endpoints();
            let hops = finding.iter().flat_map(|name| &menu.subject.routes[*name].hops);
            let publishing = hops.filter(|hop| {
                hop.call.has_effects && menu.subject.part(&hop.callee).service().is_none()
            });
            links.extend(publishing.map(|hop| [hop.caller.clone(), hop.callee.clone()]));
            let all_keys = menu.set(&links, "idempotency_key", true);
            let pollers = keys::endpoints(&menu.subject.keys)
                .into_iter()
                .filter(|(_, keys)| keys.get("polls").is_some());
            let locks =
                Vec::from_iter(pollers.map(|(path, _)| Setting::at(&path, "skip_locked", true)));
            // Keys do nothing for a user who resubmits without one.
            let path = keys::below(&[], ["client", "key"]);
            let has_own = menu.subject.has(&path);
            let of_users =
                Vec::from_iter(has_own.then(|| Setting { path, value: "unique".into() }));
            let with_users = |keys: &[Setting]| [keys, &of_users].concat();
            vec![keys.clone(), with_users(&keys), all_keys.clone(), with_users(&all_keys), locks]
        }
        Flaw::LostWrites => {
            let synchronous = of_place("replication", "sync".into());
            // A pair cannot commit without its replica.
            let replicas = (plan::replicas(part_of(place)) as i64 - 1).max(2);
            vec![[synchronous, of_place("replicas", replicas.into())].concat()]
        }
        Flaw::LostUpdates => {
            let atomic =
                writes().filter(|step| step.has("atomic")).map(|step| step.set("atomic", true));
            let endpoints = BTreeSet::from_iter(writes().map(|step| &step.endpoint));
            let retries = endpoints
                .into_iter()
                .map(|path| Setting::at(path, "conflict_retries", CONFLICT_RETRIES));
            let condition = on_writes("if", "unchanged".into());
            let of_readers =
                steps.iter().filter(|step| step.verb == "read" && step.target == *place);
            let readers = BTreeSet::from_iter(of_readers.map(|step| &step.endpoint));
            let of_updates = writes().filter(|step| readers.contains(&step.endpoint));
            let of_updates = of_updates.flat_map(|step| {
                [
                    step.set("if", "unchanged"),
                    Setting::at(&step.endpoint, "conflict_retries", CONFLICT_RETRIES),
                ]
            });
            vec![
                atomic.collect(),
                of_updates.collect(),
                [condition.clone(), retries.collect()].concat(),
                condition,
            ]
        }
        Flaw::Oversold => {
            let takes = |step: &&&WrittenStep<'_>| {
                step.value.get("add").and_then(Value::as_integer).is_some_and(|it| it < 0)
            };
            let bounds = writes().filter(takes).map(|step| step.set("at_least", 0));
            vec![bounds.collect(), on_writes("if", "absent".into())]
        }
        Flaw::HalfDone => {
            let undone = writes().filter(|step| !step.has("undo") && is_revertible(menu, step));
            vec![undone.map(|step| step.set("undo", true)).collect()]
        }
        Flaw::MissingEffects => {
            let has_limit = menu.subject.has(&keys::below(&section(part_of(place)), ["attempts"]));
            let redeliveries =
                if has_limit { of_place("attempts", 1_000.into()) } else { Vec::new() };
            let outboxes = outboxes(menu, &steps, place);
            vec![outboxes.clone(), redeliveries.clone(), [outboxes, redeliveries].concat()]
        }
        Flaw::Blocked => vec![of_place("attempts", 5.into())],
        Flaw::TwoWriters => vec![on_writes("if", "lease-holder".into())],
        Flaw::Drift => vec![on_writes("if", "newer".into())],
        Flaw::StaleReads => {
            let reads = || steps.iter().filter(|step| step.verb == "read");
            let of_replicas = reads()
                .filter(|step| step.has("from") && data.iter().any(|name| step.target == *name));
            let fills = reads()
                .filter(|step| step.has("cache") && data.iter().any(|name| step.target == *name));
            vec![
                of_replicas.map(|step| step.set("from", "primary")).collect(),
                fills.map(|step| step.set("if", "newer")).collect(),
            ]
        }
        Flaw::Invariant => Vec::new(),
    }
}

/// A register cannot be reverted.
fn is_revertible(menu: &Menu<'_>, step: &WrittenStep<'_>) -> bool {
    let Some(store) = menu.subject.part(step.part()).store() else { return true };
    let table = step.target.split_once('.').map(|(_, table)| table);
    let mut tables =
        store.tables.iter().filter(|one| table.is_none() || one.name.as_deref() == table);
    tables.any(|table| table.shape != wrack_architecture::Shape::Register)
}

/// Replaces each `publish` to a queue with an outbox row in the write before it.
fn outboxes(menu: &Menu<'_>, steps: &[WrittenStep<'_>], queue: &str) -> Vec<Setting> {
    let rewritten = |publish: &WrittenStep<'_>| {
        let (position, list) = publish.path.split_last()?;
        let mut calls = keys::get(&menu.subject.keys, list)?.as_array()?.clone();
        calls.remove(position.parse().ok()?);
        let is_store = |step: &&mut Value| {
            let target = step.get("write").and_then(Value::as_str);
            target.is_some_and(|name| menu.subject.owner_of(name).store().is_some())
        };
        let write = calls.iter_mut().flat_map(statements).find(is_store)?;
        write.as_table_mut()?.insert("outbox".into(), publish.target.into());
        Some(Setting { path: list.to_vec(), value: calls.into() })
    };
    steps
        .iter()
        .filter(|step| step.verb == "publish" && step.part() == queue)
        .filter_map(rewritten)
        .collect()
}

/// The steps of a transaction, or else the step itself.
fn statements(step: &mut Value) -> &mut [Value] {
    if step.get("transaction").is_some_and(Value::is_array) {
        return step["transaction"].as_array_mut().expect("it is a list");
    }
    std::slice::from_mut(step)
}
