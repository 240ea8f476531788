//! Reads the keys of `[system]` for programs that speak Maelstrom's protocol.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use toml::de::DeValue;

use super::{Heading, NODES, NODES_MAX, STARTS_WITHIN_NS, filled, texts};
use crate::fields::Fields;
use crate::mistake::Mistake;
use crate::suggestion::unknown;
use crate::system::{Access, Carrier, Kind, Programs, Requests, System, TOPOLOGIES, Time};
use crate::value;

/// Placeholders for properties of a program.
const OF_PROGRAMS: [&str; 3] = ["host", "data", "here"];
const PROTOCOLS: &[&str] = &["maelstrom"];
const KEYS_AT_ONCE_MAX: i64 = 10_000;

/// Whether the section describes such programs.
pub(super) fn are_described(fields: &mut Fields) -> bool {
    fields.read("protocol", |item| value::choice(item, PROTOCOLS)).is_some()
}

/// Reads how the programs are started, and what they serve.
pub(super) fn read(fields: &mut Fields) -> Option<(Kind, Programs, Access)> {
    refuse_others(fields);
    let requests = fields.read("requests", |item| {
        let name = value::name(item)?;
        let known = Requests::named(&name);
        known.ok_or_else(|| unknown("requests", &name, item.span(), Requests::NAMES))
    });
    let time = fields.read("time", |item| value::choice(item, Time::NAMES));
    let time = match time.as_deref() {
        Some("real") => Time::Real,
        _ => Time::Virtual,
    };
    let topology = fields.read("topology", |item| value::choice(item, TOPOLOGIES));
    let topology = topology.unwrap_or_else(|| TOPOLOGIES[0].into());
    let count = fields.read("nodes", |item| value::whole(item, 1, NODES_MAX)).unwrap_or(NODES);
    let numbered_from =
        fields.read("numbered_from", |item| value::whole(item, 0, 1)).unwrap_or(1) as usize;
    let like_maelstrom = fields.read("like_maelstrom", value::flag).unwrap_or(false);
    let in_order = fields.read("in_order", value::flag).unwrap_or(true);
    let keys_at_once = fields.read("keys_at_once", |item| value::whole(item, 1, KEYS_AT_ONCE_MAX));
    let keys_at_once = keys_at_once.map(|count| count as u32);
    let command = fields.read_required("command", |item| filled(item, &OF_PROGRAMS));
    let environment = texts(fields, "environment", &OF_PROGRAMS);
    let members = 0..count as usize;
    let kind = Kind { members: members.clone(), command: command?, environment, ..Kind::default() };
    let by = Carrier::Messages;
    Some((
        kind,
        Programs {
            requests,
            time,
            topology,
            numbered_from,
            like_maelstrom,
            in_order,
            keys_at_once,
        },
        Access { to: members.collect(), timeout_ns: None, idempotent: Vec::new(), by },
    ))
}

/// Determines the requests by the workload that the scenario names, unless the section names them.
pub(super) fn fit_workload(programs: &mut Programs, root: &mut Fields) {
    let Some(item) = root.get("workload") else { return };
    let DeValue::Table(workload) = item.get_ref() else { return };
    let Some(name) = workload.get("name") else { return };
    let Some(text) = name.get_ref().as_str() else { return };
    let found = match programs.requests {
        Some(requests) if requests.workload() == text => return,
        Some(requests) => {
            let title =
                format!("the workload for {} is `{}`", requests.name(), requests.workload());
            Err(Mistake::new(name.span(), title, "does not fit to `system.requests`"))
        }
        None => Requests::of_workload(text).ok_or_else(|| {
            let title = format!("Maelstrom's protocol has no requests for `{text}`");
            let workload = |name: &&str| Some(format!("`{}`", Requests::named(name)?.workload()));
            // Several requests can have the same workload.
            let known: BTreeSet<String> = Requests::NAMES.iter().filter_map(workload).collect();
            let known = Vec::from_iter(known);
            Mistake::new(name.span(), title, "another workload is needed")
                .help(format!("choose one of {}", known.join(", ")))
        }),
    };
    match found {
        Ok(requests) => programs.requests = Some(requests),
        Err(mistake) => root.report(mistake),
    }
}

/// The system that these programs are.
pub(super) fn system(
    Heading { name, title, package, expect }: Heading,
    path: &Path,
    (kind, programs, client): (Kind, Programs, Access),
) -> System {
    let numbers = (programs.numbered_from..).take(kind.members.len());
    System {
        here: None,
        is_supervised: false,
        name,
        title,
        package,
        expect,
        path: path.to_owned(),
        nodes: numbers.map(|number| format!("n{number}").into()).collect(),
        kinds: vec![kind],
        addresses: Vec::new(),
        proxies: None,
        faults: BTreeMap::new(),
        setup: None,
        starts_within_ns: STARTS_WITHIN_NS,
        leader: None,
        invariants: Vec::new(),
        promises: None,
        client,
        programs: Some(programs),
        secrets: Default::default(),
        helpers: &[],
        source: String::new(),
    }
}

/// Reports keys that only other systems have.
fn refuse_others(fields: &mut Fields) {
    const OTHERS: [&str; 15] = [
        "client",
        "faults",
        "files",
        "invariant",
        "kinds",
        "leader",
        "members",
        "ports",
        "proxies",
        "ready",
        "restart",
        "secrets",
        "setup",
        "starts_within",
        "upgrade",
    ];
    for key in OTHERS {
        if let Some(item) = fields.get(key) {
            let title =
                format!("`{key}` does not apply to programs that speak Maelstrom's protocol");
            fields.report(Mistake::new(item.span(), title, "remove it"));
        }
    }
}
