//! Reads the keys of `[system]` for programs that speak Maelstrom's protocol.

use std::collections::BTreeSet;

use toml::de::DeValue;

use super::{DEFAULT_NODES, filled, keys, kinds, operator, queries, ready, requests, texts_of};
use crate::fields::Fields;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::sections::workload;
use crate::suggestion::unknown;
use crate::system::{Access, Carrier, Kind, Programs, Requests, System, TOPOLOGIES, Time};
use crate::value;

/// Placeholders for properties of a program.
const OF_PROGRAMS: [&str; 3] = ["host", "data", "here"];
/// Keys that only other systems have.
const OF_OTHER_SYSTEMS: [&str; 19] = [
    requests::SECTION.name,
    keys::FAULTS.name,
    kinds::FILES.name,
    kinds::FOLDER.name,
    queries::INVARIANT.name,
    operator::JOIN_KEY.name,
    kinds::SECTION.name,
    queries::LEADER.name,
    operator::LEAVE_KEY.name,
    keys::MEMBERS.name,
    kinds::PORTS.name,
    keys::PROXIES.name,
    ready::READY.name,
    kinds::RESTART.name,
    keys::SECRETS.name,
    keys::SETUP.name,
    keys::STARTS_WITHIN.name,
    kinds::TOLERATES.name,
    kinds::UPGRADE_KEY.name,
];

const PROTOCOL_FORM: Form = Form::Named {
    name: "protocol",
    doc: "A protocol on standard input and output.",
    form: &Form::Choice(&["maelstrom"]),
};

const TOPOLOGY_FORM: Form = Form::Named {
    name: "topology",
    doc: "The shape of the graph of neighbours.",
    form: &Form::Choice(TOPOLOGIES),
};

pub(crate) const PROTOCOL: Key = Key::optional(
    "protocol",
    PROTOCOL_FORM,
    "`maelstrom`: its members are programs that read and write Maelstrom's messages on a \
     simulated network.",
);
pub(crate) const REQUESTS: Key = Key::optional(
    "requests",
    form::PLAIN_WORDS,
    "The requests that such programs serve; if absent, the workload determines them.",
);
pub(crate) const TIMERS: Key = Key::optional(
    "timers",
    Form::Flag,
    "True if such programs have timers or threads, which must follow virtual time; false if \
     absent.",
);
pub(crate) const TOPOLOGY: Key = Key::optional(
    "topology",
    TOPOLOGY_FORM,
    "The neighbours that the request `topology` names; `grid` if absent.",
);
pub(crate) const NUMBERED_FROM: Key = Key::optional(
    "numbered_from",
    Form::Whole(0, 1),
    "0 if the first of such programs is called `n0`; 1 if absent.",
);
pub(crate) const LIKE_MAELSTROM: Key = Key::optional(
    "like_maelstrom",
    Form::Flag,
    "Whether the clients and services of such programs behave as those of Maelstrom; false if \
     absent.",
);
pub(crate) const IN_ORDER: Key = Key::optional(
    "in_order",
    Form::Flag,
    "False if messages of such programs overtake each other when their latencies differ; true if \
     absent.",
);
pub(crate) const KEYS_AT_ONCE: Key = Key::optional(
    "keys_at_once",
    Form::Whole(1, 10_000),
    "The number of keys that the clients of such programs use at a time; all keys if absent.",
);
pub(crate) const TABLE: Table = Table::of(&[
    PROTOCOL,
    REQUESTS,
    TIMERS,
    TOPOLOGY,
    NUMBERED_FROM,
    LIKE_MAELSTROM,
    IN_ORDER,
    KEYS_AT_ONCE,
]);

/// Whether the section describes such programs.
pub(super) fn are_described(fields: &mut Fields) -> bool {
    fields.choice(PROTOCOL).is_some()
}

/// Adds to `heading` how the programs are started, and what they serve.
pub(super) fn read(fields: &mut Fields, heading: System) -> Option<System> {
    let has_timers = fields.parse(TIMERS, value::flag).unwrap_or(false);
    for key in OF_OTHER_SYSTEMS {
        fields.refuse(key, "does not apply to programs that speak Maelstrom's protocol");
    }
    let requests = fields.parse(REQUESTS, |item| {
        let name = value::name(item)?;
        let known = Requests::named(&name);
        known.ok_or_else(|| unknown("requests", &name, item.span(), Requests::NAMES))
    });
    let time = fields.choice(keys::TIME);
    let is_virtual = time.as_deref() != Some("real");
    // Under a supervisor, the programs are run as in real time.
    let time = if is_virtual && !has_timers { Time::Virtual } else { Time::Real };
    let topology = fields.choice(TOPOLOGY);
    let topology = topology.unwrap_or_else(|| TOPOLOGIES[0].into());
    let count = fields.whole(kinds::NODES).unwrap_or(DEFAULT_NODES);
    let numbered_from = fields.whole(NUMBERED_FROM).unwrap_or(1) as usize;
    let like_maelstrom = fields.parse(LIKE_MAELSTROM, value::flag).unwrap_or(false);
    let in_order = fields.parse(IN_ORDER, value::flag).unwrap_or(true);
    let keys_at_once = fields.whole(KEYS_AT_ONCE);
    let keys_at_once = keys_at_once.map(|count| count as u32);
    let command = fields.read_required(kinds::COMMAND.name, |item| filled(item, &OF_PROGRAMS));
    let environment = texts_of(fields.section(kinds::ENVIRONMENT.name), &OF_PROGRAMS);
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
    let Some(item) = root.get(workload::SECTION.name) else { return };
    let DeValue::Table(workload) = item.get_ref() else { return };
    let Some(name) = workload.get(workload::NAME.name) else { return };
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
