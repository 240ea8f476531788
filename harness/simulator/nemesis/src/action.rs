//! Executes the [actions](wrack_history::action) of operators. The schedule ends the faults that an action mends.

mod load;
pub(crate) mod nodes;
mod roll_back;
mod rolling;
mod rollout;
pub(crate) mod scale;
mod set;

use wrack_history::action::{ActionKind, needs_restart};
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings};

use crate::profile::{Family, FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

/// An action that neither stops a node nor loses a message.
const HARMLESS: FaultProfile =
    FaultProfile { finding: FindingName::Phrase("an operator's action"), ..FaultProfile::USUAL };

const fn restarting(time: StopTime) -> FaultProfile {
    FaultProfile {
        family: Family::Restart,
        finding: FindingName::Family,
        stops: Some((Hit::Crash, time)),
        loses_messages: true,
        ..HARMLESS
    }
}

/// The description, profile and implementation of an action.
pub(crate) fn entry(kind: ActionKind) -> FaultEntry {
    let entry = |profile, build| FaultEntry { info: kind.info(), profile, build };
    let of_load = FaultProfile { changes_load: true, ..HARMLESS };
    match kind {
        ActionKind::AddCapacity => entry(HARMLESS, nodes::add_capacity),
        ActionKind::FailOver => entry(HARMLESS, nodes::fail_over),
        ActionKind::Isolate => entry(crate::entry(FaultKind::Partition).profile, isolate),
        ActionKind::Purge => entry(HARMLESS, nodes::purge),
        ActionKind::Repair => entry(HARMLESS, nodes::repair),
        ActionKind::Restart | ActionKind::Stop => {
            entry(restarting(StopTime::AtInjection), nodes::kill)
        }
        ActionKind::RollBack => entry(restarting(StopTime::Rolling), roll_back::build),
        ActionKind::RollingRestart => entry(restarting(StopTime::Rolling), rollout::build),
        ActionKind::Scale => entry(HARMLESS, scale::build),
        ActionKind::Set => entry(restarting(StopTime::Rolling), set::build),
        ActionKind::ShedLoad => entry(of_load, load::shed),
        ActionKind::ShiftLoad => entry(of_load, load::shift),
    }
}

/// The profile of one action. Only some settings need a restart.
pub(crate) fn profile(kind: ActionKind, settings: &Settings) -> FaultProfile {
    if kind == ActionKind::Set && !needs_restart(settings) {
        return HARMLESS;
    }
    entry(kind).profile
}

fn isolate(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let partition = crate::entry(FaultKind::Partition);
    let mut all = wrack_history::catalogue::defaults(partition.info.parameters);
    all.0.extend(settings.0.clone());
    (partition.build)(&all)
}

#[cfg(test)]
mod tests;
