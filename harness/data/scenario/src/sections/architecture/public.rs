//! The endpoints that users call, and their `promises`.

use std::collections::BTreeSet;

use toml::de::DeValue;
use wrack_architecture::{
    Action, Change, DataFlow, EndpointId, EndpointPromise, Flows, Part, PartId, PartKind,
    PublicEndpoint, Trigger,
};
use wrack_guarantees::Code;
use wrack_history::{Setting, Settings, SmolStr};

use super::name_of;
use super::outline::Outline;
use super::service::Notes;
use super::wiring::{endpoint_name, endpoints as all_endpoints};
use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::findings::Findings;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::suggestion::quoted;
use crate::value;

const PARTS: Form = Form::AnyOf(&[Form::Flag, Form::NonEmptyList(&Form::Text)]);

const LINEARIZABLE: Key =
    Key::optional("linearizable", Form::Flag, "Each read returns the latest write.");
const READ_YOUR_WRITES: Key =
    Key::optional("read-your-writes", Form::Flag, "A user sees their own writes.");
const MONOTONIC_READS: Key =
    Key::optional("monotonic-reads", Form::Flag, "A user's reads never go back in time.");
const BOUNDED_STALENESS: Key = Key::optional(
    "bounded-staleness",
    Form::AnyOf(&[form::DURATION, Form::Flag]),
    "For how long a read may miss an acknowledged write.",
);
const NO_LOST_WRITES: Key =
    Key::optional("no-lost-writes", PARTS, "An acknowledged write survives in these stores.");
const NO_DUPLICATES: Key =
    Key::optional("no-duplicate-effects", PARTS, "A request changes these parts at most once.");
const NO_MISSING: Key =
    Key::optional("no-missing-effects", PARTS, "An acknowledged request changes these parts.");
const NO_ORPHANS: Key = Key::optional(
    "no-orphans",
    PARTS,
    "These parts have no effect of a request whose write the first store lacks.",
);
const CONVERGENCE: Key =
    Key::optional("convergence", PARTS, "The replicas of these stores agree in the end.");
pub(super) const PROMISES: Key = Key::optional(
    "promises",
    Form::Table(&Table::of(&[
        LINEARIZABLE,
        READ_YOUR_WRITES,
        MONOTONIC_READS,
        BOUNDED_STALENESS,
        NO_LOST_WRITES,
        NO_DUPLICATES,
        NO_MISSING,
        NO_ORPHANS,
        CONVERGENCE,
    ])),
    "The guarantees that Wrack checks for this endpoint.",
);

/// The promises about what an endpoint returns, with the codes of their guarantees.
const OF_READS: [(Key, &str); 4] = [
    (LINEARIZABLE, "LIN"),
    (READ_YOUR_WRITES, "RYW"),
    (MONOTONIC_READS, "MR"),
    (BOUNDED_STALENESS, "STALE"),
];
/// The promises about what it changes.
const OF_CHANGES: [(Key, &str); 5] = [
    (NO_LOST_WRITES, "LOST"),
    (NO_DUPLICATES, "DUP"),
    (NO_MISSING, "MISS"),
    (NO_ORPHANS, "ORPH"),
    (CONVERGENCE, "CONV"),
];

/// A promise as the file states it.
pub(super) struct WrittenPromise {
    name: &'static str,
    code: &'static str,
    span: Span,
    settings: Settings,
    /// The parts that it lists; empty if it applies to all that it can.
    parts: Vec<PartId>,
}

/// Reads `promises` of an endpoint, without those that are turned off.
pub(super) fn read_promises(endpoint: &mut Fields, outline: &Outline) -> Vec<WrittenPromise> {
    let mut fields = endpoint.section(PROMISES.name);
    let mut promises = Vec::new();
    for (key, code) in OF_READS.into_iter().chain(OF_CHANGES) {
        let Some(item) =
            fields.get(key.name).filter(|item| item.get_ref().as_bool() != Some(false))
        else {
            continue;
        };
        let plain = WrittenPromise {
            name: key.name,
            code,
            span: item.span(),
            settings: Settings::default(),
            parts: Vec::new(),
        };
        promises.extend(fields.keep(key.name, with_value(plain, item, outline)));
    }
    fields.finish();
    promises
}

