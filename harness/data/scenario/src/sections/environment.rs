//! `[network]`, `[disk]`, `[minimum]`, `[budget]`: latencies, what a run must show, and limits.

use wrack_history::catalogue::{ParameterInfo, ParameterKind, defaults};
use wrack_history::duration::MILLISECOND;
use wrack_history::load::Environment;
use wrack_history::setting::Delay;

use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scenario::{Budget, DiskModel, Minimum, Scenario};
use crate::scope::Scope;
use crate::sections::architecture;

const COUNT: (i64, i64) = (0, i64::MAX);
const PEER_LATENCY_NS: (u64, u64) = (MILLISECOND, 5 * MILLISECOND);
const CLIENT_LATENCY_NS: (u64, u64) = (MILLISECOND, 3 * MILLISECOND);
const SYNC_LATENCY_NS: (u64, u64) = (MILLISECOND, 4 * MILLISECOND);

pub(crate) const PEER_LATENCY: ParameterInfo =
    ParameterInfo::delay("peer_latency", PEER_LATENCY_NS, "Latency between nodes, one way.");
pub(crate) const CLIENT_LATENCY: ParameterInfo = ParameterInfo::delay(
    "client_latency",
    CLIENT_LATENCY_NS,
    "Latency between a client and a node, one way.",
);
const NETWORK_KEYS: &[ParameterInfo] = &[PEER_LATENCY, CLIENT_LATENCY];

pub(crate) const NETWORK: Key = Key::optional(
    "network",
    Form::Table(&Table::of_parameters(NETWORK_KEYS)),
    "Latencies of the network without faults.",
);

pub(crate) const SYNC_LATENCY: ParameterInfo =
    ParameterInfo::delay("sync_latency", SYNC_LATENCY_NS, "The duration of a disk sync.");
pub(crate) const MODEL: ParameterInfo = ParameterInfo::optional(
    "model",
    ParameterKind::Choice(&["linux", "posix"]),
    "What a power failure takes back in a running system: what ext4 or XFS may (`linux`, the \
     default), or all that POSIX permits.",
);
const DISK_KEYS: &[ParameterInfo] = &[SYNC_LATENCY, MODEL];

pub(crate) const DISK: Key = Key::optional(
    "disk",
    Form::Table(&Table::of_parameters(DISK_KEYS)),
    "The latency of disks without faults, and what a power failure takes back.",
);

pub(crate) const OK_OPERATIONS: ParameterInfo =
    ParameterInfo::integer("ok_operations", COUNT, 100, "Operations that ended `ok`.");
pub(crate) const READS: ParameterInfo =
    ParameterInfo::integer("reads", COUNT, 30, "Reads that ended `ok`, if the workload reads.");
pub(crate) const OVERLAPPING_PAIRS: ParameterInfo = ParameterInfo::integer(
    "overlapping_pairs",
    COUNT,
    10,
    "Pairs of a read and a write of one key that overlap in time.",
);
pub(crate) const OPEN_IN_FAULT: ParameterInfo =
    ParameterInfo::integer("open_in_fault", COUNT, 20, "Operations open during each timed fault.");
/// Keys of `[minimum]`; the defaults are those of [`Minimum`].
const MINIMUM_KEYS: &[ParameterInfo] = &[OK_OPERATIONS, READS, OVERLAPPING_PAIRS, OPEN_IN_FAULT];

pub(crate) const MINIMUM: Key = Key::optional(
    "minimum",
    Form::Table(&Table::of_parameters(MINIMUM_KEYS)),
    "If less than this happens, a valid verdict becomes unknown.",
);

pub(crate) const EVENTS: ParameterInfo = ParameterInfo::integer(
    "events",
    (1, i64::MAX),
    100_000_000,
    "The maximum number of events in one run: messages, timers and syncs.",
);
pub(crate) const MEMORY_GIB: ParameterInfo =
    ParameterInfo::integer("memory_gib", (1, 1 << 20), 4, "The maximum memory of one run, in GiB.");
/// Keys of `[budget]`; the defaults are those of [`Budget`].
const BUDGET_KEYS: &[ParameterInfo] = &[EVENTS, MEMORY_GIB];

pub(crate) const BUDGET: Key = Key::optional(
    "budget",
    Form::Table(&Table::of_parameters(BUDGET_KEYS)),
    "Limits of one run. A run that exceeds them is stopped, and its verdict is unknown.",
);

