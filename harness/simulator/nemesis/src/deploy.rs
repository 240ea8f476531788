//! A rolling deploy: nodes restart with a new version, one after the other.

use wrack_history::action::RollingPace;
use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::stack::Hit;
use wrack_history::{FaultKind, Settings, Target};
use wrack_sim::network::FaultHandle;
use wrack_sim::world::TailChance;
use wrack_sim::{Control, NodeId};

use crate::action::nodes::close_port;
use crate::context::{FaultContext, Injected, NoTarget};
use crate::controls::TARGET;
use crate::profile::{Family, FaultProfile, StopTime};
use crate::{FaultBehaviour, FaultEntry};

/// The setting with the time that each restart takes.
pub(crate) const DOWN: &str = "down";

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Deploy.name(),
    code: "X27",
    doc: "\
The nodes restart with a new version of their program, one after the other, in the order of their \
names. Meanwhile old and new versions run side by side, on the same data. A `target` of one node \
is a canary.

The fault needs a design with the control `deploy`: a node runs the new version while this control \
is active. When the fault ends, all of its nodes have the new version. With `rollback`, they \
restart with the old one instead, which then meets what the new one has written. Restarts that are \
still due after `for`, or at the end of the fault phase, follow each other without a gap. The fault \
lasts until they are done, and the quiet period begins only then. If the load ends first, the run \
cannot pass.",
    parameters: &[
        ParameterInfo::duration(DOWN, SECOND, "How long each node is down while it restarts."),
        ParameterInfo::duration(
            "gap",
            200 * MILLISECOND,
            "The time from the start of one node until the next one stops.",
        ),
        ParameterInfo::flag("rollback", false, "Whether the old version returns at the end."),
        TARGET,
    ],
    effect: "uses of the new version or of a restarting node",
    lasts: Lasting::For,
    needs: Needs::Control(FaultKind::Deploy.name()),
};

const PROFILE: FaultProfile = FaultProfile {
    family: Family::Restart,
    stops: Some((Hit::Crash, StopTime::Rolling)),
    loses_messages: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(Deploy {
        target: settings.target("target").expect("`target` has a default"),
        pace: RollingPace::from_settings(settings),
        rolls_back: settings.flag("rollback").expect("`rollback` has a default"),
        nodes: Vec::new(),
        upgraded: 0,
        down: None,
        is_ending: false,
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
    pace: RollingPace,
    rolls_back: bool,
    nodes: Vec<NodeId>,
    /// How many of the first nodes have the new version.
    upgraded: usize,
    /// The node that is restarting, and when it starts again.
    down: Option<(NodeId, u64)>,
    /// Whether its `for` or the fault phase has passed.
    is_ending: bool,
}

impl Deploy {
    /// Stops the next node that must change its version. Returns `false` if there is none.
    fn stop_next(&mut self, down_ns: u64, context: &mut FaultContext<'_>) -> bool {
        if self.is_ending && self.rolls_back {
            if self.upgraded == 0 {
                return false;
            }
            let node = self.nodes.remove(0);
            self.upgraded -= 1;
            self.stop_node(node, down_ns, context);
            context.world.end_control(context.handle, node);
            return true;
        }
        let Some(&node) = self.nodes.get(self.upgraded) else { return false };
        self.upgraded += 1;
        self.stop_node(node, down_ns, context);
        let control = Control { name: INFO.name, settings: Settings::default(), is_over: false };
        context.world.control(context.handle, node, control);
        true
    }

    fn stop_node(&mut self, node: NodeId, down_ns: u64, context: &mut FaultContext<'_>) {
        if down_ns > 0 {
            close_port(node, context);
        }
        context.crash(node, TailChance::default());
        self.down = Some((node, context.world.now_ns().saturating_add(down_ns)));
    }

    fn start_node(&mut self, context: &mut FaultContext<'_>) {
        if let Some((node, _)) = self.down.take() {
            context.world.release(context.handle, node);
        }
    }
}

impl FaultBehaviour for Deploy {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        self.nodes = context.resolve_servers(&self.target)?;
        self.turn(context);
        let interval_ns = self.pace.stop_ns(1);
        let effect = NodeEffect::Deploy { gap_ns: interval_ns, rolls_back: self.rolls_back };
        Ok(context.injected(effect, &self.nodes))
    }

    fn period_ns(&self) -> Option<u64> {
        if self.is_ending {
            return None;
        }
        if self.down.is_some() {
            return Some(self.pace.down_ns);
        }
        (self.upgraded < self.nodes.len()).then_some(self.pace.gap_ns.max(1))
    }

    fn turn(&mut self, context: &mut FaultContext<'_>) {
        if self.is_ending {
            return;
        }
        if self.down.is_some() {
            return self.start_node(context);
        }
        self.stop_next(self.pace.down_ns, context);
        if self.pace.down_ns == 0 {
            self.start_node(context);
        }
    }

    fn wind_down(&mut self, context: &mut FaultContext<'_>) -> Option<u64> {
        self.is_ending = true;
        loop {
            if let Some((_, start_ns)) = self.down
                && start_ns > context.world.now_ns()
            {
                return Some(start_ns);
            }
            self.start_node(context);
            if !self.stop_next(self.pace.down_ns, context) {
                return None;
            }
        }
    }

    fn heal(&mut self, context: &mut FaultContext<'_>) {
        self.is_ending = true;
        self.start_node(context);
        while self.stop_next(0, context) {
            self.start_node(context);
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
        let result = run(&[fault("deploy").with("down", Setting::Duration(0)).at(100).lasts(250)]);
        assert_eq!(result.times_of("crashed")[..3], [100, 300, 350]);
        assert_eq!(result.times_of("deploy"), result.times_of("crashed"));
    }

    #[test]
    fn a_rollback_restarts_only_the_nodes_that_have_the_new_version() {
        let deploy = fault("deploy").with("down", Setting::Duration(0)).at(100).lasts(250);
        let result = run(&[deploy.with("rollback", Setting::Flag(true))]);
        assert_eq!(result.times_of("crashed"), [100, 300, 350, 350]);
        assert_eq!(result.times_of("deploy"), [100, 300]);
    }
}
