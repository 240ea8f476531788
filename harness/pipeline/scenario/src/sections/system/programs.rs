//! Reads the keys of `[system]` for programs that speak Maelstrom's protocol.

use std::collections::BTreeSet;

use toml::de::DeValue;

use super::{NODES, filled, texts_of};
use crate::fields::Fields;
use crate::parse_error::ParseError;
use crate::suggestion::unknown;
use crate::system::{
    Access, Carrier, Kind, NODES_MAX, Programs, Requests, System, TOPOLOGIES, Time,
};
use crate::value;

/// Placeholders for properties of a program.
const OF_PROGRAMS: [&str; 3] = ["host", "data", "here"];
/// Keys that only other systems have.
const OF_OTHER_SYSTEMS: [&str; 19] = [
    "client",
    "faults",
    "files",
    "folder",
    "invariant",
    "join",
    "kinds",
    "leader",
    "leave",
    "members",
    "ports",
    "proxies",
    "ready",
    "restart",
    "secrets",
    "setup",
    "starts_within",
    "tolerates",
    "upgrade",
];
const PROTOCOLS: &[&str] = &["maelstrom"];
const KEYS_AT_ONCE_MAX: i64 = 10_000;

/// Whether the section describes such programs.
pub(super) fn are_described(fields: &mut Fields) -> bool {
    fields.read("protocol", |item| value::choice(item, PROTOCOLS)).is_some()
}

/// Adds to `heading` how the programs are started, and what they serve.
pub(super) fn read(fields: &mut Fields, heading: System) -> Option<System> {
    let has_timers = fields.read("timers", value::flag).unwrap_or(false);
    for key in OF_OTHER_SYSTEMS {
        fields.refuse(key, "does not apply to programs that speak Maelstrom's protocol");
    }
    let requests = fields.read("requests", |item| {
        let name = value::name(item)?;
        let known = Requests::named(&name);
        known.ok_or_else(|| unknown("requests", &name, item.span(), Requests::NAMES))
    });
    let time = fields.read("time", |item| value::choice(item, Time::NAMES));
    let is_virtual = time.as_deref() != Some("real");
    // Under a supervisor, the programs are run as in real time.
    let time = if is_virtual && !has_timers { Time::Virtual } else { Time::Real };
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
    let environment = texts_of(fields.section("environment"), &OF_PROGRAMS);
    let members = 0..count as usize;
    let programs = Programs {
        requests,
        time,
        topology,
        numbered_from,
        like_maelstrom,
        in_order,
        keys_at_once,
    };
    Some(System {
        is_supervised: is_virtual && has_timers,
        nodes: members
            .clone()
            .map(|member| format!("n{}", numbered_from + member).into())
            .collect(),
        client: Access {
            to: members.clone().collect(),
            by: Carrier::Messages,
            ..Access::default()
        },
        kinds: vec![Kind { members, command: command?, environment, ..Kind::default() }],
        programs: Some(programs),
        ..heading
    })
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
            Err(ParseError::new(name.span(), title, "does not fit to `system.requests`"))
        }
        None => Requests::of_workload(text).ok_or_else(|| {
            let title = format!("Maelstrom's protocol has no requests for `{text}`");
            let workload = |name: &&str| Some(format!("`{}`", Requests::named(name)?.workload()));
            // Several requests can have the same workload.
            let known: BTreeSet<String> = Requests::NAMES.iter().filter_map(workload).collect();
            let known = Vec::from_iter(known);
            ParseError::new(name.span(), title, "another workload is needed")
                .help(format!("choose one of {}", known.join(", ")))
        }),
    };
    match found {
        Ok(requests) => programs.requests = Some(requests),
        Err(mistake) => root.report(mistake),
    }
}
