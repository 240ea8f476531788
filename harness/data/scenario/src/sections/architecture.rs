//! `[balancer.…]`, `[service.…]`, `[cache.…]`, `[queue.…]`, `[external.…]` and `[store.…]`: an architecture in the place of a design.
//!
//! Parts refer to each other, so the reader makes several passes:
//!
//! 1. `outline` collects the names of all parts and endpoints.
//! 2. `store`, `backends` and `service` read each part, and resolve the names that it uses.
//! 3. `wiring` follows the calls. It finds cycles, and what each call reads and changes. `data_rules` refuses what a store cannot do.
//! 4. `public` finds the endpoints that users call, and checks their promises.
//! 5. `tracking` decides what a run has to record for all that.
//!
//! `ingress` and `versions` then change the sections, and have them read again.
//!
//! Parts and endpoints are sorted by name, so that their order in the file has no effect on a run.

mod atomicity;
mod backends;
mod cost;
mod data_rules;
mod info;
mod ingress;
mod latency;
mod lifecycle;
mod links;
mod outline;
mod policy;
mod promise_checks;
mod promises;
mod public;
mod rows;
mod service;
mod steps;
mod store;
mod tables;
#[cfg(test)]
mod tests;
mod tracking;
mod versions;
mod wiring;
pub(crate) mod zones;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use info::workload_info;
pub(crate) use latency::{has_percentiles, mean_ns};
use outline::Outline;
pub(crate) use outline::call_between;
pub(crate) use store::is_key_of_every_store;
use toml::Spanned;
use toml::de::DeTable;
use tracking::Tracking;
use wrack_architecture::{Architecture, DataId, NAME, Part, PartId};
use wrack_history::call_graph::PartType;
use wrack_history::catalogue::{DefaultSetting, ParameterInfo};
use wrack_history::duration::SECOND;
use wrack_history::{NodeIndex, SmolStr};

use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::findings::Findings;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::overrides::owned;
use crate::parse_error::ParseError;
use crate::scope::{Scope, client_number};
use crate::sections::design::Design;
use crate::sections::{client, design, environment, system, workload};

const PARTS_MAX: usize = 500;
const NODES_MAX: usize = 5_000;

pub(crate) const BALANCER: Key = Key::optional(
    "balancer",
    Form::Map(&Form::Table(&service::BALANCER)),
    "Load balancers, by name.",
);
pub(crate) const SERVICE: Key = Key::optional(
    "service",
    Form::Map(&Form::Table(&service::SERVICE)),
    "Stateless services, by name.",
);
pub(crate) const CACHE: Key =
    Key::optional("cache", Form::Map(&Form::Table(&backends::CACHE)), "Caches, by name.");
pub(crate) const QUEUE: Key =
    Key::optional("queue", Form::Map(&Form::Table(&backends::QUEUE)), "Durable queues, by name.");
pub(crate) const EXTERNAL: Key = Key::optional(
    "external",
    Form::Map(&Form::Table(&backends::EXTERNAL)),
    "External dependencies, by name.",
);
pub(crate) const STORE: Key =
    Key::optional("store", Form::Map(&Form::Table(&store::TABLE)), "Stores, by name.");
pub(crate) const TABLE: Table = Table::of(&[BALANCER, SERVICE, CACHE, QUEUE, EXTERNAL, STORE]);

/// The sections, each with the type of its parts.
const SECTIONS: [(Key, PartType); 6] = [
    (BALANCER, PartType::Balancer),
    (SERVICE, PartType::Service),
    (CACHE, PartType::Cache),
    (QUEUE, PartType::Queue),
    (EXTERNAL, PartType::External),
    (STORE, PartType::Store),
];

/// The keys of other sections whose defaults differ in an architecture.
const DEFAULTS: [(&str, DefaultSetting); 4] = [
    (workload::KEY_COUNT.name, DefaultSetting::Integer(1_000)),
    (client::TIMEOUT.name, DefaultSetting::Duration(10 * SECOND)),
    (client::ATTEMPTS.name, DefaultSetting::Integer(1)),
    (environment::PEER_LATENCY.name, DefaultSetting::Delay(50_000, 150_000)),
];