fn with_value(
    promise: WrittenPromise,
    item: &Item,
    outline: &Outline,
) -> Result<WrittenPromise, ParseError> {
    if promise.name == BOUNDED_STALENESS.name {
        let settings = Settings::default().with("bound", Setting::Duration(value::duration(item)?));
        return Ok(WrittenPromise { settings, ..promise });
    }
    let part = |name: &Item| outline.named(value::text(name)?, name.span());
    match item.get_ref() {
        DeValue::Boolean(_) => Ok(promise),
        _ if promise.is_about_reads() => Err(value::mismatch(item, "`true` or `false`")),
        DeValue::Array(names) if !names.is_empty() => Ok(WrittenPromise {
            parts: names.iter().map(part).collect::<Result<_, _>>()?,
            ..promise
        }),
        _ => Err(value::mismatch(item, "`true`, `false` or a list of parts")),
    }
}

impl WrittenPromise {
    fn is_about_reads(&self) -> bool {
        OF_READS.iter().any(|(_, code)| *code == self.code)
    }

    fn cannot_be_checked(&self, why: impl AsRef<str>) -> ParseError {
        let title = format!("`{}` cannot be checked: {}", self.name, why.as_ref());
        ParseError::new(self.span.clone(), title, "no run could show it")
    }
}

/// The parts that users call.
pub(super) fn entries(
    parts: &[Part],
    outline: &Outline,
    notes: &Notes,
) -> Result<Vec<PartId>, ParseError> {
    let links = parts.iter().filter_map(Part::service).flat_map(|service| &service.links);
    let called = BTreeSet::from_iter(links.flat_map(|link| link.to.iter().copied()));
    let has_marks = notes.public.values().any(|is_public| *is_public);
    let is_entry = |id: &PartId| match notes.public.get(id) {
        Some(is_public) => *is_public,
        None => !has_marks && !called.contains(id) && !outline.part(*id).endpoints.is_empty(),
    };
    let entries = Vec::from_iter(outline.parts().map(|(id, _)| id).filter(is_entry));
    let Some(&first) = entries.first() else {
        let help =
            "add a service with an endpoint that takes requests, or mark one with `public = true`";
        return Err(ParseError::new(
            outline.span(),
            "users have nothing to call",
            "no public part",
        )
        .help(help));
    };
    let span_of = |id: PartId| outline.part(id).span.clone();
    if !has_marks && entries.len() > 1 {
        let names = Vec::from_iter(entries.iter().map(|id| name_of(parts, *id)));
        let title = format!(
            "nothing calls {}, so it is not clear where users send their requests",
            quoted(&names)
        );
        return Err(ParseError::new(span_of(entries[1]), title, "nothing calls it")
            .help("add the missing call, or mark the parts that users call with `public = true`")
            .help(
                "to reach several services, put a balancer in front of them: `to = [\"…\", \"…\"]`",
            ));
    }
    let served = |id: PartId| public_names(parts, id, notes);
    if served(first).is_empty() {
        let title = format!("`{}` has no endpoint that users can call", name_of(parts, first));
        return Err(ParseError::new(span_of(first), title, "is public"));
    }
    if let Some(other) = entries.iter().find(|other| served(**other) != served(first)) {
        let title = format!(
            "`{}` and `{}` are public, but serve different endpoints",
            name_of(parts, first),
            name_of(parts, *other)
        );
        let help = "put one balancer in front of both, which forwards each request to the part that has its endpoint";
        return Err(ParseError::new(span_of(*other), title, "differs").help(help));
    }
    Ok(entries)
}

/// The endpoints of a part that users could call.
fn public_names(parts: &[Part], part: PartId, notes: &Notes) -> Vec<SmolStr> {
    let endpoints = parts[part.0].service().into_iter().flat_map(|service| &service.endpoints);
    let names = endpoints
        .filter(|endpoint| endpoint.trigger == Trigger::Request)
        .map(|endpoint| &endpoint.name);
    // Another service can check an endpoint of its own that has the same name.
    let is_checked = |name: &SmolStr| {
        let served = behind_balancers(parts, &[part], name);
        let mut checks = notes.health_checks.iter().filter(|(_, check, _)| check == name);
        checks.any(|(checked, ..)| !behind_balancers(parts, &[*checked], name).is_disjoint(&served))
    };
    names.filter(|name| !is_checked(name)).cloned().collect()
}

