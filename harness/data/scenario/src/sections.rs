//! The sections of a scenario file, each in a file of its own.

pub(crate) mod action;
pub(crate) mod alert;
pub(crate) mod architecture;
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

use wrack_history::shell;

use crate::key::{Key, Table};
use crate::suggestion::quoted;

/// The top level of a scenario file. Help texts list sections in this order.
pub(crate) const ROOT: Table = Table::of(&[
    design::SECTION,
    system::SECTION,
    variants::SECTION,
    variants::VARIANT,
    environment::NETWORK,
    region::SECTION,
    architecture::zones::ZONES,
    route::SECTION,
    capacity::SECTION,
    environment::DISK,
    workload::SECTION,
    operation::SECTION,
    client::SECTION,
    fault::SECTION,
    action::SECTION,
    swarm::SECTION,
    phases::SECTION,
    guarantee::SECTION,
    slo::SECTION,
    slo::OPENSLO,
    alert::SECTION,
    environment::MINIMUM,
    environment::BUDGET,
    regression::SECTION,
])
.including(&[heading::TABLE, architecture::TABLE, comparison::TABLE, crate::imports::TABLE]);

/// Keys other than parameters that are easy to misplace, each with the section that it belongs to.
const OFTEN_MISPLACED: &[(Key, Key)] = &[
    (rate::RATE, workload::SECTION),
    (workload::DISTRIBUTION, workload::SECTION),
    (mix::MIX, workload::SECTION),
    (operation::CLIENT, operation::SECTION),
    (operation::FUNCTION, operation::SECTION),
    (operation::KEY, operation::SECTION),
    (operation::TO, operation::SECTION),
    (fault::KIND, fault::SECTION),
    (trigger::AT, fault::SECTION),
    (trigger::ON, fault::SECTION),
    (phases::STAYS_DOWN, phases::SECTION),
    (swarm::PARAMETERS, swarm::SECTION),
    (swarm::REACH, swarm::SECTION),
    (variants::MISSES, variants::SECTION),
    (slo::METRIC, slo::SECTION),
    (slo::AT_LEAST, slo::SECTION),
    (slo::AT_MOST, slo::SECTION),
    (slo::QUANTILE, slo::SECTION),
    (slo::SLICE, slo::SECTION),
    (slo::selection::DURING, slo::SECTION),
    (slo::selection::WINDOW, slo::SECTION),
];

/// Whether `[system]` can have a key with this dotted path, such as `system.invariant.0.value`. The
/// keys of other sections depend on the catalogue, and their readers check them only when the name
/// or kind is known.
pub(crate) fn is_system_key(path: &str) -> bool {
    let path = Vec::from_iter(path.split('.'));
    path[0] == system::SECTION.name && !system::SECTION.form.keys_at(&path[1..]).is_empty()
}

/// The help for a key that is unknown in `place` but exists in other sections.
pub(crate) fn hint(key: &str, place: &str) -> Option<String> {
    if matches!(key, "seed" | "seeds") {
        let several = shell::named("to run several seeds use `wrack run PATH --seeds 0..20`");
        return Some(format!("`seed = 3` at the top level pins one seed; {several}"));
    }
    // Most keys of an action are also keys of a fault, which is the likelier intention.
    let sections = ROOT.keys.iter().filter(|section| section.name != action::SECTION.name);
    let of_parameters =
        sections.filter(|section| section.parameters().iter().any(|info| info.name == key));
    let of_others = OFTEN_MISPLACED.iter().filter(|(misplaced, _)| misplaced.name == key);
    let homes =
        of_parameters.chain(of_others.map(|(_, section)| section)).map(|section| section.name);
    let homes = homes.filter(|home| *home != place).collect::<Vec<_>>();
    (!homes.is_empty()).then(|| format!("`{key}` is a key of {}", quoted(&homes)))
}