/// The keys of `[workload]`, `[client]` or `[network]`, with the defaults of an architecture if the scenario has one.
pub(crate) fn with_defaults(keys: &[ParameterInfo], has_architecture: bool) -> Vec<ParameterInfo> {
    let adapt = |key: &ParameterInfo| {
        let changed = DEFAULTS.iter().find(|(name, _)| has_architecture && *name == key.name);
        ParameterInfo { default: changed.map(|(_, default)| *default).or(key.default), ..*key }
    };
    keys.iter().map(adapt).collect()
}

/// A part whose nodes have names, but no ids yet.
struct Draft {
    part: Part,
    nodes: Vec<SmolStr>,
    /// The position of its name.
    span: Span,
}

/// Whether the file has any section of an architecture.
pub(crate) fn is_present(root: &mut Fields) -> bool {
    let present = SECTIONS.map(|(section, _)| root.get(section.name).is_some());
    present.contains(&true)
}

/// Reads the sections, and puts the architecture into `scope` in the place of a design.
pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> Design {
    for section in [design::SECTION, system::SECTION] {
        root.refuse(section.name, "cannot be combined with the parts of an architecture");
    }
    let zones = root.whole(zones::ZONES).map(|count| count as usize);
    if let Some(architecture) =
        architecture(root, zones, scope).and_then(|it| complete(it, root, scope))
    {
        scope.design = Some(architecture.info);
        scope.nodes = Some(architecture.nodes.clone());
        scope.architecture = Some(Arc::new(architecture));
    }
    Design { name: NAME.into(), ..Design::default() }
}

/// Adds the ingress and the versions.
fn complete(
    mut architecture: Architecture,
    root: &mut Fields,
    scope: &Scope,
) -> Option<Architecture> {
    let before = root.findings.count();
    let mut sections = DeTable::new();
    for (section, _) in SECTIONS {
        let item = root.get(section.name);
        sections.extend(
            item.map(|item| (Spanned::new(item.span(), section.name.into()), item.clone())),
        );
    }
    if ingress::add(&mut sections, &architecture) {
        architecture = read_again(sections.clone(), architecture.zones, root.findings, scope)?;
    }
    architecture.versions = versions::read(&sections, &architecture, root.findings, scope);
    architecture.source = source(root);
    (root.findings.count() == before).then_some(architecture)
}

/// Reads changed sections. Their mistakes are reported, but their defaults are not listed a second time.
fn read_again(
    sections: DeTable<'_>,
    zones: Option<usize>,
    findings: &Findings,
    scope: &Scope,
) -> Option<Architecture> {
    let own = Findings::default();
    own.is_stored.set(findings.is_stored.get());
    let architecture =
        architecture(&mut Fields::root(&own, &Spanned::new(0..0, sections)), zones, scope);
    findings.report_all(own.into_parts().0);
    architecture
}