/// The public endpoints with their promises. Promises that cannot be checked are reported.
pub(super) fn endpoints(
    parts: &[Part],
    entries: &[PartId],
    notes: &Notes,
    findings: &Findings,
) -> Vec<PublicEndpoint> {
    let mut flows = Flows::new(parts);
    let describe = |name: SmolStr| {
        let flow = flows.of_any_callee(entries, &name).expect("there is no cycle");
        let returns = flow.reads.first().copied().filter(|_| flow.changes.is_empty());
        PublicEndpoint {
            name,
            returns,
            changes: flow.changes,
            promises: Vec::new(),
            unclear_promises: Vec::new(),
        }
    };
    let mut public =
        Vec::from_iter(public_names(parts, entries[0], notes).into_iter().map(describe));
    let mut unreached = BTreeSet::from_iter(all_endpoints(parts).map(|(id, _)| id));
    for position in 0..public.len() {
        let ids = behind_balancers(parts, entries, &public[position].name);
        let checker = PromiseChecker { parts, public: &public, endpoint: &public[position] };
        let mut promises = Vec::<EndpointPromise>::new();
        for id in &ids {
            unreached.remove(id);
            for written in &notes.endpoints[id].promises {
                match checker.resolve(written, &returned_parts(&mut flows, &ids, notes)) {
                    Ok(resolved) => promises.extend(resolved),
                    Err(mistake) => findings.report(mistake),
                }
            }
        }
        let written = ids.iter().flat_map(|id| &notes.endpoints[id].promises);
        let flow = flows.of_any_callee(entries, &public[position].name).expect("there is no cycle");
        public[position].unclear_promises = unclear(written, &flow, notes);
        for promise in promises {
            if !public[position].promises.contains(&promise) {
                public[position].promises.push(promise);
            }
        }
    }
    for id in unreached {
        let refuse = |written: &WrittenPromise| {
            let mistake = written
                .cannot_be_checked(format!("users do not call `{}`", endpoint_name(parts, id)));
            mistake.help(
                "promises are checked on what users see: move it to the endpoint that they call",
            )
        };
        findings.report_all(notes.endpoints[&id].promises.iter().map(refuse));
    }
    public
}

/// A promise about all effects would silently skip an external dependency whose `effects` the file forgot.
fn unclear<'a>(
    written: impl Iterator<Item = &'a WrittenPromise>,
    flow: &DataFlow,
    notes: &Notes,
) -> Vec<EndpointPromise> {
    let mut promises = Vec::new();
    for written in written
        .filter(|one| matches!(Code::of(one.code), Code::Dup | Code::Miss) && one.parts.is_empty())
    {
        for &part in notes.unclear_externals.iter().filter(|part| flow.externals.contains(part)) {
            promises.push(EndpointPromise {
                code: written.code,
                settings: written.settings.clone(),
                part,
            });
        }
    }
    promises
}

/// The endpoints of services that get the requests of users to an endpoint, directly or through balancers.
fn behind_balancers(parts: &[Part], entries: &[PartId], name: &str) -> BTreeSet<EndpointId> {
    let mut found = BTreeSet::new();
    let mut seen = BTreeSet::new();
    let mut pending = entries.to_vec();
    while let Some(part) = pending.pop() {
        let service = parts[part.0].service().expect("balancers forward to services");
        let index = service.endpoint(name).expect("they forward only to those with the endpoint");
        if !matches!(parts[part.0].kind, PartKind::Balancer(_)) {
            found.insert(EndpointId { part, index });
        } else if let Action::Call(call) = &service.endpoints[index].steps[0].action
            && seen.insert(part)
        {
            pending.extend(&service.links[call.link].to);
        }
    }
    found
}

/// The parts whose values these endpoints may be meant to return.
fn returned_parts(
    flows: &mut Flows,
    ids: &BTreeSet<EndpointId>,
    notes: &Notes,
) -> BTreeSet<PartId> {
    let of_endpoint = |id: &EndpointId| match notes.endpoints[id].returns {
        Some(_) => Vec::from_iter(flows.returned_by(*id).expect("there is no cycle")),
        None => flows.of_endpoint(*id).expect("there is no cycle").reads,
    };
    ids.iter().flat_map(of_endpoint).collect()
}

/// Decides whether the promises of one endpoint can be checked.
struct PromiseChecker<'a> {
    parts: &'a [Part],
    public: &'a [PublicEndpoint],
    endpoint: &'a PublicEndpoint,
}

