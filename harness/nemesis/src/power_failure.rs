//! A power failure: a crash that also takes the operating system with it.

use wrack_history::Settings;
use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};

use crate::crash::{Crash, Loss};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: "power-failure",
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

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, build };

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
