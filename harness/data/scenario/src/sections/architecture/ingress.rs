//! The balancer that Wrack puts between users and a service whose replicas come and go. Users cannot follow such replicas
//! themselves: in production, an ingress or a cloud's balancer does that for them.

use toml::Spanned;
use toml::de::{DeTable, DeValue};
use wrack_architecture::{Architecture, Part};

use super::service::{PUBLIC, TO};
use super::{BALANCER, SERVICE};
use crate::fields::Item;

/// Adds such balancers to `sections`, from which `architecture` was read. Returns whether there are any.
pub(super) fn add(sections: &mut DeTable<'_>, architecture: &Architecture) -> bool {
    let entries = Vec::from_iter(architecture.entries.iter().map(|id| architecture.part(*id)));
    if !entries.iter().any(|part| needs_one(part)) {
        return false;
    }
    let mut names = Vec::new();
    for part in &entries {
        let parts = sections
            .iter_mut()
            .filter(|(name, _)| [BALANCER.name, SERVICE.name].contains(&&**name.get_ref()));
        let mut tables =
            parts.filter_map(|(_, parts)| table(table(parts)?.get_mut(part.name.as_str())?));
        let keys = tables.next().expect("it has been read");
        let span = keys.values().next().map_or(0..0, Item::span);
        keys.remove(PUBLIC.name);
        names.push(Spanned::new(span, DeValue::String(part.name.to_string().into())));
    }
    let span = names[0].span();
    let key = |name: String| Spanned::new(span.clone(), name.into());
    let item = |value| Spanned::new(span.clone(), value);
    let balancer = DeTable::from_iter([
        (key(TO.name.into()), item(DeValue::Array(names.into_iter().collect()))),
        (key(PUBLIC.name.into()), item(DeValue::Boolean(true))),
    ]);
    let balancers =
        sections.entry(key(BALANCER.name.into())).or_insert(item(DeValue::Table(DeTable::new())));
    let name = format!("{}-ingress", entries[0].name);
    table(balancers).expect("it has been read").insert(key(name), item(DeValue::Table(balancer)));
    true
}

fn needs_one(part: &Part) -> bool {
    part.service().is_some_and(|service| {
        let lifecycle = &service.lifecycle;
        part.nodes.len() > service.replicas.min
            || lifecycle.readiness.is_some()
            || lifecycle.discovery_ns > 0
    })
}

fn table<'t, 'a>(item: &'t mut Item<'a>) -> Option<&'t mut DeTable<'a>> {
    match item.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}