/// `None` after a mistake.
fn architecture(root: &mut Fields, zones: Option<usize>, scope: &Scope) -> Option<Architecture> {
    let findings = root.findings;
    let before = findings.count();
    let is_sound = || findings.count() == before;
    let outline = Outline::read(root, zones.is_some())?;
    zones::check(&outline, zones, root);
    if let Some(engine) = scope.catalogue.engine.filter(|engine| engine.name != "sim") {
        let title = format!("an architecture does not run on {}", engine.name);
        findings.report(
            ParseError::new(outline.span(), title, "needs the simulator").help("omit --engine"),
        );
    }
    let mut notes = service::Notes::default();
    for (id, declared) in outline.parts() {
        if let Some(item) = declared.item.get_ref().get(service::CALLERS.name) {
            let mut fields =
                Fields::of(item, format!("{}.{}", declared.path, service::CALLERS.name), findings);
            let policy = policy::PolicyKeys::read(&mut fields, scope);
            findings.report_all(policy.contradictions());
            notes.meshes.insert(id, policy);
            fields.finish();
        }
    }
    let mut drafts = Vec::new();
    let mut relays = Vec::new();
    for (id, declared) in outline.parts() {
        let fields = Fields::of(declared.item, declared.path.clone(), findings);
        drafts.push(match declared.kind {
            PartType::Balancer => service::balancer(fields, id, &outline, &mut notes, scope),
            PartType::Service => service::service(fields, id, &outline, &mut notes, scope),
            PartType::Store => store::read(fields, id, &outline, &mut relays, &mut notes, scope),
            _ => backends::read(fields, id, declared, &mut notes, scope),
        });
    }
    let drafts = drafts.into_iter().collect::<Option<Vec<_>>>().filter(|_| is_sound())?;
    let (mut parts, nodes) =
        root.accept(place_nodes(drafts.into_iter().chain(relays).collect()))?;
    wiring::connect(&mut parts, &notes, findings);
    if !is_sound() {
        return None;
    }
    let entries = root.accept(public::entries(&parts, &outline, &notes))?;
    for (id, declared) in outline.parts() {
        root.accept(service::check_scaling(&parts[id.0], declared));
    }
    let endpoints = public::endpoints(&parts, &entries, &notes, findings);
    let lease_promises = public::lease_promises(&parts, &notes, findings);
    let Tracking { has_versions, tracks_holders } =
        tracking::prepare(&mut parts, !lease_promises.is_empty());
    let info = info::describe(&parts, &endpoints, &lease_promises);
    let guesses = notes.guesses;
    is_sound().then_some(Architecture {
        parts,
        nodes,
        entries,
        endpoints,
        lease_promises,
        has_versions,
        tracks_holders,
        guesses,
        info,
        zones,
        versions: Vec::new(),
        source: String::new(),
    })
}

/// Gives each part its range of nodes, the stores first, and returns the parts with the names of all nodes.
fn place_nodes(mut drafts: Vec<Draft>) -> Result<(Vec<Part>, Vec<SmolStr>), ParseError> {
    let mut owners = BTreeMap::from_iter(
        drafts.iter().map(|draft| (draft.part.name.clone(), draft.span.clone())),
    );
    let mut nodes = Vec::new();
    for are_stores in [true, false] {
        for draft in drafts.iter_mut().filter(|draft| draft.part.store().is_some() == are_stores) {
            let first = nodes.len();
            if first + draft.nodes.len() > NODES_MAX {
                let title = format!("the architecture has more than {NODES_MAX} nodes");
                return Err(ParseError::new(
                    draft.span.clone(),
                    title,
                    "this part exceeds the limit",
                )
                .help("use fewer replicas with more workers each"));
            }
            for node in draft.nodes.iter().filter(|node| **node != draft.part.name) {
                check_node_name(
                    node,
                    &draft.span,
                    owners.insert(node.clone(), draft.span.clone()),
                )?;
            }
            nodes.append(&mut draft.nodes);
            draft.part.nodes = first as NodeIndex..nodes.len() as NodeIndex;
            store::move_entries(&mut draft.part);
        }
    }
    Ok((drafts.into_iter().map(|draft| draft.part).collect(), nodes))
}

/// `other` is the position of another part that has this name, or has a node with it.
fn check_node_name(node: &str, span: &Span, other: Option<Span>) -> Result<(), ParseError> {
    let taken = |by: &str| {
        let title = format!("the node `{node}` of this part has the name of {by}");
        ParseError::new(span.clone(), title, "rename it")
    };
    if let Some(other) = other {
        return Err(taken("another part or node").related(other, "it conflicts with this part"));
    }
    if client_number(node).is_some() {
        return Err(taken("a client"));
    }
    Ok(())
}

/// The names of a part's nodes.
fn numbered(name: &str, count: usize) -> Vec<SmolStr> {
    if count == 1 {
        return vec![name.into()];
    }
    (1..=count).map(|number| format!("{name}-{number}").into()).collect()
}

/// The sections as TOML, for a written scenario.
fn source(root: &mut Fields) -> String {
    let sections = SECTIONS.iter().filter_map(|(section, _)| {
        Some((section.name.to_owned(), owned(root.get(section.name)?)?))
    });
    toml::to_string(&toml::Table::from_iter(sections)).expect("it was read from TOML")
}

fn name_of(parts: &[Part], id: PartId) -> &str {
    &parts[id.0].name
}

fn data_name(parts: &[Part], data: DataId) -> SmolStr {
    parts[data.part.0].data_name(data.index)
}