impl PromiseChecker<'_> {
    /// One promise for each part that it concerns.
    fn resolve(
        &self,
        written: &WrittenPromise,
        returned: &BTreeSet<PartId>,
    ) -> Result<Vec<EndpointPromise>, ParseError> {
        let parts = if written.is_about_reads() {
            vec![self.read_part(written, returned)?]
        } else {
            self.changed_parts(written)?
        };
        let promise =
            |part| EndpointPromise { code: written.code, settings: written.settings.clone(), part };
        Ok(parts.into_iter().map(promise).collect())
    }

    fn read_part(
        &self,
        written: &WrittenPromise,
        returned: &BTreeSet<PartId>,
    ) -> Result<PartId, ParseError> {
        let name = &self.endpoint.name;
        if let Some(change) = self.endpoint.changes.first() {
            let why = format!(
                "`{name}` changes `{}`, and only the results of reads are judged",
                name_of(self.parts, change.part)
            );
            return Err(written
                .cannot_be_checked(why)
                .help("make this promise on an endpoint that only reads"));
        }
        let names = Vec::from_iter(returned.iter().map(|part| name_of(self.parts, *part)));
        let part = match (self.endpoint.returns, &names[..]) {
            (Some(part), [_]) => part,
            (_, []) | (None, _) => {
                let help = "add a step such as { read = \"db\" }";
                return Err(written
                    .cannot_be_checked(format!("`{name}` reads no store"))
                    .help(help));
            }
            _ => {
                let help =
                    format!("say which one the promise is about: `returns = \"{}\"`", names[0]);
                return Err(written
                    .cannot_be_checked(format!("`{name}` reads {}", quoted(&names)))
                    .help(help));
            }
        };
        if self.public.iter().all(|other| other.change_of(part).is_none()) {
            let why = format!("no request of a user writes `{}`", names[0]);
            return Err(written.cannot_be_checked(why).help("add an endpoint that writes it"));
        }
        Ok(part)
    }

    fn changed_parts(&self, written: &WrittenPromise) -> Result<Vec<PartId>, ParseError> {
        let name = &self.endpoint.name;
        for part in &written.parts {
            let unchanged = || format!("`{name}` does not change `{}`", name_of(self.parts, *part));
            let change = self.endpoint.change_of(*part).ok_or_else(unchanged);
            let obstacle =
                change.map(|change| self.obstacle(written.code, change)).unwrap_or_else(Some);
            obstacle.map_or(Ok(()), |why| Err(written.cannot_be_checked(why)))?;
        }
        if !written.parts.is_empty() {
            return Ok(written.parts.clone());
        }
        if written.code == Code::Orph {
            let help = "list the parts that must have no orphans, such as [\"search\"]";
            return Err(ParseError::new(
                written.span.clone(),
                "`no-orphans` needs a list of parts",
                "not a list",
            )
            .help(help));
        }
        // `true` stands for every part that the promise is meant for, so a part that cannot be checked is an error.
        let is_meant = |change: &&Change| {
            let part = &self.parts[change.part.0];
            match Code::of(written.code) {
                Code::Lost => part.store().is_some() && !change.is_async,
                Code::Conv => part.store().is_some_and(|store| store.is_leaderless()),
                _ => part.store().is_some() || matches!(part.kind, PartKind::External { .. }),
            }
        };
        let meant = Vec::from_iter(self.endpoint.changes.iter().filter(is_meant));
        if let Some(why) = meant.iter().find_map(|change| self.obstacle(written.code, change)) {
            return Err(written
                .cannot_be_checked(why)
                .help("list only the other parts, as in [\"db\"]"));
        }
        if meant.is_empty() {
            return Err(written.cannot_be_checked(match Code::of(written.code) {
                Code::Lost => format!("`{name}` writes no store before it answers"),
                Code::Conv => format!("`{name}` writes no store with the design `crdt`"),
                _ => format!(
                    "`{name}` changes no store, and no external dependency with `effects = true`"
                ),
            }));
        }
        Ok(meant.into_iter().map(|change| change.part).collect())
    }

    /// Why the guarantee with this code cannot be judged for a change, if it cannot.
    fn obstacle(&self, code: &str, change: &Change) -> Option<String> {
        let part = &self.parts[change.part.0];
        let name = &part.name;
        let store = part.store();
        let is_leaderless = store.is_some_and(|store| store.is_leaderless());
        let has_effects =
            matches!(part.kind, PartKind::External { .. }) || store.is_some() && !is_leaderless;
        let first_store = self.endpoint.first_store(self.parts);
        Some(match Code::of(code) {
            Code::Lost if store.is_none() => format!("`{name}` is not a store"),
            Code::Conv if !is_leaderless => {
                format!("`{name}` is not a store with the design `crdt`")
            }
            Code::Dup | Code::Miss | Code::Orph if !has_effects => {
                format!("`{name}` keeps no record of single effects")
            }
            Code::Lost | Code::Miss if !change.is_certain => {
                format!(
                    "only some requests change `{name}`, because of a `share`, a `fallback` or a balancer"
                )
            }
            Code::Dup if change.is_repeated => {
                format!("several steps of one request change `{name}`")
            }
            Code::Orph if first_store.is_none() => {
                format!("`{}` writes no store that records its effects", self.endpoint.name)
            }
            Code::Orph if first_store == Some(change.part) => {
                format!("`{name}` is the store that the others are compared with")
            }
            _ => return None,
        })
    }
}
