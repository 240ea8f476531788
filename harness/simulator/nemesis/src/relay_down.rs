//! Relay down: all relays of events crash.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs};
use wrack_history::duration::MILLISECOND;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings};
use wrack_sim::NodeId;
use wrack_sim::world::TailChance;

use crate::context::{FaultContext, Injected, NoTarget, claimants};
use crate::crash::Down;
use crate::profile::{Family, FaultProfile, StopTime};
use crate::{FaultBehaviour, FaultEntry};

const ROLE: &str = "relay";
/// Interval at which the effect is counted: the time without relays while operations are open. The crash
/// itself loses nothing, because relays store nothing and receive only responses to their requests.
const COUNT_EVERY_NS: u64 = 10 * MILLISECOND;

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::RelayDown.name(),
    code: "X24",
    doc: "\
Every node that currently works as a relay crashes and stays down, as if the deployment of the \
relays had failed. The services that write and read events remain healthy. Events accumulate where \
they are stored. Service dashboards do not show this outage, because no operation fails.

If no node has the role `relay`, the fault waits for one, like every fault that targets a role. \
Standby relays are not affected; if they take over during the outage, they continue to run.

`for` is the downtime. Healing boots the relays, which then have to process the backlog.",
    parameters: &[],
    effect: "ms without relays while clients waited",
    lasts: Lasting::For,
    needs: Needs::Role(ROLE),
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    stops: Some((Hit::Crash, StopTime::AtInjection)),
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(_: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(RelayDown { down: Down::default() })
}

struct RelayDown {
    down: Down,
}

impl FaultBehaviour for RelayDown {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes: Vec<NodeId> = claimants(context.world, ROLE).map(|(node, _)| node).collect();
        if nodes.is_empty() {
            return Err(NoTarget::with_role(ROLE));
        }
        Ok(self.down.crash(nodes, TailChance::default(), context))
    }

    fn period_ns(&self) -> Option<u64> {
        Some(COUNT_EVERY_NS)
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        context.world.touch(context.handle, COUNT_EVERY_NS / MILLISECOND);
    }

    fn stays(&self, context: &FaultContext<'_>) -> bool {
        self.down.stays(context)
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.down.boot(context);
    }
}

#[cfg(test)]
mod tests {
    use crate::testbed::{Claim, MS, Testbed, fault};

    #[test]
    fn all_relays_are_down_until_the_fault_is_healed() {
        let testbed = Testbed::claiming(&[
            Claim { at_ms: 50, node: 1, role: "relay", epoch: 0 },
            Claim { at_ms: 50, node: 2, role: "standby", epoch: 0 },
            Claim { at_ms: 50, node: 3, role: "relay", epoch: 0 },
        ]);
        let result = testbed.run(&[fault("relay-down").at(200).lasts(100)]);
        assert_eq!(result.faults[0].nodes, ["n2", "n4"]);
        assert_eq!(result.faults[0].healed_ns, Some(300 * MS));
        assert!((90..=100 + 5 * 20).contains(&result.faults[0].effect), "{:?}", result.faults);
        assert_eq!(result.faults[0].unit, "ms without relays while clients waited");
        assert_eq!(result.times_of("crashed"), [200, 200]);
        assert_eq!(result.times_of("booted")[7..], [300, 300]);
        assert!(
            result.received_by(1, 200, 300).is_empty()
                && !result.received_by(2, 200, 300).is_empty()
        );
    }

    #[test]
    fn the_fault_waits_for_a_relay() {
        let testbed = Testbed::claiming(&[Claim { at_ms: 250, node: 1, role: "relay", epoch: 0 }]);
        let result = testbed.run(&[fault("relay-down").at(200).lasts(200)]);
        assert_eq!(result.times_of("crashed"), [250]);
    }
}