/// Reads a section that has only parameters.
fn section(root: &mut Fields, section: Key, scope: &Scope) -> Given {
    let mut fields = root.section(section.name);
    let keys = architecture::with_defaults(section.parameters(), scope.has_architecture);
    let given = parameters::read(&mut fields, &keys, scope);
    fields.finish();
    given
}

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> (Environment, DiskModel) {
    let network = section(root, NETWORK, scope);
    let disk = section(root, DISK, scope);
    let is_posix = disk.settings.choice(MODEL.name).is_some_and(|model| model == "posix");
    let environment = Environment {
        peer_latency: network.delay(PEER_LATENCY.name),
        client_latency: network.delay(CLIENT_LATENCY.name),
        sync_latency: disk.delay(SYNC_LATENCY.name),
    };
    if scope.has_architecture {
        root.section(DISK.name).refuse_ineffective(MODEL.name, "applies only to real programs");
    }
    if let Some(engine) = scope.service_engine() {
        let refuse = |span, key: &str, help: &str| {
            let title = format!("`{key}` does not apply to a service on {}", engine.name);
            root.report(ParseError::new(span, title, "would have no effect").help(help));
        };
        if let Some(span) = disk.span(MODEL.name).filter(|_| !is_posix) {
            refuse(span, "disk.model", "remove it: the files of a service always follow POSIX");
        }
        let has_no_peers = engine.name == "turmoil" && has_one_host(scope);
        let is_changed = !is_uniform(&environment.peer_latency, PEER_LATENCY_NS);
        if let Some(span) = network.span(PEER_LATENCY.name).filter(|_| has_no_peers && is_changed) {
            let help = "this service has one host, so set `client_latency` instead";
            refuse(span, "network.peer_latency", help);
        }
        let is_usual = is_uniform(&environment.client_latency, CLIENT_LATENCY_NS)
            || environment.client_latency == environment.peer_latency;
        if let Some(span) =
            network.span(CLIENT_LATENCY.name).filter(|_| engine.name == "madsim" && !is_usual)
        {
            refuse(
                span,
                "network.client_latency",
                "remove it: on madsim, `peer_latency` applies to all links",
            );
        }
    }
    (environment, if is_posix { DiskModel::Posix } else { DiskModel::Linux })
}

/// False if only this file makes it so: a comparison or a shrunk scenario keeps the settings of larger clusters.
fn has_one_host(scope: &Scope) -> bool {
    let usual = scope.design.map(|design| (design.nodes)(&defaults(design.parameters)));
    let is_single = |nodes: &Option<Vec<_>>| nodes.as_ref().is_some_and(|nodes| nodes.len() == 1);
    is_single(&usual) && is_single(&scope.nodes) && scope.resized.is_empty()
}

fn is_uniform(delay: &Delay, (min_ns, max_ns): (u64, u64)) -> bool {
    *delay == Delay::uniform(min_ns, max_ns)
}

impl Scenario {
    /// Whether its `disk.sync_latency` differs from the default.
    pub fn sets_sync_latency(&self) -> bool {
        !is_uniform(&self.environment.sync_latency, SYNC_LATENCY_NS)
    }
}

pub(crate) fn read_minimum(root: &mut Fields, scope: &Scope) -> Minimum {
    let given = section(root, MINIMUM, scope);
    let count = |name| given.integer(name) as u64;
    Minimum {
        ok_operations: count(OK_OPERATIONS.name),
        reads: count(READS.name),
        overlapping_pairs: count(OVERLAPPING_PAIRS.name),
        open_in_fault: count(OPEN_IN_FAULT.name),
    }
}

pub(crate) fn read_budget(root: &mut Fields, scope: &Scope) -> Budget {
    let given = section(root, BUDGET, scope);
    let count = |name| given.integer(name) as u64;
    Budget { events: count(EVENTS.name), memory_gib: count(MEMORY_GIB.name) }
}

#[cfg(test)]
mod tests {

    use crate::scenario::{Budget, Minimum};
    use crate::testing::read_good;

    #[test]
    fn the_default_minimum_is_the_one_of_the_scenario_type() {
        assert_eq!(read_good("").minimum, Minimum::default());
    }

    #[test]
    fn the_default_budget_is_the_one_of_the_scenario_type() {
        assert_eq!(read_good("").budget, Budget::default());
    }
}
