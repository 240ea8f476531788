//! `[network]`, `[disk]`, `[minimum]`, `[budget]`: latencies, what a run must show, and limits.

use wrack_history::catalogue::{ParameterInfo, ParameterKind, defaults};
use wrack_history::duration::MILLISECOND;
use wrack_history::load::Environment;
use wrack_history::setting::Delay;

use crate::fields::Fields;
use crate::parameters::{self, Given};
use crate::parse_error::ParseError;
use crate::scenario::{Budget, DiskModel, Minimum, Scenario};
use crate::scope::Scope;

const COUNT: (i64, i64) = (0, i64::MAX);
const PEER_LATENCY_NS: (u64, u64) = (MILLISECOND, 5 * MILLISECOND);
const CLIENT_LATENCY_NS: (u64, u64) = (MILLISECOND, 3 * MILLISECOND);
const SYNC_LATENCY_NS: (u64, u64) = (MILLISECOND, 4 * MILLISECOND);

pub(crate) const NETWORK: &[ParameterInfo] = &[
    ParameterInfo::delay("peer_latency", PEER_LATENCY_NS, "Latency between nodes, one way."),
    ParameterInfo::delay(
        "client_latency",
        CLIENT_LATENCY_NS,
        "Latency between a client and a node, one way.",
    ),
];

pub(crate) const DISK: &[ParameterInfo] = &[
    ParameterInfo::delay("sync_latency", SYNC_LATENCY_NS, "The duration of a disk sync."),
    ParameterInfo::optional(
        "model",
        ParameterKind::Choice(&["linux", "posix"]),
        "What a power failure takes back in a running system: what ext4 or XFS may (`linux`, the \
         default), or all that POSIX permits.",
    ),
];

/// Keys of `[minimum]`; the defaults are those of [`Minimum`].
pub(crate) const MINIMUM: &[ParameterInfo] = &[
    ParameterInfo::integer("ok_operations", COUNT, 100, "Operations that ended `ok`."),
    ParameterInfo::integer("reads", COUNT, 30, "Reads that ended `ok`, if the workload reads."),
    ParameterInfo::integer(
        "overlapping_pairs",
        COUNT,
        10,
        "Pairs of a read and a write of one key that overlap in time.",
    ),
    ParameterInfo::integer("open_in_fault", COUNT, 20, "Operations open during each timed fault."),
];

/// Keys of `[budget]`; the defaults are those of [`Budget`].
pub(crate) const BUDGET: &[ParameterInfo] = &[
    ParameterInfo::integer(
        "events",
        (1, i64::MAX),
        100_000_000,
        "The maximum number of events in one run: messages, timers and syncs.",
    ),
    ParameterInfo::integer("memory_gib", (1, 1 << 20), 4, "The maximum memory of one run, in GiB."),
];

/// Reads a section that has only these keys.
fn section(root: &mut Fields, name: &'static str, keys: &[ParameterInfo], scope: &Scope) -> Given {
    let mut fields = root.section(name);
    let given = parameters::read(&mut fields, keys, scope);
    fields.finish();
    given
}

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> (Environment, DiskModel) {
    let network = section(root, "network", NETWORK, scope);
    let disk = section(root, "disk", DISK, scope);
    let is_posix = disk.settings.choice("model").is_some_and(|model| model == "posix");
    let environment = Environment {
        peer_latency: network.delay("peer_latency"),
        client_latency: network.delay("client_latency"),
        sync_latency: disk.delay("sync_latency"),
    };
    if let Some(engine) = scope.service_engine() {
        let refuse = |span, key: &str, help: &str| {
            let title = format!("`{key}` does not apply to a service on {}", engine.name);
            root.report(ParseError::new(span, title, "would have no effect").help(help));
        };
        if let Some(span) = disk.span("model").filter(|_| !is_posix) {
            refuse(span, "disk.model", "remove it: the files of a service always follow POSIX");
        }
        let has_no_peers = engine.name == "turmoil" && has_one_host(scope);
        let is_changed = !is_uniform(&environment.peer_latency, PEER_LATENCY_NS);
        if let Some(span) = network.span("peer_latency").filter(|_| has_no_peers && is_changed) {
            let help = "this service has one host, so set `client_latency` instead";
            refuse(span, "network.peer_latency", help);
        }
        let is_usual = is_uniform(&environment.client_latency, CLIENT_LATENCY_NS)
            || environment.client_latency == environment.peer_latency;
        if let Some(span) =
            network.span("client_latency").filter(|_| engine.name == "madsim" && !is_usual)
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
    let given = section(root, "minimum", MINIMUM, scope);
    let count = |name| given.integer(name) as u64;
    Minimum {
        ok_operations: count("ok_operations"),
        reads: count("reads"),
        overlapping_pairs: count("overlapping_pairs"),
        open_in_fault: count("open_in_fault"),
    }
}

pub(crate) fn read_budget(root: &mut Fields, scope: &Scope) -> Budget {
    let given = section(root, "budget", BUDGET, scope);
    let count = |name| given.integer(name) as u64;
    Budget { events: count("events"), memory_gib: count("memory_gib") }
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
