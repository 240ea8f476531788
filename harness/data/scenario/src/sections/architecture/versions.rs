//! `[service.NAME.version.NEW]`: other settings or steps, which a rollout deploys.
//!
//! A version is read as the whole architecture with the changed service in it, so it passes every check that the service does.

use std::mem::discriminant;

use toml::de::{DeTable, DeValue};
use wrack_architecture::{
    Action, Architecture, Endpoint, Link, Part, PartKind, Service, Step, Trigger, Version,
};

use super::outline::check_plain_name;
use super::wiring::all_steps;
use super::{BALANCER, SERVICE, read_again};
use crate::fields::Item;
use crate::findings::Findings;
use crate::form::Form;
use crate::key::Key;
use crate::overrides::merge::{self, EmptyTable};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::value;

pub(super) const VERSION: Key = Key::optional(
    "version",
    Form::Map(&Form::Any),
    "Changes of its keys, by name, which the action `rolling-restart` can deploy.",
);

/// The ids of the steps that only a version has begin here.
const FIRST_NEW_STEP: u32 = 1 << 24;

/// Reads the versions of all services in `sections`, from which `current` was read.
pub(super) fn read(
    sections: &DeTable<'_>,
    current: &Architecture,
    findings: &Findings,
    scope: &Scope,
) -> Vec<Version> {
    let mut versions = Vec::new();
    for section in [BALANCER.name, SERVICE.name] {
        for (part, item) in entries(sections.get(section)) {
            let declared = item.get_ref().get(VERSION.name);
            let wrong = declared.filter(|it| !it.get_ref().is_table());
            findings.report_all(wrong.map(|it| value::mismatch(it, "a table of versions")));
            for (name, changes) in entries(declared) {
                let id = current.part_named(part).expect("it has been read");
                let read = || {
                    check_plain_name("a version", name, &changes.span())?;
                    let changed = with_changes(sections, [section, part], changes)?;
                    let Some(mut changed) = read_again(changed, current.zones, findings, scope)
                    else {
                        return Ok(None);
                    };
                    if let Some(what) = fixed_difference(current, &changed) {
                        let title = format!("a version cannot change {what}");
                        return Err(ParseError::new(changes.span(), title, "does so")
                            .help("to compare such architectures, use `[alternatives.NAME]`"));
                    }
                    let mut part = changed.parts.swap_remove(id.0);
                    keep_step_ids(&mut part, current.part(id));
                    Ok(Some(Version { name: name.into(), id, part }))
                };
                versions.extend(read().map_err(|mistake| findings.report(mistake)).ok().flatten());
            }
        }
    }
    versions
}

fn entries<'t, 'a>(item: Option<&'t Item<'a>>) -> impl Iterator<Item = (&'t str, &'t Item<'a>)> {
    let table = item.and_then(|item| item.get_ref().as_table());
    table.into_iter().flatten().map(|(name, item)| (&**name.get_ref(), item))
}

fn with_changes<'a>(
    sections: &DeTable<'a>,
    path: [&str; 2],
    changes: &Item<'a>,
) -> Result<DeTable<'a>, ParseError> {
    if !changes.get_ref().is_table() || changes.get_ref().get(VERSION.name).is_some() {
        return Err(value::mismatch(changes, "a table with other keys of the service"));
    }
    let mut sections = sections.clone();
    if let Some(DeValue::Table(parts)) = sections.get_mut(path[0]).map(Item::get_mut)
        && let Some(part) = parts.get_mut(path[1])
    {
        merge::items(part, changes.clone(), &path, EmptyTable::ChangesNothing)?;
    }
    Ok(sections)
}

/// What differs that all nodes of a run have to agree on.
fn fixed_difference(current: &Architecture, changed: &Architecture) -> Option<&'static str> {
    let parts = || current.parts.iter().zip(&changed.parts);
    let services = || parts().filter_map(|(one, other)| one.service().zip(other.service()));
    let size = |it: &Service| {
        (it.replicas, it.lifecycle.rollout, it.lifecycle.autoscaler, it.lifecycle.zones)
    };
    if current.nodes != changed.nodes || services().any(|(one, other)| size(one) != size(other)) {
        return Some("the number of replicas, `zones`, `rollout` or `autoscale`");
    }
    let outside = |service: &Service| {
        let endpoint = |it: &Endpoint| {
            let source = match &it.trigger {
                Trigger::Event { queue: call, .. } | Trigger::Row { table: call, .. } => call.data,
                _ => None,
            };
            (it.name.clone(), discriminant(&it.trigger), source, it.returns)
        };
        (Vec::from_iter(service.endpoints.iter().map(endpoint)), service.lease.is_some())
    };
    if services().any(|(one, other)| outside(one) != outside(other)) {
        return Some(
            "which endpoints there are, what they consume or return, or whether there is a lease",
        );
    }
    let storage = |it: &Architecture| {
        let stores = it
            .stores()
            .map(|(_, store)| (store.is_plain, store.has_transactions, store.tables.clone()));
        (Vec::from_iter(stores), it.has_versions, it.tracks_holders)
    };
    (storage(current) != storage(changed))
        .then_some("whether a store is used with conditions, transactions or reverts")
}

/// Gives each step the id of the same step in the current service. Idempotency keys depend on these ids, and a request that is
/// retried on a replica of the other version must have the same keys there.
fn keep_step_ids(version: &mut Part, current: &Part) {
    let (PartKind::Balancer(version) | PartKind::Service(version)) = &mut version.kind else {
        return;
    };
    let current = current.service().expect("it has the same type");
    let identity = |step: &Step, links: &[Link]| match &step.action {
        Action::Call(call) | Action::Cached(call, _) => {
            Ok((links[call.link].to.clone(), call.verb.clone(), call.data))
        }
        other => Err(discriminant(other)),
    };
    for (endpoint, before) in version.endpoints.iter_mut().zip(&current.endpoints) {
        let mut unused = Vec::from_iter(all_steps(&before.steps));
        unused.sort_unstable_by_key(|step| step.id);
        let mut keep_id = |step: &mut Step| {
            let own = identity(step, &version.links);
            let same = unused.iter().position(|other| identity(other, &current.links) == own);
            step.id = same.map_or(FIRST_NEW_STEP + step.id, |position| unused.remove(position).id);
        };
        endpoint.steps.iter_mut().for_each(|step| step.for_each_step_mut(&mut keep_id));
    }
}
