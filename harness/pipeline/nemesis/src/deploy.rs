//! A rolling deploy: nodes restart with a new version, one after the other.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::MILLISECOND;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::network::FaultHandle;
use wrack_sim::world::TailChance;
use wrack_sim::{Control, NodeId};

use crate::context::{FaultContext, Injected, NoTarget};
use crate::controls::TARGET;
use crate::profile::{Data, Family, FaultProfile, FindingName, StopTime};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Deploy.name(),
    code: "X27",
    doc: "\
The nodes restart with a new version of their program, one every `gap`, in the order of their \
names. Meanwhile old and new versions run side by side, on the same data. A `target` of one node \
is a canary.

The fault needs a design with the control `deploy`: a node runs the new version while this control \
is active. When the fault ends, all of its nodes have the new version. With `rollback`, they \
restart with the old one instead, which then meets what the new one has written.",
    parameters: &[
        ParameterInfo::duration("gap", 200 * MILLISECOND, "Time between two restarts."),
        ParameterInfo::flag("rollback", false, "Whether the old version returns at the end."),
        TARGET,
    ],
    effect: "uses of the new version",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::Deploy.name()),
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    finding: FindingName::Own,
    stops: Some((Hit::Crash, StopTime::Rolling)),
    data: Data::Intact,
    clock: None,
    loses_messages: true,
    only_delays: false,
    is_transient: false,
    changes_load: false,
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Deploy {
        target: settings.target("target").expect("`target` has a default"),
        gap_ns: settings.duration("gap").expect("`gap` has a default"),
        rolls_back: settings.flag("rollback").expect("`rollback` has a default"),
        nodes: Vec::new(),
        upgraded: 0,
    })
}

/// The nodes that run the version of a halted deploy.
pub struct Deployed {
    /// The deploy.
    pub fault: FaultHandle,
    /// Its nodes, in the order in which they were upgraded.
    pub nodes: Vec<NodeId>,
}

struct Deploy {
    target: Target,
    gap_ns: u64,
    rolls_back: bool,
    nodes: Vec<NodeId>,
    /// How many of the first nodes have the new version.
    upgraded: usize,
}

impl FaultBehaviour for Deploy {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve_servers(&self.target)?;
        self.turn(context);
        let effect = NodeEffect::Deploy { gap_ns: self.gap_ns, rolls_back: self.rolls_back };
        Ok(context.injected(effect, &self.nodes))
    }

    fn period_ns(&self) -> Option<u64> {
        Some(self.gap_ns.max(1)).filter(|_| self.upgraded < self.nodes.len())
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        let Some(&node) = self.nodes.get(self.upgraded) else { return };
        self.upgraded += 1;
        let control = Control { name: INFO.name, settings: Settings::default(), is_over: false };
        context.crash(node, TailChance::default());
        context.world.control(context.handle, node, control);
        context.world.release(context.handle, node);
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        if !self.rolls_back {
            return (self.upgraded..self.nodes.len()).for_each(|_| self.turn(context));
        }
        for node in self.halt() {
            context.crash(node, TailChance::default());
            context.world.end_control(context.handle, node);
            context.world.release(context.handle, node);
        }
    }

    fn halt(&mut self) -> Vec<NodeId> {
        let mut upgraded = std::mem::take(&mut self.nodes);
        upgraded.truncate(std::mem::take(&mut self.upgraded));
        upgraded
    }
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{fault, run};

    #[test]
    fn nodes_restart_one_after_the_other_and_all_have_the_new_version_at_the_end() {
        let result = run(&[fault("deploy").at(100).lasts(250)]);
        assert_eq!(result.times_of("crashed")[..3], [100, 300, 350]);
        assert_eq!(result.times_of("deploy"), result.times_of("crashed"));
    }

    #[test]
    fn a_rollback_restarts_only_the_nodes_that_have_the_new_version() {
        let deploy = fault("deploy").at(100).lasts(250);
        let result = run(&[deploy.with("rollback", Setting::Flag(true))]);
        assert_eq!(result.times_of("crashed"), [100, 300, 350, 350]);
        assert_eq!(result.times_of("deploy"), [100, 300]);
    }
}
