//! A power failure: a crash that also takes the operating system with it.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings};

use crate::crash::{Crash, Loss};
use crate::profile::{Data, Family, FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::PowerFailure.name(),
    code: "X46",
    doc: "\
A node loses its power. Its disk keeps what was synced and, by the seed, a part of the rest. Healing boots the node.

A running system needs virtual time for it. There a `crash` only kills processes, and the operating system still writes \
their data and closes their connections. After a power failure, the host answers nothing, and its data folder \
has lost some of the writes and names that no sync has covered, by the rules of `disk.model`. \
For a design, it is a `crash` with other defaults.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes that lose their power."),
        ParameterInfo::share("lucky", 500_000, "Probability that some of the unsynced writes survive."),
        ParameterInfo::share("torn", 250_000, "Probability that the next unsynced write survives in part."),
    ],
    effect: "records and messages lost",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    finding: FindingName::Phrase("a power failure"),
    stops: Some((Hit::PowerFailure, StopTime::AtInjection)),
    data: Data::WritesLost,
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Crash::of(settings, Some(Loss::Power)))
}

#[cfg(test)]
mod tests {
    use crate::testbed::{fault, run};

    #[test]
    fn a_node_is_down_while_it_has_no_power() {
        let result = run(&[fault("power-failure").at(400).lasts(100).on("n2")]);
        assert_eq!(result.times_of("crashed"), [400]);
        assert_eq!(result.times_of("booted").last(), Some(&500));
    }
}
