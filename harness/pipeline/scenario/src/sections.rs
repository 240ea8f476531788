//! The sections of a scenario file, each in a file of its own.

pub(crate) mod action;
pub(crate) mod alert;
pub(crate) mod capacity;
pub(crate) mod client;
pub(crate) mod comparison;
pub(crate) mod design;
pub(crate) mod environment;
pub(crate) mod fault;
pub(crate) mod guarantee;
pub(crate) mod heading;
pub(crate) mod misses;
pub(crate) mod mix;
pub(crate) mod operation;
pub(crate) mod phases;
pub(crate) mod rate;
pub(crate) mod region;
pub(crate) mod regression;
pub(crate) mod route;
pub(crate) mod slo;
pub(crate) mod swarm;
pub(crate) mod system;
pub(crate) mod timing;
pub(crate) mod trigger;
pub(crate) mod variants;
pub(crate) mod workload;

use wrack_history::catalogue::ParameterInfo;
use wrack_history::shell;

use crate::suggestion::quoted;

/// A section with keys that are described here.
pub(crate) struct Section {
    /// The key of the section.
    pub name: &'static str,
    /// One sentence about its purpose.
    pub doc: &'static str,
    /// Its keys, except those with a special reader.
    pub keys: &'static [ParameterInfo],
}

/// The sections with at least some keys that do not depend on the catalogue.
pub(crate) const ALL: &[Section] = &[
    Section {
        name: "network",
        doc: "Latencies of the network without faults.",
        keys: environment::NETWORK,
    },
    Section {
        name: "route",
        doc: "The distance between members that are far apart.",
        keys: route::KEYS,
    },
    Section {
        name: "capacity",
        doc: "How much work nodes can do. Without this section, their capacity is unlimited.",
        keys: capacity::KEYS,
    },
    Section {
        name: "disk",
        doc: "The latency of disks without faults, and what a power failure takes back.",
        keys: environment::DISK,
    },
    Section {
        name: "workload",
        doc: "The operations that clients run, and their rate.",
        keys: workload::KEYS,
    },
    Section {
        name: "operation",
        doc: "An explicit operation; explicit operations replace the generated ones.",
        keys: operation::KEYS,
    },
    Section { name: "client", doc: "How clients retry.", keys: client::KEYS },
    Section { name: "fault", doc: "A fault to inject, and when.", keys: timing::KEYS },
    Section {
        name: "swarm",
        doc: "Faults and settings that are drawn at random for every seed.",
        keys: swarm::KEYS,
    },
    Section {
        name: "phases",
        doc: "The length of the fault phase and of the quiet period.",
        keys: phases::KEYS,
    },
    Section {
        name: "alert",
        doc: "An error budget, and the alerts that would fire if the run spends it too fast.",
        keys: alert::KEYS,
    },
    Section {
        name: "minimum",
        doc: "If less than this happens, a valid verdict becomes unknown.",
        keys: environment::MINIMUM,
    },
    Section {
        name: "budget",
        doc: "Limits of one run. A run that exceeds them is stopped, and its verdict is unknown.",
        keys: environment::BUDGET,
    },
];

/// Keys with a special reader, and the section that they belong to.
const SPECIAL: &[(&str, &str)] = &[
    ("rate", "workload"),
    ("distribution", "workload"),
    ("mix", "workload"),
    ("client", "operation"),
    ("function", "operation"),
    ("key", "operation"),
    ("to", "operation"),
    ("kind", "fault"),
    ("at", "fault"),
    ("on", "fault"),
    ("stays_down", "phases"),
    ("parameters", "swarm"),
    ("reach", "swarm"),
    ("misses", "variants"),
    ("metric", "slo"),
    ("at_least", "slo"),
    ("at_most", "slo"),
    ("quantile", "slo"),
    ("slice", "slo"),
    ("during", "slo"),
    ("window", "slo"),
];

/// The described keys of a section.
pub(crate) fn keys_of(name: &str) -> &'static [ParameterInfo] {
    ALL.iter().find(|section| section.name == name).map_or(&[], |section| section.keys)
}

/// The help for a key that is unknown in `place` but exists in other sections.
pub(crate) fn hint(key: &str, place: &str) -> Option<String> {
    if matches!(key, "seed" | "seeds") {
        let several = shell::named("to run several seeds use `wrack run PATH --seeds 0..20`");
        return Some(format!("`seed = 3` at the top level pins one seed; {several}"));
    }
    let described = ALL.iter().filter(|section| section.keys.iter().any(|info| info.name == key));
    let special = SPECIAL.iter().filter(|(name, _)| *name == key).map(|(_, section)| *section);
    let homes = described.map(|section| section.name).chain(special);
    let homes = homes.filter(|home| *home != place).collect::<Vec<_>>();
    (!homes.is_empty()).then(|| format!("`{key}` is a key of {}", quoted(&homes)))
}
